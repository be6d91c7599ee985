package io.elanus.role.coord.load;

import io.elanus.base.error.DbException;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Tracks the copies of one shard's sealed segments on QueryNodes, based on their responses.
///
/// A *copy* is a sealed segment loaded on one QueryNode.
///
/// Confined to the coordinator's data loop.
final class SegmentDistribution {
  /// A loaded copy, with the row count and memory use that its node reported.
  record LoadedCopy(LoadedFiles files, long rows, long memoryBytes) {}

  /// The index files and the ids of the delta logs that were loaded with a copy.
  record LoadedFiles(Set<String> indexPaths, Set<Long> deltas) {}

  /// The last failure to load a copy.
  ///
  /// @param count the consecutive failures, excluding those caused by an index file
  /// @param notBeforeNanos the earliest time of the next attempt
  /// @param skippedIndexes the paths of the index files found to be unreadable
  record LoadFailure(
      int count, DbException error, long notBeforeNanos, Set<String> skippedIndexes) {}

  /// Identifies an existing or planned copy.
  record CopyId(SegmentId segment, NodeId node) implements Comparable<CopyId> {
    private static final Comparator<CopyId> ORDER =
        Comparator.comparing(CopyId::segment).thenComparing(CopyId::node);

    @Override
    public int compareTo(CopyId other) {
      return ORDER.compare(this, other);
    }
  }

  private enum Call {
    NONE,
    LOAD,
    RELEASE
  }

  /// The loaded state of a copy, or null if it is not loaded, and the call in flight for it.
  private record Copy(@Nullable LoadedCopy loaded, Call call) {}

  private static final Copy ABSENT = new Copy(/* loaded= */ null, Call.NONE);

  private final TreeMap<SegmentId, TreeMap<NodeId, Copy>> copies = new TreeMap<>();
  final TreeMap<CopyId, LoadFailure> failures = new TreeMap<>();

  private Copy copy(SegmentId segment, NodeId node) {
    TreeMap<NodeId, Copy> byNode = copies.get(segment);
    return byNode == null ? ABSENT : byNode.getOrDefault(node, ABSENT);
  }

  private void put(SegmentId segment, NodeId node, Copy copy) {
    TreeMap<NodeId, Copy> byNode = copies.computeIfAbsent(segment, _ -> new TreeMap<>());
    if (copy.equals(ABSENT)) {
      byNode.remove(node);
    } else {
      byNode.put(node, copy);
    }
    if (byNode.isEmpty()) {
      copies.remove(segment);
    }
  }

  /// Returns the segments that are loaded on some node or have a call in flight.
  List<SegmentId> segments() {
    return List.copyOf(copies.keySet());
  }

  /// Returns the loaded copies that are not being released, by node.
  SortedMap<NodeId, LoadedCopy> copiesOf(SegmentId segment) {
    SortedMap<NodeId, LoadedCopy> found = new TreeMap<>();
    copies
        .getOrDefault(segment, new TreeMap<>())
        .forEach((node, copy) -> {
          if (copy.loaded() != null && copy.call() != Call.RELEASE) {
            found.put(node, copy.loaded());
          }
        });
    return Collections.unmodifiableSortedMap(found);
  }

  @Nullable LoadedCopy copyOn(NodeId node, SegmentId segment) {
    return copy(segment, node).loaded();
  }

  boolean isKnown(SegmentId segment) {
    return copies.containsKey(segment);
  }

  /// Returns whether the node holds the segment or has a call for it in flight.
  boolean isKnown(SegmentId segment, NodeId node) {
    return !copy(segment, node).equals(ABSENT);
  }

  /// Returns whether a load or release of this copy is in flight.
  boolean isBusy(SegmentId segment, NodeId node) {
    return copy(segment, node).call() != Call.NONE;
  }

  boolean isBusy() {
    return copies.values().stream()
        .anyMatch(byNode -> byNode.values().stream().anyMatch(copy -> copy.call() != Call.NONE));
  }

  void onLoadStarted(SegmentId segment, NodeId node) {
    put(segment, node, new Copy(copy(segment, node).loaded(), Call.LOAD));
  }

  /// Records the end of a load. `loaded` is null after a failure, which keeps any earlier copy.
  void onLoadFinished(SegmentId segment, NodeId node, @Nullable LoadedCopy loaded) {
    put(segment, node, new Copy(loaded == null ? copyOn(node, segment) : loaded, Call.NONE));
  }

  void onReleaseStarted(SegmentId segment, NodeId node) {
    put(segment, node, new Copy(copy(segment, node).loaded(), Call.RELEASE));
  }

  void onReleased(SegmentId segment, NodeId node) {
    put(segment, node, ABSENT);
  }

  /// Forgets the copies on all other nodes, without waiting for their calls.
  void retainNodes(Set<NodeId> liveNodes) {
    copies.values().forEach(byNode -> byNode.keySet().removeIf(node -> !liveNodes.contains(node)));
    copies.values().removeIf(TreeMap::isEmpty);
  }
}
