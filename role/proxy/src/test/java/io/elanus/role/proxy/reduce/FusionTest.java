package io.elanus.role.proxy.reduce;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkCounts;
import io.elanus.wire.service.ReadResponse;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests the fusion and the post-processing of hits.
class FusionTest {
  private static final FieldSchema FIELD = FieldSchema.of(102, "n", DataType.INT64);

  /// Placeholder statistics, which do not affect the result.
  private static final ReadResponse.Cost COST =
      new ReadResponse.Cost(
          HybridTs.ZERO,
          0,
          new ReadResponse.Wait(new VChannel("p_0_1v0"), HybridTs.ZERO, 0),
          0,
          WorkCounts.NONE);

  /// Returns the hits of one query, whose field `n` is 100 times the primary key.
  private static Fusion.Input input(MetricType metric, long[] keys, float... scores) {
    ColumnBuilder column = new ColumnBuilder(DataType.INT64, /* dim= */ 0, keys.length);
    for (long key : keys) {
      column.addInteger(key * 100);
    }
    ReadResponse.Hits hits =
        new ReadResponse.Hits(
            new int[] {keys.length},
            PrimaryKeys.of(keys),
            scores,
            new ColumnBatch(keys.length, Map.of(FIELD.id(), column.build())),
            keys.length,
            COST);
    return new Fusion.Input(
        SearchReduce.merge(List.of(hits), metric, /* nq= */ 1, /* offset= */ 0, keys.length),
        metric,
        /* elements= */ null);
  }

  private static RankedRows fuse(List<Fusion.Input> searches, Fusion.Strategy strategy) {
    return Fusion.fuse(searches, strategy, /* depth= */ 10).hits();
  }

  private static long[] keys(long... keys) {
    return keys;
  }

  @Test
  void sumsReciprocalRanks() {
    RankedRows fused =
        fuse(
            List.of(
                input(MetricType.L2, keys(1, 2, 3), 0.1f, 0.2f, 0.3f),
                input(MetricType.IP, keys(3, 1), 9f, 8f)),
            Fusion.Strategy.rrf(60, List.of()));

    assertThat(fused.keys()).isEqualTo(PrimaryKeys.of(1L, 3L, 2L));
    assertThat(fused.scores()[0]).isCloseTo((float) (1.0 / 61 + 1.0 / 62), within(1e-7f));
    assertThat(fused.scores()[1]).isCloseTo((float) (1.0 / 63 + 1.0 / 61), within(1e-7f));
    assertThat(fused.scores()[2]).isCloseTo((float) (1.0 / 62), within(1e-7f));
    assertThat(fused.column(FIELD).longAt(1)).isEqualTo(300);
  }

  @Test
  void breaksTiesByKeyAndKeepsTheBest() {
    RankedRows fused =
        Fusion.fuse(
                List.of(
                    input(MetricType.IP, keys(5, 9), 2f, 1f),
                    input(MetricType.IP, keys(9, 5), 2f, 1f)),
                Fusion.Strategy.rrf(60, List.of()),
                /* depth= */ 1)
            .hits();

    assertThat(fused.counts()).containsExactly(1);
    assertThat(fused.keys()).isEqualTo(PrimaryKeys.of(5L));
    assertThat(fused.column(FIELD).longAt(0)).isEqualTo(500);
  }

  @Test
  void bothZerosTie() {
    ColumnBuilder floats = new ColumnBuilder(DataType.FLOAT, /* dim= */ 0, /* expectedRows= */ 2);
    ColumnBuilder doubles = new ColumnBuilder(DataType.DOUBLE, /* dim= */ 0, /* expectedRows= */ 2);
    for (float zero : new float[] {0f, -0f}) {
      floats.addFloat(zero);
      doubles.addDouble(zero);
    }

    assertThat(RowOrder.compareValues(floats.build(), 0, 1)).isZero();
    assertThat(RowOrder.compareValues(doubles.build(), 0, 1)).isZero();
    // A weight of zero makes the scores 0.0 and -0.0.
    var searches = List.of(input(MetricType.IP, keys(2, 1), 1f, -1f));
    assertThat(
            fuse(searches, Fusion.Strategy.weighted(List.of(0.0), /* normalized= */ false)).keys())
        .isEqualTo(PrimaryKeys.of(1L, 2L));
  }

  @Test
  void weighsRawScoresInTheDirectionOfTheMetric() {
    RankedRows fused =
        fuse(
            List.of(
                input(MetricType.L2, keys(1, 2), 1f, 2f), input(MetricType.L2, keys(2, 1), 1f, 4f)),
            Fusion.Strategy.weighted(List.of(0.5, 1.0), /* normalized= */ false));

    assertThat(fused.keys()).isEqualTo(PrimaryKeys.of(2L, 1L));
    // Key 2 scores 0.5 * 2 + 1, and key 1 scores 0.5 * 1 + 4. With L2, smaller is better.
    assertThat(fused.scores()).containsExactly(2f, 4.5f);
  }

  @Test
  void normalizesScoresOfMixedMetrics() {
    RankedRows fused =
        fuse(
            List.of(input(MetricType.COSINE, keys(1), 0.5f), input(MetricType.L2, keys(2), 1f)),
            Fusion.Strategy.weighted(List.of(1.0, 1.0), /* normalized= */ true));

    assertThat(fused.keys()).isEqualTo(PrimaryKeys.of(1L, 2L));
    assertThat(fused.scores()[0]).isCloseTo(0.75f, within(1e-6f));
    assertThat(fused.scores()[1])
        .isCloseTo((float) (1 - 2 * Math.atan(1) / Math.PI), within(1e-6f));
  }

  @ParameterizedTest
  @EnumSource(MetricType.class)
  void ranksBestHitFirstWithWeights(MetricType metric) {
    Fusion.Input search =
        metric.isLargerBetter()
            ? input(metric, keys(3, 1, 2), 0.9f, 0.5f, 0.1f)
            : input(metric, keys(3, 1, 2), 0.1f, 0.5f, 0.9f);

    for (MetricType other : MetricType.values()) {
      // The second search scores all rows alike, so the first one decides.
      List<Fusion.Input> searches = List.of(search, input(other, keys(1, 2, 3), 0.5f, 0.5f, 0.5f));
      for (boolean normalized : List.of(false, true)) {
        assertThat(fuse(searches, Fusion.Strategy.weighted(List.of(0.3, 0.7), normalized)).keys())
            .as("with %s, normalized: %s", other, normalized)
            .isEqualTo(PrimaryKeys.of(3L, 1L, 2L));
      }
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"IP", "MAX_SIM", "MAX_SIM_COSINE", "MAX_SIM_IP"})
  void normalizesUnboundedSimilaritiesToTheUnitRange(MetricType metric) {
    RankedRows fused =
        fuse(
            List.of(input(metric, keys(1, 2, 3), 1000f, 1f, -1000f)),
            Fusion.Strategy.weighted(List.of(1.0), /* normalized= */ true));

    assertThat(fused.scores()).containsExactly(new float[] {1, 0.75f, 0}, within(1e-3f));
  }

  @Test
  void roundsToDecimals() {
    float[] scores = {0.12345f, -1.005f, 7f};

    SearchReduce.round(scores, /* digits= */ 2);

    assertThat(scores[0]).isEqualTo(0.12f);
    assertThat(scores[2]).isEqualTo(7f);
  }

  @Test
  void trimmingKeepsTextOfWantedMembers() {
    ColumnBuilder rows = new ColumnBuilder(DataType.JSON, /* dim= */ 0, 4);
    rows.addString(" {\n\"x\" : \"é,\\\"}\" ,\t\"\\u0061\" : 1.50e2\r\n, \"c\":{\"a\":[1, {}]} } ");
    rows.addString("{\"c\":\"ü, \",\"b\":{\"a\":1},\"a\":-0}");
    rows.addString("{\"a\":123456789012345678901234567890,\"b\":true}");
    rows.addString("{\"b\":\"a\"}");

    var trimmed = DynamicKeys.trim(rows.build(), Set.of("a", "c"));

    assertThat(trimmed.stringAt(0)).isEqualTo("{\"\\u0061\" : 1.50e2,\"c\":{\"a\":[1, {}]}}");
    assertThat(trimmed.stringAt(1)).isEqualTo("{\"c\":\"ü, \",\"a\":-0}");
    assertThat(trimmed.stringAt(2)).isEqualTo("{\"a\":123456789012345678901234567890}");
    assertThat(trimmed.stringAt(3)).isEqualTo("{}");
  }

  @Test
  void trimsAndMergesDynamicKeys() {
    ColumnBuilder rows = new ColumnBuilder(DataType.JSON, /* dim= */ 0, 2);
    rows.addString("{\"a\":1,\"b\":[2],\"c\":null}");
    rows.addString("{}");

    var trimmed = DynamicKeys.trim(rows.build(), new TreeSet<>(Set.of("a", "c", "x")));

    assertThat(trimmed.stringAt(0)).isEqualTo("{\"a\":1,\"c\":null}");
    assertThat(trimmed.stringAt(1)).isEqualTo("{}");
    assertThat(
            new String(
                DynamicKeys.merge(
                    "{\"c\":1,\"b\":2}".getBytes(StandardCharsets.UTF_8),
                    "{\"b\":3,\"a\":4}".getBytes(StandardCharsets.UTF_8)),
                StandardCharsets.UTF_8))
        .isEqualTo("{\"a\":4,\"b\":3,\"c\":1}");
  }
}
