package io.elanus.engine.expr.eval;

import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.TestTable;
import io.elanus.engine.expr.tree.Value;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.StringJoiner;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Generates random tables and filters. Values and constants are drawn from small pools so that
/// matches are frequent.
public final class RandomFilters {
  static final List<DataType> TYPES =
      List.of(
          DataType.BOOL,
          DataType.INT8,
          DataType.INT16,
          DataType.INT32,
          DataType.INT64,
          DataType.FLOAT,
          DataType.DOUBLE,
          DataType.VARCHAR,
          DataType.JSON);
  private static final String[] OPS = {"<", "<=", ">", ">=", "==", "!="};
  private static final String[] KEYS = {
    "[\"a\"]", "[\"b\"]", "[\"a\"][\"b\"]", "[\"l\"]", "[\"l\"][1]", ""
  };

  /// The member types of the struct array: all types except JSON.
  static final List<DataType> MEMBERS = TYPES.subList(0, TYPES.size() - 1);

  private static final String STRUCT = "s";
  private static final String[] MATCHES = {
    "match_all", "match_any", "match_least", "match_most", "match_exact"
  };

  public static final Map<String, Value> TEMPLATES =
      Map.of("nan", Value.of(Double.NaN), "inf", Value.of(Double.POSITIVE_INFINITY));

  private final Rng rng;

  /// True while generating a predicate on struct elements.
  private boolean inElement;

  public RandomFilters(Rng rng) {
    this.rng = rng;
  }

  /// Returns the name of a field: `copy` is 0 for the non-nullable one and 1 for the nullable one.
  static String name(DataType type, int copy) {
    String base =
        switch (type) {
          case BOOL -> "flag";
          case INT8 -> "i8";
          case INT16 -> "i16";
          case INT32 -> "i32";
          case INT64 -> "i64";
          case FLOAT -> "f32";
          case DOUBLE -> "f64";
          case VARCHAR -> "text";
          default -> "json";
        };
    return base + "_" + copy;
  }

  private static String member(DataType type) {
    return "[" + name(type, 0) + "]";
  }

  /// Returns a field of `type` that is valid in the current scope.
  private String field(DataType type) {
    return inElement ? "$" + member(type) : name(type, rng.nextInt(2));
  }

  /// Returns a table with a non-nullable and a nullable column of each type, and a struct array.
  public TestTable table(int rows) {
    TestTable table = new TestTable();
    for (DataType type : TYPES) {
      table.field(name(type, 0), type).nullable(name(type, 1), type);
    }
    for (DataType type : MEMBERS) {
      table.array(STRUCT + member(type), type);
    }
    for (int r = 0; r < rows; r++) {
      @Nullable Object[] row = new @Nullable Object[2 * TYPES.size() + MEMBERS.size()];
      int elements = rng.nextInt(5);
      for (int m = 0; m < MEMBERS.size(); m++) {
        DataType type = MEMBERS.get(m);
        row[2 * TYPES.size() + m] =
            IntStream.range(0, elements).mapToObj(i -> value(type)).toList();
      }
      for (int f = 0; f < TYPES.size(); f++) {
        row[2 * f] = value(TYPES.get(f));
        row[2 * f + 1] = rng.nextInt(3) == 0 ? null : value(TYPES.get(f));
      }
      table.row(row);
    }
    return table;
  }

  private Object value(DataType type) {
    return switch (type) {
      case BOOL -> rng.nextInt(2) == 0;
      case INT8 -> (byte) edge(Byte.MIN_VALUE, Byte.MAX_VALUE);
      case INT16 -> (short) edge(Short.MIN_VALUE, Short.MAX_VALUE);
      case INT32 -> (int) edge(Integer.MIN_VALUE, Integer.MAX_VALUE);
      case INT64 -> edge(Long.MIN_VALUE, Long.MAX_VALUE);
      case FLOAT -> rng.nextInt(20) == 0 ? Float.NaN : (float) real();
      case DOUBLE -> rng.nextInt(20) == 0 ? Double.NaN : real();
      case VARCHAR -> word();
      default -> json(2);
    };
  }

  /// Returns a value at the edge of `[min, max]` or near zero.
  private long edge(long min, long max) {
    return switch (rng.nextInt(8)) {
      case 0 -> min;
      case 1 -> max;
      case 2 -> max - 1;
      default -> rng.nextInt(11) - 5;
    };
  }

  private double real() {
    double[] pool = {0, -0.0, 0.1, 0.5, 1, -1, 2, 3.25, 1e10, -1e10, 9007199254740992.0};
    return pool[rng.nextInt(pool.length)];
  }

  private String word() {
    StringBuilder out = new StringBuilder();
    String[] letters = {"a", "b", "%", "_", "é", "中", "😀", "\uff5e", "\\\\"};
    for (int n = rng.nextInt(4); n > 0; n--) {
      out.append(letters[rng.nextInt(letters.length)]);
    }
    return out.toString();
  }

  private String json(int depth) {
    return switch (rng.nextInt(depth == 0 ? 6 : 9)) {
      case 0 -> "null";
      case 1 -> rng.nextInt(2) == 0 ? "true" : "false";
      case 2 -> Long.toString(edge(Long.MIN_VALUE, Long.MAX_VALUE));
      case 3 -> number(real());
      case 4, 5 -> "\"" + word() + "\"";
      case 6 -> list(depth);
      default ->
          "{\"a\": "
              + json(depth - 1)
              + ", \"b\" :"
              + json(depth - 1)
              + ",\"l\": "
              + list(depth)
              + "}";
    };
  }

  private String list(int depth) {
    StringBuilder out = new StringBuilder("[");
    for (int n = rng.nextInt(4); n > 0; n--) {
      out.append(json(depth - 1)).append(n == 1 ? "" : ", ");
    }
    return out.append(']').toString();
  }

  private static String number(double value) {
    return String.format(Locale.ROOT, "%.3f", value);
  }

  /// Returns a filter for [#table] with at most `depth` levels of logical operators.
  public String filter(int depth) {
    if (depth > 0) {
      switch (rng.nextInt(5)) {
        case 0 -> {
          return "(" + filter(depth - 1) + " and " + filter(depth - 1) + ")";
        }
        case 1 -> {
          return "(" + filter(depth - 1) + " or " + filter(depth - 1) + ")";
        }
        case 2 -> {
          return "not (" + filter(depth - 1) + ")";
        }
        default -> {}
      }
    }
    return leaf();
  }

  /// Returns a filter whose nested chains test a few operands many times. Its constants include the
  /// [#TEMPLATES].
  public String chains() {
    inElement = rng.nextInt(8) == 0;
    List<Supplier<String>> predicates = new ArrayList<>();
    for (int n = 1 + rng.nextInt(2); n > 0; n--) {
      predicates.add(predicatesOfOneOperand());
    }
    String chain = chain(predicates, rng.nextInt(3));
    String filter = inElement ? "match_any(" + STRUCT + ", " + chain + ")" : chain;
    inElement = false;
    return filter;
  }

  private String chain(List<Supplier<String>> predicates, int depth) {
    StringJoiner chain = new StringJoiner(rng.nextInt(2) == 0 ? " and " : " or ", "(", ")");
    for (int n = 2 + rng.nextInt(3); n > 0; n--) {
      String operand =
          depth > 0 && rng.nextInt(3) == 0
              ? chain(predicates, depth - 1)
              : rng.nextInt(12) == 0 ? leaf() : pick(predicates).get();
      chain.add(rng.nextInt(5) == 0 ? "not (" + operand + ")" : operand);
    }
    return chain.toString();
  }

  private <T> T pick(List<T> choices) {
    return choices.get(rng.nextInt(choices.size()));
  }

  private Supplier<String> predicatesOfOneOperand() {
    boolean json = !inElement && rng.nextInt(3) == 0;
    boolean array = !inElement && !json && rng.nextInt(2) == 0;
    DataType type = json ? DataType.JSON : pick(MEMBERS);
    String operand =
        array
            ? STRUCT + "[" + rng.nextInt(3) + "]" + member(type)
            : field(type) + (json ? pick(List.of(KEYS)) : "");
    int family = rng.nextInt(json || array ? 5 : 4);
    return () ->
        switch (family) {
          case 0, 1 ->
              rng.nextInt(4) == 0
                  ? operand + (family == 0 ? " in [" : " not in [") + constants(type) + "]"
                  : operand + (family == 0 ? " == " : " != ") + edgeConstant(type);
          case 2, 3 -> {
            String range = rng.nextInt(3) == 0 ? range(type, operand) : null;
            yield range != null ? range : operand + " " + op() + " " + edgeConstant(type);
          }
          default -> {
            String list = "(" + (json ? operand : STRUCT + member(type)) + ", ";
            yield rng.nextInt(3) == 0
                ? "array_contains"
                    + pick(List.of("_any", "_all"))
                    + list
                    + "["
                    + constants(type)
                    + "])"
                : "array_contains" + list + edgeConstant(type) + ")";
          }
        };
  }

  /// Like [#constant], with numbers that differ only before rounding or only in their type.
  private String edgeConstant(DataType type) {
    if ((!type.isFloating() && type != DataType.JSON) || rng.nextInt(2) == 0) {
      return constant(type);
    }
    return pick(
        List.of(
            ("0 -0.0 0.1 0.1000000001 0.0999999999 1 1.0 1e39 -1e39 9007199254740992.0"
                    + " 9007199254740993 9223372036854775807 9223372036854775808.0 {nan} {inf}")
                .split(" ", -1)));
  }

  /// Returns a single predicate. If the drawn kind does not apply to the drawn type, it is a
  /// comparison.
  private String leaf() {
    if (!inElement && rng.nextInt(5) == 0) {
      return structPredicate();
    }
    List<DataType> types = inElement ? MEMBERS : TYPES;
    DataType type = types.get(rng.nextInt(types.size()));
    String field = field(type);
    boolean json = type == DataType.JSON;
    String operand = json ? field + KEYS[rng.nextInt(KEYS.length)] : field;
    switch (rng.nextInt(9)) {
      case 0 -> {
        return field + (rng.nextInt(2) == 0 ? " is null" : " is not null");
      }
      case 1 -> {
        return operand + (rng.nextInt(2) == 0 ? " in [" : " not in [") + constants(type) + "]";
      }
      case 2 -> {
        String range = range(type, operand);
        if (range != null) {
          return range;
        }
      }
      case 3 -> {
        if (type == DataType.VARCHAR || json) {
          return rng.nextInt(3) == 0
              ? operand + (rng.nextInt(2) == 0 ? " =~ \"" : " !~ \"") + regex() + "\""
              : operand + " like \"" + pattern() + "\"";
        }
        return twoFields(type);
      }
      case 4 -> {
        if (type.isInteger() || type.isFloating() || json) {
          return arithmetic(type, operand);
        }
      }
      case 5, 6 -> {
        if (json) {
          return jsonPredicate(field, operand);
        }
      }
      default -> {}
    }
    return rng.nextInt(4) == 0
        ? constant(type) + " " + op() + " " + operand
        : operand + " " + op() + " " + constant(type);
  }

  private String op() {
    return OPS[rng.nextInt(OPS.length)];
  }

  private String twoFields(DataType type) {
    DataType other = type;
    if (type.isInteger() || type.isFloating()) {
      // The six numeric types follow BOOL.
      other = TYPES.get(1 + rng.nextInt(6));
    }
    if (type == DataType.JSON || type == DataType.VARCHAR) {
      other = DataType.VARCHAR;
      type = DataType.VARCHAR;
    }
    return field(type) + " " + op() + " " + field(other);
  }

  private String structPredicate() {
    DataType type = MEMBERS.get(rng.nextInt(MEMBERS.size()));
    String list = STRUCT + member(type);
    String element = STRUCT + "[" + rng.nextInt(3) + "]" + member(type);
    return switch (rng.nextInt(8)) {
      case 0 -> element + " " + op() + " " + constant(type);
      case 1 -> element + " in [" + constants(type) + "]";
      case 2 -> "array_contains(" + list + ", " + constant(type) + ")";
      case 3 -> "array_contains_all(" + list + ", [" + constants(type) + "])";
      case 4 ->
          "array_length("
              + (rng.nextInt(2) == 0 ? STRUCT : list)
              + ") "
              + op()
              + " "
              + rng.nextInt(5);
      default -> match();
    };
  }

  private String match() {
    int mode = rng.nextInt(MATCHES.length);
    inElement = true;
    String test = filter(1);
    inElement = false;
    // match_all and match_any take no threshold.
    String threshold = mode < 2 ? "" : ", threshold=" + (1 + rng.nextInt(3));
    return MATCHES[mode] + "(" + STRUCT + ", " + test + threshold + ")";
  }

  private String jsonPredicate(String field, String operand) {
    String list = "[" + constants(DataType.JSON) + "]";
    return switch (rng.nextInt(6)) {
      case 0 -> " exists " + field + "[\"a\"]";
      case 1 -> "json_contains(" + operand + ", " + constant(DataType.JSON) + ")";
      case 2 -> "json_contains_all(" + operand + ", " + list + ")";
      case 3 -> "json_contains_any(" + operand + ", " + list + ")";
      case 4 -> "array_length(" + operand + ") " + op() + " " + rng.nextInt(4);
      default -> operand + " " + (rng.nextInt(2) == 0 ? "==" : "!=") + " " + list;
    };
  }

  private String arithmetic(DataType type, String target) {
    String[] ariths =
        type.isFloating()
            ? new String[] {"+", "-", "*", "/"}
            : new String[] {"+", "-", "*", "/", "%", "&", "|", "^"};
    String arith = ariths[rng.nextInt(ariths.length)];
    boolean divides = arith.equals("/") || arith.equals("%");
    String operand =
        divides
            ? Integer.toString(rng.nextInt(2) == 0 ? -1 : 2 + rng.nextInt(3))
            : Long.toString(edge(Long.MIN_VALUE + 1, Long.MAX_VALUE));
    DataType valueType = type == DataType.JSON ? DataType.INT64 : type;
    return "(" + target + " " + arith + " " + operand + ") " + op() + " " + constant(valueType);
  }

  private @Nullable String range(DataType type, String operand) {
    if (type == DataType.BOOL) {
      return null;
    }
    if (type == DataType.VARCHAR) {
      return "\"a\" <= " + operand + " < \"b" + word() + "\"";
    }
    int low = rng.nextInt(8) - 4;
    return low
        + (rng.nextInt(2) == 0 ? " < " : " <= ")
        + operand
        + (rng.nextInt(2) == 0 ? " < " : " <= ")
        + (low + 1 + rng.nextInt(4));
  }

  private String pattern() {
    StringBuilder out = new StringBuilder();
    String[] parts = {"%", "_", "\\\\%", "\\\\_", "\\\\\\\\", "a", "b", "中"};
    for (int n = rng.nextInt(5); n > 0; n--) {
      out.append(parts[rng.nextInt(parts.length)]);
    }
    return out.toString();
  }

  private String regex() {
    StringBuilder out = new StringBuilder(rng.nextInt(3) == 0 ? "^" : "");
    String[] parts = {".", "[ab]", "a*", "(b|中)", "a", "\\\\."};
    for (int n = rng.nextInt(4); n > 0; n--) {
      out.append(parts[rng.nextInt(parts.length)]);
    }
    return out.toString();
  }

  private String constants(DataType type) {
    StringBuilder out = new StringBuilder();
    int n = rng.nextInt(10) == 0 ? 40 : rng.nextInt(4);
    for (; n > 0; n--) {
      out.append(constant(type)).append(n == 1 ? "" : ", ");
    }
    return out.toString();
  }

  private String constant(DataType type) {
    if (type == DataType.BOOL) {
      return rng.nextInt(2) == 0 ? "true" : "false";
    }
    if (type == DataType.VARCHAR) {
      return "\"" + word() + "\"";
    }
    if (type.isInteger()) {
      return Long.toString(edge(Long.MIN_VALUE, Long.MAX_VALUE));
    }
    if (type.isFloating()) {
      return rng.nextInt(2) == 0 ? Integer.toString(rng.nextInt(7) - 3) : number(real());
    }
    return switch (rng.nextInt(6)) {
      case 0 -> "true";
      case 1 -> "\"" + word() + "\"";
      case 2 -> number(real());
      case 3 -> "[" + constant(DataType.JSON) + "]";
      default -> Long.toString(rng.nextInt(7) - 3);
    };
  }
}
