package io.elanus.role.proxy.search;

import static io.elanus.base.schema.PropertyKeys.SEARCH_RECALL;
import static io.elanus.wire.service.ReadRequest.Search.Target.EFFORT;
import static io.elanus.wire.service.ReadRequest.Search.Target.EXHAUSTIVE;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.MetricType;
import io.elanus.base.trace.Span;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.validation.RequestParams;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.IndexVersions;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Resolves the recall that a search aims at. The search parameter takes precedence, then `ef`,
/// which turns the target off, then the collection's property.
final class RecallTarget {
  private static final double DEFAULT = 0.97;

  /// The index types whose searches are exact, and therefore meet every target.
  private static final Set<String> EXACT_TYPES =
      Set.of("FLAT", "BIN_FLAT", "SPARSE_INVERTED_INDEX", "SPARSE_WAND");

  private RecallTarget() {}

  /// Validates the parameter in `outer` and `searchParams`, and leaves it in the latter as a plain
  /// number. Throws PARAMETER_INVALID.
  static void parse(Map<String, String> outer, Map<String, String> searchParams) {
    Double first = parse(outer.get(SEARCH_RECALL));
    Double second = parse(searchParams.remove(SEARCH_RECALL));
    Double target = first == null ? second : first;
    if (target == null) {
      return;
    }
    if (second != null && !second.equals(target)) {
      throw DbException.invalid(SEARCH_RECALL + " differs inside and outside params");
    }
    Double dropRatio =
        RequestParams.tryParseDouble(
            searchParams.getOrDefault("drop_ratio_search", "0").replace("\"", ""));
    if (searchParams.containsKey("ef") || (dropRatio != null && dropRatio > 0)) {
      throw DbException.invalid(SEARCH_RECALL + " cannot be combined with ef or drop_ratio_search");
    }
    searchParams.put(SEARCH_RECALL, target.toString());
  }

  private static @Nullable Double parse(@Nullable String text) {
    if (text == null || text.isEmpty() || text.equals("null") || text.equals("None")) {
      return null;
    }
    Double target = RequestParams.tryParseRecall(text.replace("\"", ""));
    if (target == null) {
      throw DbException.invalid(SEARCH_RECALL + " is invalid", "a number from 0.5 to 1", text);
    }
    return target;
  }

  /// Returns the target of searches that set none.
  static double of(CachedCollection collection) {
    return Objects.requireNonNullElse(property(collection), DEFAULT);
  }

  /// Returns the target of a search, or null if the client tunes the index itself.
  static @Nullable Double of(CachedCollection collection, SearchPlan plan) {
    String parameter = plan.options().params().get(SEARCH_RECALL);
    if (parameter != null) {
      return Double.valueOf(parameter);
    }
    return plan.options().params().containsKey("ef") ? null : of(collection);
  }

  /// An invalid value counts as absent, because an earlier release may have stored it.
  private static @Nullable Double property(CachedCollection collection) {
    String text = collection.meta().options().properties().get(SEARCH_RECALL);
    return text == null ? null : RequestParams.tryParseRecall(text);
  }

  /// Returns whether the sampled recall of `index` is compared with a target.
  static boolean isWatched(CachedCollection collection, IndexMeta index) {
    return isAuto(index) || property(collection) != null;
  }

  private static boolean isAuto(IndexMeta index) {
    return IndexParamKeys.indexType(index.buildParams()).equals("AUTOINDEX")
        && IndexParamKeys.metricType(index.buildParams()) != MetricType.MHJACCARD;
  }

  /// Returns whether `index` is an AUTOINDEX with clustered codes, which alone has an effort.
  static boolean isClustered(IndexMeta index, FieldSchema field) {
    return isAuto(index) && IndexVersions.isClustered(index, field);
  }

  /// Returns `plan` with the parameters that make `index` meet its target, and adds them to `span`.
  ///
  /// @throws DbException PARAMETER_INVALID if the search sets a target that `index` cannot aim at
  static SearchPlan apply(
      CachedCollection collection, SearchPlan plan, IndexMeta index, Span span) {
    Double target = of(collection, plan);
    Map<String, String> params = plan.options().params();
    if (target != null && isClustered(index, plan.field())) {
      if (!span.equals(Span.NONE)) {
        span.with("recall.target", target.toString())
            .with("recall.effort", params.getOrDefault(EFFORT, "1.0"));
      }
      return target == DEFAULT ? plan : plan.withParam(SEARCH_RECALL, target.toString());
    }
    String type = IndexParamKeys.indexType(index.buildParams());
    if (params.containsKey(SEARCH_RECALL) && !isAuto(index) && !EXACT_TYPES.contains(type)) {
      throw DbException.invalid(
          "the %s index of the field %s cannot aim at %s; use ef, nprobe or the like"
              .formatted(type, plan.field().name(), SEARCH_RECALL));
    }
    SearchPlan plain = plan.withParam(SEARCH_RECALL, null).withParam(EFFORT, null);
    // The graph of an AUTOINDEX is built for the default, and cannot tell what it misses.
    boolean isGraph = isAuto(index) && plan.field().type() != DataType.SPARSE_FLOAT_VECTOR;
    return isGraph && target != null && target > DEFAULT
        ? plain.withParam(EXHAUSTIVE, "true")
        : plain;
  }
}
