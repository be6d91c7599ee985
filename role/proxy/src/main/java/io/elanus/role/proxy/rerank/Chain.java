package io.elanus.role.proxy.rerank;

import io.elanus.base.column.Column;
import io.elanus.base.id.FieldId;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.engine.expr.json.JsonSortKeys;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.role.proxy.read.PrimaryKeyColumns;
import io.elanus.role.proxy.reduce.Fusion;
import io.elanus.role.proxy.reduce.RankedRows;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// A validated reranker: a fusion of the searches, followed by steps over the columns of the hits.
///
/// Immutable.
public final class Chain {
  /// The column of the scores, which the response returns.
  static final String SCORE = "$score";

  /// The column of the primary keys.
  static final String ID = "$id";

  /// Null if the hits of a single search enter the steps as they are.
  final Fusion.@Nullable Strategy merge;

  final List<Step> steps;

  /// The stored columns that the steps read, by name.
  final Map<String, Input> inputs;

  /// Whether the client has written the chain. If so, it computes with floats, as in Milvus. The
  /// others use doubles, so that hits whose scores decay below the smallest float keep their order.
  private final boolean isFormula;

  Chain(
      Fusion.@Nullable Strategy merge,
      List<Step> steps,
      Map<String, Input> inputs,
      boolean isFormula) {
    this.merge = merge;
    this.steps = List.copyOf(steps);
    this.inputs = Map.copyOf(inputs);
    this.isFormula = isFormula;
  }

  /// A field, or the values of one `type` at a path in a JSON field. Other values count as null.
  record Input(FieldRef source, DataType type) {
    static Input of(FieldSchema field) {
      return new Input(new FieldRef(field), field.type());
    }

    Column read(RankedRows hits) {
      FieldSchema field = source.field();
      if (field.isPrimaryKey()) {
        return PrimaryKeyColumns.of(field, hits.keys());
      }
      if (source.isJson() && type == DataType.DOUBLE) {
        return JsonSortKeys.encode(
            Reduction.Input.of(field, source.path(), Reduction.Encoding.NUMBER),
            hits.column(field));
      }
      return source.isJson()
          ? new GroupKey(field, source.path(), type, /* strict= */ false).valuesOf(hits::column)
          : hits.column(field);
    }
  }

  /// One step of a chain. It treats the hits of each query separately.
  sealed interface Step {}

  /// Sets the column `output` to a function of other columns.
  record Compute(String output, ScoreFunction function, List<String> inputs) implements Step {}

  /// Sets the column `output` to the relevance of the texts in `input` to each hit's query.
  ///
  /// @param params selects and configures the model
  record Model(String output, String input, List<String> queries, Map<String, String> params)
      implements Step {}

  /// Sorts by `column`, with nulls last, and then ascending by `tieBreaker`.
  record Sort(String column, boolean descending, String tieBreaker) implements Step {
    static final Sort BY_SCORE = new Sort(SCORE, /* descending= */ true, ID);
  }

  /// Keeps `limit` hits after skipping `offset`.
  record Limit(long offset, long limit) implements Step {}

  /// Keeps the best `size` hits for each value of `key`, and ranks these groups by their combined
  /// `score`, then by descending size, then by the primary key of their best hit. `page` counts
  /// groups.
  record Group(Function<HitTable, Column> key, long size, Fusion.ScoreMode score, Limit page)
      implements Step {}

  /// Returns whether the client has written the chain, which then decides the order of the hits.
  public boolean isFormula() {
    return isFormula;
  }

  /// Returns whether the chain does nothing but fuse searches.
  public boolean onlyMerges() {
    return steps.isEmpty();
  }

  /// Returns whether the chain has the operator `limit`.
  public boolean hasLimit() {
    return steps.stream().anyMatch(Limit.class::isInstance);
  }

  /// Returns a copy that ends by ranking groups of up to `size` hits.
  public Chain grouped(GroupKey key, int size, Fusion.ScoreMode score) {
    List<Step> extended = new ArrayList<>(steps);
    extended.add(
        new Group(
            table -> key.valuesOf(table.hits()::column),
            size,
            score,
            new Limit(/* offset= */ 0, Long.MAX_VALUE)));
    return new Chain(merge, extended, inputs, isFormula);
  }

  /// Returns the fields that the steps read, other than the primary key, in a stable order.
  public List<FieldId> fields() {
    return inputs.values().stream()
        .map(input -> input.source.field())
        .filter(field -> !field.isPrimaryKey())
        .map(FieldSchema::id)
        .distinct()
        .sorted(Comparator.comparingLong(FieldId::value))
        .toList();
  }
}
