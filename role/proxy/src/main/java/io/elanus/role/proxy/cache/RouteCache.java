package io.elanus.role.proxy.cache;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/// Caches the routes of loaded collections. An entry is loaded on a miss and evicted after a DDL.
/// After a routing error it is refreshed in the background, so reads need no coordinator to ride
/// out a transient fault. Loads that race with an invalidation are handled as in [CollectionCache].
///
/// A route ([CollectionRoute]) lists the shard leaders, loaded partitions and indexes of a
/// collection.
///
/// Thread-safe.
public final class RouteCache {
  private static final Duration LOAD_TIMEOUT = Duration.ofSeconds(10);
  private static final Set<ErrorCode> NO_ROUTE =
      Set.of(
          ErrorCode.COLLECTION_NOT_FOUND,
          ErrorCode.COLLECTION_NOT_LOADED,
          ErrorCode.COLLECTION_NOT_FULLY_LOADED);

  private final QueryCoordService query;
  private final DataCoordService data;
  private final Clock clock;
  private final Runnable onStale;
  private final ConcurrentMap<CollectionId, CompletableFuture<CollectionRoute>> routes =
      new ConcurrentHashMap<>();

  /// The refreshes in flight, each of which completes only if it succeeds.
  private final ConcurrentMap<CollectionId, CompletableFuture<Void>> refreshing =
      new ConcurrentHashMap<>();

  /// Creates an empty cache that runs `onStale` whenever a read makes it reload a cached route.
  public RouteCache(QueryCoordService query, DataCoordService data, Clock clock, Runnable onStale) {
    this.query = query;
    this.data = data;
    this.clock = clock;
    this.onStale = onStale;
  }

  /// Returns the route of a collection. Fails with COLLECTION_NOT_LOADED if the collection is not
  /// loaded, or with COLLECTION_NOT_FULLY_LOADED while it is loading.
  public CompletableFuture<CollectionRoute> get(CallContext context, CollectionId id) {
    CompletableFuture<CollectionRoute> cached = routes.get(id);
    if (cached != null) {
      return cached;
    }
    CompletableFuture<CollectionRoute> pending = new CompletableFuture<>();
    CompletableFuture<CollectionRoute> raced = routes.putIfAbsent(id, pending);
    if (raced != null) {
      return raced;
    }
    // The load is shared, so it must not inherit one caller's deadline.
    CallContext loadContext = context.detached(Deadline.after(clock, LOAD_TIMEOUT));
    Futures.onComplete(
        load(loadContext, id),
        (route, failure) -> {
          if (failure != null) {
            routes.remove(id, pending);
            pending.completeExceptionally(failure);
          } else {
            pending.complete(route);
          }
        },
        LoopThread::offload);
    return pending;
  }

  private CompletableFuture<CollectionRoute> load(CallContext context, CollectionId id) {
    return Futures.call(() -> {
      CompletableFuture<QueryCoordService.ShardList> shards =
          query.shards(context, new QueryCoordService.FindShards(id));
      CompletableFuture<DataCoordService.IndexList> indexes =
          data.indexes(context, new DataCoordService.ListIndexes(id));
      return shards.thenCombine(indexes, this::route);
    });
  }

  private CollectionRoute route(
      QueryCoordService.ShardList shards, DataCoordService.IndexList indexes) {
    Map<FieldId, IndexMeta> byField = new TreeMap<>();
    for (DataCoordService.IndexStatus status : indexes.indexes()) {
      byField.putIfAbsent(status.index().fieldId(), status.index());
    }
    Map<VChannel, ReplicaSelector> selectors = new TreeMap<>();
    int replicas = shards.replicas().size();
    if (replicas > 1) {
      for (QueryCoordService.Shard shard : shards.shards()) {
        selectors.put(shard.vchannel(), new ReplicaSelector(replicas, clock.nanoTime()));
      }
    }
    return new CollectionRoute(
        shards.shards(),
        Set.copyOf(shards.loadedPartitions()),
        Set.copyOf(shards.loadingPartitions()),
        byField,
        selectors);
  }

  /// Starts to replace `suspect`, unless that has happened or is in progress. It stays in use until
  /// the coordinator returns another route or reports that the collection has none.
  public void refresh(CallContext context, CollectionId id, CollectionRoute suspect) {
    CompletableFuture<CollectionRoute> cached = entryOf(id, suspect);
    CompletableFuture<Void> refreshed = new CompletableFuture<>();
    if (cached == null || refreshing.putIfAbsent(id, refreshed) != null) {
      return;
    }
    onStale.run();
    Futures.onComplete(
        load(context.detached(Deadline.after(clock, LOAD_TIMEOUT)), id),
        (route, failure) -> {
          if (failure == null) {
            routes.replace(
                id, cached, CompletableFuture.completedFuture(route.succeeding(suspect)));
          } else if (NO_ROUTE.contains(WireStatus.classify(failure).code())) {
            routes.remove(id, cached);
          }
          refreshing.remove(id);
          if (failure == null) {
            refreshed.complete(null);
          }
        });
  }

  /// Returns the cached route if it has the partitions of `known`, and otherwise `known`.
  public CollectionRoute latest(CollectionId id, CollectionRoute known) {
    CompletableFuture<CollectionRoute> cached = routes.get(id);
    return cached != null
            && cached.state() == Future.State.SUCCESS
            && cached.join().loadedPartitions().equals(known.loadedPartitions())
        ? cached.join()
        : known;
  }

  /// Runs `action` when the [#refresh] in flight succeeds. Does nothing if there is none.
  public void onRefreshed(CollectionId id, Runnable action) {
    CompletableFuture<Void> refreshed = refreshing.get(id);
    if (refreshed != null) {
      Futures.onSuccess(refreshed, _ -> action.run());
    }
  }

  /// Evicts `stale` unless a different route has already replaced it.
  public void invalidateIfSame(CollectionId id, CollectionRoute stale) {
    CompletableFuture<CollectionRoute> cached = entryOf(id, stale);
    if (cached != null && routes.remove(id, cached)) {
      onStale.run();
    }
  }

  /// Returns the cache's entry if it holds `route`, and otherwise null.
  private @Nullable CompletableFuture<CollectionRoute> entryOf(
      CollectionId id, CollectionRoute route) {
    CompletableFuture<CollectionRoute> cached = routes.get(id);
    return cached != null
            && cached.isDone()
            && !cached.isCompletedExceptionally()
            && cached.join().equals(route)
        ? cached
        : null;
  }

  /// Evicts the route of a collection, or its load in flight.
  public void invalidate(CollectionId id) {
    routes.remove(id);
  }

  /// Evicts all entries, including loads in flight.
  public void clear() {
    routes.clear();
  }
}
