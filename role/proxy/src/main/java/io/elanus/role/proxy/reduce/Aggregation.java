package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.reduce.Reduction.Measure;
import io.elanus.base.reduce.Reduction.Operator;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Expresses aggregate functions as the measures of a [Reduction], and computes them from its
/// result. Null keys form one group. As in SQL, the functions skip nulls and, except for `COUNT`,
/// return null for a group without values.
///
/// Immutable.
public final class Aggregation {
  /// An overflow changes a sum by a multiple of 2^64, which is far more than its rounding error.
  private static final double OVERFLOW_DIFFERENCE = 0x1p63;

  private final FieldSchema rowKey;
  private final Reduction reduction;

  /// The aggregate functions. Only `COUNT` can be applied to `*`.
  public enum Function {
    COUNT,
    SUM,
    AVG,
    MIN,
    MAX
  }

  /// An aggregate of a field; `field` is null for `count(*)`.
  ///
  /// @param path a path in a JSON field; empty for the field itself
  public record Metric(Function function, @Nullable FieldSchema field, List<String> path) {
    public Metric(Function function, @Nullable FieldSchema field) {
      this(function, field, List.of());
    }
  }

  /// Plans an aggregation.
  ///
  /// @param rowKey a field without nulls that identifies and orders the rows
  public Aggregation(
      List<Reduction.Key> groupBy, Collection<Metric> metrics, FieldSchema rowKey, int maxGroups) {
    this.rowKey = rowKey;
    Set<Measure> measures = new LinkedHashSet<>();
    metrics.forEach(metric -> measures.addAll(measuresOf(metric)));
    if (!groupBy.isEmpty()) {
      measures.add(new Measure(Operator.MIN, rowKey));
    }
    this.reduction = new Reduction(groupBy, List.copyOf(measures), maxGroups);
  }

  public Reduction reduction() {
    return reduction;
  }

  /// Returns the measure that holds the value. For a sum or an average the count follows, and for a
  /// sum of integers also the real sum, which reveals an overflow.
  private List<Measure> measuresOf(Metric metric) {
    FieldSchema field = Objects.requireNonNullElse(metric.field(), rowKey);
    List<String> path = metric.path();
    // Numbers without nulls share the count of rows.
    boolean isNumber = field.type().isInteger() || field.type().isFloating();
    FieldSchema counted = isNumber && !field.isNullable() ? rowKey : field;
    Measure realSum = new Measure(Operator.REAL_SUM, field, path);
    Measure count =
        new Measure(path.isEmpty() ? Operator.COUNT : Operator.NUMBER_COUNT, counted, path);
    return switch (metric.function()) {
      case COUNT -> List.of(new Measure(Operator.COUNT, counted, path));
      case MIN -> List.of(new Measure(Operator.MIN, field, path));
      case MAX -> List.of(new Measure(Operator.MAX, field, path));
      case SUM, AVG ->
          metric.function() == Function.SUM && field.type().isInteger()
              ? List.of(new Measure(Operator.INTEGER_SUM, field), count, realSum)
              : List.of(realSum, count);
    };
  }

  private Column column(List<Column> groups, Measure measure) {
    return groups.get(reduction.keys().size() + reduction.measures().indexOf(measure));
  }

  /// Returns the lowest row key of each group, which orders groups that are otherwise tied.
  public Column firstKeys(List<Column> groups) {
    return column(groups, new Measure(Operator.MIN, rowKey));
  }

  /// Returns an aggregate of each group. The minimum or maximum of a JSON path is a sort key.
  ///
  /// @throws DbException PARAMETER_INVALID if an integer sum has overflowed
  public Column apply(Metric metric, List<Column> groups) {
    List<Measure> measures = measuresOf(metric);
    Column values = column(groups, measures.getFirst());
    if (measures.size() == 1) {
      return values;
    }
    if (measures.size() > 2 && hasOverflowed(values, column(groups, measures.getLast()))) {
      throw DbException.invalid("sum overflows INT64");
    }
    Column counts = column(groups, measures.get(1));
    ColumnBuilder out = new ColumnBuilder(values.type(), /* dim= */ 0, values.rows());
    for (int group = 0; group < values.rows(); group++) {
      if (counts.longAt(group) == 0) {
        out.addNull();
      } else if (metric.function() == Function.AVG) {
        out.addDouble(values.doubleAt(group) / counts.longAt(group));
      } else {
        out.addFrom(values, group);
      }
    }
    return out.build();
  }

  private static boolean hasOverflowed(Column sums, Column realSums) {
    return IntStream.range(0, sums.rows())
        .anyMatch(
            i -> Math.abs(realSums.doubleAt(i) - (double) sums.longAt(i)) > OVERFLOW_DIFFERENCE);
  }

  /// Copies the values at the offsets `rows`.
  public static Column take(Column from, int[] rows) {
    ColumnBuilder builder = new ColumnBuilder(from.type(), from.dim(), rows.length);
    for (int row : rows) {
      builder.addFrom(from, row);
    }
    return builder.build();
  }

  /// Throws PARAMETER_INVALID if `function` does not support the field's data type.
  public static void checkFunction(Function function, FieldSchema field) {
    if (!supports(function, field)) {
      throw DbException.invalid(
          "aggregation operator "
              + function.name().toLowerCase(Locale.ROOT)
              + " does not support data type "
              + field.type().wireName());
    }
  }

  private static boolean supports(Function function, FieldSchema field) {
    return switch (function) {
      case COUNT -> true;
      case SUM, AVG ->
          switch (field.type()) {
            case INT8, INT16, INT32, INT64, FLOAT, DOUBLE -> true;
            default -> false;
          };
      case MIN, MAX -> field.type().isOrderable() && field.type() != DataType.BOOL;
    };
  }
}
