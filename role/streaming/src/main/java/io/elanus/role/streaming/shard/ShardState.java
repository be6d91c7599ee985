package io.elanus.role.streaming.shard;

import io.elanus.base.error.Invariant;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.service.StreamingService.UnflushedSegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// The state of one VChannel within a [ChannelState]: its collection, partitions and growing
/// segments.
///
/// Not thread-safe.
public final class ShardState {
  private final VChannel vchannel;
  private final MessageId createdAt;
  private CollectionMeta collection;
  private final TreeSet<PartitionId> partitions = new TreeSet<>();
  private final TreeMap<SegmentId, GrowingSegmentState> growing = new TreeMap<>();
  private final TreeMap<PartitionId, SegmentId> activeSegments = new TreeMap<>();
  private long growingBytes;
  private MessageId lastMessage;

  /// In the order of sealing.
  private final List<Sealed> sealed = new ArrayList<>(0);

  /// The time tick of the last AlterCollection message. Not persisted.
  private HybridTs alteredTick = HybridTs.ZERO;

  ShardState(VChannel vchannel, MessageId createdAt, CollectionMeta collection) {
    this.vchannel = vchannel;
    this.createdAt = createdAt;
    this.lastMessage = createdAt;
    this.collection = trimmed(collection);
    for (PartitionMeta partition : collection.partitions()) {
      partitions.add(partition.id());
    }
  }

  /// Keeps only what the sequencer uses. All shards of a channel are persisted in one value, whose
  /// size must not depend on the descriptions, parameters and properties that clients choose.
  private static CollectionMeta trimmed(CollectionMeta collection) {
    CollectionSchema schema = collection.schema();
    FieldSchema key = schema.primaryKey();
    FieldSchema bareKey =
        new FieldSchema(
            key.id(),
            key.name(),
            /* description= */ "",
            key.type(),
            /* elementType= */ null,
            key.flags(),
            Map.of(),
            /* defaultValue= */ null);
    return collection
        .withSchema(
            new CollectionSchema(
                schema.name(),
                /* description= */ "",
                /* dynamicFieldEnabled= */ false,
                schema.version(),
                List.of(bareKey)))
        .withPartitions(List.of())
        .withPolicies(List.of())
        .withOptions(new CollectionMeta.Options(collection.options().consistency(), Map.of()));
  }

  /// A segment that was sealed at `tick`, and that the flusher may not have reported yet.
  public record Sealed(UnflushedSegment segment, HybridTs tick) {}

  /// The persisted form of the state.
  ///
  /// @param lastMessage see [ShardState#lastMessage]; null if unknown
  public record Snapshot(
      VChannel vchannel,
      MessageId createdAt,
      CollectionMeta collection,
      List<PartitionId> partitions,
      List<GrowingSegmentState> growing,
      List<Sealed> sealed,
      @Nullable MessageId lastMessage) {
    /// See [ShardState#unflushed].
    public List<UnflushedSegment> unflushed() {
      return ShardState.of(this, createdAt).unflushed();
    }
  }

  /// Restores a state from a snapshot that covers the log up to `position`.
  static ShardState of(Snapshot snapshot, MessageId position) {
    ShardState state =
        new ShardState(snapshot.vchannel(), snapshot.createdAt(), snapshot.collection());
    state.lastMessage = Objects.requireNonNullElse(snapshot.lastMessage(), position);
    state.partitions.clear();
    state.partitions.addAll(snapshot.partitions());
    snapshot.growing().forEach(state::put);
    state.sealed.addAll(snapshot.sealed());
    return state;
  }

  Snapshot snapshot() {
    return new Snapshot(
        vchannel,
        createdAt,
        collection,
        List.copyOf(partitions),
        List.copyOf(growing.values()),
        List.copyOf(sealed),
        lastMessage);
  }

  public VChannel vchannel() {
    return vchannel;
  }

  /// Returns the position of the CreateCollection message.
  public MessageId createdAt() {
    return createdAt;
  }

  /// Returns a position after which the log has no record of this shard.
  public MessageId lastMessage() {
    return lastMessage;
  }

  void onMessage(MessageId position) {
    lastMessage = position;
  }

  /// Returns the collection, without its partitions, its properties and all fields but the key.
  public CollectionMeta collection() {
    return collection;
  }

  public CollectionId collectionId() {
    return collection.id();
  }

  public int schemaVersion() {
    return collection.schema().version();
  }

  public boolean hasPartition(PartitionId partition) {
    return partitions.contains(partition);
  }

  /// Returns a new list of the growing segments in id order.
  public List<GrowingSegmentState> growing() {
    return new ArrayList<>(growing.values());
  }

  /// Returns the segment `id`, or null if it is not growing in this shard.
  public @Nullable GrowingSegmentState segment(SegmentId id) {
    return growing.get(id);
  }

  /// Returns the segment that receives the inserts of `partition`, or null if there is none.
  public @Nullable GrowingSegmentState segmentOf(PartitionId partition) {
    SegmentId id = activeSegments.get(partition);
    return id == null ? null : growing.get(id);
  }

  /// Returns the growing segments, and the sealed ones that are not known to be flushed.
  public List<UnflushedSegment> unflushed() {
    List<UnflushedSegment> segments = new ArrayList<>();
    sealed.forEach(each -> segments.add(each.segment()));
    growing.values().forEach(each -> segments.add(summaryOf(each)));
    return segments;
  }

  private static UnflushedSegment summaryOf(GrowingSegmentState segment) {
    return new UnflushedSegment(
        segment.id(), segment.partitionId(), segment.rows(), segment.lastTick());
  }

  /// Forgets the segments that were sealed up to `tick`, because they have been flushed.
  public void forgetSealed(HybridTs tick) {
    sealed.removeIf(each -> tick.isAtLeast(each.tick()));
  }

  public long growingBytes() {
    return growingBytes;
  }

  void create(Message.CreateSegment create, HybridTs tick, GrowingSegmentState.Origin origin) {
    Invariant.check(
        !growing.containsKey(create.segmentId()),
        "segment %s is created twice on %s",
        create.segmentId(),
        vchannel);
    put(
        new GrowingSegmentState(
            create.segmentId(),
            create.partitionId(),
            create.schemaVersion(),
            GrowingSegmentState.Fill.NONE,
            tick,
            tick,
            origin));
  }

  private void put(GrowingSegmentState segment) {
    GrowingSegmentState before = growing.put(segment.id(), segment);
    growingBytes += segment.bytes() - (before == null ? 0 : before.bytes());
    activeSegments.put(segment.partitionId(), segment.id());
  }

  void insert(Message.Insert insert, HybridTs tick) {
    GrowingSegmentState segment = growing.get(insert.segmentId());
    if (segment == null || !segment.partitionId().equals(insert.partitionId())) {
      throw new InvariantViolation(
          "insert at tick "
              + tick
              + " into segment "
              + insert.segmentId()
              + ", which is not growing on "
              + vchannel);
    }
    put(segment.plus(insert.rows().rows(), insert.rows().sizeBytes(), tick));
  }

  void seal(SegmentId id, HybridTs tick) {
    sealed.add(new Sealed(summaryOf(remove(id)), tick));
  }

  private GrowingSegmentState remove(SegmentId id) {
    GrowingSegmentState removed = growing.remove(id);
    if (removed == null) {
      throw new InvariantViolation("segment " + id + " is sealed twice on " + vchannel);
    }
    growingBytes -= removed.bytes();
    activeSegments.remove(removed.partitionId(), id);
    return removed;
  }

  void alter(CollectionMeta after, HybridTs tick) {
    collection = trimmed(after);
    alteredTick = tick;
  }

  /// Returns whether some growing segments were created before the last alteration of the
  /// collection, and others after it.
  public boolean growsUnderSeveralVersions() {
    long older =
        growing.values().stream().filter(each -> alteredTick.isAfter(each.createdTick())).count();
    return older > 0 && older < growing.size();
  }

  void addPartition(PartitionMeta partition) {
    partitions.add(partition.id());
  }

  /// Forgets all segments, because the collection was truncated.
  void truncate() {
    growing().forEach(segment -> remove(segment.id()));
    sealed.clear();
  }

  void dropPartition(PartitionId partition) {
    partitions.remove(partition);
    sealed.removeIf(each -> each.segment().partitionId().equals(partition));
    for (GrowingSegmentState segment : growing()) {
      if (segment.partitionId().equals(partition)) {
        remove(segment.id());
      }
    }
  }
}
