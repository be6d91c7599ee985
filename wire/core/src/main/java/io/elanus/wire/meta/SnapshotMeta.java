package io.elanus.wire.meta;

import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import java.util.List;
import java.util.function.UnaryOperator;

/// A collection as it was at one moment: its definition, and where the rows of that moment lie.
/// What it names stays in the object store as long as it exists.
///
/// Immutable.
public record SnapshotMeta(
    long id,
    String name,
    String description,
    CollectionMeta collection,
    List<IndexMeta> indexes,
    Contents contents,
    List<Pin> pins) {

  /// Somebody reads the files: until `untilMs` (since 1970; 0 for no end) the snapshot can't be
  /// dropped.
  public record Pin(long id, long untilMs) {
    public boolean isActiveAt(long ms) {
      return untilMs == 0 || untilMs > ms;
    }
  }

  public SnapshotMeta {
    indexes = List.copyOf(indexes);
    pins = pins == null ? List.of() : List.copyOf(pins); // The first snapshots had none.
  }

  public SnapshotMeta withId(long newId) {
    return new SnapshotMeta(newId, name, description, collection, indexes, contents, pins);
  }

  public SnapshotMeta withPins(List<Pin> newPins) {
    return new SnapshotMeta(id, name, description, collection, indexes, contents, newPins);
  }

  /// The same with its files elsewhere; `pathMapper` says where from where they were.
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

  /// The rows with timestamps up to `ts` that no delete up to `ts` covers; segments and delta logs
  /// may hold later ones too.
  public record Contents(HybridTs ts, List<SegmentMeta> segments, List<DeltaLogMeta> deltas) {
    public Contents {
      segments = List.copyOf(segments);
      deltas = List.copyOf(deltas);
    }

    public boolean contains(SegmentId id) {
      return segments.stream().anyMatch(segment -> segment.id().equals(id));
    }

    /// Those that may delete rows of the segment.
    public List<DeltaLogMeta> deltasOf(SegmentMeta segment) {
      return deltas.stream()
          .filter(delta -> delta.vchannel().equals(segment.location().vchannel()))
          .toList();
    }

    public boolean contains(DeltaLogMeta delta) {
      return deltas.stream().anyMatch(own -> own.id() == delta.id());
    }
  }
}
