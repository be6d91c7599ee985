package io.elanus.role.proxy.quota;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.time.Timers;
import io.elanus.wire.access.RateClass;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.ListDatabases;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataCoordService.ListStoredSizes;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.DoubleSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Enforces quotas and rate limits. Each proxy enforces the configured rates independently of the
/// others.
///
/// A request fails with QUOTA_EXCEEDED if it is denied by a setting, a database property, memory
/// protection or a disk quota. It fails with the retriable RATE_LIMIT if it exceeds a rate.
///
/// Thread-safe.
public final class QuotaManager implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(QuotaManager.class);
  private static final String DENIED = "access has been disabled by the administrator";

  private final QuotaConfig config;
  private final Sources sources;
  private final Threads threads;
  private final MeterRegistry metrics;
  private final ConcurrentMap<BucketKey, TokenBucket> buckets = new ConcurrentHashMap<>();

  /// Null if quotas are disabled.
  private final Timers.@Nullable Cancellable refreshTimer;

  private volatile UsageSnapshot usage = UsageSnapshot.NONE;

  /// Identifies a token bucket. `scope` names a database, collection or partition, or is empty for
  /// the cluster.
  private record BucketKey(RateClass type, String scope) {}

  /// The sources of usage data. `memoryUsage` supplies a ratio between 0 and 1.
  public record Sources(
      CatalogService catalog, DataCoordService data, DoubleSupplier memoryUsage) {}

  public QuotaManager(QuotaConfig config, Sources sources, Threads threads, MeterRegistry metrics) {
    this.config = config;
    this.sources = sources;
    this.threads = threads;
    this.metrics = metrics;
    this.refreshTimer =
        config.switches().enabled()
            ? threads
                .timers()
                .every(
                    config.switches().interval(),
                    threads.blocking("proxy/quotas"),
                    this::refreshUsage)
            : null;
    if (refreshTimer != null) {
      config.rates().rates().forEach(this::registerRateGauge);
    }
  }

  /// Returns the utilization of the pool that holds the heap structures of segments. The other
  /// pools are ignored: they fill up in normal operation, and then spill or apply backpressure.
  public static DoubleSupplier segmentHeapUsage(MemoryBudget budget) {
    MemoryPool pool = budget.pool(MemoryUse.METADATA);
    return () -> Math.min(1, (double) pool.reservedBytes() / pool.limitBytes());
  }

  private void registerRateGauge(RateClass rateClass, RateTable.Rates rates) {
    if (!Double.isInfinite(rates.cluster())) {
      metrics.gauge(
          "milvus_proxy_limiter_rate",
          List.of(Tag.of("collection_id", "cluster"), Tag.of("msg_type", rateClass.wireName())),
          rates,
          RateTable.Rates::cluster);
    }
  }

  public boolean isEnabled() {
    return refreshTimer != null;
  }

  /// Reloads the usage snapshot and evicts token buckets that have been idle for an hour. On
  /// failure, the previous snapshot stays in effect.
  public CompletableFuture<Void> refreshUsage() {
    CallContext context = CallContext.background("quotas");
    long hourAgo = threads.clock().nanoTime() - Duration.ofHours(1).toNanos();
    buckets.values().removeIf(bucket -> bucket.isIdleSince(hourAgo));
    return sources
        .catalog()
        .databases(context, new ListDatabases())
        .thenCombine(
            sources.data().storedSizes(context, new ListStoredSizes()),
            (databases, sizes) -> {
              Map<String, DatabaseMeta> byName = new TreeMap<>();
              databases.databases().forEach(database -> byName.put(database.name(), database));
              return new UsageSnapshot(
                  byName,
                  UsageSnapshot.Sizes.of(sizes.sizes()),
                  sources.memoryUsage().getAsDouble());
            })
        .handle((snapshot, failure) -> {
          if (failure == null) {
            usage = snapshot;
          } else {
            log.atWarn()
                .addKeyValue("error", failure.getMessage())
                .log("failed to refresh quota usage");
          }
          return null;
        });
  }

  /// Charges the request and runs `work`. A rejection is either thrown or returned as a failed
  /// future.
  ///
  /// @param collection resolves the request's collection. If it fails, only the cluster and
  ///   database quotas apply, and `work` is left to report the error.
  public <T> CompletableFuture<T> runIfAdmitted(
      QuotaRequest request,
      Supplier<CompletableFuture<CollectionMeta>> collection,
      Supplier<CompletableFuture<T>> work) {
    if (!isEnabled()) {
      return work.get();
    }
    if (request.collection().isEmpty()) {
      admit(request, /* collection= */ null);
      return work.get();
    }
    return collection
        .get()
        .<@Nullable CollectionMeta>handle((found, _) -> found)
        .thenCompose(found -> {
          admit(request, found);
          return work.get();
        });
  }

  private void admit(QuotaRequest request, @Nullable CollectionMeta collection) {
    count(request.rateClass(), "total");
    try {
      UsageSnapshot snapshot = usage;
      List<PartitionId> partitions = partitions(request, collection);
      String denial = denialReason(request, snapshot, collection, partitions);
      if (denial != null) {
        throw DbException.withFields(ErrorCode.QUOTA_EXCEEDED, "reason", denial);
      }
      charge(request, snapshot, collection, partitions);
    } catch (DbException e) {
      count(request.rateClass(), "fail");
      throw e;
    }
    count(request.rateClass(), "success");
  }

  private void count(RateClass rateClass, String status) {
    metrics
        .counter(
            "milvus_proxy_rate_limit_req_count", "msg_type", rateClass.wireName(), "status", status)
        .increment();
  }

  private static List<PartitionId> partitions(
      QuotaRequest request, @Nullable CollectionMeta collection) {
    List<PartitionId> found = new ArrayList<>();
    for (String name : request.partitions()) {
      PartitionMeta partition = collection == null ? null : collection.partition(name);
      if (partition != null) {
        found.add(partition.id());
      }
    }
    return found;
  }

  /// Returns the reason for denying the request regardless of its rate, or null if there is none.
  private @Nullable String denialReason(
      QuotaRequest request,
      UsageSnapshot snapshot,
      @Nullable CollectionMeta collection,
      List<PartitionId> partitions) {
    RateClass rateClass = request.rateClass();
    QuotaConfig.Switches switches = config.switches();
    boolean denied =
        switch (rateClass.kind()) {
          case DDL, DATABASE -> switches.denyDdl();
          case WRITE -> switches.denyWriting();
          case READ -> switches.denyReading();
        };
    if (denied) {
      return DENIED;
    }
    if (isTrue(snapshot.property(request.database(), rateClass.denyProperty()))
        || (rateClass.kind() == RateClass.Kind.DDL
            && isTrue(snapshot.property(request.database(), "database.force.deny.ddl")))) {
      return DENIED + ": force deny in database properties";
    }
    if (rateClass.kind() != RateClass.Kind.WRITE) {
      return null;
    }
    if (writeRateFactor(snapshot) <= 0) {
      return "memory quota exceeded, please allocate more resources";
    }
    // Deletes are exempt because they free space.
    String violation =
        !config.protection().disk() || rateClass == RateClass.DML_DELETE
            ? null
            : snapshot.diskQuotaViolation(
                config.diskQuotas(), request.database(), collection, partitions);
    return violation == null
        ? null
        : "disk quota exceeded, please allocate more resources: " + violation;
  }

  private static boolean isTrue(@Nullable String text) {
    return Booleans.isTrue(text);
  }

  /// Returns the factor for per-collection write rates, which falls linearly from 1 at the low
  /// memory watermark to 0 at the high one.
  private double writeRateFactor(UsageSnapshot snapshot) {
    QuotaConfig.Protection protection = config.protection();
    double low = protection.memoryLow();
    double high = protection.memoryHigh();
    double usageRatio = snapshot.memoryUsage();
    if (!protection.memory() || usageRatio <= low) {
      return 1;
    }
    return usageRatio >= high ? 0 : (high - usageRatio) / (high - low);
  }

  private record Charge(TokenBucket bucket, double cost) {}

  /// Charges the cluster, database, collection and partition buckets. If one rejects the request,
  /// the earlier ones are refunded.
  private void charge(
      QuotaRequest request,
      UsageSnapshot snapshot,
      @Nullable CollectionMeta collection,
      List<PartitionId> partitions) {
    RateClass rateClass = request.rateClass();
    RateTable.Rates rates = config.rates().of(rateClass);
    double factor = rateClass.kind() == RateClass.Kind.WRITE ? writeRateFactor(snapshot) : 1;
    List<Charge> charges = new ArrayList<>();
    try {
      charge(charges, request, "", rates.cluster());
      charge(charges, request, "database " + request.database(), rates.database());
      if (collection != null) {
        // The rate from the collection's properties; negative if the configured rate applies.
        double override = -1;
        if (!rateClass.rateProperty().isEmpty()) {
          override =
              UsageSnapshot.parseOrDefault(
                  collection.options().properties().get(rateClass.rateProperty()), -1);
        }
        double rate = override < 0 ? rates.collection() : RateTable.limit(rateClass, override);
        charge(charges, request, "collection " + collection.id(), rate * factor);
      }
      for (PartitionId partition : partitions) {
        charge(charges, request, "partition " + partition, rates.partition());
      }
    } catch (DbException e) {
      charges.forEach(each -> each.bucket().refund(each.cost()));
      throw e;
    }
  }

  /// Charges one bucket and records that in `charges`. An infinite rate admits every request, and a
  /// rate of 0 denies every request.
  private void charge(List<Charge> charges, QuotaRequest request, String scope, double rate) {
    if (Double.isInfinite(rate)) {
      return;
    }
    if (rate == 0) {
      throw DbException.withFields(
          ErrorCode.QUOTA_EXCEEDED, "reason", "rate type: " + request.rateClass().wireName());
    }
    long now = threads.clock().nanoTime();
    TokenBucket bucket =
        buckets.computeIfAbsent(
            new BucketKey(request.rateClass(), scope), _ -> new TokenBucket(rate, now));
    if (!bucket.tryAcquire(rate, request.cost(), now)) {
      throw DbException.withFields(ErrorCode.RATE_LIMIT, "rate", rate)
          .inContext("request is rejected by grpc RateLimiter middleware, please retry later");
    }
    charges.add(new Charge(bucket, request.cost()));
  }

  @Override
  public void close() {
    if (refreshTimer != null) {
      refreshTimer.cancel();
    }
  }
}
