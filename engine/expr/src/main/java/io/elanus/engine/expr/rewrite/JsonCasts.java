package io.elanus.engine.expr.rewrite;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CastPath;
import io.elanus.engine.expr.json.JsonPathReader;
import io.elanus.engine.expr.tree.Expr;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/// Writes the cast functions of a collection's indexes into its filters. The meaning of the result
/// depends neither on the index files of a segment nor on the definitions that a node knows, so all
/// rows are treated alike, and caches need only the filter as their key.
///
/// Immutable.
public final class JsonCasts {
  private record Path(FieldId field, List<String> steps) {}

  private final Set<Path> paths;

  public JsonCasts(List<CastPath> casts) {
    paths =
        casts.stream()
            .map(cast -> new Path(cast.field(), JsonPathReader.parsePointer(cast.pointer())))
            .collect(Collectors.toUnmodifiableSet());
  }

  /// Wraps each comparison of a cast path with a number in an [Expr.StringToDouble].
  public Expr applyTo(Expr expr) {
    if (paths.isEmpty()) {
      return expr;
    }
    return switch (expr) {
      case Expr.And(List<Expr> operands) -> new Expr.And(applyTo(operands));
      case Expr.Or(List<Expr> operands) -> new Expr.Or(applyTo(operands));
      case Expr.Not(Expr operand) -> new Expr.Not(applyTo(operand));
      case Expr.RandomSample(Expr predicate, double factor) when predicate != null ->
          new Expr.RandomSample(applyTo(predicate), factor);
      case Expr.FieldPredicate e
          when paths.contains(new Path(e.field().id(), e.field().path()))
              && Expr.StringToDouble.appliesTo(e) ->
          new Expr.StringToDouble(e);
      default -> expr;
    };
  }

  private List<Expr> applyTo(List<Expr> operands) {
    return operands.stream().map(this::applyTo).toList();
  }
}
