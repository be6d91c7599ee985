package io.elanus.engine.expr.node;

import io.elanus.engine.expr.index.IndexKeyRange;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.plan.AccessPath;
import io.elanus.engine.expr.plan.IndexPlanner;
import io.elanus.engine.expr.source.ChunkCursor;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Base class of predicates on one field that are unknown for null rows. Subclasses compute a
/// two-valued result, and this class applies the validity bitmap.
///
/// Immutable.
public abstract class FieldNode extends FilterNode {
  /// The index by which the chunk cursor and the index planner address the field.
  final int slot;

  public FieldNode(int slot) {
    this.slot = slot;
  }

  /// Writes the result of each row in `mask` to `out`. All other bits may be arbitrary.
  public abstract void fill(ChunkCursor chunk, long[] mask, long[] out);

  /// Returns the index keys that match, or that do not match if [#isInverted]. Returns null if the
  /// predicate cannot be expressed as key ranges.
  @Nullable List<IndexKeyRange> keyRanges() {
    return null;
  }

  boolean isInverted() {
    return false;
  }

  @Override
  public @Nullable AccessPath plan(IndexPlanner planner, boolean truth) {
    ScalarIndex index = planner.index(slot, ScalarIndex.Kind.VALUES, List.of());
    List<IndexKeyRange> keys = index == null ? null : keyRanges();
    if (index == null || keys == null) {
      return null;
    }
    AccessPath path = planner.planRanges(slot, index, keys);
    return truth != isInverted() ? path : planner.complement(slot, path);
  }

  @Override
  public void eval(ChunkCursor chunk, long[] mask, long[] trueRows, long[] trueOrUnknown) {
    int words = chunk.words();
    long[] valid = chunk.borrowBitSet();
    boolean hasNulls = chunk.copyValidity(slot, valid);
    for (int w = 0; w < words; w++) {
      valid[w] = hasNulls ? valid[w] : -1L;
    }
    // To save a buffer, trueOrUnknown temporarily holds the non-null rows to evaluate.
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
