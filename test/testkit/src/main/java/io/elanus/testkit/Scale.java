package io.elanus.testkit;

/// Chooses the size of a test. Ordinary runs use small sizes and fixed seeds; `.ci/run --long`
/// passes `-Delanus.long=true` for the full sizes, together with a new `-Delanus.seed`.
public final class Scale {
  private Scale() {}

  /// Returns whether this is a long run.
  public static boolean isLong() {
    return Boolean.getBoolean("elanus.long");
  }

  /// Returns `full` in a long run, and `small` otherwise.
  public static int of(int small, int full) {
    return isLong() ? full : small;
  }

  /// Returns how often a randomized test repeats: like [#of], but a long run multiplies `full` by
  /// `-Delanus.roundFactor`.
  public static int rounds(int small, int full) {
    return of(small, full * Integer.getInteger("elanus.roundFactor", 1));
  }
}
