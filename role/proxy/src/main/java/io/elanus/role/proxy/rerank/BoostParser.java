package io.elanus.role.proxy.rerank;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.JsonText;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.role.proxy.api.FunctionScore;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.plan.FilterPlan;
import io.elanus.role.proxy.read.RequestFilters;
import io.elanus.role.proxy.validation.RequestParams;
import io.elanus.wire.service.ReadRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Parses the boost functions of `function_score`. Unlike rerankers, boosts are applied by the
/// QueryNodes while they search segments.
public final class BoostParser {
  static final String NAME = "boost";
  private static final List<String> KEYS = List.of("reranker", "filter", "weight", "random_score");

  private BoostParser() {}

  /// Returns the validated boosts, or null if there are none.
  ///
  /// @throws DbException QUERY_PLAN for a missing or invalid weight, FIELD_NOT_FOUND for an unknown
  ///   seed field, and PARAMETER_INVALID otherwise
  public static ReadRequest.@Nullable Boosting parse(
      FunctionScore score, CachedCollection collection, RequestFilters filters) {
    List<ReadRequest.Boost> boosts = new ArrayList<>();
    for (FunctionScore.Function function : score.functions()) {
      if (RerankerParser.name(function).equals(NAME)) {
        boosts.add(parseBoost(RerankerParser.lowerKeys(function.params()), collection, filters));
      }
    }
    if (boosts.isEmpty()) {
      return null;
    }
    return new ReadRequest.Boosting(
        boosts,
        isSum(score.params(), "boost_mode", "boost"),
        isSum(score.params(), "function_mode", "function"));
  }

  private static boolean isSum(Map<String, String> params, String key, String subject) {
    String mode = params.getOrDefault(key, "multiply").toLowerCase(Locale.ROOT);
    if (!mode.equals("sum") && !mode.equals("multiply")) {
      throw DbException.invalid("unknown " + subject + " mode: " + mode);
    }
    return mode.equals("sum");
  }

  /// Returns the filter of each function in a modifiable list.
  public static List<String> filters(FunctionScore score) {
    List<String> filters = new ArrayList<>();
    score
        .functions()
        .forEach(function ->
            filters.add(RerankerParser.lowerKeys(function.params()).getOrDefault("filter", "")));
    return filters;
  }

  private static ReadRequest.Boost parseBoost(
      Map<String, String> params, CachedCollection collection, RequestFilters filters) {
    RerankerParser.rejectFieldScore(params);
    for (String key : params.keySet()) {
      // With a misspelled filter, the boost would apply to every row.
      if (!KEYS.contains(key)) {
        throw DbException.invalid("unknown boost param " + key + ", must be one of " + KEYS);
      }
    }
    String filter = RequestParams.getString(params, "filter");
    String weight = params.get("weight");
    if (weight == null) {
      throw DbException.withMessagePrefix(
          ErrorCode.QUERY_PLAN, "must set weight params for weight scorer");
    }
    String random = params.get("random_score");
    FilterPlan plan = filters.forRead(filter);
    if (plan.expr() instanceof Expr.RandomSample) {
      throw DbException.invalid(
          "random_sample is not supported in the filter of a boost; use random_score");
    }
    return new ReadRequest.Boost(
        plan.text(),
        parseWeight(weight),
        random == null ? null : parseRandomScore(random, collection));
  }

  private static float parseWeight(String text) {
    Double weight = RequestParams.tryParseDouble(text);
    if (weight == null || Float.isInfinite(weight.floatValue())) {
      throw DbException.withMessagePrefix(
          ErrorCode.QUERY_PLAN, "parse function scorer weight params failed: " + text);
    }
    return weight.floatValue();
  }

  /// The random score is derived from the primary key unless another field is specified.
  private static ReadRequest.RandomScore parseRandomScore(
      String json, CachedCollection collection) {
    Map<String, String> members = JsonText.members(json);
    if (members == null) {
      throw DbException.invalid("random_score should be a JSON object, but got " + json);
    }
    String seed = members.getOrDefault("seed", "0");
    Long number = RequestParams.tryParseLong(seed);
    if (number == null) {
      throw DbException.invalid("random seed must be number");
    }
    String name = members.get("field");
    if (name == null) {
      return new ReadRequest.RandomScore(number, collection.primaryKey());
    }
    FieldSchema field = collection.schema().field(JsonText.unquote(name));
    if (field == null) {
      throw DbException.withExactMessage(
              ErrorCode.FIELD_NOT_FOUND,
              "random seed field not found: field not found[field=" + name + "]")
          .asInput();
    }
    if (field.type() != DataType.INT64) {
      throw DbException.invalid(
          "only support int64 field as random seed, but got " + field.type().wireName());
    }
    return new ReadRequest.RandomScore(number, field);
  }
}
