package io.elanus.base.reduce;

import io.elanus.base.schema.DataType;
import java.math.BigDecimal;

/// Rounds numbers down to multiples of a width.
///
/// The bounds are decimal multiples, and are compared in the precision of the values, as the
/// constants of a filter are. With a width of 0.1, the value 0.3 is therefore in the bucket 0.3,
/// although `0.3 / 0.1` is less than 3.
///
/// Immutable.
final class Buckets {
  /// Beyond this number of widths, a bucket has only a few doubles, and each is its own bound.
  private static final double MAX_INDEX = 0x1p50;

  private final DataType source;
  private final double width;

  // The width as a fraction of whole numbers.
  private final double numerator;
  private final double denominator;

  Buckets(DataType source, double width) {
    this.source = source;
    this.width = width;
    BigDecimal decimal = BigDecimal.valueOf(width).stripTrailingZeros();
    int digits = Math.max(0, decimal.scale());
    this.numerator = decimal.movePointRight(digits).doubleValue();
    this.denominator = BigDecimal.TEN.pow(digits).doubleValue();
  }

  /// Returns the type of the bounds of values of type `source`.
  static DataType typeOf(DataType source) {
    return source.isInteger() ? DataType.INT64 : DataType.DOUBLE;
  }

  /// Replaces the first `count` of the [codes][Values] with those of their lower bounds.
  void round(long[] codes, int count) {
    if (source.isInteger()) {
      long step = (long) width;
      for (int i = 0; i < count; i++) {
        long bound = codes[i] - Math.floorMod(codes[i], step);
        // The lowest bucket starts at the lowest integer.
        codes[i] = bound > codes[i] ? Long.MIN_VALUE : bound;
      }
      return;
    }
    for (int i = 0; i < count; i++) {
      codes[i] = Values.codeOf(lowerBound(Values.realOf(codes[i])));
    }
  }

  private double lowerBound(double value) {
    double index = Math.floor(value / width);
    if (Math.abs(index) >= MAX_INDEX) {
      return value;
    }
    double bound = boundAt(index);
    if (narrow(bound) > value) {
      return boundAt(index - 1);
    }
    double next = boundAt(index + 1);
    return narrow(bound) < value && narrow(next) <= value ? next : bound;
  }

  private double boundAt(double index) {
    return index * numerator / denominator;
  }

  private double narrow(double bound) {
    return source == DataType.FLOAT ? (float) bound : bound;
  }
}
