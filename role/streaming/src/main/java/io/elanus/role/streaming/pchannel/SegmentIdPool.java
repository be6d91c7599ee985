package io.elanus.role.streaming.pchannel;

import io.elanus.base.id.SegmentId;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.TsoService.AllocId;
import io.elanus.wire.service.TsoService.IdRange;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;

/// Prefetched segment ids, so that creating a segment rarely waits for the coordinator.
///
/// Confined to the sequencer's event loop.
final class SegmentIdPool {
  private static final int FETCH_SIZE = 16;

  private final TsoService tso;
  private final ArrayDeque<SegmentId> available = new ArrayDeque<>();

  SegmentIdPool(TsoService tso) {
    this.tso = tso;
  }

  boolean has(int count) {
    return available.size() >= count;
  }

  SegmentId take() {
    return available.removeFirst();
  }

  CompletableFuture<IdRange> fetch(CallContext context, int count) {
    return tso.allocId(context, new AllocId(Math.max(FETCH_SIZE, count)));
  }

  void add(IdRange range) {
    for (int i = 0; i < range.count(); i++) {
      available.add(new SegmentId(range.first() + i));
    }
  }
}
