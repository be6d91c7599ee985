package io.elanus.role.proxy.rerank;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.Scores;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.role.proxy.reduce.Fusion;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.role.proxy.reduce.RowOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.function.UnaryOperator;

/// The hits of a search as named columns, to which the steps of a [Chain] are applied in place.
/// Stored columns are gathered only when a step reads them.
///
/// Not thread-safe. Reserves memory in the current [WorkScope].
final class HitTable {
  /// Estimated heap for a boxed row number, its slot in a list, and the copy that sorting makes.
  private static final long BOXED_ROW_BYTES = 32;

  /// Estimated heap for a group with its list and its entry in a map.
  private static final long GROUP_BYTES = 192;

  private final Chain chain;

  /// The scores and the other columns that steps have set, in the order of [#hits].
  private final Map<String, Column> computed = new HashMap<>();

  /// The columns in which smaller is better: the distances of a search, also after rounding.
  private final Set<String> distances = new HashSet<>();

  private RankedRows hits;

  private HitTable(Chain chain, Fusion.Result start) {
    this.chain = chain;
    this.hits = start.hits();
    set(Chain.SCORE, row -> OptionalDouble.of(start.scores()[row]));
    if (!start.largerIsBetter()) {
      distances.add(Chain.SCORE);
    }
  }

  /// Returns the table that enters the steps of `chain`, of which a merge keeps `depth` hits per
  /// query.
  static HitTable start(Chain chain, List<Fusion.Input> searches, int depth) {
    return new HitTable(
        chain,
        chain.merge == null
            ? Fusion.Result.of(searches.getFirst())
            : Fusion.fuse(searches, chain.merge, depth));
  }

  /// Applies any step but a model.
  void apply(Chain.Step step) {
    WorkScope.checkCancelled();
    switch (step) {
      case Chain.Compute compute -> compute(compute);
      case Chain.Sort sort -> sort(sort);
      case Chain.Limit limit -> select(rows -> slice(rows, limit));
      case Chain.Group group -> group(group);
      case Chain.Model _ -> throw new InvariantViolation("a model is called asynchronously");
    }
  }

  RankedRows hits() {
    return hits;
  }

  Column column(String name) {
    Column column = computed.get(name);
    return column != null ? column : Objects.requireNonNull(chain.inputs.get(name)).read(hits);
  }

  /// Sets a column to a value per row.
  void set(String name, IntFunction<OptionalDouble> values) {
    int size = hits.keys().size();
    boolean isFloat = chain.isFormula();
    var column = new ColumnBuilder(isFloat ? DataType.FLOAT : DataType.DOUBLE, /* dim= */ 0, size);
    for (int row = 0; row < size; row++) {
      OptionalDouble value = values.apply(row);
      if (value.isEmpty()) {
        column.addNull();
      } else if (isFloat) {
        column.addFloat((float) value.getAsDouble());
      } else {
        column.addDouble(value.getAsDouble());
      }
    }
    computed.put(name, column.build());
    distances.remove(name);
  }

  private void compute(Chain.Compute step) {
    List<Column> inputs = step.inputs().stream().map(this::column).toList();
    boolean isDistance =
        step.function() instanceof ScoreFunction.Round && distances.containsAll(step.inputs());
    set(step.output(), row -> step.function().apply(inputs, row));
    if (isDistance) {
      distances.add(step.output());
    }
  }

  private void sort(Chain.Sort step) {
    Comparator<Integer> order = order(step);
    select(rows -> {
      rows.sort(order);
      return rows;
    });
  }

  private Comparator<Integer> order(Chain.Sort step) {
    return RowOrder.comparator(
        List.of(
            new RowOrder.SortKey(column(step.column()), step.descending(), /* nullsFirst= */ false),
            new RowOrder.SortKey(
                column(step.tieBreaker()), /* descending= */ false, /* nullsFirst= */ true)));
  }

  private static <T> List<T> slice(List<T> ranked, Chain.Limit page) {
    int from = (int) Math.min(page.offset(), ranked.size());
    return ranked.subList(from, from + (int) Math.min(page.limit(), ranked.size() - from));
  }

  private record Group(List<Integer> rows, double score) {}

  private void group(Chain.Group step) {
    Column values = step.key().apply(this);
    Column scores = checkedScores();
    boolean largerIsBetter = !distances.contains(Chain.SCORE);
    Comparator<Integer> bestFirst = order(new Chain.Sort(Chain.SCORE, largerIsBetter, Chain.ID));
    PrimaryKeys keys = hits.keys();
    // Adding zero makes -0.0 equal to 0.0. A decay to zero yields both.
    Comparator<Group> order =
        Comparator.<Group>comparingDouble(
                group -> (largerIsBetter ? -group.score : group.score) + 0.0)
            .thenComparingInt(group -> -group.rows.size())
            .thenComparing(
                (a, b) -> PrimaryKeys.compare(keys, a.rows.getFirst(), keys, b.rows.getFirst()));
    select(rows -> {
      rows.sort(bestFirst);
      Map<Object, List<Integer>> byValue = new LinkedHashMap<>();
      for (int row : rows) {
        List<Integer> members =
            byValue.computeIfAbsent(
                groupOf(values, row),
                _ -> {
                  WorkScope.reserve(GROUP_BYTES + 2L * values.dataBytesAt(row));
                  return new ArrayList<>();
                });
        if (members.size() < step.size()) {
          members.add(row);
        }
      }
      List<Group> groups =
          byValue.values().stream()
              .map(members -> new Group(members, score(members, scores, step.score())))
              .sorted(order)
              .toList();
      return slice(groups, step.page()).stream().flatMap(group -> group.rows.stream()).toList();
    });
  }

  private static Object groupOf(Column values, int row) {
    return values.type().isFloating() && !values.isNull(row)
        ? (Object) (ScoreFunction.number(values, row) + 0.0)
        : GroupKey.valueAt(values, row);
  }

  private static double score(List<Integer> bestFirst, Column scores, Fusion.ScoreMode mode) {
    double sum = 0;
    for (int row : bestFirst) {
      sum += ScoreFunction.number(scores, row);
    }
    return switch (mode) {
      case MAX -> ScoreFunction.number(scores, bestFirst.getFirst());
      case SUM -> sum;
      case AVG -> sum / bestFirst.size();
    };
  }

  /// Replaces the rows of each query with those that `selection` returns for a modifiable list of
  /// them.
  private void select(UnaryOperator<List<Integer>> selection) {
    int[] counts = new int[hits.counts().length];
    // Two ints per hit: `rows` and its trimmed copy.
    long bytes = 2L * Integer.BYTES * hits.keys().size();
    WorkScope.reserve(bytes);
    int[] rows = new int[hits.keys().size()];
    int size = 0;
    int next = 0;
    for (int query = 0; query < counts.length; query++) {
      try (var _ = WorkScope.temporary()) {
        int count = hits.counts()[query];
        WorkScope.reserve(BOXED_ROW_BYTES * count);
        List<Integer> all = new ArrayList<>(count);
        while (all.size() < count) {
          all.add(next++);
        }
        for (int row : selection.apply(all)) {
          rows[size++] = row;
          counts[query]++;
        }
      }
    }
    int[] kept = Arrays.copyOf(rows, size);
    hits = hits.take(kept, counts);
    computed.replaceAll((_, column) -> take(column, kept));
    WorkScope.release(bytes);
  }

  private static Column take(Column column, int[] rows) {
    var taken = new ColumnBuilder(column.type(), /* dim= */ 0, rows.length);
    for (int row : rows) {
      taken.addFrom(column, row);
    }
    return taken.build();
  }

  /// Returns the hits with their final scores.
  ///
  /// @throws DbException FUNCTION_FAILED if a formula has made one null, infinite or NaN
  RankedRows result() {
    Column column = checkedScores();
    WorkScope.reserve((long) Float.BYTES * column.rows());
    float[] scores = new float[column.rows()];
    for (int row = 0; row < scores.length; row++) {
      scores[row] = Scores.saturate(ScoreFunction.number(column, row));
    }
    return hits.withScores(scores);
  }

  private Column checkedScores() {
    Column scores = column(Chain.SCORE);
    for (int row = 0; chain.isFormula() && row < scores.rows(); row++) {
      if (scores.isNull(row) || !Float.isFinite(scores.floatAt(row))) {
        String problem =
            scores.isNull(row)
                ? "null for primary key %s; set the null_policy of num_combine to as_zero or skip"
                : "non-finite values, such as for primary key %s";
        throw DbException.withMessagePrefix(
                ErrorCode.FUNCTION_FAILED,
                "$score contains " + problem.formatted(hits.keys().keyAt(row)))
            .asInput();
      }
    }
    return scores;
  }
}
