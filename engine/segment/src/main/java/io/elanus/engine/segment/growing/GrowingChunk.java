package io.elanus.engine.segment.growing;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.segment.memory.DefaultColumns;
import io.elanus.engine.segment.memory.GrowingColumn;
import io.elanus.engine.text.terms.TermIndex;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SegmentAllocator;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// The rows `[firstRow, firstRow + capacity)` of a growing segment. `firstRow` is a multiple of 64,
/// so chunks align with the words of a row bit set.
///
/// Thread-safe under the same conditions as [GrowingColumn].
final class GrowingChunk {
  private static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG_UNALIGNED;

  final int firstRow;
  final int capacity;
  private final SegmentAllocator arena;

  /// The field ids in ascending order, parallel to `columns`.
  private final FieldId[] ids;

  private final GrowingColumn[] columns;
  private final MemorySegment timestamps;
  private final Map<FieldId, TermIndex> terms = new ConcurrentHashMap<>();
  private final Map<FieldId, InterimIndexSlot> indexSlots = new ConcurrentHashMap<>();

  GrowingChunk(List<FieldSchema> fields, int firstRow, int capacity, SegmentAllocator arena) {
    this.arena = arena;
    this.firstRow = firstRow;
    this.capacity = capacity;
    this.ids = new FieldId[fields.size()];
    this.columns = new GrowingColumn[fields.size()];
    for (int i = 0; i < ids.length; i++) {
      ids[i] = fields.get(i).id();
      // Only the first chunk allocates vectors on demand, which keeps tiny segments small.
      columns[i] = new GrowingColumn(fields.get(i), capacity, firstRow > 0, arena);
    }
    this.timestamps = arena.allocate(8L * capacity, 64);
  }

  void append(ColumnBatch batch, List<FieldSchema> fields, Slice slice, long ts) {
    for (int i = 0; i < columns.length; i++) {
      Column source = batch.column(ids[i]);
      if (source == null) {
        Column filler = DefaultColumns.column(fields.get(i), slice.count);
        columns[i].append(filler, 0, slice.count, slice.offset);
      } else {
        columns[i].append(source, slice.from, slice.count, slice.offset);
      }
    }
    for (int i = 0; i < slice.count; i++) {
      timestamps.set(LONG, 8L * (slice.offset + i), ts);
    }
  }

  /// The rows `[from, from + count)` of a batch, to be written at `offset` within the chunk.
  record Slice(int from, int count, int offset) {}

  long tsAt(int index) {
    return timestamps.get(LONG, 8L * index);
  }

  /// Returns the index for [#column], or a negative value if the chunk lacks the field.
  int columnIndexOf(FieldId field) {
    return Arrays.binarySearch(ids, field);
  }

  GrowingColumn column(int columnIndex) {
    return columns[columnIndex];
  }

  /// Returns a zero-copy view of the first `rows` rows.
  ColumnBatch batch(int rows) {
    Map<FieldId, Column> all = new TreeMap<>();
    for (int i = 0; i < ids.length; i++) {
      all.put(ids[i], columns[i].view(rows));
    }
    return new ColumnBatch(rows, all);
  }

  /// Returns the interim index slot of a vector field. The chunk must be full.
  InterimIndexSlot indexSlot(FieldId field) {
    return indexSlots.computeIfAbsent(
        field, id -> new InterimIndexSlot(firstRow, columns[columnIndexOf(id)].view(capacity)));
  }

  long sizeBytes() {
    long total = timestamps.byteSize();
    for (InterimIndexSlot indexSlot : indexSlots.values()) {
      VectorIndex index = indexSlot.index();
      total += index == null ? 0 : index.sizeBytes();
    }
    for (GrowingColumn column : columns) {
      total += column.sizeBytes();
    }
    for (TermIndex index : terms.values()) {
      total += index.sizeBytes();
    }
    return total;
  }

  /// Returns the first `rows` rows in the form that compiled predicates read.
  ColumnSource source(int rows) {
    return new ColumnSource() {
      @Override
      public int rows() {
        return rows;
      }

      @Override
      public @Nullable Column column(FieldId id) {
        int columnIndex = columnIndexOf(id);
        return columnIndex < 0 ? null : columns[columnIndex].view(rows);
      }

      @Override
      public TermIndex terms(FieldId id) {
        return terms.computeIfAbsent(id, field -> TermIndex.allocatingFrom(arena, capacity));
      }
    };
  }
}
