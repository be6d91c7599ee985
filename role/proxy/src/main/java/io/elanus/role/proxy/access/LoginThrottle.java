package io.elanus.role.proxy.access;

import io.elanus.base.time.Clock;
import io.elanus.role.proxy.api.Peer;
import java.util.List;
import java.util.function.Function;

/// Limits the rate of failed logins with token buckets. An attempt takes its tokens before the
/// password is evaluated, so concurrent attempts cannot exceed a limit, and a successful one
/// returns them. Unknown user names are treated like existing ones.
///
/// Not thread-safe.
final class LoginThrottle {
  private static final int MAX_BUCKETS = 4096;

  /// A claimed user name and the network that the attempt came from.
  record Source(String user, String network) {
    private static final int MAX_NAME_CHARS = 64;

    /// Truncates the name, which is unauthenticated input.
    static Source of(String user, Peer peer) {
      return new Source(user.substring(0, Math.min(user.length(), MAX_NAME_CHARS)), peer.network());
    }
  }

  private final Clock clock;

  /// The limits per source, per user and per network. The first is the tightest, so a single source
  /// can exhaust neither of the others.
  private final List<Limit> limits =
      List.of(
          new Limit(source -> source, /* burst= */ 10, /* perSecond= */ 1),
          new Limit(Source::user, /* burst= */ 30, /* perSecond= */ 2),
          new Limit(Source::network, /* burst= */ 60, /* perSecond= */ 3));

  /// A separate allowance for sources that have authenticated before. No other source can spend it.
  private final Limit reserve = new Limit(source -> source, /* burst= */ 10, /* perSecond= */ 1);

  LoginThrottle(Clock clock) {
    this.clock = clock;
  }

  /// Takes a token from every limit, or from none.
  boolean tryAcquire(Source source) {
    if (!limits.stream().allMatch(limit -> limit.hasToken(source))) {
      return false;
    }
    limits.forEach(limit -> limit.take(source, 1));
    return true;
  }

  /// Returns the time that the source's network needs to regain the tokens of its pending and
  /// failed attempts.
  long networkDebtNanos(Source source) {
    return limits.getLast().debtNanos(source, clock.nanoTime());
  }

  /// Refunds the tokens of [#tryAcquire] after a successful login.
  void release(Source source) {
    limits.forEach(limit -> limit.take(source, -1));
  }

  /// Takes a token from the reserve of a source that has authenticated before.
  boolean tryAcquireReserve(Source source) {
    if (!reserve.hasToken(source)) {
      return false;
    }
    reserve.take(source, 1);
    return true;
  }

  void releaseReserve(Source source) {
    reserve.take(source, -1);
  }

  /// One bucket per key, stored as the time at which it is full again. Full buckets are absent.
  private final class Limit {
    private final LruMap<Object, Long> fullAtNanos = new LruMap<>(MAX_BUCKETS);
    private final Function<Source, Object> key;
    private final int burst;
    private final long nanosPerToken;

    Limit(Function<Source, Object> key, int burst, int perSecond) {
      this.key = key;
      this.burst = burst;
      this.nanosPerToken = 1_000_000_000L / perSecond;
    }

    boolean hasToken(Source source) {
      return debtNanos(source, clock.nanoTime()) <= (burst - 1) * nanosPerToken;
    }

    /// Removes `tokens` from the source's bucket; a negative number refunds them.
    void take(Source source, int tokens) {
      long now = clock.nanoTime();
      long debt = debtNanos(source, now) + tokens * nanosPerToken;
      if (debt > 0) {
        fullAtNanos.put(key.apply(source), now + debt);
      } else {
        fullAtNanos.remove(key.apply(source));
      }
    }

    /// Returns the time until the source's bucket is full again.
    private long debtNanos(Source source, long now) {
      Long fullAt = fullAtNanos.get(key.apply(source));
      return fullAt == null ? 0 : Math.max(0, fullAt - now);
    }
  }
}
