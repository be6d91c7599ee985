package io.elanus.role.proxy.read;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Span;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.cache.ClusterVersionCache;
import io.elanus.role.proxy.cache.CollectionRoute;
import io.elanus.role.proxy.cache.ReplicaSelector;
import io.elanus.role.proxy.consistency.GuaranteeTs;
import io.elanus.role.proxy.consistency.RecentTimestamp;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.context.RequestRetrier;
import io.elanus.role.proxy.reduce.QueryReduce;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.wire.meta.History;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.status.WireStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Sends reads to the shard leaders of a collection. It resolves guarantee timestamps and routes,
/// chooses replicas, and retries when a shard has moved. It limits every read to the
/// [scope][CachedCollection#scope] of its request.
///
/// A route ([CollectionRoute]) lists the shard leaders, loaded partitions and indexes of a
/// collection.
///
/// Thread-safe.
public final class ShardReader {
  private final ProxyDeps deps;

  private final ReadStepRunner steps;
  private final RecentTimestamp recent;

  public ShardReader(ProxyDeps deps, ReadStepRunner steps) {
    this.deps = deps;
    this.steps = steps;
    this.recent = new RecentTimestamp(deps.retry().clock(), deps.config().timing().gracefulTime());
  }

  /// Returns the runner for the CPU-bound steps of a read, such as planning and merging.
  public ReadStepRunner steps() {
    return steps;
  }

  /// Returns the cluster version, which limits what the shards may be asked.
  public ClusterVersionCache version() {
    return deps.caches().version();
  }

  /// Returns the limit for reads whose fields are returned to the client. Intermediate results are
  /// bounded by the memory budget only.
  public long maxOutputBytes() {
    return deps.config().requests().maxOutputBytes();
  }

  /// Resolves the guarantee of a read, allocating a timestamp only if the consistency level needs
  /// one. An iterator page also pins its snapshot or renews the pin (rule C-08).
  ///
  /// @param asOf the past time to read, which replaces the consistency level (rule C-10), or null
  public CompletableFuture<ReadRequest.Guarantee> guarantee(
      CallContext context,
      CachedCollection collection,
      Consistency consistency,
      History.@Nullable Time asOf,
      boolean iterating) {
    if (asOf == null && deps.guarantees().avoidsTimestamps()) {
      var acknowledged =
          deps.guarantees().withoutTimestamp(consistency, collection.meta(), iterating);
      if (acknowledged.isPresent()) {
        return CompletableFuture.completedFuture(acknowledged.get());
      }
    }
    return timestampedGuarantee(context, collection, consistency, asOf, iterating);
  }

  /// Like [#guarantee], but a Strong read gets a read timestamp while the TSO responds, so that
  /// several requests to a shard read one snapshot.
  public CompletableFuture<ReadRequest.Guarantee> timestampedGuarantee(
      CallContext context,
      CachedCollection collection,
      Consistency consistency,
      History.@Nullable Time asOf,
      boolean iterating) {
    boolean isLaterPage = iterating && !GuaranteeTs.isFirstPage(consistency);
    // The pin of an iterator keeps its snapshot after that has left the history.
    CompletableFuture<ReadRequest.Guarantee> resolved =
        asOf == null || isLaterPage
            ? resolve(context, collection, consistency, iterating)
            : deps.timestamps()
                .next(context)
                .thenCompose(now ->
                    timestampOf(context, asOf)
                        .thenApply(ts -> History.resolve(collection.meta(), ts, now)))
                .thenApply(ts -> GuaranteeTs.at(ts, collection.meta().updateTs()));
    if (!iterating) {
      return resolved;
    }
    // The first page over the past is an ordinary read of the existing partitions. pymilvus sends
    // it without the iterator's partition names, so an earlier drop must not fail it.
    boolean detectsLostPartitions = asOf == null || isLaterPage;
    // The first page takes a new timestamp after the pin. That timestamp is later than any
    // compaction that was planned before the pin.
    return resolved
        .thenCompose(snapshot ->
            deps.services()
                .data()
                .pinReads(
                    context,
                    new DataCoordService.PinReads(
                        collection.id(), Objects.requireNonNull(snapshot.readTs()), isLaterPage)))
        .thenCompose(_ ->
            asOf == null
                ? resolve(context, collection, consistency, /* iterating= */ true)
                : resolved)
        .thenApply(snapshot ->
            new ReadRequest.Guarantee(
                snapshot.guaranteeTs(), snapshot.readTs(), detectsLostPartitions));
  }

  /// Like [#guarantee] for a read of `partitions`. Each page of an iterator resolves their names
  /// again, so it fails with `INCONSISTENT_REQUERY` if one is newer than the snapshot.
  public CompletableFuture<ReadRequest.Guarantee> guaranteeFor(
      CallContext context,
      CachedCollection collection,
      List<PartitionId> partitions,
      Consistency consistency,
      History.@Nullable Time asOf,
      boolean iterating) {
    var resolved = guarantee(context, collection, consistency, asOf, iterating);
    if (!iterating
        || partitions.isEmpty()
        || collection.partitionKey() != null
        || (asOf == null && GuaranteeTs.isFirstPage(consistency))) {
      return resolved;
    }
    return resolved.thenCompose(guarantee ->
        checkExistedAt(context, collection, partitions, Objects.requireNonNull(guarantee.readTs()))
            .thenApply(_ -> guarantee));
  }

  private CompletableFuture<Void> checkExistedAt(
      CallContext context,
      CachedCollection collection,
      List<PartitionId> partitions,
      HybridTs snapshot) {
    Set<PartitionId> named = Set.copyOf(partitions);
    List<PartitionMeta> newer =
        collection.meta().partitions().stream()
            .filter(each -> named.contains(each.id()) && each.createdTs().isAfter(snapshot))
            .toList();
    if (newer.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    return deps.timestamps()
        .next(context)
        .thenAccept(now -> {
          for (PartitionMeta partition : newer) {
            // A time in the future was copied from a primary whose timestamps are ahead.
            if (now.isAfter(partition.createdTs())) {
              throw DbException.withMessageSuffix(
                      ErrorCode.INCONSISTENT_REQUERY,
                      "partition "
                          + partition.name()
                          + " was created after the iterator's snapshot; omit it, or start a new iterator at a later time")
                  .withReason(ErrorReason.SNAPSHOT_EXPIRED);
            }
          }
        });
  }

  private CompletableFuture<HybridTs> timestampOf(CallContext context, History.Time time) {
    return time.isTimeOfDay()
        ? deps.services()
            .tso()
            .timestampAt(context, new TsoService.TimeOfDay(time.epochMs()))
            .thenApply(TsoService.TimestampRange::first)
        : CompletableFuture.completedFuture(time.ts());
  }

  private CompletableFuture<ReadRequest.Guarantee> resolve(
      CallContext context,
      CachedCollection collection,
      Consistency consistency,
      boolean iterating) {
    ConsistencyLevel level = collection.meta().options().consistency();
    HybridTs schemaTs = collection.meta().updateTs();
    GuaranteeTs guarantees = deps.guarantees();
    if (!GuaranteeTs.needsFreshTimestamp(consistency, level, iterating)) {
      return CompletableFuture.completedFuture(
          guarantees.guarantee(consistency, level, iterating, HybridTs.ZERO, schemaTs));
    }
    HybridTs estimate =
        GuaranteeTs.isBounded(consistency, level, iterating) ? recent.estimate() : null;
    if (estimate != null) {
      return CompletableFuture.completedFuture(
          guarantees.guarantee(consistency, level, iterating, estimate, schemaTs));
    }
    Consumer<HybridTs> recorder = recent.recorder();
    Function<HybridTs, ReadRequest.Guarantee> at =
        now -> {
          recorder.accept(now);
          return guarantees.guarantee(consistency, level, iterating, now, schemaTs);
        };
    return guarantees
        .withoutTimestamp(consistency, collection.meta(), iterating)
        .map(fallback ->
            deps.timestamps().tryNext(context).thenApply(now -> now.map(at).orElse(fallback)))
        .orElseGet(() -> deps.timestamps().next(context).thenApply(at));
  }

  /// Returns a guarantee that reads exactly at a newly allocated timestamp (rule C-07).
  public CompletableFuture<ReadRequest.Guarantee> freshGuarantee(
      CallContext context, CachedCollection collection) {
    return deps.timestamps()
        .next(context)
        .thenApply(now -> GuaranteeTs.at(now, collection.meta().updateTs()));
  }

  /// Reads all shards concurrently. If a shard has moved or is loading, the route is refreshed and
  /// all shards are read again, so a result never mixes two routes.
  ///
  /// @param partitions the partitions that must be loaded
  /// @param request builds the request for one shard; called again on each attempt
  /// @return the responses in shard order. Fails with COLLECTION_NOT_LOADED or PARTITION_NOT_LOADED
  ///   if the collection or one of `partitions` is not loaded.
  public CompletableFuture<List<ReadResponse>> readAll(
      CallContext context,
      CachedCollection collection,
      List<PartitionId> partitions,
      BiFunction<CollectionRoute, QueryCoordService.Shard, ReadRequest> request) {
    return readAllRouted(context, collection, partitions, request).thenApply(Routed::responses);
  }

  /// The responses of all shards, and the route on which they were read.
  public record Routed(CollectionRoute route, List<ReadResponse> responses) {}

  /// Like [#readAll], for a caller that needs the route to interpret the responses.
  public CompletableFuture<Routed> readAllRouted(
      CallContext context,
      CachedCollection collection,
      List<PartitionId> partitions,
      BiFunction<CollectionRoute, QueryCoordService.Shard, ReadRequest> request) {
    return deps.retry()
        .onRoutingErrorOrLoading(
            context,
            onNewRoute(collection),
            () ->
                route(context, collection, partitions)
                    .thenCompose(route ->
                        send(context, collection, route, _ -> true, request)
                            .thenApply(responses -> new Routed(route, responses))));
  }

  /// Like [#readAll] for the one shard that `request` names.
  CompletableFuture<ReadResponse> readOne(
      CallContext context, CachedCollection collection, ReadRequest request) {
    ReadRequest.Scope scope = request.scope();
    return deps.retry()
        .onRoutingErrorOrLoading(
            context,
            onNewRoute(collection),
            () ->
                readOnce(
                    context,
                    collection,
                    scope.partitions(),
                    scope.vchannel()::equals,
                    (_, _) -> request))
        .thenApply(List::getFirst);
  }

  /// Returns all matching rows of `shards` in primary key order, for a read-modify-write. It does
  /// not wait for a loading collection, because the rows could change during the wait.
  public CompletableFuture<RankedRows> readRows(
      CallContext context,
      CachedCollection collection,
      Set<VChannel> shards,
      List<PartitionId> partitions,
      ReadRequest.Guarantee guarantee,
      String filter,
      List<FieldId> outputs) {
    var request = queryOf(collection, partitions, guarantee, filter, outputs);
    return readCurrent(
        context,
        collection,
        () -> readStored(context, collection, shards, partitions, guarantee, filter, outputs),
        () ->
            deps.retry()
                .onReadRoutingError(
                    context,
                    onNewRoute(collection),
                    () -> readOnce(context, collection, partitions, shards::contains, request)));
  }

  /// Like [#readRows] for all partitions, which must be loaded or loading.
  public CompletableFuture<RankedRows> readRowsOfAllPartitions(
      CallContext context,
      CachedCollection collection,
      Set<VChannel> shards,
      ReadRequest.Guarantee guarantee,
      String filter,
      List<FieldId> outputs) {
    List<PartitionId> known =
        collection.meta().partitions().stream().map(PartitionMeta::id).toList();
    // The query names no partition, so it includes one that has just been created.
    var request = queryOf(collection, List.of(), guarantee, filter, outputs);
    return readCurrent(
        context,
        collection,
        () -> readStored(context, collection, shards, List.of(), guarantee, filter, outputs),
        () ->
            deps.retry()
                .onRoutingErrorOrLoading(
                    context,
                    onNewRoute(collection),
                    () -> readOnce(context, collection, known, shards::contains, request)));
  }

  /// Reads the `loaded` shards, unless they lack the rows of a committed import job. A write that
  /// misses those would undo the job, so it reads the `stored` files instead.
  private CompletableFuture<RankedRows> readCurrent(
      CallContext context,
      CachedCollection collection,
      Supplier<CompletableFuture<List<ReadResponse>>> stored,
      Supplier<CompletableFuture<List<ReadResponse>>> loaded) {
    var find = new QueryCoordService.FindLoad(collection.id(), List.of());
    CompletableFuture<List<ReadResponse>> responses =
        WritePolicy.checksKeys(collection.meta()) || RowSecurity.of(collection.meta()).isEnabled()
            ? deps.retry()
                .onReadRoutingError(
                    context, _ -> {}, () -> deps.services().query().loadStatus(context, find))
                .thenCompose(load -> load.lacksImport() ? stored.get() : loaded.get())
            : loaded.get();
    return responses.thenCompose(
        all -> mergeRows(context, collection, all, /* offset= */ 0, /* limit= */ -1));
  }

  /// Returns the keys of all matching rows of `shards`, whether or not their partitions are loaded.
  public CompletableFuture<RankedRows> findKeys(
      CallContext context,
      CachedCollection collection,
      Set<VChannel> shards,
      ReadRequest.Guarantee guarantee,
      String filter) {
    return readRowsOfAllPartitions(context, collection, shards, guarantee, filter, List.of())
        .exceptionallyCompose(failure -> {
          ErrorCode code = WireStatus.classify(failure).code();
          if (code != ErrorCode.COLLECTION_NOT_LOADED && code != ErrorCode.PARTITION_NOT_LOADED) {
            return CompletableFuture.failedFuture(failure);
          }
          return readStored(context, collection, shards, List.of(), guarantee, filter, List.of())
              .thenCompose(responses ->
                  mergeRows(context, collection, responses, /* offset= */ 0, /* limit= */ -1));
        });
  }

  /// Queries the files and the WAL of `shards`, without a load.
  private CompletableFuture<List<ReadResponse>> readStored(
      CallContext context,
      CachedCollection collection,
      Set<VChannel> shards,
      List<PartitionId> partitions,
      ReadRequest.Guarantee guarantee,
      String filter,
      List<FieldId> outputs) {
    List<CompletableFuture<ReadResponse>> reads = new ArrayList<>();
    for (VChannel shard : shards) {
      var scope =
          new ReadRequest.Scope(shard, collection.id(), partitions, /* ignoreGrowing= */ false);
      var query = new ReadRequest.Query(scope, guarantee, filter, outputs, /* limit= */ -1);
      reads.add(
          deps.retry()
              .onReadRoutingError(
                  context,
                  _ -> {},
                  () -> readReleased(context, collection.scope().restrict(query))));
    }
    return Futures.allAsList(reads);
  }

  private CompletableFuture<ReadResponse> readReleased(CallContext context, ReadRequest query) {
    return deps.services()
        .query()
        .describeShard(context, new QueryCoordService.FindShard(query.scope().vchannel()))
        .thenCompose(shard ->
            deps.services()
                .delegators()
                .node(shard.owner())
                .readReleased(context, new DelegatorService.ReadReleased(shard.files(), query)));
  }

  /// Returns the requests for [#readAll] that fetch `outputs` of all rows that match `filter`.
  public static BiFunction<CollectionRoute, QueryCoordService.Shard, ReadRequest> queryOf(
      CachedCollection collection,
      List<PartitionId> partitions,
      ReadRequest.Guarantee guarantee,
      String filter,
      List<FieldId> outputs) {
    return (_, shard) ->
        new ReadRequest.Query(
            new ReadRequest.Scope(
                shard.vchannel(), collection.id(), partitions, /* ignoreGrowing= */ false),
            guarantee,
            filter,
            outputs,
            /* limit= */ -1);
  }

  /// Merges query responses in primary key order. `limit` is -1 for all rows.
  public CompletableFuture<RankedRows> mergeRows(
      CallContext context,
      CachedCollection collection,
      List<ReadResponse> responses,
      long offset,
      long limit) {
    List<ReadResponse.Rows> rows = expect(ReadResponse.Rows.class, responses);
    long count = rows.stream().mapToLong(shard -> shard.keys().size()).sum();
    return steps.merge(context, collection, count, () -> QueryReduce.merge(rows, offset, limit));
  }

  private Consumer<Runnable> onNewRoute(CachedCollection collection) {
    return action -> deps.caches().routes().onRefreshed(collection.id(), action);
  }

  /// Makes one attempt on the shards that pass `shardFilter`. A routing error refreshes the cached
  /// route.
  private CompletableFuture<List<ReadResponse>> readOnce(
      CallContext context,
      CachedCollection collection,
      List<PartitionId> partitions,
      Predicate<VChannel> shardFilter,
      BiFunction<CollectionRoute, QueryCoordService.Shard, ReadRequest> request) {
    return route(context, collection, partitions)
        .thenCompose(route -> send(context, collection, route, shardFilter, request));
  }

  /// Returns a route that covers `partitions`. A cached route that does not is refreshed once
  /// before the read is rejected.
  private CompletableFuture<CollectionRoute> route(
      CallContext context, CachedCollection collection, List<PartitionId> partitions) {
    context.cancellation().check();
    return deps.caches()
        .routes()
        .get(context, collection.id())
        .thenCompose(route -> {
          if (route.loadedPartitions().containsAll(partitions)) {
            return CompletableFuture.completedFuture(route);
          }
          deps.caches().routes().invalidateIfSame(collection.id(), route);
          return deps.caches()
              .routes()
              .get(context, collection.id())
              .thenApply(fresh -> checkLoaded(collection, fresh, partitions));
        });
  }

  /// Reports a partition that is still loading like a collection that is, so that the read waits.
  private static CollectionRoute checkLoaded(
      CachedCollection collection, CollectionRoute route, List<PartitionId> partitions) {
    for (PartitionId partition : partitions) {
      if (!route.loadedPartitions().contains(partition)
          && !route.loadingPartitions().contains(partition)) {
        throw DbException.withFields(
            ErrorCode.PARTITION_NOT_LOADED, "partition", partition.value());
      }
    }
    if (!route.loadedPartitions().containsAll(partitions)) {
      throw DbException.withFields(
          ErrorCode.COLLECTION_NOT_FULLY_LOADED, "collection", collection.id());
    }
    return route;
  }

  private CompletableFuture<List<ReadResponse>> send(
      CallContext context,
      CachedCollection collection,
      CollectionRoute route,
      Predicate<VChannel> shardFilter,
      BiFunction<CollectionRoute, QueryCoordService.Shard, ReadRequest> request) {
    List<QueryCoordService.Shard> shards = route.shards();
    List<CompletableFuture<ReadResponse>> calls = new ArrayList<>(shards.size());
    for (int i = 0; i < shards.size(); i++) {
      int index = i;
      QueryCoordService.Shard shard = shards.get(i);
      if (shardFilter.test(shard.vchannel())) {
        ReadRequest read = collection.scope().restrict(request.apply(route, shard));
        ReplicaSelector selector = route.selectors().get(shard.vchannel());
        HedgedRead.Sender sender =
            (call, sent) ->
                send(
                    call,
                    deps.caches().routes().latest(sent.scope().collectionId(), route),
                    index,
                    sent);
        calls.add(
            selector == null
                ? send(context, route, index, read)
                : new HedgedRead(context, read, selector, sender, deps.retry()).start());
      }
    }
    if (calls.size() == 1) {
      return calls.get(0).thenApply(List::of);
    }
    return Futures.allAsList(calls)
        .whenComplete((_, failure) -> {
          if (failure != null) {
            discard(context, calls);
          }
        });
  }

  /// Releases the memory of the responses of a failed attempt, so that retries do not add up.
  private static void discard(CallContext context, List<CompletableFuture<ReadResponse>> calls) {
    for (CompletableFuture<ReadResponse> read : calls) {
      if (!read.isCompletedExceptionally()) {
        context.memory().shrink(read.join().heapBytes());
      }
    }
  }

  /// Refreshes the route after a routing error even if another replica responds, or the proxy would
  /// not learn where this one has moved.
  private CompletableFuture<ReadResponse> send(
      CallContext context, CollectionRoute route, int shard, ReadRequest request) {
    return send(context, route.shards().get(shard), request)
        .whenComplete((_, failure) -> {
          if (failure != null && RequestRetrier.isRoutingError(failure)) {
            deps.caches().routes().refresh(context, request.scope().collectionId(), route);
          }
        });
  }

  /// Reports an unknown leader as a failed future, so that the route is refreshed.
  private CompletableFuture<ReadResponse> send(
      CallContext context, QueryCoordService.Shard shard, ReadRequest request) {
    try {
      CompletableFuture<ReadResponse> read =
          deps.services()
              .delegators()
              .node(shard.leaderOf(request.scope().replica()))
              .read(context, request);
      return context.span().equals(Span.NONE)
          ? read
          : read.thenApply(response -> {
            response.cost().work().describe(context.span()::add);
            return response;
          });
    } catch (DbException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /// Casts `responses` to the `type` that their requests call for.
  public static <T extends ReadResponse> List<T> expect(
      Class<T> type, List<ReadResponse> responses) {
    for (ReadResponse response : responses) {
      Invariant.check(type.isInstance(response), "unexpected response to a read: %s", response);
    }
    return responses.stream().map(type::cast).toList();
  }

  /// Returns the latest read timestamp of any shard.
  public static HybridTs latestReadTs(List<? extends ReadResponse> responses) {
    HybridTs latest = HybridTs.ZERO;
    for (ReadResponse response : responses) {
      latest = HybridTs.max(latest, response.cost().readTs());
    }
    return latest;
  }

  /// Returns the read timestamp of each shard, so that a later round can read the same snapshot.
  public static Map<VChannel, HybridTs> readTimestamps(List<? extends ReadResponse> responses) {
    Map<VChannel, HybridTs> readTimestamps = new TreeMap<>();
    for (ReadResponse response : responses) {
      readTimestamps.put(response.cost().waited().vchannel(), response.cost().readTs());
    }
    return readTimestamps;
  }

  /// Returns the longest wait of any shard for its guarantee timestamp.
  public static ReadResponse.Wait longestWait(List<? extends ReadResponse> responses) {
    return ReadResponse.Wait.longest(
        responses.stream().map(response -> response.cost().waited()).toList());
  }
}
