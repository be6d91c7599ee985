package io.elanus.engine.expr.node;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.index.IndexKeyRange;
import io.elanus.engine.expr.index.SortableKeys;
import io.elanus.engine.expr.node.ArrayNodes.ElementPredicate;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.NumericOps;
import io.elanus.engine.expr.tree.TextPattern;
import io.elanus.engine.expr.tree.Value;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.DoublePredicate;
import java.util.function.LongFunction;
import java.util.function.LongPredicate;

/// Creates predicates on array elements, specialized by element type. String predicates reuse the
/// value test of a column node, whose slot (0) is never read.
///
/// Thread-safe.
final class ElementPredicates {
  private ElementPredicates() {}

  static ElementPredicate of(DataType element, Expr.Compare e) {
    CompareOp op = e.op();
    if (isText(element)) {
      return string((StringNodes.VariableWidthNode) ScalarNodes.compare(0, element, op, e.value()));
    }
    if (element.isFloating()) {
      double expected = narrowed(element, e.value());
      return floating(element, x -> NumericOps.holds(op, x, expected));
    }
    long expected = integer(e.value());
    return integer(element, x -> op.holds(Long.compare(x, expected)));
  }

  static ElementPredicate equal(DataType element, Value value) {
    return in(element, List.of(value));
  }

  static ElementPredicate of(DataType element, Expr.In e) {
    return in(element, e.values());
  }

  /// Returns a membership predicate. Constants of an incompatible type are ignored.
  static ElementPredicate in(DataType element, List<Value> values) {
    List<Value> compatible = compatible(element, values);
    if (isText(element)) {
      return string((StringNodes.VariableWidthNode) ScalarNodes.in(0, element, compatible));
    }
    LongSet set = numberSet(element, compatible);
    return element.isFloating()
        ? floating(element, x -> !Double.isNaN(x) && set.contains(NumberNodes.realKey(x)))
        : integer(element, set::contains);
  }

  /// Returns the index key ranges that are equivalent to [#in].
  static List<IndexKeyRange> keyRanges(DataType element, List<Value> values) {
    List<Value> compatible = compatible(element, values);
    if (isText(element)) {
      return compatible.stream().map(ScalarNodes::utf8).map(IndexKeyRange::of).toList();
    }
    LongFunction<byte[]> key =
        element.isFloating()
            ? bits -> SortableKeys.ofReal(Double.longBitsToDouble(bits))
            : SortableKeys::ofLong;
    return numberSet(element, compatible).values().mapToObj(key).map(IndexKeyRange::of).toList();
  }

  private static List<Value> compatible(DataType element, List<Value> values) {
    List<Value> compatible = new ArrayList<>();
    for (Value value : values) {
      boolean isCompatible =
          switch (value) {
            case Value.Text _ -> isText(element);
            case Value.Int _, Value.Real _ -> element.isInteger() || element.isFloating();
            case Value.Bool _ -> element == DataType.BOOL;
            case Value.ListOf _ -> false;
          };
      if (isCompatible) {
        compatible.add(value);
      }
    }
    return compatible;
  }

  /// Encodes constants for lookups, dropping those that no element can equal, such as NaN or 1.5
  /// for integers.
  static LongSet numberSet(DataType element, List<Value> values) {
    long[] keys = new long[values.size()];
    int n = 0;
    for (Value value : values) {
      if (element.isFloating()) {
        double real = narrowed(element, value);
        if (!Double.isNaN(real)) {
          keys[n++] = NumberNodes.realKey(real);
        }
      } else if (!(value instanceof Value.Real(double real))) {
        keys[n++] = integer(value);
      } else if (real == Math.rint(real) && Math.abs(real) < 0x1p63) {
        keys[n++] = (long) real;
      }
    }
    return LongSet.of(Arrays.copyOf(keys, n));
  }

  static ElementPredicate of(DataType element, Expr.Range e) {
    ElementPredicate low =
        of(
            element,
            new Expr.Compare(
                e.field(), e.lowerIncluded() ? CompareOp.GE : CompareOp.GT, e.lower()));
    ElementPredicate high =
        of(
            element,
            new Expr.Compare(
                e.field(), e.upperIncluded() ? CompareOp.LE : CompareOp.LT, e.upper()));
    return (bytes, from, index) -> low.test(bytes, from, index) && high.test(bytes, from, index);
  }

  static ElementPredicate of(TextPattern pattern) {
    return string(new StringNodes.Matches(0, pattern));
  }

  static ElementPredicate of(DataType element, Expr.Arithmetic e) {
    CompareOp op = e.op();
    if (element.isFloating()) {
      boolean isFloat = element == DataType.FLOAT;
      double operand = narrowed(element, e.operand());
      double expected = narrowed(element, e.value());
      return floating(
          element,
          x -> {
            double result = NumericOps.apply(e.arith(), x, operand);
            return NumericOps.holds(op, isFloat ? (float) result : result, expected);
          });
    }
    long operand = integer(e.operand());
    long expected = integer(e.value());
    return integer(
        element, x -> op.holds(NumericOps.compareResult(e.arith(), x, operand, expected)));
  }

  private static boolean isText(DataType element) {
    return element == DataType.VARCHAR || element == DataType.STRING;
  }

  /// Rounds a constant to the precision of the elements.
  private static double narrowed(DataType element, Value value) {
    return element == DataType.FLOAT ? (float) value.asDouble() : value.asDouble();
  }

  private static long integer(Value value) {
    return value instanceof Value.Bool(boolean truth)
        ? (truth ? 1 : 0)
        : ScalarNodes.longValue(value);
  }

  private static ElementPredicate integer(DataType element, LongPredicate predicate) {
    return (bytes, from, index) -> predicate.test(ArrayRows.integerAt(element, bytes, from, index));
  }

  private static ElementPredicate floating(DataType element, DoublePredicate predicate) {
    return (bytes, from, index) -> predicate.test(ArrayRows.realAt(element, bytes, from, index));
  }

  private static ElementPredicate string(StringNodes.VariableWidthNode predicate) {
    return (bytes, from, index) -> {
      int start = ArrayRows.stringOffset(bytes, from, index);
      int end = ArrayRows.stringOffset(bytes, from, index + 1);
      return predicate.acceptsLength(end - start) && predicate.test(bytes, start, end);
    };
  }
}
