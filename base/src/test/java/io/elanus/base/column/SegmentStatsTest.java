package io.elanus.base.column;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.FieldId;
import io.elanus.base.random.Rng;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

/// Compares quintile estimates with exact fractions on random data.
class SegmentStatsTest {
  private final Rng rng = new Rng(11);

  @Test
  void quintilesUnderestimateByAtMostOneFifth() {
    for (int round = 0; round < 300; round++) {
      int rows = 1 + rng.nextInt(40);
      long[] values = new long[rng.nextInt(rows + 1)];
      Arrays.setAll(values, _ -> rng.nextInt(20));
      SegmentStats.Quintiles quintiles = SegmentStats.Quintiles.of(new FieldId(100), values, rows);

      for (long micros = -1; micros <= 20; micros++) {
        long limit = micros;
        double fraction = Arrays.stream(values).filter(v -> v <= limit).count() / (double) rows;
        assertThat(quintiles.fractionAtOrBefore(micros))
            .isGreaterThan(fraction - 0.2001)
            .isLessThan(fraction + 0.0001);
      }
    }
  }
}
