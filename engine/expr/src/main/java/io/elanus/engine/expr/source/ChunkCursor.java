package io.elanus.engine.expr.source;

import static io.elanus.base.bytes.LittleEndian.DOUBLE;
import static io.elanus.base.bytes.LittleEndian.FLOAT;
import static io.elanus.base.bytes.LittleEndian.INT;
import static io.elanus.base.bytes.LittleEndian.LONG;
import static io.elanus.base.bytes.LittleEndian.SHORT;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.Columns;
import io.elanus.base.column.DefaultColumns;
import io.elanus.base.error.Invariant;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.trace.FilterProfile;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.json.ShreddedJson;
import io.elanus.engine.expr.tree.Condition;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.TextValues;
import io.elanus.engine.text.fuzzy.TermDictionary;
import io.elanus.engine.text.terms.TermIndex;
import io.elanus.engine.text.terms.TermQuery;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Reads the columns of a [ColumnSource] one chunk at a time and owns the scratch memory of one
/// evaluation. A column is addressed by its slot, the index of its field in the constructor's list.
///
/// Values are copied into arrays, because loops over arrays stay fast for any mix of heap, native
/// and mapped columns. The arrays are reused and are valid until the next read of the same type.
///
/// Not thread-safe.
public final class ChunkCursor {
  /// The maximum number of rows that are evaluated at a time.
  public static final int CHUNK_ROWS = 4096;

  static final int CHUNK_WORDS = CHUNK_ROWS / 64;

  private static final String SCAN = "scan";
  private static final String SHREDDED = "shredded JSON";

  /// By method, the bytes touched since the last [#report]. Null unless the request is explained.
  private final @Nullable Map<String, Long> touched =
      FilterProfile.current() == null ? null : new TreeMap<>();

  /// The rows that shredded JSON has decided since the last [#report].
  private long shreddedRows;

  private final ColumnSource source;
  private final Cancellation cancellation = WorkScope.cancellation();
  private final List<FieldSchema> fields;

  /// By slot, the columns that have been used.
  private final @Nullable Column[] columns;

  /// By slot, whether the source lacks the field, so the column is one chunk of default values.
  private final boolean[] usesDefault;

  private final @Nullable VariableWidthReader[] readers;
  private final IdentityHashMap<Object, Object> states = new IdentityHashMap<>(4);
  private final ArrayDeque<long[]> free = new ArrayDeque<>();
  private final byte[] validityBytes = new byte[CHUNK_ROWS / 8];
  private byte @Nullable [] flags;
  private byte @Nullable [] bytes;
  private short @Nullable [] shorts;
  private int @Nullable [] ints;
  private long @Nullable [] longs;
  private long @Nullable [] otherLongs;
  private float @Nullable [] floats;
  private double @Nullable [] doubles;
  private double @Nullable [] otherDoubles;
  private int from;
  private int rows;

  public ChunkCursor(ColumnSource source, List<FieldSchema> fields) {
    this.source = source;
    this.fields = fields;
    int n = fields.size();
    columns = new Column[n];
    usesDefault = new boolean[n];
    readers = new VariableWidthReader[n];
  }

  private Column column(int slot) {
    Column column = columns[slot];
    if (column == null) {
      FieldSchema field = fields.get(slot);
      column = source.column(field.id());
      if (column == null) {
        column = DefaultColumns.column(field, CHUNK_ROWS);
        usesDefault[slot] = true;
      }
      Invariant.check(
          column.type() == field.type(),
          "field %s is %s, its column %s",
          field.id(),
          field.type(),
          column.type());
      columns[slot] = column;
    }
    return column;
  }

  private boolean usesDefault(int slot) {
    Column _ = column(slot);
    return usesDefault[slot];
  }

  /// Returns what the immutable `node` keeps between the chunks of this evaluation.
  @SuppressWarnings("unchecked") // A node always supplies the same type.
  public <T> T stateOf(Object node, Supplier<T> initial) {
    return (T) states.computeIfAbsent(node, _ -> initial.get());
  }

  /// Positions the cursor and checks for cancellation.
  ///
  /// @param newFrom the first row, a multiple of 64
  /// @param newRows the row count, at most [#CHUNK_ROWS]
  public void moveTo(int newFrom, int newRows) {
    checkCancelled();
    from = newFrom;
    rows = newRows;
    invalidateReaders();
  }

  private void invalidateReaders() {
    for (VariableWidthReader reader : readers) {
      if (reader != null) {
        reader.invalidate();
      }
    }
  }

  /// Tells `explain` that the condition being evaluated has read `bytes` by `method`. The methods
  /// of this class that read values do so themselves.
  public void touch(String method, long bytes) {
    if (touched != null) {
      touched.merge(method, bytes, Long::sum);
    }
  }

  /// Tells `explain` that `bytes` of subcolumns have decided `decidedRows`, which other methods
  /// therefore do not count.
  public void touchShredded(int decidedRows, long bytes) {
    shreddedRows += decidedRows;
    touch(SHREDDED, bytes);
  }

  /// Reports what was touched since the last call as the work of `condition` on the rows of `mask`.
  public void report(Condition condition, long[] mask) {
    if (touched != null) {
      long count = Arrays.stream(mask, 0, words()).map(Long::bitCount).sum();
      if (touched.isEmpty()) {
        touch(SCAN, 0);
      }
      touched.forEach((method, size) ->
          condition.report(
              method, method.equals(SHREDDED) ? shreddedRows : count - shreddedRows, size));
      shreddedRows = 0;
      touched.clear();
      invalidateReaders(); // The next condition must load, and thus count, its own bytes.
    }
  }

  /// Throws if the read has been cancelled.
  public void checkCancelled() {
    cancellation.check();
  }

  /// Returns the number of rows in the current chunk.
  public int rows() {
    return rows;
  }

  /// Returns the number of 64-bit words in a bit set of the current chunk.
  public int words() {
    return (rows + 63) >>> 6;
  }

  /// Returns a chunk-sized scratch bit set with undefined content.
  public long[] borrowBitSet() {
    long[] bits = free.poll();
    return bits == null ? new long[CHUNK_WORDS] : bits;
  }

  /// Returns a bit set obtained from [#borrowBitSet] to the pool.
  public void recycle(long[] bits) {
    free.push(bits);
  }

  /// Returns a scratch array with a byte for each row of a chunk. Its users store only 0 and 1.
  public byte[] flags() {
    byte[] buffer = flags == null ? new byte[CHUNK_ROWS] : flags;
    flags = buffer;
    return buffer;
  }

  public DataType type(int slot) {
    return column(slot).type();
  }

  /// Returns the chunk's first row in a column. A default column holds one chunk, which is always
  /// read from 0.
  private int start(int slot) {
    return usesDefault(slot) ? 0 : from;
  }

  /// Copies the validity bitmap of the chunk to `out`. A set bit means not null.
  ///
  /// @return false, leaving `out` unchanged, if the column has no nulls
  public boolean copyValidity(int slot, long[] out) {
    MemorySegment validity = column(slot).validity();
    if (validity == null) {
      return false;
    }
    int first = start(slot) >>> 3;
    int count = (rows + 7) >>> 3;
    MemorySegment.copy(validity, ValueLayout.JAVA_BYTE, first, validityBytes, 0, count);
    for (int w = 0; w < words(); w++) {
      long word = 0;
      for (int b = 0; b < 8 && 8 * w + b < count; b++) {
        word |= (validityBytes[8 * w + b] & 0xffL) << (8 * b);
      }
      out[w] = word;
    }
    return true;
  }

  /// Returns `length` bytes of a variable-width column, starting at the chunk's first value.
  public MemorySegment dataOf(int slot, int length) {
    touch(SCAN, length);
    return column(slot).data(column(slot).offsetAt(start(slot)), length);
  }

  /// Returns the chunk's values in a fixed-width column.
  private MemorySegment values(int slot, long widthBytes) {
    touch(SCAN, widthBytes * rows);
    return column(slot).data(widthBytes * start(slot), widthBytes * rows);
  }

  /// Returns the values of an INT8 or BOOL column.
  public byte[] bytes(int slot) {
    byte[] buffer = bytes == null ? new byte[CHUNK_ROWS] : bytes;
    bytes = buffer;
    MemorySegment.copy(values(slot, 1), ValueLayout.JAVA_BYTE, 0, buffer, 0, rows);
    return buffer;
  }

  /// Returns the values of an INT16 column.
  private short[] shorts(int slot) {
    short[] buffer = shorts == null ? new short[CHUNK_ROWS] : shorts;
    shorts = buffer;
    MemorySegment.copy(values(slot, 2), SHORT, 0, buffer, 0, rows);
    return buffer;
  }

  /// Returns the values of an INT32 column, or the bits of a FLOAT column.
  private int[] ints(int slot) {
    int[] buffer = ints == null ? new int[CHUNK_ROWS] : ints;
    ints = buffer;
    MemorySegment.copy(values(slot, 4), INT, 0, buffer, 0, rows);
    return buffer;
  }

  /// Returns the values of a FLOAT column.
  private float[] floats(int slot) {
    float[] buffer = floats == null ? new float[CHUNK_ROWS] : floats;
    floats = buffer;
    MemorySegment.copy(values(slot, 4), FLOAT, 0, buffer, 0, rows);
    return buffer;
  }

  /// Returns the values of an integer-backed or BOOL column, or the bits of a FLOAT or DOUBLE
  /// column, sign-extended to 64 bits.
  public long[] longs(int slot) {
    longs = wideLongs(slot, longs);
    return longs;
  }

  /// Like [#longs], but uses a second buffer so that two columns can be compared.
  public long[] otherLongs(int slot) {
    otherLongs = wideLongs(slot, otherLongs);
    return otherLongs;
  }

  private long[] wideLongs(int slot, long @Nullable [] reuse) {
    long[] buffer = reuse == null ? new long[CHUNK_ROWS] : reuse;
    switch (type(slot).physicalType()) {
      case INT32, FLOAT32 -> {
        int[] values = ints(slot);
        for (int i = 0; i < rows; i++) {
          buffer[i] = values[i];
        }
      }
      case INT16 -> {
        short[] values = shorts(slot);
        for (int i = 0; i < rows; i++) {
          buffer[i] = values[i];
        }
      }
      case INT8, BOOLEAN -> {
        byte[] values = bytes(slot);
        for (int i = 0; i < rows; i++) {
          buffer[i] = values[i];
        }
      }
      default -> MemorySegment.copy(values(slot, 8), LONG, 0, buffer, 0, rows);
    }
    return buffer;
  }

  /// Returns the values of a FLOAT or DOUBLE column as doubles.
  public double[] doubles(int slot) {
    doubles = wideDoubles(slot, doubles);
    return doubles;
  }

  /// Like [#doubles], but uses a second buffer so that two columns can be compared.
  public double[] otherDoubles(int slot) {
    otherDoubles = wideDoubles(slot, otherDoubles);
    return otherDoubles;
  }

  private double[] wideDoubles(int slot, double @Nullable [] reuse) {
    double[] buffer = reuse == null ? new double[CHUNK_ROWS] : reuse;
    if (type(slot) == DataType.FLOAT) {
      float[] values = floats(slot);
      for (int i = 0; i < rows; i++) {
        buffer[i] = values[i];
      }
    } else {
      MemorySegment.copy(values(slot, 8), DOUBLE, 0, buffer, 0, rows);
    }
    return buffer;
  }

  /// Writes the rows that match `query` to `out`, using the source's term index if it has one. Bits
  /// outside `mask` are undefined.
  public void matchTerms(int slot, TermQuery query, Analyzer analyzer, long[] mask, long[] out) {
    TermIndex terms =
        usesDefault(slot) || from % TermIndex.BLOCK_ROWS != 0
            ? null
            : source.terms(fields.get(slot).id());
    if (terms == null) {
      touch(SCAN, Columns.dataBytes(column(slot), start(slot), start(slot) + rows));
      TermIndex.matchUnindexed(query, column(slot), start(slot), rows, analyzer, mask, out);
    } else {
      touch("term index", terms.match(query, column(slot), from, rows, analyzer, out));
    }
  }

  /// Like [#matchTerms], for the query that `expand` derives from a dictionary of the field. It is
  /// called once per evaluation, or for each chunk if the source has no dictionary.
  public void matchExpandedTerms(
      int slot,
      Function<TermDictionary, TermQuery> expand,
      Analyzer analyzer,
      long[] mask,
      long[] out) {
    TermDictionary shared = usesDefault(slot) ? null : source.dictionary(fields.get(slot));
    if (shared != null) {
      matchTerms(slot, stateOf(expand, () -> expand.apply(shared)), analyzer, mask, out);
      return;
    }
    try (var _ = WorkScope.temporary()) {
      TermDictionary own = TermDictionary.onHeap();
      own.addRows(
          rows,
          (row, tokens) -> {
            if ((mask[row >> 6] >>> row & 1) != 0) {
              analyzer.tokenizeStored(TextValues.read(column(slot), start(slot) + row), tokens);
            }
          });
      matchTerms(slot, expand.apply(own), analyzer, mask, out);
    }
  }

  /// Returns the chunk's first row in the source.
  public int firstRow() {
    return from;
  }

  /// Returns [ColumnSource#shredded] for the current chunk.
  public @Nullable ShreddedJson shredded(int slot, List<String> path, int wantedRows) {
    return usesDefault(slot)
        ? null
        : source.shredded(fields.get(slot).id(), path, from, wantedRows);
  }

  /// Returns a reader for a variable-width column, positioned on the current chunk.
  public VariableWidthReader reader(int slot) {
    VariableWidthReader reader = readers[slot];
    if (reader == null) {
      String method = type(slot) == DataType.JSON ? "JSON documents" : SCAN;
      reader = new VariableWidthReader(column(slot), size -> touch(method, size));
      readers[slot] = reader;
    }
    reader.position(start(slot), rows);
    return reader;
  }
}
