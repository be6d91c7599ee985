package io.elanus.role.query.delegator;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.role.query.load.LoadedSegment;
import io.elanus.role.query.load.QueryNode;
import io.elanus.wire.service.DelegatorService.QueryView;
import io.elanus.wire.service.DelegatorService.ViewSegment;
import io.elanus.wire.service.NodeLinks;
import io.elanus.wire.service.QueryNodeService;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The sealed segments of one query view: the first copy in this process is held in memory, the
/// others are reached by node.
///
/// Owned by: the shard's loop.
final class SealedSegmentSet {
  static final SealedSegmentSet EMPTY = new SealedSegmentSet();

  private final SortedMap<SegmentId, LoadedSegment> local = new TreeMap<>();
  private final RemoteSegments remote = new RemoteSegments(local.keySet());

  private SealedSegmentSet() {}

  /// Takes hold of a view's segments; error 601 when one is not loaded in this process though the
  /// view says so. Other nodes may be gone: reads take another copy then, or fail.
  static SealedSegmentSet acquire(QueryView view, NodeLinks<QueryNodeService> nodes) {
    SealedSegmentSet set = new SealedSegmentSet();
    try {
      for (ViewSegment segment : view.segments()) {
        set.add(segment, find(segment.node(), nodes));
      }
      return set;
    } catch (RuntimeException e) {
      set.release();
      throw e;
    }
  }

  private static @Nullable QueryNodeService find(NodeId id, NodeLinks<QueryNodeService> nodes) {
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
    if (node instanceof QueryNode localNode && !local.containsKey(segment.segment())) {
      LoadedSegment acquired = localNode.acquire(segment.segment());
      if (acquired == null) {
        throw DbException.withFields(ErrorCode.SEGMENT_NOT_LOADED, "segment", segment.segment());
      }
      local.put(segment.segment(), acquired);
    } else {
      remote.add(segment.node(), segment.segment());
    }
  }

  SortedMap<SegmentId, LoadedSegment> local() {
    return local;
  }

  RemoteSegments remote() {
    return remote;
  }

  void release() {
    local.values().forEach(segment -> segment.segment().release());
  }
}
