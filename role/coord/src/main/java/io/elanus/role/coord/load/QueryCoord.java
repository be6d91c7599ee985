package io.elanus.role.coord.load;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toList;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.ClusterVersionStore;
import io.elanus.role.coord.context.CoordinatorContext;
import io.elanus.role.coord.context.Leadership;
import io.elanus.role.coord.context.SubCoordinator;
import io.elanus.role.coord.datacoord.DataCoord;
import io.elanus.role.coord.segment.SegmentListener;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.SegmentUsage;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.QueryNodeService.HeldSegment;
import io.elanus.wire.service.QueryNodeService.ReleaseSegments;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The coordinator's service for loaded collections. It continuously reconciles delegators and
/// QueryNodes with the loads recorded in the catalog. Start it after its [DataCoord].
///
/// Thread-safe unless a method states otherwise. Its state is confined to the data loop.
public final class QueryCoord implements QueryCoordService, SubCoordinator {
  /// Once in this many node checks, the segments on all QueryNodes are listed to find stray copies.
  private static final int CHECKS_PER_INVENTORY = 10;

  /// Each this many listed segments delay the next inventory by a check, which bounds its CPU
  /// share.
  private static final int SEGMENTS_PER_CHECK = 20;

  /// The number of loads that each check balances and probes, in rotation, and the number of closed
  /// ones that it steps.
  private static final int LOADS_PER_CHECK = 250;

  /// The shortest time between probes of a delegator when a proxy asks for its route.
  private static final Duration ROUTE_PROBE_INTERVAL = Duration.ofMillis(200);

  /// The time between probes of replicated shards. Only reads would reveal the loss of a replica.
  private static final Duration REPLICA_PROBE_INTERVAL = Duration.ofSeconds(10);

  /// The balancer waits this long after the start, until all shards have placed their segments.
  private static final Duration BALANCE_START_DELAY = Duration.ofSeconds(5);

  private final DataLoop loop;
  private final CatalogView catalog;
  private final TsoService tso;
  private final LoadContext loadContext;
  private final NodeTopology topology;
  private final SegmentBalancer balancer;
  private final FollowerSurvey followers;
  private final AtomicBoolean isTopologyEventPending = new AtomicBoolean();
  private final LoadConfig config;
  private final Leadership leadership;
  private final ClusterVersionStore version;
  private final TreeMap<CollectionId, CollectionLoad> loads = new TreeMap<>();

  /// The collections that [#reload] keeps released, each with a future of its release per call.
  private final TreeMap<CollectionId, List<CompletableFuture<Void>>> suspended = new TreeMap<>();

  private Timers.Cancellable check = () -> {};

  /// A timestamp allocated when this coordinator started.
  private HybridTs startedTs = HybridTs.MAX;

  private long startedNanos;

  /// The last load that a check has visited in rotation.
  private CollectionId lastVisited = new CollectionId(0);

  private int checksUntilInventory;
  private boolean started;
  private boolean closed;

  /// Creates the service and attaches it to the [DataCoord], whose loop it shares.
  ///
  /// @param isBeingAltered tests whether a collection has a broadcast that the catalog does not
  ///   reflect yet
  public QueryCoord(
      CoordinatorContext context,
      DataCoord dataCoord,
      ChannelOwners owners,
      ReplicaNodes replicaNodes,
      Predicate<CollectionId> isBeingAltered,
      LoadConfig config) {
    this.loop = dataCoord.loop();
    this.catalog = context.catalog();
    this.tso = context.tso();
    this.config = config;
    this.version = context.deps().stores().version();
    this.leadership = context.deps().leadership();
    this.loadContext =
        new LoadContext(
            catalog, dataCoord, context.deps(), owners, replicaNodes, isBeingAltered, config);
    this.topology = loadContext.topology;
    this.followers = new FollowerSurvey(loadContext, loads);
    this.balancer = new SegmentBalancer(loadContext);
    SegmentListener listener = this::onSegmentsChanged;
    SegmentUsage usage = this::isUsed;
    dataCoord.attach(listener, usage);
    dataCoord.reloadWith(this::reload);
  }

  @Override
  public CompletableFuture<Void> start() {
    return tso.allocTimestamp(
            CallContext.background("view versions"), new AllocTimestamp(1, /* tickFor= */ null))
        .thenCompose(range ->
            loop.run(() -> {
              startedTs = range.first();
              loadContext.epoch = range.first().value();
              loadContext.advanceVersionTo(range.first().value());
              begin();
            }));
  }

  private void begin() {
    started = true;
    startedNanos = loop.nanoTime();
    loadContext.queryNodes.onChange(this::onMembershipChanged);
    loadContext.delegators.onChange(this::onMembershipChanged);
    followTopology();
    boolean isOnDemand = catalog.loads().size() > config.maxOpenedAtStart();
    for (LoadMeta target : catalog.loads()) {
      CollectionMeta collection = catalog.collection(target.collectionId());
      if (collection != null) {
        CollectionLoad load = begin(collection, target);
        if (isOnDemand && load.mayClose()) {
          load.markClosed(); // It reopens if a check finds that a delegator is serving it.
        } else {
          load.step();
        }
      }
    }
    check = loop.scheduler().every(config.checkInterval(), this::checkNodes);
  }

  /// Runs on any thread. Events that arrive while one is queued are handled together.
  private void onMembershipChanged() {
    if (isTopologyEventPending.compareAndSet(false, true)) {
      loop.post(() -> {
        isTopologyEventPending.set(false);
        followTopology();
      });
    }
  }

  /// If the nodes have changed, steps the shards that are affected, without any backoff.
  private void followTopology() {
    if (!started || closed || !topology.refresh()) {
      return;
    }
    loadContext.weights.setLiveNodes(topology.queryNodes());
    loadContext.inventory.setLiveNodes(topology.queryNodes());
    followers.setLiveNodes(topology.queryNodes());
    for (CollectionLoad load : List.copyOf(loads.values())) {
      load.shards().forEach(ShardLoad::resetBackoff);
      boolean changed = load.refreshNodes();
      if (load.isClosed() || !check(load, changed)) {
        loadContext.unsettled.add(load.id());
      }
    }
    topology.stoppingNodes().forEach(this::findStrays);
  }

  /// Runs periodically. Detects changes of resource groups, steps the shards that have not settled,
  /// balances some loads, closes idle ones, and occasionally looks for stray segments.
  private void checkNodes() {
    if (closed) {
      return;
    }
    followTopology();
    int closedLoads = 0;
    for (CollectionId id : List.copyOf(loadContext.unsettled)) {
      CollectionLoad load = loads.get(id);
      if (load != null && load.isClosed() && load.needsStep() && closedLoads++ >= LOADS_PER_CHECK) {
        continue; // No read waits for it, so it must not delay those of other collections.
      }
      if (load == null || (!isAwaitingDelegators(load) && check(load, /* changed= */ false))) {
        loadContext.unsettled.remove(id);
      }
    }
    visitNextLoads();
    loadContext.idle.check(loads.values());
    if (--checksUntilInventory <= 0) {
      checksUntilInventory = CHECKS_PER_INVENTORY;
      topology.queryNodes().forEach(this::findStrays);
    }
    topology.stoppingNodes().forEach(this::findStrays);
  }

  /// Returns whether every delegator has a call in flight, whose outcome will cause a step anyway.
  private static boolean isAwaitingDelegators(CollectionLoad load) {
    return load.shards().stream()
        .flatMap(shard -> shard.replicas().stream())
        .allMatch(replica -> replica.session.isCallInFlight());
  }

  /// Steps the shards of `load` that need it, and returns whether the load is settled.
  private boolean check(CollectionLoad load, boolean changed) {
    boolean settled = !load.isReleasing();
    for (ShardLoad shard : load.shards()) {
      if (changed || load.isReleasing() || shard.needsStep()) {
        shard.step();
      }
      settled &= shard.isSettled();
    }
    return settled;
  }

  private void visitNextLoads() {
    List<CollectionLoad> next = new ArrayList<>();
    var remaining = loads.tailMap(lastVisited, /* inclusive= */ false).values().iterator();
    while (next.size() < LOADS_PER_CHECK && remaining.hasNext()) {
      next.add(remaining.next());
    }
    lastVisited = remaining.hasNext() ? next.getLast().id() : new CollectionId(0);
    if (loop.nanoTime() - startedNanos >= BALANCE_START_DELAY.toNanos()) {
      balancer.balance(next);
    }
    for (CollectionLoad load : next) {
      if (load.meta().replicas() > 1) {
        load.shards().forEach(shard -> shard.probe(REPLICA_PROBE_INTERVAL));
      }
    }
  }

  /// Looks for strays: copies left by a previous coordinator, by a node's previous session, or by a
  /// load that completed after it had timed out. Also rebuilds the indexes that the node reports as
  /// corrupt.
  private void findStrays(NodeId node) {
    loadContext.inventory.listForStrays(
        node,
        config.checkInterval().multipliedBy(CHECKS_PER_INVENTORY),
        held -> {
          // Without leadership, unknown copies may belong to the next coordinator.
          if (!closed && leadership.isHeld()) {
            if (!topology.stoppingNodes().contains(node)) {
              checksUntilInventory += held.size() / SEGMENTS_PER_CHECK;
            }
            held.forEach(this::rebuildCorruptIndexes);
            held.stream()
                .collect(groupingBy(copy -> copy.location().vchannel(), TreeMap::new, toList()))
                .forEach((vchannel, copies) -> releaseStrays(node, vchannel, copies));
          }
        });
  }

  private void rebuildCorruptIndexes(HeldSegment copy) {
    for (String path : copy.corruptIndexes()) {
      loadContext.reportCorruptIndex(
          copy.location().collectionId(), copy.id(), path, "a read found it corrupt");
    }
  }

  /// Releases those of a node's `copies` of one shard's segments that no load needs.
  private void releaseStrays(NodeId node, VChannel vchannel, List<HeldSegment> copies) {
    List<SegmentId> segmentIds = copies.stream().map(HeldSegment::id).toList();
    CollectionId id = copies.getFirst().location().collectionId();
    CollectionMeta collection = catalog.collection(id);
    CollectionLoad load = loads.get(id);
    if (load == null && collection != null && catalog.load(id) == null) {
      // Finish a release that a previous coordinator began.
      load =
          begin(
              collection,
              new LoadMeta(
                  id,
                  /* wholeCollection= */ false,
                  List.of(),
                  List.of(),
                  /* replicas= */ 1,
                  HybridTs.ZERO));
      load.release();
    }
    ShardLoad shard = load == null ? null : load.shard(vchannel);
    if (shard != null) {
      shard.releaseStrays(node, segmentIds);
    } else if (collection == null) {
      ReleaseSegments request = new ReleaseSegments(segmentIds, loadContext.epoch);
      // The next inventory retries a failure.
      Futures.detach(
          "releasing segments",
          loop.rpc(
              "release segments " + segmentIds,
              config.segmentTimeout(),
              context -> loadContext.queryNodes.node(node).release(context, request)));
    }
  }

  @Override
  public void close() {
    loop.post(() -> {
      closed = true;
      check.cancel();
      followers.setLiveNodes(Set.of());
      loads.values().forEach(CollectionLoad::stop);
      loads.clear();
    });
  }

  /// Watches shards again where necessary, after PChannels were reassigned or reopened.
  public void ownersChanged() {
    loop.post(() -> {
      followTopology();
      // A channel that was reopened on the same node is no change of the topology.
      for (CollectionLoad load : List.copyOf(loads.values())) {
        if (load.isClosed()) {
          continue;
        }
        for (ShardLoad shard : load.shards()) {
          shard.resetBackoff();
          if (shard.needsStep()) {
            shard.step();
          }
          shard.probe(DelegatorSession.PROBE_INTERVAL);
        }
      }
    });
  }

  // Catalog events.

  @Override
  public void loadChanged(LoadMeta load) {
    loop.post(() -> {
      followTopology(); // The resource groups may have just been changed for this load.
      reconcile(load.collectionId());
    });
  }

  @Override
  public void loadDropped(CollectionId collectionId) {
    loop.post(() -> reconcile(collectionId));
  }

  @Override
  public void collectionAltered(CollectionMeta collection) {
    loop.post(() -> reconcile(collection.id()));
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

  /// Aligns a collection's load with the catalog, so the order and number of events do not matter.
  private void reconcile(CollectionId id) {
    if (!started || closed) {
      return;
    }
    LoadMeta target = catalog.load(id);
    CollectionMeta collection = catalog.collection(id);
    CollectionLoad load = loads.get(id);
    if (target == null || collection == null || suspended.containsKey(id)) {
      if (load != null && !load.isReleasing()) {
        load.release();
      }
      return;
    }
    if (load == null) {
      begin(collection, target).step();
      return;
    }
    if (load.isReleasing()) {
      return; // A load requested during a release starts in onReleased.
    }
    if (load.meta().createdTs().equals(target.createdTs())) {
      load.update(target);
    } else {
      // The collection was released and loaded again since the last event. Its load modes may have
      // changed in between, so the loaded copies cannot be kept.
      load.release();
    }
  }

  private CollectionLoad begin(CollectionMeta collection, LoadMeta target) {
    // Only a collection older than this coordinator can have views of a previous one.
    boolean mayBeServing = !collection.createdTs().isAfter(startedTs);
    CollectionId id = collection.id();
    CollectionLoad load =
        new CollectionLoad(loadContext, collection, target, mayBeServing, () -> onReleased(id));
    loads.put(id, load);
    loadContext.unsettled.add(id);
    return load;
  }

  private void onReleased(CollectionId id) {
    loads.remove(id);
    loadContext.dataCoord.onUsageChanged(id);
    List.copyOf(suspended.getOrDefault(id, List.of())).forEach(released -> released.complete(null));
    reconcile(id);
  }

  /// Implements [io.elanus.role.coord.segment.Reloader#reload]. May be called from any thread.
  @SuppressWarnings("UndefinedEquals") // The futures are compared by identity.
  public CompletableFuture<?> reload(CollectionId id, Supplier<CompletableFuture<?>> change) {
    return serve(() -> {
      CompletableFuture<Void> released = new CompletableFuture<>();
      suspended.computeIfAbsent(id, _ -> new ArrayList<>()).add(released);
      if (!loads.containsKey(id)) {
        released.complete(null);
      }
      reconcile(id);
      return loop.onLoop(
              loop.rpc("release collection " + id, config.segmentTimeout(), _ -> released)
                  .thenCompose(_ -> change.get()))
          .whenComplete((_, _) -> {
            suspended.computeIfPresent(
                id, (_, calls) -> calls.remove(released) && calls.isEmpty() ? null : calls);
            reconcile(id);
          });
    });
  }

  // Calls from DataCoord and ImportCoord.

  private void onSegmentsChanged(CollectionId id, VChannel vchannel) {
    CollectionLoad load = loads.get(id);
    ShardLoad shard = load == null ? null : load.shard(vchannel);
    if (shard != null) {
      shard.step();
    }
  }

  private boolean isUsed(CollectionId id, VChannel vchannel, SegmentId segment) {
    if (!started) {
      return true; // Nodes may still serve a previous coordinator's views.
    }
    CollectionLoad load = loads.get(id);
    ShardLoad shard = load == null ? null : load.shard(vchannel);
    return shard != null && shard.isUsed(segment);
  }

  /// Returns the shard that must serve `location`, or null if its partition is not loaded.
  private @Nullable ShardLoad shardOf(SegmentMeta.Location location) {
    CollectionLoad load = loads.get(location.collectionId());
    return load == null || load.isReleasing() || !load.partitions().contains(location.partitionId())
        ? null
        : load.shard(location.vchannel());
  }

  /// Returns whether the segment is in all views of its shard, or its partition is not loaded. Must
  /// be called on the data loop.
  public boolean isServed(SegmentMeta.Location location, SegmentId segment) {
    ShardLoad shard = shardOf(location);
    return shard == null || shard.isServed(segment);
  }

  /// Returns whether each replica has a copy of the segment that may be part of a view, or its
  /// partition is not loaded. Must be called on the data loop.
  public boolean isReady(SegmentRecord record) {
    ShardLoad shard = shardOf(record.meta().location());
    return shard == null || shard.isReady(record);
  }

  /// Returns whether the segment [is served][#isServed] with all deletes of import jobs. Must be
  /// called on the data loop.
  public boolean isServedWithDeletes(SegmentRecord record) {
    ShardLoad shard = shardOf(record.meta().location());
    return shard == null || (shard.isServed(record.id()) && shard.hasImportedDeletes(record));
  }

  /// Describes the shards with an unfinished load, handoff or release. Must be called on the data
  /// loop.
  public List<String> pendingWork() {
    return loads.values().stream()
        .flatMap(load -> load.shards().stream())
        .filter(ShardLoad::hasPendingWork)
        .map(shard -> "load or release segments of shard " + shard.vchannel())
        .toList();
  }

  /// Returns the QueryNodes in the current views of each loaded collection.
  public CompletableFuture<SortedMap<CollectionId, SortedSet<NodeId>>> servingNodes() {
    return loop.supply(() -> {
      SortedMap<CollectionId, SortedSet<NodeId>> nodes = new TreeMap<>();
      loads.forEach((id, load) -> nodes.put(id, load.servingNodes()));
      return nodes;
    });
  }

  /// Returns a node with a delegator for each shard that has one.
  public CompletableFuture<SortedMap<VChannel, NodeId>> leaders() {
    return loop.supply(() -> {
      SortedMap<VChannel, NodeId> leaders = new TreeMap<>();
      loads.values().stream()
          .flatMap(load -> load.shards().stream())
          .forEach(shard -> leaders.compute(shard.vchannel(), (_, _) -> shard.leader()));
      return leaders;
    });
  }

  // Requests.

  /// Runs a request on the loop. Fails with SERVICE_NOT_READY until [#start] completes.
  private <T> CompletableFuture<T> serve(Supplier<CompletableFuture<T>> request) {
    return loop.submit(() -> {
      if (!started) {
        throw DbException.withMessageSuffix(
            ErrorCode.SERVICE_NOT_READY, "the coordinator is recovering loaded collections");
      }
      return request.get();
    });
  }

  @Override
  public CompletableFuture<LoadStatus> loadStatus(CallContext context, FindLoad request) {
    return serve(() -> {
      CollectionLoad load = loads.get(request.collectionId());
      if (load != null && !load.isReleasing()) {
        boolean lacksImport = loadContext.dataCoord.importCommitIn(load.id()) != null;
        return load.awaitStatus(request.partitions())
            .thenApply(status -> lacksImport ? status.lackingImport() : status);
      }
      LoadState state =
          catalog.load(request.collectionId()) == null ? LoadState.NOT_LOADED : LoadState.LOADING;
      return CompletableFuture.completedFuture(new LoadStatus(state, /* progress= */ 0, List.of()));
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
      // The proxy may be refreshing its routes because a delegator lost its shard.
      load.shards().forEach(shard -> shard.probe(ROUTE_PROBE_INTERVAL));
      return request.withPlacement()
          ? CompletableFuture.completedFuture(load.routes(/* withPlacement= */ true))
          : load.awaitOpen()
              .thenApply(_ -> requireLoad(load.id()).routes(/* withPlacement= */ false));
    });
  }

  @Override
  public CompletableFuture<StoredShard> describeShard(CallContext context, FindShard request) {
    return serve(() -> {
      ClusterVersion.require(
          ClusterVersion.UNIQUE_KEYS, version.current(), "checking keys in a released partition");
      followTopology();
      return CompletableFuture.completedFuture(
          StoredShards.describe(loadContext, request.vchannel()));
    });
  }

  @Override
  public CompletableFuture<LoadedSegmentList> loadedSegments(
      CallContext context, ListLoadedSegments request) {
    return serve(() ->
        CompletableFuture.completedFuture(
            new LoadedSegmentList(requireLoad(request.collectionId()).loadedSegments())));
  }

  @Override
  public CompletableFuture<Done> balance(CallContext context, BalanceSegments request) {
    return serve(() -> {
      followTopology();
      CollectionLoad load = loads.get(request.collectionId());
      return load == null || load.isReleasing()
          ? balanceNow(context, request)
          : load.awaitOpen().thenCompose(_ -> balanceNow(context, request));
    });
  }

  private CompletableFuture<Done> balanceNow(CallContext context, BalanceSegments request) {
    CollectionLoad load = loads.get(request.collectionId());
    if (load == null
        || load.isReleasing()
        || load.isLoadedOnDemand()
        || load.status(List.of()).state() != LoadState.LOADED) {
      throw DbException.withFields(
          ErrorCode.COLLECTION_NOT_FULLY_LOADED, "collection", request.collectionId());
    }
    return balancer.balance(context, load, request);
  }

  @Override
  public CompletableFuture<UnservedShards> unservedShards(
      CallContext context, FindUnservedShards request) {
    return serve(() -> {
      List<UnservedShard> found = new ArrayList<>();
      int total = 0;
      int underReplicated = 0;
      // A load with an unserved shard is never settled.
      for (CollectionId id : loadContext.unsettled) {
        CollectionLoad load = loads.get(id);
        if (load == null
            || load.isReleasing()
            || load.isLoadedOnDemand()
            || (!load.wasEverLoaded() && load.meta().createdTs().isAfter(startedTs))) {
          continue;
        }
        for (ShardLoad shard : load.shards()) {
          underReplicated += shard.isUnderReplicated() ? 1 : 0;
          if (!shard.isServiceable() && total++ < request.limit()) {
            found.add(new UnservedShard(id, shard.vchannel(), load.whyUnserved(shard)));
          }
        }
      }
      return CompletableFuture.completedFuture(new UnservedShards(found, total, underReplicated));
    });
  }
}
