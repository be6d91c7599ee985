package io.elanus.role.proxy.cache;

import io.elanus.wire.service.ReadResponse;
import java.time.Duration;
import java.util.Arrays;
import java.util.BitSet;

/// Chooses the replica for each read of one shard from the costs that earlier responses reported
/// (look-aside balancing, rule R-15).
///
/// A replica's *score* is its average response time multiplied by the work ahead of a new read.
/// Replicas with similar scores take turns. One that failed or was overtaken is avoided. Any
/// replica that has had no read for a second gets the next one, which renews its measurement and,
/// at a low request rate, amounts to round robin.
///
/// Thread-safe. Times are those of the caller's monotonic clock.
public final class ReplicaSelector {
  private static final long PROBE_INTERVAL_NANOS = Duration.ofSeconds(1).toNanos();
  private static final long MIN_HEDGE_DELAY_NANOS = Duration.ofMillis(200).toNanos();

  /// A read is hedged once it has taken this many times the average.
  private static final int HEDGE_FACTOR = 4;

  /// The factor by which a score must be lower to take another replica's turn.
  private static final double TOLERANCE = 1.5;

  /// The weight of a new measurement in the average.
  private static final double SMOOTHING = 0.25;

  private static final class Replica {
    /// Zero until the first response.
    double averageUs;

    int queued;
    int inFlight;
    boolean avoided;
    long probeAtNanos;

    double score() {
      return averageUs * (1 + inFlight + queued);
    }

    boolean isBetterThan(Replica other) {
      return avoided == other.avoided ? score() * TOLERANCE < other.score() : other.avoided;
    }
  }

  private final Replica[] replicas;
  private int turn;

  /// Creates a selector without measurements for `count` replicas.
  public ReplicaSelector(int count, long nowNanos) {
    replicas = new Replica[count];
    for (int i = 0; i < count; i++) {
      replicas[i] = new Replica();
      replicas[i].probeAtNanos = nowNanos;
    }
  }

  int size() {
    return replicas.length;
  }

  /// Chooses a replica and counts a read as in flight there, until the caller reports its end.
  ///
  /// @param tried the replicas that this read has already been sent to
  /// @return the replica's number, or -1 if all have been tried
  public synchronized int acquire(BitSet tried, long nowNanos) {
    boolean isFirstAttempt = tried.isEmpty();
    if (isFirstAttempt) {
      turn = (turn + 1) % replicas.length;
    }
    int best = -1;
    for (int i = 0; i < replicas.length; i++) {
      int candidate = (turn + i) % replicas.length;
      if (isFirstAttempt && nowNanos - replicas[candidate].probeAtNanos >= 0) {
        best = candidate;
        break;
      }
      if (!tried.get(candidate) && (best < 0 || replicas[candidate].isBetterThan(replicas[best]))) {
        best = candidate;
      }
    }
    if (best >= 0) {
      replicas[best].inFlight++;
      replicas[best].probeAtNanos = nowNanos + PROBE_INTERVAL_NANOS;
    }
    return best;
  }

  /// Ends a read that returned a response.
  public synchronized void onResponse(int number, ReadResponse.Cost cost) {
    Replica replica = replicas[number];
    // The wait counts, because a replica's ServiceTime lags when one of its nodes is slow.
    double us = Math.max(1, cost.serviceUs() + cost.waited().us());
    replica.averageUs +=
        (us - replica.averageUs) * (replica.averageUs == 0 || replica.avoided ? 1 : SMOOTHING);
    replica.queued = cost.queued();
    replica.inFlight--;
    replica.avoided = false;
  }

  /// Ends a read without a response.
  ///
  /// @param avoid whether the replica is at fault, as opposed to the request
  public synchronized void onNoResponse(int number, boolean avoid) {
    replicas[number].inFlight--;
    replicas[number].avoided |= avoid;
  }

  /// Returns how long a read may go unanswered before it is also sent to another replica.
  public synchronized Duration hedgeDelay() {
    double fastestUs =
        Arrays.stream(replicas)
            .filter(replica -> !replica.avoided && replica.averageUs > 0)
            .mapToDouble(replica -> replica.averageUs)
            .min()
            .orElse(0);
    return Duration.ofNanos(
        Math.max(MIN_HEDGE_DELAY_NANOS, (long) (HEDGE_FACTOR * fastestUs * 1000)));
  }
}
