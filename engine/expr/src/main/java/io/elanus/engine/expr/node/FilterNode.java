package io.elanus.engine.expr.node;

import io.elanus.base.id.FieldId;
import io.elanus.engine.expr.plan.AccessPath;
import io.elanus.engine.expr.plan.IndexPlanner;
import io.elanus.engine.expr.source.ChunkCursor;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// An operator of a compiled filter.
///
/// A three-valued result is represented by two bit sets, the true rows and the true or unknown
/// rows, so that `and`, `or` and `not` are word-wise operations.
///
/// Immutable.
public abstract class FilterNode {
  /// Evaluates the current chunk. In all bit sets, bit 0 is the chunk's first row.
  ///
  /// @param mask the rows to evaluate; output bits outside it may be arbitrary
  /// @param trueRows receives the rows where this node is true
  /// @param trueOrUnknown receives the rows where this node is not false
  public abstract void eval(ChunkCursor chunk, long[] mask, long[] trueRows, long[] trueOrUnknown);

  /// Returns an access path to the rows where this node equals `truth`, or null if no index
  /// applies.
  public @Nullable AccessPath plan(IndexPlanner planner, boolean truth) {
    return null;
  }

  /// Adds the fields that the conditions of this node read.
  public void collectFields(Set<FieldId> ids) {}

  /// Returns the relative cost per row; a numeric comparison costs 1.
  public abstract int cost();
}
