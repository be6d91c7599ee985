package io.elanus.wire.meta;

import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import java.util.List;
import java.util.function.UnaryOperator;

/// A point-in-time snapshot of a collection. The files that it references are not garbage-collected
/// while it exists.
///
/// @param id assigned by the coordinator
/// @param name unique within the collection
/// @param description free text supplied by the user
/// @param collection the collection's definition at that time
/// @param indexes the index definitions at that time
/// @param contents the files that hold the rows
/// @param pins the leases of external readers
public record SnapshotMeta(
    long id,
    String name,
    String description,
    CollectionMeta collection,
    List<IndexMeta> indexes,
    Contents contents,
    List<Pin> pins) {

  /// Maximum encoded size. One transaction may hold a snapshot twice, as a message and as a catalog
  /// value, and etcd allows 1.5 MiB.
  public static final int MAX_BYTES = 600_000;

  /// A lease that prevents a snapshot from being dropped while its files are read.
  ///
  /// @param id the handle with which the client unpins
  /// @param untilMs the expiry in epoch milliseconds, or 0 for none
  public record Pin(long id, long untilMs) {
    /// Returns whether the pin has not yet expired at `ms`, in epoch milliseconds.
    public boolean isActiveAt(long ms) {
      return untilMs == 0 || untilMs > ms;
    }
  }

  public SnapshotMeta {
    indexes = List.copyOf(indexes);
    pins = pins == null ? List.of() : List.copyOf(pins); // Absent in older records.
  }

  public SnapshotMeta withId(long newId) {
    return new SnapshotMeta(newId, name, description, collection, indexes, contents, pins);
  }

  public SnapshotMeta withPins(List<Pin> newPins) {
    return new SnapshotMeta(id, name, description, collection, indexes, contents, newPins);
  }

  /// Returns a copy with `pathMapper` applied to the path of every segment and delta log.
  public SnapshotMeta relocate(UnaryOperator<String> pathMapper) {
    return new SnapshotMeta(
        id,
        name,
        description,
        collection,
        indexes,
        new Contents(
            contents.ts(),
            contents.segments().stream()
                .map(segment -> segment.withPath(pathMapper.apply(segment.path())))
                .toList(),
            contents.deltas().stream()
                .map(delta -> delta.withPath(pathMapper.apply(delta.path())))
                .toList()),
        pins);
  }

  /// The data of a snapshot: the rows that are visible at `ts`.
  ///
  /// @param ts the MVCC read timestamp
  /// @param segments may also contain rows written after `ts`
  /// @param deltas may also contain deletes after `ts`
  public record Contents(HybridTs ts, List<SegmentMeta> segments, List<DeltaLogMeta> deltas) {
    public Contents {
      segments = List.copyOf(segments);
      deltas = List.copyOf(deltas);
    }

    public boolean contains(SegmentId id) {
      return segments.stream().anyMatch(segment -> segment.id().equals(id));
    }

    /// Returns the delta logs of the segment's shard, except those of the other segments.
    public List<DeltaLogMeta> deltasOf(SegmentMeta segment) {
      return deltas.stream()
          .filter(delta -> delta.vchannel().equals(segment.location().vchannel()))
          .filter(delta -> {
            // A compaction output needs the delta logs of its inputs, which are not listed.
            SegmentId owner = delta.segment();
            return owner == null || owner.equals(segment.id()) || !contains(owner);
          })
          .toList();
    }

    public boolean contains(DeltaLogMeta delta) {
      return deltas.stream().anyMatch(candidate -> candidate.id() == delta.id());
    }
  }
}
