package io.elanus.role.proxy.query;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.eval.ElementFilter;
import io.elanus.engine.expr.eval.FilterCompiler;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.role.proxy.plan.FilterPlan;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.role.proxy.validation.RequestParams;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Selects the results of a query with an `element_filter`. These are the matching elements of a
/// struct array, so the offset and limit count elements. Shards return whole rows, each with at
/// least one match, and the elements are found here.
///
/// @param cursor the last element of an iterator's previous page, or null
record ElementPage(ElementFilter filter, QueryTask.Page page, @Nullable Cursor cursor) {
  private static final String LAST_KEY = "query_iter_last_pk";
  private static final String LAST_OFFSET = "query_iter_last_element_offset";

  /// An element, identified by the text of its row's primary key and its offset in the array.
  record Cursor(String key, long offset) {}

  /// The `rows` of a page, and for each the `offsets` of its elements on that page.
  record Selection(RankedRows rows, List<int[]> offsets) {}

  /// Returns null if the filter selects rows. Throws PARAMETER_INVALID for an invalid cursor.
  static @Nullable ElementPage of(
      FilterPlan filter, QueryTask.Page page, Map<String, String> params, FieldSchema primaryKey) {
    Expr.Match match = ExprAnalysis.elementFilter(filter.expr());
    String key = params.get(LAST_KEY);
    Long offset = RequestParams.getLong(params, LAST_OFFSET);
    if (key == null && offset == null) {
      return match == null
          ? null
          : new ElementPage(FilterCompiler.compileElements(match), page, /* cursor= */ null);
    }
    if (match == null || !page.iterating() || key == null || offset == null || offset < 0) {
      throw DbException.invalid(
          "invalid query iterator cursor params: "
              + LAST_KEY
              + " and a non-negative "
              + LAST_OFFSET
              + " must be provided together, and only when iterator=true and the filter is an element_filter");
    }
    if (primaryKey.type() == DataType.INT64) {
      key = String.valueOf(RequestParams.getLong(params, LAST_KEY));
    }
    return new ElementPage(FilterCompiler.compileElements(match), page, new Cursor(key, offset));
  }

  /// Returns a page of rows that holds this page of elements. The cursor's row may contribute none.
  QueryTask.Page rowPage() {
    long limit = page.limit() < 0 ? -1 : page.depth() + (cursor == null ? 0 : 1);
    return new QueryTask.Page(/* offset= */ 0, limit, page.iterating(), page.ignoreGrowing());
  }

  /// Cuts the page from the rows of [#rowPage], which must have the fields that `filter` reads.
  Selection select(RankedRows rows) {
    int count = rows.keys().size();
    if (count == 0) {
      return new Selection(rows, List.of());
    }
    Map<FieldId, Column> columns = new TreeMap<>();
    filter.fields().forEach(field -> columns.put(field.id(), rows.column(field)));
    List<int[]> matches = filter.matchingOffsets(ColumnSource.of(new ColumnBatch(count, columns)));
    int[] selected = new int[count];
    List<int[]> offsets = new ArrayList<>();
    long toSkip = page.offset();
    long remaining = page.limit() < 0 ? Long.MAX_VALUE : page.limit();
    for (int row = 0; row < count && remaining > 0; row++) {
      int[] elements = afterCursor(rows.keys().keyAt(row), matches.get(row));
      int from = (int) Math.min(toSkip, elements.length);
      int taken = (int) Math.min(remaining, elements.length - from);
      toSkip -= from;
      remaining -= taken;
      if (taken > 0) {
        selected[offsets.size()] = row;
        offsets.add(
            taken == elements.length ? elements : Arrays.copyOfRange(elements, from, from + taken));
      }
    }
    return new Selection(rows.take(Arrays.copyOf(selected, offsets.size())), offsets);
  }

  /// The iterator's filter excludes the rows before the cursor, but not the cursor's own.
  private int[] afterCursor(Object key, int[] elements) {
    Cursor last = cursor;
    return last == null || !last.key.equals(key.toString())
        ? elements
        : Arrays.stream(elements).filter(offset -> offset > last.offset).toArray();
  }
}
