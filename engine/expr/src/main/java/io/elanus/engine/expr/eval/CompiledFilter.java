package io.elanus.engine.expr.eval;

import io.elanus.base.error.Invariant;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.node.FilterNode;
import io.elanus.engine.expr.plan.AccessPath;
import io.elanus.engine.expr.plan.IndexPlan;
import io.elanus.engine.expr.plan.IndexPlanner;
import io.elanus.engine.expr.source.ChunkCursor;
import io.elanus.engine.expr.source.ColumnSource;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A compiled filter. Bit sets are `long[]` with row `i` at bit `i & 63` of word `i >> 6`.
///
/// Thread-safe: immutable, scratch memory belongs to the call.
public final class CompiledFilter {
  private final FilterNode root;
  private final List<FieldSchema> fields;
  private final double sampleFactor;

  CompiledFilter(FilterNode root, List<FieldSchema> fields, double sampleFactor) {
    this.root = root;
    this.sampleFactor = sampleFactor;
    this.fields = List.copyOf(fields);
  }

  List<FieldSchema> fields() {
    return fields;
  }

  /// Relative price of a row, as of a [io.elanus.engine.expr.node.FilterNode].
  int cost() {
    return root.cost();
  }

  /// Words a bit set of `rows` rows takes.
  public static int words(int rows) {
    return (rows + 63) >>> 6;
  }

  /// Sets the bits of the rows `fromRow .. toRow` for which the filter is true and clears the
  /// others, up to the end of the last word touched. `fromRow` must be a multiple of 64; rows keep
  /// their absolute place in `outBits`, so ranges of one source may be filled by different threads.
  /// What `random_sample` takes is not cut out yet: see [#sample]. Throws `DATA_INTEGRITY` for a
  /// JSON value that can't be parsed.
  public void evaluate(ColumnSource source, int fromRow, int toRow, long[] outBits) {
    Invariant.check(
        (fromRow & 63) == 0 && fromRow <= toRow && toRow <= source.rows(),
        "rows %d..%d of %d",
        fromRow,
        toRow,
        source.rows());
    run(source, fromRow, toRow, null, outBits);
  }

  /// Leaves of the rows that pass those that `random_sample` takes; all when the filter has none.
  /// The share is one of a whole segment, so this comes once, when all its ranges are evaluated.
  public void sample(long[] passing) {
    if (sampleFactor < 1) {
      RowSampler.sample(passing, sampleFactor);
    }
  }

  /// Clears the bits of the rows that don't pass, sampled or not; only those in `bits` are looked
  /// at.
  public void retainMatching(ColumnSource source, long[] bits) {
    run(source, 0, source.rows(), bits, bits);
  }

  private void run(
      ColumnSource source, int fromRow, int toRow, long @Nullable [] candidates, long[] outBits) {
    if (fromRow == toRow) {
      return;
    }
    try (var _ = WorkScope.temporary()) {
      run(new ChunkCursor(source, fields), fromRow, toRow, candidates, outBits);
    }
  }

  private void run(
      ChunkCursor chunk, int fromRow, int toRow, long @Nullable [] candidates, long[] outBits) {
    long[] mask = chunk.borrow();
    long[] trueRows = chunk.borrow();
    long[] trueOrUnknown = chunk.borrow();
    for (int from = fromRow; from < toRow; from += ChunkCursor.CHUNK_ROWS) {
      int rows = Math.min(ChunkCursor.CHUNK_ROWS, toRow - from);
      if (!fillMask(candidates, from, rows, mask)) {
        continue;
      }
      chunk.moveTo(from, rows);
      int words = chunk.words();
      root.eval(chunk, mask, trueRows, trueOrUnknown);
      for (int w = 0; w < words; w++) {
        trueRows[w] &= mask[w];
      }
      System.arraycopy(trueRows, 0, outBits, from >>> 6, words);
    }
  }

  /// The rows to look at of a chunk; false when there are none.
  private static boolean fillMask(long @Nullable [] candidates, int from, int rows, long[] mask) {
    int words = words(rows);
    long any = 0;
    for (int w = 0; w < words; w++) {
      mask[w] = candidates == null ? -1L : candidates[(from >>> 6) + w];
      any |= mask[w];
    }
    if ((rows & 63) != 0) {
      mask[words - 1] &= (1L << (rows & 63)) - 1;
    }
    return any != 0;
  }

  /// How the indexes of `source` find the rows that pass; null when there are none to use, or when
  /// testing every row costs less.
  public @Nullable IndexPlan plan(ColumnSource source) {
    IndexPlan plan = planIgnoringCost(source);
    return plan != null && plan.cost() < (long) source.rows() * root.cost() ? plan : null;
  }

  /// The same whatever it costs.
  @Nullable IndexPlan planIgnoringCost(ColumnSource source) {
    AccessPath access = root.plan(new IndexPlanner(source, fields), true);
    return access == null ? null : new IndexPlan(access, source.rows());
  }

  /// The bits of all rows that pass, before a sample is taken.
  public long[] evaluate(ColumnSource source) {
    long[] bits = new long[words(source.rows())];
    evaluate(source, 0, source.rows(), bits);
    return bits;
  }
}
