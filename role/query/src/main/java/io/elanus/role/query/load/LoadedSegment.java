package io.elanus.role.query.load;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.QueryNodeService.SegmentState;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;

/// A sealed segment loaded on a QueryNode, with the indexes and delta logs applied to it so far.
///
/// The public accessors are thread-safe. Mutable state other than `corruptIndexes` is confined to
/// the segment's loader loop.
public final class LoadedSegment {
  private final SegmentMeta meta;
  private final SealedSegment segment;
  final LoadedFiles files;

  /// The size added to the metrics at load time, which is subtracted again on release.
  long reportedBytes;

  /// The ids of the delta logs that have been applied.
  final TreeSet<Long> deltas = new TreeSet<>();

  /// The attached indexes by object key, with their fields.
  final TreeMap<String, FieldId> indexes = new TreeMap<>();

  /// The key of the vector index that each field's searches use.
  final TreeMap<FieldId, String> vectorIndexes = new TreeMap<>();

  /// The keys of the attached indexes that were found corrupt after their load.
  final Set<String> corruptIndexes = new ConcurrentSkipListSet<>();

  /// The keys of the term files, which reads may use until the segment is closed.
  final TreeSet<String> termFiles = new TreeSet<>();

  /// Asynchronous warm-up tasks that have not been scheduled yet.
  private List<Runnable> warmups = new ArrayList<>();

  LoadedSegment(SegmentMeta meta, SealedSegment segment, LoadedFiles files) {
    this.meta = meta;
    this.segment = segment;
    this.files = files;
  }

  void warmUpLater(Runnable read) {
    warmups.add(read);
  }

  List<Runnable> takeWarmups() {
    List<Runnable> taken = warmups;
    warmups = new ArrayList<>();
    return taken;
  }

  public SegmentId id() {
    return meta.id();
  }

  public PartitionId partition() {
    return meta.location().partitionId();
  }

  public SealedSegment segment() {
    return segment;
  }

  /// Returns a snapshot. Any thread may call this while no load or release is pending.
  SegmentState state() {
    return new SegmentState(
        List.copyOf(indexes.keySet()), List.copyOf(deltas), segment.rows(), segment.memoryBytes());
  }

  SegmentMeta.Location location() {
    return meta.location();
  }

  CollectionId collection() {
    return meta.location().collectionId();
  }

  /// Drops one reference to each segment.
  static void releaseAll(List<LoadedSegment> acquired) {
    acquired.forEach(segment -> segment.segment().release());
  }
}
