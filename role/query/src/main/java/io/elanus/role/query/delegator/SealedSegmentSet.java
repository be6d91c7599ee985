package io.elanus.role.query.delegator;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.role.query.load.LoadedSegment;
import io.elanus.role.query.load.QueryNode;
import io.elanus.wire.service.DelegatorService.QueryView;
import io.elanus.wire.service.DelegatorService.ViewSegment;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.ServiceRegistry;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The sealed segments of one query view. Those in this process are referenced directly, and the
/// others are accessed through their node.
///
/// Confined to the delegator's event loop.
final class SealedSegmentSet {
  static final SealedSegmentSet EMPTY = new SealedSegmentSet();

  private final SortedMap<SegmentId, LoadedSegment> local = new TreeMap<>();
  private final RemoteSegments remote = new RemoteSegments();

  /// Some copies of a set: the local ones, and the others by node.
  record Copies(List<LoadedSegment> local, SortedMap<NodeId, List<SegmentId>> remote) {
    boolean isEmpty() {
      return local.isEmpty() && remote.isEmpty();
    }
  }

  private SealedSegmentSet() {}

  /// Acquires references to the view's local segments. Dead nodes are tolerated: reads then fail.
  ///
  /// @throws DbException `SEGMENT_NOT_LOADED` if a segment assigned to this process is not loaded,
  ///   or `SERVICE_INTERNAL` if the view lists a segment twice
  static SealedSegmentSet acquire(QueryView view, ServiceRegistry<QueryNodeService> nodes) {
    SealedSegmentSet set = new SealedSegmentSet();
    Set<SegmentId> seen = new HashSet<>();
    try {
      for (ViewSegment segment : view.segments()) {
        if (!seen.add(segment.segment())) {
          throw DbException.withMessageSuffix(
              ErrorCode.SERVICE_INTERNAL, "the view lists segment " + segment.segment() + " twice");
        }
        set.add(segment, find(segment.node(), nodes));
      }
      return set;
    } catch (RuntimeException e) {
      set.release();
      throw e;
    }
  }

  private static @Nullable QueryNodeService find(
      NodeId id, ServiceRegistry<QueryNodeService> nodes) {
    try {
      return nodes.node(id);
    } catch (DbException e) {
      if (e.code() == ErrorCode.NODE_NOT_FOUND) {
        return null;
      }
      throw e;
    }
  }

  private void add(ViewSegment segment, @Nullable QueryNodeService node) {
    if (node instanceof QueryNode localNode) {
      LoadedSegment acquired = localNode.acquire(segment.segment());
      if (acquired == null) {
        throw DbException.withFields(ErrorCode.SEGMENT_NOT_LOADED, "segment", segment.segment());
      }
      local.put(segment.segment(), acquired);
    } else {
      remote.add(segment.node(), segment.segment(), new PartitionId(segment.partitionId()));
    }
  }

  SortedMap<SegmentId, LoadedSegment> local() {
    return local;
  }

  RemoteSegments remote() {
    return remote;
  }

  /// Returns the copies of this set that `other` does not have.
  Copies without(SealedSegmentSet other) {
    SortedMap<NodeId, List<SegmentId>> onNodes = new TreeMap<>();
    remote
        .copies()
        .forEach((node, segments) -> {
          List<SegmentId> added =
              segments.stream().filter(id -> !other.remote.contains(node, id)).toList();
          if (!added.isEmpty()) {
            onNodes.put(node, added);
          }
        });
    return new Copies(
        local.values().stream().filter(copy -> !copy.equals(other.local.get(copy.id()))).toList(),
        onNodes);
  }

  void release() {
    local.values().forEach(segment -> segment.segment().release());
  }
}
