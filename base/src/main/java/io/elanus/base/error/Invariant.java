package io.elanus.base.error;

import com.google.errorprone.annotations.FormatMethod;
import java.util.Locale;

/// Assertions that are always enabled. A failure indicates a bug, never invalid input.
public final class Invariant {
  private Invariant() {}

  /// Throws [InvariantViolation] with the formatted message when `condition` is false.
  @FormatMethod
  public static void check(boolean condition, String format, Object... args) {
    if (!condition) {
      throw new InvariantViolation(String.format(Locale.ROOT, format, args));
    }
  }
}
