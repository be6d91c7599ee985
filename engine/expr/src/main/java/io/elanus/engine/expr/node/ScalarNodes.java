package io.elanus.engine.expr.node;

import io.elanus.base.error.Invariant;
import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.index.IndexKeyRange;
import io.elanus.engine.expr.tree.ArithOp;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.Value;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/// Creates the nodes for predicates on boolean, numeric and string columns. Constants must already
/// be cast to the column's type. A `slot` is the index of a field among those that the filter
/// reads.
///
/// Thread-safe.
public final class ScalarNodes {
  private ScalarNodes() {}

  /// Unwraps a constant that must be an integer.
  public static long longValue(Value value) {
    Invariant.check(value instanceof Value.Int, "%s is not an integer", value);
    return ((Value.Int) value).value();
  }

  static byte[] utf8(Value value) {
    Invariant.check(value instanceof Value.Text, "%s is not a string", value);
    return ((Value.Text) value).value().getBytes(StandardCharsets.UTF_8);
  }

  private static boolean booleanValue(Value value) {
    Invariant.check(value instanceof Value.Bool, "%s is not a boolean", value);
    return ((Value.Bool) value).value();
  }

  /// Creates the node for `column op value`.
  public static FilterNode compare(int slot, DataType type, CompareOp op, Value value) {
    return switch (type.physicalType()) {
      case BOOLEAN -> {
        boolean expected = booleanValue(value);
        yield new NumberNodes.BoolIn(
            slot,
            op.holds(Boolean.compare(false, expected)),
            op.holds(Boolean.compare(true, expected)));
      }
      case INT8, INT16, INT32, INT64 -> compareLong(slot, op, longValue(value));
      case FLOAT32 -> {
        float real = (float) value.asDouble();
        yield compareReal(slot, op, Math.nextDown(real), real, Math.nextUp(real));
      }
      case FLOAT64 -> {
        double real = value.asDouble();
        yield compareReal(slot, op, Math.nextDown(real), real, Math.nextUp(real));
      }
      default -> compareString(slot, op, utf8(value));
    };
  }

  private static FilterNode compareLong(int slot, CompareOp op, long value) {
    boolean isEmpty =
        (op == CompareOp.LT && value == Long.MIN_VALUE)
            || (op == CompareOp.GT && value == Long.MAX_VALUE);
    if (isEmpty) {
      return longInterval(slot, 1, 0, /* inverted= */ false);
    }
    return switch (op) {
      case LT -> longInterval(slot, Long.MIN_VALUE, value - 1, /* inverted= */ false);
      case LE -> longInterval(slot, Long.MIN_VALUE, value, /* inverted= */ false);
      case GT -> longInterval(slot, value + 1, Long.MAX_VALUE, /* inverted= */ false);
      case GE -> longInterval(slot, value, Long.MAX_VALUE, /* inverted= */ false);
      case EQ -> longInterval(slot, value, value, /* inverted= */ false);
      case NE -> longInterval(slot, value, value, /* inverted= */ true);
    };
  }

  /// Creates the node for `low <= x <= high`, negated if `inverted`. Callers pass `[1, 0]` for the
  /// empty interval.
  private static FilterNode longInterval(int slot, long low, long high, boolean inverted) {
    return new NumberNodes.LongInterval(slot, low, high, inverted);
  }

  /// Creates the node for a `value` whose neighbors in the column's type are `below` and `above`.
  private static FilterNode compareReal(
      int slot, CompareOp op, double below, double value, double above) {
    double infinity = Double.POSITIVE_INFINITY;
    if ((op == CompareOp.LT && value == -infinity) || (op == CompareOp.GT && value == infinity)) {
      return new NumberNodes.RealInterval(slot, infinity, -infinity, /* inverted= */ false);
    }
    return switch (op) {
      case LT -> new NumberNodes.RealInterval(slot, -infinity, below, /* inverted= */ false);
      case LE -> new NumberNodes.RealInterval(slot, -infinity, value, /* inverted= */ false);
      case GT -> new NumberNodes.RealInterval(slot, above, infinity, /* inverted= */ false);
      case GE -> new NumberNodes.RealInterval(slot, value, infinity, /* inverted= */ false);
      case EQ -> new NumberNodes.RealInterval(slot, value, value, /* inverted= */ false);
      case NE -> new NumberNodes.RealInterval(slot, value, value, /* inverted= */ true);
    };
  }

  private static FilterNode compareString(int slot, CompareOp op, byte[] value) {
    return switch (op) {
      case LT, LE -> new StringNodes.Interval(slot, IndexKeyRange.below(value, op == CompareOp.LE));
      case GT, GE -> new StringNodes.Interval(slot, IndexKeyRange.above(value, op == CompareOp.GE));
      case EQ -> new StringNodes.Equal(slot, value, /* negated= */ false);
      case NE -> new StringNodes.Equal(slot, value, /* negated= */ true);
    };
  }

  /// Creates the node for `lower < column < upper`.
  public static FilterNode range(int slot, Expr.Range e) {
    DataType type = e.field().type();
    if (type.isIntegerBacked()) {
      long low = longValue(e.lower());
      long high = longValue(e.upper());
      boolean isEmpty =
          (!e.lowerIncluded() && low == Long.MAX_VALUE)
              || (!e.upperIncluded() && high == Long.MIN_VALUE);
      return isEmpty
          ? longInterval(slot, 1, 0, /* inverted= */ false)
          : longInterval(
              slot,
              e.lowerIncluded() ? low : low + 1,
              e.upperIncluded() ? high : high - 1,
              /* inverted= */ false);
    }
    if (type.isFloating()) {
      return new LogicNodes.Junction(
          /* isAnd= */ true,
          List.of(
              compare(slot, type, e.lowerIncluded() ? CompareOp.GE : CompareOp.GT, e.lower()),
              compare(slot, type, e.upperIncluded() ? CompareOp.LE : CompareOp.LT, e.upper())));
    }
    return new StringNodes.Interval(
        slot,
        new IndexKeyRange(utf8(e.lower()), e.lowerIncluded(), utf8(e.upper()), e.upperIncluded()));
  }

  /// Creates the node for `column in [values]`.
  public static FilterNode in(int slot, DataType type, List<Value> values) {
    if (type == DataType.BOOL) {
      return new NumberNodes.BoolIn(
          slot, values.contains(Value.of(false)), values.contains(Value.of(true)));
    }
    if (type.isIntegerBacked()) {
      return new NumberNodes.LongIn(slot, ElementPredicates.numberSet(type, values));
    }
    if (type.isFloating()) {
      return new NumberNodes.RealIn(slot, ElementPredicates.numberSet(type, values));
    }
    List<byte[]> expected = new ArrayList<>(values.size());
    for (Value value : values) {
      expected.add(utf8(value));
    }
    return new StringNodes.In(slot, new BytesSet(expected));
  }

  /// Creates the node for `(column arith k) op v`. Integer `x + k op v` is rewritten to `x op v -
  /// k`, and subtraction likewise. If the new bound overflows, the result is the same for every
  /// `x`.
  public static FilterNode arithmetic(int slot, Expr.Arithmetic e) {
    if (e.field().type().isFloating()) {
      return new NumberNodes.RealArithmetic(
          slot, e.arith(), e.operand().asDouble(), e.op(), e.value().asDouble());
    }
    long k = longValue(e.operand());
    long v = longValue(e.value());
    if (e.arith() == ArithOp.ADD || e.arith() == ArithOp.SUB) {
      boolean add = e.arith() == ArithOp.ADD;
      long bound = add ? v - k : v + k;
      // The sign tests of Math.subtractExact and Math.addExact.
      boolean overflows = ((add ? v ^ k : ~(v ^ k)) & (v ^ bound)) < 0;
      if (!overflows) {
        return compareLong(slot, e.op(), bound);
      }
      int order = v < 0 ? 1 : -1;
      return e.op().holds(order)
          ? longInterval(slot, Long.MIN_VALUE, Long.MAX_VALUE, /* inverted= */ false)
          : longInterval(slot, 1, 0, /* inverted= */ false);
    }
    return new NumberNodes.LongArithmetic(slot, e.arith(), k, e.op(), v);
  }
}
