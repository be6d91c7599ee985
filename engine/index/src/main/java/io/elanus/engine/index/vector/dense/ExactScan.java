package io.elanus.engine.index.vector.dense;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import java.lang.ref.Reference;
import org.jspecify.annotations.Nullable;

/// Brute-force search. Rows are scored in tiles that stay in the L2 cache while every query of a
/// batch is compared with them. A tile of float16, bfloat16 or int8 rows is widened to float32 once
/// for the whole batch.
///
/// Not thread-safe: each scan uses its own instance.
public final class ExactScan {
  /// A scan of this many 1-bit codes costs about as much as the rest of a request.
  public static final int MAX_CHEAP_CODES = 65_536;

  private static final long MAX_CHEAP_BYTES = 2 << 20;

  /// A shorter row takes about as long to score as one of this size.
  private static final long MIN_ROW_BYTES = 32;

  /// The target size of one tile of rows.
  private static final int TILE_BYTES = 128 << 10;

  private static final int MAX_TILE_ROWS = 1024;

  /// Longer rows are not widened, because even their smallest tile could make the scratch too large
  /// for its pool. Every scan would then leave native memory to the garbage collector.
  private static final int MAX_WIDENED_DIM = 16_384;

  private final VectorRows rows;
  private final SearchParams params;
  private final QueryBatch queries;
  private final int firstRow;
  private final int tileRows;
  private final float[] similarities;
  private final int[] ids;
  private final Cancellation cancellation = WorkScope.cancellation();

  /// The address of the widened tile, or 0 if the rows are scored where they are.
  private final long wideTile;

  private ExactScan(VectorRows rows, int firstRow, SearchParams params, SearchScratch scratch) {
    this.rows = rows;
    this.firstRow = firstRow;
    this.params = params;
    this.queries = scratch.queries;
    boolean widens =
        queries.count() > 1
            && !rows.isFloat32()
            && !rows.isBinary()
            && rows.dim() <= MAX_WIDENED_DIM;
    this.tileRows = tileRows(widens ? rows.queryBytes() : rows.strideBytes());
    this.wideTile = widens ? scratch.tileAddress((long) tileRows * rows.queryBytes()) : 0;
    scratch.ensureBatch(tileRows);
    this.similarities = scratch.similarities;
    this.ids = scratch.ids;
  }

  /// Returns whether a scan of all rows costs about as much as the rest of a request, or less.
  public static boolean isCheap(VectorRows rows) {
    return rows.isBinary()
        ? rows.count() <= MAX_CHEAP_CODES
        : rows.count() * Math.max(MIN_ROW_BYTES, rows.strideBytes()) <= MAX_CHEAP_BYTES;
  }

  /// Returns the rows per tile, rounded down to a multiple of 4 because the kernels score four rows
  /// at a time.
  private static int tileRows(long rowBytes) {
    return Math.clamp((TILE_BYTES / rowBytes) & ~3L, 16, MAX_TILE_ROWS);
  }

  /// Offers every accepted row to the collector of each query in `scratch`.
  ///
  /// @param filter the accepted rows, or null for all
  public static void scan(
      VectorRows rows, SearchParams params, @Nullable RowSet filter, SearchScratch scratch) {
    scan(rows, 0, params, filter, scratch);
  }

  /// Scans one chunk of a segment. The filter and the hits use the segment's row numbers.
  ///
  /// @param firstRow the segment row number of the chunk's first row; a multiple of 64
  public static void scan(
      VectorRows rows,
      int firstRow,
      SearchParams params,
      @Nullable RowSet filter,
      SearchScratch scratch) {
    if (params.reproducible() && rows.column().type() != DataType.BINARY_VECTOR) {
      QueryBatch queries = scratch.queries;
      for (int q = 0; q < queries.count(); q++) {
        new ReproducibleScan(rows, params, queries, q).scan(firstRow, filter);
      }
      return;
    }
    ExactScan scan = new ExactScan(rows, firstRow, params, scratch);
    try {
      if (filter == null || filter.isFull()) {
        scan.scanAll();
      } else {
        scan.scanFiltered(filter);
      }
    } finally {
      Reference.reachabilityFence(scratch);
    }
  }

  private void scanAll() {
    int count = rows.count();
    for (int from = 0; from < count; from += tileRows) {
      cancellation.check();
      int tile = Math.min(tileRows, count - from);
      VectorRows.WideRows wide = wideTile == 0 ? null : rows.widen(null, from, tile, wideTile);
      for (int q = 0; q < queries.count(); q++) {
        if (wide == null) {
          rows.scoreRange(queries.address(q), queries.factor(q), from, tile, similarities);
        } else {
          rows.scoreWide(queries.address(q), queries.factor(q), wide, similarities);
        }
        offerBlock(queries.out(q), from, tile);
      }
    }
  }

  /// Gathers the accepted rows in `ids`, relative to the chunk, and scores them a tile at a time.
  private void scanFiltered(RowSet filter) {
    long[] words = filter.words();
    int firstWord = firstRow >> 6;
    int endWord = firstWord + ((rows.count() + 63) >> 6);
    int n = 0;
    for (int w = firstWord; w < endWord; w++) {
      long bits = words[w];
      while (bits != 0) {
        ids[n++] = (w << 6) + Long.numberOfTrailingZeros(bits) - firstRow;
        bits &= bits - 1;
        if (n == tileRows) {
          scoreIds(n);
          n = 0;
        }
      }
    }
    scoreIds(n);
  }

  private void scoreIds(int n) {
    cancellation.check();
    VectorRows.WideRows wide = wideTile == 0 ? null : rows.widen(ids, 0, n, wideTile);
    for (int q = 0; q < queries.count(); q++) {
      if (wide == null) {
        rows.scoreRows(queries.address(q), queries.factor(q), ids, n, similarities);
      } else {
        rows.scoreWide(queries.address(q), queries.factor(q), wide, similarities);
      }
      offerGathered(rows, firstRow, params, ids, similarities, n, queries.out(q));
    }
  }

  private void offerBlock(TopK out, int from, int count) {
    float floor = minCompetitiveSimilarity(rows, out);
    for (int i = 0; i < count; i++) {
      if (similarities[i] >= floor) {
        float score = rows.toScore(similarities[i]);
        if (params.inRange(score, rows.metric())) {
          out.offer(firstRow + from + i, score);
          floor = minCompetitiveSimilarity(rows, out);
        }
      }
    }
  }

  /// Offers row `firstRow + ids[i]` with `similarities[i]` for each `i < n`, unless its score is
  /// outside the search range. Returns the number of rows that have improved the result.
  public static int offerGathered(
      VectorRows rows,
      int firstRow,
      SearchParams params,
      int[] ids,
      float[] similarities,
      int n,
      TopK out) {
    float floor = minCompetitiveSimilarity(rows, out);
    int improvements = 0;
    for (int i = 0; i < n; i++) {
      if (similarities[i] >= floor) {
        float score = rows.toScore(similarities[i]);
        if (params.inRange(score, rows.metric())) {
          improvements += similarities[i] > floor ? 1 : 0;
          out.offer(firstRow + ids[i], score);
          floor = minCompetitiveSimilarity(rows, out);
        }
      }
    }
    return improvements;
  }

  /// Returns the lowest similarity that can still enter the result, given the search range.
  public static float minCompetitiveSimilarity(VectorRows rows, SearchParams params, TopK out) {
    if (out.isFull() || !params.isRange()) {
      return minCompetitiveSimilarity(rows, out);
    }
    return rows.metric().isLargerBetter() ? params.radius() : -params.radius();
  }

  private static float minCompetitiveSimilarity(VectorRows rows, TopK out) {
    if (!out.isFull()) {
      return Float.NEGATIVE_INFINITY;
    }
    return rows.metric().isLargerBetter() ? out.worstScore() : -out.worstScore();
  }
}
