package io.elanus.engine.expr.node;

import io.elanus.engine.expr.source.ChunkCursor;

/// Evaluates `is null` and `is not null`. The result is never unknown.
///
/// Immutable.
public final class IsNullNode extends FilterNode {
  private final int slot;
  private final boolean negated;

  public IsNullNode(int slot, boolean negated) {
    this.slot = slot;
    this.negated = negated;
  }

  @Override
  public void eval(ChunkCursor chunk, long[] mask, long[] trueRows, long[] trueOrUnknown) {
    // trueRows first receives the validity bitmap, in which a set bit means not null.
    boolean hasNulls = chunk.copyValidity(slot, trueRows);
    for (int w = 0; w < chunk.words(); w++) {
      long valid = hasNulls ? trueRows[w] : -1L;
      trueRows[w] = negated ? valid : ~valid;
      trueOrUnknown[w] = trueRows[w];
    }
  }

  @Override
  public int cost() {
    return 1;
  }
}
