package io.elanus.role.proxy.rerank;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.JsonText;
import io.elanus.role.proxy.api.FunctionScore;
import io.elanus.role.proxy.reduce.DecayScorer;
import io.elanus.role.proxy.reduce.Fusion;
import io.elanus.role.proxy.validation.RequestParams;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;

/// Parses the reranker of a search, from either `function_score` or the legacy `strategy` of a
/// hybrid search. Invalid parameters throw PARAMETER_INVALID or PARAMETER_MISSING.
public final class RerankerParser {
  private static final double DEFAULT_RRF_K = 60;

  private RerankerParser() {}

  /// Returns the scorer selected by `strategy`: `rrf`, which is the default, or `weighted`.
  ///
  /// @param searches the number of sub-searches, which the number of weights must match
  public static Fusion.Scorer parseStrategy(Map<String, String> rankParams, int searches) {
    String strategy = rankParams.getOrDefault("strategy", "rrf");
    String text = RequestParams.getString(rankParams, "params");
    Map<String, String> members = text.isBlank() ? Map.of() : JsonText.members(text);
    if (members == null) {
      throw DbException.invalid("parse rerank params failed, " + text);
    }
    return switch (strategy) {
      case "rrf" -> new Fusion.Scorer.Rrf(rrfK(members.get("k")));
      case "weighted" -> parseWeighted(members, searches);
      default -> throw DbException.invalid("unsupported rank type " + strategy);
    };
  }

  /// Returns the scorer of the only reranker in `score`, or null if it has nothing but boosts.
  ///
  /// @param searches the number of sub-searches; 1 for a plain search
  public static Fusion.@Nullable Scorer parseFunctions(
      FunctionScore score, CollectionSchema schema, int searches) {
    rejectFieldScore(score.params());
    Fusion.Scorer found = null;
    for (FunctionScore.Function function : score.functions()) {
      if (!function.type().equals("Rerank")) {
        throw DbException.invalid(function.type() + " is not rerank function");
      }
      if (!function.outputs().isEmpty()) {
        throw DbException.invalid(
            "rerank function should not have output field, but now is "
                + function.outputs().size());
      }
      rejectFieldScore(function.params());
      if (name(function).equals(BoostParser.NAME)) {
        continue;
      }
      if (found != null) {
        throw DbException.invalid("currently only supports one rerank");
      }
      found = parseScorer(function, schema, searches);
    }
    return found;
  }

  static void rejectFieldScore(Map<String, String> params) {
    if (lowerKeys(params).containsKey("field_score")) {
      throw DbException.invalid(
          "field_score is not supported; use the decay reranker to rank by the value of a field");
    }
  }

  /// Returns the `reranker` parameter in lower case. Its key is case-insensitive too.
  static String name(FunctionScore.Function function) {
    return lowerKeys(function.params()).getOrDefault("reranker", "").toLowerCase(Locale.ROOT);
  }

  static Map<String, String> lowerKeys(Map<String, String> params) {
    Map<String, String> lower = new TreeMap<>();
    params.forEach((key, value) -> lower.put(key.toLowerCase(Locale.ROOT), value));
    return lower;
  }

  private static Fusion.Scorer parseScorer(
      FunctionScore.Function function, CollectionSchema schema, int searches) {
    Map<String, String> params = lowerKeys(function.params());
    String name = name(function);
    return switch (name) {
      case "rrf" -> {
        checkNoInputs(function, name);
        yield new Fusion.Scorer.Rrf(rrfK(params.get("k")));
      }
      case "weighted" -> {
        checkNoInputs(function, name);
        yield parseWeighted(params, searches);
      }
      case "decay" -> parseDecay(decayInput(function, schema), params);
      case "model" -> parseModel(function, schema, params);
      case "" -> throw DbException.missing("reranker name not specified");
      default ->
          throw DbException.invalid(
              "unsupported reranker " + name + ", must be one of [decay, model, rrf, weighted]");
    };
  }

  private static void checkNoInputs(FunctionScore.Function function, String name) {
    if (!function.inputs().isEmpty()) {
      throw DbException.invalid(
          "the "
              + name
              + " function does not support input parameters, but got "
              + function.inputs());
    }
  }

  private static Fusion.Scorer parseModel(
      FunctionScore.Function function, CollectionSchema schema, Map<String, String> params) {
    FieldSchema field = onlyInput(function, schema, "model");
    if (!field.type().isString()) {
      throw DbException.invalid(
          "model input field " + field.name() + " must be VarChar, got " + field.type().wireName());
    }
    checkNotNullable(field);
    String json = params.get("queries");
    if (json == null) {
      throw DbException.invalid("rerank function missing required param: queries");
    }
    List<String> queries = new ArrayList<>();
    for (JsonNode query : parseArray(json, "parse rerank params [queries] failed")) {
      if (!query.isString()) {
        throw DbException.invalid(
            "parse rerank params [queries] failed, " + query + " is not a string");
      }
      queries.add(query.stringValue());
    }
    if (queries.isEmpty()) {
      throw DbException.missing("rerank queries must not be empty");
    }
    return new Fusion.Scorer.Model(field, queries, params);
  }

  private static void checkNotNullable(FieldSchema field) {
    if (field.isNullable()) {
      throw DbException.invalid("function input field cannot be nullable: field " + field.name());
    }
  }

  private static FieldSchema onlyInput(
      FunctionScore.Function function, CollectionSchema schema, String reranker) {
    int inputs = function.inputs().size();
    if (inputs != 1) {
      throw DbException.invalid(
          reranker + " reranker requires exactly 1 input field, got " + inputs);
    }
    String name = function.inputs().getFirst();
    FieldSchema field = schema.field(name);
    if (field == null) {
      throw DbException.invalid("input field " + name + " not found in collection schema");
    }
    return field;
  }

  private static FieldSchema decayInput(FunctionScore.Function function, CollectionSchema schema) {
    FieldSchema field = onlyInput(function, schema, "decay");
    String name = field.name();
    checkNotNullable(field);
    DataType type = field.type();
    if (type.isIntegerBacked() || type.isFloating()) {
      return field;
    }
    if (type.isVector() || type == DataType.ARRAY || type == DataType.JSON) {
      throw DbException.invalid("unsupported field type: " + type.wireName());
    }
    throw DbException.invalid(
        "decay input field " + name + " must be numeric, got " + type.wireName());
  }

  private static DecayScorer parseDecay(FieldSchema field, Map<String, String> params) {
    double origin = required(params, "origin");
    double scale = required(params, "scale");
    double offset = number(params, "offset", 0);
    double decay = number(params, "decay", 0.5);
    if (!(scale > 0)) {
      throw DbException.invalid("decay: scale must be > 0, got " + params.get("scale"));
    }
    if (!(offset >= 0)) {
      throw DbException.invalid("decay: offset must be >= 0, got " + params.get("offset"));
    }
    if (!(decay > 0 && decay < 1)) {
      throw DbException.invalid("decay: decay must be 0 < decay < 1, got " + params.get("decay"));
    }
    String function = params.get("function");
    if (function == null) {
      throw DbException.missing("decay function not specified");
    }
    DecayScorer.Curve curve =
        switch (function.toLowerCase(Locale.ROOT)) {
          case "gauss" -> DecayScorer.Curve.GAUSS;
          case "exp" -> DecayScorer.Curve.EXP;
          case "linear" -> DecayScorer.Curve.LINEAR;
          default ->
              throw DbException.invalid(
                  "decay: invalid function \""
                      + function
                      + "\", must be one of [gauss, exp, linear]");
        };
    return new DecayScorer(
        field,
        curve,
        new DecayScorer.Shape(origin, scale, offset, decay),
        flag(params, "norm_score", /* defaultValue= */ false),
        mode(params.getOrDefault("score_mode", "max")));
  }

  private static Fusion.ScoreMode mode(String name) {
    return switch (name.toLowerCase(Locale.ROOT)) {
      case "max" -> Fusion.ScoreMode.MAX;
      case "sum" -> Fusion.ScoreMode.SUM;
      case "avg" -> Fusion.ScoreMode.AVG;
      default ->
          throw DbException.invalid(
              "unsupported score_mode: " + name + ", only supports [max, sum, avg]");
    };
  }

  private static double required(Map<String, String> params, String key) {
    if (!params.containsKey(key)) {
      throw DbException.missing("decay " + key + " not specified");
    }
    return number(params, key, 0);
  }

  private static double number(Map<String, String> params, String key, double defaultValue) {
    String text = params.get(key);
    if (text == null) {
      return defaultValue;
    }
    Double value = RequestParams.tryParseDouble(text);
    if (value == null) {
      throw DbException.invalid("decay param " + key + ": " + text + " is not a number");
    }
    return value;
  }

  private static boolean flag(Map<String, String> params, String key, boolean defaultValue) {
    String text = params.getOrDefault(key, Boolean.toString(defaultValue));
    if (Booleans.parse(text) == null) {
      throw DbException.invalid(key + " params must be true/false, bug got " + text);
    }
    return Booleans.isTrue(text);
  }

  /// Parses `k`, the constant in the reciprocal rank fusion score `1 / (k + rank)`.
  private static double rrfK(@Nullable String json) {
    if (json == null) {
      return DEFAULT_RRF_K;
    }
    try {
      double k = Double.parseDouble(JsonText.unquote(json));
      if (k > 0 && k < 16384) {
        return k;
      }
    } catch (NumberFormatException e) {
      throw DbException.invalid(
              "The type of rank param k should be float: " + json + " is not a number")
          .causedBy(e);
    }
    throw DbException.invalid("The rank params k should be in range (0, 16384)");
  }

  private static Fusion.Scorer parseWeighted(Map<String, String> members, int searches) {
    String json = members.get("weights");
    if (json == null) {
      throw DbException.invalid("weights not found");
    }
    List<Double> weights = new ArrayList<>();
    for (JsonNode element : parseArray(json, "The weights param should be an array")) {
      double weight = element.isNumber() ? element.doubleValue() : Double.NaN;
      if (!(weight >= 0 && weight <= 1)) {
        throw DbException.invalid("rank param weight should be in range [0, 1]");
      }
      weights.add(weight);
    }
    if (weights.size() != searches) {
      throw DbException.invalid(
          "the length of weights param mismatch with ann search requests",
          searches,
          weights.size());
    }
    // A search that lacks a row adds 0, which is the worst score only after normalization. As a raw
    // distance, it is the best.
    return new Fusion.Scorer.Weighted(
        weights, flag(members, "norm_score", /* defaultValue= */ true));
  }

  private static JsonNode parseArray(String json, String message) {
    try {
      JsonNode array = JsonText.mapper().readTree(json);
      if (array.isArray()) {
        return array;
      }
    } catch (JacksonException e) {
      throw DbException.invalid(message).causedBy(e);
    }
    throw DbException.invalid(message);
  }
}
