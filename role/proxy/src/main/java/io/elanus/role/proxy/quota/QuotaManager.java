package io.elanus.role.proxy.quota;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.Timers;
import io.elanus.wire.access.RateClass;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.CollectionView;
import io.elanus.wire.service.CatalogService.ListDatabases;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataCoordService.ListStoredSizes;
import io.elanus.wire.service.QuotaService;
import io.elanus.wire.status.WireStatus;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.DoubleSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Enforces quotas and rate limits. The rates apply to all proxies together; see [RateLimiter].
///
/// The properties of databases and collections always apply, and the settings only if quotas are
/// enabled.
///
/// A request fails with QUOTA_EXCEEDED if it is denied by a setting, a database property, memory
/// protection or a disk quota. It fails with the retriable RATE_LIMIT if it exceeds a rate.
///
/// Thread-safe.
public final class QuotaManager implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(QuotaManager.class);
  private static final String DENIED = "access has been disabled by the administrator";

  private static final Duration REFRESH_TIMEOUT = Duration.ofSeconds(10);
  private static final Set<ErrorCode> UNKNOWN_NAME =
      Set.of(
          ErrorCode.COLLECTION_NOT_FOUND,
          ErrorCode.DATABASE_NOT_FOUND,
          ErrorCode.PARAMETER_INVALID);

  private final QuotaConfig config;
  private final Sources sources;
  private final MeterRegistry metrics;
  private final RateLimiter limiter;

  private final Threads threads;

  /// Null until a quota needs the usage.
  @GuardedBy("this")
  private Timers.@Nullable Cancellable refreshTimer;

  /// Completes when `usage` may be relied on; null until a quota needs it.
  private volatile @Nullable CompletableFuture<Void> firstSample;

  private volatile UsageSnapshot usage = UsageSnapshot.NONE;

  /// The sources of usage data and tokens. `memoryUsage` supplies a ratio between 0 and 1.
  public record Sources(
      CatalogService catalog,
      DataCoordService data,
      DoubleSupplier memoryUsage,
      QuotaPeers peers,
      TagSource tags) {}

  /// Looks up the tags of a principal, whose values are JSON text.
  public interface TagSource {
    CompletableFuture<Map<String, String>> tagsOf(
        CallContext context, CollectionId collection, String principal);
  }

  /// The `rate` in cost per second of the bucket that `scope` names.
  private record PrincipalRate(String scope, double rate) {
    static final PrincipalRate UNLIMITED = new PrincipalRate("", Double.POSITIVE_INFINITY);
  }

  public QuotaManager(QuotaConfig config, Sources sources, Threads threads, MeterRegistry metrics) {
    this.config = config.switches().enabled() ? config : config.withoutLimits();
    this.sources = sources;
    this.limiter = new RateLimiter(sources.peers(), threads.clock());
    this.metrics = metrics;
    this.threads = threads;
    if (config.switches().enabled()) {
      scheduleRefresh();
      firstSample = CompletableFuture.completedFuture(null);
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

  private synchronized void scheduleRefresh() {
    refreshTimer =
        threads
            .timers()
            .every(
                config.switches().interval(), threads.blocking("proxy/quotas"), this::refreshUsage);
  }

  /// Starts to sample the usage, which a server without any quota never does.
  private CompletableFuture<Void> startSampling() {
    CompletableFuture<Void> sample = firstSample;
    if (sample == null) {
      synchronized (this) {
        sample = firstSample;
        if (sample == null) {
          scheduleRefresh();
          sample = refreshUsage();
          firstSample = sample;
        }
      }
    }
    return sample;
  }

  /// Reloads the usage snapshot and evicts idle token buckets. On failure, the previous snapshot
  /// stays in effect.
  @CanIgnoreReturnValue
  public CompletableFuture<Void> refreshUsage() {
    CallContext context =
        new CallContext(Deadline.after(threads.clock(), REFRESH_TIMEOUT), "quotas");
    limiter.evictIdle();
    return sources
        .data()
        .storedSizes(context, new ListStoredSizes())
        .thenApply(sizes ->
            new UsageSnapshot(
                UsageSnapshot.Sizes.of(sizes.sizes()), sources.memoryUsage().getAsDouble()))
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

  /// Charges the request and runs `work`. A rejection is returned as a failed future.
  ///
  /// @param collection resolves the request's collection. If that does not exist, only the settings
  ///   for the cluster and database apply, and `work` is left to report the error.
  public <T> CompletableFuture<T> runIfAdmitted(
      CallContext context,
      QuotaRequest request,
      Supplier<CompletableFuture<CollectionView>> collection,
      Supplier<CompletableFuture<T>> work) {
    RateClass rateClass = request.rateClass();
    return findScope(context, request, collection)
        .thenCompose(scope -> {
          if (!config.switches().enabled() && !scope.restricts(rateClass)) {
            return work.get();
          }
          CompletableFuture<Void> sampled = startSampling();
          return (scope.limitsDisk(rateClass) ? sampled : Futures.done())
              .thenCompose(_ -> findPrincipalRate(context, rateClass, scope))
              .thenCompose(principal -> admit(request, scope, principal))
              .thenCompose(_ -> work.get());
        });
  }

  /// Reads the principal's tags only if the collection has the property, so that other requests
  /// need no lookup.
  private CompletableFuture<PrincipalRate> findPrincipalRate(
      CallContext context, RateClass rateClass, QuotaScope scope) {
    String key = rateClass.principalProperty();
    String property = scope.property(key);
    String principal = property == null ? "" : scope.principalOf(context.caller());
    if (principal.isEmpty()) {
      return CompletableFuture.completedFuture(PrincipalRate.UNLIMITED);
    }
    CollectionId id = Objects.requireNonNull(scope.collection()).id();
    return sources
        .tags()
        .tagsOf(context, id, principal)
        .thenApply(tags -> {
          double configured =
              UsageSnapshot.parseOrDefault(
                  tags.get(key), UsageSnapshot.parseOrDefault(property, -1));
          return new PrincipalRate(
              "principal " + id + " " + principal, RateTable.limit(rateClass, configured));
        });
  }

  /// Fails if the properties cannot be read, because they might deny the request.
  private CompletableFuture<QuotaScope> findScope(
      CallContext context,
      QuotaRequest request,
      Supplier<CompletableFuture<CollectionView>> collection) {
    if (!request.collection().isEmpty()) {
      return collection
          .get()
          .handle((view, failure) -> {
            if (failure == null) {
              return new QuotaScope(view.databaseQuotas(), view.meta());
            }
            DbException error = WireStatus.classify(failure);
            if (!UNKNOWN_NAME.contains(error.code())) {
              throw error;
            }
            return QuotaScope.NONE;
          });
    }
    if (request.rateClass().kind() != RateClass.Kind.DDL) {
      return CompletableFuture.completedFuture(QuotaScope.NONE);
    }
    // DDL needs the coordinator anyway, so these properties are not cached.
    return sources
        .catalog()
        .databases(context, new ListDatabases())
        .thenApply(list ->
            list.databases().stream()
                .filter(database -> database.name().equals(request.database()))
                .map(database ->
                    new QuotaScope(
                        PropertyKeys.databaseQuotas(database.properties()), /* collection= */ null))
                .findFirst()
                .orElse(QuotaScope.NONE));
  }

  private CompletableFuture<Void> admit(
      QuotaRequest request, QuotaScope scope, PrincipalRate principal) {
    CollectionMeta collection = scope.collection();
    count(request.rateClass(), "total");
    CompletableFuture<Void> admitted;
    try {
      UsageSnapshot snapshot = usage;
      List<PartitionId> partitions = partitions(request, collection);
      String denial = denialReason(request, snapshot, scope, partitions);
      if (denial != null) {
        throw DbException.withFields(ErrorCode.QUOTA_EXCEEDED, "reason", denial);
      }
      List<RateLimiter.Limit> limits = limits(request, snapshot, collection, partitions);
      addLimit(limits, request.rateClass(), principal.scope(), principal.rate());
      admitted = limiter.acquire(limits, request.cost());
    } catch (DbException e) {
      admitted = CompletableFuture.failedFuture(e);
    }
    return admitted.whenComplete(
        (_, failure) -> count(request.rateClass(), failure == null ? "success" : "fail"));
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
      QuotaScope scope,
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
    if (scope.denies(rateClass)) {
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
        !(config.protection().disk() || scope.limitsDisk(rateClass))
                || rateClass == RateClass.DML_DELETE
            ? null
            : snapshot.diskQuotaViolation(
                config.diskQuotas(), request.database(), scope, partitions);
    return violation == null
        ? null
        : "disk quota exceeded, please allocate more resources: " + violation;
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

  /// Returns the finite limits of the request's cluster, database, collection and partitions.
  private List<RateLimiter.Limit> limits(
      QuotaRequest request,
      UsageSnapshot snapshot,
      @Nullable CollectionMeta collection,
      List<PartitionId> partitions) {
    RateClass rateClass = request.rateClass();
    RateTable.Rates rates = config.rates().of(rateClass);
    double factor = rateClass.kind() == RateClass.Kind.WRITE ? writeRateFactor(snapshot) : 1;
    List<RateLimiter.Limit> limits = new ArrayList<>();
    addLimit(limits, rateClass, "", rates.cluster());
    addLimit(limits, rateClass, "database " + request.database(), rates.database());
    if (collection != null) {
      // The rate from the collection's properties; negative if the configured rate applies.
      double override = -1;
      if (!rateClass.rateProperty().isEmpty()) {
        override =
            UsageSnapshot.parseOrDefault(
                collection.options().properties().get(rateClass.rateProperty()), -1);
      }
      double rate = override >= 0 ? RateTable.limit(rateClass, override) : rates.collection();
      addLimit(limits, rateClass, "collection " + collection.id(), rate * factor);
    }
    for (PartitionId partition : new LinkedHashSet<>(partitions)) {
      addLimit(limits, rateClass, "partition " + partition, rates.partition());
    }
    return limits;
  }

  /// An infinite rate admits every request, and a rate of 0 denies every request.
  private static void addLimit(
      List<RateLimiter.Limit> limits, RateClass rateClass, String scope, double rate) {
    if (rate == 0) {
      throw DbException.withFields(
          ErrorCode.QUOTA_EXCEEDED, "reason", "rate type: " + rateClass.wireName());
    }
    if (!Double.isInfinite(rate)) {
      limits.add(new RateLimiter.Limit(new QuotaService.Bucket(rateClass, scope), rate));
    }
  }

  @Override
  public synchronized void close() {
    if (refreshTimer != null) {
      refreshTimer.cancel();
    }
  }
}
