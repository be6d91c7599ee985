package io.elanus.role.coord.load;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.load.SegmentDistribution.LoadedCopy;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.task.CallOutcome;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService.ChannelRecovery;
import io.elanus.wire.service.DelegatorService.FindShardStatus;
import io.elanus.wire.service.DelegatorService.QueryView;
import io.elanus.wire.service.DelegatorService.ShardStatus;
import io.elanus.wire.service.DelegatorService.UnwatchShard;
import io.elanus.wire.service.DelegatorService.UpdateView;
import io.elanus.wire.service.DelegatorService.WatchShard;
import io.elanus.wire.service.Done;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Brings one shard to what its load asks for and keeps it there. At most one call to the delegator
/// is under way.
///
/// | phase | next |
/// | --- | --- |
/// | not watched | collection not being altered, all live segments loaded → `watch` with them |
/// | watched | segments loaded, or partitions, indexes, replaced segments changed → `updateView` |
/// | releasing | nothing under way → `unwatch` → release of all segments → gone |
///
/// Whether a delegator that did not answer a watch serves an older view is not known; `unsure` then
/// makes the watch be followed by a view change, whatever the watch did. Likewise a view that was
/// sent and not answered may have been taken: until one is answered, `sent` counts as taken
/// wherever a row could be lost otherwise (the delegator may have dropped growing copies for it),
/// and as not taken wherever a delete could be.
///
/// Owned by: the coordinator's data loop.
final class ShardLoad {
  private static final Logger LOG = LoggerFactory.getLogger(ShardLoad.class);
  private static final Duration SERVICE_TIME_PAUSE = Duration.ofMillis(200);
  private static final Duration ALTERED_PAUSE = Duration.ofMillis(50);
  private static final Duration NO_OWNER_PAUSE = Duration.ofSeconds(1);
  private static final Duration PROBE_PAUSE = Duration.ofSeconds(1);

  private final LoadContext world;
  private final CollectionLoad owner;
  private final VChannel vchannel;
  private final SegmentLoadScheduler loader;
  private final ReplicaProgress copies;
  private @Nullable NodeId leader;
  private boolean watched;
  private boolean unsure;
  private boolean forceUpdate;
  private boolean calling;
  private boolean gone;
  private boolean keepsGrowingCopies;
  private boolean shortOfMemory;
  private int failures;
  private long notBeforeNanos;
  private long probedNanos;
  private @Nullable String trouble;
  private DelegatorView view = DelegatorView.EMPTY;
  private @Nullable DelegatorView sent;
  private HybridTs serviceTime = HybridTs.ZERO;
  private Timers.@Nullable Cancellable wake;
  private long wakeAtNanos;

  /// `mayBeServing` when the delegator may serve a view of before a restart.
  ShardLoad(LoadContext world, CollectionLoad owner, VChannel vchannel, boolean mayBeServing) {
    this.world = world;
    this.owner = owner;
    this.vchannel = vchannel;
    this.unsure = mayBeServing;
    this.loader = new SegmentLoadScheduler(world, owner.id(), this);
    this.copies = new ReplicaProgress(loader);
    this.notBeforeNanos = world.loop.nanoTime();
    this.probedNanos = notBeforeNanos;
  }

  VChannel vchannel() {
    return vchannel;
  }

  @Nullable NodeId leader() {
    return watched ? leader : null;
  }

  boolean isClosed() {
    return gone;
  }

  /// Whether reads find the partition: one copy of each segment is enough.
  boolean serves(PartitionId partition) {
    return watched && view.serves(partition) && (sent == null || sent.serves(partition));
  }

  /// Whether the partition is served, and had all its copies once.
  boolean isLoaded(PartitionId partition) {
    return serves(partition) && copies.isComplete(partition);
  }

  /// The replicas are others now.
  void replicasChanged() {
    copies.reset();
  }

  /// What loads the shard's segments, and knows why some can't be.
  SegmentLoadScheduler loader() {
    return loader;
  }

  /// What else keeps the shard from being served; null when nothing went wrong.
  @Nullable String failureReason() {
    return trouble;
  }

  DelegatorView view() {
    return view;
  }

  /// Which nodes the replicas may be on now.
  List<ReplicaNodes.GroupAssignment> assignments() {
    return owner.assignments();
  }

  /// Where the delegator looks for a segment, as far as is known; null when it doesn't.
  private @Nullable SortedSet<NodeId> placesOf(SegmentId segment) {
    SortedSet<NodeId> nodes = sent == null ? null : sent.segments().get(segment);
    return nodes == null ? view.segments().get(segment) : nodes;
  }

  /// Whether the delegator reads this copy, whichever view it has, so that deletes reach it.
  boolean isSteady(SegmentId segment, NodeId node) {
    return view.contains(segment, node)
        && (sent == null || !sent.segments().containsKey(segment) || sent.contains(segment, node));
  }

  /// Copies that a view may name: those where the segment should be, else any.
  private SortedSet<NodeId> readyCopies(SegmentRecord record) {
    SortedSet<NodeId> ready = new TreeSet<>(loader.distribution.copiesOf(record.id()).keySet());
    ready.removeIf(node -> !loader.isReady(record, node));
    SortedSet<NodeId> there = new TreeSet<>(ready);
    there.retainAll(loader.targetNodes(record.id()));
    return there.isEmpty() ? ready : there;
  }

  /// All segments that the delegator may look for.
  private SortedSet<SegmentId> placed() {
    SortedSet<SegmentId> placed = new TreeSet<>(view.segments().keySet());
    if (sent != null) {
      placed.addAll(sent.segments().keySet());
    }
    return placed;
  }

  /// What is read of a segment, by node.
  SortedMap<NodeId, LoadedCopy> servedCopies(SegmentId segment) {
    SortedMap<NodeId, LoadedCopy> loaded = new TreeMap<>(loader.distribution.copiesOf(segment));
    loaded.keySet().removeIf(node -> !view.contains(segment, node));
    return loaded;
  }

  boolean isUsed(SegmentId segment) {
    return !gone
        && (!watched
            || placesOf(segment) != null
            || loader.distribution.isKnown(segment)
            || mayGrow(segment));
  }

  /// Whether the delegator may still have a growing copy of a replaced segment: without its record
  /// nobody would tell it to drop that once the rows are in the view.
  private boolean mayGrow(SegmentId segment) {
    SegmentRecord record = stored().record(segment);
    return record != null && record.isReplaced() && !view.replaced().contains(segment);
  }

  /// Steps again after `delay`, or earlier.
  void scheduleStep(Duration delay) {
    long at = world.loop.nanoTime() + delay.toNanos();
    if (wake != null) {
      if (wakeAtNanos - at <= 0) {
        return;
      }
      wake.cancel();
    }
    wakeAtNanos = at;
    wake =
        world.loop.schedule(
            delay,
            () -> {
              wake = null;
              step();
            });
  }

  void close() {
    gone = true;
    if (wake != null) {
      wake.cancel();
      wake = null;
    }
  }

  /// Compares what should be with what is, and starts what leads there.
  void step() {
    if (gone) {
      return;
    }
    if (owner.isReleasing()) {
      stepRelease();
      return;
    }
    if (world.catalog.collection(owner.id()) == null) {
      return; // Dropped: the release follows.
    }
    NodeId now = world.owners.owner(vchannel.pchannel());
    if (watched && !calling && now != null && !now.equals(leader)) {
      forgetWatch("its channel moved");
    }
    List<SegmentRecord> wanted = wanted();
    loader.ensureLoaded(wanted);
    if (!calling) {
      long wait = notBeforeNanos - world.loop.nanoTime();
      if (wait > 0) {
        scheduleStep(Duration.ofNanos(wait));
      } else if (!watched) {
        tryWatch(now, wanted);
      } else {
        tryUpdate(wanted);
      }
    }
    releaseNeedless(wanted);
    if (keepsGrowingCopies || shortOfMemory) {
      probe();
      scheduleStep(PROBE_PAUSE);
    }
    copies.update(owner.partitions(), this::serves, wanted);
    owner.onShardProgress();
  }

  private void forgetWatch(String reason) {
    LOG.atInfo()
        .addKeyValue("vchannel", vchannel)
        .addKeyValue("why", reason)
        .log("shard is watched anew");
    watched = false;
    unsure = true;
    view = DelegatorView.EMPTY;
    sent = null;
    serviceTime = HybridTs.ZERO;
  }

  private CollectionSegments stored() {
    return world.dataCoord.segmentCatalog().of(owner.id());
  }

  /// What should be loaded. A partition that is not served yet needs all its live segments; later
  /// ones wait for their indexes, because their rows are served meanwhile: from the segments that a
  /// compaction replaced, or from the growing copy, as long as memory bears all of these.
  private List<SegmentRecord> wanted() {
    SortedSet<PartitionId> partitions = owner.partitions();
    List<SegmentRecord> wanted = new ArrayList<>();
    keepsGrowingCopies = false;
    for (SegmentRecord record : stored().recordsOf(vchannel)) {
      PartitionId partition = record.meta().location().partitionId();
      if (!record.isLive() || !partitions.contains(partition)) {
        continue;
      }
      boolean now =
          !serves(partition)
              || placesOf(record.id()) != null
              || loader.distribution.isKnown(record.id())
              || world.dataCoord.isIndexed(record)
              || standsInForLost(record.id());
      boolean grows = !now && isGrowing(record.id());
      if (now || (grows && shortOfMemory)) {
        wanted.add(record);
      }
      keepsGrowingCopies |= grows;
    }
    return wanted;
  }

  /// Whether rows of a segment that is not in the view are read from growing copies: its own, or
  /// those of segments that it replaced.
  private boolean isGrowing(SegmentId segment) {
    List<SegmentId> replaced =
        stored().records().stream()
            .filter(other -> other.replacedBy().contains(segment))
            .map(SegmentRecord::id)
            .toList();
    return replaced.isEmpty()
        || replaced.stream().anyMatch(other -> placesOf(other) == null && mayGrow(other));
  }

  /// True when a segment of the view that `successor` replaced is lost with its node.
  private boolean standsInForLost(SegmentId successor) {
    for (SegmentId segment : placed()) {
      if (loader.distribution.copiesOf(segment).isEmpty()
          && stored().successors(segment).contains(successor)) {
        return true;
      }
    }
    return false;
  }

  /// Segments whose rows are elsewhere or nowhere: a delegator must not keep growing copies of
  /// them.
  private SortedSet<SegmentId> replaced() {
    SortedSet<SegmentId> replaced = new TreeSet<>();
    for (SegmentRecord record : stored().recordsOf(vchannel)) {
      if (!record.isLive()) {
        replaced.add(record.id());
      }
    }
    return replaced;
  }

  private void tryWatch(@Nullable NodeId node, List<SegmentRecord> wanted) {
    if (node == null) {
      trouble = "no node serves channel " + vchannel.pchannel();
      scheduleStep(NO_OWNER_PAUSE);
      return;
    }
    if (world.isBeingAltered.test(owner.id())) {
      // Its message may be before the checkpoint and its change not in the catalog: the delegator
      // would never hear of it.
      trouble = "the collection is being altered";
      scheduleStep(ALTERED_PAUSE);
      return;
    }
    TreeMap<SegmentId, SortedSet<NodeId>> segments = new TreeMap<>();
    for (SegmentRecord record : wanted) {
      SortedSet<NodeId> ready = readyCopies(record);
      if (ready.isEmpty()) {
        return; // Every end of a load comes back here.
      }
      segments.put(record.id(), ready);
    }
    ChannelRecovery recovery;
    try {
      recovery = world.dataCoord.recovery(vchannel);
    } catch (DbException e) {
      trouble = e.getMessage(); // Dropped this moment: the release follows.
      return;
    }
    DelegatorView next =
        new DelegatorView(
            segments,
            replaced(),
            owner.partitions(),
            owner.meta().wholeCollection(),
            world.catalog.indexes(owner.id()),
            recovery.checkpoint().tick(),
            recovery.checkpoint().truncatedTo());
    QueryView named = next.toQueryView(world.nextVersion(), readableFrom(next));
    leader = node;
    callDelegator(
        "watch " + vchannel,
        context ->
            world
                .delegators
                .node(node)
                .watch(context, new WatchShard(recovery, loadOf(next), next.indexes(), named)),
        _ -> {
          watched = true;
          view = next;
          sent = null;
          forceUpdate = unsure;
          unsure = false;
          LOG.atInfo()
              .addKeyValue("vchannel", vchannel)
              .addKeyValue("node", node)
              .addKeyValue("segments", next.segments().size())
              .log("shard is watched");
          changedUse();
        });
  }

  private LoadMeta loadOf(DelegatorView next) {
    LoadMeta meta = owner.meta();
    return meta.withPartitions(next.wholeCollection(), List.copyOf(next.partitions()));
  }

  private <T> void callDelegator(
      String description, Function<CallContext, CompletableFuture<T>> call, Consumer<T> answered) {
    calling = true;
    world.loop.call(
        description,
        world.config.channelTimeout(),
        call,
        (CallOutcome<T> outcome) -> {
          calling = false;
          switch (outcome) {
            case CallOutcome.Success<T>(var value) -> {
              failures = 0;
              trouble = null;
              answered.accept(value);
            }
            case CallOutcome.Failure<T>(var error) -> delegatorFailed(description, error);
          }
          step();
        });
  }

  private void delegatorFailed(String description, DbException error) {
    failures++;
    trouble = String.valueOf(error.getMessage());
    notBeforeNanos = world.loop.nanoTime() + world.backoff.delayAfterFailures(failures).toNanos();
    if (Integer.bitCount(failures) == 1) {
      LOG.atWarn()
          .addKeyValue("call", description)
          .addKeyValue("failures", failures)
          .addKeyValue("reason", trouble)
          .log("delegator call failed, will try again");
    }
    if (watched && isUnwatched(error)) {
      forgetWatch("the delegator does not know it");
    } else {
      unsure = true;
      forceUpdate |= watched;
    }
  }

  private static boolean isUnwatched(DbException error) {
    return error.code() == ErrorCode.CHANNEL_NOT_AVAILABLE
        || error.code() == ErrorCode.CHANNEL_NOT_FOUND
        || error.code() == ErrorCode.NODE_NOT_FOUND
        || error.code() == ErrorCode.NODE_OFFLINE;
  }

  private void tryUpdate(List<SegmentRecord> wanted) {
    DelegatorView next = nextView(wanted);
    HybridTs needed = neededServiceTime(next);
    if (!forceUpdate && next.isSatisfiedBy(view) && !next.deltaTick().isAfter(view.deltaTick())) {
      if (!canTrim()) {
        return;
      }
      needed = stored().checkpointTick(vchannel);
    }
    NodeId node = leader;
    if (node == null) {
      return;
    }
    if (needed.isAfter(serviceTime)) {
      awaitServiceTime(node, needed);
      return;
    }
    QueryView named = next.toQueryView(world.nextVersion(), readableFrom(next));
    sent = sent == null ? next : next.mergedWith(sent);
    callDelegator(
        "update view of " + vchannel,
        context ->
            world
                .delegators
                .node(node)
                .updateView(context, new UpdateView(vchannel, loadOf(next), next.indexes(), named)),
        _ -> {
          view = next;
          sent = null;
          forceUpdate = false;
          unsure = false;
          changedUse();
        });
  }

  private void changedUse() {
    world.loop.post(() -> world.dataCoord.onUsageChanged(owner.id()));
  }

  private DelegatorView nextView(List<SegmentRecord> wanted) {
    SortedSet<PartitionId> requested = owner.partitions();
    SortedSet<PartitionId> whole = wholePartitions(wanted, requested);
    Set<SegmentId> waiting = world.dataCoord.waitingForImport();
    TreeMap<SegmentId, SortedSet<NodeId>> next = new TreeMap<>();
    for (SegmentRecord record : wanted) {
      SegmentId id = record.id();
      SortedSet<NodeId> before = placesOf(id);
      SortedSet<NodeId> ready = readyCopies(record);
      boolean joins =
          whole.contains(record.meta().location().partitionId())
              && !ready.isEmpty()
              && (before != null || !waiting.contains(id));
      if (joins) {
        next.put(id, ready);
      } else if (before != null) {
        // Lost with its node: it stays, so that reads fail rather than miss it.
        next.put(id, before);
      }
    }
    holdBack(next);
    for (SegmentId id : placed()) {
      SortedSet<NodeId> before = placesOf(id);
      SegmentRecord record = stored().record(id);
      if (before != null
          && record != null
          && !next.containsKey(id)
          && staysInView(record, next, requested)) {
        SortedSet<NodeId> ready = readyCopies(record);
        next.put(id, ready.isEmpty() ? before : ready);
      }
    }
    boolean all = owner.meta().wholeCollection() && whole.containsAll(requested);
    return new DelegatorView(
        next,
        replaced(next, partition -> all || whole.contains(partition)),
        whole,
        all,
        world.catalog.indexes(owner.id()),
        deltaTick(),
        stored().truncatedTo(vchannel));
  }

  /// Takes segments out of `next` that would show rows twice: those of a compaction join together,
  /// when nothing has to stand in for one of them any more, neither a segment that they replaced
  /// nor its growing copy.
  private void holdBack(SortedMap<SegmentId, SortedSet<NodeId>> next) {
    SortedSet<SegmentId> placed = placed();
    boolean changed;
    do {
      changed = false;
      for (SegmentId id : replaced()) {
        SortedSet<SegmentId> successors = stored().successors(id);
        if (!next.keySet().containsAll(successors) && !stored().isCovered(id, placed)) {
          successors.removeAll(placed);
          changed |= next.keySet().removeAll(successors);
        }
      }
    } while (changed);
  }

  /// Up to which tick every segment has all deletes. Segments that join have loaded all delta logs,
  /// so up to the checkpoint; those of the view got later deletes from the delegator, as far as it
  /// has read the log. It may be behind the checkpoint: deletes that it has not read yet it must
  /// not skip.
  private HybridTs deltaTick() {
    HybridTs before =
        sent == null ? view.deltaTick() : HybridTs.max(view.deltaTick(), sent.deltaTick());
    HybridTs storedTo = stored().checkpointTick(vchannel);
    return canTrim() && serviceTime.isAtLeast(storedTo) ? HybridTs.max(before, storedTo) : before;
  }

  /// Replaced segments that the view may name: those whose rows are in it, or nowhere, or in a
  /// partition that is not served, which will come with its stored segments.
  private SortedSet<SegmentId> replaced(
      SortedMap<SegmentId, SortedSet<NodeId>> next, Predicate<PartitionId> isServed) {
    SortedSet<SegmentId> replaced = new TreeSet<>();
    for (SegmentId id : replaced()) {
      SegmentRecord record = stored().record(id);
      boolean isElsewhere =
          stored().isCovered(id, next.keySet())
              || (record != null && !isServed.test(record.meta().location().partitionId()));
      if (isElsewhere && !next.containsKey(id)) {
        replaced.add(id);
      }
    }
    return replaced;
  }

  /// Partitions that are served, or that have all their segments loaded now.
  private SortedSet<PartitionId> wholePartitions(
      List<SegmentRecord> wanted, SortedSet<PartitionId> requested) {
    SortedSet<PartitionId> whole = new TreeSet<>(requested);
    for (SegmentRecord record : wanted) {
      PartitionId partition = record.meta().location().partitionId();
      if (!serves(partition) && !isReady(record)) {
        whole.remove(partition);
      }
    }
    return whole;
  }

  /// Whether the segment is loaded with all that it needs to be in the view.
  boolean isReady(SegmentRecord record) {
    return !readyCopies(record).isEmpty();
  }

  private boolean staysInView(
      SegmentRecord record,
      SortedMap<SegmentId, SortedSet<NodeId>> next,
      SortedSet<PartitionId> requested) {
    SegmentId id = record.id();
    if (record.isDropped() || !requested.contains(record.meta().location().partitionId())) {
      return false;
    }
    // Of a segment and its successors in a view that may have been taken, the latter stay.
    return !stored().isCovered(id, placed()) && !stored().isCovered(id, next.keySet());
  }

  /// Whether delta logs were stored since the view was made: a later delta tick lets the delegator
  /// forget their deletes.
  private boolean canTrim() {
    return stored().checkpointTick(vchannel).isAfter(view.deltaTick())
        && stored().deltasOf(vchannel).stream()
            .anyMatch(delta -> delta.maxTs().isAfter(view.deltaTick()));
  }

  /// Up to when deleted rows are missing from the view's segments.
  private HybridTs readableFrom(DelegatorView next) {
    HybridTs from = stored().readableFrom(vchannel);
    for (SegmentId id : next.segments().keySet()) {
      SegmentRecord record = stored().record(id);
      if (record != null) {
        from = HybridTs.max(from, record.meta().deletesAppliedTs());
      }
    }
    return from;
  }

  /// A compacted segment lacks rows that were deleted up to some time: a shard that reads at an
  /// earlier time must not get it, or a row would be missing whose newer version it doesn't see
  /// yet.
  private HybridTs neededServiceTime(DelegatorView next) {
    HybridTs needed = stored().readableFrom(vchannel);
    for (SegmentId id : next.segments().keySet()) {
      SegmentRecord record = stored().record(id);
      if (record != null && !view.segments().containsKey(id)) {
        needed = HybridTs.max(needed, record.meta().deletesAppliedTs());
      }
    }
    for (SegmentId id : placed()) {
      SegmentRecord record = stored().record(id);
      if (record != null && record.isReplaced() && stored().successors(id).isEmpty()) {
        needed = HybridTs.max(needed, stored().checkpointTick(vchannel));
      }
    }
    return needed;
  }

  private void awaitServiceTime(NodeId node, HybridTs needed) {
    callDelegator(
        "status of " + vchannel,
        context -> world.delegators.node(node).status(context, new FindShardStatus(vchannel)),
        (ShardStatus status) -> {
          serviceTime = status.serviceTime();
          if (needed.isAfter(serviceTime)) {
            notBeforeNanos = world.loop.nanoTime() + SERVICE_TIME_PAUSE.toNanos();
          }
        });
  }

  /// Asks the delegator whether it still serves the shard and has memory, at most once a second.
  void probe() {
    NodeId node = leader;
    long now = world.loop.nanoTime();
    if (!watched || calling || gone || node == null || now - probedNanos < PROBE_PAUSE.toNanos()) {
      return;
    }
    probedNanos = now;
    callDelegator(
        "status of " + vchannel,
        context -> world.delegators.node(node).status(context, new FindShardStatus(vchannel)),
        (ShardStatus status) -> {
          serviceTime = status.serviceTime();
          shortOfMemory = status.shortOfMemory();
        });
  }

  /// Looks whether nodes that came or went change something.
  boolean isAffectedByNodeChange(List<NodeId> queryNodes) {
    if (gone || calling) {
      return false;
    }
    if (!watched) {
      return true;
    }
    NodeId now = world.owners.owner(vchannel.pchannel());
    return (now != null && !now.equals(leader))
        || view.segments().values().stream().anyMatch(nodes -> !queryNodes.containsAll(nodes));
  }

  private void releaseNeedless(List<SegmentRecord> wanted) {
    if (calling) {
      return;
    }
    SortedSet<SegmentId> keep = placed();
    wanted.forEach(record -> keep.add(record.id()));
    release((segment, node) ->
        keep.contains(segment)
            && (!watched
                || sent != null
                || view.contains(segment, node)
                || loader.targetNodes(segment).contains(node)));
  }

  /// `node` holds these segments of the shard. Those that nobody here asked for are released,
  /// unless the delegator may have an older view that names them: then a later call does it.
  void releaseStrays(NodeId node, List<SegmentId> held) {
    if (!owner.isReleasing() && (!watched || calling || unsure || forceUpdate)) {
      return;
    }
    SortedSet<SegmentId> strays = new TreeSet<>(held);
    strays.removeIf(
        segment -> loader.distribution.isKnown(segment, node) || view.contains(segment, node));
    for (SegmentRecord record : wanted()) {
      if (loader.targetNodes(record.id()).contains(node)) {
        strays.remove(record.id());
      }
    }
    if (!strays.isEmpty()) {
      loader.release(Map.of(node, List.copyOf(strays)), this::released);
    }
  }

  private void released() {
    changedUse();
    step();
  }

  /// Releases the copies that `keeps` refuses and that no call is about; false when there is none.
  private boolean release(BiPredicate<SegmentId, NodeId> keeps) {
    TreeMap<NodeId, List<SegmentId>> needless = new TreeMap<>();
    for (SegmentId segment : loader.distribution.segments()) {
      for (NodeId node : loader.distribution.copiesOf(segment).keySet()) {
        if (!loader.distribution.isBusy(segment, node) && !keeps.test(segment, node)) {
          needless.computeIfAbsent(node, _ -> new ArrayList<>()).add(segment);
        }
      }
    }
    loader.release(needless, this::released);
    return !needless.isEmpty();
  }

  private void stepRelease() {
    if (calling || loader.distribution.isBusy()) {
      return;
    }
    NodeId node = leader == null && unsure ? world.owners.owner(vchannel.pchannel()) : leader;
    boolean reachable = node != null && world.delegators.nodes().contains(node);
    if (reachable && node != null && (watched || unsure)) {
      long wait = notBeforeNanos - world.loop.nanoTime();
      if (wait > 0) {
        scheduleStep(Duration.ofNanos(wait));
        return;
      }
      callDelegator(
          "unwatch " + vchannel,
          context -> world.delegators.node(node).unwatch(context, new UnwatchShard(vchannel)),
          (Done _) -> forgetLeader());
      return;
    }
    forgetLeader();
    if (!release((_, _) -> false)) {
      close();
      owner.onShardReleased();
    }
  }

  private void forgetLeader() {
    watched = false;
    unsure = false;
    leader = null;
    view = DelegatorView.EMPTY;
    sent = null;
  }

  /// Copies of the target, and how many of them are loaded; the channel counts as one.
  record Progress(long done, long target) {}

  Progress progress(Set<PartitionId> partitions) {
    long done = 0;
    long target = 1;
    boolean served = watched;
    for (PartitionId partition : partitions) {
      served &= serves(partition);
    }
    for (SegmentRecord record : stored().recordsOf(vchannel)) {
      PartitionId partition = record.meta().location().partitionId();
      if (record.isLive() && partitions.contains(partition) && !isLoaded(partition)) {
        ReplicaProgress.Copies counted = copies.of(record);
        done += counted.loaded();
        target += counted.target();
      }
    }
    return new Progress(done + (served ? 1 : 0), target);
  }
}
