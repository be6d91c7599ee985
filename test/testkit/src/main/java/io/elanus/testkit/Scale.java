package io.elanus.testkit;

/// Chooses the size of a test. There are three sizes:
///
/// | Size | Command | Property | Seeds |
/// | --- | --- | --- | --- |
/// | small | `bin/run-tests` | | fixed |
/// | full | `.ci/run`, `-Pfull` | `elanus.full` | fixed |
/// | large | `.ci/run --long` | `elanus.long` | derived from a new `elanus.seed` |
///
/// A test asserts the same at every size.
public final class Scale {
  /// A small run repeats a randomized test this many times less often.
  private static final int SAMPLE_DIVISOR = 8;

  private Scale() {}

  /// Returns whether this is a long run.
  public static boolean isLong() {
    return Boolean.getBoolean("elanus.long");
  }

  /// Returns `small` in a small run, and `full` otherwise.
  public static int small(int small, int full) {
    return isLong() || Boolean.getBoolean("elanus.full") ? full : small;
  }

  /// Returns an eighth of `rounds`, rounded up, in a small run, and all of them otherwise.
  public static int sample(int rounds) {
    return small(Math.ceilDiv(rounds, SAMPLE_DIVISOR), rounds);
  }

  /// Returns `large` in a long run, and `full` otherwise.
  public static int of(int full, int large) {
    return isLong() ? large : full;
  }

  /// Returns how often a randomized test repeats: like [#of], but a long run multiplies `large` by
  /// `-Delanus.roundFactor`.
  public static int rounds(int full, int large) {
    return of(full, large * Integer.getInteger("elanus.roundFactor", 1));
  }
}
