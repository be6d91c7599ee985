package io.elanus.role.streaming.flush;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnCodec;
import io.elanus.base.column.Columns;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.format.SegmentWriter;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SegmentAllocator;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/// Rows and their ticks, copied off the heap. Small batches are staged in encoded form and merged,
/// so the heap holds a few objects per run of rows, not per insert.
///
/// Not thread-safe.
final class OffHeapRows implements AutoCloseable {
  /// The size above which the staged batches are merged into a [Run].
  private static final int RUN_BYTES = 256 << 10;

  private static final int MIN_STAGING_BYTES = 1 << 10;
  private static final int OWN_HEAP_BYTES = 1 << 10;

  private final Arena arena;
  private final Reservation heap;
  private final List<Run> runs = new ArrayList<>();
  private MemorySegment staging = MemorySegment.NULL;
  private int stagedBytes;

  private record Batch(ColumnBatch rows, long tick) {}

  /// Consecutive batches that were merged into one, with an int64 tick per row.
  private record Run(ColumnBatch rows, MemorySegment ticks) {}

  OffHeapRows(MemoryBudget budget) {
    this.arena = budget.arena(MemoryUse.SEGMENTS, "a flush buffer");
    this.heap = budget.pool(MemoryUse.METADATA).open("a flush buffer");
    heap.force(OWN_HEAP_BYTES);
  }

  /// Appends rows. Nothing is appended if it throws, which it does when memory and disk are full.
  void add(ColumnBatch rows, HybridTs tick) {
    if (stagedBytes + rows.heapBytes() <= RUN_BYTES) {
      stage(rows, tick);
      return;
    }
    List<Batch> batches = staged();
    batches.add(new Batch(rows, tick.value()));
    for (Run run : merge(batches, arena)) {
      runs.add(run);
      heap.force(run.rows.heapBytes() - run.rows.sizeBytes());
    }
    stagedBytes = 0;
  }

  /// Appends the time tick and the encoded rows to `staging`, which grows in powers of two.
  private void stage(ColumnBatch rows, HybridTs tick) {
    ByteWriter out = new ByteWriter((int) rows.heapBytes()).i64(tick.value());
    ColumnCodec.write(rows, out);
    int needed = stagedBytes + out.size();
    if (needed > staging.byteSize()) {
      staging =
          arena
              .allocate(Math.max(MIN_STAGING_BYTES, 2L * Integer.highestOneBit(needed)))
              .copyFrom(staging);
    }
    MemorySegment.copy(out.buffer(), 0, staging, ValueLayout.JAVA_BYTE, stagedBytes, out.size());
    stagedBytes = needed;
  }

  private List<Batch> staged() {
    List<Batch> batches = new ArrayList<>();
    ByteReader in = new ByteReader(staging.asSlice(0, stagedBytes).toArray(ValueLayout.JAVA_BYTE));
    while (in.remaining() > 0) {
      int origin = in.position();
      long tick = in.i64();
      batches.add(new Batch(ColumnCodec.readBatch(in, origin), tick));
    }
    return batches;
  }

  /// Merges neighbors that have the same fields.
  private static List<Run> merge(List<Batch> batches, SegmentAllocator allocator) {
    List<Run> merged = new ArrayList<>();
    int from = 0;
    for (int to = 1; to <= batches.size(); to++) {
      if (to == batches.size()
          || !batches
              .get(to)
              .rows
              .columns()
              .keySet()
              .equals(batches.get(from).rows.columns().keySet())) {
        merged.add(concat(batches.subList(from, to), allocator));
        from = to;
      }
    }
    return merged;
  }

  private static Run concat(List<Batch> batches, SegmentAllocator allocator) {
    Map<FieldId, Column> columns = new TreeMap<>();
    for (FieldId field : batches.getFirst().rows.columns().keySet()) {
      columns.put(
          field,
          Columns.concat(
              batches.stream()
                  .map(batch -> Objects.requireNonNull(batch.rows.column(field)))
                  .toList(),
              allocator));
    }
    MemorySegment ticks =
        allocator.allocate(
            Long.BYTES * batches.stream().mapToLong(batch -> batch.rows.rows()).sum());
    int row = 0;
    for (Batch batch : batches) {
      for (int i = 0; i < batch.rows.rows(); i++) {
        ticks.setAtIndex(ValueLayout.JAVA_LONG_UNALIGNED, row++, batch.tick);
      }
    }
    return new Run(new ColumnBatch(row, columns), ticks);
  }

  /// Adds all rows, in order, to `writer`, which must finish before this is closed.
  void addTo(SegmentWriter writer) {
    List<Run> all = new ArrayList<>(runs);
    all.addAll(merge(staged(), Columns.HEAP));
    all.forEach(run -> writer.add(run.rows, run.ticks.toArray(ValueLayout.JAVA_LONG_UNALIGNED)));
  }

  @Override
  public void close() {
    arena.close();
    heap.close();
  }
}
