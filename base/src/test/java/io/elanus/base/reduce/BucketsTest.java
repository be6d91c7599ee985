package io.elanus.base.reduce;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.schema.DataType;
import org.junit.jupiter.api.Test;

class BucketsTest {
  private static double bound(DataType type, double width, double value) {
    long[] codes = {Values.codeOf(value)};
    new Buckets(type, width).round(codes, 1);
    return Values.realOf(codes[0]);
  }

  @Test
  void integersAtTheLimitsDoNotWrapAround() {
    long[] codes = {Long.MIN_VALUE, Long.MIN_VALUE + 8, -1, Long.MAX_VALUE};
    new Buckets(DataType.INT64, 10).round(codes, codes.length);
    assertThat(codes).containsExactly(Long.MIN_VALUE, Long.MIN_VALUE + 8, -10, Long.MAX_VALUE - 7);
  }

  @Test
  void boundsAreDecimalAndExact() {
    assertThat(bound(DataType.DOUBLE, 0.1, 0.3)).isEqualTo(0.3);
    assertThat(bound(DataType.DOUBLE, 0.1, Math.nextDown(0.3))).isEqualTo(0.2);
    assertThat(bound(DataType.DOUBLE, 10, -Double.MIN_VALUE)).isEqualTo(-10);
    assertThat(bound(DataType.FLOAT, 0.1, 0.7f)).isEqualTo(0.7);
    assertThat(bound(DataType.FLOAT, 1, 0x1p24f)).isEqualTo(0x1p24);
  }

  @Test
  void hugeValuesAreTheirOwnBounds() {
    assertThat(bound(DataType.DOUBLE, 0.1, Double.MAX_VALUE)).isEqualTo(Double.MAX_VALUE);
    assertThat(bound(DataType.DOUBLE, 7, -1e300)).isEqualTo(-1e300);
  }
}
