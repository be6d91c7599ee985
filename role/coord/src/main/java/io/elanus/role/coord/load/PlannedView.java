package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.service.DelegatorService.ParkShard;
import io.elanus.wire.service.DelegatorService.QueryView;
import io.elanus.wire.service.DelegatorService.ViewSegment;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.ToLongFunction;

/// A query view as the coordinator plans it: the data that one shard's delegator serves.
/// [#toQueryView] converts it to the form that is sent.
///
/// @param segments the nodes that hold each sealed segment
/// @param replaced compacted, dropped or unserved segments whose growing copies must be discarded
/// @param partitions the partitions that are served completely
/// @param wholeCollection whether partitions created later are served too
/// @param deltaTick the tick up to which all segments have every delete
/// @param truncationTick the time tick of the collection's last truncation, or zero
record PlannedView(
    SortedMap<SegmentId, SortedSet<NodeId>> segments,
    SortedSet<SegmentId> replaced,
    SortedSet<PartitionId> partitions,
    boolean wholeCollection,
    List<IndexMeta> indexes,
    HybridTs deltaTick,
    HybridTs truncationTick) {
  static final PlannedView EMPTY =
      new PlannedView(
          new TreeMap<>(),
          new TreeSet<>(),
          new TreeSet<>(),
          /* wholeCollection= */ false,
          List.of(),
          HybridTs.ZERO,
          HybridTs.ZERO);

  PlannedView {
    segments = Collections.unmodifiableSortedMap(new TreeMap<>(segments));
    replaced = Collections.unmodifiableSortedSet(new TreeSet<>(replaced));
    partitions = Collections.unmodifiableSortedSet(new TreeSet<>(partitions));
    indexes = List.copyOf(indexes);
  }

  /// Returns a view of which nothing is known but the partitions of `load`.
  static PlannedView ofPartitions(LoadMeta load) {
    return new PlannedView(
        EMPTY.segments,
        EMPTY.replaced,
        new TreeSet<>(load.partitions()),
        load.wholeCollection(),
        List.of(),
        HybridTs.ZERO,
        HybridTs.ZERO);
  }

  boolean serves(PartitionId partition) {
    return wholeCollection || partitions.contains(partition);
  }

  /// Returns whether a delegator with the view `other` needs no update, ignoring the delta tick.
  boolean isSatisfiedBy(PlannedView other) {
    return segments.equals(other.segments)
        && other.replaced.containsAll(replaced)
        && partitions.equals(other.partitions)
        && wholeCollection == other.wholeCollection
        && indexes.equals(other.indexes)
        && truncationTick.equals(other.truncationTick);
  }

  /// Returns whether the view includes the copy of `segment` on `node`.
  boolean contains(SegmentId segment, NodeId node) {
    SortedSet<NodeId> nodes = segments.get(segment);
    return nodes != null && nodes.contains(node);
  }

  /// Combines this view with an earlier unacknowledged one. The result has the union of their
  /// segments and the intersection of their partitions.
  PlannedView mergedWith(PlannedView earlier) {
    TreeMap<SegmentId, SortedSet<NodeId>> both = new TreeMap<>(earlier.segments);
    both.putAll(segments);
    SortedSet<PartitionId> common = new TreeSet<>(partitions);
    common.removeIf(partition -> !earlier.serves(partition));
    return new PlannedView(
        both,
        replaced,
        common,
        wholeCollection && earlier.wholeCollection,
        indexes,
        deltaTick,
        truncationTick);
  }

  /// Like [#toQueryView], for a [ParkShard].
  QueryView toParkedView(HybridTs readableFrom) {
    var local = segments.keySet().stream().map(id -> new ViewSegment(id, ParkShard.NODE)).toList();
    return new QueryView(
        ParkShard.VIEW_VERSION, local, List.copyOf(replaced), deltaTick, readableFrom);
  }

  /// Converts this view to its RPC form. `readableFrom` is the earliest timestamp at which it can
  /// be read.
  QueryView toQueryView(
      long version, HybridTs readableFrom, ToLongFunction<SegmentId> partitionOf) {
    List<ViewSegment> located = new ArrayList<>();
    segments.forEach((segment, nodes) ->
        nodes.forEach(
            node -> located.add(new ViewSegment(segment, node, partitionOf.applyAsLong(segment)))));
    return new QueryView(version, located, List.copyOf(replaced), deltaTick, readableFrom);
  }
}
