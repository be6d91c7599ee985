package io.elanus.engine.segment.growing;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.memory.SegmentArena;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Stores the rows of a growing segment in off-heap chunks. Chunk capacity doubles from 256 to
/// 65,536 rows, and rows never move between chunks.
///
/// Thread-safe: there is one writer at a time, and readers access published rows only.
final class GrowingChunks {
  private static final int FIRST_CHUNK_ROWS = 256;
  private static final int MAX_CHUNK_ROWS = 1 << 16;

  private final List<FieldSchema> fields;
  private final SegmentArena arena;
  private volatile GrowingChunk[] chunks = {};
  private volatile int rows;

  GrowingChunks(List<FieldSchema> fields, SegmentArena arena) {
    List<FieldSchema> sorted = new ArrayList<>(fields);
    sorted.sort(Comparator.comparing(FieldSchema::id));
    this.fields = List.copyOf(sorted);
    this.arena = arena;
  }

  /// Returns the number of published rows.
  int rows() {
    return rows;
  }

  /// Returns the chunks in row order. The array must not be modified.
  GrowingChunk[] all() {
    return chunks;
  }

  /// Copies `batch` after the published rows. Readers do not see it until [#publish] is called.
  void write(ColumnBatch batch, long ts) {
    int first = rows;
    int done = 0;
    while (done < batch.rows()) {
      GrowingChunk chunk = chunkForAppend(first + done);
      int offset = first + done - chunk.firstRow;
      int count = Math.min(batch.rows() - done, chunk.capacity - offset);
      chunk.append(batch, fields, new GrowingChunk.Slice(done, count, offset), ts);
      done += count;
    }
  }

  /// Makes the first `rowCount` rows visible to readers.
  void publish(int rowCount) {
    rows = rowCount;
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

  /// Returns views of the published rows, one batch per chunk.
  List<ColumnBatch> batches() {
    List<ColumnBatch> batches = new ArrayList<>();
    int published = rows;
    for (GrowingChunk chunk : chunks) {
      batches.add(chunk.batch(Math.min(chunk.capacity, published - chunk.firstRow)));
    }
    return batches;
  }

  private GrowingChunk chunkForAppend(int row) {
    GrowingChunk[] current = chunks;
    if (current.length > 0) {
      GrowingChunk last = current[current.length - 1];
      if (row < last.firstRow + last.capacity) {
        return last;
      }
    }
    // A new chunk is as large as all earlier ones together, within the limits.
    int capacity = Math.clamp(row, FIRST_CHUNK_ROWS, MAX_CHUNK_ROWS);
    GrowingChunk next = new GrowingChunk(fields, row, capacity, arena);
    arena.addColumns(fields.size());
    GrowingChunk[] extended = Arrays.copyOf(current, current.length + 1);
    extended[current.length] = next;
    chunks = extended;
    return next;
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
    if (count == 0 || Long.compareUnsigned(rowTsAt(count - 1), ts) <= 0) {
      return count;
    }
    int low = 0;
    int high = count - 1;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (Long.compareUnsigned(rowTsAt(middle), ts) <= 0) {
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
