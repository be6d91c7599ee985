package io.elanus.base.config;

import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Parses the boolean spellings that clients use in properties, parameters and headers.
public final class Booleans {
  private Booleans() {}

  /// Parses `true`, `t`, `1`, `false`, `f` or `0` in any case; returns null for anything else.
  public static @Nullable Boolean parse(@Nullable String text) {
    return switch (text == null ? "" : text.toLowerCase(Locale.ROOT)) {
      case "true", "t", "1" -> Boolean.TRUE;
      case "false", "f", "0" -> Boolean.FALSE;
      default -> null;
    };
  }

  /// Returns whether `text` parses as true; false if it is null or malformed.
  public static boolean isTrue(@Nullable String text) {
    return Objects.requireNonNullElse(parse(text), false);
  }

  /// Returns whether `text` parses as false; false if it is null or malformed.
  public static boolean isFalse(@Nullable String text) {
    return !Objects.requireNonNullElse(parse(text), true);
  }
}
