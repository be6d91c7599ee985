package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.service.DelegatorService.QueryView;
import io.elanus.wire.service.DelegatorService.ViewSegment;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/// What a delegator was told to serve: where the copies of each sealed segment are, which segments'
/// rows are not (or no more) under their own id, and which partitions are whole. `wholeCollection`
/// says that partitions made later are served too. Rows up to `truncatedTo` are in none of the
/// segments.
///
/// Immutable.
record PlannedView(
    SortedMap<SegmentId, SortedSet<NodeId>> segments,
    SortedSet<SegmentId> replaced,
    SortedSet<PartitionId> partitions,
    boolean wholeCollection,
    List<IndexMeta> indexes,
    HybridTs deltaTick,
    HybridTs truncatedTo) {
  static final PlannedView EMPTY =
      new PlannedView(
          new TreeMap<>(),
          new TreeSet<>(),
          new TreeSet<>(),
          false,
          List.of(),
          HybridTs.ZERO,
          HybridTs.ZERO);

  PlannedView {
    segments = Collections.unmodifiableSortedMap(new TreeMap<>(segments));
    replaced = Collections.unmodifiableSortedSet(new TreeSet<>(replaced));
    partitions = Collections.unmodifiableSortedSet(new TreeSet<>(partitions));
    indexes = List.copyOf(indexes);
  }

  boolean serves(PartitionId partition) {
    return wholeCollection || partitions.contains(partition);
  }

  /// Whether a delegator that has `other` serves what this one asks for; the delta tick aside.
  boolean isSatisfiedBy(PlannedView other) {
    return segments.equals(other.segments)
        && other.replaced.containsAll(replaced)
        && partitions.equals(other.partitions)
        && wholeCollection == other.wholeCollection
        && indexes.equals(other.indexes)
        && truncatedTo.equals(other.truncatedTo);
  }

  /// Whether the delegator reads this copy.
  boolean contains(SegmentId segment, NodeId node) {
    SortedSet<NodeId> nodes = segments.get(segment);
    return nodes != null && nodes.contains(node);
  }

  /// This view with what `earlier`, which was not answered, named besides; partitions are those of
  /// both.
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
        truncatedTo);
  }

  QueryView toQueryView(long version, HybridTs readableFrom) {
    List<ViewSegment> located = new ArrayList<>();
    segments.forEach(
        (segment, nodes) -> nodes.forEach(node -> located.add(new ViewSegment(segment, node))));
    return new QueryView(version, located, List.copyOf(replaced), deltaTick, readableFrom);
  }
}
