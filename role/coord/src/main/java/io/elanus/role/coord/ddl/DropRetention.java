package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Futures;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.context.CatalogListener;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.context.MetadataBudget;
import io.elanus.role.coord.tso.Tso;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Decides which dropped collections are retained, and purges them (rule S-06). A secondary follows
/// the decisions of its primary.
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

  private final Catalog catalog;
  private final DdlRunner runner;
  private final CoordinatorDeps deps;
  private final Tso tso;
  private final CoordConfig.Drops config;
  private final AtomicBoolean isChecking = new AtomicBoolean();
  private final BooleanSupplier isSecondaryShort;

  /// The number of collections to purge next for a shortage, which doubles while it lasts.
  private int shortageBatch = 1;

  DropRetention(
      Catalog catalog,
      DdlRunner runner,
      CoordinatorDeps deps,
      Tso tso,
      BooleanSupplier isSecondaryShort) {
    this.tso = tso;
    this.isSecondaryShort = isSecondaryShort;
    this.catalog = catalog;
    this.runner = runner;
    this.deps = deps;
    this.config = deps.config().drops();
  }

  /// Returns the message that drops a collection, which retains it if possible.
  Message.DropCollection drop(CollectionMeta meta) {
    String obstacle =
        deps.stores().guard().version() < ClusterVersion.RECOVERY
            ? "the cluster version is too low; run 'elanus upgrade'"
            : shortage();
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

  private @Nullable String shortage() {
    if (deps.stores().objects().disk().isLow()) {
      return "disk space is short";
    }
    if (isSecondaryShort.getAsBoolean()) {
      return "disk space is short on a secondary";
    }
    MetadataBudget budget = runner.budget();
    return Stream.of(MetadataBudget.Share.CATALOG, MetadataBudget.Share.SEGMENTS)
            .anyMatch(
                share -> budget.usedBytes(share) > MAX_METADATA_USAGE * budget.limitBytes(share))
        ? "memory for metadata is short"
        : null;
  }

  CatalogService.DroppedList list() {
    ClusterVersion.require(
        ClusterVersion.RECOVERY,
        deps.stores().guard().version(),
        "earlier drops are final, and can only be restored from a backup. Retaining dropped collections");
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

  CompletableFuture<CatalogService.DdlResponse> purge(
      CallContext context, DdlRequest.PurgeCollection request) {
    return purge(context, request, () -> true);
  }

  private CompletableFuture<CatalogService.DdlResponse> purge(
      CallContext context, DdlRequest.PurgeCollection request, BooleanSupplier isDue) {
    return runner.run(
        context,
        request,
        DdlLocks.retained(request.id(), "", ""),
        DdlIdempotency.inCluster(MessageType.DROP_COLLECTION),
        () -> {
          CollectionMeta meta = require(request.id());
          return isDue.getAsBoolean()
              ? DdlPlan.change(
                  runner.route(
                      new Message.DropCollection(meta.owner().databaseId(), meta.id(), meta.name()),
                      meta))
              : DdlPlan.NO_OP;
        });
  }

  @Override
  public void collectionDropped(CollectionMeta collection) {
    start();
  }

  /// Starts the checks unless they are running.
  void start() {
    if (!isChecking.get()
        && !catalog.retentions().isEmpty()
        && isChecking.compareAndSet(false, true)) {
      runner.scheduler().schedule(CHECK_INTERVAL, this::check);
    }
  }

  private void check() {
    List<Catalog.Retention> retained =
        catalog.replicationState().isPrimary() ? catalog.retentions() : List.of();
    long nowMs = tso.timeline().trustedMs(deps.runtime().clock().wallMs());
    List<Catalog.Retention> expired =
        retained.stream().filter(each -> nowMs >= expiresMs(each)).toList();
    String shortage = shortage();
    if (!expired.isEmpty()) {
      expire(expired, expired.size(), "its retention has ended", Duration.ZERO);
    } else if (retained.size() > config.maxCollections()) {
      expire(
          retained,
          retained.size() - config.maxCollections(),
          "elanus.drop.retention.maxCollections is exceeded",
          Duration.ZERO);
    } else if (shortage != null && !retained.isEmpty()) {
      expire(retained, shortageBatch, shortage, SETTLING_TIME);
      shortageBatch = Math.min(MAX_PARALLEL_PURGES, 2 * shortageBatch);
    } else {
      shortageBatch = 1;
      isChecking.set(false);
      start();
    }
  }

  /// Purges the first `count` collections, and checks again after `pause`.
  private void expire(List<Catalog.Retention> retained, long count, String reason, Duration pause) {
    Futures.allOf(
            retained.stream().limit(Math.min(count, MAX_PARALLEL_PURGES)).toList(),
            each -> expire(each, reason))
        .whenComplete((_, failure) ->
            runner.scheduler().schedule(failure == null ? pause : CHECK_INTERVAL, this::check));
  }

  private CompletableFuture<?> expire(Catalog.Retention retention, String reason) {
    log.atInfo()
        .addKeyValue("collection", retention.collectionId())
        .log("purging a dropped collection, because {}", reason);
    // It can be undropped and dropped again before the lock is granted.
    return purge(
        CallContext.background("purge"),
        new DdlRequest.PurgeCollection(retention.collectionId()),
        () -> catalog.retentions().contains(retention));
  }
}
