package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Deadline;
import io.elanus.base.work.FairQueue;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.context.CatalogListener;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.context.MetadataBudget;
import io.elanus.role.coord.tso.Tso;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Decides which dropped collections are retained, and purges them (rule S-06). A secondary follows
/// the decisions of its primary.
///
/// A shortage ends only the retentions of the database that holds the most of the scarce resource,
/// so one tenant cannot erase the dropped collections of another.
///
/// Thread-safe. The checks run on the broadcaster's event loop, and only while a collection is
/// retained.
final class DropRetention implements CatalogListener {
  private static final Logger log = LoggerFactory.getLogger(DropRetention.class);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  private static final int MAX_PARALLEL_PURGES = 256;

  /// The time that a purge needs to show in the free space.
  private static final Duration SETTLING_TIME = Duration.ofSeconds(4);

  /// Leaves room for the metadata that is added before the next check.
  private static final double MAX_METADATA_USAGE = 0.8;

  /// A resource that is running out.
  ///
  /// @param usage the amount that a collection holds
  /// @param sparesSmall whether to spare the collections that hold less than half of their
  ///   database's average, because another user of that database is the cause
  private record Shortage(String reason, ToLongFunction<CollectionId> usage, boolean sparesSmall) {}

  private final Catalog catalog;
  private final DdlRunner runner;
  private final CoordinatorDeps deps;
  private final Tso tso;
  private final CoordConfig.Drops config;
  private final BooleanSupplier isSecondaryShort;
  private final ToLongFunction<CollectionId> storedBytes;

  /// The end of the [#SETTLING_TIME] of the last purge for a shortage.
  private Deadline settled;

  /// The end of the [#SETTLING_TIME] of the last drop that a shortage made final. Until then, only
  /// the database of that drop loses retentions.
  private Deadline dropSettled;

  private @Nullable DatabaseId droppedFrom;

  /// The number of collections to purge next for a shortage, which doubles while it lasts.
  private int shortageBatch = 1;

  DropRetention(
      Catalog catalog,
      DdlRunner runner,
      CoordinatorDeps deps,
      Tso tso,
      BooleanSupplier isSecondaryShort,
      ToLongFunction<CollectionId> storedBytes) {
    this.storedBytes = storedBytes;
    this.settled = Deadline.after(deps.runtime().clock(), Duration.ZERO);
    this.dropSettled = settled;
    this.tso = tso;
    this.isSecondaryShort = isSecondaryShort;
    this.catalog = catalog;
    this.runner = runner;
    this.deps = deps;
    this.config = deps.config().drops();
  }

  /// Returns the message that drops a collection, which retains it if possible.
  Message.DropCollection drop(CollectionMeta meta) {
    String obstacle = shortageCausedBy(meta);
    if (obstacle != null && config.retention().isPositive()) {
      log.atWarn()
          .addKeyValue("collection", meta.name())
          .log("the dropped collection is not retained, because {}", obstacle);
    }
    boolean retains = obstacle == null && config.retention().isPositive();
    return new Message.DropCollection(
        meta.owner().databaseId(),
        meta.id(),
        meta.name(),
        retains ? deps.runtime().clock().wallMs() : 0);
  }

  private @Nullable String shortageCausedBy(CollectionMeta meta) {
    for (Shortage shortage : shortages()) {
      if (causesOf(shortage).contains(meta.id())) {
        dropSettled = Deadline.after(deps.runtime().clock(), SETTLING_TIME);
        droppedFrom = meta.owner().databaseId();
        return shortage.reason;
      }
    }
    return null;
  }

  private List<Shortage> shortages() {
    List<Shortage> shortages = new ArrayList<>();
    boolean isLow = deps.stores().objects().disk().isLow();
    if (isLow || isSecondaryShort.getAsBoolean()) {
      String reason = isLow ? "disk space is short" : "disk space is short on a secondary";
      shortages.add(new Shortage(reason, storedBytes, /* sparesSmall= */ false));
    }
    MetadataBudget budget = runner.budget();
    for (var share : List.of(MetadataBudget.Share.CATALOG, MetadataBudget.Share.SEGMENTS)) {
      if (budget.usedBytes(share) > MAX_METADATA_USAGE * budget.limitBytes(share)) {
        ToLongFunction<CollectionId> usage = id -> budget.ownedBytes(share, id.value());
        shortages.add(new Shortage("memory for metadata is short", usage, /* sparesSmall= */ true));
      }
    }
    return shortages;
  }

  /// Returns the collections of the database that holds the most, largest first.
  private List<CollectionId> causesOf(Shortage shortage) {
    Map<CollectionId, Long> usage = new HashMap<>();
    Map<DatabaseId, List<CollectionId>> byDatabase = new LinkedHashMap<>();
    for (CollectionMeta meta : catalog.storedCollections()) {
      usage.put(meta.id(), shortage.usage.applyAsLong(meta.id()));
      byDatabase.computeIfAbsent(meta.owner().databaseId(), _ -> new ArrayList<>()).add(meta.id());
    }
    ToLongFunction<List<CollectionId>> total = ids -> ids.stream().mapToLong(usage::get).sum();
    List<CollectionId> largest =
        byDatabase.values().stream().max(Comparator.comparingLong(total)).orElse(List.of());
    long minUsage =
        shortage.sparesSmall ? total.applyAsLong(largest) / Math.max(1, 2 * largest.size()) : 0;
    return largest.stream()
        .filter(id -> usage.getOrDefault(id, 0L) >= minUsage)
        .sorted(Comparator.comparingLong(id -> -usage.getOrDefault(id, 0L)))
        .toList();
  }

  CatalogService.DroppedList list() {
    List<CatalogService.DroppedView> views = new ArrayList<>();
    for (Catalog.Retention retention : catalog.retentions()) {
      CollectionMeta meta = catalog.retainedCollection(retention.collectionId());
      if (meta != null) {
        views.add(
            new CatalogService.DroppedView(
                meta.id(),
                meta.owner().databaseName(),
                meta.name(),
                retention.sinceMs(),
                expiresMs(retention)));
      }
    }
    return new CatalogService.DroppedList(views);
  }

  private long expiresMs(Catalog.Retention retention) {
    return tso.correctedMs(retention.sinceMs()) + config.retention().toMillis();
  }

  /// Returns a retained collection, or throws COLLECTION_NOT_FOUND.
  CollectionMeta require(CollectionId id) {
    CollectionMeta meta = catalog.retainedCollection(id);
    if (meta == null) {
      throw DbException.withMessageSuffix(
              ErrorCode.COLLECTION_NOT_FOUND,
              "no dropped collection with the id " + id + " is retained")
          .asInput();
    }
    return meta;
  }

  DdlPlan purge(DdlRequest.PurgeCollection request) {
    CollectionMeta meta = require(request.id());
    return DdlPlan.change(
        new Message.DropCollection(meta.owner().databaseId(), meta.id(), meta.name()));
  }

  @Override
  public void collectionDropped(CollectionMeta collection) {
    start();
  }

  /// Starts the checks unless they are running.
  void start() {
    runner.repeatWhile(
        "purging collections", CHECK_INTERVAL, () -> !catalog.retentions().isEmpty(), this::check);
  }

  private CompletableFuture<Void> check() {
    List<Catalog.Retention> retained =
        catalog.replicationState().isPrimary() ? catalog.retentions() : List.of();
    long nowMs = tso.timeline().trustedMs(deps.runtime().clock().wallMs());
    List<Catalog.Retention> expired =
        retained.stream().filter(each -> nowMs >= expiresMs(each)).toList();
    if (!expired.isEmpty()) {
      return expire(expired.stream(), "its retention has ended");
    }
    if (retained.size() > config.maxCollections()) {
      FairQueue<Catalog.Retention> byDatabase = new FairQueue<>();
      retained.forEach(each -> byDatabase.add(runner.budget().ownerOf(each.collectionId()), each));
      return expire(
          Stream.generate(byDatabase::pollLargest).limit(retained.size() - config.maxCollections()),
          "elanus.drop.retention.maxCollections is exceeded");
    }
    return settled.hasPassed(deps.runtime().clock())
        ? relieveShortage(retained)
        : CompletableFuture.completedFuture(null);
  }

  private CompletableFuture<Void> relieveShortage(List<Catalog.Retention> retained) {
    Map<CollectionId, Catalog.Retention> byId = new HashMap<>();
    retained.forEach(each -> byId.put(each.collectionId(), each));
    boolean isSettled = dropSettled.hasPassed(deps.runtime().clock());
    for (Shortage shortage : shortages()) {
      List<Catalog.Retention> batch =
          causesOf(shortage).stream()
              .filter(id -> isSettled || runner.budget().ownerOf(id).tenant().equals(droppedFrom))
              .map(byId::get)
              .filter(Objects::nonNull)
              .limit(shortageBatch)
              .toList();
      if (!batch.isEmpty()) {
        shortageBatch = Math.min(MAX_PARALLEL_PURGES, 2 * shortageBatch);
        settled = Deadline.after(deps.runtime().clock(), SETTLING_TIME);
        return expire(batch.stream(), shortage.reason);
      }
    }
    shortageBatch = 1;
    return CompletableFuture.completedFuture(null);
  }

  private CompletableFuture<Void> expire(Stream<Catalog.Retention> due, String reason) {
    return Futures.allOf(due.limit(MAX_PARALLEL_PURGES).toList(), each -> expire(each, reason));
  }

  private CompletableFuture<?> expire(Catalog.Retention retention, String reason) {
    log.atInfo()
        .addKeyValue("collection", retention.collectionId())
        .log("purging a dropped collection, because {}", reason);
    // It can be undropped and dropped again before the lock is granted.
    return runner.run(
        CallContext.background("purge"),
        new DdlRequest.PurgeCollection(retention.collectionId()),
        request -> catalog.retentions().contains(retention) ? purge(request) : DdlPlan.NO_OP);
  }
}
