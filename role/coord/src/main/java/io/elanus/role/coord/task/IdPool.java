package io.elanus.role.coord.task;

import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.TsoService.AllocId;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/// Hands out ids for tasks and compaction jobs from ranges allocated by the TSO.
///
/// Confined to the coordinator's data loop.
public final class IdPool {
  private static final int SPARE_IDS = 64;
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final TsoService tso;
  private final DataLoop loop;
  // The ids from next, inclusive, to end, exclusive, are unused.
  private long next;
  private long end;

  public IdPool(TsoService tso, DataLoop loop) {
    this.tso = tso;
    this.loop = loop;
  }

  /// Returns the first of `count` consecutive unused ids. The future completes on the loop.
  public CompletableFuture<Long> next(int count) {
    if (count <= end - next) {
      next += count;
      return CompletableFuture.completedFuture(next - count);
    }
    return loop.rpc(
            "alloc ids", TIMEOUT, context -> tso.allocId(context, new AllocId(count + SPARE_IDS)))
        .thenApply(range -> {
          next = range.first() + count;
          end = range.first() + range.count();
          return range.first();
        });
  }
}
