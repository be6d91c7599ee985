package io.elanus.engine.segment.growing;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.Columns;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.memory.GrowingColumn;
import io.elanus.engine.segment.memory.ReadEpochs;
import io.elanus.engine.segment.memory.SegmentArena;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/// Stores the rows of a growing segment in off-heap chunks. Chunk capacity doubles from 256 rows
/// until a chunk has 65,536 rows or about 4 MB, and rows never move between chunks.
///
/// Thread-safe: writers take turns, and readers access written rows under a pin of the
/// [ReadEpochs].
final class GrowingChunks {
  private static final int FIRST_CHUNK_ROWS = 256;
  private static final int MAX_CHUNK_ROWS = 1 << 16;

  /// Bounds the memory that is allocated ahead of the rows, and the cost of moving a chunk.
  private static final long TARGET_CHUNK_BYTES = 4 << 20;

  // The approximate heap overhead of a chunk with its block, and of each of its columns.
  private static final int CHUNK_HEAP_BYTES = 512;
  private static final int COLUMN_HEAP_BYTES = 96;

  private final List<FieldSchema> fields;
  private final SegmentArena arena;
  private final ReadEpochs epochs;
  private volatile GrowingChunk[] chunks = {};
  private volatile int rows;

  GrowingChunks(List<FieldSchema> fields, SegmentArena arena, ReadEpochs epochs) {
    List<FieldSchema> sorted = new ArrayList<>(fields);
    sorted.sort(Comparator.comparing(FieldSchema::id));
    this.fields = List.copyOf(sorted);
    this.arena = arena;
    this.epochs = epochs;
  }

  /// Returns the arena that lives as long as the chunks. Anything that a chunk refers to must
  /// belong to it, because chunks can outlive a [GrowingSegment].
  SegmentArena arena() {
    return arena;
  }

  /// Returns the chunks in row order. The array must not be modified.
  GrowingChunk[] all() {
    return chunks;
  }

  /// Stores `batch` as the rows from `firstRow` on, skipping those that are already written.
  synchronized void write(ColumnBatch batch, long ts, long sourceTimeMs, int firstRow) {
    int done = Math.min(batch.rows(), rows - firstRow);
    Invariant.check(
        done == 0 || (done > 0 && rowTsAt(firstRow) == ts),
        "consumers disagree about row %s of a growing segment",
        firstRow);
    while (done < batch.rows()) {
      GrowingChunk[] target = chunksForAppend(batch);
      GrowingChunk chunk = target[target.length - 1];
      int offset = firstRow + done - chunk.firstRow;
      int count = Math.min(batch.rows() - done, chunk.capacity - offset);
      GrowingChunk previous = target.length > 1 ? target[target.length - 2] : null;
      GrowingChunk.Slice slice = new GrowingChunk.Slice(done, count, offset);
      if (sourceTimeMs != 0) {
        chunk.setSourceTime(slice, sourceTimeMs);
      }
      chunk.append(batch, fields, slice, ts, previous);
      if (offset == 0) {
        arena.addHeapBytes(CHUNK_HEAP_BYTES + (long) COLUMN_HEAP_BYTES * fields.size());
      }
      done += count;
      chunks = target;
      rows = firstRow + done;
    }
  }

  long rowTsAt(int row) {
    GrowingChunk chunk = chunkOf(row);
    return chunk.tsAt(row - chunk.firstRow);
  }

  long sizeBytes() {
    long total = 0;
    for (GrowingChunk chunk : chunks) {
      total += chunk.sizeBytes();
    }
    return total;
  }

  ChunkCursor cursor(FieldId field) {
    return new ChunkCursor(field);
  }

  /// The rows of one field in a chunk, which start at segment row `firstRow`.
  ///
  /// @param isComplete whether the chunk is full, after which its memory stays in place
  record Part(GrowingColumn column, int firstRow, int rows, boolean isComplete) {
    Column view() {
      return column.view(rows);
    }
  }

  /// Returns the first `count` rows of a stored field, one part per chunk.
  List<Part> parts(FieldId field, int count) {
    List<Part> parts = new ArrayList<>();
    for (GrowingChunk chunk : chunks) {
      int visible = Math.min(chunk.capacity, count - chunk.firstRow);
      if (visible > 0) {
        GrowingColumn column = chunk.column(chunk.columnIndexOf(field));
        parts.add(new Part(column, chunk.firstRow, visible, visible == chunk.capacity));
      }
    }
    return parts;
  }

  /// Returns views of the first `count` rows, one batch per chunk.
  List<ColumnBatch> batches(int count) {
    List<ColumnBatch> batches = new ArrayList<>();
    for (GrowingChunk chunk : chunks) {
      if (chunk.firstRow < count) {
        batches.add(chunk.batch(Math.min(chunk.capacity, count - chunk.firstRow)));
      }
    }
    return batches;
  }

  /// Returns the chunks, followed by a new one for rows like those of `batch` if all are full.
  private GrowingChunk[] chunksForAppend(ColumnBatch batch) {
    GrowingChunk[] current = chunks;
    long rowBytes = 0;
    if (current.length > 0) {
      GrowingChunk last = current[current.length - 1];
      if (rows < last.firstRow + last.capacity) {
        return current;
      }
      rowBytes = last.blockBytes() / last.capacity;
    }
    long batchBytes = 0;
    for (Column column : batch.columns().values()) {
      batchBytes += Columns.dataBytes(column, 0, column.rows());
    }
    rowBytes = Math.max(rowBytes, Long.BYTES + batchBytes / batch.rows());
    // A new chunk is as large as all earlier ones together, within the limits.
    long limit = Math.min(Math.max(rows, FIRST_CHUNK_ROWS), TARGET_CHUNK_BYTES / rowBytes);
    int capacity = Integer.highestOneBit(Math.clamp(limit, Long.SIZE, MAX_CHUNK_ROWS));
    GrowingChunk[] extended = Arrays.copyOf(current, current.length + 1);
    extended[current.length] = new GrowingChunk(fields, rows, capacity, arena, epochs);
    return extended;
  }

  GrowingChunk chunkOf(int row) {
    GrowingChunk[] current = chunks;
    int low = 0;
    int high = current.length - 1;
    while (low < high) {
      int middle = (low + high + 1) >>> 1;
      if (current[middle].firstRow <= row) {
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    return current[low];
  }

  /// Returns how many of the first `count` rows have a timestamp of at most `ts`. Timestamps never
  /// decrease, so these rows form a prefix.
  int countUpTo(int count, long ts) {
    return prefixLength(count, row -> Long.compareUnsigned(rowTsAt(row), ts) <= 0);
  }

  /// Like [#countUpTo], for the rows that were first written by `timeMs`.
  int countWrittenBy(int count, long timeMs) {
    return prefixLength(
        count,
        row -> {
          GrowingChunk chunk = chunkOf(row);
          return chunk.writtenMsAt(row - chunk.firstRow) <= timeMs;
        });
  }

  private static int prefixLength(int count, IntPredicate isInPrefix) {
    if (count == 0 || isInPrefix.test(count - 1)) {
      return count;
    }
    int low = 0;
    int high = count - 1;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (isInPrefix.test(middle)) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  /// Reads one field by row number and caches the most recently used chunk.
  ///
  /// Not thread-safe.
  final class ChunkCursor implements Segment.FieldReader {
    private final FieldId field;
    private @Nullable GrowingChunk chunk;
    private @Nullable Column column;
    private int index;

    ChunkCursor(FieldId field) {
      this.field = field;
    }

    /// Returns the chunk's column that contains `row`; [#index] is then the row's offset in it.
    Column columnAt(int row) {
      GrowingChunk current = chunk;
      Column cached = column;
      if (current == null
          || cached == null
          || row < current.firstRow
          || row - current.firstRow >= cached.rows()) {
        current = chunkOf(row);
        cached =
            current
                .column(current.columnIndexOf(field))
                .view(Math.min(current.capacity, rows - current.firstRow));
        chunk = current;
        column = cached;
      }
      index = row - current.firstRow;
      return cached;
    }

    @Override
    public void copy(int row, ColumnBuilder to) {
      to.addFrom(columnAt(row), index);
    }

    @Override
    public int dataBytes(int row) {
      return columnAt(row).dataBytesAt(index);
    }

    int index() {
      return index;
    }
  }
}
