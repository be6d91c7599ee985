package io.elanus.role.coord.load;

import static java.util.stream.Collectors.toCollection;

import io.elanus.base.error.DbException;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.FairKey;
import io.elanus.role.coord.context.Invariants;
import io.elanus.role.coord.load.DelegatorSession.State;
import io.elanus.role.coord.load.QueryViewPlanner.Target;
import io.elanus.role.coord.load.SegmentLoadScheduler.TargetCopy;
import io.elanus.role.coord.load.WarmupScheduler.Warmup;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.LoadModes;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.ChannelRecovery;
import io.elanus.wire.service.DelegatorService.ParkShard;
import io.elanus.wire.service.DelegatorService.QueryView;
import io.elanus.wire.service.DelegatorService.UpdateView;
import io.elanus.wire.service.DelegatorService.WatchShard;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Reconciles one replica of a shard: takes the target from a [QueryViewPlanner], places its
/// segments on the replica's nodes, and publishes views through the [DelegatorSession].
///
/// A replica is *wanted* if it has nodes. One that is not keeps serving from the nodes that it had
/// until a wanted replica can take over, and is then unwatched. No replica of a closed collection
/// is wanted. Where these actions shift reads between nodes, they wait for a [ReplicaWarmup].
///
/// | phase | condition | action |
/// | --- | --- | --- |
/// | not discovered | the channel has an owner | `status` |
/// | loading | a committed import is registering its segments | wait |
/// | wanted, not watched | all live segments loaded, collection not being altered | `watch` |
/// | wanted | the delegator belongs on another node and [may move][#shouldMove] | `unwatch` |
/// | watched | segments, partitions or indexes changed | `updateView` |
/// | closed, no replica is watched | the segments or the checkpoint changed | `park` |
/// | not wanted | another replica serves, this one cannot, or the collection is closed | `unwatch` |
///
/// Confined to the coordinator's data loop.
final class ShardReplica implements QueryViewPlanner.Availability {
  private static final Duration RETRY_DELAY = Duration.ofMillis(50);

  /// Keeps the balancer from repeating a move that has failed.
  private static final Duration BALANCE_PAUSE = Duration.ofMinutes(1);

  private static final Target NO_TARGET =
      new Target(Collections.emptySortedSet(), List.of(), /* reliesOnGrowingCopies= */ false);

  private final LoadContext context;
  private final CollectionLoad load;
  private final ShardLoad shard;
  private final VChannel vchannel;
  private final ReplicaPlacement placement;
  private final FollowerStart start;
  private final ReplicaWarmup warmup;
  final DelegatorSession session;

  /// The result of the last [#plan], and the ids of its segments.
  private Target target = NO_TARGET;

  private Set<SegmentId> targetIds = Set.of();

  ShardReplica(
      LoadContext context, CollectionLoad load, ShardLoad shard, ReplicaPlacement placement) {
    this.context = context;
    this.load = load;
    this.shard = shard;
    this.vchannel = shard.vchannel();
    this.placement = placement;
    this.start = new FollowerStart(context, shard);
    this.session =
        new DelegatorSession(
            context.loop,
            context.delegators,
            context.config,
            vchannel,
            placement.number(),
            load.mayBeServing(),
            shard::step);
    this.warmup = new ReplicaWarmup(context, load, shard, placement, session);
  }

  /// Returns the last acknowledged view.
  PlannedView view() {
    return session.views().acked();
  }

  boolean isWanted() {
    return load.isWanted(placement);
  }

  /// Returns whether the replica has no delegator and needs none.
  boolean isIdle() {
    return !isWanted() && session.state() == State.UNWATCHED && !session.isCallInFlight();
  }

  /// Returns whether proxies can reach a delegator of this replica.
  boolean hasLeader() {
    NodeId leader = session.leader();
    return leader != null
        && (leader.equals(session.followerNode())
            ? context.delegators.contains(leader)
            : leader.equals(shard.channelOwner()))
        && placement.number() < load.meta().replicas();
  }

  /// Returns whether reads succeed: there is a leader, and all nodes of its view are alive.
  boolean isServiceable() {
    return hasLeader() && context.topology.queryNodes().containsAll(session.viewNodes());
  }

  /// Returns whether the replica has not caught up with the current nodes.
  boolean needsStep() {
    return isWanted()
        ? !session.isWatched()
            || !hasLeader()
            || warmup.isPending()
            || session.mayServeOutside(wantedHost())
            || !session.viewNodes().stream().allMatch(placement.nodes()::contains)
        : !isIdle();
  }

  /// Returns the QueryNode that should run the delegator, or null for the owner of the channel. A
  /// single replica shares the growing rows with the flusher there.
  private @Nullable NodeId wantedHost() {
    return load.meta().replicas() > 1 && isWanted() && context.supportsFollowers()
        ? placement.hostOf(
            session.followerNode(),
            hostsOfOtherShards(),
            load.isSmall(),
            node -> context.penalties.isAvoided(node) && !node.equals(session.leader()))
        : null;
  }

  private List<NodeId> hostsOfOtherShards() {
    return load.shards().stream()
        .filter(other -> other != shard)
        .map(other -> other.replicas().get(placement.number()).session.followerNode())
        .filter(Objects::nonNull)
        .toList();
  }

  /// Returns whether to stop the delegator, so that it starts on another node. The replica serves
  /// no reads in between. One that does therefore moves only if nothing defers the next watch, and
  /// while another replica serves, unless the load has no other.
  private boolean shouldMove() {
    if (!isWanted() || session.isInherited() || !session.mayServeOutside(wantedHost())) {
      return false;
    }
    if (!isServiceable()) {
      return true;
    }
    List<ShardReplica> others =
        shard.replicas().stream().filter(other -> other != this && other.isWanted()).toList();
    NodeId host = session.followerNode();
    boolean isUrgent = host != null && (wantedHost() == null || !placement.nodes().contains(host));
    return ((isUrgent && others.isEmpty()) || others.stream().anyMatch(ShardReplica::isServiceable))
        && shard.channelOwner() != null
        && !context.isBeingAltered.test(load.id())
        && !shard.awaitsImport()
        && targetIds.stream().allMatch(this::isInPlace)
        && !warmup.isPending();
  }

  private Stream<ShardReplica> otherServiceableReplicas() {
    return shard.replicas().stream().filter(other -> other != this && other.isServiceable());
  }

  /// Returns whether a delegator may start on `host`, or on the owner of the channel if that is
  /// null. Only a follower that adds redundancy waits for its [turn][FollowerStart].
  private boolean mayStart(@Nullable NodeId host) {
    CollectionMeta collection = context.catalog.collection(load.id());
    return host == null
        || collection == null
        || session.isInherited()
        || otherServiceableReplicas().findAny().isEmpty()
        || start.tryAcquire(host, new FairKey(collection.owner().databaseId(), load.id()));
  }

  /// Returns whether the delegator may still use the segment; true if in doubt.
  boolean isUsed(SegmentId segment) {
    return !isIdle()
        && (!session.isWatched()
            || session.views().mayContain(segment)
            || planner().mayHaveGrowingCopy(segment));
  }

  /// Returns whether the segment is loaded on the node where this replica has placed it.
  boolean isInPlace(SegmentId segment) {
    NodeId node = placement.nodeOf(segment);
    return node != null && copiesOf(segment).contains(node);
  }

  boolean isPlacedOn(SegmentId segment, NodeId node) {
    return node.equals(placement.nodeOf(segment));
  }

  /// Removes the partitions that this replica does not serve from its own nodes yet.
  void retainComplete(Set<PartitionId> partitions) {
    partitions.removeIf(partition -> !session.serves(partition));
    for (SegmentRecord record : target.segments()) {
      if (!isInPlace(record.id())) {
        partitions.remove(record.meta().location().partitionId());
      }
    }
  }

  // Planning.

  /// Computes and places the target segments, and adds the copies that they need to `copies`.
  void plan(List<TargetCopy> copies) {
    warmup.reset(isIdle());
    target =
        isIdle() || load.isClosed()
            ? NO_TARGET
            : planner().target(load.partitions(), session.isUnderMemoryPressure());
    // A compaction can replace all segments at once. A small collection would then have no home
    // left, and could move to another node with every compaction.
    NodeId formerHome = placement.home(session.followerNode());
    Set<SegmentId> before = targetIds;
    targetIds =
        target.segments().stream().map(SegmentRecord::id).collect(toCollection(TreeSet::new));
    before.stream().filter(id -> !targetIds.contains(id)).forEach(placement::remove);
    placeNewSegments(formerHome);
    for (SegmentRecord record : target.segments()) {
      NodeId node = placement.nodeOf(record.id());
      if (node != null) {
        copies.add(copyOn(record, moveIfFailing(record, node)));
      }
    }
  }

  /// Returns the warm-ups that the last [#plan] needs, once all replicas have made theirs.
  List<Warmup> planWarmups() {
    List<ReplicaWarmup> serving =
        otherServiceableReplicas()
            .filter(ShardReplica::isWanted)
            .map(other -> other.warmup)
            .toList();
    boolean isLeaving =
        !serving.isEmpty()
            && isServiceable()
            && (!isWanted() || session.mayServeOutside(wantedHost()));
    return warmup.plan(targetIds, serving, isLeaving);
  }

  /// Adds the copies that must serve during a warm-up but are not ready. They may lack delta logs
  /// after the delegator has moved, or be known only from a survey.
  void addInterimCopies(List<TargetCopy> copies) {
    for (SegmentRecord record : target.segments()) {
      NodeId interim = warmup.interimNodeOf(record.id());
      if (interim != null && !shard.loader().isReady(copyOn(record, interim))) {
        copies.add(copyOn(record, interim));
      }
    }
  }

  /// Places a segment elsewhere if its `node` fails to load it and the replica has a more promising
  /// one. Returns the node on which it is placed afterwards.
  private NodeId moveIfFailing(SegmentRecord record, NodeId node) {
    ToIntFunction<NodeId> handicap = each -> shard.loader().handicap(record.id(), each);
    int current = handicap.applyAsInt(node);
    if (current <= 0 || shard.loader().distribution.isBusy(record.id(), node)) {
      return node;
    }
    List<NodeId> nodes = placement.nodes().nodes();
    int best = nodes.stream().mapToInt(handicap).min().orElse(current);
    if (best < current) {
      placement.remove(record.id());
      placement.place(
          record, nodes.stream().filter(each -> handicap.applyAsInt(each) <= best).toList());
      placement.suspendBalancing(context.loop.nanoTime() + BALANCE_PAUSE.toNanos());
    }
    return Objects.requireNonNull(placement.nodeOf(record.id()));
  }

  /// Places segments on nodes that hold them already, and the others largest first.
  private void placeNewSegments(@Nullable NodeId formerHome) {
    List<SegmentRecord> unplaced = new ArrayList<>(target.segments());
    unplaced.removeIf(record -> placement.nodeOf(record.id()) != null);
    unplaced.removeIf(record ->
        placement.place(record, copiesOf(record.id()))
            || placement.place(record, context.inventory.holders(record.id())));
    if (!unplaced.isEmpty() && context.inventory.isSurveying()) {
      context.inventory.stepAfterSurvey(shard);
      return;
    }
    unplaced.sort(Comparator.<SegmentRecord>comparingLong(NodeWeights::of).reversed());
    boolean isSmall = !unplaced.isEmpty() && load.isSmall();
    for (SegmentRecord record : unplaced) {
      NodeId home = isSmall ? placement.home(formerHome) : null;
      if (home == null || !placement.place(record, List.of(home))) {
        placement.place(record, context.weights.candidates(placement.nodes()));
      }
    }
  }

  private TargetCopy copyOn(SegmentRecord record, NodeId node) {
    return new TargetCopy(record, node, session.views().receivesDeletes(record.id(), node));
  }

  private Set<NodeId> copiesOf(SegmentId segment) {
    return shard.loader().distribution.copiesOf(segment).keySet();
  }

  /// Returns one ready copy at most. Until that on the placed node is ready and warm, it is the one
  /// in the view, or else any that does not belong to another replica.
  @Override
  public SortedSet<NodeId> readyNodes(SegmentRecord record) {
    SortedSet<NodeId> ready = new TreeSet<>();
    NodeId interim = warmup.interimNodeOf(record.id());
    if (interim != null && !shard.loader().hasFailed(record.id(), interim)) {
      if (shard.loader().isReady(copyOn(record, interim))) {
        ready.add(interim);
      }
      return ready;
    }
    NodeId placed = placement.nodeOf(record.id());
    if (placed != null && shard.loader().isReady(copyOn(record, placed))) {
      ready.add(placed);
      return ready;
    }
    SortedSet<NodeId> inView = session.views().nodesOf(record.id());
    Stream.concat(
            inView == null ? Stream.empty() : inView.stream(),
            copiesOf(record.id()).stream()
                .filter(node -> placement.nodes().contains(node) || load.replicaOf(node) == null))
        .filter(node -> shard.loader().isReady(copyOn(record, node)))
        .findFirst()
        .ifPresent(ready::add);
    return ready;
  }

  @Override
  public boolean isKnown(SegmentId segment) {
    return shard.loader().distribution.isKnown(segment);
  }

  @Override
  public boolean isLoaded(SegmentId segment) {
    return copiesOf(segment).stream().anyMatch(placement.nodes()::contains);
  }

  @Override
  public boolean isIndexed(SegmentRecord record) {
    return context.dataCoord.isIndexed(record);
  }

  /// Returns whether the last [#plan] or a possibly installed query view needs the copy.
  boolean needs(SegmentId segment, NodeId node) {
    if (isPlacedOn(segment, node)
        || view().contains(segment, node)
        || node.equals(warmup.interimNodeOf(segment))) {
      return true;
    }
    if (session.isWatched()) {
      return session.views().unacked() != null
          && (session.views().mayContain(segment) || targetIds.contains(segment));
    }
    SegmentRecord record = shard.stored().record(segment);
    PlannedView unconfirmed = session.unconfirmedView();
    if (unconfirmed != null) {
      // If a copy in an unknown view were released and loaded again, the delegator would not know
      // that it has to replay deletes to it.
      return unconfirmed.segments().containsKey(segment) || (record != null && record.isLive());
    }
    return record != null && targetIds.contains(segment) && readyNodes(record).contains(node);
  }

  // Calls to the delegator.

  /// Starts the call that brings the delegator closer to the last [#plan], if one is due.
  void reconcile(@Nullable NodeId owner) {
    if (session.isFollowerFailing()) {
      context.penalties.recordFailure(Objects.requireNonNull(session.followerNode()));
    }
    if (!isIdle() && !session.isCallInFlight() && !deferForBackoff()) {
      if (session.needsDiscovery()) {
        discover(owner);
      } else if (load.isClosed()
          || (!isWanted()
              && (!isServiceable() || (shard.isServedByWantedReplica() && !warmup.isPending())))) {
        if (tryUnwatch(owner, /* allReplicas= */ false)) {
          shard.notifyUsageChanged();
        }
      } else if (shouldMove()) {
        // A delegator that serves goes on doing so until its successor can start.
        if ((!isServiceable() || mayStart(wantedHost()))
            && tryUnwatch(owner, /* allReplicas= */ false)) {
          shard.postStep();
        }
      } else if (shard.awaitsImport()) {
        session.deferWatch("an import is being committed");
        shard.scheduleStep(RETRY_DELAY);
      } else if (session.isWatched()) {
        tryUpdateView();
      } else if (warmup.awaitsSurvey()) {
        context.inventory.stepAfterSurvey(shard);
      } else if (isWanted() && !awaitsWarmupToStart()) {
        tryWatch(owner);
      }
    }
    if (target.reliesOnGrowingCopies() || session.isUnderMemoryPressure()) {
      session.probe(DelegatorSession.PROBE_INTERVAL);
      shard.scheduleStep(DelegatorSession.PROBE_INTERVAL);
    }
  }

  /// A shard that no replica serves never waits for a warm-up.
  private boolean awaitsWarmupToStart() {
    return !session.isInherited()
        && warmup.isPending()
        && otherServiceableReplicas().findAny().isPresent();
  }

  private void discover(@Nullable NodeId owner) {
    NodeId host = session.followerNode();
    if (host != null) {
      session.discover(host);
    } else if (owner != null && (load.meta().replicas() == 1 || context.unsurveyed.isEmpty())) {
      session.discover(owner);
    }
  }

  /// Takes the next step towards stopping the delegator, and returns whether there is none left.
  boolean tryUnwatch(@Nullable NodeId owner, boolean allReplicas) {
    if (session.isCallInFlight()) {
      return false;
    }
    NodeId node = session.nodeToUnwatch(owner);
    if (node == null) {
      session.markUnwatched();
    } else if (!deferForBackoff()) {
      session.unwatch(node, allReplicas, context.nextVersion());
    }
    return node == null;
  }

  /// Schedules a step and returns true if the next delegator call is not due yet.
  private boolean deferForBackoff() {
    long waitNanos = session.backoffNanos();
    if (waitNanos > 0) {
      shard.scheduleStep(Duration.ofNanos(waitNanos));
    }
    return waitNanos > 0;
  }

  /// Makes the delegator consume and serve the shard, once all target segments are loaded. If the
  /// collection is closed, it only describes the shard to `owner`.
  void tryWatch(@Nullable NodeId owner) {
    if (owner == null) {
      session.deferWatch("no node serves channel " + vchannel.pchannel());
      return;
    }
    if (context.isBeingAltered.test(load.id())) {
      // The alter message may precede the checkpoint while the catalog still has the old schema.
      // The delegator would then never see the change.
      session.deferWatch("the collection is being altered");
      shard.scheduleStep(RETRY_DELAY);
      return;
    }
    QueryViewPlanner planner = planner();
    if (!planner.isReady(target)) {
      return; // Each finished segment load triggers another step.
    }
    NodeId host = session.isInherited() ? session.followerNode() : wantedHost();
    if (!mayStart(host)) {
      return;
    }
    ChannelRecovery recovery;
    try {
      recovery = context.dataCoord.recovery(vchannel);
    } catch (DbException e) {
      session.deferWatch(e.getMessage()); // The collection was just dropped; its release follows.
      return;
    }
    Target initial =
        load.isClosed()
            ? planner.target(load.partitions(), /* underMemoryPressure= */ false)
            : target;
    PlannedView next =
        planner.initialView(
            initial,
            load.meta().wholeCollection(),
            context.catalog.indexes(load.id()),
            recovery.checkpoint());
    long version = context.nextVersion();
    QueryView queryView =
        load.isClosed()
            ? next.toParkedView(planner.requiredServiceTime(next))
            : next.toQueryView(version, planner.readableFrom(next), planner::partitionOf);
    HybridTs reset = context.dataCoord.timeline().reset();
    WatchShard watch =
        new WatchShard(
            recovery, loadOf(next), next.indexes(), queryView, placement.number(), reset);
    if (load.isClosed()) {
      List<LoadSegment> segments = initial.segments().stream().map(this::withoutIndexes).toList();
      session.park(owner, new ParkShard(version, watch, segments), next, shard::notifyUsageChanged);
      return;
    }
    Runnable onAcked =
        () -> {
          start.release();
          shard.replicas().getFirst().session.forgetParked();
          shard.notifyUsageChanged();
        };

    if (host == null) {
      session.watch(owner, watch, next, onAcked);
    } else {
      session.follow(host, owner, watch, next, onAcked);
    }
  }

  /// A closed collection is small enough for brute force, and its index files may be replaced.
  private LoadSegment withoutIndexes(SegmentRecord record) {
    SegmentMeta segment = record.meta().withIndexes(List.of());
    return new LoadSegment(segment, shard.stored().deltasFor(segment), LoadModes.UNSPECIFIED);
  }

  /// Sends the next query view if it has changed or lets the delegator trim its delete buffer. If
  /// the delegator has not consumed enough of the WAL for it, polls its progress instead.
  private void tryUpdateView() {
    QueryViewPlanner planner = planner();
    PlannedView next =
        planner.nextView(
            target,
            load.meta().wholeCollection(),
            context.catalog.indexes(load.id()),
            context.dataCoord.waitingForImport(),
            session.serviceTime());
    boolean isUnchanged =
        session.state() == State.IN_SYNC
            && next.isSatisfiedBy(view())
            && !next.deltaTick().isAfter(view().deltaTick());
    if (isUnchanged && !planner.canTrimDeleteBuffer()) {
      return;
    }
    HybridTs required =
        isUnchanged ? shard.stored().checkpointTick(vchannel) : planner.requiredServiceTime(next);
    if (required.isAfter(session.serviceTime())) {
      session.pollServiceTime(required);
      return;
    }
    checkRowsServedOnce(next);
    checkDeletes(next);
    QueryView queryView =
        next.toQueryView(context.nextVersion(), planner.readableFrom(next), planner::partitionOf);
    session.updateView(
        new UpdateView(vchannel, loadOf(next), next.indexes(), queryView, placement.number()),
        next,
        shard::notifyUsageChanged);
  }

  /// Checks that `next` neither repeats nor loses rows (rule C-06). The delegator could not tell,
  /// because it does not know which segments were compacted into which.
  ///
  /// A first view needs no such check, since it consists of all live segments. A successor starts
  /// with one, and so does not run into the same violation.
  private void checkRowsServedOnce(PlannedView next) {
    Invariants invariants = context.loop.invariants();
    CollectionSegments stored = shard.stored();
    Set<SegmentId> segments = next.segments().keySet();
    for (SegmentId id : segments) {
      SegmentRecord record = stored.record(id);
      invariants.check(
          record == null
              || record.isLive()
              || stored.successors(id).stream().noneMatch(segments::contains),
          "a view of %s has both segment %s and its compaction output",
          vchannel,
          id);
    }
    // Outputs that were sent without an acknowledgment may have replaced their inputs already.
    PlannedView unacked = session.views().unacked();
    Set<SegmentId> sent = unacked == null ? segments : next.mergedWith(unacked).segments().keySet();
    for (SegmentId id : view().segments().keySet()) {
      SegmentRecord record = stored.record(id);
      invariants.check(
          segments.contains(id)
              || record == null
              || record.isDropped()
              || !target.partitions().contains(record.meta().location().partitionId())
              || stored.isCovered(id, sent),
          "a view of %s loses the rows of segment %s",
          vchannel,
          id);
    }
    for (SegmentId id : next.replaced()) {
      SegmentRecord record = stored.record(id);
      invariants.check(
          record == null
              || !next.serves(record.meta().location().partitionId())
              || stored.isCovered(id, segments),
          "a view of %s discards the growing copy of segment %s without serving its rows",
          vchannel,
          id);
    }
  }

  /// Checks that no delete falls between the two ways in which a copy gets them: from delta logs up
  /// to the delta tick, and after it from the delegator, which evicts the earlier ones.
  private void checkDeletes(PlannedView next) {
    Invariants invariants = context.loop.invariants();
    HybridTs previous = session.views().deltaTick();
    invariants.check(
        next.deltaTick().isAtLeast(previous)
            && HybridTs.max(previous, session.serviceTime()).isAtLeast(next.deltaTick()),
        "the delta tick of %s goes from %s to %s at ServiceTime %s",
        vchannel,
        previous,
        next.deltaTick(),
        session.serviceTime());
    next.segments()
        .forEach((id, nodes) -> {
          SegmentRecord record = shard.stored().record(id);
          if (record != null && !nodes.equals(session.views().nodesOf(id))) {
            invariants.check(
                nodes.stream().allMatch(node -> shard.loader().isReady(copyOn(record, node))),
                "segment %s joins a view of %s before %s have loaded it with all delta logs",
                id,
                vchannel,
                nodes);
          }
        });
  }

  private LoadMeta loadOf(PlannedView next) {
    return load.meta().withPartitions(next.wholeCollection(), List.copyOf(next.partitions()));
  }

  private QueryViewPlanner planner() {
    return new QueryViewPlanner(vchannel, shard.stored(), session.views(), this);
  }
}
