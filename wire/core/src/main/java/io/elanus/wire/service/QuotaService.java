package io.elanus.wire.service;

import io.elanus.wire.access.RateClass;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// The cluster-wide token buckets of the rate limits, from which several proxies draw tokens.
///
/// Thread-safe.
public interface QuotaService {
  /// The most buckets that a process keeps, because clients can invent principals. Beyond it, the
  /// least recently used one is forgotten, and is full at its next use.
  int MAX_BUCKETS = 50_000;

  /// Takes tokens from each bucket that has any, even if that leaves it in debt. Repeating a call
  /// takes them again.
  CompletableFuture<Grants> acquire(CallContext context, AcquireTokens request);

  /// Identifies a token bucket.
  ///
  /// @param rateClass the kind of request that it limits
  /// @param scope names a database, collection, partition or principal, or is empty for the cluster
  record Bucket(RateClass rateClass, String scope) {}

  /// Asks for `tokens` from `bucket`, which refills at the positive `rate` per second.
  record Demand(Bucket bucket, double rate, double tokens) {}

  /// The `demands` of a proxy; empty to check only that the service is reachable.
  record AcquireTokens(List<Demand> demands) {}

  /// The result of a demand.
  ///
  /// @param granted whether all of its tokens were taken; otherwise none were
  /// @param waitSeconds the time until the bucket has tokens again
  record Grant(boolean granted, double waitSeconds) {}

  /// The `grants`, one per demand in request order.
  record Grants(List<Grant> grants) {}
}
