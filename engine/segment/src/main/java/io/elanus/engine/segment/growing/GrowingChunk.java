package io.elanus.engine.segment.growing;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.Columns;
import io.elanus.base.column.DefaultColumns;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.json.ShreddedJson;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.segment.memory.GrowingColumn;
import io.elanus.engine.segment.memory.GrowingColumn.Capacity;
import io.elanus.engine.segment.memory.ReadEpochs;
import io.elanus.engine.segment.memory.SegmentArena;
import io.elanus.engine.segment.memory.ShreddedPaths;
import io.elanus.engine.text.fuzzy.TermDictionary;
import io.elanus.engine.text.terms.TermIndex;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The rows `[firstRow, firstRow + capacity)` of a growing segment. `firstRow` is a multiple of 64,
/// so chunks align with the words of a row bit set.
///
/// All columns lie in one block that is sized for the rows so far. Until the chunk is full, an
/// append may move them to a larger block and retire the old one.
///
/// Thread-safe: there is one writer at a time, and readers access published rows under a pin of the
/// [ReadEpochs].
final class GrowingChunk {
  private static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG_UNALIGNED;

  final int firstRow;
  final int capacity;
  private final SegmentArena arena;
  private final ReadEpochs epochs;

  /// The field ids in ascending order, parallel to `columns`.
  private final FieldId[] ids;

  private final GrowingColumn[] columns;

  /// An int64 timestamp per row, followed by the regions of the columns.
  private volatile SegmentArena.Block block = SegmentArena.Block.EMPTY;

  /// The values of [CollectionSchema#SOURCE_TIME], or null until a replicated row arrives.
  private volatile @Nullable MemorySegment sourceTimes;

  private final Map<FieldId, TermIndex> terms = new ConcurrentHashMap<>();
  private final Map<FieldId, ShreddedPaths> shreddedPaths = new ConcurrentHashMap<>();

  GrowingChunk(
      List<FieldSchema> fields, int firstRow, int capacity, SegmentArena arena, ReadEpochs epochs) {
    this.arena = arena;
    this.epochs = epochs;
    this.firstRow = firstRow;
    this.capacity = capacity;
    this.ids = new FieldId[fields.size()];
    this.columns = new GrowingColumn[fields.size()];
    for (int i = 0; i < ids.length; i++) {
      ids[i] = fields.get(i).id();
      columns[i] = new GrowingColumn(fields.get(i));
    }
  }

  /// Appends a slice of `batch`. Nothing is appended if there is no memory for it.
  ///
  /// @param previous the chunk before this one, if any, from which the size of values is estimated
  void append(
      ColumnBatch batch,
      List<FieldSchema> fields,
      Slice slice,
      long ts,
      @Nullable GrowingChunk previous) {
    Column[] sources = new Column[columns.length];
    int[] from = new int[columns.length];
    Capacity[] required = new Capacity[columns.length];
    boolean fits = true;
    for (int i = 0; i < columns.length; i++) {
      Column source = batch.column(ids[i]);
      sources[i] = source == null ? DefaultColumns.column(fields.get(i), slice.count) : source;
      from[i] = source == null ? 0 : slice.from;
      required[i] = columns[i].required(sources[i], from[i], slice.count, slice.offset);
      fits &= columns[i].hasRoomFor(required[i]);
    }
    if (!fits) {
      grow(required, slice, previous);
    }
    for (int i = 0; i < columns.length; i++) {
      columns[i].append(sources[i], from[i], slice.count, slice.offset);
    }
    MemorySegment timestamps = block.memory();
    for (int i = 0; i < slice.count; i++) {
      timestamps.set(LONG, 8L * (slice.offset + i), ts);
    }
  }

  /// Moves the columns to a block with room for the slice. Room for further rows is limited to half
  /// of those that the segment had before the batch, so a segment of one insert has none.
  private void grow(Capacity[] required, Slice slice, @Nullable GrowingChunk previous) {
    int needed = slice.offset + slice.count;
    int rowsBeforeBatch = firstRow + slice.offset - slice.from;
    int rows = Math.min(capacity, needed + rowsBeforeBatch / 2);
    int sampledRows = needed + (previous == null ? 0 : previous.capacity);
    Capacity[] planned = new Capacity[columns.length];
    long bytes = 8L * rows;
    for (int i = 0; i < columns.length; i++) {
      long sampledBytes =
          required[i].dataBytes() + (previous == null ? 0 : previous.columns[i].dataBytes());
      planned[i] = columns[i].extend(required[i], rows, Math.ceilDiv(sampledBytes, sampledRows));
      bytes += columns[i].sizeBytes(planned[i]);
    }
    SegmentArena.Block outgrown = block;
    SegmentArena.Block larger = arena.allocateBlock(bytes);
    MemorySegment.copy(outgrown.memory(), 0, larger.memory(), 0, 8L * slice.offset);
    long offset = 8L * rows;
    for (int i = 0; i < columns.length; i++) {
      columns[i].moveTo(larger.memory(), offset, planned[i], slice.offset);
      offset += columns[i].sizeBytes(planned[i]);
    }
    block = larger;
    outgrown.retire(epochs);
  }

  /// The rows `[from, from + count)` of a batch, to be written at `offset` within the chunk.
  record Slice(int from, int count, int offset) {}

  /// Stores the source time of a slice that is about to be appended.
  void setSourceTime(Slice slice, long timeMs) {
    MemorySegment times = sourceTimes;
    if (times == null) {
      times = arena.allocate(8L * capacity).fill((byte) 0);
      sourceTimes = times;
    }
    for (int i = 0; i < slice.count; i++) {
      times.set(LONG, 8L * (slice.offset + i), timeMs);
    }
  }

  /// Returns when a row was first written, on this or the primary cluster, in epoch milliseconds.
  long writtenMsAt(int index) {
    MemorySegment times = sourceTimes;
    long sourceMs = times == null ? 0 : times.get(LONG, 8L * index);
    return sourceMs == 0 ? new HybridTs(tsAt(index)).physicalMs() : sourceMs;
  }

  long tsAt(int index) {
    return block.memory().get(LONG, 8L * index);
  }

  /// Returns a copy of the timestamps of the first `rows` rows.
  long[] timestamps(int rows) {
    return block.memory().asSlice(0, 8L * rows).toArray(LONG);
  }

  /// Returns the size of the rows' memory, without indexes.
  long blockBytes() {
    return block.memory().byteSize();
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
    MemorySegment times = sourceTimes;
    if (times != null) {
      all.put(
          CollectionSchema.SOURCE_TIME.id(),
          Column.fixed(
              DataType.INT64,
              /* dim= */ 0,
              rows,
              times.asSlice(0, 8L * rows),
              /* validity= */ null));
    }
    return new ColumnBatch(rows, all);
  }

  long sizeBytes() {
    long total = blockBytes();
    for (TermIndex index : terms.values()) {
      total += index.sizeBytes();
    }
    return total;
  }

  /// Returns the first `rows` rows in the form that compiled predicates read.
  ColumnSource source(int rows) {
    return source(rows, Map.of(), _ -> null, _ -> null);
  }

  /// Like [#source(int)], with scalar `indexes` that cover exactly these rows.
  ///
  /// @param derived supplies the segment's column of a field that was added later, or null
  /// @param dictionaries implements [ColumnSource#dictionary]
  ColumnSource source(
      int rows,
      Map<FieldId, List<ScalarIndex>> indexes,
      Function<FieldId, @Nullable GrowingColumn> derived,
      Function<FieldSchema, @Nullable TermDictionary> dictionaries) {
    return new ColumnSource() {
      @Override
      public int rows() {
        return rows;
      }

      @Override
      public @Nullable Column column(FieldId id) {
        int columnIndex = columnIndexOf(id);
        if (columnIndex >= 0) {
          return columns[columnIndex].view(rows);
        }
        GrowingColumn whole = derived.apply(id);
        return whole == null
            ? null
            : Columns.slice(whole.view(firstRow + rows), firstRow, firstRow + rows);
      }

      @Override
      public List<ScalarIndex> indexes(FieldId id) {
        return indexes.getOrDefault(id, List.of());
      }

      @Override
      public @Nullable ShreddedJson shredded(
          FieldId id, List<String> path, int row, int wantedRows) {
        return shreddedPaths
            .computeIfAbsent(id, _ -> new ShreddedPaths(arena))
            .get(Objects.requireNonNull(column(id)), path, row, wantedRows);
      }

      @Override
      public @Nullable TermDictionary dictionary(FieldSchema field) {
        return dictionaries.apply(field);
      }

      @Override
      public TermIndex terms(FieldId id) {
        return terms.computeIfAbsent(id, field -> TermIndex.allocatingFrom(arena, capacity));
      }
    };
  }
}
