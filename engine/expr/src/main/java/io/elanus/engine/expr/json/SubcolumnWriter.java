package io.elanus.engine.expr.json;

import static io.elanus.engine.expr.json.Subcolumn.KINDS;
import static io.elanus.engine.expr.json.Subcolumn.STRING;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.work.WorkScope;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;

/// Collects the values of one path in one block, and encodes them as a [Subcolumn]. Reserves its
/// memory in the current [WorkScope].
///
/// Not thread-safe.
final class SubcolumnWriter {
  /// A value in the arrays, and its share of the output.
  private static final int VALUE_BYTES = 24;

  /// A distinct string with its array and its entries, excluding the characters.
  private static final int STRING_BYTES = 176;

  // Bound the prefix of truncated strings.
  private static final int MIN_PREFIX_BYTES = 12;
  private static final int MAX_PREFIX_BYTES = 48;

  private final Map<String, Text> texts = new HashMap<>();
  private short[] rows = {};
  private byte[] kinds = {};

  /// For a string, its [Text#id].
  private long[] values = {};

  private int count;
  private long stringBytes;

  private record Text(int id, byte[] utf8, int hash, Subcolumn.@Nullable Literal literal) {}

  /// Returns the UTF-8 of `text`, or null if it has an unpaired surrogate.
  static byte @Nullable [] encode(String text) {
    byte[] utf8 = text.getBytes(UTF_8);
    return new String(utf8, UTF_8).equals(text) ? utf8 : null;
  }

  int count() {
    return count;
  }

  int rowAt(int index) {
    return rows[index];
  }

  /// Returns the total size of the distinct strings.
  long stringBytes() {
    return stringBytes;
  }

  /// Adds the value of a row that is above all earlier ones.
  void add(int row, int kind, long value) {
    if (count == rows.length) {
      int capacity = Math.max(4, 2 * count);
      WorkScope.reserve((long) VALUE_BYTES * (capacity - count));
      rows = Arrays.copyOf(rows, capacity);
      kinds = Arrays.copyOf(kinds, capacity);
      values = Arrays.copyOf(values, capacity);
    }
    rows[count] = (short) row;
    kinds[count] = (byte) kind;
    values[count++] = value;
  }

  /// Like [#add] for the current string of a parser that reads the row's document. Returns false
  /// and adds nothing if the string cannot be encoded.
  boolean addString(int row, JsonParser parser) {
    String value = parser.getString();
    Text text = texts.get(value);
    if (text == null) {
      WorkScope.reserve(STRING_BYTES + 4L * value.length());
      byte[] utf8 = encode(value);
      if (utf8 == null) {
        return false;
      }
      text = new Text(texts.size(), utf8, value.hashCode(), literalOf(row, parser, utf8));
      texts.put(value, text);
      stringBytes += utf8.length;
    }
    add(row, STRING, text.id);
    return true;
  }

  /// Returns the position of the current string, or null if it is never truncated or has no
  /// position that can be stored.
  private static Subcolumn.@Nullable Literal literalOf(int row, JsonParser parser, byte[] utf8) {
    if (utf8.length < MIN_PREFIX_BYTES) {
      return null;
    }
    long from = parser.currentTokenLocation().getByteOffset();
    long to = parser.currentLocation().getByteOffset();
    // Every escape sequence is longer than the character that it stands for.
    boolean hasEscapes = to - from - 2 != utf8.length;
    return to > Character.MAX_VALUE
        ? null
        : new Subcolumn.Literal(row, (int) from, (int) to, hasEscapes);
  }

  /// Appends the subcolumn of a block of `blockRows` rows.
  ///
  /// @param maxStringBytes the [#stringBytes] above which long strings are truncated
  void write(ByteWriter out, int blockRows, long maxStringBytes) {
    List<Text> sorted = new ArrayList<>(texts.values());
    sorted.sort((a, b) -> Arrays.compareUnsigned(a.utf8, b.utf8));
    int[] ranks = new int[sorted.size()];
    for (int i = 0; i < ranks.length; i++) {
      ranks[sorted.get(i).id] = i;
    }
    long[][] dictionaries = new long[STRING][];
    int[] starts = new int[KINDS + 1];
    starts[0] = 1;
    for (int kind = 0; kind < STRING; kind++) {
      dictionaries[kind] = distinct(kind);
      starts[kind + 1] = starts[kind] + dictionaries[kind].length;
    }
    starts[KINDS] = starts[STRING] + ranks.length;
    int[] codes = new int[blockRows];
    for (int i = 0; i < count; i++) {
      int kind = kinds[i];
      codes[rows[i]] =
          starts[kind]
              + (kind == STRING
                  ? ranks[(int) values[i]]
                  : Arrays.binarySearch(dictionaries[kind], values[i]));
    }
    int defaultCode = 2 * count > blockRows ? codes[rows[0]] : 0;
    int[] stored = rowsWithout(defaultCode, codes);
    boolean isDense = 4 * stored.length > blockRows;
    int limit =
        stringBytes <= maxStringBytes
            ? 0
            : Math.clamp(maxStringBytes / ranks.length, MIN_PREFIX_BYTES, MAX_PREFIX_BYTES);

    unsigned(out, isDense ? Subcolumn.DENSE : defaultCode, 2);
    unsigned(out, isDense ? blockRows : stored.length, 2);
    unsigned(out, limit, 2);
    for (int kind = 0; kind < KINDS; kind++) {
      unsigned(out, starts[kind + 1] - starts[kind], 2);
    }
    for (long[] dictionary : dictionaries) {
      writeNumbers(out, dictionary);
    }
    writeStrings(out, sorted, limit == 0 ? Integer.MAX_VALUE : limit);
    for (int i = 0; !isDense && i < stored.length; i++) {
      unsigned(out, stored[i], 2);
    }
    int[] storedCodes = isDense ? codes : Arrays.stream(stored).map(row -> codes[row]).toArray();
    if (Subcolumn.hasHighDigits(starts[KINDS])) {
      writeDigits(out, storedCodes, RowResults.DIGIT_BITS);
    }
    writeDigits(out, storedCodes, /* shift= */ 0);
    unsigned(out, 0, Subcolumn.PADDING);
  }

  private static void writeDigits(ByteWriter out, int[] codes, int shift) {
    int start = out.skip(codes.length);
    for (int i = 0; i < codes.length; i++) {
      out.buffer()[start + i] = (byte) (codes[i] >>> shift & RowResults.DIGIT_MASK);
    }
  }

  private static int[] rowsWithout(int code, int[] codes) {
    int[] found = new int[codes.length];
    int n = 0;
    for (int row = 0; row < codes.length; row++) {
      found[n] = row;
      n += codes[row] == code ? 0 : 1;
    }
    return Arrays.copyOf(found, n);
  }

  /// Returns the distinct values of a kind in ascending order.
  private long[] distinct(int kind) {
    long[] found = new long[count];
    int n = 0;
    for (int i = 0; i < count; i++) {
      if (kinds[i] == kind) {
        found[n++] = values[i];
      }
    }
    Arrays.sort(found, 0, n);
    int kept = 0;
    for (int i = 0; i < n; i++) {
      if (i == 0 || found[i] != found[kept - 1]) {
        found[kept++] = found[i];
      }
    }
    return Arrays.copyOf(found, kept);
  }

  private static void writeNumbers(ByteWriter out, long[] sorted) {
    if (sorted.length > 0) {
      long span = sorted[sorted.length - 1] - sorted[0];
      int width = Long.BYTES - Long.numberOfLeadingZeros(span | 1) / Byte.SIZE;
      out.i64(sorted[0]).u8(width);
      for (long value : sorted) {
        unsigned(out, value - sorted[0], width);
      }
    }
  }

  private static void writeStrings(ByteWriter out, List<Text> sorted, int limit) {
    int start = out.skip(Integer.BYTES * (sorted.size() + 1));
    for (int i = 0; i < sorted.size(); i++) {
      Text text = sorted.get(i);
      out.setI32(start + Integer.BYTES * i, out.size() - start);
      out.raw(text.utf8, 0, Math.min(text.utf8.length, limit));
      if (text.utf8.length >= limit) {
        out.i32(text.hash);
        Subcolumn.Literal literal = text.literal;
        if (literal != null) {
          unsigned(out, 2L * literal.row() + (literal.hasEscapes() ? 1 : 0), 2);
          unsigned(out, literal.from(), 2);
          unsigned(out, literal.to(), 2);
        }
      }
    }
    out.setI32(start + Integer.BYTES * sorted.size(), out.size() - start);
  }

  /// Writes the low `width` bytes of `value`.
  static void unsigned(ByteWriter out, long value, int width) {
    int start = out.skip(width);
    for (int i = 0; i < width; i++) {
      out.buffer()[start + i] = (byte) (value >>> (Byte.SIZE * i));
    }
  }
}
