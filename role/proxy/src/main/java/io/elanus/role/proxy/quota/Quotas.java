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

/// Holds requests to their quotas (ops.md, section 7): error 9 for what is denied, by settings,
/// properties of databases, short memory or a full disk; error 8 for what comes too fast. Each
/// proxy counts for itself. Free while quotas are off.
///
/// Thread-safe.
public final class Quotas implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Quotas.class);
  private static final String DENIED = "access has been disabled by the administrator";

  private final QuotaConfig config;
  private final Sources sources;
  private final Threads threads;
  private final MeterRegistry metrics;
  private final ConcurrentMap<Place, TokenBucket> buckets = new ConcurrentHashMap<>();
  private final Timers.@Nullable Cancellable watch;
  private volatile Usage usage = Usage.NONE;

  /// Where a limit holds: empty for the cluster, else the name or id of what it is about.
  private record Place(RateClass type, String what) {}

  /// Where usage is read; `memoryShare` is the share of the process's memory in use, 0 to 1.
  public record Sources(
      CatalogService catalog, DataCoordService data, DoubleSupplier memoryShare) {}

  public Quotas(QuotaConfig config, Sources sources, Threads threads, MeterRegistry metrics) {
    this.config = config;
    this.sources = sources;
    this.threads = threads;
    this.metrics = metrics;
    this.watch =
        config.switches().enabled()
            ? threads
                .timers()
                .every(config.switches().interval(), threads.blocking("proxy/quotas"), this::look)
            : null;
    if (watch != null) {
      config.rates().rates().forEach(this::showRate);
    }
  }

  /// Returns how full the pool is that holds the heap structures of segments. The other pools are
  /// left out: they fill up in normal operation, and then spill or make writers wait.
  public static DoubleSupplier segmentHeapShare(MemoryBudget budget) {
    MemoryPool pool = budget.pool(MemoryUse.METADATA);
    return () -> Math.min(1, (double) pool.reservedBytes() / pool.limitBytes());
  }

  private void showRate(RateClass type, RateTable.Rates rates) {
    if (!Double.isInfinite(rates.cluster())) {
      metrics.gauge(
          "milvus_proxy_limiter_rate",
          List.of(Tag.of("collection_id", "cluster"), Tag.of("msg_type", type.wireName())),
          rates,
          RateTable.Rates::cluster);
    }
  }

  public boolean isEnabled() {
    return watch != null;
  }

  /// Reads usage anew; what can't be read stays as it was.
  public CompletableFuture<Void> look() {
    CallContext context = CallContext.background("quotas");
    long hourAgo = threads.clock().nanoTime() - 3_600_000_000_000L;
    buckets.values().removeIf(bucket -> bucket.isIdleSince(hourAgo));
    return sources
        .catalog()
        .databases(context, new ListDatabases())
        .thenCombine(
            sources.data().storedSizes(context, new ListStoredSizes()),
            (databases, sizes) -> {
              Map<String, DatabaseMeta> byName = new TreeMap<>();
              databases.databases().forEach(database -> byName.put(database.name(), database));
              return new Usage(
                  byName, Usage.Sizes.of(sizes.sizes()), sources.memoryShare().getAsDouble());
            })
        .handle((seen, failure) -> {
          if (failure == null) {
            usage = seen;
          } else {
            log.atWarn().addKeyValue("error", failure.getMessage()).log("quotas can't see usage");
          }
          return null;
        });
  }

  /// Runs `work` when the request fits its quotas. `collection` finds the collection that it names;
  /// of one that can't be found, the work itself tells.
  public <T> CompletableFuture<T> admitted(
      QuotaRequest demand,
      Supplier<CompletableFuture<CollectionMeta>> collection,
      Supplier<CompletableFuture<T>> work) {
    if (!isEnabled()) {
      return work.get();
    }
    if (demand.collection().isEmpty()) {
      admit(demand, null);
      return work.get();
    }
    return collection
        .get()
        .<@Nullable CollectionMeta>handle((found, _) -> found)
        .thenCompose(found -> {
          admit(demand, found);
          return work.get();
        });
  }

  private void admit(QuotaRequest demand, @Nullable CollectionMeta collection) {
    count(demand.type(), "total");
    try {
      Usage seen = usage;
      List<PartitionId> partitions = partitions(demand, collection);
      String denial = denial(demand, seen, collection, partitions);
      if (denial != null) {
        throw DbException.withFields(ErrorCode.QUOTA_EXCEEDED, "reason", denial);
      }
      take(demand, seen, collection, partitions);
    } catch (DbException e) {
      count(demand.type(), "fail");
      throw e;
    }
    count(demand.type(), "success");
  }

  private void count(RateClass type, String status) {
    metrics
        .counter("milvus_proxy_rate_limit_req_count", "msg_type", type.wireName(), "status", status)
        .increment();
  }

  private static List<PartitionId> partitions(
      QuotaRequest demand, @Nullable CollectionMeta collection) {
    List<PartitionId> found = new ArrayList<>();
    for (String name : demand.partitions()) {
      PartitionMeta partition = collection == null ? null : collection.partition(name);
      if (partition != null) {
        found.add(partition.id());
      }
    }
    return found;
  }

  /// Why the request is denied whatever came before it; null when it isn't.
  private @Nullable String denial(
      QuotaRequest demand,
      Usage seen,
      @Nullable CollectionMeta collection,
      List<PartitionId> partitions) {
    RateClass type = demand.type();
    QuotaConfig.Switches switches = config.switches();
    boolean denied =
        switch (type.kind()) {
          case DDL, DATABASE -> switches.denyDdl();
          case WRITE -> switches.denyWriting();
          case READ -> switches.denyReading();
        };
    if (denied) {
      return DENIED;
    }
    if (isTrue(seen.property(demand.database(), type.denyProperty()))
        || (type.kind() == RateClass.Kind.DDL
            && isTrue(seen.property(demand.database(), "database.force.deny.ddl")))) {
      return DENIED + ": force deny in database properties";
    }
    if (type.kind() != RateClass.Kind.WRITE) {
      return null;
    }
    if (pressure(seen) <= 0) {
      return "memory quota exceeded, please allocate more resources";
    }
    // Deletes make room.
    String full =
        !config.protection().disk() || type == RateClass.DML_DELETE
            ? null
            : seen.fullDisk(config.diskQuotas(), demand.database(), collection, partitions);
    return full == null ? null : "disk quota exceeded, please allocate more resources: " + full;
  }

  private static boolean isTrue(@Nullable String text) {
    return Booleans.isTrue(text);
  }

  /// What is left of the rates of writes when memory is short: 1 below the low water level, 0 from
  /// the high one on.
  private double pressure(Usage seen) {
    QuotaConfig.Protection protection = config.protection();
    double low = protection.memoryLow();
    double high = protection.memoryHigh();
    double share = seen.memoryShare();
    if (!protection.memory() || share <= low) {
      return 1;
    }
    return share >= high ? 0 : (high - share) / (high - low);
  }

  private record Taken(TokenBucket bucket, double cost) {}

  private void take(
      QuotaRequest demand,
      Usage seen,
      @Nullable CollectionMeta collection,
      List<PartitionId> partitions) {
    RateClass type = demand.type();
    RateTable.Rates rates = config.rates().of(type);
    double factor = type.kind() == RateClass.Kind.WRITE ? pressure(seen) : 1;
    List<Taken> taken = new ArrayList<>();
    try {
      take(taken, demand, "", rates.cluster());
      take(taken, demand, "database " + demand.database(), rates.database());
      if (collection != null) {
        double own = -1;
        if (!type.rateProperty().isEmpty()) {
          own = Usage.number(collection.options().properties().get(type.rateProperty()), -1);
        }
        double rate = own < 0 ? rates.collection() : RateTable.limit(type, own);
        take(taken, demand, "collection " + collection.id(), rate * factor);
      }
      for (PartitionId partition : partitions) {
        take(taken, demand, "partition " + partition, rates.partition());
      }
    } catch (DbException e) {
      taken.forEach(each -> each.bucket().giveBack(each.cost()));
      throw e;
    }
  }

  private void take(List<Taken> taken, QuotaRequest demand, String what, double rate) {
    if (Double.isInfinite(rate)) {
      return;
    }
    if (rate == 0) {
      throw DbException.withFields(
          ErrorCode.QUOTA_EXCEEDED, "reason", "rate type: " + demand.type().wireName());
    }
    long now = threads.clock().nanoTime();
    TokenBucket bucket =
        buckets.computeIfAbsent(new Place(demand.type(), what), _ -> new TokenBucket(rate, now));
    if (!bucket.take(rate, demand.cost(), now)) {
      throw DbException.withFields(ErrorCode.RATE_LIMIT, "rate", rate)
          .inContext("request is rejected by grpc RateLimiter middleware, please retry later");
    }
    taken.add(new Taken(bucket, demand.cost()));
  }

  @Override
  public void close() {
    if (watch != null) {
      watch.cancel();
    }
  }
}
