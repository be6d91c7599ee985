package io.elanus.role.coord.load;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.work.FairKey;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.QueryNodeService.WarmSegment;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs the warm-ups that the replicas of one shard [wait for][ReplicaWarmup], and ends that wait
/// in time. A warm-up only saves latency, so one that fails is not repeated.
///
/// | state | event | next state |
/// | --- | --- | --- |
/// | WAITING | the copy is loaded, and its node has a free slot | RUNNING |
/// | RUNNING | the call leaves pages to fetch | WAITING |
/// | RUNNING | the call finishes the warm-up, or fails | ENDED |
/// | WAITING, RUNNING | the time is up | ENDED |
///
/// While the shard uses a stopping node, the time is up when that node says so. Otherwise it is up
/// after half of the timeout of a load, so that a LoadBalance request ends within that timeout.
///
/// Confined to the coordinator's data loop.
final class WarmupScheduler {
  private static final Logger log = LoggerFactory.getLogger(WarmupScheduler.class);

  /// A call takes about two seconds, unless the object store or a node hardly responds.
  static final Duration CALL_TIMEOUT = Duration.ofSeconds(15);

  /// The fetch of the pages of `segment` that `source` has cached, by `node`.
  record Warmup(SegmentId segment, NodeId node, NodeId source) implements Comparable<Warmup> {
    private static final Comparator<Warmup> ORDER =
        Comparator.comparing(Warmup::segment)
            .thenComparing(Warmup::node)
            .thenComparing(Warmup::source);

    @Override
    public int compareTo(Warmup other) {
      return ORDER.compare(this, other);
    }
  }

  private enum State {
    WAITING,
    RUNNING,
    ENDED
  }

  private static final class Task {
    final Warmup warmup;
    final long sinceNanos;
    State state = State.WAITING;
    boolean isQueued;

    Task(Warmup warmup, long sinceNanos) {
      this.warmup = warmup;
      this.sinceNanos = sinceNanos;
    }
  }

  private final LoadContext context;
  private final CollectionId collection;
  private final ShardLoad shard;
  private final TreeMap<Warmup, Task> tasks = new TreeMap<>();

  /// The tasks that wait for a slot, by node. An unfinished one goes to the end, so that the hot
  /// pages of every segment get their turn.
  private final TreeMap<NodeId, Queue<Task>> queued = new TreeMap<>();

  WarmupScheduler(LoadContext context, CollectionId collection, ShardLoad shard) {
    this.context = context;
    this.collection = collection;
    this.shard = shard;
  }

  /// Makes `wanted` the shard's warm-ups, and ends those whose time is up. One that has ended is
  /// remembered for as long as it is wanted.
  void setWanted(Set<Warmup> wanted) {
    long now = context.loop.nanoTime();
    wanted.forEach(warmup -> tasks.computeIfAbsent(warmup, _ -> new Task(warmup, now)));
    var stopping =
        context.topology.stoppingNodes().stream()
            .filter(node -> !wanted.isEmpty() && isUsed(node, wanted))
            .toList();
    boolean isUrgent = stopping.stream().anyMatch(context.inventory::isUrgent);
    long limitNanos = context.config.segmentTimeout().dividedBy(2).toNanos();
    int overdue = 0;
    for (Task task : tasks.values()) {
      if (!wanted.contains(task.warmup)) {
        task.state = State.ENDED;
      } else if (task.state != State.ENDED
          && (stopping.isEmpty() ? now - task.sinceNanos >= limitNanos : isUrgent)) {
        task.state = State.ENDED;
        overdue++;
      }
    }
    tasks.keySet().retainAll(wanted);
    if (overdue > 0) {
      log.atInfo()
          .addKeyValue("vchannel", shard.vchannel())
          .addKeyValue("segments", overdue)
          .log("no time is left to warm caches");
    }
  }

  private boolean isUsed(NodeId node, Set<Warmup> wanted) {
    return wanted.stream().anyMatch(warmup -> warmup.source.equals(node))
        || shard.replicas().stream()
            .anyMatch(replica ->
                node.equals(replica.session.followerNode())
                    || replica.session.viewNodes().contains(node));
  }

  boolean isPending(Warmup warmup) {
    Task task = tasks.get(warmup);
    return task != null && task.state != State.ENDED;
  }

  /// Starts the warm-ups of the copies that are loaded, as far as there are slots.
  void start() {
    SegmentDistribution distribution = shard.loader().distribution;
    for (Task task : tasks.values()) {
      Warmup warmup = task.warmup;
      if (task.state == State.WAITING
          && !task.isQueued
          && distribution.copyOn(warmup.node, warmup.segment) != null
          && !distribution.isBusy(warmup.segment, warmup.node)) {
        enqueue(task);
      }
    }
    startQueued();
  }

  private void enqueue(Task task) {
    task.state = State.WAITING;
    task.isQueued = true;
    queued.computeIfAbsent(task.warmup.node, _ -> new ArrayDeque<>()).add(task);
  }

  /// Starts queued warm-ups while their nodes have free slots.
  void startQueued() {
    CollectionMeta meta = context.catalog.collection(collection);
    if (meta == null) {
      return;
    }
    FairKey owner = new FairKey(meta.owner().databaseId(), collection);
    queued.forEach((node, waiting) -> {
      for (; !waiting.isEmpty(); waiting.remove()) {
        if (waiting.element().state == State.WAITING) {
          if (!context.warmupSlots.tryAcquire(node, owner, shard)) {
            return;
          }
          call(waiting.element());
        }
      }
    });
    queued.values().removeIf(Queue::isEmpty);
  }

  private void call(Task task) {
    task.state = State.RUNNING;
    task.isQueued = false;
    Warmup warmup = task.warmup;
    WarmSegment request = new WarmSegment(warmup.segment, warmup.source);
    context.loop.finish(
        context.loop.rpc(
            "warm segment " + warmup.segment,
            CALL_TIMEOUT,
            call -> context.queryNodes.node(warmup.node).warm(call, request)),
        (progress, error) -> {
          if (error != null && task.state == State.RUNNING) {
            log.atWarn()
                .addKeyValue("segment", warmup.segment)
                .addKeyValue("node", warmup.node)
                .addKeyValue("source", warmup.source)
                .addKeyValue("reason", error.getMessage())
                .log("failed to warm the cache; reads will fetch what is missing");
          }
          if (error == null && !progress.finished() && task.state == State.RUNNING) {
            enqueue(task);
          } else {
            task.state = State.ENDED;
            shard.postStep();
          }
          context.warmupSlots.release(warmup.node); // First, so that waiting shards get a turn.
          shard.onSlotReleased();
        });
  }
}
