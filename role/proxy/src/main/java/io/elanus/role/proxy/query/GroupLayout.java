package io.elanus.role.proxy.query;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.reduce.Reduction.Measure;
import io.elanus.base.reduce.Reduction.Operator;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.role.proxy.query.AggregationPlan.Aggregate;
import io.elanus.role.proxy.reduce.Aggregation;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;

/// Expresses the aggregates of a query as the measures of a [Reduction], and computes them from its
/// result.
///
/// Immutable.
final class GroupLayout {
  /// Below 2^63 by far more than the rounding error of a sum.
  private static final double SAFE_ABSOLUTE_SUM = 9e18;

  private final FieldSchema primaryKey;
  private final Reduction reduction;

  GroupLayout(AggregationPlan plan, FieldSchema primaryKey, int maxGroups) {
    this.primaryKey = primaryKey;
    Set<Measure> measures = new LinkedHashSet<>();
    plan.aggregates().forEach(aggregate -> measures.addAll(measuresOf(aggregate)));
    if (!plan.groupBy().isEmpty()) {
      measures.add(new Measure(Operator.MIN, primaryKey));
    }
    List<Reduction.Key> keys = plan.groupBy().stream().map(Reduction.Key::new).toList();
    this.reduction = new Reduction(keys, List.copyOf(measures), maxGroups);
  }

  Reduction reduction() {
    return reduction;
  }

  /// Returns the measure that holds the value. For a sum or an average the count follows.
  private List<Measure> measuresOf(Aggregate aggregate) {
    FieldSchema field = Objects.requireNonNullElse(aggregate.field(), primaryKey);
    Measure count = new Measure(Operator.COUNT, field);
    return switch (aggregate.function()) {
      case COUNT -> List.of(count);
      case MIN -> List.of(new Measure(Operator.MIN, field));
      case MAX -> List.of(new Measure(Operator.MAX, field));
      case SUM, AVG ->
          aggregate.function() == Aggregation.Function.AVG || field.type().isFloating()
              ? List.of(new Measure(Operator.REAL_SUM, field), count)
              : List.of(
                  new Measure(Operator.INTEGER_SUM, field),
                  count,
                  new Measure(Operator.ABSOLUTE_SUM, field));
    };
  }

  private Column column(List<Column> groups, Measure measure) {
    return groups.get(reduction.keys().size() + reduction.measures().indexOf(measure));
  }

  /// Returns the lowest primary key of each group, which orders groups that are otherwise tied.
  Column firstKeys(List<Column> groups) {
    return column(groups, new Measure(Operator.MIN, primaryKey));
  }

  /// Returns whether an integer sum is so large that its overflow may depend on the order of rows.
  boolean mayOverflow(List<Column> groups) {
    return reduction.measures().stream()
        .filter(measure -> measure.operator() == Operator.ABSOLUTE_SUM)
        .map(measure -> column(groups, measure))
        .anyMatch(sums ->
            IntStream.range(0, sums.rows()).anyMatch(i -> sums.doubleAt(i) > SAFE_ABSOLUTE_SUM));
  }

  /// Returns an aggregate of each group.
  ///
  /// @throws DbException PARAMETER_INVALID if an integer sum has overflowed
  Column apply(Aggregate aggregate, List<Column> groups) {
    List<Measure> measures = measuresOf(aggregate);
    Column values = column(groups, measures.getFirst());
    if (measures.size() == 1) {
      return values;
    }
    if (values.hasNulls()) {
      throw DbException.invalid("sum overflows INT64");
    }
    Column counts = column(groups, measures.get(1));
    ColumnBuilder out = new ColumnBuilder(values.type(), /* dim= */ 0, values.rows());
    for (int group = 0; group < values.rows(); group++) {
      if (counts.longAt(group) == 0) {
        out.addNull();
      } else if (aggregate.function() == Aggregation.Function.AVG) {
        out.addDouble(values.doubleAt(group) / counts.longAt(group));
      } else {
        out.addFrom(values, group);
      }
    }
    return out.build();
  }
}
