package io.elanus.engine.index.vector.dense;

import io.elanus.base.column.Column;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.util.IdSet;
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
    int pageSize = params.pageSize();
    TopK all = new TopK();
    // The spare page makes up for the rows that the first one has missed.
    index.search(queries, query, params.depthOf(k) + pageSize, plain, filter, all);
    TopK firstPage = new TopK();
    int replaced = 0;
    out.reset(k, index.metric());
    if (k % pageSize == 0) {
      index.search(queries, query, pageSize, plain, filter, firstPage);
      replaced = countReplaced(all, firstPage, index.metric().isLargerBetter());
    }
    // The two searches may round the score of a row differently.
    IdSet offered = new IdSet();
    if (replaced > 0) {
      offerFrom(firstPage, /* rank= */ 0, offered, out);
    }
    offerFrom(all, replaced, offered, out);
    out.finish();
  }

  /// Returns how many leading hits of `all` give way to `firstPage`: those that are at least as
  /// good as its last one, because even an equal row could displace a hit. Returns 0 if that would
  /// drop more than a page, as when the first page has seen only some of very many equal rows.
  private static int countReplaced(TopK all, TopK firstPage, boolean isLargerBetter) {
    if (!firstPage.isFull()) {
      return 0;
    }
    float end = firstPage.scoreAt(firstPage.size() - 1);
    int count = 0;
    while (count < all.size()
        && (isLargerBetter ? all.scoreAt(count) >= end : all.scoreAt(count) <= end)) {
      count++;
    }
    int dropped = count - firstPage.size() - firstPage.tied().length;
    return (count < all.size() || !all.isFull()) && dropped <= firstPage.size() ? count : 0;
  }

  /// Offers the hits from `rank` on, and the rows that tie with the last one.
  private static void offerFrom(TopK hits, int rank, IdSet offered, TopK out) {
    int[] tied = hits.tied();
    for (int i = rank; i < hits.size() + tied.length; i++) {
      int row = i < hits.size() ? hits.rowAt(i) : tied[i - hits.size()];
      if (offered.add(row)) {
        out.offer(row, hits.scoreAt(Math.min(i, hits.size() - 1)));
      }
    }
  }
}
