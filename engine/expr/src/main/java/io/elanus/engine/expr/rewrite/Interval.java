package io.elanus.engine.expr.rewrite;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.NumericOps;
import io.elanus.engine.expr.tree.Value;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The numbers or strings that an order comparison or a range accepts.
record Interval(Cut low, Cut high) {
  /// A position between values: just below `value` if `side` is -1, and just above it if 1. Without
  /// a value, it is below or above all of them.
  private record Cut(@Nullable Value value, int side) {}

  /// Returns whether `value` has a place in the order of numbers or strings. NaN has none, and an
  /// unpaired surrogate changes when it is encoded for a comparison.
  static boolean isBound(Value value) {
    return value instanceof Value.Text(String text)
        ? text.codePoints().noneMatch(c -> Character.getType(c) == Character.SURROGATE)
        : value.isNumber() && !Double.isNaN(value.asDouble());
  }

  /// Returns the predicate for the values that all `predicates` accept.
  static Expr intersection(FieldRef field, List<Expr> predicates) {
    Comparator<Cut> order = order(field);
    List<Interval> all = predicates.stream().map(Interval::of).toList();
    Cut low = all.stream().map(Interval::low).max(order).orElseThrow();
    Cut high = all.stream().map(Interval::high).min(order).orElseThrow();
    return new Interval(low, high).toPredicate(field);
  }

  /// Returns predicates that together accept the values of `predicates`, without their overlaps.
  static List<Expr> union(FieldRef field, List<Expr> predicates) {
    Comparator<Cut> order = order(field);
    List<Interval> sorted =
        predicates.stream()
            .map(Interval::of)
            .sorted(Comparator.comparing(Interval::low, order))
            .toList();
    List<Interval> merged = new ArrayList<>(sorted.subList(0, 1));
    for (Interval next : sorted) {
      Interval last = merged.getLast();
      // An interval needs one bound, because that is what rejects NaN and JSON of other types.
      if (order.compare(next.low, last.high) > 0
          || (last.low.value == null && next.high.value == null)) {
        merged.add(next);
      } else if (order.compare(next.high, last.high) > 0) {
        merged.set(merged.size() - 1, new Interval(last.low, next.high));
      }
    }
    return merged.stream().map(interval -> interval.toPredicate(field)).toList();
  }

  private static Interval of(Expr predicate) {
    if (predicate instanceof Expr.Range e) {
      return new Interval(
          new Cut(e.lower(), e.lowerIncluded() ? -1 : 1),
          new Cut(e.upper(), e.upperIncluded() ? 1 : -1));
    }
    Expr.Compare e = (Expr.Compare) predicate;
    Cut cut = new Cut(e.value(), e.op() == CompareOp.LT || e.op() == CompareOp.GE ? -1 : 1);
    return e.op().holds(1)
        ? new Interval(cut, new Cut(/* value= */ null, 1))
        : new Interval(new Cut(/* value= */ null, -1), cut);
  }

  private Expr toPredicate(FieldRef field) {
    if (order(field).compare(low, high) >= 0) {
      return new Expr.In(field, List.of());
    }
    if (low.value == null) {
      return new Expr.Compare(
          field, high.side > 0 ? CompareOp.LE : CompareOp.LT, Objects.requireNonNull(high.value));
    }
    return high.value == null
        ? new Expr.Compare(field, low.side < 0 ? CompareOp.GE : CompareOp.GT, low.value)
        : new Expr.Range(field, low.value, low.side < 0, high.value, high.side > 0);
  }

  private static Comparator<Cut> order(FieldRef field) {
    return (a, b) -> {
      if (a.value == null || b.value == null) {
        return (a.value == null ? a.side : 0) - (b.value == null ? b.side : 0);
      }
      int order = compare(field, a.value, b.value);
      return order != 0 ? order : a.side - b.side;
    };
  }

  /// Orders constants as evaluation does: exactly, except that those of a FLOAT are rounded.
  private static int compare(FieldRef field, Value a, Value b) {
    if (a instanceof Value.Text(String x) && b instanceof Value.Text(String y)) {
      return PrimaryKeys.compareUtf8(x, y);
    }
    if (a instanceof Value.Int(long x)) {
      return b instanceof Value.Int(long y)
          ? Long.compare(x, y)
          : NumericOps.compare(x, b.asDouble());
    }
    if (b instanceof Value.Int(long y)) {
      return -NumericOps.compare(y, a.asDouble());
    }
    // Adding zero turns -0.0 into 0.0.
    return field.scalarType() == DataType.FLOAT
        ? Float.compare((float) a.asDouble() + 0f, (float) b.asDouble() + 0f)
        : Double.compare(a.asDouble() + 0.0, b.asDouble() + 0.0);
  }
}
