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
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.wire.service.ReadResponse;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests the rerankers and the post-processing of hits.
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

  private static long[] keys(long... keys) {
    return keys;
  }

  @Test
  void sumsReciprocalRanks() {
    RankedRows fused =
        Fusion.fuse(
            List.of(
                input(MetricType.L2, keys(1, 2, 3), 0.1f, 0.2f, 0.3f),
                input(MetricType.IP, keys(3, 1), 9f, 8f)),
            new Fusion.Scorer.Rrf(60),
            /* nq= */ 1,
            new Fusion.Page(/* offset= */ 0, /* limit= */ 10, /* grouping= */ null));

    assertThat(fused.keys()).isEqualTo(PrimaryKeys.of(1L, 3L, 2L));
    assertThat(fused.scores()[0]).isCloseTo((float) (1.0 / 61 + 1.0 / 62), within(1e-7f));
    assertThat(fused.scores()[1]).isCloseTo((float) (1.0 / 63 + 1.0 / 61), within(1e-7f));
    assertThat(fused.scores()[2]).isCloseTo((float) (1.0 / 62), within(1e-7f));
    assertThat(fused.column(FIELD).longAt(1)).isEqualTo(300);
  }

  @Test
  void breaksTiesByKeyAndAppliesOffset() {
    RankedRows fused =
        Fusion.fuse(
            List.of(
                input(MetricType.IP, keys(5, 9), 2f, 1f), input(MetricType.IP, keys(9, 5), 2f, 1f)),
            new Fusion.Scorer.Rrf(60),
            /* nq= */ 1,
            new Fusion.Page(/* offset= */ 1, /* limit= */ 1, /* grouping= */ null));

    assertThat(fused.counts()).containsExactly(1);
    assertThat(fused.keys()).isEqualTo(PrimaryKeys.of(9L));
    assertThat(fused.column(FIELD).longAt(0)).isEqualTo(900);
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
    assertThat(new Fusion.Ranking(List.of(), /* largerIsBetter= */ true).compareScores(0.0, -0.0))
        .isZero();
  }

  @Test
  void weighsRawScoresInTheDirectionOfTheMetric() {
    RankedRows fused =
        Fusion.fuse(
            List.of(
                input(MetricType.L2, keys(1, 2), 1f, 2f), input(MetricType.L2, keys(2, 1), 1f, 4f)),
            new Fusion.Scorer.Weighted(List.of(0.5, 1.0), /* normalized= */ false),
            /* nq= */ 1,
            new Fusion.Page(/* offset= */ 0, /* limit= */ 10, /* grouping= */ null));

    assertThat(fused.keys()).isEqualTo(PrimaryKeys.of(2L, 1L));
    // Key 2 scores 0.5 * 2 + 1, and key 1 scores 0.5 * 1 + 4. With L2, smaller is better.
    assertThat(fused.scores()).containsExactly(2f, 4.5f);
  }

  @Test
  void normalizesScoresOfMixedMetrics() {
    RankedRows fused =
        Fusion.fuse(
            List.of(input(MetricType.COSINE, keys(1), 0.5f), input(MetricType.L2, keys(2), 1f)),
            new Fusion.Scorer.Weighted(List.of(1.0, 1.0), /* normalized= */ true),
            /* nq= */ 1,
            new Fusion.Page(/* offset= */ 0, /* limit= */ 10, /* grouping= */ null));

    assertThat(fused.keys()).isEqualTo(PrimaryKeys.of(1L, 2L));
    assertThat(fused.scores()[0]).isCloseTo(0.75f, within(1e-6f));
    assertThat(fused.scores()[1])
        .isCloseTo((float) (1 - 2 * Math.atan(1) / Math.PI), within(1e-6f));
  }

  @ParameterizedTest
  @EnumSource(MetricType.class)
  void ranksBestHitFirstWithWeightsAndDecay(MetricType metric) {
    Fusion.Input search =
        metric.isLargerBetter()
            ? input(metric, keys(3, 1, 2), 0.9f, 0.5f, 0.1f)
            : input(metric, keys(3, 1, 2), 0.1f, 0.5f, 0.9f);
    // All rows are within the offset, so none of them decays.
    DecayScorer.Shape shape =
        new DecayScorer.Shape(/* origin= */ 0, /* scale= */ 1, /* offset= */ 300, /* decay= */ 0.5);
    Fusion.Page page = new Fusion.Page(/* offset= */ 0, /* limit= */ 10, /* grouping= */ null);
    for (MetricType other : MetricType.values()) {
      // The second search scores all rows alike, so the first one decides.
      List<Fusion.Input> searches = List.of(search, input(other, keys(1, 2, 3), 0.5f, 0.5f, 0.5f));
      for (boolean normalized : List.of(false, true)) {
        for (Fusion.Scorer scorer :
            List.of(
                new Fusion.Scorer.Weighted(List.of(0.3, 0.7), normalized),
                new DecayScorer(
                    FIELD, DecayScorer.Curve.EXP, shape, normalized, Fusion.ScoreMode.SUM))) {
          assertThat(Fusion.fuse(searches, scorer, /* nq= */ 1, page).keys())
              .as("with %s and %s", other, scorer)
              .isEqualTo(PrimaryKeys.of(3L, 1L, 2L));
        }
      }
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"IP", "MAX_SIM", "MAX_SIM_COSINE", "MAX_SIM_IP"})
  void normalizesUnboundedSimilaritiesToTheUnitRange(MetricType metric) {
    RankedRows fused =
        Fusion.fuse(
            List.of(input(metric, keys(1, 2, 3), 1000f, 1f, -1000f)),
            new Fusion.Scorer.Weighted(List.of(1.0), /* normalized= */ true),
            /* nq= */ 1,
            new Fusion.Page(/* offset= */ 0, /* limit= */ 10, /* grouping= */ null));

    assertThat(fused.scores()).containsExactly(new float[] {1, 0.75f, 0}, within(1e-3f));
  }

  /// Returns the expected factor for origin 250, scale 200, offset 50 and decay 0.25.
  private static double decayFactor(DecayScorer.Curve curve, double number) {
    double distance = Math.max(0, Math.abs(number - 250) - 50);
    return switch (curve) {
      case GAUSS -> Math.pow(0.25, distance * distance / (200 * 200));
      case EXP -> Math.pow(0.25, distance / 200);
      case LINEAR -> Math.max(0.25, 1 - 0.75 * distance / 200);
    };
  }

  @Test
  void decaysScoresWithDistanceFromOrigin() {
    List<Fusion.Input> searches =
        List.of(
            input(MetricType.IP, keys(1, 2, 3), 9f, 8f, 7f),
            input(MetricType.IP, keys(2, 7), 6f, 5f));
    for (DecayScorer.Curve curve : DecayScorer.Curve.values()) {
      for (Fusion.ScoreMode mode : Fusion.ScoreMode.values()) {
        DecayScorer decay =
            new DecayScorer(
                FIELD,
                curve,
                new DecayScorer.Shape(
                    /* origin= */ 250, /* scale= */ 200, /* offset= */ 50, /* decay= */ 0.25),
                /* normalized= */ false,
                mode);
        // Key 2 is found by both searches, with the scores 8 and 6.
        double second =
            switch (mode) {
              case MAX -> 8;
              case SUM -> 14;
              case AVG -> 7;
            };

        RankedRows fused =
            Fusion.fuse(
                searches,
                decay,
                /* nq= */ 1,
                new Fusion.Page(/* offset= */ 0, /* limit= */ 10, /* grouping= */ null));

        Map<Object, Double> expected =
            Map.of(
                1L, 9 * decayFactor(curve, 100),
                2L, second * decayFactor(curve, 200),
                3L, 7 * decayFactor(curve, 300),
                7L, 5 * decayFactor(curve, 700));
        assertThat(fused.keys().size()).isEqualTo(4);
        for (int i = 0; i < 4; i++) {
          double score = Objects.requireNonNull(expected.get(fused.keys().keyAt(i)));
          assertThat((double) fused.scores()[i]).isCloseTo(score, within(1e-5));
          assertThat(i == 0 || fused.scores()[i] <= fused.scores()[i - 1]).isTrue();
        }
      }
    }
  }

  /// Fuses hits grouped by key modulo 4. The groups are {1, 5}, {2, 6} and {3}, with the scores
  /// {10, 1}, {9, 8} and {7}.
  private static PrimaryKeys groups(Fusion.ScoreMode score, int size, int offset, int limit) {
    long[] keys = keys(1, 2, 6, 3, 5);
    ColumnBuilder documents = new ColumnBuilder(DataType.JSON, /* dim= */ 0, keys.length);
    for (long key : keys) {
      documents.addString("{\"g\":" + key % 4 + "}");
    }
    FieldSchema field = FieldSchema.of(103, "doc", DataType.JSON);
    ReadResponse.Hits hits =
        new ReadResponse.Hits(
            new int[] {keys.length},
            PrimaryKeys.of(keys),
            new float[] {10, 9, 8, 7, 1},
            new ColumnBatch(keys.length, Map.of(field.id(), documents.build())),
            keys.length,
            COST);
    GroupKey key = new GroupKey(field, List.of("g"), DataType.INT64, /* strict= */ false);
    return Fusion.fuse(
            List.of(
                new Fusion.Input(
                    SearchReduce.merge(
                        List.of(hits), MetricType.IP, /* nq= */ 1, /* offset= */ 0, keys.length),
                    MetricType.IP,
                    /* elements= */ null)),
            new Fusion.Scorer.Weighted(List.of(1.0), /* normalized= */ false),
            /* nq= */ 1,
            new Fusion.Page(offset, limit, new Fusion.Grouping(key, size, score)))
        .keys();
  }

  @Test
  void ranksGroupsByMaxSumOrAverage() {
    assertThat(groups(Fusion.ScoreMode.MAX, /* size= */ 2, /* offset= */ 0, /* limit= */ 3))
        .isEqualTo(PrimaryKeys.of(1L, 5L, 2L, 6L, 3L));
    assertThat(groups(Fusion.ScoreMode.SUM, /* size= */ 2, /* offset= */ 0, /* limit= */ 3))
        .isEqualTo(PrimaryKeys.of(2L, 6L, 1L, 5L, 3L));
    assertThat(groups(Fusion.ScoreMode.AVG, /* size= */ 2, /* offset= */ 0, /* limit= */ 3))
        .isEqualTo(PrimaryKeys.of(2L, 6L, 3L, 1L, 5L));
    assertThat(groups(Fusion.ScoreMode.SUM, /* size= */ 1, /* offset= */ 0, /* limit= */ 3))
        .isEqualTo(PrimaryKeys.of(1L, 2L, 3L));
    assertThat(groups(Fusion.ScoreMode.SUM, /* size= */ 2, /* offset= */ 1, /* limit= */ 1))
        .isEqualTo(PrimaryKeys.of(1L, 5L));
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
