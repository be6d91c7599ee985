package io.elanus.engine.expr.json;

import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.Value;
import java.util.ArrayList;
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
    private final Map<Object, Integer> scalars = new HashMap<>();
    private final List<Value.ListOf> lists = new ArrayList<>();
    private final List<Integer> listIndexes = new ArrayList<>();

    /// The nesting depth of the deepest list constant. A deeper array cannot match.
    private final int maxDepth;

    private int size;

    ConstantSet(List<Value> values) {
      int depth = 0;
      for (Value value : values) {
        if (value instanceof Value.ListOf list) {
          if (!lists.contains(list)) {
            lists.add(list);
            listIndexes.add(size++);
            depth = Math.max(depth, depth(list));
          }
        } else if (scalars.putIfAbsent(key(value), size) == null) {
          size++;
        }
      }
      maxDepth = depth;
    }

    int size() {
      return size;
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
    private static Object key(Value value) {
      return value instanceof Value.Real(double real)
          ? realKey(real)
          : switch (value) {
            case Value.Bool(boolean v) -> v;
            case Value.Int(long v) -> v;
            case Value.Text(String v) -> v;
            case Value.Real _, Value.ListOf _ -> value;
          };
    }

    /// Returns a `Long` if `real` is an integer in the int64 range, and otherwise a `Double`.
    private static Object realKey(double real) {
      if (real == Math.rint(real) && real >= -0x1p63 && real < 0x1p63) {
        return (long) real;
      }
      return real;
    }

    /// Returns the index of the constant that equals the current value, or -1. Leaves the parser on
    /// the value's last token.
    int find(JsonParser parser, JsonToken token) {
      return switch (token) {
        case VALUE_TRUE -> index(true);
        case VALUE_FALSE -> index(false);
        case VALUE_STRING -> index(parser.getString());
        case VALUE_NUMBER_INT, VALUE_NUMBER_FLOAT ->
            index(
                JsonPredicates.isLong(parser, token)
                    ? (Object) parser.getLongValue()
                    : realKey(parser.getDoubleValue()));
        case START_ARRAY -> findList(parser);
        default -> {
          parser.skipChildren();
          yield -1;
        }
      };
    }

    private int index(Object key) {
      Integer index = scalars.get(key);
      return index == null ? -1 : index;
    }

    private int findList(JsonParser parser) {
      if (lists.isEmpty()) {
        parser.skipChildren();
        return -1;
      }
      Value array = read(parser, JsonToken.START_ARRAY, maxDepth);
      for (int i = 0; i < lists.size(); i++) {
        if (isSame(array, lists.get(i))) {
          return listIndexes.get(i);
        }
      }
      return -1;
    }

    /// Reads the current value as a constant. Returns null if no constant can equal it.
    private static @Nullable Value read(JsonParser parser, JsonToken token, int depthLeft) {
      switch (token) {
        case VALUE_TRUE, VALUE_FALSE -> {
          return Value.of(token == JsonToken.VALUE_TRUE);
        }
        case VALUE_STRING -> {
          return Value.of(parser.getString());
        }
        case VALUE_NUMBER_INT, VALUE_NUMBER_FLOAT -> {
          return JsonPredicates.isLong(parser, token)
              ? Value.of(parser.getLongValue())
              : Value.of(parser.getDoubleValue());
        }
        default -> {
          if (token != JsonToken.START_ARRAY || depthLeft == 0) {
            parser.skipChildren();
            return null;
          }
        }
      }
      List<Value> elements = new ArrayList<>();
      boolean representable = true;
      for (JsonToken next = parser.nextToken();
          next != null && next != JsonToken.END_ARRAY;
          next = parser.nextToken()) {
        Value element = read(parser, next, depthLeft - 1);
        if (element == null) {
          representable = false;
        } else {
          elements.add(element);
        }
      }
      return representable ? Value.of(elements) : null;
    }

    private static boolean isSame(@Nullable Value a, Value b) {
      if (a instanceof Value.ListOf(List<Value> x) && b instanceof Value.ListOf(List<Value> y)) {
        boolean same = x.size() == y.size();
        for (int i = 0; same && i < x.size(); i++) {
          same = isSame(x.get(i), y.get(i));
        }
        return same;
      }
      return a != null && key(a).equals(key(b));
    }
  }
}
