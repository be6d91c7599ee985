package io.elanus.wire.meta;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import java.util.List;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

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
    pins = List.copyOf(pins);
  }

  public SnapshotMeta withId(long newId) {
    return new SnapshotMeta(newId, name, description, collection, indexes, contents, pins);
  }

  public SnapshotMeta withCollection(CollectionMeta newCollection) {
    return new SnapshotMeta(id, name, description, newCollection, indexes, contents, pins);
  }

  public SnapshotMeta withPins(List<Pin> newPins) {
    return new SnapshotMeta(id, name, description, collection, indexes, contents, newPins);
  }

  /// See [Contents#relocate].
  public SnapshotMeta relocate(UnaryOperator<String> pathMapper) {
    return withContents(contents.relocate(pathMapper));
  }

  public SnapshotMeta withContents(Contents newContents) {
    return new SnapshotMeta(id, name, description, collection, indexes, newContents, pins);
  }

  /// The objects that list the files of a snapshot which is too large for one record. Each holds
  /// the [Contents] of one segment as JSON, with paths relative to `directory`.
  ///
  /// @param directory a key prefix
  public record Parts(String directory, int count) {
    public String keyOf(int index) {
      return directory + "parts/" + index;
    }
  }

  /// The data of a snapshot: the rows that are visible at `ts`.
  ///
  /// @param ts the MVCC read timestamp
  /// @param segments may also contain rows written after `ts`
  /// @param deltas may also contain deletes after `ts`
  /// @param parts replaces both lists in the restore of a collection from a backup, or null
  public record Contents(
      HybridTs ts,
      List<SegmentMeta> segments,
      List<DeltaLogMeta> deltas,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable Parts parts) {
    public Contents {
      segments = List.copyOf(segments);
      deltas = List.copyOf(deltas);
    }

    public Contents(HybridTs ts, List<SegmentMeta> segments, List<DeltaLogMeta> deltas) {
      this(ts, segments, deltas, /* parts= */ null);
    }

    /// Returns a copy with `pathMapper` applied to every path.
    public Contents relocate(UnaryOperator<String> pathMapper) {
      return new Contents(
          ts,
          segments.stream().map(each -> each.withPath(pathMapper.apply(each.path()))).toList(),
          deltas.stream().map(each -> each.withPath(pathMapper.apply(each.path()))).toList(),
          parts == null ? null : new Parts(pathMapper.apply(parts.directory()), parts.count()));
    }

    /// Returns the files that are needed to read the segment at `index`.
    public Contents part(int index) {
      SegmentMeta segment = segments.get(index);
      return new Contents(ts, List.of(segment), deltasOf(segment));
    }

    public boolean contains(SegmentId id) {
      return segments.stream().anyMatch(segment -> segment.id().equals(id));
    }

    /// Returns the delta logs of the segment's shard, except those of the other segments.
    public List<DeltaLogMeta> deltasOf(SegmentMeta segment) {
      Set<SegmentId> listed = segments.stream().map(SegmentMeta::id).collect(Collectors.toSet());
      return deltas.stream()
          .filter(delta -> delta.vchannel().equals(segment.location().vchannel()))
          .filter(delta -> {
            // A compaction output needs the delta logs of its inputs, which are not listed.
            SegmentId owner = delta.segment();
            return owner == null || owner.equals(segment.id()) || !listed.contains(owner);
          })
          .toList();
    }

    public boolean contains(DeltaLogMeta delta) {
      return deltas.stream().anyMatch(candidate -> candidate.id() == delta.id());
    }
  }
}
