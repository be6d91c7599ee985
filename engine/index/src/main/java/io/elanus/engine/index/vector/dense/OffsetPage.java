package io.elanus.engine.index.vector.dense;

import io.elanus.base.column.Column;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.util.IdSet;
import java.util.function.DoublePredicate;
import org.jspecify.annotations.Nullable;

/// Searches for a page after the first in an index without codes, so that it repeats no hit of the
/// pages before it.
///
/// A longer search finds rows that a shorter one has missed, and these would push the last hits of
/// a page into the next one. Neighboring pages are therefore cut from the same [long
/// search][SearchParams#depthOf]. The first page has no offset to reveal that others follow, so its
/// search is repeated, and the long one only continues it.
///
/// Thread-safe.
public final class OffsetPage {
  private OffsetPage() {}

  /// Returns whether a search of `rows` asks for a later page, and its work depends on its limit.
  public static boolean appliesTo(VectorRows rows, SearchParams params) {
    return params.pageSize() > 0 && params.hasTarget() && !ExactScan.isCheap(rows);
  }

  /// Like [DenseIndex#search], for parameters that this class [applies to][#appliesTo].
  public static void search(
      DenseIndex index,
      Column queries,
      int query,
      int k,
      SearchParams params,
      @Nullable RowSet filter,
      TopK out) {
    SearchParams plain = params.withPageSize(0);
    TopK firstPage = new TopK();
    if (k % params.pageSize() == 0) {
      index.search(queries, query, params.pageSize(), plain, filter, firstPage);
    }
    TopK all = new TopK();
    // The spare page makes up for the rows that the first one has missed.
    int depth = params.depthOf(k) + params.pageSize();
    do {
      index.search(queries, query, depth, plain, filter, all);
      out.reset(k, index.metric());
      join(firstPage, all, index.metric().isLargerBetter(), out);
      depth = (int) Math.min(2L * depth, Integer.MAX_VALUE);
    } while (!out.isFull() && all.isFull());
    out.finish();
  }

  /// Offers the hits of `firstPage`, which may be empty, and those of `all` that belong after them.
  /// A row that ties with the end of a full page could displace its hits too.
  private static void join(TopK firstPage, TopK all, boolean isLargerBetter, TopK out) {
    IdSet offered = new IdSet();
    offerUnless(firstPage, _ -> false, offered, out);
    boolean hasEnd = firstPage.size() > 0 && firstPage.isFull();
    float end = hasEnd ? firstPage.scoreAt(firstPage.size() - 1) : Float.NaN;
    offerUnless(all, score -> isLargerBetter ? score >= end : score <= end, offered, out);
  }

  private static void offerUnless(TopK hits, DoublePredicate isDropped, IdSet offered, TopK out) {
    int[] tied = hits.tied();
    for (int i = 0; i < hits.size() + tied.length; i++) {
      int row = i < hits.size() ? hits.rowAt(i) : tied[i - hits.size()];
      float score = hits.scoreAt(Math.min(i, hits.size() - 1));
      if (!isDropped.test(score) && offered.add(row)) {
        out.offer(row, score);
      }
    }
  }
}
