package io.elanus.role.proxy.reduce;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.GroupKey;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// A hash aggregation with SQL semantics for nulls. Null keys form one group. Aggregate functions
/// skip nulls and, except for `COUNT`, return null for a group without values.
///
/// Not thread-safe.
public final class Aggregation {
  /// Estimated heap for the map entry of a group.
  private static final long ENTRY_BYTES = 96;

  /// Estimated heap for a boxed key value, excluding string contents.
  private static final long VALUE_BYTES = 40;

  /// The group of each input row.
  private final int[] groupOf;

  /// The first input row of each group, which supplies the group's key values.
  private final int[] firstRows;

  /// The aggregate functions. Only `COUNT` can be applied to `*`.
  public enum Function {
    COUNT,
    SUM,
    AVG,
    MIN,
    MAX
  }

  /// Groups `rows` rows, numbering the groups in order of first appearance. Without `groupBy`
  /// columns there is exactly one group, even for zero rows.
  ///
  /// @throws DbException PARAMETER_INVALID if there are more than `maxGroups` groups
  public Aggregation(List<Column> groupBy, int rows, int maxGroups) {
    // One int per row, for groupOf.
    WorkScope.reserve(4L * rows);
    groupOf = new int[rows];
    if (groupBy.isEmpty()) {
      firstRows = new int[1];
      return;
    }
    Map<List<Object>, Integer> groupIds = new HashMap<>();
    int[] first = new int[Math.min(rows, maxGroups)];
    Cancellation cancellation = WorkScope.cancellation();
    long mapBytes = 0;
    for (int row = 0; row < rows; row++) {
      cancellation.check();
      Object[] values = new Object[groupBy.size()];
      for (int i = 0; i < values.length; i++) {
        values[i] = GroupKey.valueAt(groupBy.get(i), row);
      }
      Integer groupId = groupIds.get(Arrays.asList(values));
      if (groupId == null) {
        groupId = groupIds.size();
        if (groupId == maxGroups) {
          throw DbException.invalid("group by has more than " + maxGroups + " groups");
        }
        long bytes = ENTRY_BYTES;
        for (Column column : groupBy) {
          // A Java string takes up to two bytes per UTF-8 byte.
          bytes += VALUE_BYTES + 2L * column.dataBytesAt(row);
        }
        WorkScope.reserve(bytes);
        mapBytes += bytes;
        first[groupId] = row;
        groupIds.put(Arrays.asList(values), groupId);
      }
      groupOf[row] = groupId;
    }
    firstRows = Arrays.copyOf(first, groupIds.size());
    WorkScope.release(mapBytes);
  }

  public int groupCount() {
    return firstRows.length;
  }

  /// Returns the row offsets of a group in ascending order.
  public int[] rowsOf(int group) {
    WorkScope.checkCancelled();
    return IntStream.range(0, groupOf.length).filter(row -> groupOf[row] == group).toArray();
  }

  /// Returns one value per group from one of the grouping columns.
  public Column valuesOf(Column groupBy) {
    return take(groupBy, firstRows);
  }

  /// Copies the values at the offsets `rows`; an offset of -1 yields null.
  public static Column take(Column from, int[] rows) {
    ColumnBuilder builder = new ColumnBuilder(from.type(), from.dim(), rows.length);
    for (int row : rows) {
      if (row < 0) {
        builder.addNull();
      } else {
        builder.addFrom(from, row);
      }
    }
    return builder.build();
  }

  /// Returns one result per group. A null `column` means `count(*)`.
  ///
  /// @throws DbException PARAMETER_INVALID if an integer sum overflows
  public Column apply(Function function, @Nullable Column column) {
    if (column == null) {
      return counts(/* column= */ null);
    }
    return switch (function) {
      case COUNT -> counts(column);
      case SUM, AVG -> sums(column, function == Function.AVG);
      case MIN -> take(column, extremes(column, /* sign= */ -1));
      case MAX -> take(column, extremes(column, /* sign= */ 1));
    };
  }

  private long[] countsOf(@Nullable Column column) {
    long[] counts = new long[groupCount()];
    for (int row = 0; row < groupOf.length; row++) {
      counts[groupOf[row]] += column == null || !column.isNull(row) ? 1 : 0;
    }
    return counts;
  }

  private Column counts(@Nullable Column column) {
    ColumnBuilder out = new ColumnBuilder(DataType.INT64, /* dim= */ 0, groupCount());
    for (long count : countsOf(column)) {
      out.addInteger(count);
    }
    return out.build();
  }

  private Column sums(Column column, boolean mean) {
    boolean floating = column.type() == DataType.FLOAT || column.type() == DataType.DOUBLE;
    double[] doubleSums = new double[groupCount()];
    long[] longSums = new long[groupCount()];
    for (int row = 0; row < groupOf.length; row++) {
      int group = groupOf[row];
      if (column.isNull(row)) {
        continue;
      }
      if (floating) {
        doubleSums[group] +=
            column.type() == DataType.FLOAT ? column.floatAt(row) : column.doubleAt(row);
      } else if (mean) {
        doubleSums[group] += column.integerAt(row);
      } else {
        longSums[group] = sum(longSums[group], column.integerAt(row));
      }
    }
    DataType type = floating || mean ? DataType.DOUBLE : DataType.INT64;
    long[] counts = countsOf(column);
    ColumnBuilder out = new ColumnBuilder(type, /* dim= */ 0, counts.length);
    for (int group = 0; group < counts.length; group++) {
      if (counts[group] == 0) {
        out.addNull();
      } else if (type == DataType.INT64) {
        out.addInteger(longSums[group]);
      } else {
        out.addDouble(mean ? doubleSums[group] / counts[group] : doubleSums[group]);
      }
    }
    return out.build();
  }

  private static long sum(long a, long b) {
    try {
      return Math.addExact(a, b);
    } catch (ArithmeticException e) {
      throw DbException.invalid("sum overflows INT64").causedBy(e);
    }
  }

  /// Returns the row with the minimum (`sign` -1) or maximum (`sign` 1) of each group, or -1 if all
  /// its values are null.
  private int[] extremes(Column column, int sign) {
    int[] rows = new int[groupCount()];
    Arrays.fill(rows, -1);
    for (int row = 0; row < groupOf.length; row++) {
      int best = rows[groupOf[row]];
      boolean isBetter =
          !column.isNull(row) && (best < 0 || sign * RowOrder.compareValues(column, row, best) > 0);
      if (isBetter) {
        rows[groupOf[row]] = row;
      }
    }
    return rows;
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
