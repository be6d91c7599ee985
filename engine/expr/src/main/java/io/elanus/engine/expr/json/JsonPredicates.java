package io.elanus.engine.expr.json;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.engine.expr.tree.ArithOp;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.ContainsMode;
import io.elanus.engine.expr.tree.LikePattern;
import io.elanus.engine.expr.tree.NumericOps;
import io.elanus.engine.expr.tree.TextPattern;
import io.elanus.engine.expr.tree.Value;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/// Predicates on JSON values. If a value is missing or its type is incompatible with the constant,
/// `!=` with a scalar is true and all other comparisons are false.
///
/// Thread-safe.
public final class JsonPredicates {
  private JsonPredicates() {}

  /// A predicate that has one fixed result for missing and incompatible values.
  abstract static class WithDefault implements JsonPathReader.ValuePredicate {
    private final boolean defaultResult;

    WithDefault(boolean defaultResult) {
      this.defaultResult = defaultResult;
    }

    @Override
    public boolean whenMissing() {
      return defaultResult;
    }
  }

  /// A predicate whose constants can be numbers.
  public interface Numeric extends JsonPathReader.ValuePredicate {
    /// Tests a number that [StringToDouble] has read. At least one constant must be a number.
    boolean testNumber(Value number);
  }

  /// Evaluates `value op constant`. Arrays support only `==` and `!=`.
  public static final class Compare extends WithDefault implements Numeric {
    final CompareOp op;
    final Value constant;

    public Compare(CompareOp op, Value constant) {
      super(op == CompareOp.NE && !(constant instanceof Value.ListOf));
      this.op = op;
      this.constant = constant;
    }

    @Override
    public @Nullable List<JsonIndexKeys.TypedRange> indexRanges() {
      JsonIndexKeys.TypedRange range = JsonIndexKeys.rangeFor(op, constant);
      return range == null ? null : List.of(range);
    }

    @Override
    public boolean test(JsonParser parser, JsonToken token) {
      return switch (constant) {
        case Value.Bool(boolean expected) ->
            isBool(token)
                ? op.holds(Boolean.compare(token == JsonToken.VALUE_TRUE, expected))
                : whenMissing();
        case Value.Text(String expected) ->
            token == JsonToken.VALUE_STRING
                ? op.holds(PrimaryKeys.compareUtf8(parser.getString(), expected))
                : whenMissing();
        case Value.Int _, Value.Real _ ->
            isNumber(token) ? holds(parser, token, op, constant) : whenMissing();
        case Value.ListOf _ ->
            switch (op) {
              case EQ -> JsonEquality.isEqual(parser, token, constant);
              case NE ->
                  token == JsonToken.START_ARRAY && !JsonEquality.isEqual(parser, token, constant);
              case LT, LE, GT, GE -> false;
            };
      };
    }

    @Override
    public boolean testNumber(Value number) {
      return number instanceof Value.Int(long x)
          ? holds(x, op, constant)
          : holds(number.asDouble(), op, constant);
    }
  }

  static boolean isBool(JsonToken token) {
    return token == JsonToken.VALUE_TRUE || token == JsonToken.VALUE_FALSE;
  }

  static boolean isNumber(JsonToken token) {
    return token == JsonToken.VALUE_NUMBER_INT || token == JsonToken.VALUE_NUMBER_FLOAT;
  }

  static boolean isLong(JsonParser parser, JsonToken token) {
    return token == JsonToken.VALUE_NUMBER_INT
        && parser.getNumberType() != JsonParser.NumberType.BIG_INTEGER;
  }

  /// Compares the parser's current number with `constant` by numeric value.
  static boolean holds(JsonParser parser, JsonToken token, CompareOp op, Value constant) {
    return isLong(parser, token)
        ? holds(parser.getLongValue(), op, constant)
        : holds(parser.getDoubleValue(), op, constant);
  }

  private static boolean holds(long x, CompareOp op, Value constant) {
    return constant instanceof Value.Int(long expected)
        ? op.holds(Long.compare(x, expected))
        : NumericOps.holds(op, x, constant.asDouble());
  }

  private static boolean holds(double x, CompareOp op, Value constant) {
    return constant instanceof Value.Int(long expected)
        ? NumericOps.holds(op.swapped(), expected, x)
        : NumericOps.holds(op, x, constant.asDouble());
  }

  /// Evaluates `low < value < high`, with each bound inclusive or exclusive.
  public static final class Range extends WithDefault implements Numeric {
    final Compare lower;
    final Compare upper;

    public Range(Value low, boolean lowIncluded, Value high, boolean highIncluded) {
      super(/* defaultResult= */ false);
      lower = new Compare(lowIncluded ? CompareOp.GE : CompareOp.GT, low);
      upper = new Compare(highIncluded ? CompareOp.LE : CompareOp.LT, high);
    }

    @Override
    public @Nullable List<JsonIndexKeys.TypedRange> indexRanges() {
      JsonIndexKeys.TypedRange range =
          JsonIndexKeys.between(
              JsonIndexKeys.rangeFor(lower.op, lower.constant),
              JsonIndexKeys.rangeFor(upper.op, upper.constant));
      return range == null ? null : List.of(range);
    }

    @Override
    public boolean test(JsonParser parser, JsonToken token) {
      return lower.test(parser, token) && upper.test(parser, token);
    }

    @Override
    public boolean testNumber(Value number) {
      return lower.testNumber(number) && upper.testNumber(number);
    }
  }

  /// Returns one range per constant, or null if any constant is an array or NaN.
  private static @Nullable List<JsonIndexKeys.TypedRange> equalTo(List<Value> constants) {
    List<JsonIndexKeys.TypedRange> ranges = new ArrayList<>();
    for (Value constant : constants) {
      JsonIndexKeys.TypedRange range = JsonIndexKeys.rangeFor(CompareOp.EQ, constant);
      if (range == null) {
        return null;
      }
      ranges.add(range);
    }
    return ranges;
  }

  /// Evaluates `value in [...]`. The constants may have different types.
  public static final class In extends WithDefault implements Numeric {
    final List<Value> values;
    final JsonEquality.ConstantSet set;

    public In(List<Value> values) {
      super(/* defaultResult= */ false);
      this.values = values;
      set = new JsonEquality.ConstantSet(values);
    }

    @Override
    public @Nullable List<JsonIndexKeys.TypedRange> indexRanges() {
      return equalTo(values);
    }

    @Override
    public boolean test(JsonParser parser, JsonToken token) {
      return set.find(parser, token) >= 0;
    }

    @Override
    public boolean testNumber(Value number) {
      return set.contains(JsonEquality.ConstantSet.key(number));
    }
  }

  /// Matches a string value against a LIKE pattern or a regular expression.
  public static final class Matches extends WithDefault {
    public final TextPattern pattern;

    /// Creates a predicate whose result is `whenNoString` unless the value is a string.
    public Matches(TextPattern pattern, boolean whenNoString) {
      super(whenNoString);
      this.pattern = pattern;
    }

    @Override
    public @Nullable List<JsonIndexKeys.TypedRange> indexRanges() {
      String prefix =
          pattern instanceof LikePattern like
              ? new String(like.prefix(), StandardCharsets.UTF_8)
              : "";
      // An unpaired surrogate matches a question mark, but has another key.
      String indexed = prefix.contains("?") ? prefix.substring(0, prefix.indexOf('?')) : prefix;
      boolean isExact = pattern.equals(LikePattern.startingWith(indexed));
      return indexed.isEmpty()
          ? null
          : List.of(JsonIndexKeys.startingWith(indexed.getBytes(StandardCharsets.UTF_8), isExact));
    }

    @Override
    public boolean test(JsonParser parser, JsonToken token) {
      if (token != JsonToken.VALUE_STRING) {
        return whenMissing();
      }
      byte[] bytes = parser.getString().getBytes(StandardCharsets.UTF_8);
      return pattern.matches(bytes, 0, bytes.length);
    }
  }

  /// Evaluates `exists`: true if the value is, or contains, a non-null scalar.
  public static final class Exists extends WithDefault {
    public Exists() {
      super(/* defaultResult= */ false);
    }

    @Override
    public boolean test(JsonParser parser, JsonToken token) {
      int depth = 0;
      JsonToken current = token;
      while (true) {
        switch (current) {
          case START_OBJECT, START_ARRAY -> depth++;
          case END_OBJECT, END_ARRAY -> depth--;
          case PROPERTY_NAME, VALUE_NULL -> {}
          default -> {
            return true;
          }
        }
        if (depth == 0) {
          return false;
        }
        JsonToken next = parser.nextToken();
        if (next == null) {
          return false;
        }
        current = next;
      }
    }
  }

  /// Evaluates `json_contains` and its variants. False if the value is not an array.
  public static final class Contains extends WithDefault {
    private static final int MAX_ELEMENT_TESTS = 16;

    /// Each of these holds for some element of a matching array.
    final List<In> elementTests;

    private final ContainsMode mode;
    private final List<Value> values;
    private final JsonEquality.ConstantSet expected;

    public Contains(ContainsMode mode, List<Value> values) {
      super(/* defaultResult= */ false);
      this.mode = mode;
      this.values = values;
      In any = new In(values);
      this.expected = any.set;
      this.elementTests =
          mode == ContainsMode.ALL
              ? values.stream().limit(MAX_ELEMENT_TESTS).map(each -> new In(List.of(each))).toList()
              : List.of(any);
    }

    /// Returns whether every array that passes the [#elementTests] matches.
    boolean areElementTestsExact() {
      return mode != ContainsMode.ALL || values.size() <= MAX_ELEMENT_TESTS;
    }

    @Override
    public @Nullable List<JsonIndexKeys.TypedRange> indexRanges() {
      List<JsonIndexKeys.TypedRange> ranges = equalTo(values);
      return ranges == null
          ? null
          : ranges.stream().map(JsonIndexKeys.TypedRange::ofElements).toList();
    }

    @Override
    public boolean requiresAllRanges() {
      return mode == ContainsMode.ALL;
    }

    @Override
    public boolean test(JsonParser parser, JsonToken token) {
      if (token != JsonToken.START_ARRAY) {
        return false;
      }
      boolean all = mode == ContainsMode.ALL;
      boolean[] seen = new boolean[all ? expected.size() : 0];
      int missing = expected.size();
      if (missing == 0) {
        return all;
      }
      while (true) {
        JsonToken element = parser.nextToken();
        if (element == null || element == JsonToken.END_ARRAY) {
          return false;
        }
        int found = expected.find(parser, element);
        if (found < 0) {
          continue;
        }
        if (!all) {
          return true;
        }
        if (!seen[found]) {
          seen[found] = true;
          if (--missing == 0) {
            return true;
          }
        }
      }
    }
  }

  /// Evaluates `array_length`. Missing and non-array values have length 0.
  public static final class Length implements JsonPathReader.ValuePredicate {
    private final CompareOp op;
    private final long expected;

    public Length(CompareOp op, long expected) {
      this.op = op;
      this.expected = expected;
    }

    @Override
    public boolean whenMissing() {
      return test(0);
    }

    boolean test(long length) {
      return op.holds(Long.compare(length, expected));
    }

    @Override
    public boolean test(JsonParser parser, JsonToken token) {
      if (token != JsonToken.START_ARRAY) {
        return whenMissing();
      }
      long length = 0;
      while (true) {
        JsonToken element = parser.nextToken();
        if (element == null || element == JsonToken.END_ARRAY) {
          return test(length);
        }
        length++;
        parser.skipChildren();
      }
    }
  }

  /// Evaluates `(x arith operand) op value`, in integer arithmetic if all three are integers.
  public static final class Arithmetic extends WithDefault implements Numeric {
    private final ArithOp arith;
    private final Value operand;
    private final CompareOp op;
    private final Value value;

    public Arithmetic(ArithOp arith, Value operand, CompareOp op, Value value) {
      super(op == CompareOp.NE);
      this.arith = arith;
      this.operand = operand;
      this.op = op;
      this.value = value;
    }

    @Override
    public boolean test(JsonParser parser, JsonToken token) {
      if (!isNumber(token)) {
        return whenMissing();
      }
      return isLong(parser, token)
          ? testInteger(parser.getLongValue())
          : testReal(parser.getDoubleValue());
    }

    @Override
    public boolean testNumber(Value number) {
      // As in comparisons, an integer that a double would round stays exact.
      return (number instanceof Value.Int(long x) && Math.abs(number.asDouble()) >= 0x1p53)
          ? testInteger(x)
          : testReal(number.asDouble());
    }

    boolean testInteger(long x) {
      return (operand instanceof Value.Int(long k) && value instanceof Value.Int(long v))
          ? op.holds(NumericOps.compareResult(arith, x, k, v))
          : testReal((double) x);
    }

    boolean testReal(double x) {
      if (arith.isBitwise()) {
        return whenMissing();
      }
      return NumericOps.holds(op, NumericOps.apply(arith, x, operand.asDouble()), value.asDouble());
    }
  }
}
