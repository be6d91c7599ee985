package io.elanus.engine.expr.node;

import io.elanus.base.id.FieldId;
import io.elanus.engine.expr.plan.AccessPath;
import io.elanus.engine.expr.plan.IndexPlanner;
import io.elanus.engine.expr.source.ChunkCursor;
import io.elanus.engine.expr.tree.Condition;
import io.elanus.engine.expr.tree.ExprAnalysis;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Wraps a leaf of a filter to report its work to `explain`. A leaf names its method through
/// [ChunkCursor#touch].
///
/// Immutable.
public final class ConditionNode extends FilterNode {
  private final Condition condition;
  private final FilterNode leaf;

  public ConditionNode(Condition condition, FilterNode leaf) {
    this.condition = condition;
    this.leaf = leaf;
  }

  public Condition condition() {
    return condition;
  }

  @Override
  public void eval(ChunkCursor chunk, long[] mask, long[] trueRows, long[] trueOrUnknown) {
    leaf.eval(chunk, mask, trueRows, trueOrUnknown);
    chunk.report(condition, mask);
  }

  @Override
  public @Nullable AccessPath plan(IndexPlanner planner, boolean truth) {
    AccessPath path = leaf.plan(planner, truth);
    return path == null ? null : path.serving(condition);
  }

  @Override
  public void collectFields(Set<FieldId> ids) {
    ids.addAll(ExprAnalysis.referencedFields(condition.expr()));
  }

  @Override
  public int cost() {
    return leaf.cost();
  }
}
