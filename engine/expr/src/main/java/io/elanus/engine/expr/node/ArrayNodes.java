package io.elanus.engine.expr.node;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.error.Invariant;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.index.IndexKeyRange;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.plan.AccessPath;
import io.elanus.engine.expr.plan.IndexPlanner;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.ContainsMode;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.Value;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Nodes for predicates on ARRAY columns, whose layout is defined by [ArrayRows]. A comparison with
/// an out-of-range element is false, even for `!=`. A null row is unknown.
///
/// Thread-safe.
public final class ArrayNodes {
  private ArrayNodes() {}

  /// Creates the node for the predicate wrapped by an [Expr.ArrayPredicate]. `slot` is the index of
  /// the array field among the fields that the filter reads.
  ///
  /// @param regexWhenMissing the result of a regular expression on an out-of-range element
  public static FilterNode of(int slot, Expr expr, boolean regexWhenMissing) {
    return switch (expr) {
      case Expr.ArrayLength e ->
          new Length(slot, e.field().field(), e.op(), ScalarNodes.longValue(e.value()));
      case Expr.Contains e -> contains(slot, elementType(e.field()), e.mode(), e.values());
      case Expr.Compare e when e.field().path().isEmpty() -> {
        Invariant.check(e.value() instanceof Value.ListOf, "array compared with %s", e.value());
        yield new Equal(
            slot,
            elementType(e.field()),
            equalities(elementType(e.field()), ((Value.ListOf) e.value()).elements()),
            e.op() == CompareOp.NE);
      }
      case Expr.Compare e ->
          elementAt(slot, e.field(), ElementPredicates.of(elementType(e.field()), e));
      case Expr.Range e ->
          elementAt(slot, e.field(), ElementPredicates.of(elementType(e.field()), e));
      case Expr.In e -> elementAt(slot, e.field(), ElementPredicates.of(elementType(e.field()), e));
      case Expr.Like e -> elementAt(slot, e.field(), ElementPredicates.of(e.pattern()));
      case Expr.Regex e ->
          elementAt(slot, e.field(), ElementPredicates.of(e.pattern()), regexWhenMissing);
      case Expr.Arithmetic e ->
          elementAt(slot, e.field(), ElementPredicates.of(elementType(e.field()), e));
      default -> throw new IllegalStateException("not an array predicate: " + expr);
    };
  }

  private static DataType elementType(FieldRef field) {
    return field.scalarType();
  }

  private static FilterNode elementAt(int slot, FieldRef field, ElementPredicate predicate) {
    return elementAt(slot, field, predicate, /* whenMissing= */ false);
  }

  /// Creates the node for `array[index]`. An index of more than nine digits may overflow an int and
  /// is out of range for any array.
  private static FilterNode elementAt(
      int slot, FieldRef field, ElementPredicate predicate, boolean whenMissing) {
    String step = field.path().get(0);
    int index = step.length() > 9 ? Integer.MAX_VALUE : Integer.parseInt(step);
    return new ElementAt(slot, elementType(field), index, predicate, whenMissing);
  }

  private static List<ElementPredicate> equalities(DataType element, List<Value> values) {
    List<ElementPredicate> tests = new ArrayList<>(values.size());
    for (Value value : values) {
      tests.add(ElementPredicates.equal(element, value));
    }
    return tests;
  }

  private static FilterNode contains(
      int slot, DataType element, ContainsMode mode, List<Value> values) {
    List<Value> distinct = List.copyOf(new LinkedHashSet<>(values));
    return mode == ContainsMode.ALL
        ? new ContainsAll(slot, element, distinct)
        : new ContainsAny(slot, element, distinct);
  }

  /// A predicate on one array element.
  interface ElementPredicate {
    /// Tests element `index` of the encoded array that starts at `bytes[from]`.
    boolean test(byte[] bytes, int from, int index);
  }

  private abstract static class ArrayNode extends StringNodes.VariableWidthNode {
    final DataType element;

    ArrayNode(int slot, DataType element) {
      super(slot);
      this.element = element;
    }

    @Override
    public int cost() {
      return 8;
    }
  }

  private static final class ElementAt extends ArrayNode {
    private final int index;
    private final ElementPredicate predicate;
    private final boolean whenMissing;

    ElementAt(
        int slot, DataType element, int index, ElementPredicate predicate, boolean whenMissing) {
      super(slot, element);
      this.whenMissing = whenMissing;
      this.index = index;
      this.predicate = predicate;
    }

    @Override
    boolean test(byte[] bytes, int from, int to) {
      return index < ArrayRows.length(element, bytes, from, to)
          ? predicate.test(bytes, from, index)
          : whenMissing;
    }
  }

  /// Evaluates `array_length` on an array of scalars or vectors.
  private static final class Length extends ArrayNode {
    private final CompareOp op;
    private final long expected;
    private final int dim;

    Length(int slot, FieldSchema field, CompareOp op, long expected) {
      super(slot, field.arrayElement());
      this.op = op;
      this.expected = expected;
      this.dim = field.dim();
    }

    @Override
    boolean test(byte[] bytes, int from, int to) {
      int length =
          element.isVector()
              ? (to - from) / element.widthBytes(dim)
              : ArrayRows.length(element, bytes, from, to);
      return op.holds(Long.compare(length, expected));
    }
  }

  private static final class ContainsAny extends ArrayNode {
    private final List<Value> values;
    private final ElementPredicate member;

    ContainsAny(int slot, DataType element, List<Value> values) {
      super(slot, element);
      this.values = values;
      this.member = ElementPredicates.in(element, values);
    }

    @Override
    List<IndexKeyRange> keyRanges() {
      return ElementPredicates.keyRanges(element, values);
    }

    @Override
    boolean test(byte[] bytes, int from, int to) {
      return anyElementMatches(member, element, bytes, from, to);
    }
  }

  private static boolean anyElementMatches(
      ElementPredicate predicate, DataType element, byte[] bytes, int from, int to) {
    int length = ArrayRows.length(element, bytes, from, to);
    for (int i = 0; i < length; i++) {
      if (predicate.test(bytes, from, i)) {
        return true;
      }
    }
    return false;
  }

  private static final class ContainsAll extends ArrayNode {
    private final List<Value> values;
    private final List<ElementPredicate> expected;

    ContainsAll(int slot, DataType element, List<Value> values) {
      super(slot, element);
      this.values = values;
      this.expected = equalities(element, values);
    }

    @Override
    public @Nullable AccessPath plan(IndexPlanner planner, boolean truth) {
      ScalarIndex index = planner.index(slot, ScalarIndex.Kind.VALUES, List.of());
      if (index == null || values.isEmpty()) {
        return null;
      }
      List<AccessPath> paths = new ArrayList<>();
      for (Value value : values) {
        paths.add(
            planner.planRanges(slot, index, ElementPredicates.keyRanges(element, List.of(value))));
      }
      AccessPath all = AccessPath.Intersection.of(paths, /* coversAllOperands= */ true);
      return truth ? all : planner.complement(slot, all);
    }

    @Override
    boolean test(byte[] bytes, int from, int to) {
      for (ElementPredicate predicate : expected) {
        if (!anyElementMatches(predicate, element, bytes, from, to)) {
          return false;
        }
      }
      return true;
    }
  }

  private static final class Equal extends ArrayNode {
    private final List<ElementPredicate> expected;
    private final boolean negated;

    Equal(int slot, DataType element, List<ElementPredicate> expected, boolean negated) {
      super(slot, element);
      this.expected = expected;
      this.negated = negated;
    }

    @Override
    boolean test(byte[] bytes, int from, int to) {
      boolean same = ArrayRows.length(element, bytes, from, to) == expected.size();
      for (int i = 0; same && i < expected.size(); i++) {
        same = expected.get(i).test(bytes, from, i);
      }
      return same != negated;
    }
  }
}
