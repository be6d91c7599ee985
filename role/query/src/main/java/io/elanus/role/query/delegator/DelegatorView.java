package io.elanus.role.query.delegator;

import io.elanus.base.error.Invariant;
import io.elanus.base.time.HybridTs;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/// Everything that a read of the shard looks at: each row that was consumed is in exactly one of
/// the segments. A read pins the view; its segments stay in memory until the last pin is gone.
///
/// Thread-safe: immutable but for the count of pins.
final class DelegatorView {
  private final long version;
  private final HybridTs readableFrom;
  private final ShardSchema schema;
  private final List<ShardSegment> local;
  private final RemoteSegments remote;
  private final AtomicInteger pins = new AtomicInteger(1);
  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private final CompletableFuture<Void> allDrained;

  /// Takes hold of the local segments. `previousDrained` is what reads used until now.
  DelegatorView(
      long version,
      HybridTs readableFrom,
      ShardSchema schema,
      List<ShardSegment> local,
      RemoteSegments remote,
      CompletableFuture<Void> previousDrained) {
    this.version = version;
    this.readableFrom = readableFrom;
    this.schema = schema;
    this.local = List.copyOf(local);
    this.remote = remote;
    this.allDrained = CompletableFuture.allOf(previousDrained, drained);
    for (ShardSegment segment : local) {
      Invariant.check(segment.segment().retain(), "segment %s is freed", segment.id());
    }
  }

  long version() {
    return version;
  }

  /// Rows deleted before are missing: no read may be at an earlier moment.
  HybridTs readableFrom() {
    return readableFrom;
  }

  ShardSchema schema() {
    return schema;
  }

  List<ShardSegment> local() {
    return local;
  }

  RemoteSegments remote() {
    return remote;
  }

  /// False when the view is not current any more and nobody else uses it.
  boolean pin() {
    while (true) {
      int count = pins.get();
      if (count == 0) {
        return false;
      }
      if (pins.compareAndSet(count, count + 1)) {
        return true;
      }
    }
  }

  void unpin() {
    int remaining = pins.decrementAndGet();
    Invariant.check(remaining >= 0, "view unpinned too often");
    if (remaining == 0) {
      for (ShardSegment segment : local) {
        segment.segment().release();
      }
      drained.complete(null);
    }
  }

  /// Completes when no read uses this view or one before it.
  CompletableFuture<Void> allDrained() {
    return allDrained;
  }
}
