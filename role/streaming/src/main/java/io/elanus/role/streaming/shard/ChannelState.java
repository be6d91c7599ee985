package io.elanus.role.streaming.shard;

import io.elanus.base.error.Invariant;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.BroadcastHeader;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.ReplicateHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.meta.ReplicateCheckpoint;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.StreamingService.AppendResult;
import io.elanus.wire.service.StreamingService.LogState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The state of a PChannel, derived by applying the units of its log in order.
///
/// It comprises the shards, the deduplication entries of broadcasts (rule B-12) and client writes
/// (rule W-12), the replication source, and the last tick and position. The sequencer keeps a
/// confirmed instance and a working copy that includes in-flight batches.
///
/// A *unit* ([WalUnit]) is a single message or a whole committed transaction.
///
/// Not thread-safe.
public final class ChannelState {
  /// Bounds the broadcast entries in case [#forgetBroadcast] is never called; the oldest is evicted
  /// first.
  private static final int MAX_BROADCASTS = 1 << 16;

  /// The idle time after which a writer's deduplication state may be evicted. It is far longer than
  /// a proxy keeps retrying a write.
  private static final Duration WRITER_IDLE_TIMEOUT = Duration.ofMinutes(10);

  private final TreeMap<VChannel, ShardState> shards = new TreeMap<>();
  private final TreeMap<BroadcastKey, Appended> broadcasts = new TreeMap<>();
  private final TreeMap<Long, WriterState> writers = new TreeMap<>();
  private HybridTs lastTick = HybridTs.ZERO;
  private MessageId position = MessageId.NONE;
  private long channelBytes;
  private long logBytes;
  private @Nullable ReplicateCheckpoint source;
  private @Nullable ReplicateCheckpoint salvage;

  private record BroadcastKey(BroadcastId id, VChannel vchannel)
      implements Comparable<BroadcastKey> {
    private static final Comparator<BroadcastKey> ORDER =
        Comparator.comparing(BroadcastKey::id).thenComparing(BroadcastKey::vchannel);

    @Override
    public int compareTo(BroadcastKey other) {
      return ORDER.compare(this, other);
    }
  }

  /// The result of appending a broadcast's copy to one VChannel. `acks` is its acknowledgment mode,
  /// and `sealed` lists the segments sealed by a ManualFlush.
  public record Appended(
      BroadcastId broadcastId,
      VChannel vchannel,
      MessageId id,
      HybridTs tick,
      MessageType.Acks acks,
      List<SegmentId> sealed) {}

  /// The persisted form of the state, covering the log up to and including `position`.
  public record Snapshot(
      MessageId position,
      HybridTs lastTick,
      long channelBytes,
      List<ShardState.Snapshot> shards,
      List<Appended> broadcasts,
      @Nullable ReplicateCheckpoint source,
      List<WriterState.Snapshot> writers,
      long logBytes,
      @Nullable ReplicateCheckpoint salvage) {
    public static final Snapshot EMPTY =
        new Snapshot(
            MessageId.NONE, HybridTs.ZERO, 0, List.of(), List.of(), null, List.of(), 0, null);

    /// Returns a copy with other shards and another last tick.
    public Snapshot with(Collection<ShardState.Snapshot> others, HybridTs tick) {
      return new Snapshot(
          position,
          tick,
          channelBytes,
          List.copyOf(others),
          broadcasts,
          source,
          writers,
          logBytes,
          salvage);
    }
  }

  /// Restores a state from its snapshot.
  public static ChannelState of(Snapshot snapshot) {
    ChannelState state = new ChannelState();
    state.position = snapshot.position();
    state.lastTick = snapshot.lastTick();
    state.channelBytes = snapshot.channelBytes();
    state.source = snapshot.source();
    state.salvage = snapshot.salvage();

    state.logBytes = snapshot.logBytes();
    for (ShardState.Snapshot shard : snapshot.shards()) {
      state.shards.put(shard.vchannel(), ShardState.of(shard, snapshot.position()));
    }
    for (Appended entry : snapshot.broadcasts()) {
      state.broadcasts.put(new BroadcastKey(entry.broadcastId(), entry.vchannel()), entry);
    }
    for (WriterState.Snapshot writer : snapshot.writers()) {
      state.writers.put(writer.writer(), WriterState.of(writer));
    }
    return state;
  }

  /// Returns an immutable snapshot.
  public Snapshot snapshot() {
    List<ShardState.Snapshot> stored = new ArrayList<>(shards.size());
    for (ShardState shard : shards.values()) {
      stored.add(shard.snapshot());
    }
    List<WriterState.Snapshot> storedWriters = new ArrayList<>(writers.size());
    writers.forEach((id, writer) -> storedWriters.add(writer.snapshot(id)));
    return new Snapshot(
        position,
        lastTick,
        channelBytes,
        List.copyOf(stored),
        List.copyOf(broadcasts.values()),
        source,
        List.copyOf(storedWriters),
        logBytes,
        salvage);
  }

  /// Returns an independent, mutable copy.
  public ChannelState copy() {
    return of(snapshot());
  }

  /// Returns the state of `vchannel`, or null if it has no collection.
  public @Nullable ShardState shard(VChannel vchannel) {
    return shards.get(vchannel);
  }

  public Collection<ShardState> shards() {
    return shards.values();
  }

  public HybridTs lastTick() {
    return lastTick;
  }

  /// Returns the position of the last record that this state covers.
  public MessageId position() {
    return position;
  }

  /// Returns the replication source, or null on a primary cluster.
  public @Nullable ReplicateCheckpoint source() {
    return source;
  }

  /// Returns the parts of the state that replication observes.
  public LogState logState() {
    return new LogState(position, logBytes, source, salvage);
  }

  /// Returns the total bytes of rows ever inserted, a measure of distance along the log.
  public long channelBytes() {
    return channelBytes;
  }

  /// Returns the bytes of rows that were inserted since the oldest growing segment was created, all
  /// of which a replay reads.
  public long replayBytes() {
    return shards.values().stream()
        .flatMap(shard -> shard.growing().stream())
        .mapToLong(segment -> channelBytes - segment.origin().channelBytes())
        .max()
        .orElse(0);
  }

  /// Returns the bytes of rows in all growing segments.
  public long growingBytes() {
    long total = 0;
    for (ShardState shard : shards.values()) {
      total += shard.growingBytes();
    }
    return total;
  }

  /// Returns the original response if the append that starts with `first` duplicates a broadcast
  /// copy or client write, and null otherwise.
  public @Nullable AppendResponse findResponse(WalMessage first) {
    if (first.header().replicate() != null) {
      return null; // The checkpoint deduplicates it, and must advance with every entry of the
      // source.
    }
    BroadcastHeader broadcast = first.header().broadcast();
    if (broadcast != null) {
      Appended copy = broadcasts.get(new BroadcastKey(broadcast.id(), first.vchannel()));
      return copy == null
          ? null
          : new AppendResponse(
              List.of(new AppendResult(copy.vchannel(), copy.id(), copy.tick(), copy.sealed())));
    }
    WriteHeader write = first.header().write();
    if (write == null) {
      return null;
    }
    WriterState writer = writers.get(write.writer());
    WriterState.Written written = writer == null ? null : writer.find(write.sequence());
    return written == null
        ? null
        : new AppendResponse(
            written.ids().stream()
                .map(id -> new AppendResult(first.vchannel(), id, written.tick(), List.of()))
                .toList());
  }

  /// Returns whether the append that starts with `first` is a delayed client write that its writer
  /// no longer waits for. Its deduplication entry, if it had one, has been discarded.
  public boolean isSettled(WalMessage first) {
    WriteHeader write = first.header().write();
    if (write == null) {
      return false;
    }
    WriterState writer = writers.get(write.writer());
    return writer != null && writer.isSettled(write.sequence());
  }

  /// Returns the positions of broadcast copies that need a consumer's acknowledgment and that the
  /// broadcaster has not yet released.
  public List<MessageId> unacknowledgedCopies() {
    return broadcasts.values().stream()
        .filter(copy -> copy.acks() == MessageType.Acks.SYNC_UP)
        .map(Appended::id)
        .toList();
  }

  /// Removes the deduplication entry of a finished broadcast.
  public void forgetBroadcast(BroadcastId id, VChannel vchannel) {
    broadcasts.remove(new BroadcastKey(id, vchannel));
  }

  /// Applies the next unit of the log. Throws [io.elanus.base.error.InvariantViolation] if its tick
  /// does not increase or it inserts into a segment that is not growing.
  public void apply(WalUnit unit) {
    Invariant.check(
        unit.tick().isAfter(lastTick), "unit at tick %s follows tick %s", unit.tick(), lastTick);
    lastTick = unit.tick();
    position = unit.last();
    logBytes += unit.isReplicable() ? unit.heapBytes() : 0;
    WriteHeader write = unit.messages().getFirst().header().write();
    if (write != null) {
      writer(write.writer()).apply(write, unit);
    }
    for (int i = 0; i < unit.messages().size(); i++) {
      apply(unit.messages().get(i), unit.ids().get(i));
    }
    ShardState shard = shards.get(unit.vchannel());
    if (shard != null) {
      shard.onMessage(unit.last());
    }
  }

  private WriterState writer(long id) {
    WriterState known = writers.get(id);
    if (known != null) {
      return known;
    }
    // A new writer means that a proxy has started, so evict those that have probably stopped.
    long oldestMs = lastTick.physicalMs() - WRITER_IDLE_TIMEOUT.toMillis();
    writers.values().removeIf(each -> each.lastTick().physicalMs() < oldestMs);
    WriterState created = new WriterState();
    writers.put(id, created);
    return created;
  }

  /// Advances the position past records that form no unit, such as a transaction interrupted by a
  /// crash.
  public void skipTo(MessageId id) {
    if (id.isAfter(position)) {
      position = id;
    }
  }

  private void apply(WalMessage message, MessageId id) {
    VChannel vchannel = message.vchannel();
    BroadcastHeader broadcast = message.header().broadcast();
    if (broadcast != null) {
      recordBroadcast(broadcast, message, id);
    }
    trackReplication(message);
    if (vchannel.isControlChannel()) {
      return;
    }
    if (message.body() instanceof Message.CreateCollection create) {
      shards.putIfAbsent(vchannel, new ShardState(vchannel, id, create.collection()));
      return;
    }
    if (message.body() instanceof Message.DropCollection drop && !drop.retains()) {
      shards.remove(vchannel);
      return;
    }
    ShardState shard = shards.get(vchannel);
    if (shard != null) {
      apply(shard, message, id);
    }
  }

  /// Updates the replication source after a replicated message or a topology change.
  private void trackReplication(WalMessage message) {
    ReplicateHeader replicate = message.header().replicate();
    if (replicate != null) {

      source =
          new ReplicateCheckpoint(
              replicate.clusterId(),
              replicate.vchannel().pchannel().name(),
              replicate.epoch(),
              replicate.messageId(),
              replicate.timeTick());
    }
    if (message.body() instanceof Message.AlterReplicateConfig alter) {

      String next = alter.after().sourceOf(message.vchannel().pchannel());
      if (next == null) {
        salvage = alter.forcePromote() && source != null ? source : salvage;
        source = null;
      } else if (source == null
          || !source.clusterId().equals(next)
          || (replicate == null && source.epoch() != alter.epoch())) {
        source =
            new ReplicateCheckpoint(
                next,
                alter.after().counterpart(message.vchannel().pchannel(), next),
                alter.epoch(),
                MessageId.NONE,
                HybridTs.ZERO);
        salvage = null;
      }
    }
  }

  private void apply(ShardState shard, WalMessage message, MessageId id) {
    switch (message.body()) {
      case Message.Insert insert -> {
        channelBytes += insert.rows().sizeBytes();
        shard.insert(insert, message.timeTick());
      }
      case Message.CreateSegment create ->
          shard.create(
              create, message.timeTick(), new GrowingSegmentState.Origin(id, channelBytes));
      case Message.Flush flush -> shard.seal(flush.segmentId(), message.timeTick());
      case Message.AlterCollection alter -> shard.alter(alter.after(), message.timeTick());
      case Message.CreatePartition create -> shard.addPartition(create.partition());
      case Message.DropPartition drop -> shard.dropPartition(drop.partitionId());
      case Message.TruncateCollection _ -> shard.truncate();
      case Message.TimeTick _,
          Message.Delete _,
          Message.BeginTxn _,
          Message.CommitTxn _,
          Message.RollbackTxn _,
          Message.ManualFlush _,
          Message.Broadcast _ -> {}
    }
  }

  private void recordBroadcast(BroadcastHeader header, WalMessage message, MessageId position) {
    BroadcastId id = header.id();
    MessageType.Acks acks =
        message.header().requiresConsumerAck() ? MessageType.Acks.SYNC_UP : MessageType.Acks.FAST;
    List<SegmentId> sealed =
        message.body() instanceof Message.ManualFlush flush ? flush.segmentIds() : List.of();
    broadcasts.put(
        new BroadcastKey(id, message.vchannel()),
        new Appended(id, message.vchannel(), position, message.timeTick(), acks, sealed));
    if (broadcasts.size() > MAX_BROADCASTS) {
      broadcasts.pollFirstEntry();
    }
  }
}
