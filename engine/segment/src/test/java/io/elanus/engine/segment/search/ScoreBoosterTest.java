package io.elanus.engine.segment.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.SegmentFixtures;
import io.elanus.engine.segment.growing.GrowingSegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/// Tests how [ScoreBooster] combines boosts with scores.
class ScoreBoosterTest {
  private static final CollectionSchema SCHEMA = SegmentFixtures.schema(/* stringKeys= */ false);

  private final GrowingSegment segment = new GrowingSegment(SCHEMA);

  /// Inserts rows 0 to 9, with `num` equal to the row number.
  ScoreBoosterTest() {
    List<SegmentFixtures.Row> rows = new ArrayList<>();
    for (int i = 0; i < 10; i++) {
      rows.add(
          new SegmentFixtures.Row(100 + i, new float[SegmentFixtures.DIM], (long) i, "", 0, null));
    }
    segment.append(SegmentFixtures.batch(rows, /* stringKeys= */ false), new HybridTs(5));
  }

  /// Returns the rows 2, 5 and 8 with the scores 3, 2 and 1.
  private static TopK hits() {
    TopK hits = new TopK();
    hits.reset(3, MetricType.IP);
    hits.offer(2, 3);
    hits.offer(5, 2);
    hits.offer(8, 1);
    hits.finish();
    return hits;
  }

  private static ScoreBooster.Boost boost(String filter, float weight) {
    return new ScoreBooster.Boost(SegmentFilter.compile(filter, SCHEMA), weight, null);
  }

  /// Boosts [#hits] and formats the result as `row:score`, best first.
  private String apply(boolean sumWithScore, boolean sumWithOthers, ScoreBooster.Boost... boosts) {
    TopK hits = hits();
    new ScoreBooster(List.of(boosts), sumWithScore, sumWithOthers)
        .apply(segment, MetricType.IP, hits);
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < hits.size(); i++) {
      text.append(hits.rowAt(i)).append(':').append(hits.scoreAt(i)).append(' ');
    }
    return text.toString();
  }

  @Test
  void rescoresAndReordersMatchingHits() {
    assertThat(apply(/* sumWithScore= */ false, /* sumWithOthers= */ false, boost("num > 4", 10)))
        .isEqualTo("5:20.0 8:10.0 2:3.0 ");
    assertThat(apply(/* sumWithScore= */ true, /* sumWithOthers= */ false, boost("num > 4", 10)))
        .isEqualTo("5:12.0 8:11.0 2:3.0 ");
    assertThat(apply(/* sumWithScore= */ false, /* sumWithOthers= */ false, boost("", 2)))
        .isEqualTo("2:6.0 5:4.0 8:2.0 ");
  }

  @Test
  void combinesMultipleBoosts() {
    ScoreBooster.Boost all = boost("", 2);
    ScoreBooster.Boost last = boost("num == 8", 5);
    assertThat(apply(/* sumWithScore= */ false, /* sumWithOthers= */ false, all, last))
        .isEqualTo("8:10.0 2:6.0 5:4.0 ");
    assertThat(apply(/* sumWithScore= */ false, /* sumWithOthers= */ true, all, last))
        .isEqualTo("8:7.0 2:6.0 5:4.0 ");
  }

  @Test
  void randomScoreIsDeterministicPerSeed() {
    FieldSchema field = Objects.requireNonNull(SCHEMA.field(SegmentFixtures.NUMBER));
    String first =
        apply(
            /* sumWithScore= */ true,
            /* sumWithOthers= */ false,
            new ScoreBooster.Boost(null, 1, new ScoreBooster.RandomScore(1, field)));
    String again =
        apply(
            /* sumWithScore= */ true,
            /* sumWithOthers= */ false,
            new ScoreBooster.Boost(null, 1, new ScoreBooster.RandomScore(1, field)));
    String other =
        apply(
            /* sumWithScore= */ true,
            /* sumWithOthers= */ false,
            new ScoreBooster.Boost(null, 1, new ScoreBooster.RandomScore(2, field)));

    assertThat(again).isEqualTo(first);
    assertThat(other).isNotEqualTo(first);
  }
}
