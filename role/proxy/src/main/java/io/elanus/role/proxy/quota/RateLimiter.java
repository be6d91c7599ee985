package io.elanus.role.proxy.quota;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.TokenBucket;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QuotaService;
import io.elanus.wire.service.QuotaService.AcquireTokens;
import io.elanus.wire.service.QuotaService.Bucket;
import io.elanus.wire.service.QuotaService.Demand;
import io.elanus.wire.service.QuotaService.Grant;
import io.elanus.wire.service.QuotaService.Grants;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Enforces cluster-wide rates on one proxy.
///
/// With several proxies, the coordinator holds the token buckets. A proxy that lacks the tokens for
/// a request fetches them, together with a few for the requests that its recent demand predicts.
/// Tokens therefore go where the load is, and an idle proxy makes no calls.
///
/// A proxy that is alone or cannot reach the coordinator uses its *share* instead: a local bucket
/// with the rate divided by the number of proxies.
///
/// Thread-safe.
final class RateLimiter {
  private static final Logger log = LoggerFactory.getLogger(RateLimiter.class);
  private static final CompletableFuture<Void> ADMITTED = CompletableFuture.completedFuture(null);

  /// Bounds the time that a request waits for a coordinator that does not respond.
  private static final Duration CALL_TIMEOUT = Duration.ofMillis(500);

  /// The longest pause between calls to an empty bucket or an unreachable coordinator.
  private static final Duration MAX_PAUSE = Duration.ofSeconds(1);

  /// The largest prefetch, in seconds of the rate. A saturated bucket makes ten grants per second.
  private static final double PREFETCH_SECONDS = 0.1;

  /// The time constant of the decaying sum of recent demand.
  private static final double DEMAND_SECONDS = 0.5;

  /// Prefetched tokens are dropped after this time without a request, so that they cannot pile up.
  private static final double EXPIRY_SECONDS = 2;

  /// A bucket and its cluster-wide rate, which is positive and finite.
  record Limit(Bucket bucket, double rate) {}

  /// This proxy's state of one bucket. Guarded by the limiter.
  private static final class Account {
    final TokenBucket share;
    double prefetched;
    double recentDemand;
    long lastUsedNanos;

    /// The time before which the coordinator's bucket is known to be empty.
    long emptyUntilNanos;

    /// Completes when the call in flight for this bucket has ended.
    @Nullable CompletableFuture<Void> refill;

    Account(double shareRate, long nowNanos) {
      this.share = new TokenBucket(shareRate, nowNanos);
      this.lastUsedNanos = nowNanos;
      this.emptyUntilNanos = nowNanos;
    }

    double idleSeconds(long nowNanos) {
      return (nowNanos - lastUsedNanos) / 1e9;
    }
  }

  /// A request's claim on one bucket.
  private record Claim(Limit limit, Account account) {}

  private final QuotaPeers peers;
  private final Clock clock;

  @GuardedBy("this")
  private final SequencedMap<Bucket, Account> accounts = new LinkedHashMap<>();

  /// The time of the next attempt to reach the coordinator, or null while it is reachable.
  @GuardedBy("this")
  private @Nullable Deadline nextProbe;

  RateLimiter(QuotaPeers peers, Clock clock) {
    this.peers = peers;
    this.clock = clock;
  }

  /// Charges `cost` to all of `limits` or to none.
  ///
  /// @return a future that is complete unless the coordinator has to be asked. A rejection with
  ///   `RATE_LIMIT` is either thrown or returned as a failed future.
  CompletableFuture<Void> acquire(List<Limit> limits, double cost) {
    if (limits.isEmpty()) {
      return ADMITTED;
    }
    int proxies = Math.max(1, peers.proxies().getAsInt());
    if (proxies > 1 && takeProbeTurn()) {
      call(List.of());
    }
    return attempt(register(limits, cost, proxies), cost, proxies);
  }

  private synchronized List<Claim> register(List<Limit> limits, double cost, int proxies) {
    long now = clock.nanoTime();
    List<Claim> claims = new ArrayList<>(limits.size());
    for (Limit limit : limits) {
      Account account =
          accounts.computeIfAbsent(limit.bucket(), _ -> new Account(limit.rate() / proxies, now));
      accounts.putLast(limit.bucket(), account);
      if (accounts.size() > QuotaService.MAX_BUCKETS) {
        accounts.pollFirstEntry();
      }
      double idleSeconds = account.idleSeconds(now);
      if (idleSeconds > EXPIRY_SECONDS) {
        account.prefetched = 0;
      }
      account.recentDemand =
          account.recentDemand * StrictMath.exp(-idleSeconds / DEMAND_SECONDS) + cost;
      account.lastUsedNanos = now;
      claims.add(new Claim(limit, account));
    }
    return claims;
  }

  /// Admits or rejects a request if the local state decides it, and otherwise tries again after a
  /// refill. Each refill admits its own request or rejects the waiting ones, so this ends.
  private CompletableFuture<Void> attempt(List<Claim> claims, double cost, int proxies) {
    CompletableFuture<Void> refill = new CompletableFuture<>();
    List<Claim> lacking;
    List<Demand> demands = new ArrayList<>();
    synchronized (this) {
      long now = clock.nanoTime();
      if (proxies == 1 || nextProbe != null) {
        chargeShares(claims, cost, proxies, now);
        return ADMITTED;
      }
      lacking = claims.stream().filter(claim -> claim.account.prefetched < cost).toList();
      if (lacking.isEmpty()) {
        for (Claim claim : claims) {
          claim.account.prefetched -= cost;
          // Keeps the share from adding a burst when the proxy falls back on it.
          claim.account.share.tryAcquire(claim.limit.rate() / proxies, cost, now);
        }
        return ADMITTED;
      }
      CompletableFuture<Void> inFlight = null;
      for (Claim claim : lacking) {
        if (claim.account.emptyUntilNanos - now > 0) {
          throw rateLimited(claim.limit);
        }
        inFlight = inFlight == null ? claim.account.refill : inFlight;
      }
      if (inFlight != null) {
        return inFlight.thenCompose(_ -> attempt(claims, cost, proxies));
      }
      for (Claim claim : lacking) {
        claim.account.refill = refill;
        demands.add(demand(claim, cost));
      }
    }
    return call(demands)
        .thenCompose(grants -> {
          try {
            deposit(lacking, demands, grants);
            return attempt(claims, cost, proxies);
          } finally {
            // Only now may the waiting requests take what is left.
            refill.complete(null);
          }
        });
  }

  private static Demand demand(Claim claim, double cost) {
    double rate = claim.limit.rate();
    // Whole tokens only, so that nothing is prefetched from a rate of a few requests per second.
    double prefetch =
        Math.floor(Math.clamp(claim.account.recentDemand - cost, 0, rate * PREFETCH_SECONDS));
    return new Demand(claim.limit.bucket(), rate, cost + prefetch);
  }

  /// Records the end of a refill. `grants` is empty if the call failed.
  private synchronized void deposit(List<Claim> claims, List<Demand> demands, List<Grant> grants) {
    claims.forEach(claim -> claim.account.refill = null);
    for (int i = 0; i < grants.size(); i++) {
      Account account = claims.get(i).account;
      Grant grant = grants.get(i);
      account.prefetched += grant.granted() ? demands.get(i).tokens() : 0;
      // A denial pauses for at least a millisecond, so that it rejects the waiting requests.
      double waitNanos = Math.max(grant.waitSeconds() * 1e9, grant.granted() ? 0 : 1e6);
      account.emptyUntilNanos = clock.nanoTime() + Math.min((long) waitNanos, MAX_PAUSE.toNanos());
    }
  }

  /// Charges the shares. If one rejects the request, the earlier ones are refunded.
  private static void chargeShares(List<Claim> claims, double cost, int proxies, long nowNanos) {
    for (int i = 0; i < claims.size(); i++) {
      Claim claim = claims.get(i);
      if (!claim.account.share.tryAcquire(claim.limit.rate() / proxies, cost, nowNanos)) {
        claims.subList(0, i).forEach(earlier -> earlier.account.share.refund(cost));
        throw rateLimited(claim.limit);
      }
    }
  }

  private static DbException rateLimited(Limit limit) {
    return DbException.withFields(ErrorCode.RATE_LIMIT, "rate", limit.rate())
        .inContext("request is rejected by grpc RateLimiter middleware, please retry later");
  }

  /// Asks the coordinator and records whether it responded. The result is empty if it did not.
  @CanIgnoreReturnValue
  private CompletableFuture<List<Grant>> call(List<Demand> demands) {
    CallContext context = new CallContext(Deadline.after(clock, CALL_TIMEOUT), "quotas");
    CompletableFuture<Grants> response =
        ADMITTED.thenCompose(_ -> peers.center().acquire(context, new AcquireTokens(demands)));
    return response.handle((grants, failure) -> {
      onResponse(failure);
      return failure == null ? grants.grants() : List.of();
    });
  }

  private synchronized void onResponse(@Nullable Throwable failure) {
    if (failure != null && nextProbe == null) {
      log.atWarn()
          .addKeyValue("error", failure.getMessage())
          .log("cannot reach the coordinator; enforcing this proxy's share of the rate limits");
    }
    nextProbe = failure == null ? null : Deadline.after(clock, MAX_PAUSE);
  }

  private synchronized boolean takeProbeTurn() {
    if (nextProbe == null || !nextProbe.hasPassed(clock)) {
      return false;
    }
    nextProbe = Deadline.after(clock, MAX_PAUSE);
    return true;
  }

  /// Forgets the buckets whose state equals that of an unused one.
  synchronized void evictIdle() {
    long now = clock.nanoTime();
    accounts
        .values()
        .removeIf(
            account -> account.idleSeconds(now) > EXPIRY_SECONDS && account.share.isFull(now));
  }
}
