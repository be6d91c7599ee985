package io.elanus.role.query.delegator;

import io.elanus.base.error.Invariant;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/// The snapshot that a read runs on: the sealed segments of the coordinator's query view, plus the
/// delegator's growing segments and schema. Each row is in exactly one segment. Reads pin the view,
/// and its segments stay loaded until the last pin is released.
///
/// Thread-safe. Only the pin count is mutable.
final class ShardReadView {
  private final long version;
  private final HybridTs readableFrom;
  private final ShardSchema schema;
  private final List<ShardSegment> local;
  private final RemoteSegments remote;
  private final Map<SegmentId, PartitionId> partitions;
  private final AtomicInteger pins = new AtomicInteger(1);
  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private final CompletableFuture<Void> allDrained;

  /// Retains the local segments. The view starts with one pin, owned by the delegator.
  ///
  /// @param previousDrained completes when all earlier views are unpinned
  ShardReadView(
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
    this.partitions = new HashMap<>(remote.partitions());
    for (ShardSegment segment : local) {
      partitions.put(segment.id(), segment.partition());
      Invariant.check(segment.segment().retain(), "segment %s is freed", segment.id());
    }
  }

  long version() {
    return version;
  }

  /// Returns the oldest readable timestamp. Rows deleted before it may have been compacted away.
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

  PartitionId partitionOf(SegmentId segment) {
    return Objects.requireNonNull(partitions.get(segment));
  }

  /// Adds a pin. Returns false if the view has already been replaced and drained.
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

  /// Returns a future that completes when this view and all earlier ones are unpinned.
  CompletableFuture<Void> allDrained() {
    return allDrained;
  }
}
