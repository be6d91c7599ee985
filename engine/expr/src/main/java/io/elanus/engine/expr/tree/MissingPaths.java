package io.elanus.engine.expr.tree;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/// Finds the conditions of a filter that a row can satisfy by lacking a dynamic key or JSON path,
/// as with `!=`, `is null` or a negation. If the path is misspelled, every row satisfies them.
///
/// Thread-safe.
public final class MissingPaths {
  private MissingPaths() {}

  /// Returns the distinct paths whose absence may make a row match, in the order of the filter.
  public static List<FieldRef> matchedBy(Expr filter) {
    Set<FieldRef> paths = new LinkedHashSet<>();
    excluding(
        filter,
        path -> {
          paths.add(path);
          return false;
        });
    return List.copyOf(paths);
  }

  /// Returns a filter that matches no row for its lack of a path that `isMissing` in all rows. Its
  /// matches are among those of `filter`.
  public static Expr excluding(Expr filter, Predicate<FieldRef> isMissing) {
    return excluding(filter, isMissing, /* isNegated= */ false);
  }

  private static Expr excluding(Expr expr, Predicate<FieldRef> isMissing, boolean isNegated) {
    UnaryOperator<List<Expr>> each =
        operands -> operands.stream().map(e -> excluding(e, isMissing, isNegated)).toList();
    return switch (expr) {
      case Expr.And(List<Expr> operands) -> new Expr.And(each.apply(operands));
      case Expr.Or(List<Expr> operands) -> new Expr.Or(each.apply(operands));
      case Expr.Not(Expr operand) -> new Expr.Not(excluding(operand, isMissing, !isNegated));
      case Expr.RandomSample(Expr predicate, double factor) when predicate != null ->
          new Expr.RandomSample(excluding(predicate, isMissing, isNegated), factor);
      case Expr.FieldPredicate leaf
          when leaf.field().isJson()
              && !leaf.field().path().isEmpty()
              && (isNegated || !needsValue(leaf))
              && isMissing.test(leaf.field()) ->
          new Expr.Constant(isNegated);
      default -> expr;
    };
  }

  /// Returns true only if the predicate is certainly not true for a missing path.
  private static boolean needsValue(Expr.FieldPredicate leaf) {
    return switch (leaf) {
      case Expr.Compare e -> e.op() != CompareOp.NE;
      case Expr.IsNull e -> e.negated();
      case Expr.Contains e -> !e.values().isEmpty();
      case Expr.Range _, Expr.In _, Expr.Like _, Expr.Regex _, Expr.Exists _ -> true;
      default -> false;
    };
  }

  /// Returns a filter for the rows that have `path`. `exists` alone is false for an empty array.
  public static Expr having(FieldRef path) {
    return new Expr.Or(
        List.of(
            new Expr.Exists(path),
            new Expr.Compare(path, CompareOp.EQ, new Value.ListOf(List.of()))));
  }
}
