package io.elanus.role.coord.load;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.load.ReplicaNodes.NodeSet;
import io.elanus.role.coord.load.SegmentDistribution.LoadedCopy;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.QueryCoordService.LoadState;
import io.elanus.wire.service.QueryCoordService.LoadStatus;
import io.elanus.wire.service.QueryCoordService.LoadedSegment;
import io.elanus.wire.service.QueryCoordService.Replica;
import io.elanus.wire.service.QueryCoordService.ReplicaShard;
import io.elanus.wire.service.QueryCoordService.Shard;
import io.elanus.wire.service.QueryCoordService.ShardList;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The state of a collection that is loading, loaded or being released, aggregated over its shards.
///
/// An idle collection is *closed*: it wants no replica, so its shards stop their delegators and
/// release their segments. Clients still see it as loaded, and the first request for its routes
/// *reopens* it. Closing is not persisted, and is correct whether or not the rows are flushed.
///
/// Confined to the coordinator's data loop.
final class CollectionLoad {
  private static final Logger log = LoggerFactory.getLogger(CollectionLoad.class);

  /// The longest time that [#awaitStatus] delays a response.
  private static final Duration MAX_STATUS_WAIT = Duration.ofMillis(50);

  /// The age of a load after which status requests no longer wait.
  private static final Duration STATUS_WAIT_WINDOW = Duration.ofSeconds(2);

  private static final int MAX_WAITERS = 256;

  /// The longest time that [#awaitOpen] delays a request.
  private static final Duration MAX_REOPEN_WAIT = Duration.ofSeconds(1);

  /// The time after which a collection that has not reopened is reported as loading.
  private static final Duration REOPEN_GRACE = Duration.ofSeconds(10);

  private final LoadContext context;
  private final CollectionId id;
  private final Runnable onReleased;
  private final TreeMap<VChannel, ShardLoad> shards = new TreeMap<>();
  private LoadMeta meta;
  private final List<Waiter> waiters = new ArrayList<>();
  private final long startedNanos;
  private final boolean mayBeServing;

  /// The replicas by number. One that the load no longer has stays here without nodes.
  private final List<ReplicaPlacement> replicas = new ArrayList<>();

  /// Whether the resource groups have no nodes; see [NodeTopology.Layout].
  private boolean isBorrowing;

  private boolean releasing;
  private boolean everLoaded;
  private boolean closed;
  private boolean everClosed;

  /// The reopening in progress, or null.
  private @Nullable Reopening reopening;

  /// The earliest time at which the collection can have been idle for long enough to be closed.
  long idleCheckNanos;

  private record Reopening(long sinceNanos, List<CompletableFuture<Void>> waiters) {}

  /// A status request that waits for partitions to finish loading.
  private record Waiter(List<PartitionId> filter, CompletableFuture<LoadStatus> response) {}

  /// Creates the load, which is idle until the first [#step].
  ///
  /// @param mayBeServing whether nodes may still serve a previous coordinator's views
  /// @param onReleased runs once all shards are released
  CollectionLoad(
      LoadContext context,
      CollectionMeta collection,
      LoadMeta meta,
      boolean mayBeServing,
      Runnable onReleased) {
    this.context = context;
    this.id = collection.id();
    this.meta = meta;
    this.onReleased = onReleased;
    this.startedNanos = context.loop.nanoTime();
    this.mayBeServing = mayBeServing;
    this.idleCheckNanos = startedNanos + context.config.idleTimeout().toNanos();
    for (VChannel vchannel : collection.vchannels()) {
      shards.put(vchannel, new ShardLoad(context, this, vchannel));
    }
    refreshNodes();
  }

  CollectionId id() {
    return id;
  }

  LoadMeta meta() {
    return meta;
  }

  boolean isReleasing() {
    return releasing;
  }

  Collection<ShardLoad> shards() {
    return shards.values();
  }

  @Nullable ShardLoad shard(VChannel vchannel) {
    return shards.get(vchannel);
  }

  /// Returns whether each replica should be on one node, because a call to a second one would cost
  /// about as much as the search that it takes over.
  boolean isSmall() {
    return weighsLessThan(context.config.smallCollectionMb() << 20);
  }

  boolean weighsLessThan(long weight) {
    long room = weight;
    var records = context.dataCoord.segmentCatalog().of(id).records().iterator();
    while (room > 0 && records.hasNext()) {
      SegmentRecord record = records.next();
      room -= record.isLive() ? NodeWeights.of(record) : 0;
    }
    return room > 0;
  }

  boolean mayBeServing() {
    return mayBeServing;
  }

  boolean wasEverLoaded() {
    return everLoaded;
  }

  boolean isClosed() {
    return closed;
  }

  boolean wasEverClosed() {
    return everClosed;
  }

  /// Returns whether the collection may be closed while it is idle. A large one would make its
  /// first read wait for too long. A partial load could not be [parked][ShardReplica#tryWatch] for
  /// reads without a coordinator, because loading another partition does not wait for that.
  boolean mayClose() {
    CollectionMeta collection = context.catalog.collection(id);
    if (context.config.idleTimeout().isZero()
        || collection == null
        || (!meta.wholeCollection() && context.delegators.isRemote())
        || Booleans.isFalse(collection.options().properties().get(PropertyKeys.IDLE_CLOSE))) {
      return false;
    }
    long bytes = 0;
    for (SegmentRecord record : context.dataCoord.segmentCatalog().of(id).records()) {
      bytes += record.isLive() ? record.meta().stats().sizeBytes() : 0;
    }
    return bytes >> 20 < context.config.maxIdleMb();
  }

  /// Returns whether all requested partitions can be read from delegators of this coordinator.
  boolean isOpen() {
    return !closed
        && !releasing
        && shards.values().stream().noneMatch(ShardLoad::needsDiscovery)
        && isLoaded(partitions());
  }

  /// Closes the collection with the next [#step].
  void markClosed() {
    endReopening();
    closed = true;
    everClosed = true;
    everLoaded = true;
  }

  /// Starts to reopen the collection if it is closed.
  void reopen() {
    if (closed) {
      closed = false;
      reopening = new Reopening(context.loop.nanoTime(), new ArrayList<>());
      idleCheckNanos = reopening.sinceNanos() + context.config.idleTimeout().toNanos();
      shards.values().forEach(ShardLoad::resetBackoff);
      shards.values().forEach(ShardLoad::postStep);
    }
  }

  /// Reopens the collection if it is closed. The future completes on the loop once it is open or
  /// released, or after a second.
  CompletableFuture<Void> awaitOpen() {
    reopen();
    if (reopening == null || reopening.waiters().size() >= MAX_WAITERS) {
      return CompletableFuture.completedFuture(null);
    }
    List<CompletableFuture<Void>> waiting = reopening.waiters();
    CompletableFuture<Void> opened = new CompletableFuture<>();
    waiting.add(opened);
    Timers.Cancellable timer =
        context.loop.schedule(
            MAX_REOPEN_WAIT,
            () -> {
              opened.complete(null);
              waiting.removeIf(CompletableFuture::isDone);
            });
    return opened.thenRun(timer::cancel);
  }

  private void endReopening() {
    Reopening ended = reopening;
    reopening = null;
    if (ended != null) {
      ended.waiters().forEach(waiter -> waiter.complete(null));
    }
  }

  /// Returns whether the collection counts as loaded although it cannot be read yet.
  boolean isLoadedOnDemand() {
    return closed
        || (reopening != null
            && context.loop.nanoTime() - reopening.sinceNanos() < REOPEN_GRACE.toNanos());
  }

  /// Gives the replicas their current nodes, and returns whether the shards have to react.
  boolean refreshNodes() {
    NodeTopology.Layout layout = context.topology.layoutOf(meta);
    List<NodeSet> sets = layout.replicas();
    boolean changed = isBorrowing != layout.borrowed();
    isBorrowing = layout.borrowed();
    while (replicas.size() < sets.size()) {
      ReplicaPlacement added = new ReplicaPlacement(id, replicas.size(), context.weights);
      replicas.add(added);
      shards.values().forEach(shard -> shard.addReplica(added));
      changed = true;
    }
    for (int i = 0; i < replicas.size(); i++) {
      changed |=
          replicas.get(i).setNodes(i < sets.size() && !releasing ? sets.get(i) : NodeSet.EMPTY);
    }
    return changed;
  }

  /// Returns whether the replica should be serving. Without any node, the first one can still serve
  /// shards that have no sealed segments.
  boolean isWanted(ReplicaPlacement replica) {
    return !closed && hasNodes(replica);
  }

  private boolean hasNodes(ReplicaPlacement replica) {
    return !replica.nodes().nodes().isEmpty() || (isBorrowing && replica.number() == 0);
  }

  /// Returns the replica that `node` is assigned to, or null.
  @Nullable ReplicaPlacement replicaOf(NodeId node) {
    return replicas.stream()
        .filter(replica -> replica.nodes().contains(node))
        .findFirst()
        .orElse(null);
  }

  /// Returns the replicas whose segments the balancer may move.
  List<ReplicaPlacement> balanceableReplicas() {
    long now = context.loop.nanoTime();
    return isBorrowing || !everLoaded || closed
        ? List.of()
        : replicas.stream()
            .filter(
                replica -> replica.nodes().nodes().size() > 1 && !replica.isBalancingSuspended(now))
            .toList();
  }

  /// Returns whether the replica reads a segment from the node where it is placed.
  boolean isServed(ReplicaPlacement replica, ReplicaPlacement.Placed placed) {
    return viewOf(Objects.requireNonNull(shards.get(placed.vchannel())), replica)
        .contains(placed.segment(), placed.node());
  }

  /// Returns whether the replica reads the segment from `node`.
  boolean reads(ReplicaPlacement replica, SegmentId segment, NodeId node) {
    return shards.values().stream()
        .anyMatch(shard -> viewOf(shard, replica).contains(segment, node));
  }

  private static PlannedView viewOf(ShardLoad shard, ReplicaPlacement replica) {
    return shard.replicas().get(replica.number()).view();
  }

  /// Returns the QueryNodes in the current views.
  SortedSet<NodeId> servingNodes() {
    TreeSet<NodeId> serving = new TreeSet<>();
    for (ShardLoad shard : shards.values()) {
      shard.replicas().forEach(replica -> serving.addAll(replica.session.viewNodes()));
    }
    return serving;
  }

  void update(LoadMeta newMeta) {
    if (!newMeta.replicaGroups().equals(meta.replicaGroups())) {
      shards.values().forEach(ShardLoad::replicasChanged);
    }
    meta = newMeta;
    refreshNodes();
    step();
  }

  void release() {
    releasing = true;
    refreshNodes();
    completeWaiters(/* evenIfLoading= */ true);
    endReopening();
    context.loop.post(this::step);
  }

  boolean needsStep() {
    return shards.values().stream().anyMatch(ShardLoad::needsStep);
  }

  /// Lets every shard reconcile itself with the load configuration; see [ShardLoad#step].
  void step() {
    for (ShardLoad shard : List.copyOf(shards.values())) {
      shard.step();
    }
  }

  void stop() {
    completeWaiters(/* evenIfLoading= */ true);
    releasing = true;
    endReopening();
    shards.values().forEach(ShardLoad::stop);
  }

  void onShardReleased() {
    if (shards.values().stream().allMatch(ShardLoad::isStopped)) {
      log.atInfo().addKeyValue("collection", id).log("collection released");
      onReleased.run();
    }
  }

  /// Completes the status requests that a shard's step has satisfied.
  void onShardProgress() {
    if (!everLoaded && isLoaded(partitions())) {
      everLoaded = true;
      log.atInfo()
          .addKeyValue("collection", id)
          .addKeyValue("shards", shards.size())
          .log("collection loaded");
    }
    if (reopening != null && isOpen()) {
      context.idle.onReopened(id, context.loop.nanoTime() - reopening.sinceNanos());
      endReopening();
    } else if (reopening != null && hasCorruptData()) {
      endReopening();
    }
    completeWaiters(/* evenIfLoading= */ false);
  }

  /// Like [#status], but waits briefly for a new load to finish. A small collection loads in much
  /// less time than a client would sleep before polling again.
  CompletableFuture<LoadStatus> awaitStatus(List<PartitionId> filter) {
    LoadStatus status = status(filter);
    long ageNanos = context.loop.nanoTime() - startedNanos;
    if (status.state() != LoadState.LOADING
        || ageNanos > STATUS_WAIT_WINDOW.toNanos()
        || waiters.size() >= MAX_WAITERS) {
      return CompletableFuture.completedFuture(status);
    }
    Waiter waiter = new Waiter(filter, new CompletableFuture<>());
    waiters.add(waiter);
    context.loop.schedule(
        MAX_STATUS_WAIT,
        () -> {
          if (waiters.remove(waiter)) {
            waiter.response().complete(status(filter));
          }
        });
    return waiter.response();
  }

  private void completeWaiters(boolean evenIfLoading) {
    for (Waiter waiter : List.copyOf(waiters)) {
      LoadStatus status = status(waiter.filter());
      if (evenIfLoading || status.state() != LoadState.LOADING) {
        waiters.remove(waiter);
        waiter.response().complete(status);
      }
    }
  }

  /// Returns a new set of the requested partitions that still exist.
  SortedSet<PartitionId> partitions() {
    SortedSet<PartitionId> requested = new TreeSet<>();
    CollectionMeta collection = context.catalog.collection(id);
    if (collection != null) {
      for (PartitionMeta partition : collection.partitions()) {
        if (meta.wholeCollection() || meta.partitions().contains(partition.id())) {
          requested.add(partition.id());
        }
      }
    }
    return requested;
  }

  private boolean isLoaded(Collection<PartitionId> partitions) {
    for (ShardLoad shard : shards.values()) {
      if (!shard.isServiceable() || !partitions.stream().allMatch(shard::isLoaded)) {
        return false;
      }
    }
    return true;
  }

  /// Returns the load state of the partitions in `filter`, or of all if it is empty. They are
  /// loading again while no replica can serve a shard.
  LoadStatus status(List<PartitionId> filter) {
    SortedSet<PartitionId> requested = partitions();
    SortedSet<PartitionId> selected = new TreeSet<>(requested);
    if (!filter.isEmpty()) {
      selected.retainAll(filter);
      if (selected.size() < new TreeSet<>(filter).size()) {
        return new LoadStatus(LoadState.NOT_LOADED, /* progress= */ 0, List.copyOf(requested));
      }
    }
    if (isLoadedOnDemand() || isLoaded(selected)) {
      return new LoadStatus(
          LoadState.LOADED,
          /* progress= */ 100,
          List.copyOf(requested),
          /* memoryError= */ null,
          closed);
    }
    long done = 0;
    long target = 0;
    for (ShardLoad shard : shards.values()) {
      ShardLoad.Progress progress = shard.progress(selected);
      done += progress.done();
      target += progress.target();
    }
    int percent = (int) Math.min(99, 100 * done / Math.max(1, target));
    return new LoadStatus(
        LoadState.LOADING,
        percent,
        List.copyOf(requested),
        firstReason(shard -> shard.loader().memoryRejection()),
        /* closed= */ false);
  }

  /// Returns the shard leaders and the partitions that are served or still loading. The placement
  /// of a closed collection is the one that reopening will give it.
  ///
  /// @throws DbException CHANNEL_NOT_AVAILABLE while a shard is changing its leader or is being
  ///   taken over, or COLLECTION_NOT_FULLY_LOADED if it has had no leader, fails to reopen or no
  ///   partition is served
  ShardList routes(boolean withPlacement) {
    List<Shard> routes = new ArrayList<>();
    SortedSet<PartitionId> served = partitions();
    boolean isPlanned = withPlacement && isLoadedOnDemand();
    for (ShardLoad shard : shards.values()) {
      NodeId leader = isPlanned ? shard.channelOwner() : shard.leader();
      if (leader == null || (!isPlanned && shard.awaitsDiscovery())) {
        // Proxies wait a minute for a leader, but only ten seconds for a load.
        boolean cannotLoad =
            shard.loader().hasCorruptData()
                || (reopening != null && shard.loader().failureReason() != null);
        throw (everLoaded || shard.needsDiscovery()) && !cannotLoad
            ? DbException.withFields(ErrorCode.CHANNEL_NOT_AVAILABLE, "channel", shard.vchannel())
                .inContext(whyUnserved(shard))
                .asRetriable()
            : notFullyLoaded();
      }
      routes.add(isPlanned ? new Shard(shard.vchannel(), leader) : shard.route(leader));
      served.removeIf(partition -> !isPlanned && !shard.serves(partition));
    }
    if (served.isEmpty() && !partitions().isEmpty()) {
      throw notFullyLoaded();
    }
    List<Replica> described = new ArrayList<>();
    for (String group : meta.replicaGroups()) {
      described.add(
          withPlacement
              ? describe(group, replicas.get(described.size()), routes)
              : new Replica(group, List.of()));
    }
    SortedSet<PartitionId> loading = partitions();
    loading.removeAll(served);
    return new ShardList(routes, List.copyOf(served), described, List.copyOf(loading));
  }

  private Replica describe(String group, ReplicaPlacement replica, List<Shard> routes) {
    List<ReplicaShard> served = new ArrayList<>();
    for (Shard all : routes) {
      Shard route = new Shard(all.vchannel(), all.leaderOf(replica.number()));
      ShardReplica shard =
          Objects.requireNonNull(shards.get(route.vchannel())).replicas().get(replica.number());
      if (shard.isServiceable()) {
        served.add(new ReplicaShard(route, List.copyOf(shard.session.viewNodes())));
      } else if (isLoadedOnDemand() && hasNodes(replica)) {
        served.add(new ReplicaShard(route, List.of()));
      }
    }
    List<NodeId> nodes =
        isBorrowing
            ? served.stream().flatMap(shard -> shard.nodes().stream()).distinct().sorted().toList()
            : replica.nodes().nodes();
    return new Replica(group, nodes, served);
  }

  /// Explains why no replica can serve the shard.
  String whyUnserved(ShardLoad shard) {
    if (shard.channelOwner() == null) {
      return "no StreamingNode serves its channel";
    }
    if (context.topology.queryNodes().isEmpty()) {
      return "no QueryNode is available";
    }
    String failure = shard.loader().failureReason();
    return failure != null
        ? failure
        : Objects.requireNonNullElse(shard.failureReason(), "its segments are being loaded");
  }

  private DbException notFullyLoaded() {
    DbException error =
        DbException.withFields(ErrorCode.COLLECTION_NOT_FULLY_LOADED, "collection", id);
    String segmentFailure = firstReason(shard -> shard.loader().failureReason());
    String message =
        segmentFailure == null ? firstReason(ShardLoad::failureReason) : segmentFailure;
    if (message == null) {
      return error;
    }
    DbException explained =
        DbException.withExactMessage(error.code(), error.getMessage() + ": " + message);
    return hasCorruptData() ? explained.asNonRetriable() : explained;
  }

  private boolean hasCorruptData() {
    return shards.values().stream().anyMatch(shard -> shard.loader().hasCorruptData());
  }

  private @Nullable String firstReason(Function<ShardLoad, @Nullable String> reason) {
    for (ShardLoad shard : shards.values()) {
      String message = reason.apply(shard);
      if (message != null) {
        return message;
      }
    }
    return null;
  }

  List<LoadedSegment> loadedSegments() {
    if (isLoadedOnDemand()) {
      return closedSegments();
    }
    List<LoadedSegment> found = new ArrayList<>();
    for (ShardLoad shard : shards.values()) {
      for (SegmentId segment : shard.loader().distribution.segments()) {
        SegmentRecord record = context.dataCoord.segmentCatalog().of(id).record(segment);
        if (record != null) {
          shard
              .servedCopies(segment)
              .forEach((node, loaded) -> found.add(describeCopy(record.meta(), node, loaded)));
        }
      }
    }
    return found;
  }

  /// Lists the segments that reopening loads, without memory, on the first node of each replica.
  private List<LoadedSegment> closedSegments() {
    SortedSet<PartitionId> partitions = partitions();
    List<LoadedSegment> found = new ArrayList<>();
    for (SegmentRecord record : context.dataCoord.segmentCatalog().of(id).live()) {
      PartitionId partition = record.meta().location().partitionId();
      long rows = record.meta().stats().rows();
      for (ReplicaPlacement replica : replicas) {
        List<NodeId> nodes = replica.nodes().nodes();
        if (partitions.contains(partition) && !nodes.isEmpty()) {
          found.add(
              new LoadedSegment(
                  record.id(), partition, rows, /* memoryBytes= */ 0, nodes.getFirst()));
        }
      }
    }
    return found;
  }

  private static LoadedSegment describeCopy(SegmentMeta segment, NodeId node, LoadedCopy loaded) {
    return new LoadedSegment(
        segment.id(), segment.location().partitionId(), loaded.rows(), loaded.memoryBytes(), node);
  }
}
