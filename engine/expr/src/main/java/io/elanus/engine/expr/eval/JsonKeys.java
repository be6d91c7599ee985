package io.elanus.engine.expr.eval;

import io.elanus.engine.expr.index.KeyRange;
import io.elanus.engine.expr.index.Keys;
import io.elanus.engine.expr.index.ValueIndexBuilder.KeySink;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.Value;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/// Keys of JSON values: the steps from the index's path to the value, each with its length before
/// it in two bytes; then the type of the value, then the value.
///
/// Confined to the caller.
final class JsonKeys implements Json.Test {
  /// Types of values, as bits; those of elements of an array are [#ELEMENT] times as much.
  static final int BOOL = 1;

  static final int NUMBER = 2;
  static final int TEXT = 4;
  static final int ELEMENT = 8;

  /// All types, also below the path.
  static final int ALL = 127;

  private static final int BELOW = 64;
  private static final int TYPE_MARK = 0x80;

  /// Whole numbers up to this one are what they are as doubles.
  private static final long EXACT = 1L << 53;

  private final int types;
  private final KeySink sink;
  private byte[] key = new byte[256];
  private int row;

  JsonKeys(int types, KeySink sink) {
    this.types = types;
    this.sink = sink;
  }

  /// Adds the keys of one document.
  void add(int newRow, byte[] json, List<String> path) {
    row = newRow;
    Json.ask(json, 0, json.length, path, this);
  }

  @Override
  public boolean whenMissing() {
    return false;
  }

  @Override
  public boolean test(JsonParser parser, JsonToken token) {
    walk(parser, token, 0);
    return true;
  }

  /// The value that starts with `token`, `length` bytes of steps below the path.
  private void walk(JsonParser parser, JsonToken token, int length) {
    if (token == JsonToken.START_ARRAY) {
      for (JsonToken next = parser.nextToken();
          next != null && next != JsonToken.END_ARRAY;
          next = parser.nextToken()) {
        addScalar(parser, next, ELEMENT, length);
        parser.skipChildren();
      }
    } else if (token == JsonToken.START_OBJECT && (types & BELOW) != 0) {
      Set<String> seen = new HashSet<>();
      for (String name = parser.nextName(); name != null; name = parser.nextName()) {
        JsonToken value = parser.nextToken();
        if (seen.add(name)) {
          walk(parser, value, putStep(name, length));
        } else {
          parser.skipChildren(); // Of equal names the first one counts.
        }
      }
    } else {
      addScalar(parser, token, 1, length);
      parser.skipChildren();
    }
  }

  private void addScalar(JsonParser parser, JsonToken token, int kind, int length) {
    if (JsonPredicates.isBool(token) && (types & BOOL * kind) != 0) {
      put(BOOL * kind, new byte[] {(byte) (token == JsonToken.VALUE_TRUE ? 1 : 0)}, length);
    } else if (JsonPredicates.isNumber(token) && (types & NUMBER * kind) != 0) {
      double number =
          JsonPredicates.isLong(parser, token) ? parser.getLongValue() : parser.getDoubleValue();
      put(NUMBER * kind, Keys.ofReal(number), length);
    } else if (token == JsonToken.VALUE_STRING && (types & TEXT * kind) != 0) {
      put(TEXT * kind, textKey(parser.getString()), length);
    }
  }

  private void put(int type, byte[] value, int length) {
    reserve(length + 1 + value.length);
    key[length] = (byte) (TYPE_MARK | type);
    System.arraycopy(value, 0, key, length + 1, value.length);
    sink.add(row, key, 0, length + 1 + value.length);
  }

  private int putStep(String name, int length) {
    byte[] step = step(name);
    reserve(length + step.length);
    System.arraycopy(step, 0, key, length, step.length);
    return length + step.length;
  }

  private void reserve(int length) {
    if (length > key.length) {
      key = java.util.Arrays.copyOf(key, 2 * length);
    }
  }

  /// Names beyond the length of a key are cut anyway.
  private static byte[] step(String name) {
    byte[] text = textKey(name);
    byte[] step = new byte[2 + text.length];
    int length = Math.min(text.length, 0x7fff);
    step[0] = (byte) (length >> 8);
    step[1] = (byte) length;
    System.arraycopy(text, 0, step, 2, text.length);
    return step;
  }

  /// UTF-8, in which halves of surrogate pairs count as characters.
  private static byte[] textKey(String text) {
    byte[] plain = text.getBytes(StandardCharsets.UTF_8);
    if (text.codePoints().noneMatch(c -> c >= Character.MIN_SURROGATE && c <= 0xdfff)) {
      return plain;
    }
    java.io.ByteArrayOutputStream out = new java.io.ByteArrayOutputStream();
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

  /// The steps from an index's path to `path`; null when the index has no such values.
  static byte @Nullable [] steps(List<String> indexPath, int types, int type, List<String> path) {
    boolean isBelow = path.size() > indexPath.size();
    if ((types & type) == 0
        || (isBelow && (types & BELOW) == 0)
        || path.size() < indexPath.size()
        || !path.subList(0, indexPath.size()).equals(indexPath)) {
      return null;
    }
    java.io.ByteArrayOutputStream out = new java.io.ByteArrayOutputStream();
    for (String step : path.subList(indexPath.size(), path.size())) {
      if (Character.isDigit(step.isEmpty() ? ' ' : step.charAt(0))) {
        return null; // It may be a place in an array.
      }
      out.writeBytes(step(step));
    }
    return out.toByteArray();
  }

  /// Values of one type that a test looks for.
  record Wanted(int type, KeyRange range, boolean isExact) {
    /// The type's keys behind the steps to the value.
    KeyRange behind(byte[] steps) {
      byte[] prefix = java.util.Arrays.copyOf(steps, steps.length + 1);
      prefix[steps.length] = (byte) (TYPE_MARK | type);
      return range.behind(prefix);
    }

    Wanted ofElements() {
      return new Wanted(type * ELEMENT, range, isExact);
    }
  }

  /// Values for which `value op constant` holds; null when keys don't tell.
  static @Nullable Wanted wanted(CompareOp op, Value constant) {
    return switch (constant) {
      case Value.Bool(boolean truth) -> range(BOOL, op, new byte[] {(byte) (truth ? 1 : 0)}, true);
      case Value.Text(String text) -> range(TEXT, op, textKey(text), true);
      case Value.Int(long whole) ->
          range(NUMBER, op, Keys.ofReal((double) whole), whole > -EXACT && whole < EXACT);
      case Value.Real(double real) ->
          Double.isNaN(real) ? null : range(NUMBER, op, Keys.ofReal(real), Math.abs(real) < EXACT);
      case Value.ListOf _ -> null;
    };
  }

  private static @Nullable Wanted range(int type, CompareOp op, byte[] key, boolean isExact) {
    boolean included = op.holds(0) || !isExact;
    KeyRange range =
        switch (op) {
          case LT, LE -> new KeyRange(null, true, key, included);
          case GT, GE -> new KeyRange(key, included, null, true);
          case EQ -> KeyRange.of(key);
          case NE -> null;
        };
    return range == null ? null : new Wanted(type, range, isExact);
  }

  /// Values between two constants; null when they are of different types.
  static @Nullable Wanted between(@Nullable Wanted lower, @Nullable Wanted upper) {
    if (lower == null || upper == null || lower.type != upper.type) {
      return null;
    }
    KeyRange low = lower.range;
    KeyRange high = upper.range;
    return new Wanted(
        lower.type,
        new KeyRange(low.low(), low.lowIncluded(), high.high(), high.highIncluded()),
        lower.isExact && upper.isExact);
  }

  static Wanted startingWith(byte[] prefix, boolean isExact) {
    return new Wanted(
        TEXT,
        prefix.length == 0 ? new KeyRange(null, true, null, true) : KeyRange.startingWith(prefix),
        isExact);
  }
}
