package io.elanus.role.coord.load;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toList;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.CoordinatorContext;
import io.elanus.role.coord.context.Leadership;
import io.elanus.role.coord.context.SubCoordinator;
import io.elanus.role.coord.datacoord.DataCoord;
import io.elanus.role.coord.segment.SegmentListener;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.SegmentUsage;
import io.elanus.role.coord.task.CallOutcome;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.QueryNodeService.HeldSegment;
import io.elanus.wire.service.QueryNodeService.HeldSegments;
import io.elanus.wire.service.QueryNodeService.ListHeldSegments;
import io.elanus.wire.service.QueryNodeService.ReleaseSegments;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Loads of the active coordinator. What is to be loaded stands in the catalog; this part brings
/// the nodes there and keeps them there. Start it after the [DataCoord] that it is built with.
///
/// Thread-safe: every request runs on the data loop.
public final class QueryCoord implements QueryCoordService, SubCoordinator {
  /// How many checks of the nodes there are for one of what they hold.
  private static final int CHECKS_PER_INVENTORY = 10;

  private final DataLoop loop;
  private final CatalogView catalog;
  private final TsoService tso;
  private final LoadContext loadContext;
  private final LoadConfig config;
  private final Leadership leadership;
  private final TreeMap<CollectionId, CollectionLoad> loads = new TreeMap<>();
  private Timers.@Nullable Cancellable check;
  private HybridTs startedTs = HybridTs.MAX;
  private int checks;
  private boolean started;
  private boolean closed;

  /// Follows what `segments` stores, on the same loop. `owners` says who serves a PChannel,
  /// `replicaNodes` where segments may be, `isBeingAltered` whether a change of a collection is
  /// broadcast and not in the catalog yet.
  public QueryCoord(
      CoordinatorContext context,
      DataCoord segments,
      ChannelOwners owners,
      ReplicaNodes replicaNodes,
      Predicate<CollectionId> isBeingAltered,
      LoadConfig config) {
    this.loop = segments.loop();
    this.catalog = context.catalog();
    this.tso = context.tso();
    this.config = config;
    this.leadership = context.deps().leadership();
    this.loadContext =
        new LoadContext(
            catalog,
            segments,
            context.deps().nodes(),
            owners,
            replicaNodes,
            isBeingAltered,
            config);
    SegmentListener listener = this::onSegmentsChanged;
    SegmentUsage usage = this::isUsed;
    segments.attach(listener, usage);
  }

  @Override
  public CompletableFuture<Void> start() {
    return tso.allocTimestamp(CallContext.background("view versions"), new AllocTimestamp(1, null))
        .thenCompose(range ->
            loop.submit(() -> {
              startedTs = range.first();
              loadContext.advanceVersionTo(range.first().value());
              begin();
              return CompletableFuture.completedFuture(loads.size());
            }))
        .thenAccept(_ -> {});
  }

  private void begin() {
    started = true;
    for (LoadMeta load : catalog.loads()) {
      reconcile(load.collectionId());
    }
    scheduleCheck();
  }

  private void scheduleCheck() {
    if (!closed) {
      check = loop.schedule(config.checkInterval(), this::checkNodes);
    }
  }

  private void checkNodes() {
    List<NodeId> nodes = loadContext.queryNodes.nodes();
    for (CollectionLoad load : List.copyOf(loads.values())) {
      boolean changed = load.refreshAssignments();
      for (ShardLoad shard : load.shards()) {
        if (changed || load.isReleasing() || shard.isAffectedByNodeChange(nodes)) {
          shard.step();
        }
      }
    }
    if (checks++ % CHECKS_PER_INVENTORY == 0) {
      nodes.forEach(this::findStrays);
    }
    scheduleCheck();
  }

  /// Looks for copies that nobody here asked for: those that a coordinator before this one placed
  /// elsewhere, and those of a load that was given up and ended after all.
  private void findStrays(NodeId node) {
    loop.call(
        "segments of node " + node,
        config.checkInterval().multipliedBy(CHECKS_PER_INVENTORY),
        context -> loadContext.queryNodes.node(node).segments(context, new ListHeldSegments()),
        (CallOutcome<HeldSegments> outcome) -> {
          // After the end of this coordinator's time they may be its successor's.
          if (outcome instanceof CallOutcome.Success<HeldSegments>(var held)
              && !closed
              && leadership.isHeld()) {
            held.segments().stream()
                .collect(groupingBy(copy -> copy.location().vchannel(), TreeMap::new, toList()))
                .forEach((vchannel, copies) -> releaseStrays(node, vchannel, copies));
          }
        });
  }

  private void releaseStrays(NodeId node, VChannel vchannel, List<HeldSegment> copies) {
    List<SegmentId> segments = copies.stream().map(HeldSegment::id).toList();
    CollectionId id = copies.getFirst().location().collectionId();
    CollectionMeta collection = catalog.collection(id);
    CollectionLoad load = loads.get(id);
    if (load == null && collection != null && catalog.load(id) == null) {
      // A release that a coordinator before this one began and did not end.
      load = begin(collection, new LoadMeta(id, false, List.of(), List.of(), 1, HybridTs.ZERO));
      load.release();
    }
    ShardLoad shard = load == null ? null : load.shard(vchannel);
    if (shard != null) {
      shard.releaseStrays(node, segments);
    } else if (collection == null) {
      loop.call(
          "release segments " + segments,
          config.segmentTimeout(),
          context ->
              loadContext.queryNodes.node(node).release(context, new ReleaseSegments(segments)),
          (CallOutcome<Done> _) -> {}); // What is left is found again.
    }
  }

  @Override
  public void close() {
    loop.post(() -> {
      closed = true;
      if (check != null) {
        check.cancel();
      }
      loads.values().forEach(CollectionLoad::close);
      loads.clear();
    });
  }

  /// PChannels have new owners, or their owners opened them anew: shards are watched where they are
  /// now.
  public void ownersChanged() {
    loop.post(() -> {
      for (CollectionLoad load : List.copyOf(loads.values())) {
        for (ShardLoad shard : load.shards()) {
          shard.step();
          shard.probe();
        }
      }
    });
  }

  // Events of the catalog.

  @Override
  public void loadChanged(LoadMeta load) {
    loop.post(() -> reconcile(load.collectionId()));
  }

  @Override
  public void loadDropped(CollectionId collectionId) {
    loop.post(() -> reconcile(collectionId));
  }

  @Override
  public void collectionDropped(CollectionMeta collection) {
    loop.post(() -> reconcile(collection.id()));
  }

  @Override
  public void partitionDropped(CollectionMeta collection, PartitionMeta partition) {
    loop.post(() -> reconcile(collection.id()));
  }

  @Override
  public void indexCreated(IndexMeta index) {
    loop.post(() -> reconcile(index.collectionId()));
  }

  @Override
  public void indexAltered(IndexMeta index) {
    loop.post(() -> reconcile(index.collectionId()));
  }

  @Override
  public void indexDropped(IndexMeta index) {
    loop.post(() -> reconcile(index.collectionId()));
  }

  /// Brings the load of a collection to what the catalog says now: whatever event came first, or
  /// twice.
  private void reconcile(CollectionId id) {
    if (!started || closed) {
      return;
    }
    LoadMeta target = catalog.load(id);
    CollectionMeta collection = catalog.collection(id);
    CollectionLoad load = loads.get(id);
    if (target == null || collection == null) {
      if (load != null && !load.isReleasing()) {
        load.release();
      }
      return;
    }
    if (load == null) {
      begin(collection, target).step();
    } else if (!load.isReleasing()) {
      load.update(target);
    }
    // A load that is asked for during a release begins when that has ended.
  }

  private CollectionLoad begin(CollectionMeta collection, LoadMeta target) {
    // A coordinator before this one may have left shards of an older collection served.
    boolean mayBeServing = !collection.createdTs().isAfter(startedTs);
    CollectionId id = collection.id();
    CollectionLoad load =
        new CollectionLoad(loadContext, collection, target, mayBeServing, () -> onReleased(id));
    loads.put(id, load);
    return load;
  }

  private void onReleased(CollectionId id) {
    loads.remove(id);
    loadContext.dataCoord.onUsageChanged(id);
    reconcile(id);
  }

  // Events of the stored data.

  private void onSegmentsChanged(CollectionId id, VChannel vchannel) {
    CollectionLoad load = loads.get(id);
    ShardLoad shard = load == null ? null : load.shard(vchannel);
    if (shard != null) {
      shard.step();
    }
  }

  private boolean isUsed(CollectionId id, VChannel vchannel, SegmentId segment) {
    if (!started) {
      return true; // Nodes may serve views of before the restart.
    }
    CollectionLoad load = loads.get(id);
    ShardLoad shard = load == null ? null : load.shard(vchannel);
    return shard != null && shard.isUsed(segment);
  }

  /// The shard that has to serve what is stored at `location`; null when that is not loaded.
  private @Nullable ShardLoad shardOf(SegmentMeta.Location location) {
    CollectionLoad load = loads.get(location.collectionId());
    return load == null || load.isReleasing() || !load.partitions().contains(location.partitionId())
        ? null
        : load.shard(location.vchannel());
  }

  /// Whether reads find the rows of a stored segment, or don't look for them, because its partition
  /// is not loaded; on the loop.
  public boolean isServed(SegmentMeta.Location location, SegmentId segment) {
    ShardLoad shard = shardOf(location);
    return shard == null || shard.view().segments().containsKey(segment);
  }

  /// Whether the segment could be in the view of its shard at once, or is there; on the loop.
  public boolean isReady(SegmentRecord record) {
    ShardLoad shard = shardOf(record.meta().location());
    return shard == null || shard.isReady(record);
  }

  /// The nodes that sealed segments of each load are read from now.
  public CompletableFuture<SortedMap<CollectionId, SortedSet<NodeId>>> servingNodes() {
    return loop.submit(() -> {
      SortedMap<CollectionId, SortedSet<NodeId>> nodes = new TreeMap<>();
      loads.forEach((id, load) -> nodes.put(id, load.servingNodes()));
      return CompletableFuture.completedFuture(nodes);
    });
  }

  // Requests.

  /// Runs a request on the loop; error 1 until the loads are known.
  private <T> CompletableFuture<T> serve(Supplier<CompletableFuture<T>> request) {
    return loop.submit(() -> {
      if (!started) {
        throw DbException.described(
            ErrorCode.SERVICE_NOT_READY, "the coordinator is reading its loads");
      }
      return request.get();
    });
  }

  @Override
  public CompletableFuture<LoadStatus> loadStatus(CallContext context, FindLoad request) {
    return serve(() -> {
      CollectionLoad load = loads.get(request.collectionId());
      if (load != null && !load.isReleasing()) {
        return load.awaitStatus(request.partitions());
      }
      LoadState state =
          catalog.load(request.collectionId()) == null ? LoadState.NOT_LOADED : LoadState.LOADING;
      return CompletableFuture.completedFuture(new LoadStatus(state, 0, List.of()));
    });
  }

  private CollectionLoad requireLoad(CollectionId id) {
    CollectionLoad load = loads.get(id);
    if (load != null && !load.isReleasing()) {
      return load;
    }
    throw DbException.withFields(
        catalog.load(id) == null
            ? ErrorCode.COLLECTION_NOT_LOADED
            : ErrorCode.COLLECTION_NOT_FULLY_LOADED,
        "collection",
        id);
  }

  @Override
  public CompletableFuture<ShardList> shards(CallContext context, FindShards request) {
    return serve(() -> {
      CollectionLoad load = requireLoad(request.collectionId());
      ShardList routes = load.routes();
      // Whoever asks for routes may have been refused by a delegator that lost the shard.
      load.shards().forEach(ShardLoad::probe);
      return CompletableFuture.completedFuture(routes);
    });
  }

  @Override
  public CompletableFuture<LoadedSegmentList> loadedSegments(
      CallContext context, ListLoadedSegments request) {
    return serve(() ->
        CompletableFuture.completedFuture(
            new LoadedSegmentList(requireLoad(request.collectionId()).loadedSegments())));
  }
}
