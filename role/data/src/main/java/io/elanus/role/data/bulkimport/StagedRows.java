package io.elanus.role.data.bulkimport;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.Columns;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.RowPartitioner;
import io.elanus.engine.segment.PrimaryKeySorter;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Buffers rows off the heap until their segments are written. Batches are kept intact, and the
/// rows of each group (shard and partition) form a linked list, so heap use is not proportional to
/// batches times groups.
///
/// Not thread-safe.
final class StagedRows implements AutoCloseable {
  /// The reference that ends a list.
  private static final long END = -1;

  /// Rows are gathered into chunks of about this size.
  private static final int CHUNK_BYTES = 512 << 10;

  /// For each row, `next` refers to the following row of its group: batch index and row index in
  /// the two halves of a long.
  private record Batch(ColumnBatch rows, MemorySegment next) {}

  private final Workspace workspace;
  private final List<Batch> batches = new ArrayList<>();

  /// A reference (see [Batch]) to the oldest row of each group, or [#END] if the group is empty.
  private final long[] heads;

  /// A reference to the newest row of each non-empty group.
  private final long[] tails;

  private long sizeBytes;
  private long heapBytes;

  StagedRows(Workspace task, int groups) {
    this.workspace = task.phase();
    // A head and a tail per group.
    workspace.reserveHeap(2L * Long.BYTES * groups);
    this.heads = new long[groups];
    this.tails = new long[groups];
    Arrays.fill(heads, END);
  }

  /// Copies `rows` into memory of `owner`.
  static ColumnBatch copy(ColumnBatch rows, Workspace owner) {
    owner.reserveHeap(overheadBytes(rows));
    Map<FieldId, Column> columns = new TreeMap<>();
    rows.columns()
        .forEach((id, column) -> columns.put(id, Columns.concat(List.of(column), owner.arena())));
    return new ColumnBatch(rows.rows(), columns);
  }

  /// Returns the heap that an off-heap copy of `rows` occupies.
  static long overheadBytes(ColumnBatch rows) {
    return 2L * Columns.OVERHEAD_BYTES * rows.columns().size();
  }

  /// Copies a batch off the heap and appends row `i` to the group `groups[i]`.
  void add(ColumnBatch rows, int[] groups) {
    MemorySegment next = workspace.allocate((long) Long.BYTES * rows.rows());
    long first = (long) batches.size() << Integer.SIZE;
    batches.add(new Batch(copy(rows, workspace), next));
    for (int row = 0; row < groups.length; row++) {
      append(groups[row], first + row);
    }
    sizeBytes += rows.sizeBytes();
    heapBytes += overheadBytes(rows);
  }

  /// Removes every row whose `key` occurs again in a later row of any group.
  void removeRepeats(FieldSchema key) {
    if (batches.isEmpty()) {
      return;
    }
    int[] firstRows = new int[batches.size() + 1];
    List<Column> columns = new ArrayList<>();
    for (Batch batch : batches) {
      firstRows[columns.size() + 1] = firstRows[columns.size()] + batch.rows().rows();
      columns.add(RowPartitioner.column(batch.rows(), key));
    }
    BitSet repeats = new BitSet();
    try (Workspace phase = workspace.phase()) {
      phase.reserveHeap(columns.stream().mapToLong(StagedRows::sortBytes).sum());
      PrimaryKeys keys = PrimaryKeys.ofColumn(Columns.concat(columns, phase.arena()));
      int[] order = PrimaryKeySorter.sortedIndexes(keys);
      for (int i = 1; i < order.length; i++) {
        repeats.set(order[i - 1], PrimaryKeys.compare(keys, order[i - 1], keys, order[i]) == 0);
      }
    }
    for (int group = 0; group < heads.length && !repeats.isEmpty(); group++) {
      long next = heads[group];
      heads[group] = END;
      while (next != END) {
        long row = next;
        next = link(row).get(ValueLayout.JAVA_LONG, 0);
        if (!repeats.get(firstRows[(int) (row >>> Integer.SIZE)] + (int) row)) {
          append(group, row);
        }
      }
    }
  }

  /// Returns the heap that [#removeRepeats] needs for a column of keys, which it copies to sort.
  static long sortBytes(Column keys) {
    return keys.offsets() == null ? 4 * keys.sizeBytes() : 3 * keys.sizeBytes() + 72L * keys.rows();
  }

  private void append(int group, long row) {
    if (heads[group] == END) {
      heads[group] = row;
    } else {
      link(tails[group]).set(ValueLayout.JAVA_LONG, 0, row);
    }
    tails[group] = row;
    link(row).set(ValueLayout.JAVA_LONG, 0, END);
  }

  /// Returns the memory that refers to the row after that of `reference`.
  private MemorySegment link(long reference) {
    int row = (int) reference;
    return batch(reference).next().asSlice((long) Long.BYTES * row, Long.BYTES);
  }

  private Batch batch(long reference) {
    return batches.get((int) (reference >>> Integer.SIZE));
  }

  long sizeBytes() {
    return sizeBytes;
  }

  long heapBytes() {
    return heapBytes;
  }

  boolean hasRows(int group) {
    return heads[group] != END;
  }

  /// Removes the oldest rows of a non-empty group and returns them on the heap. Takes at least one
  /// row, and stops on reaching `maxBytes` or [#CHUNK_BYTES].
  ColumnBatch poll(int group, long maxBytes) {
    Map<FieldId, ColumnBuilder> builders = new TreeMap<>();
    int rows = 0;
    long bytes;
    do {
      Batch batch = batch(heads[group]);
      int row = (int) heads[group];
      bytes = 0;
      for (Map.Entry<FieldId, Column> entry : batch.rows().columns().entrySet()) {
        Column column = entry.getValue();
        ColumnBuilder builder =
            builders.computeIfAbsent(
                entry.getKey(),
                _ -> new ColumnBuilder(column.type(), column.dim(), /* expectedRows= */ 1));
        builder.addFrom(column, row);
        bytes += builder.sizeBytes();
      }
      heads[group] = batch.next().getAtIndex(ValueLayout.JAVA_LONG, row);
      rows++;
    } while (hasRows(group) && bytes < Math.min(maxBytes, CHUNK_BYTES));
    Map<FieldId, Column> columns = new TreeMap<>();
    builders.forEach((id, builder) -> columns.put(id, builder.build()));
    return new ColumnBatch(rows, columns);
  }

  @Override
  public void close() {
    workspace.close();
  }
}
