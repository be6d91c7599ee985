package io.elanus.engine.expr.node;

import io.elanus.engine.expr.index.KeyRange;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.plan.AccessPath;
import io.elanus.engine.expr.plan.IndexPlanner;
import io.elanus.engine.expr.source.ChunkCursor;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A test of one field that is unknown where the field is null. Subclasses fill the plain answers
/// and may leave anything in null rows and outside the mask.
///
/// Immutable.
public abstract class FieldNode extends FilterNode {
  final int slot;

  public FieldNode(int slot) {
    this.slot = slot;
  }

  /// Writes the answers of all rows that are in `mask`, a superset of them is fine.
  public abstract void fill(ChunkCursor chunk, long[] mask, long[] out);

  /// Keys of an index that pass, or don't when [#isInverted]; null when keys don't tell.
  @Nullable List<KeyRange> keyRanges() {
    return null;
  }

  boolean isInverted() {
    return false;
  }

  @Override
  public @Nullable AccessPath plan(IndexPlanner planner, boolean truth) {
    ScalarIndex index = planner.index(slot, ScalarIndex.Kind.VALUES, List.of());
    List<KeyRange> keys = index == null ? null : keyRanges();
    if (index == null || keys == null) {
      return null;
    }
    AccessPath path = planner.planRanges(slot, index, keys);
    return truth != isInverted() ? path : planner.complement(slot, path);
  }

  @Override
  public void eval(ChunkCursor chunk, long[] mask, long[] trueRows, long[] trueOrUnknown) {
    int words = chunk.words();
    long[] valid = chunk.borrow();
    boolean hasNulls = chunk.validity(slot, valid);
    for (int w = 0; w < words; w++) {
      valid[w] = hasNulls ? valid[w] : -1L;
    }
    // `possible` serves as the mask of rows worth reading until the answers are there.
    long any = 0;
    for (int w = 0; w < words; w++) {
      trueOrUnknown[w] = mask[w] & valid[w];
      any |= trueOrUnknown[w];
    }
    if (any != 0) {
      fill(chunk, trueOrUnknown, trueRows);
    }
    for (int w = 0; w < words; w++) {
      long matches = any == 0 ? 0 : trueRows[w] & valid[w];
      trueRows[w] = matches;
      trueOrUnknown[w] = matches | ~valid[w];
    }
    chunk.recycle(valid);
  }
}
