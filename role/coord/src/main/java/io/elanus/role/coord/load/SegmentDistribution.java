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

/// Copies of one shard's sealed segments on QueryNodes, as far as their answers say.
///
/// Owned by: the coordinator's data loop.
final class SegmentDistribution {
  /// A loaded copy: with what, and what the node says of it.
  record LoadedCopy(LoadedFiles files, long rows, long memoryBytes) {}

  /// What a load brought: index files and delta logs.
  record LoadedFiles(Set<String> indexPaths, Set<Long> deltas) {}

  /// Why a copy is not loaded (with all its indexes). `skippedIndexes` are index files that turned
  /// out to be unreadable.
  record LoadFailure(
      int count, DbException error, long notBeforeNanos, Set<String> skippedIndexes) {}

  /// Where a copy is, or should be.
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

  /// What a node has, null while that is nothing, and the call to it that is under way.
  private record Copy(@Nullable LoadedCopy loaded, Call call) {}

  private static final Copy ABSENT = new Copy(null, Call.NONE);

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

  /// Segments that are loaded somewhere, or were asked to be.
  List<SegmentId> segments() {
    return List.copyOf(copies.keySet());
  }

  /// What is loaded and not being released, by node.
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

  /// Whether the node was asked for a copy.
  boolean isKnown(SegmentId segment, NodeId node) {
    return !copy(segment, node).equals(ABSENT);
  }

  /// Whether the node has not answered yet what it was told of the segment.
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

  /// Null when the node could not load it; what it had before stays.
  void onLoadFinished(SegmentId segment, NodeId node, @Nullable LoadedCopy loaded) {
    put(segment, node, new Copy(loaded == null ? copyOn(node, segment) : loaded, Call.NONE));
  }

  void onReleaseStarted(SegmentId segment, NodeId node) {
    put(segment, node, new Copy(copy(segment, node).loaded(), Call.RELEASE));
  }

  void onReleased(SegmentId segment, NodeId node) {
    put(segment, node, ABSENT);
  }

  /// Forgets what was on nodes that are gone.
  void retainNodes(Set<NodeId> liveNodes) {
    TreeMap<SegmentId, List<NodeId>> lost = new TreeMap<>();
    copies.forEach((segment, byNode) -> {
      if (!liveNodes.containsAll(byNode.keySet())) {
        lost.put(
            segment, byNode.keySet().stream().filter(node -> !liveNodes.contains(node)).toList());
      }
    });
    lost.forEach((segment, nodes) ->
        nodes.forEach(node -> put(segment, node, new Copy(null, copy(segment, node).call()))));
  }
}
