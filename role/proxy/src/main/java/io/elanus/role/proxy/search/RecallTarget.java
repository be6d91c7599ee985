package io.elanus.role.proxy.search;

import static io.elanus.base.schema.PropertyKeys.SEARCH_RECALL;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.MetricType;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.trace.Span;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.validation.RequestParams;
import io.elanus.wire.meta.IndexMeta;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The recall that a search aims at. The search parameter takes precedence, then the property of
/// the collection, that of its database, and the setting of the server.
///
/// @param value from 0.5 to 1, or 0 to take the parameters of the index literally
/// @param isExplicit whether the search itself has set it
record RecallTarget(double value, boolean isExplicit) {
  /// The index types whose searches are exact, and therefore meet every target.
  private static final Set<String> EXACT_TYPES = Set.of("FLAT", "BIN_FLAT");

  /// Returns the target of a search, which may set it in `outer` or `searchParams`. Leaves it in
  /// the latter as the shards expect it: as a plain number, or absent if it is 0.
  ///
  /// @throws DbException PARAMETER_INVALID if the parameter is invalid or contradicts another one
  static RecallTarget resolve(
      Map<String, String> outer, Map<String, String> searchParams, double inherited) {
    Double first = parse(outer.get(SEARCH_RECALL));
    Double second = parse(searchParams.remove(SEARCH_RECALL));
    Double explicit = first == null ? second : first;
    if (second != null && !second.equals(explicit)) {
      throw DbException.invalid(SEARCH_RECALL + " differs inside and outside params");
    }
    if (explicit != null && explicit > 0 && dropsTerms(searchParams)) {
      throw DbException.invalid(SEARCH_RECALL + " cannot be combined with drop_ratio_search");
    }
    double value = explicit == null ? inherited : explicit;
    if (value > 0) {
      searchParams.put(SEARCH_RECALL, Double.toString(value));
    }
    return new RecallTarget(value, /* isExplicit= */ explicit != null);
  }

  private static boolean dropsTerms(Map<String, String> searchParams) {
    String text = searchParams.getOrDefault("drop_ratio_search", "0");
    Double ratio = RequestParams.tryParseDouble(text.replace("\"", ""));
    return ratio != null && ratio > 0;
  }

  private static @Nullable Double parse(@Nullable String text) {
    if (text == null || text.isEmpty() || text.equals("null") || text.equals("None")) {
      return null;
    }
    Double target = PropertyKeys.tryParseRecall(text.replace("\"", ""));
    if (target == null) {
      throw DbException.invalid(SEARCH_RECALL + " is invalid", RequestParams.RECALL_VALUES, text);
    }
    return target;
  }

  /// Returns the target of searches that set none.
  static double inherited(CachedCollection collection, double ofServer) {
    return PropertyKeys.searchRecall(
        collection.meta().options().properties(), collection.view().databaseQuotas(), ofServer);
  }

  /// Returns whether `index` is approximate and dense, and so aims at a target.
  static boolean appliesTo(FieldSchema field, IndexMeta index, MetricType metric) {
    return metric != MetricType.MHJACCARD
        && field.type() != DataType.SPARSE_FLOAT_VECTOR
        && !EXACT_TYPES.contains(IndexParamKeys.indexType(index.buildParams()));
  }

  /// Returns `plan` without its target and effort unless they [apply][#appliesTo]. Otherwise adds
  /// them to `span`.
  ///
  /// @throws DbException PARAMETER_INVALID if the search sets a target that `index` cannot aim at
  static SearchPlan apply(SearchPlan plan, IndexMeta index, MetricType metric, Span span) {
    RecallTarget target = plan.options().recall();
    if (appliesTo(plan.field(), index, metric)) {
      if (!span.equals(Span.NONE)) {
        span.with("recall.target", Double.toString(target.value))
            .with("recall.effort", Double.toString(plan.effort()));
      }
      return plan;
    }
    String type = IndexParamKeys.indexType(index.buildParams());
    if (!EXACT_TYPES.contains(type)
        && metric == MetricType.MHJACCARD
        && target.isExplicit
        && target.value > 0) {
      throw DbException.invalid(
          "the %s index of the field %s cannot aim at %s; use refine_k"
              .formatted(type, plan.field().name(), SEARCH_RECALL));
    }
    return plan.withParam(SEARCH_RECALL, null).withEffort(1);
  }
}
