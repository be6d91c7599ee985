package io.elanus.role.coord.load;

import io.elanus.base.error.DbException;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.load.QueryViewPlanner.Target;
import io.elanus.role.coord.load.SegmentDistribution.LoadedCopy;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.service.DataCoordService.ChannelRecovery;
import io.elanus.wire.service.DelegatorService.QueryView;
import io.elanus.wire.service.DelegatorService.UpdateView;
import io.elanus.wire.service.DelegatorService.WatchShard;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/// Reconciles one shard with its load. Each [#step] takes the target from a [QueryViewPlanner],
/// loads segments through the [SegmentLoadScheduler], and publishes views through the
/// [DelegatorSession].
///
/// A *copy* is a sealed segment loaded on one QueryNode.
///
/// | phase | condition | action |
/// | --- | --- | --- |
/// | not watched | all live segments loaded, collection not being altered | `watch` |
/// | watched | segments, partitions or indexes changed | `updateView` |
/// | releasing | no call in flight | `unwatch`, release all segments, close |
///
/// Confined to the coordinator's data loop.
final class ShardLoad {
  private static final Duration ALTER_RETRY_DELAY = Duration.ofMillis(50);
  private static final Duration NO_OWNER_RETRY_DELAY = Duration.ofSeconds(1);

  /// Load progress, counted in segment copies plus one for the channel.
  record Progress(long done, long target) {}

  private final LoadContext context;
  private final CollectionLoad load;
  private final VChannel vchannel;
  private final DelegatorSession session;
  private final SegmentLoadScheduler loader;
  private final ReplicaProgress replicas;
  private Timers.@Nullable Cancellable stepTimer;
  private long stepAtNanos;
  private boolean closed;

  /// Creates the reconciler, which is idle until the first [#step].
  ///
  /// @param mayBeServing whether a delegator may still serve a previous coordinator's view
  ShardLoad(LoadContext context, CollectionLoad load, VChannel vchannel, boolean mayBeServing) {
    this.context = context;
    this.load = load;
    this.vchannel = vchannel;
    this.session =
        new DelegatorSession(
            context.loop, context.delegators, context.config, vchannel, mayBeServing, this::step);
    this.loader = new SegmentLoadScheduler(context, load.id(), this);
    this.replicas = new ReplicaProgress(loader);
  }

  VChannel vchannel() {
    return vchannel;
  }

  @Nullable NodeId leader() {
    return session.leader();
  }

  boolean isClosed() {
    return closed;
  }

  SegmentLoadScheduler loader() {
    return loader;
  }

  /// Returns the last acknowledged view.
  PlannedView view() {
    return session.views().acked();
  }

  /// Returns why the shard cannot be watched or its view cannot be updated, or null.
  @Nullable String failureReason() {
    return session.failureReason();
  }

  /// Returns whether the partition is readable, for which one copy of each segment is enough.
  boolean serves(PartitionId partition) {
    return session.views().serves(partition);
  }

  /// Returns whether the partition is served and has been fully replicated at least once.
  boolean isLoaded(PartitionId partition) {
    return serves(partition) && replicas.isComplete(partition);
  }

  /// Returns whether the segment has a copy that may be part of a view.
  boolean isReady(SegmentRecord record) {
    return !loader.readyNodes(record).isEmpty();
  }

  boolean receivesDeletes(SegmentId segment, NodeId node) {
    return session.views().receivesDeletes(segment, node);
  }

  /// Returns whether a delegator or QueryNode may still use the segment; true if in doubt.
  boolean isUsed(SegmentId segment) {
    return !closed
        && (!session.isWatched()
            || session.views().mayContain(segment)
            || loader.isKnown(segment)
            || planner().mayHaveGrowingCopy(segment));
  }

  /// Returns the loaded copies of a segment that are in the view, by node.
  SortedMap<NodeId, LoadedCopy> servedCopies(SegmentId segment) {
    SortedMap<NodeId, LoadedCopy> copies = new TreeMap<>(loader.distribution.copiesOf(segment));
    copies.keySet().removeIf(node -> !view().contains(segment, node));
    return copies;
  }

  Progress progress(Set<PartitionId> partitions) {
    boolean isServed = session.isWatched() && partitions.stream().allMatch(this::serves);
    long done = isServed ? 1 : 0;
    long target = 1;
    for (SegmentRecord record : stored().recordsOf(vchannel)) {
      PartitionId partition = record.meta().location().partitionId();
      if (record.isLive() && partitions.contains(partition) && !isLoaded(partition)) {
        ReplicaProgress.Copies copies = replicas.of(record);
        done += copies.loaded();
        target += copies.target();
      }
    }
    return new Progress(done, target);
  }

  /// Returns whether the shard needs a step because it is not watched, its channel has moved, or
  /// its view contains a node that is not among `queryNodes`.
  boolean isAffectedByNodeChange(List<NodeId> queryNodes) {
    if (closed || session.isCallInFlight()) {
      return false;
    }
    return !session.isWatched()
        || hasMovedTo(channelOwner())
        || view().segments().values().stream().anyMatch(nodes -> !queryNodes.containsAll(nodes));
  }

  /// Returns whether the shard needs no step until an event or a change of nodes occurs.
  boolean isSettled(List<NodeId> queryNodes) {
    return !session.isCallInFlight() && !isAffectedByNodeChange(queryNodes);
  }

  void replicasChanged() {
    replicas.reset();
  }

  /// Checks that the delegator still serves the shard. Probes are rate limited.
  void probe() {
    if (!closed) {
      session.probe();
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

  void close() {
    closed = true;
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

  /// Returns the number of segments that a step visits.
  int segmentCount() {
    return stored().records().size();
  }

  /// Starts the segment loads that the last step had no slots for.
  void onSlotReleased() {
    if (!closed && !load.isReleasing()) {
      loader.startQueuedLoads();
    }
  }

  /// Runs a [#step] without delay.
  void stepNow() {
    if (closed) {
      return;
    }
    context.unsettled.add(load.id());
    if (load.isReleasing()) {
      stepRelease();
      return;
    }
    if (context.catalog.collection(load.id()) == null) {
      return; // The collection was dropped; its release follows.
    }
    NodeId owner = channelOwner();
    if (session.isWatched() && !session.isCallInFlight() && hasMovedTo(owner)) {
      session.invalidateWatch("its channel moved");
    }
    Target target = target();
    loader.ensureLoaded(target.segments(), load.assignments());
    if (!session.isCallInFlight() && !deferForBackoff()) {
      if (session.isWatched()) {
        tryUpdateView(target);
      } else {
        tryWatch(owner, target);
      }
    }
    releaseUnneeded(target);
    if (target.reliesOnGrowingCopies() || session.isUnderMemoryPressure()) {
      probe();
      scheduleStep(DelegatorSession.PROBE_INTERVAL);
    }
    replicas.update(target.partitions(), this::serves, target.segments());
    load.onShardProgress();
  }

  /// Schedules a step and returns true if the next delegator call is not due yet.
  private boolean deferForBackoff() {
    long waitNanos = session.backoffNanos();
    if (waitNanos > 0) {
      scheduleStep(Duration.ofNanos(waitNanos));
    }
    return waitNanos > 0;
  }

  /// Makes the delegator on `owner` consume and serve the shard, once all target segments are
  /// loaded.
  private void tryWatch(@Nullable NodeId owner, Target target) {
    if (owner == null) {
      session.deferWatch("no node serves channel " + vchannel.pchannel());
      scheduleStep(NO_OWNER_RETRY_DELAY);
      return;
    }
    if (context.isBeingAltered.test(load.id())) {
      // The alter message may precede the checkpoint while the catalog still has the old schema.
      // The delegator would then never see the change.
      session.deferWatch("the collection is being altered");
      scheduleStep(ALTER_RETRY_DELAY);
      return;
    }
    QueryViewPlanner planner = planner();
    if (!planner.isReady(target)) {
      return; // Each finished segment load triggers another step.
    }
    ChannelRecovery recovery;
    try {
      recovery = context.dataCoord.recovery(vchannel);
    } catch (DbException e) {
      session.deferWatch(e.getMessage()); // The collection was just dropped; its release follows.
      return;
    }
    PlannedView next =
        planner.initialView(
            target,
            load.meta().wholeCollection(),
            context.catalog.indexes(load.id()),
            recovery.checkpoint());
    QueryView queryView = next.toQueryView(context.nextVersion(), planner.readableFrom(next));
    session.watch(
        owner,
        new WatchShard(recovery, loadOf(next), next.indexes(), queryView),
        next,
        this::notifyUsageChanged);
  }

  /// Sends the next query view if it has changed or lets the delegator trim its delete buffer. If
  /// the delegator has not consumed enough of the WAL for it, polls its progress instead.
  private void tryUpdateView(Target target) {
    QueryViewPlanner planner = planner();
    PlannedView next =
        planner.nextView(
            target,
            load.meta().wholeCollection(),
            context.catalog.indexes(load.id()),
            context.dataCoord.waitingForImport(),
            session.serviceTime());
    boolean isUnchanged =
        session.state() == DelegatorSession.State.IN_SYNC
            && next.isSatisfiedBy(view())
            && !next.deltaTick().isAfter(view().deltaTick());
    if (isUnchanged && !planner.canTrimDeleteBuffer()) {
      return;
    }
    HybridTs required =
        isUnchanged ? stored().checkpointTick(vchannel) : planner.requiredServiceTime(next);
    if (required.isAfter(session.serviceTime())) {
      session.pollServiceTime(required);
      return;
    }
    QueryView queryView = next.toQueryView(context.nextVersion(), planner.readableFrom(next));
    session.updateView(
        new UpdateView(vchannel, loadOf(next), next.indexes(), queryView),
        next,
        this::notifyUsageChanged);
  }

  /// Releases the copies that neither the target nor a possibly installed query view needs.
  private void releaseUnneeded(Target target) {
    if (session.isCallInFlight()) {
      return;
    }
    SortedSet<SegmentId> needed = session.views().segments();
    target.segments().forEach(record -> needed.add(record.id()));
    boolean isViewUncertain = !session.isWatched() || session.views().unacked() != null;
    releaseAllExcept((segment, node) ->
        needed.contains(segment)
            && (isViewUncertain
                || view().contains(segment, node)
                || loader.targetNodes(segment).contains(node)));
  }

  /// Releases the segments among `held` that this coordinator has neither loaded on nor assigned to
  /// `node`. Does nothing while the delegator's view is uncertain; [QueryCoord] lists the node's
  /// segments again later.
  void releaseStrays(NodeId node, List<SegmentId> held) {
    if (!load.isReleasing()
        && (session.state() != DelegatorSession.State.IN_SYNC || session.isCallInFlight())) {
      return;
    }
    SortedSet<SegmentId> strays = new TreeSet<>(held);
    strays.removeIf(
        segment -> loader.distribution.isKnown(segment, node) || view().contains(segment, node));
    for (SegmentRecord record : target().segments()) {
      if (loader.targetNodes(record.id()).contains(node)) {
        strays.remove(record.id());
      }
    }
    if (!strays.isEmpty()) {
      loader.release(Map.of(node, List.copyOf(strays)), this::onReleased);
    }
  }

  /// Takes the next step of a release: unwatches the shard, then releases its copies, then closes.
  private void stepRelease() {
    if (session.isCallInFlight() || loader.distribution.isBusy()) {
      return;
    }
    NodeId node = session.nodeToUnwatch(channelOwner());
    if (node != null) {
      if (!deferForBackoff()) {
        session.unwatch(node);
      }
      return;
    }
    session.markUnwatched();
    if (!releaseAllExcept((_, _) -> false)) {
      close();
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
    loader.release(unneeded, this::onReleased);
    return !unneeded.isEmpty();
  }

  private void onReleased() {
    notifyUsageChanged();
    step();
  }

  private void notifyUsageChanged() {
    context.loop.post(() -> context.dataCoord.onUsageChanged(load.id()));
  }

  private LoadMeta loadOf(PlannedView next) {
    return load.meta().withPartitions(next.wholeCollection(), List.copyOf(next.partitions()));
  }

  private @Nullable NodeId channelOwner() {
    return context.owners.owner(vchannel.pchannel());
  }

  private boolean hasMovedTo(@Nullable NodeId owner) {
    return owner != null && !owner.equals(session.leader());
  }

  private Target target() {
    return planner().target(load.partitions(), session.isUnderMemoryPressure());
  }

  private QueryViewPlanner planner() {
    return new QueryViewPlanner(vchannel, stored(), session.views(), loader);
  }

  private CollectionSegments stored() {
    return context.dataCoord.segmentCatalog().of(load.id());
  }
}
