package io.elanus.role.proxy.rerank;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.role.proxy.api.FunctionChain;
import io.elanus.role.proxy.api.FunctionScore;
import io.elanus.role.proxy.api.HybridSearchRequest;
import io.elanus.role.proxy.reduce.Fusion;
import io.elanus.role.proxy.validation.RequestParams;
import io.elanus.role.proxy.validation.UnknownOptions;
import io.elanus.wire.meta.OptionKeys;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Validates a function chain, including the types of its columns, so that it fails alike with and
/// without hits. Methods throw QUERY_PLAN for an unknown column, and otherwise PARAMETER_INVALID.
///
/// The static methods are thread-safe.
public final class ChainParser {
  private static final String STAGE = "FunctionChainStageL2Rerank";
  private static final String MERGE = "merge";

  /// Each operator and each argument takes a pass over all hits.
  private static final int MAX_OPS = 64;

  private static final int MAX_ARGUMENTS = 64;

  private final ChainColumns columns;
  private final int nq;

  private ChainParser(CollectionSchema schema, int nq) {
    this.columns = new ChainColumns(schema);
    this.nq = nq;
  }

  /// Returns the chain of a search with `nq` queries, or null if it has neither a function chain
  /// nor a reranker.
  public static @Nullable Chain forSearch(FunctionScore score, CollectionSchema schema, int nq) {
    if (score.chains().isEmpty()) {
      return RerankerParser.parseFunctions(score, schema, /* searches= */ 1, nq);
    }
    List<FunctionChain.Op> ops = ops(score);
    if (ops.stream().anyMatch(op -> op.name().equals(MERGE))) {
      throw DbException.invalid("merge is not supported in ordinary search");
    }
    return new ChainParser(schema, nq).parse(/* merge= */ null, ops);
  }

  /// Returns the chain of a hybrid search that has at least one sub-search.
  public static Chain forHybridSearch(HybridSearchRequest request, CollectionSchema schema) {
    FunctionScore score = request.functionScore();
    Map<String, String> params = request.rankParams();
    int searches = request.searches().size();
    int nq = request.searches().getFirst().queries().values().size();
    if (score.chains().isEmpty()) {
      Chain reranker = RerankerParser.parseFunctions(score, schema, searches, nq);
      return reranker == null ? RerankerParser.parseStrategy(params, schema, searches) : reranker;
    }
    if (!RequestParams.getString(params, "strategy").isBlank()
        || !List.of("", "null").contains(RequestParams.getString(params, "params"))) {
      throw DbException.invalid(
          "function_chains cannot be used with rank_params strategy or params");
    }
    List<FunctionChain.Op> ops = ops(score);
    if (ops.stream().filter(op -> op.name().equals(MERGE)).count() != 1) {
      throw DbException.invalid("hybrid function chain must contain exactly one merge operator");
    }
    if (!ops.getFirst().name().equals(MERGE)) {
      throw DbException.invalid("hybrid function chain merge operator must be first");
    }
    return new ChainParser(schema, nq)
        .parse(merge(ops.getFirst(), searches), ops.subList(1, ops.size()));
  }

  /// Returns the operators of the only chain.
  private static List<FunctionChain.Op> ops(FunctionScore score) {
    if (!score.functions().isEmpty()) {
      throw DbException.invalid("function_score and function_chains cannot be used together");
    }
    for (FunctionChain chain : score.chains()) {
      if (!chain.stage().equals(STAGE)) {
        throw DbException.invalid(
            "function chain stage %s is not supported in search request; use %s"
                .formatted(chain.stage(), STAGE));
      }
    }
    if (score.chains().size() > 1) {
      throw DbException.invalid("function chain stage " + STAGE + " appears more than once");
    }
    List<FunctionChain.Op> ops = score.chains().getFirst().ops();
    if (ops.isEmpty() || ops.size() > MAX_OPS) {
      throw DbException.invalid(
          "a function chain must contain at least one op and at most " + MAX_OPS);
    }
    for (FunctionChain.Op op : ops) {
      if (!op.name().equals("map") && (op.expr() != null || !op.outputs().isEmpty())) {
        throw DbException.invalid(
            "operator " + op.name() + " is not supported with an expr or outputs; only map is");
      }
    }
    return ops;
  }

  private static Fusion.Strategy merge(FunctionChain.Op op, int searches) {
    var params = new ChainParams(MERGE, op.params());
    if (!op.inputs().isEmpty()) {
      throw params.invalid("explicit inputs are not supported");
    }
    String strategy = params.text("strategy").toLowerCase(Locale.ROOT);
    boolean normalized = params.flag("norm_score", /* defaultValue= */ true);
    return switch (strategy) {
      case "rrf" -> {
        double k =
            params.allowing("strategy", "k", "weights").number("k", RerankerParser.DEFAULT_RRF_K);
        if (k <= 0 || k >= RerankerParser.MAX_RRF_K) {
          throw params.invalid("k must be in range (0, " + RerankerParser.MAX_RRF_K + ")");
        }
        yield Fusion.Strategy.rrf(k, params.has("weights") ? weights(params, searches) : List.of());
      }
      case "weighted" ->
          Fusion.Strategy.weighted(
              weights(params.allowing("strategy", "weights", "norm_score"), searches), normalized);
      case "max", "sum", "avg" ->
          Fusion.Strategy.of(
              params.allowing("strategy", "norm_score").choice("strategy", Fusion.ScoreMode.MAX),
              normalized ? Fusion.Scale.NORMALIZED : Fusion.Scale.RAW);
      default ->
          throw params.invalid(
              "unsupported strategy \""
                  + strategy
                  + "\", must be one of [rrf, weighted, max, sum, avg]");
    };
  }

  private static List<Double> weights(ChainParams params, int searches) {
    List<Double> weights = params.numbers("weights");
    if (weights.size() != searches) {
      throw params.invalid(
          "weights count %d does not match search input count %d"
              .formatted(weights.size(), searches));
    }
    if (weights.stream().anyMatch(weight -> weight < 0 || weight > 1)) {
      throw params.invalid("weights must be in range [0, 1]");
    }
    return weights;
  }

  private Chain parse(Fusion.@Nullable Strategy merge, List<FunctionChain.Op> ops) {
    List<Chain.Step> steps = new ArrayList<>();
    for (FunctionChain.Op op : ops) {
      var params = new ChainParams(op.name(), op.params());
      steps.add(
          switch (op.name()) {
            case "map" -> map(op, params.allowing());
            // pymilvus repeats the inputs in two parameters.
            case "sort" -> sort(op.inputs(), params.allowing("desc", "column", "tie_break_col"));
            case "limit" -> limit(params.allowing("limit", "offset"));
            case "group_by" ->
                group(
                    op.inputs(),
                    params.allowing("field", "group_size", "limit", "offset", "scorer"));
            default ->
                throw DbException.invalid(
                    "operator "
                        + op.name()
                        + " is not supported, must be one of [merge, map, sort, limit, group_by]");
          });
    }
    return new Chain(merge, steps, columns.inputs(), /* isFormula= */ true);
  }

  private Chain.Sort sort(List<String> inputs, ChainParams params) {
    if (inputs.isEmpty() || inputs.size() > 2) {
      throw params.invalid(
          "expected a column and an optional tie-breaker as inputs, got " + inputs.size());
    }
    if (columns.read(inputs, params.values()).getFirst() == DataType.BOOL) {
      throw params.invalid("column " + inputs.getFirst() + " has non-comparable type bool");
    }
    String tieBreaker = inputs.size() == 2 ? inputs.getLast() : Chain.ID;
    if ((params.has("column") && !params.text("column").equals(inputs.getFirst()))
        || (params.has("tie_break_col") && !params.text("tie_break_col").equals(tieBreaker))) {
      throw params.invalid("column and tie_break_col must be the same as the inputs " + inputs);
    }
    return new Chain.Sort(
        inputs.getFirst(), params.flag("desc", /* defaultValue= */ false), tieBreaker);
  }

  private static Chain.Limit limit(ChainParams params) {
    return new Chain.Limit(
        params.has("offset") ? params.count("offset", /* min= */ 0) : 0,
        params.count("limit", /* min= */ 1));
  }

  private Chain.Group group(List<String> inputs, ChainParams params) {
    String field = params.text("field");
    if (inputs.size() > MAX_ARGUMENTS) {
      throw params.invalid("expected at most " + MAX_ARGUMENTS + " inputs");
    }
    columns.read(inputs.contains(field) ? inputs : List.of(field), params.values());
    return new Chain.Group(
        table -> table.column(field),
        params.count("group_size", /* min= */ 1),
        ChainParams.choice(
            "invalid group scorer",
            params.has("scorer") ? params.text("scorer") : "max",
            Fusion.ScoreMode.class),
        limit(params));
  }

  private Chain.Step map(FunctionChain.Op op, ChainParams opParams) {
    FunctionChain.Call call = op.expr();
    if (call == null || op.outputs().size() != 1) {
      throw opParams.invalid("expected an expr and one output");
    }
    var params = new ChainParams(call.name(), call.params());
    List<String> inputs = call.columns();
    if (inputs.size() > MAX_ARGUMENTS) {
      throw params.invalid("expected at most " + MAX_ARGUMENTS + " input columns");
    }
    List<DataType> types = columns.read(inputs, op.params());
    String output = op.outputs().getFirst();
    columns.write(output);
    if (call.hasLiterals()) {
      throw params.invalid("arguments must be columns, not literals");
    }
    return switch (call.name()) {
      case "num_combine" -> new Chain.Compute(output, combine(params, types), inputs);
      case "decay" -> new Chain.Compute(output, decay(params, types), inputs);
      case "round_decimal" -> new Chain.Compute(output, round(params, types), inputs);
      case "rerank_model" -> {
        if (!onlyInput(params, types).isString()) {
          throw params.invalid("input column must be VarChar");
        }
        yield model(output, inputs.getFirst(), params);
      }
      default ->
          throw DbException.invalid(
              "function "
                  + call.name()
                  + " is not supported, must be one of [num_combine, decay, round_decimal, rerank_model]");
    };
  }

  private static DataType onlyInput(ChainParams params, List<DataType> types) {
    if (types.size() != 1) {
      throw params.invalid("expected 1 input column, got " + types.size());
    }
    return types.getFirst();
  }

  private static void checkNumeric(ChainParams params, DataType type) {
    if (!type.isIntegerBacked() && !type.isFloating()) {
      throw params.invalid("expected numeric type, got " + type.wireName());
    }
  }

  private static ScoreFunction combine(ChainParams params, List<DataType> types) {
    params.allowing("mode", "weights", "null_policy");
    if (types.size() < 2) {
      throw params.invalid("expected at least 2 input columns, got " + types.size());
    }
    types.forEach(type -> checkNumeric(params, type));
    var mode = params.choice("mode", ScoreFunction.Combine.Mode.MULTIPLY);
    List<Double> weights = params.has("weights") ? params.numbers("weights") : List.of();
    if (mode != ScoreFunction.Combine.Mode.WEIGHTED && !weights.isEmpty()) {
      throw params.invalid("weights apply only to the mode weighted");
    }
    if (mode == ScoreFunction.Combine.Mode.WEIGHTED && weights.size() != types.size()) {
      throw params.invalid(
          weights.isEmpty()
              ? "weighted mode requires weights"
              : "weighted mode requires %d weights, got %d"
                  .formatted(types.size(), weights.size()));
    }
    return new ScoreFunction.Combine(
        mode, weights, params.choice("null_policy", ScoreFunction.Combine.NullPolicy.PROPAGATE));
  }

  private static ScoreFunction decay(ChainParams params, List<DataType> types) {
    checkNumeric(
        params.allowing("function", "origin", "scale", "offset", "decay"),
        onlyInput(params, types));
    double scale = params.number("scale");
    double offset = params.number("offset", 0);
    double decay = params.number("decay", 0.5);
    ScoreFunction.Decay.check(scale, offset, decay, params::scalar);
    if (decay < 0.001 || decay > 0.999) {
      throw params.invalid("decay must be between 0.001 and 0.999 for numerical stability");
    }
    return new ScoreFunction.Decay(
        RerankerParser.curve(params.text("function")),
        params.number("origin"),
        scale,
        offset,
        decay);
  }

  private static ScoreFunction round(ChainParams params, List<DataType> types) {
    long digits = params.allowing("decimal").count("decimal", /* min= */ 0);
    if (digits > 6) {
      throw params.invalid("decimal must be in range [0, 6], got " + digits);
    }
    if (onlyInput(params, types) != DataType.FLOAT) {
      throw params.invalid("input must be Float32: a score, an output or a FLOAT field");
    }
    return new ScoreFunction.Round(Math.pow(10, (double) digits));
  }

  private Chain.Model model(String output, String input, ChainParams params) {
    List<String> queries = params.texts("queries");
    if (queries.size() != nq) {
      throw params.invalid(
          queries.isEmpty()
              ? "queries must not be empty"
              : "queries count (%d) != nq count (%d)".formatted(queries.size(), nq));
    }
    Map<String, String> options = new TreeMap<>();
    params.values().keySet().stream()
        .filter(key -> !key.equals("queries"))
        .forEach(key -> options.put(key, params.scalar(key)));
    UnknownOptions.check(OptionKeys.Place.OTHER, options);
    return new Chain.Model(output, input, queries, RerankerParser.lowerKeys(options));
  }
}
