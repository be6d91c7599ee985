package io.elanus.role.coord.quota;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.TokenBucket;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QuotaService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;

/// Holds the cluster-wide token buckets. Each demand carries its rate, so the center needs neither
/// the settings nor the catalog. Nothing is persisted: a new coordinator starts with full buckets.
///
/// Thread-safe.
public final class QuotaCenter implements QuotaService {
  private static final Duration EVICTION_INTERVAL = Duration.ofSeconds(10);

  private final Clock clock;

  @GuardedBy("this")
  private final SequencedMap<Bucket, TokenBucket> buckets = new LinkedHashMap<>();

  @GuardedBy("this")
  private Deadline nextEviction;

  public QuotaCenter(Clock clock) {
    this.clock = clock;
    this.nextEviction = Deadline.after(clock, EVICTION_INTERVAL);
  }

  @Override
  public synchronized CompletableFuture<Grants> acquire(
      CallContext context, AcquireTokens request) {
    long now = clock.nanoTime();
    if (nextEviction.hasPassed(clock)) {
      nextEviction = Deadline.after(clock, EVICTION_INTERVAL);
      buckets.values().removeIf(bucket -> bucket.isFull(now));
    }
    List<Grant> grants = new ArrayList<>(request.demands().size());
    for (Demand demand : request.demands()) {
      TokenBucket bucket =
          buckets.computeIfAbsent(demand.bucket(), _ -> new TokenBucket(demand.rate(), now));
      buckets.putLast(demand.bucket(), bucket);
      if (buckets.size() > MAX_BUCKETS) {
        buckets.pollFirstEntry();
      }
      boolean granted = bucket.tryAcquire(demand.rate(), demand.tokens(), now);
      grants.add(new Grant(granted, bucket.secondsUntilAvailable()));
    }
    return CompletableFuture.completedFuture(new Grants(grants));
  }
}
