package io.elanus.base.schema;

/// Converts computed scores to the finite float32 values that clients receive.
public final class Scores {
  private Scores() {}

  /// Rounds a score to the nearest finite float. An infinite score could not be written as JSON,
  /// and would become NaN in a weighted sum.
  public static float saturate(double score) {
    return score > Float.MAX_VALUE
        ? Float.MAX_VALUE
        : score < -Float.MAX_VALUE ? -Float.MAX_VALUE : (float) score;
  }
}
