package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.context.Invariants;
import io.elanus.role.coord.load.SegmentDistribution.LoadedCopy;
import io.elanus.role.coord.load.SegmentLoadScheduler.TargetCopy;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.service.QueryCoordService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/// Reconciles one shard with its load. Each [#step] lets every [ShardReplica] plan its segments,
/// loads them through the [SegmentLoadScheduler], warms them through the [WarmupScheduler], lets
/// the replicas update their delegators, and releases the copies that none of them needs.
///
/// A *copy* is a sealed segment loaded on one QueryNode.
///
/// Confined to the coordinator's data loop.
final class ShardLoad {
  /// Load progress, counted in segment copies plus one for the channel of each replica.
  record Progress(long done, long target) {}

  /// Routes the reads of a replica without a delegator, which then fail in the proxy.
  private static final NodeId NO_NODE = new NodeId(0);

  private final LoadContext context;
  private final CollectionLoad load;
  private final VChannel vchannel;
  private final SegmentLoadScheduler loader;
  private final WarmupScheduler warmups;
  private final List<ShardReplica> replicas = new ArrayList<>();

  /// The partitions that all wanted replicas have served at some point.
  private final Set<PartitionId> replicated = new TreeSet<>();

  private Timers.@Nullable Cancellable stepTimer;
  private long stepAtNanos;
  private boolean isStepPosted;
  private boolean stopped;

  /// Creates the reconciler, which has no replicas and is idle until the first [#step].
  ShardLoad(LoadContext context, CollectionLoad load, VChannel vchannel) {
    this.context = context;
    this.load = load;
    this.vchannel = vchannel;
    this.loader = new SegmentLoadScheduler(context, load.id(), this);
    this.warmups = new WarmupScheduler(context, load.id(), this);
  }

  void addReplica(ReplicaPlacement placement) {
    replicas.add(new ShardReplica(context, load, this, placement));
  }

  /// Returns the replicas by number, including those that the load no longer has.
  List<ShardReplica> replicas() {
    return replicas;
  }

  VChannel vchannel() {
    return vchannel;
  }

  /// Returns a node with a delegator of the shard, or null if no replica has one.
  @Nullable NodeId leader() {
    return replicas.stream()
        .filter(ShardReplica::hasLeader)
        .findFirst()
        .map(replica -> replica.session.leader())
        .orElse(null);
  }

  /// Returns whether the [#route] names the node of each replica.
  private boolean hasFollowers() {
    return replicas.stream().anyMatch(replica -> replica.session.followerNode() != null);
  }

  private boolean isRouted(ShardReplica replica) {
    return replica.session.isWatched() || replica.session.followerNode() != null || !hasFollowers();
  }

  /// Returns whether a route has to wait until more delegators are discovered.
  boolean awaitsDiscovery() {
    return replicas.stream()
        .anyMatch(replica -> replica.session.needsDiscovery() && !isAbsent(replica));
  }

  /// Followers are read although a replica without one has yet to ask the owner of the channel.
  private boolean isAbsent(ShardReplica replica) {
    return replica.session.needsDiscovery() && context.unsurveyed.isEmpty() && !isRouted(replica);
  }

  /// Returns the route of a shard that has a `leader`.
  QueryCoordService.Shard route(NodeId leader) {
    List<NodeId> leaders =
        replicas.stream()
            .limit(hasFollowers() ? load.meta().replicas() : 0)
            .map(replica ->
                isRouted(replica)
                    ? Objects.requireNonNullElse(replica.session.leader(), NO_NODE)
                    : NO_NODE)
            .toList();
    return new QueryCoordService.Shard(vchannel, leader, leaders);
  }

  boolean isStopped() {
    return stopped;
  }

  SegmentLoadScheduler loader() {
    return loader;
  }

  WarmupScheduler warmups() {
    return warmups;
  }

  /// Returns why a replica cannot be watched or its view cannot be updated, or null.
  @Nullable String failureReason() {
    return replicas.stream()
        .filter(ShardReplica::isWanted)
        .map(replica -> replica.session.failureReason())
        .filter(Objects::nonNull)
        .findFirst()
        .orElse(null);
  }

  boolean wasClosed() {
    return load.wasEverClosed();
  }

  boolean needsDiscovery() {
    return replicas.stream().anyMatch(replica -> replica.session.needsDiscovery());
  }

  boolean isServiceable() {
    return replicas.stream().anyMatch(ShardReplica::isServiceable);
  }

  /// Returns whether a replica serves while another is being loaded or is catching up.
  boolean isUnderReplicated() {
    return isServiceable()
        && replicas.stream().anyMatch(replica -> replica.isWanted() && !replica.isServiceable());
  }

  boolean isServedByWantedReplica() {
    return replicas.stream().anyMatch(replica -> replica.isWanted() && replica.isServiceable());
  }

  /// Returns whether the partition is readable. A proxy may send a read to any replica, so none may
  /// be serving a view without it.
  boolean serves(PartitionId partition) {
    boolean served = false;
    for (ShardReplica replica : replicas) {
      if (!isAbsent(replica) && replica.session.mayServeWithout(partition)) {
        return false;
      }
      served |= replica.session.serves(partition);
    }
    return served;
  }

  /// Returns whether partitions are being loaded while a job has yet to register segments that the
  /// load must wait for. On a secondary cluster, for example, a load can follow the commit
  /// immediately, although the import had completed on the primary.
  boolean awaitsImport() {
    return context.dataCoord.importDelaysLoad(load.id())
        && !replicated.containsAll(load.partitions());
  }

  /// Returns whether the partition is served and has been fully replicated at least once.
  boolean isLoaded(PartitionId partition) {
    return serves(partition) && replicated.contains(partition);
  }

  /// Returns whether every wanted replica has a copy of the segment that may be part of a view.
  boolean isReady(SegmentRecord record) {
    return replicas.stream()
        .noneMatch(replica -> replica.isWanted() && replica.readyNodes(record).isEmpty());
  }

  /// Returns whether every read finds the segment, whichever replica it is sent to.
  boolean isServed(SegmentId segment) {
    List<ShardReplica> answering =
        replicas.stream()
            .filter(
                replica -> replica.session.isWatched() || replica.session.unconfirmedView() != null)
            .toList();
    return (!answering.isEmpty()
            || (load.isClosed() && replicas.getFirst().session.hasParked(segment)))
        && answering.stream().allMatch(replica -> replica.view().segments().containsKey(segment));
  }

  /// Returns whether every copy of the segment has loaded the deletes of import jobs.
  boolean hasImportedDeletes(SegmentRecord record) {
    return servedCopies(record.id()).values().stream()
        .allMatch(copy -> loader.hasImportedDeletes(record, copy));
  }

  /// Returns whether a delegator or QueryNode may still use the segment; true if in doubt.
  boolean isUsed(SegmentId segment) {
    return !stopped
        && (loader.distribution.isKnown(segment)
            || replicas.stream().anyMatch(replica -> replica.isUsed(segment)));
  }

  /// Returns the copies of a segment that are on live nodes and in a view, by node.
  SortedMap<NodeId, LoadedCopy> servedCopies(SegmentId segment) {
    SortedMap<NodeId, LoadedCopy> copies = new TreeMap<>(loader.distribution.copiesOf(segment));
    copies
        .keySet()
        .removeIf(
            node -> !context.topology.queryNodes().contains(node) || !isInView(segment, node));
    return copies;
  }

  private boolean isInView(SegmentId segment, NodeId node) {
    return replicas.stream().anyMatch(replica -> replica.view().contains(segment, node));
  }

  Progress progress(Set<PartitionId> partitions) {
    boolean isServiceable = isServiceable();
    long done = 0;
    long target = 0;
    for (ShardReplica replica : replicas) {
      if (!replica.isWanted()) {
        continue;
      }
      target++;
      done +=
          replica.isServiceable() && partitions.stream().allMatch(replica.session::serves) ? 1 : 0;
      for (SegmentRecord record : stored().recordsOf(vchannel)) {
        PartitionId partition = record.meta().location().partitionId();
        if (record.isLive()
            && partitions.contains(partition)
            && !(isServiceable && isLoaded(partition))) {
          target++;
          done += replica.isInPlace(record.id()) ? 1 : 0;
        }
      }
    }
    return new Progress(done, target);
  }

  /// Returns whether a replica has not caught up with the current nodes.
  boolean needsStep() {
    return !stopped
        && (replicas.stream().anyMatch(ShardReplica::needsStep)
            || (load.isClosed() && replicas.getFirst().session.needsPark(channelOwner())));
  }

  /// Returns whether the shard needs no step until an event or a change of nodes occurs.
  boolean isSettled() {
    return !needsStep() && replicas.stream().noneMatch(replica -> replica.session.isCallInFlight());
  }

  /// Returns whether a load, a release or a change of a view is running or has yet to happen.
  boolean hasPendingWork() {
    return load.isReleasing()
        || !isSettled()
        || stepTimer != null
        || loader.distribution.isBusy()
        || context.inventory.isSurveying()
        || (!load.isClosed() && !isServiceable());
  }

  /// Reports the shard as loading until the new set of replicas is complete.
  void replicasChanged() {
    replicated.clear();
  }

  void resetBackoff() {
    replicas.forEach(replica -> replica.session.resetBackoff());
  }

  /// Checks that the delegators still serve the shard, at most once per `interval`.
  void probe(Duration interval) {
    if (!stopped) {
      replicas.forEach(replica -> replica.session.probe(interval));
    }
  }

  /// Ensures that a step runs within `delay`.
  void scheduleStep(Duration delay) {
    long atNanos = context.loop.nanoTime() + delay.toNanos();
    if (stepTimer != null) {
      if (stepAtNanos - atNanos <= 0) {
        return;
      }
      stepTimer.cancel();
    }
    stepAtNanos = atNanos;
    stepTimer =
        context.loop.schedule(
            delay,
            () -> {
              stepTimer = null;
              step();
            });
  }

  void stop() {
    stopped = true;
    if (stepTimer != null) {
      stepTimer.cancel();
      stepTimer = null;
    }
  }

  /// Compares the target with the current state and starts the calls that close the gap. It is safe
  /// to call at any time. With many segments, several calls share one later step.
  void step() {
    context.steps.request(this);
  }

  /// Runs a [#step] after the events that are queued on the loop, so that they share it.
  void postStep() {
    if (!isStepPosted) {
      isStepPosted = true;
      context.loop.post(() -> {
        isStepPosted = false;
        step();
      });
    }
  }

  /// Returns the number of segments that a step visits.
  int segmentCount() {
    return stored().records().size();
  }

  /// Starts the segment loads and warm-ups that the last step had no slots for.
  void onSlotReleased() {
    if (!stopped && !load.isReleasing()) {
      loader.startQueuedLoads();
      warmups.startQueued();
    }
  }

  /// Runs a [#step] without delay.
  void stepNow() {
    if (stopped) {
      return;
    }
    context.unsettled.add(load.id());
    loader.distribution.retainNodes(context.topology.queryNodes());
    NodeId owner = channelOwner();
    replicas.forEach(replica -> replica.session.followChannel(owner));
    if (load.isReleasing()) {
      stepRelease(owner);
      return;
    }
    if (context.catalog.collection(load.id()) == null) {
      return; // The collection was dropped; its release follows.
    }
    if (load.isClosed()
        && (replicas.stream().anyMatch(replica -> replica.session.isInherited())
            || !load.mayClose())) {
      load.reopen(); // It is in use since before this coordinator started, or it has grown.
    }
    List<TargetCopy> copies = new ArrayList<>();
    replicas.forEach(replica -> replica.plan(copies));
    if (context.hasBlockCaches()) {
      Set<WarmupScheduler.Warmup> wanted = new TreeSet<>();
      replicas.forEach(replica -> wanted.addAll(replica.planWarmups()));
      warmups.setWanted(wanted);
      replicas.forEach(replica -> replica.addInterimCopies(copies));
    }
    loader.ensureLoaded(copies);
    warmups.start();
    replicas.forEach(replica -> replica.reconcile(owner));
    if (load.isClosed() && replicas.stream().allMatch(ShardReplica::isIdle)) {
      replicas.getFirst().tryWatch(owner);
    }
    releaseAllExcept(
        (segment, node) -> replicas.stream().anyMatch(replica -> replica.needs(segment, node)));
    updateReplicated();
    load.onShardProgress();
  }

  /// A partition stays replicated if a copy or a replica is lost later. What an inherited delegator
  /// serves counts as replicated, so that a new coordinator does not report it as loading.
  private void updateReplicated() {
    SortedSet<PartitionId> pending = load.partitions();
    replicated.retainAll(pending);
    for (ShardReplica replica : replicas) {
      if (replica.session.isInherited()) {
        pending.stream().filter(replica.session::serves).forEach(replicated::add);
      }
    }
    pending.removeAll(replicated);
    for (ShardReplica replica : replicas) {
      if (replica.isWanted() && !pending.isEmpty()) {
        replica.retainComplete(pending);
      }
    }
    replicated.addAll(pending);
  }

  /// Releases the segments among `held` that this coordinator has neither loaded nor placed on
  /// `node`. Does nothing while a delegator's view is uncertain; [QueryCoord] lists the node's
  /// segments again later.
  void releaseStrays(NodeId node, List<SegmentId> held) {
    if (!load.isReleasing() && !replicas.stream().allMatch(ShardLoad::hasKnownView)) {
      return;
    }
    SortedSet<SegmentId> strays = new TreeSet<>(held);
    strays.removeIf(segment ->
        loader.distribution.isKnown(segment, node)
            || isInView(segment, node)
            || replicas.stream().anyMatch(replica -> replica.isPlacedOn(segment, node)));
    if (!strays.isEmpty()) {
      release(Map.of(node, List.copyOf(strays)));
    }
  }

  private static boolean hasKnownView(ShardReplica replica) {
    return replica.isIdle()
        || (replica.session.state() == DelegatorSession.State.IN_SYNC
            && replica.session.views().unacked() == null);
  }

  /// Takes the next step of a release: unwatches the shard, then releases its copies, then stops.
  private void stepRelease(@Nullable NodeId owner) {
    if (loader.distribution.isBusy()) {
      return;
    }
    boolean unwatched = true;
    for (ShardReplica replica : replicas) {
      // A previous coordinator may have had more replicas than this one knows of.
      unwatched &= replica.tryUnwatch(owner, /* allReplicas= */ true);
    }
    if (unwatched && !releaseAllExcept((_, _) -> false)) {
      stop();
      load.onShardReleased();
    }
  }

  /// Releases the idle copies that `keep` does not match, and returns whether there were any.
  private boolean releaseAllExcept(BiPredicate<SegmentId, NodeId> keep) {
    TreeMap<NodeId, List<SegmentId>> unneeded = new TreeMap<>();
    for (SegmentId segment : loader.distribution.segments()) {
      for (NodeId node : loader.distribution.copiesOf(segment).keySet()) {
        if (!loader.distribution.isBusy(segment, node) && !keep.test(segment, node)) {
          unneeded.computeIfAbsent(node, _ -> new ArrayList<>()).add(segment);
        }
      }
    }
    release(unneeded);
    return !unneeded.isEmpty();
  }

  /// A view that is not acknowledged may be installed, and the reads of the one before it may still
  /// be running, so the copies of both must stay (rule R-23).
  private void release(Map<NodeId, List<SegmentId>> copies) {
    Invariants invariants = context.loop.invariants();
    copies.forEach((node, segments) -> {
      for (SegmentId segment : segments) {
        invariants.check(
            load.isReleasing()
                || replicas.stream()
                    .noneMatch(replica -> replica.session.views().mayContain(segment, node)),
            "segment %s is released on node %s while a view of %s may read it there",
            segment,
            node,
            vchannel);
      }
    });
    loader.release(copies, this::onReleased);
  }

  private void onReleased() {
    notifyUsageChanged();
    step();
  }

  void notifyUsageChanged() {
    context.loop.post(() -> context.dataCoord.onUsageChanged(load.id()));
  }

  @Nullable NodeId channelOwner() {
    return context.topology.owner(vchannel.pchannel());
  }

  CollectionSegments stored() {
    return context.dataCoord.segmentCatalog().of(load.id());
  }
}
