package io.elanus.role.proxy.search;

import io.elanus.role.proxy.search.RecallCheck.Outcome;

/// Recall statistics of the sampled queries at one effort.
///
/// The *miss rate* of a query is 1 minus its recall. Its mean hides the loss of the best row, which
/// is only one of many hits. Two CUSUM tests therefore weigh whether that row is lost as often as
/// the target allows for any hit, or at the *normal* rate of a third of that. Their *evidence* is a
/// log-likelihood ratio.
///
/// Not thread-safe.
final class MissStatistics {
  /// The evidence that decides a test. With a target of 0.97, a loss rate of 5% reaches it after
  /// about 220 queries, and the normal rate by chance less than once in 100,000.
  static final double CONCLUSIVE = 8;

  /// The number of queries beyond which older ones lose weight.
  private static final int WINDOW = 256;

  private static final int RECENT_WINDOW = 32;

  private final double allowed;
  private final double normal;
  private long queries;
  private double weight;
  private double sum;
  private double squares;
  private double recentRate;
  private double losesBestEvidence;
  private double findsBestEvidence;

  /// The queries since `losesBestEvidence` was 0, and how many of them have lost the best row.
  private long runQueries;

  private long runLosses;

  /// Creates empty statistics for a target that allows the miss rate `allowed`.
  MissStatistics(double allowed) {
    this.allowed = allowed;
    this.normal = allowed / 3;
  }

  void add(Outcome outcome) {
    double miss = 1 - outcome.recall();
    double kept = ++queries <= WINDOW ? 1 : 1 - 1.0 / WINDOW;
    weight = kept * weight + 1;
    sum = kept * sum + miss;
    squares = kept * squares + miss * miss;
    recentRate += (miss - recentRate) / RECENT_WINDOW;

    if (losesBestEvidence == 0) {
      runQueries = 0;
      runLosses = 0;
    }
    runQueries++;
    runLosses += outcome.missesBest() ? 1 : 0;
    double evidence =
        Math.log(outcome.missesBest() ? allowed / normal : (1 - allowed) / (1 - normal));
    losesBestEvidence = Math.max(0, losesBestEvidence + evidence);
    // This test may be decided long before it is acted on, and must still notice a change.
    findsBestEvidence = Math.clamp(findsBestEvidence - evidence, 0, CONCLUSIVE);
  }

  long queries() {
    return queries;
  }

  /// Returns the mean miss rate plus `errors` times its standard error. Needs two queries.
  double rate(int errors) {
    double mean = sum / weight;
    return mean + errors * Math.sqrt(Math.max(0, squares / weight - mean * mean) / (weight - 1));
  }

  /// Returns the miss rate of the last few queries, in which a change of the data shows first.
  double recentRate() {
    return recentRate;
  }

  /// Returns the evidence that the best row is lost too often.
  double losesBestEvidence() {
    return losesBestEvidence;
  }

  /// Returns the loss rate of the queries that gave this evidence, relative to the normal rate.
  double losesBestFactor() {
    return runLosses / (normal * runQueries);
  }

  /// Returns the evidence that the best row is lost no more often than is normal.
  double findsBestEvidence() {
    return findsBestEvidence;
  }
}
