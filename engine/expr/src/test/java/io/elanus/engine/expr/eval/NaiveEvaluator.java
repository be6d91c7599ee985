package io.elanus.engine.expr.eval;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.tree.ArithOp;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.ContainsMode;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.Value;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// An independent, row-at-a-time reference implementation of filters. It uses arbitrary-precision
/// numbers, regular expressions for LIKE, and fully parsed JSON documents.
public final class NaiveEvaluator {
  /// The value of a JSON path that does not exist.
  private static final Object MISSING = new Object();

  private final CollectionSchema schema;

  /// The index of the struct element that `$[member]` refers to.
  private int element;

  public NaiveEvaluator(CollectionSchema schema) {
    this.schema = schema;
  }

  private @Nullable Object value(FieldRef field, @Nullable Object[] row) {
    if (field.field().name().startsWith("$[")) {
      int offset = schema.fields().indexOf(schema.field(field.id()));
      return ((List<?>) Objects.requireNonNull(row[offset])).get(element);
    }
    return row[schema.fields().indexOf(field.field())];
  }

  /// Evaluates one row. Returns null for unknown.
  public @Nullable Boolean eval(Expr expr, @Nullable Object[] row) {
    return switch (expr) {
      case Expr.Constant(boolean value) -> value;
      case Expr.And(List<Expr> operands) -> {
        Boolean result = true;
        for (Expr operand : operands) {
          Boolean b = eval(operand, row);
          if (b == null) {
            result = (result == null || result) ? null : false;
          } else if (!b) {
            result = false;
          }
        }
        yield result;
      }
      case Expr.Or(List<Expr> operands) -> {
        Boolean result = false;
        for (Expr operand : operands) {
          Boolean b = eval(operand, row);
          if (b == null) {
            result = (result == null || !result) ? null : true;
          } else if (b) {
            result = true;
          }
        }
        yield result;
      }
      case Expr.Not(Expr operand) -> {
        Boolean b = eval(operand, row);
        yield b == null ? null : !b;
      }
      case Expr.IsNull(FieldRef field, boolean negated) -> (value(field, row) == null) != negated;
      case Expr.Exists(FieldRef field) -> {
        Object doc = value(field, row);
        yield doc != null && !isEmpty(valueAtPath(field, doc));
      }
      case Expr.CompareFields(FieldRef left, CompareOp op, FieldRef right) -> {
        Object a = value(left, row);
        Object b = value(right, row);
        yield (a == null || b == null) ? null : compare(a, op, b);
      }
      case Expr.Compare e ->
          leaf(e.field(), row, v -> compare(v, e.op(), constant(e.field(), e.value())));
      case Expr.In e ->
          leaf(
              e.field(),
              row,
              v ->
                  e.values().stream()
                      .anyMatch(c -> compare(v, CompareOp.EQ, constant(e.field(), c))));
      case Expr.Range e ->
          leaf(
              e.field(),
              row,
              v ->
                  compare(
                          v,
                          e.lowerIncluded() ? CompareOp.GE : CompareOp.GT,
                          constant(e.field(), e.lower()))
                      && compare(
                          v,
                          e.upperIncluded() ? CompareOp.LE : CompareOp.LT,
                          constant(e.field(), e.upper())));
      case Expr.Regex e -> regex(e, row);
      case Expr.Like e ->
          leaf(e.field(), row, v -> v instanceof String s && like(e.pattern().text(), s));
      case Expr.Contains e -> leaf(e.field(), row, v -> contains(v, e));
      case Expr.ArrayLength e ->
          leaf(
              e.field(),
              row,
              v ->
                  compare(
                      (long) (v instanceof List<?> list ? list.size() : 0),
                      e.op(),
                      object(e.value())));
      case Expr.Arithmetic e -> leaf(e.field(), row, v -> arithmetic(e, v));
      case Expr.StringToDouble _ ->
          throw new AssertionError("JsonCastTest compares casts with stored numbers instead");
      case Expr.ArrayPredicate(Expr inner) -> eval(inner, row);
      case Expr.Match e -> match(e, row);
      default -> throw new IllegalArgumentException(expr.toString());
    };
  }

  private @Nullable Boolean regex(Expr.Regex e, @Nullable Object[] row) {
    Pattern pattern = Pattern.compile(e.pattern().text(), Pattern.UNIX_LINES);
    return Boolean.TRUE.equals(leaf(e.field(), row, v -> v instanceof String))
        ? leaf(e.field(), row, v -> pattern.matcher((String) v).find())
        : null;
  }

  private @Nullable Boolean match(Expr.Match e, @Nullable Object[] row) {
    int memberIndex =
        schema.fields().indexOf(schema.field(ExprAnalysis.referencedFields(e.predicate()).first()));
    if (row[memberIndex] == null) {
      return null;
    }
    int count = ((List<?>) row[memberIndex]).size();
    int hits = 0;
    for (element = 0; element < count; element++) {
      hits += Boolean.TRUE.equals(eval(e.predicate(), row)) ? 1 : 0;
    }
    return switch (e.mode()) {
      case ALL -> hits == count;
      case ANY, FILTER -> hits >= 1;
      case LEAST -> hits >= e.threshold();
      case MOST -> hits <= e.threshold();
      case EXACT -> hits == e.threshold();
    };
  }

  private interface ValuePredicate {
    boolean test(Object value);
  }

  /// Tests the value that `field` refers to. The result is unknown for a null row, and false for an
  /// array index out of range.
  private @Nullable Boolean leaf(FieldRef field, @Nullable Object[] row, ValuePredicate test) {
    Object value = value(field, row);
    if (value == null) {
      return null;
    }
    if (field.isArray() && !field.path().isEmpty()) {
      List<?> list = (List<?>) value;
      int index = Integer.parseInt(field.path().get(0));
      return index < list.size() && test.test(Objects.requireNonNull(list.get(index)));
    }
    return test.test(field.isJson() ? valueAtPath(field, value) : value);
  }

  private static Object valueAtPath(FieldRef field, Object text) {
    Object current = new NaiveJson((String) text).read();
    for (String key : field.path()) {
      if (current instanceof Map<?, ?> map && map.containsKey(key)) {
        current = Objects.requireNonNull(map.get(key));
      } else if (current instanceof List<?> list
          && key.matches("\\d+")
          && Integer.parseInt(key) < list.size()) {
        current = Objects.requireNonNull(list.get(Integer.parseInt(key)));
      } else {
        return MISSING;
      }
    }
    return current;
  }

  private static boolean isEmpty(Object value) {
    return value.equals(MISSING)
        || value.equals(NaiveJson.NULL)
        || (value instanceof Map<?, ?> map && map.values().stream().allMatch(v -> isEmpty(v)))
        || (value instanceof List<?> list && list.stream().allMatch(v -> isEmpty(v)));
  }

  private static Object object(Value value) {
    return switch (value) {
      case Value.Bool(boolean v) -> v;
      case Value.Int(long v) -> v;
      case Value.Real(double v) -> v;
      case Value.Text(String v) -> v;
      case Value.ListOf(List<Value> elements) ->
          elements.stream().map(NaiveEvaluator::object).toList();
    };
  }

  private static Object constant(FieldRef field, Value value) {
    return field.scalarType() == DataType.FLOAT ? (Object) (float) value.asDouble() : object(value);
  }

  /// Compares two values. Values of incompatible types are unequal and unordered.
  private static boolean compare(Object a, CompareOp op, Object b) {
    if (b instanceof List<?> && !(a instanceof List<?>)) {
      return false;
    }
    if (a instanceof Boolean x && b instanceof Boolean y) {
      return op.holds(x.compareTo(y));
    }
    if (a instanceof String x && b instanceof String y) {
      return op.holds(
          Arrays.compareUnsigned(
              x.getBytes(StandardCharsets.UTF_8), y.getBytes(StandardCharsets.UTF_8)));
    }
    if (a instanceof Number x && b instanceof Number y) {
      if (Double.isNaN(x.doubleValue()) || Double.isNaN(y.doubleValue())) {
        return op == CompareOp.NE;
      }
      return op.holds(exact(x).compareTo(exact(y)));
    }
    boolean lists = a instanceof List<?> && b instanceof List<?>;
    boolean equal = lists && sameList((List<?>) a, (List<?>) b);
    return op == CompareOp.NE ? !equal : op == CompareOp.EQ && equal;
  }

  private static boolean sameList(List<?> a, List<?> b) {
    boolean same = a.size() == b.size();
    for (int i = 0; same && i < a.size(); i++) {
      same =
          compare(Objects.requireNonNull(a.get(i)), CompareOp.EQ, Objects.requireNonNull(b.get(i)));
    }
    return same;
  }

  private static BigDecimal exact(Number number) {
    return number instanceof Double || number instanceof Float
        ? new BigDecimal(number.doubleValue())
        : BigDecimal.valueOf(number.longValue());
  }

  private static boolean like(String pattern, String value) {
    StringBuilder regex = new StringBuilder();
    for (int i = 0; i < pattern.length(); i++) {
      char c = pattern.charAt(i);
      boolean escaped =
          c == '\\' && i + 1 < pattern.length() && "%_\\".indexOf(pattern.charAt(i + 1)) >= 0;
      if (escaped) {
        i++;
      }
      regex.append(
          escaped
              ? Pattern.quote("" + pattern.charAt(i))
              : c == '%' ? ".*" : c == '_' ? "." : Pattern.quote("" + c));
    }
    return Pattern.compile(regex.toString(), Pattern.DOTALL).matcher(value).matches();
  }

  private static boolean contains(Object value, Expr.Contains e) {
    if (!(value instanceof List<?> list)) {
      return false;
    }
    Predicate<Value> isContained =
        w ->
            list.stream()
                .anyMatch(
                    v -> compare(Objects.requireNonNull(v), CompareOp.EQ, constant(e.field(), w)));
    return e.mode() == ContainsMode.ALL
        ? e.values().stream().allMatch(isContained)
        : e.values().stream().anyMatch(isContained);
  }

  private static boolean arithmetic(Expr.Arithmetic e, Object value) {
    if (!(value instanceof Number number)) {
      return e.op() == CompareOp.NE;
    }
    if (number instanceof Float) {
      double k = (float) e.operand().asDouble();
      float x = (float) real(e.arith(), number.doubleValue(), k);
      return compare(x, e.op(), (float) e.value().asDouble());
    }
    if (number instanceof Double && e.arith().isBitwise()) {
      return e.op() == CompareOp.NE;
    }
    if (number instanceof Double) {
      double x = real(e.arith(), number.doubleValue(), e.operand().asDouble());
      return compare(x, e.op(), e.value().asDouble());
    }
    BigInteger x = BigInteger.valueOf(number.longValue());
    BigInteger k = BigInteger.valueOf(((Value.Int) e.operand()).value());
    BigInteger result =
        switch (e.arith()) {
          case ADD -> x.add(k);
          case SUB -> x.subtract(k);
          case MUL -> x.multiply(k);
          case DIV -> x.divide(k);
          case MOD -> x.remainder(k);
          case BIT_AND -> x.and(k);
          case BIT_OR -> x.or(k);
          case BIT_XOR -> x.xor(k);
        };
    return e.op().holds(result.compareTo(BigInteger.valueOf(((Value.Int) e.value()).value())));
  }

  private static double real(ArithOp op, double x, double k) {
    return switch (op) {
      case ADD -> x + k;
      case SUB -> x - k;
      case MUL -> x * k;
      case DIV -> x / k;
      case MOD -> x % k;
      case BIT_AND, BIT_OR, BIT_XOR -> throw new IllegalArgumentException(op.symbol());
    };
  }
}
