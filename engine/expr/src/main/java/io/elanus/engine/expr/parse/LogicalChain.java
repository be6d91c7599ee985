package io.elanus.engine.expr.parse;

import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.Value;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Collects the operands of a chain of `and` or `or`. Constants are folded and nested chains of the
/// same operator are flattened, so a chain of any length becomes one node.
///
/// The error messages use Milvus's wording, which says "logical and" even for a `random_sample`
/// within an `or`.
///
/// Not thread-safe.
final class LogicalChain {
  private final boolean isAnd;
  private final List<Expr> predicates = new ArrayList<>();

  /// The trailing `random_sample`, which [#build] applies to the whole chain.
  private Expr.@Nullable RandomSample sample;

  /// Whether a constant decides the result: false in an `and`, or true in an `or`.
  private boolean shortCircuited;

  private boolean hasElementFilter;

  LogicalChain(boolean isAnd) {
    this.isAnd = isAnd;
  }

  /// Converts a condition, a BOOL field or a boolean literal to a predicate. Returns null for other
  /// operands.
  static @Nullable Expr asPredicate(Operand operand) {
    return switch (operand) {
      case Operand.Condition(Expr expr) -> expr;
      case Operand.Column(FieldRef field) when field.type() == DataType.BOOL ->
          new Expr.Compare(field, CompareOp.EQ, Value.of(true));
      case Operand.Constant(Value.Bool(boolean truth), boolean template) when !template ->
          truth ? Expr.TRUE : Expr.FALSE;
      case Operand.Constant _, Operand.Column _, Operand.Arithmetic _, Operand.Length _ -> null;
    };
  }

  void add(Operand operand) {
    Expr predicate = asPredicate(operand);
    if (predicate == null) {
      throw ParseFailure.planError(
          "'" + (isAnd ? "and" : "or") + "' can only be used between boolean expressions");
    }
    if (sample != null) {
      throw ParseFailure.planError(
          "random sample expression can only be the last expression in the logical and expression");
    }
    if (predicate instanceof Expr.RandomSample random) {
      if (!isAnd) {
        throw ParseFailure.planError(
            "random sample expression cannot be used in logical and expression");
      }
      sample = random;
      predicate = random.predicate();
      if (predicate == null) {
        return;
      }
    }
    if (hasElementFilter) {
      throw ParseFailure.planError(
          "element filter expression can only be the last expression in the logical and"
              + " expression");
    }
    hasElementFilter = ExprAnalysis.elementFilter(predicate) != null;
    if (hasElementFilter && !isAnd) {
      throw ParseFailure.planError(
          "element filter expression cannot be used in logical or expression");
    }
    switch (predicate) {
      case Expr.Constant(boolean truth) -> shortCircuited |= truth != isAnd;
      case Expr.And(List<Expr> operands) when isAnd -> predicates.addAll(operands);
      case Expr.Or(List<Expr> operands) when !isAnd -> predicates.addAll(operands);
      default -> predicates.add(predicate);
    }
  }

  Operand build() {
    Expr joined =
        shortCircuited
            ? (isAnd ? Expr.FALSE : Expr.TRUE)
            : predicates.isEmpty()
                ? (isAnd ? Expr.TRUE : Expr.FALSE)
                : predicates.size() == 1
                    ? predicates.get(0)
                    : isAnd ? new Expr.And(predicates) : new Expr.Or(predicates);
    Expr.RandomSample last = sample;
    if (last == null) {
      return new Operand.Condition(joined);
    }
    return new Operand.Condition(
        new Expr.RandomSample(joined.equals(Expr.TRUE) ? null : joined, last.factor()));
  }
}
