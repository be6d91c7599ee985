package io.elanus.engine.expr.json;

import io.elanus.engine.expr.index.IndexKeyRange;
import io.elanus.engine.expr.index.SortableKeys;
import io.elanus.engine.expr.index.ValueIndexBuilder.KeySink;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.Value;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/// Encodes JSON values as index keys. A key consists of the steps from the indexed path to the
/// value, each prefixed by its two-byte length, then a type byte, then the value.
///
/// Not thread-safe.
public final class JsonIndexKeys implements JsonPathReader.ValuePredicate {
  /// The type flag of booleans.
  public static final int BOOL = 1;

  /// The type flag of numbers.
  public static final int NUMBER = 2;

  /// The type flag of strings.
  public static final int TEXT = 4;

  /// Multiplying a type flag by this gives the flag for array elements of that type.
  public static final int ELEMENT = 8;

  /// All type flags, plus the flag that indexes values nested below the path.
  public static final int ALL = 127;

  private static final int NESTED = 64;

  /// All type flags.
  public static final int ALL_AT_PATH = ALL & ~NESTED;

  /// The type flag of the numbers that [StringToDouble] reads from strings, which [#ALL] lacks.
  /// They have keys of their own, so that the index also serves filters without the cast.
  public static final int CAST_TEXT = 128;

  /// Set in the type byte to distinguish it from the first length byte of a path step.
  private static final int TYPE_MARK = 0x80;

  /// Integers of smaller magnitude convert to doubles without loss.
  private static final long MAX_EXACT_INTEGER = 1L << 53;

  private final int types;
  private final KeySink sink;
  private byte[] key = new byte[256];
  private int row;

  /// Creates an encoder that emits only values whose flag is set in `types`.
  public JsonIndexKeys(int types, KeySink sink) {
    this.types = types;
    this.sink = sink;
  }

  /// Emits the keys of the value at `path` in one row's document.
  public void add(int newRow, byte[] json, List<String> path) {
    row = newRow;
    JsonPathReader.evaluate(json, 0, json.length, path, this);
  }

  @Override
  public boolean whenMissing() {
    return false;
  }

  @Override
  public boolean test(JsonParser parser, JsonToken token) {
    visit(parser, token, 0);
    return true;
  }

  /// Emits the keys of the current value. The first `length` bytes of the key buffer hold its path.
  private void visit(JsonParser parser, JsonToken token, int length) {
    if (token == JsonToken.START_ARRAY) {
      for (JsonToken next = parser.nextToken();
          next != null && next != JsonToken.END_ARRAY;
          next = parser.nextToken()) {
        addScalar(parser, next, ELEMENT, length);
        parser.skipChildren();
      }
    } else if (token == JsonToken.START_OBJECT && (types & NESTED) != 0) {
      Set<String> seen = new HashSet<>();
      for (String name = parser.nextName(); name != null; name = parser.nextName()) {
        JsonToken value = parser.nextToken();
        if (seen.add(name)) {
          visit(parser, value, putStep(name, length));
        } else {
          parser.skipChildren(); // The first of duplicate keys wins.
        }
      }
    } else {
      addScalar(parser, token, 1, length);
      parser.skipChildren();
    }
  }

  /// Emits the current value if it is a scalar of an indexed type. `typeMultiplier` is [#ELEMENT]
  /// inside an array, and otherwise 1.
  private void addScalar(JsonParser parser, JsonToken token, int typeMultiplier, int length) {
    if (JsonPredicates.isBool(token) && (types & BOOL * typeMultiplier) != 0) {
      put(
          BOOL * typeMultiplier,
          new byte[] {(byte) (token == JsonToken.VALUE_TRUE ? 1 : 0)},
          length);
    } else if (JsonPredicates.isNumber(token) && (types & NUMBER * typeMultiplier) != 0) {
      double number =
          JsonPredicates.isLong(parser, token) ? parser.getLongValue() : parser.getDoubleValue();
      put(NUMBER * typeMultiplier, SortableKeys.ofReal(number), length);
    } else if (token == JsonToken.VALUE_STRING && (types & TEXT * typeMultiplier) != 0) {
      put(TEXT * typeMultiplier, textKey(parser.getString()), length);
    } else if (token == JsonToken.VALUE_STRING && (types & CAST_TEXT * typeMultiplier) != 0) {
      Value number = StringToDouble.parse(parser.getString());
      if (number != null) {
        put(CAST_TEXT, SortableKeys.ofReal(number.asDouble()), length);
      }
    }
  }

  private void put(int type, byte[] value, int length) {
    ensureCapacity(length + 1 + value.length);
    key[length] = (byte) (TYPE_MARK | type);
    System.arraycopy(value, 0, key, length + 1, value.length);
    sink.add(row, key, 0, length + 1 + value.length);
  }

  private int putStep(String name, int length) {
    byte[] step = encodeStep(name);
    ensureCapacity(length + step.length);
    System.arraycopy(step, 0, key, length, step.length);
    return length + step.length;
  }

  private void ensureCapacity(int length) {
    if (length > key.length) {
      key = Arrays.copyOf(key, 2 * length);
    }
  }

  /// Encodes one path step. Capping the length is safe because such a key is truncated anyway.
  private static byte[] encodeStep(String name) {
    byte[] text = textKey(name);
    byte[] step = new byte[2 + text.length];
    int length = Math.min(text.length, 0x7fff);
    step[0] = (byte) (length >> 8);
    step[1] = (byte) length;
    System.arraycopy(text, 0, step, 2, text.length);
    return step;
  }

  /// Encodes a string as UTF-8, preserving unpaired surrogates as three-byte sequences (WTF-8).
  static byte[] textKey(String text) {
    byte[] plain = text.getBytes(StandardCharsets.UTF_8);
    // The encoder replaces an unpaired surrogate with a question mark, so decoding reveals it.
    if (text.equals(new String(plain, StandardCharsets.UTF_8))) {
      return plain;
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    text.codePoints()
        .forEach(c -> {
          if (c >= Character.MIN_SURROGATE && c <= 0xdfff) {
            out.write(0xe0 | c >> 12);
            out.write(0x80 | (c >> 6 & 0x3f));
            out.write(0x80 | (c & 0x3f));
          } else {
            out.writeBytes(Character.toString(c).getBytes(StandardCharsets.UTF_8));
          }
        });
    return out.toByteArray();
  }

  /// Encodes `path` relative to `indexPath`. Returns null if an index with the flags `types` does
  /// not cover values of `type` at that path.
  public static byte @Nullable [] encodeRelativePath(
      List<String> indexPath, int types, int type, List<String> path) {
    boolean isNested = path.size() > indexPath.size();
    if ((types & type) == 0
        || (isNested && (types & NESTED) == 0)
        || path.size() < indexPath.size()
        || !path.subList(0, indexPath.size()).equals(indexPath)) {
      return null;
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    for (String step : path.subList(indexPath.size(), path.size())) {
      if (Character.isDigit(step.isEmpty() ? ' ' : step.charAt(0))) {
        return null; // This may be an array index, and array positions are not indexed.
      }
      out.writeBytes(encodeStep(step));
    }
    return out.toByteArray();
  }

  /// A range of encoded values of one JSON type. Unless `isExact`, it may include values that do
  /// not match.
  public record TypedRange(int type, IndexKeyRange range, boolean isExact) {
    /// Returns the range of complete index keys for the encoded path `steps`.
    public IndexKeyRange withPrefix(byte[] steps) {
      byte[] prefix = Arrays.copyOf(steps, steps.length + 1);
      prefix[steps.length] = (byte) (TYPE_MARK | type);
      return range.withPrefix(prefix);
    }

    TypedRange ofElements() {
      return new TypedRange(type * ELEMENT, range, isExact);
    }
  }

  /// Returns the range of values that satisfy `value op constant`, or null if they do not form a
  /// range.
  static @Nullable TypedRange rangeFor(CompareOp op, Value constant) {
    return switch (constant) {
      case Value.Bool(boolean truth) ->
          range(BOOL, op, new byte[] {(byte) (truth ? 1 : 0)}, /* isExact= */ true);
      case Value.Text(String text) -> range(TEXT, op, textKey(text), /* isExact= */ true);
      case Value.Int(long integer) ->
          range(
              NUMBER,
              op,
              SortableKeys.ofReal((double) integer),
              integer > -MAX_EXACT_INTEGER && integer < MAX_EXACT_INTEGER);
      case Value.Real(double real) ->
          Double.isNaN(real)
              ? null
              : range(NUMBER, op, SortableKeys.ofReal(real), Math.abs(real) < MAX_EXACT_INTEGER);
      case Value.ListOf _ -> null;
    };
  }

  private static @Nullable TypedRange range(int type, CompareOp op, byte[] key, boolean isExact) {
    // holds(0) is true if the operator accepts equal values. An inexact bound is always included,
    // because neighboring integers may round to the same key.
    boolean included = op.holds(0) || !isExact;
    IndexKeyRange range =
        switch (op) {
          case LT, LE -> IndexKeyRange.below(key, included);
          case GT, GE -> IndexKeyRange.above(key, included);
          case EQ -> IndexKeyRange.of(key);
          case NE -> null;
        };
    return range == null ? null : new TypedRange(type, range, isExact);
  }

  /// Combines two one-sided ranges. Returns null if either is null or their types differ.
  static @Nullable TypedRange between(@Nullable TypedRange lower, @Nullable TypedRange upper) {
    if (lower == null || upper == null || lower.type != upper.type) {
      return null;
    }
    IndexKeyRange low = lower.range;
    IndexKeyRange high = upper.range;
    return new TypedRange(
        lower.type,
        new IndexKeyRange(low.low(), low.lowIncluded(), high.high(), high.highIncluded()),
        lower.isExact && upper.isExact);
  }

  static TypedRange startingWith(byte[] prefix, boolean isExact) {
    return new TypedRange(
        TEXT,
        prefix.length == 0
            ? new IndexKeyRange(null, /* lowIncluded= */ true, null, /* highIncluded= */ true)
            : IndexKeyRange.startingWith(prefix),
        isExact);
  }
}
