package io.elanus.role.query.delegator;

import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.work.FairPool;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.engine.segment.search.HitWindowCache;
import io.elanus.role.query.QueryConfig;
import io.elanus.role.query.QueryMetrics;
import io.elanus.role.query.search.FilterCache;
import io.elanus.wire.service.DelegatorService.GrowingStatus;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.WalTail;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The dependencies shared by all delegators of a node.
///
/// `tail` delivers the WAL of this process or is null without a StreamingNode, `nodes` resolves
/// QueryNodes, and `pool` runs the reads. `rows` stores growing rows, which the StreamingNode's
/// flushers share.
public record DelegatorDeps(
    @Nullable WalTail tail,
    ServiceRegistry<QueryNodeService> nodes,
    Threads threads,
    FairPool pool,
    FilterCache filters,
    HitWindowCache windows,
    QueryConfig config,
    QueryMetrics metrics,
    GrowingRowStore rows) {
  /// Returns a copy that resolves other QueryNodes.
  public DelegatorDeps withNodes(ServiceRegistry<QueryNodeService> others) {
    return new DelegatorDeps(tail, others, threads, pool, filters, windows, config, metrics, rows);
  }

  MemoryBudget memory() {
    return rows.budget();
  }

  /// Returns whether segments exceed their guaranteed share of memory, or metadata uses more than
  /// half of its limit.
  boolean isUnderMemoryPressure(List<GrowingStatus> segments) {
    MemoryPool rows = memory().pool(MemoryUse.SEGMENTS);
    MemoryPool heap = memory().pool(MemoryUse.METADATA);
    // Unlike the pool's total, the segment sizes include spilled data.
    long growingBytes = segments.stream().mapToLong(GrowingStatus::memoryBytes).sum();
    return Math.max(growingBytes, rows.reservedBytes()) > rows.guaranteedBytes()
        || heap.reservedBytes() > heap.limitBytes() / 2;
  }
}
