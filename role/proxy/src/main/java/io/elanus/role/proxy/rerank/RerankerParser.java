package io.elanus.role.proxy.rerank;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.JsonText;
import io.elanus.role.proxy.api.FunctionScore;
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

/// Translates a rerank function, or the `strategy` of a hybrid search, to a [Chain]. Invalid
/// parameters throw PARAMETER_INVALID or PARAMETER_MISSING.
final class RerankerParser {
  static final double DEFAULT_RRF_K = 60;
  static final int MAX_RRF_K = 16_384;

  /// The columns for the input field of a function and for the factor of a decay.
  private static final String INPUT = "input";

  private static final String FACTOR = "factor";

  private RerankerParser() {}

  /// Returns the chain selected by `strategy`: `rrf`, which is the default, or `weighted`.
  ///
  /// @param searches the number of sub-searches, which the number of weights must match
  static Chain parseStrategy(
      Map<String, String> rankParams, CollectionSchema schema, int searches) {
    String strategy = rankParams.getOrDefault("strategy", "rrf");
    String text = RequestParams.getString(rankParams, "params");
    Map<String, String> members = text.isBlank() ? Map.of() : JsonText.members(text);
    if (members == null) {
      throw DbException.invalid("parse rerank params failed, " + text);
    }
    return switch (strategy) {
      case "rrf" -> chain(schema, Fusion.Strategy.rrf(rrfK(members.get("k")), List.of()));
      case "weighted" -> chain(schema, parseWeighted(members, searches));
      default -> throw DbException.invalid("unsupported rank type " + strategy);
    };
  }

  private static Chain chain(CollectionSchema schema, Fusion.Strategy merge) {
    return new Chain(
        merge,
        List.of(),
        Map.of(Chain.ID, Chain.Input.of(schema.primaryKey())),
        /* isFormula= */ false);
  }

  private static Chain chain(
      CollectionSchema schema, Fusion.Strategy merge, FieldSchema input, Chain.Step... steps) {
    return new Chain(
        merge,
        List.of(steps),
        Map.of(Chain.ID, Chain.Input.of(schema.primaryKey()), INPUT, Chain.Input.of(input)),
        /* isFormula= */ false);
  }

  /// Returns the chain of the only reranker in `score`, or null if it has nothing but boosts.
  ///
  /// @param searches the number of sub-searches; 1 for a plain search
  static @Nullable Chain parseFunctions(
      FunctionScore score, CollectionSchema schema, int searches, int nq) {
    rejectFieldScore(score.params());
    Chain found = null;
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
      found = parseReranker(function, schema, searches, nq);
    }
    return found;
  }

  static void rejectFieldScore(Map<String, String> params) {
    if (lowerKeys(params).containsKey("field_score")) {
      throw DbException.invalid(
          "field_score is not supported; use a function chain to rank by the value of a field");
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

  private static Chain parseReranker(
      FunctionScore.Function function, CollectionSchema schema, int searches, int nq) {
    Map<String, String> params = lowerKeys(function.params());
    String name = name(function);
    return switch (name) {
      case "rrf" -> {
        checkNoInputs(function, name);
        yield chain(schema, Fusion.Strategy.rrf(rrfK(params.get("k")), List.of()));
      }
      case "weighted" -> {
        checkNoInputs(function, name);
        yield chain(schema, parseWeighted(params, searches));
      }
      case "decay" -> parseDecay(schema, decayInput(function, schema), params);
      case "model" -> parseModel(function, schema, params, nq);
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

  private static Chain parseModel(
      FunctionScore.Function function,
      CollectionSchema schema,
      Map<String, String> params,
      int nq) {
    FieldSchema field = onlyInput(function, schema, "model");
    if (!field.type().isString()) {
      throw DbException.invalid(
          "model input field " + field.name() + " must be VarChar, got " + field.type().wireName());
    }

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
    if (queries.size() != nq) {
      throw DbException.invalid(
          "nq must equal to queries size, but got nq [%d], queries size [%d], queries: [%s]"
              .formatted(nq, queries.size(), queries));
    }
    // The model replaces the scores, so the fusion only decides which hits are candidates.
    return chain(
        schema,
        Fusion.Strategy.rrf(DEFAULT_RRF_K, List.of()),
        field,
        new Chain.Model(Chain.SCORE, INPUT, queries, params),
        Chain.Sort.BY_SCORE);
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

  /// Multiplies the scores by the decay of a field, which is 0 for a null.
  private static Chain parseDecay(
      CollectionSchema schema, FieldSchema field, Map<String, String> params) {
    double origin = required(params, "origin");
    double scale = required(params, "scale");
    double offset = number(params, "offset", 0);
    double decay = number(params, "decay", 0.5);
    ScoreFunction.Decay.check(scale, offset, decay, params::get);
    String function = params.get("function");
    if (function == null) {
      throw DbException.missing("decay function not specified");
    }
    var factor = new ScoreFunction.Decay(curve(function), origin, scale, offset, decay);
    var product =
        new ScoreFunction.Combine(
            ScoreFunction.Combine.Mode.MULTIPLY,
            List.of(),
            ScoreFunction.Combine.NullPolicy.AS_ZERO);
    Fusion.Scale unnormalized =
        params.containsKey("norm_score") ? Fusion.Scale.SIMILARITY : Fusion.Scale.COMPARABLE;
    Fusion.Scale scores =
        flag(params, "norm_score", /* defaultValue= */ false)
            ? Fusion.Scale.NORMALIZED
            : unnormalized;
    return chain(
        schema,
        Fusion.Strategy.of(mode(params.getOrDefault("score_mode", "max")), scores),
        field,
        new Chain.Compute(FACTOR, factor, List.of(INPUT)),
        new Chain.Compute(Chain.SCORE, product, List.of(Chain.SCORE, FACTOR)),
        Chain.Sort.BY_SCORE);
  }

  static ScoreFunction.Decay.Curve curve(String name) {
    return ChainParams.choice("decay: invalid function", name, ScoreFunction.Decay.Curve.class);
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
      if (k > 0 && k < MAX_RRF_K) {
        return k;
      }
    } catch (NumberFormatException e) {
      throw DbException.invalid(
              "The type of rank param k should be float: " + json + " is not a number")
          .causedBy(e);
    }
    throw DbException.invalid("The rank params k should be in range (0, 16384)");
  }

  private static Fusion.Strategy parseWeighted(Map<String, String> members, int searches) {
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
    return Fusion.Strategy.weighted(weights, flag(members, "norm_score", /* defaultValue= */ true));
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
