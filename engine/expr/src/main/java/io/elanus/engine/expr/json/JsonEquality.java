package io.elanus.engine.expr.json;

import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.Value;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/// Compares JSON values with filter constants for equality. Numbers compare by value, so `1` equals
/// `1.0`.
///
/// Thread-safe.
final class JsonEquality {
  private JsonEquality() {}

  /// Returns whether the current value equals `constant`. Leaves the parser on the value's last
  /// token.
  static boolean isEqual(JsonParser parser, JsonToken token, Value constant) {
    return switch (constant) {
      case Value.Bool(boolean expected) ->
          (JsonPredicates.isBool(token) && (token == JsonToken.VALUE_TRUE) == expected)
              || skip(parser);
      case Value.Text(String expected) ->
          (token == JsonToken.VALUE_STRING && expected.equals(parser.getString())) || skip(parser);
      case Value.Int _, Value.Real _ ->
          (JsonPredicates.isNumber(token)
                  && JsonPredicates.holds(parser, token, CompareOp.EQ, constant))
              || skip(parser);
      case Value.ListOf(List<Value> elements) ->
          token == JsonToken.START_ARRAY ? isEqualArray(parser, elements) : skip(parser);
    };
  }

  /// Skips a value that did not match. Always returns false, so that it can end a condition.
  private static boolean skip(JsonParser parser) {
    parser.skipChildren();
    return false;
  }

  private static boolean isEqualArray(JsonParser parser, List<Value> elements) {
    boolean equal = true;
    int i = 0;
    while (true) {
      JsonToken token = parser.nextToken();
      if (token == null || token == JsonToken.END_ARRAY) {
        return equal && i == elements.size();
      }
      if (equal && i < elements.size()) {
        equal = isEqual(parser, token, elements.get(i));
      } else {
        equal = false;
        parser.skipChildren();
      }
      i++;
    }
  }

  /// A set of constants of mixed types that assigns an index to each distinct constant.
  ///
  /// Immutable.
  static final class ConstantSet {
    private final Map<Object, Integer> indexes = new HashMap<>();

    /// The nesting depth of the deepest list constant. A deeper array cannot match.
    private final int maxDepth;

    /// The hash codes of the strings, in ascending order.
    private final int[] stringHashes;

    ConstantSet(List<Value> values) {
      int depth = 0;
      for (Value value : values) {
        indexes.putIfAbsent(key(value), indexes.size());
        depth = Math.max(depth, depth(value));
      }
      maxDepth = depth;
      stringHashes =
          indexes.keySet().stream()
              .filter(String.class::isInstance)
              .mapToInt(Object::hashCode)
              .sorted()
              .toArray();
    }

    int size() {
      return indexes.size();
    }

    /// Returns whether a constant has this [#key].
    boolean contains(Object key) {
      return indexes.containsKey(key);
    }

    boolean hasLists() {
      return maxDepth > 0;
    }

    boolean hasStringWithHash(int hash) {
      return Arrays.binarySearch(stringHashes, hash) >= 0;
    }

    private static int depth(Value value) {
      int deepest = 0;
      if (value instanceof Value.ListOf(List<Value> elements)) {
        for (Value element : elements) {
          deepest = Math.max(deepest, depth(element));
        }
        return deepest + 1;
      }
      return deepest;
    }

    /// Returns a map key that is equal for numerically equal integers and doubles.
    static Object key(Value value) {
      return switch (value) {
        case Value.Bool(boolean v) -> v;
        case Value.Int(long v) -> v;
        case Value.Real(double v) -> realKey(v);
        case Value.Text(String v) -> v;
        case Value.ListOf(List<Value> elements) -> elements.stream().map(ConstantSet::key).toList();
      };
    }

    /// Returns a `Long` if `real` is an integer in the int64 range, and otherwise a `Double`.
    static Object realKey(double real) {
      if (real == Math.rint(real) && real >= -0x1p63 && real < 0x1p63) {
        return (long) real;
      }
      return real;
    }

    /// Returns the index of the constant that equals the current value, or -1. Leaves the parser on
    /// the value's last token.
    int find(JsonParser parser, JsonToken token) {
      Object key = readKey(parser, token, maxDepth);
      return key == null ? -1 : indexes.getOrDefault(key, -1);
    }

    /// Reads the current value as a [#key]. Returns null if no constant can equal it.
    private static @Nullable Object readKey(JsonParser parser, JsonToken token, int depthLeft) {
      if (token == JsonToken.START_ARRAY && depthLeft > 0) {
        List<@Nullable Object> elements = new ArrayList<>();
        for (JsonToken next = parser.nextToken();
            next != null && next != JsonToken.END_ARRAY;
            next = parser.nextToken()) {
          elements.add(readKey(parser, next, depthLeft - 1));
        }
        return elements;
      }
      return switch (token) {
        case VALUE_TRUE, VALUE_FALSE -> token == JsonToken.VALUE_TRUE;
        case VALUE_STRING -> parser.getString();
        case VALUE_NUMBER_INT, VALUE_NUMBER_FLOAT ->
            JsonPredicates.isLong(parser, token)
                ? (Object) parser.getLongValue()
                : realKey(parser.getDoubleValue());
        default -> {
          parser.skipChildren();
          yield null;
        }
      };
    }
  }
}
