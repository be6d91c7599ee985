package io.elanus.base.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import java.util.Arrays;

/// Holds one measure of all groups. The sums rely on the code of a null being zero.
///
/// Not thread-safe.
interface Accumulator {
  void grow(int capacity);

  /// Adds value `i` of the current block to `groups[i]`, for `count` values.
  void add(int[] groups, int count);

  Column toColumn(int[] groups);

  static DataType typeOf(Reduction.Measure measure) {
    return switch (measure.operator()) {
      case COUNT, NUMBER_COUNT, INTEGER_SUM -> DataType.INT64;
      case REAL_SUM -> DataType.DOUBLE;
      case MIN, MAX -> measure.input().type();
    };
  }

  /// Creates an accumulator of `source`, which holds partial results if it `merges`.
  static Accumulator of(Reduction.Operator operator, Values source, boolean merges) {
    return switch (operator) {
      case COUNT, NUMBER_COUNT -> new IntegerSum(source, /* counts= */ !merges);
      case INTEGER_SUM -> new IntegerSum(source, /* counts= */ false);
      case REAL_SUM -> new RealSum(source);
      case MIN -> new Extreme(source, new Slots(source.type), /* sign= */ -1);
      case MAX -> new Extreme(source, new Slots(source.type), /* sign= */ 1);
    };
  }

  /// Sums integers, or counts values.
  final class IntegerSum implements Accumulator {
    private final Values source;
    private final boolean counts;

    private long[] sums = {};

    IntegerSum(Values source, boolean counts) {
      this.source = source;
      this.counts = counts;
    }

    @Override
    public void grow(int capacity) {
      WorkScope.reserve((long) Long.BYTES * (capacity - sums.length));
      sums = Arrays.copyOf(sums, capacity);
    }

    @Override
    public void add(int[] groups, int count) {
      if (counts) {
        byte[] present = source.present();
        for (int i = 0; i < count; i++) {
          sums[groups[i]] += present[i];
        }
        return;
      }
      long[] codes = source.codes();
      for (int i = 0; i < count; i++) {
        sums[groups[i]] += codes[i];
      }
    }

    @Override
    public Column toColumn(int[] groups) {
      ColumnBuilder out = new ColumnBuilder(DataType.INT64, /* dim= */ 0, groups.length);
      Arrays.stream(groups).forEach(group -> out.addInteger(sums[group]));
      return out.build();
    }
  }

  /// Sums numbers in floating point.
  final class RealSum implements Accumulator {
    private final Values source;
    private double[] sums = {};

    RealSum(Values source) {
      this.source = source;
    }

    @Override
    public void grow(int capacity) {
      WorkScope.reserve((long) Double.BYTES * (capacity - sums.length));
      sums = Arrays.copyOf(sums, capacity);
    }

    @Override
    public void add(int[] groups, int count) {
      long[] codes = source.codes();
      boolean isFloating = source.type.isFloating();
      for (int i = 0; i < count; i++) {
        sums[groups[i]] += isFloating ? Values.realOf(codes[i]) : (double) codes[i];
      }
    }

    @Override
    public Column toColumn(int[] groups) {
      ColumnBuilder out = new ColumnBuilder(DataType.DOUBLE, /* dim= */ 0, groups.length);
      Arrays.stream(groups).forEach(group -> out.addDouble(sums[group]));
      return out.build();
    }
  }

  /// Keeps the minimum (`sign` -1) or the maximum (`sign` 1) of `source` in `best`.
  record Extreme(Values source, Slots best, int sign) implements Accumulator {
    @Override
    public void grow(int capacity) {
      best.grow(capacity);
    }

    @Override
    public void add(int[] groups, int count) {
      long[] codes = source.codes();
      long flip = sign > 0 ? -1 : 0;
      for (int i = 0; (i = best.nextCandidate(codes, groups, flip, i, count)) < count; i++) {
        int group = groups[i];
        if (!source.isNull(i)
            && (best.isNull(group) || sign * best.compare(source, i, group) > 0)) {
          best.set(group, source, i);
        }
      }
    }

    @Override
    public Column toColumn(int[] groups) {
      return best.toColumn(groups);
    }
  }
}
