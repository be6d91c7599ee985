package io.elanus.role.proxy.search;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.common.ingest.JsonText;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.read.ReadStepRunner;
import io.elanus.role.proxy.reduce.Fusion;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.role.proxy.reduce.RowOrder;
import io.elanus.role.proxy.rerank.Chain;
import io.elanus.role.proxy.validation.ReadLimits;
import io.elanus.role.proxy.validation.RequestParams;
import io.elanus.wire.service.CallContext;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Decides which hits of a search are reranked and sorted, and which of them are returned.
///
/// Pages fit together if they are cut from one ranking, so the candidates must not grow with the
/// offset. With `elanus.candidates`, they are the same for all pages. Otherwise they are the hits
/// of the page itself, which is reordered on its own.
///
/// @param chain null unless the hits are reranked
/// @param order null unless they are then sorted by fields
/// @param groups null unless the ranges count groups instead of hits
/// @param candidates the hits to reorder, by their rank in the search or in the fusion
/// @param page the reordered hits to return
record Ranking(
    @Nullable Chain chain,
    @Nullable SearchOrder order,
    @Nullable GroupPlan groups,
    Range candidates,
    Range page) {
  /// `limit` hits or groups after skipping `offset`.
  record Range(int offset, int limit) {
    static final Range ALL = new Range(/* offset= */ 0, Integer.MAX_VALUE);

    int end() {
      return offset + limit;
    }
  }

  /// Plans the ranking of a request for the hits in `window`.
  ///
  /// @param candidates the value of `elanus.candidates`, or 0
  static Ranking of(
      @Nullable Chain chain,
      @Nullable SearchOrder order,
      @Nullable GroupPlan grouping,
      Fusion.ScoreMode groupScore,
      Range window,
      int candidates) {
    boolean isFormula = chain != null && chain.isFormula();
    if (isFormula && order != null) {
      throw DbException.invalid(
          "order_by and function rerank cannot be used together; sort in the function chain");
    }
    // A formula may separate the hits of a group, so no page of groups can be cut from its result.
    if (isFormula && grouping != null && candidates > 0) {
      throw DbException.invalid(
          PropertyKeys.CANDIDATES
              + " cannot be used with both group_by_field and a function chain;"
              + " group with the chain's operator group_by");
    }
    GroupPlan groups = isFormula ? null : grouping;
    Chain ranker =
        chain == null || groups == null
            ? chain
            : chain.grouped(groups.key(), groups.size(), groupScore);
    // No page starts at such an offset. Milvus defines it to skip sorted hits.
    boolean skipsSorted = order != null && window.offset > 0 && window.offset < window.limit;
    int count = candidates == 0 && skipsSorted ? window.end() : candidates;
    return count == 0
        ? new Ranking(ranker, order, groups, window, Range.ALL)
        : new Ranking(ranker, order, groups, new Range(/* offset= */ 0, count), window);
  }

  /// Returns `elanus.candidates`, which may be inside the JSON object `params`, or an empty string.
  static String candidatesIn(Map<String, String> params) {
    String json = RequestParams.getString(params, "params");
    // The test spares other searches the parsing.
    Map<String, String> inner =
        json.contains(PropertyKeys.CANDIDATES) ? JsonText.members(json) : null;
    return new SearchParameter<String>(PropertyKeys.CANDIDATES, "an integer", text -> text)
        .read(params, inner == null ? Map.of() : inner, /* defaultValue= */ "");
  }

  /// Parses the value of `elanus.candidates`. Returns 0 if it is empty.
  static int parseCandidates(String text, ReadLimits limits) {
    if (text.isEmpty()) {
      return 0;
    }
    Long count = RequestParams.tryParseLong(text);
    if (count == null) {
      throw DbException.invalid(
          PropertyKeys.CANDIDATES + " [" + text + "] is invalid, it should be an integer");
    }
    limits.checkTopK(PropertyKeys.CANDIDATES, count);
    return count.intValue();
  }

  /// Returns whether the candidates are the hits of the requested page.
  boolean isOfPage() {
    return page.equals(Range.ALL);
  }

  /// Returns whether the candidates are returned as they are found.
  boolean isIdentity() {
    return chain == null && order == null && isOfPage();
  }

  /// Returns the fields that reranking and sorting need.
  List<FieldId> fields() {
    List<FieldId> fields = new ArrayList<>(chain == null ? List.of() : chain.fields());
    if (order != null) {
      order.addFields(fields);
    }
    return fields;
  }

  /// Returns the page, in its final order.
  ///
  /// @param selected the candidates among the reranked `hits`
  CompletableFuture<RankedRows> page(
      ReadStepRunner steps,
      CallContext context,
      CachedCollection collection,
      RankedRows hits,
      Range selected) {
    if (order == null && selected.equals(Range.ALL) && isOfPage()) {
      return CompletableFuture.completedFuture(hits);
    }
    return steps.rank(
        context,
        collection,
        List.of(hits),
        () ->
            order == null
                ? slice(slice(hits, selected), page)
                : order.page(slice(hits, selected), groups, page.offset, page.limit));
  }

  private RankedRows slice(RankedRows hits, Range range) {
    if (range.equals(Range.ALL)) {
      return hits;
    }
    Column values = groups == null ? null : groups.key().valuesOf(hits::column);
    return RowOrder.page(hits, /* sortKeys= */ List.of(), values, range.offset, range.limit);
  }
}
