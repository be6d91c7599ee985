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

/// Rows in groups of equal values, and what functions make of a group's rows. Nulls are one group;
/// functions leave them out, and are null themselves when nothing else is there, but for counts.
///
/// Confined to the caller.
public final class Aggregation {
  /// A group's entry in the map, and each of its boxed values without the characters.
  private static final long ENTRY_BYTES = 96;

  private static final long VALUE_BYTES = 40;

  private final int[] groupOf;
  private final int[] firstRows;

  /// The functions; only `COUNT` takes all rows.
  public enum Function {
    COUNT,
    SUM,
    AVG,
    MIN,
    MAX
  }

  /// Groups `rows` rows by columns; without any, all rows are one group, even if there are none.
  /// Error 1100 for more than `maxGroups`.
  public Aggregation(List<Column> groupBy, int rows, int maxGroups) {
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

  /// The rows of a group, rising.
  public int[] rowsOf(int group) {
    WorkScope.checkCancelled();
    return IntStream.range(0, groupOf.length).filter(row -> groupOf[row] == group).toArray();
  }

  /// The value of each group in a column that rows are grouped by.
  public Column valuesOf(Column groupBy) {
    return take(groupBy, firstRows);
  }

  /// The values of `rows`, null for -1.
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

  /// A function of each group's values; `column` null stands for the rows themselves.
  public Column apply(Function function, @Nullable Column column) {
    if (column == null) {
      return counts(null);
    }
    return switch (function) {
      case COUNT -> counts(column);
      case SUM, AVG -> sums(column, function == Function.AVG);
      case MIN -> take(column, extremes(column, -1));
      case MAX -> take(column, extremes(column, 1));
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
    ColumnBuilder out = new ColumnBuilder(DataType.INT64, 0, groupCount());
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
    ColumnBuilder out = new ColumnBuilder(type, 0, counts.length);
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
      throw DbException.invalid("a sum is beyond the range of INT64").causedBy(e);
    }
  }

  /// The row with the smallest (`sign` -1) or largest value of each group, -1 for none.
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
