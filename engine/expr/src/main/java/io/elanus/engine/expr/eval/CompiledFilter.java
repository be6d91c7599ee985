package io.elanus.engine.expr.eval;

import io.elanus.base.error.Invariant;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.node.FilterNode;
import io.elanus.engine.expr.node.LogicNodes;
import io.elanus.engine.expr.plan.AccessPath;
import io.elanus.engine.expr.plan.IndexPlan;
import io.elanus.engine.expr.plan.IndexPlanner;
import io.elanus.engine.expr.source.ChunkCursor;
import io.elanus.engine.expr.source.ColumnSource;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// A filter that is ready to be evaluated on any [ColumnSource] of its schema. Bit sets are
/// `long[]` with row `i` at bit `i & 63` of word `i >> 6`.
///
/// Immutable. Each call allocates its own scratch memory.
public final class CompiledFilter {
  private final FilterNode root;
  private final List<FieldSchema> fields;

  /// The fraction that `random_sample` keeps, or 1 if the filter does not sample.
  private final double sampleFactor;

  CompiledFilter(FilterNode root, List<FieldSchema> fields, double sampleFactor) {
    this.root = root;
    this.sampleFactor = sampleFactor;
    this.fields = List.copyOf(fields);
  }

  List<FieldSchema> fields() {
    return fields;
  }

  /// Returns the fields that an evaluation reads, which are fewer than all in a [#residual].
  public List<FieldSchema> readFields() {
    Set<FieldId> ids = new HashSet<>();
    root.collectFields(ids);
    return fields.stream().filter(field -> ids.contains(field.id())).toList();
  }

  /// Returns the conditions that remain to be tested on the rows of `plan`, a plan of this filter.
  public CompiledFilter residual(IndexPlan plan) {
    return root instanceof LogicNodes.Junction junction
        ? new CompiledFilter(junction.withoutProven(plan), fields, sampleFactor)
        : this;
  }

  /// Returns the relative cost per row; see [FilterNode#cost].
  public int cost() {
    return root.cost();
  }

  /// Returns the length of a bit set for `rows` rows.
  public static int words(int rows) {
    return (rows + 63) >>> 6;
  }

  /// Evaluates the rows `[fromRow, toRow)`. Does not apply `random_sample`; see [#sample].
  ///
  /// @param fromRow a multiple of 64
  /// @param outBits receives a set bit for each true row; the other bits of the words touched are
  ///   cleared. It is indexed by absolute row, so threads may fill disjoint ranges concurrently.
  /// @throws io.elanus.base.error.DbException `DATA_INTEGRITY` if a stored JSON or geometry value
  ///   is corrupt
  public void evaluate(ColumnSource source, int fromRow, int toRow, long[] outBits) {
    Invariant.check(
        (fromRow & 63) == 0 && fromRow <= toRow && toRow <= source.rows(),
        "rows %d..%d of %d",
        fromRow,
        toRow,
        source.rows());
    run(source, fromRow, toRow, null, outBits);
  }

  /// Returns whether the filter has a `random_sample`.
  public boolean samples() {
    return sampleFactor < 1;
  }

  /// Applies the filter's `random_sample`, if any, to `passing` in place. The fraction refers to a
  /// whole segment, so call this once after all ranges are evaluated.
  public void sample(long[] passing) {
    if (samples()) {
      RowSampler.sample(passing, sampleFactor);
    }
  }

  /// Evaluates only the rows set in `bits` and clears those that do not match. Does not sample.
  public void retainMatching(ColumnSource source, long[] bits) {
    run(source, 0, source.rows(), bits, bits);
  }

  /// Evaluates the rows of `[fromRow, toRow)` that are set in `candidates`, or all of them if it is
  /// null.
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
    long[] mask = chunk.borrowBitSet();
    long[] trueRows = chunk.borrowBitSet();
    long[] trueOrUnknown = chunk.borrowBitSet();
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

  /// Writes the candidate rows of a chunk to `mask`. Returns false if there are none.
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

  /// Plans the filter on the indexes of `source`. Returns null if no index applies or a scan is
  /// cheaper.
  public @Nullable IndexPlan plan(ColumnSource source) {
    IndexPlan plan = planIgnoringCost(source);
    return plan != null && plan.cost() < (long) source.rows() * root.cost() ? plan : null;
  }

  /// Like [#plan], but returns the plan even if a scan is cheaper.
  @Nullable IndexPlan planIgnoringCost(ColumnSource source) {
    AccessPath access = root.plan(new IndexPlanner(source, fields), /* truth= */ true);
    return access == null ? null : new IndexPlan(access, source.rows());
  }

  /// Evaluates all rows and returns a new bit set of the matches. Does not sample.
  public long[] evaluate(ColumnSource source) {
    long[] bits = new long[words(source.rows())];
    evaluate(source, 0, source.rows(), bits);
    return bits;
  }
}
