package io.elanus.base.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.Columns;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Applies a [Reduction] to rows, or merges its partial results. Input is processed in blocks, one
/// column at a time. Memory is reserved in the current [WorkScope], which can also cancel the work.
///
/// Not thread-safe.
public abstract sealed class Reducer permits TopRows, GroupTable {
  /// A block is shortened until the strings or arrays of each column take at most this many bytes.
  private static final int BLOCK_STRING_BYTES = 128 << 10;

  private final Reduction reduction;
  private final List<Reduction.Input> columnInputs = new ArrayList<>();

  /// The values of each of `columnInputs`, or of each column of a partial result. The keys come
  /// first. Measures of the same input share its values.
  private final List<Values> inputs = new ArrayList<>();

  /// The index in `inputs` of the key that is unnested, or -1.
  private final int arrayInput;

  private final @Nullable Elements elements;

  /// The selected rows of the current block, relative to the first.
  private final int[] rows = new int[Values.BLOCK_ROWS];

  /// The input of each column of the result.
  final Values[] sources;

  /// Creates a reducer of rows or, with `merges`, of partial results.
  Reducer(Reduction reduction, boolean merges) {
    this.reduction = reduction;
    List<Reduction.Input> all = reduction.inputs();
    List<Reduction.Key> keys = reduction.keys();
    this.sources = new Values[all.size()];
    this.arrayInput =
        merges
            ? -1
            : IntStream.range(0, keys.size())
                .filter(k -> keys.get(k).unnests())
                .findFirst()
                .orElse(-1);
    Map<Reduction.Input, Values> shared = new HashMap<>();
    for (int c = 0; c < sources.length; c++) {
      Reduction.Input input = all.get(c);
      if (c < keys.size()) {
        sources[c] = keyValues(keys.get(c), merges);
      } else if (merges) {
        sources[c] = new Values(Accumulator.typeOf(reduction.measures().get(c - keys.size())));
      } else if (shared.containsKey(input)) {
        sources[c] = shared.get(input);
        continue;
      } else {
        sources[c] = new Values(input.type());
        shared.put(input, sources[c]);
      }
      columnInputs.add(input);
      inputs.add(sources[c]);
    }
    this.elements = arrayInput < 0 ? null : new Elements(sources[arrayInput]);
  }

  private static Values keyValues(Reduction.Key key, boolean merges) {
    DataType type = key.valueType();
    return merges && key.hasBuckets()
        ? new Values(Buckets.typeOf(type))
        : new Values(type, key.bucketWidth());
  }

  /// Returns a reducer to which rows can be [added][#add].
  public static Reducer of(Reduction reduction) {
    return create(reduction, /* merges= */ false);
  }

  private static Reducer create(Reduction reduction, boolean merges) {
    return reduction.sortsRows()
        ? new TopRows(reduction, merges)
        : new GroupTable(reduction, merges);
  }

  /// Merges the [results][#result] of disjoint sets of rows.
  ///
  /// @throws io.elanus.base.error.DbException PARAMETER_INVALID if there are too many groups
  public static List<Column> merge(Reduction reduction, List<List<Column>> partials) {
    if (partials.size() == 1) {
      return partials.getFirst();
    }
    Reducer reducer = create(reduction, /* merges= */ true);
    for (List<Column> partial : partials) {
      List<List<Column>> chunks = partial.stream().map(List::of).toList();
      reducer.addRange(chunks, /* selected= */ null, 0, partial.getFirst().rows());
    }
    return reducer.result();
  }

  /// Adds some of the rows `[0, bound)`.
  ///
  /// @param columns returns the values of an input, in consecutive chunks
  /// @param selected a bit for each row, or null to add all
  /// @throws io.elanus.base.error.DbException PARAMETER_INVALID if there are too many groups
  public final void add(
      Function<Reduction.Input, List<Column>> columns, long @Nullable [] selected, int bound) {
    List<List<Column>> chunks = columnInputs.stream().map(columns).toList();
    // If the rows are in the opposite of the requested order, each would displace an earlier one.
    // Starting with the last ones prevents that.
    int tail = reduction.sortsRows() ? Math.max(0, bound - 2 * reduction.limit() - 256) : 0;
    addRange(chunks, selected, tail, bound);
    addRange(chunks, selected, 0, tail);
  }

  private void addRange(List<List<Column>> chunks, long @Nullable [] selected, int from, int to) {
    int[] chunk = new int[inputs.size()];
    int[] chunkStart = new int[inputs.size()];
    Column[] columns = new Column[inputs.size()];
    int[] first = new int[inputs.size()];
    int start = nextSelected(selected, from, to);
    while (start < to) {
      WorkScope.checkCancelled();
      int length = Math.min(Values.BLOCK_ROWS, to - start);
      for (int c = 0; c < chunk.length; c++) {
        while (start - chunkStart[c] >= chunks.get(c).get(chunk[c]).rows()) {
          chunkStart[c] += chunks.get(c).get(chunk[c]++).rows();
        }
        columns[c] = chunks.get(c).get(chunk[c]);
        first[c] = start - chunkStart[c];
        length = fit(columns[c], first[c], length);
      }
      int size = listRows(selected, start, length);
      if (elements == null) {
        moveTo(/* fromInput= */ 0, columns, first, rows, size);
        addBlock(size);
      } else {
        elements.moveTo(columns[arrayInput], first[arrayInput], rows, size);
        addElements(elements, columns, first);
      }
      start = nextSelected(selected, start + length, to);
    }
  }

  /// Adds a copy of each row for each group that its elements lead to.
  private void addElements(Elements from, Column[] columns, int[] first) {
    GroupTable table = (GroupTable) this;
    for (int count; (count = from.next()) > 0; ) {
      WorkScope.checkCancelled();
      moveTo(/* fromInput= */ 0, columns, first, from.owners, count);
      int distinct = table.findDistinctGroups(from, count);
      if (distinct > 0) {
        moveTo(reduction.keys().size(), columns, first, from.owners, distinct);
        table.accumulate(distinct);
      }
    }
  }

  private void moveTo(int fromInput, Column[] columns, int[] first, int[] newRows, int size) {
    for (int c = fromInput; c < columns.length; c++) {
      if (c != arrayInput) {
        inputs.get(c).moveTo(columns[c], first[c], newRows, size);
      }
    }
  }

  /// Returns how many of the `wanted` rows from `first` on can form a block.
  private static int fit(Column column, int first, int wanted) {
    int length = Math.min(wanted, column.rows() - first);
    while (length > 1
        && (column.type() == DataType.VARCHAR || column.type() == DataType.ARRAY)
        && Columns.dataBytes(column, first, first + length) > BLOCK_STRING_BYTES) {
      length /= 2;
    }
    return length;
  }

  private static int nextSelected(long @Nullable [] selected, int from, int to) {
    int row = from;
    while (selected != null && row < to) {
      long bits = selected[row >> 6] >>> row;
      if (bits != 0) {
        return row + Long.numberOfTrailingZeros(bits);
      }
      row = (row | 63) + 1;
    }
    return row;
  }

  /// Fills `rows` from a block, and returns their number.
  private int listRows(long @Nullable [] selected, int start, int length) {
    int[] out = rows;
    int size = 0;
    for (int at = 0; at < length; ) {
      int row = start + at;
      int count = Math.min(Long.SIZE - (row & 63), length - at);
      long mask = -1L >>> -count;
      long bits = selected == null ? mask : (selected[row >> 6] >>> row) & mask;
      for (int end = size + Long.bitCount(bits); size < end; bits &= bits - 1) {
        out[size++] = at + Long.numberOfTrailingZeros(bits);
      }
      at += count;
    }
    return size;
  }

  /// Consumes the first `size` values of [#sources].
  abstract void addBlock(int size);

  /// Returns the rows in order, or the groups in any order. Without keys there is exactly one
  /// group. The reducer must not be used afterwards.
  public abstract List<Column> result();
}
