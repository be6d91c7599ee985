package io.elanus.engine.expr.node;

import io.elanus.engine.expr.plan.AccessPath;
import io.elanus.engine.expr.plan.IndexPlanner;
import io.elanus.engine.expr.source.ChunkCursor;
import org.jspecify.annotations.Nullable;

/// A compiled tree node. It fills two bit sets for the chunk of the frame: `truths`, the rows where
/// it is true, and `possible`, the rows where it is true or unknown; so `and`, `or` and `not` are
/// word operations. Rows outside `mask` don't matter to the caller and may hold anything.
///
/// Immutable.
public abstract class FilterNode {
  public abstract void eval(ChunkCursor chunk, long[] mask, long[] trueRows, long[] trueOrUnknown);

  /// How indexes find the rows where this is `truth`; null when they can't.
  public @Nullable AccessPath plan(IndexPlanner planner, boolean truth) {
    return null;
  }

  /// Relative price of a row; cheap operands of `and` and `or` run first and spare the others rows.
  public abstract int cost();
}
