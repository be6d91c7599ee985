package io.elanus.engine.segment.search;

import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.column.Column;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.schema.Scores;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.HitIdMapping;
import io.elanus.engine.segment.HitTieBreaker;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/// Implements the boost ranker, which adjusts the scores of a segment's hits that match filters. It
/// reorders hits but never adds or removes any.
///
/// @param sumWithScore whether the combined boost is added to the score rather than multiplied
/// @param sumWithOthers whether several boosts of one row are added rather than multiplied
public record ScoreBooster(List<Boost> boosts, boolean sumWithScore, boolean sumWithOthers) {
  public ScoreBooster {
    boosts = List.copyOf(boosts);
  }

  /// One boost function.
  ///
  /// @param filter the rows to boost, or null for all
  /// @param random an additional factor for `weight`, or null for none
  public record Boost(@Nullable SegmentFilter filter, float weight, @Nullable RandomScore random) {}

  /// A pseudo-random factor in `[0, 1)` that depends only on the seed and the value of an INT64 or
  /// VARCHAR field.
  public record RandomScore(long seed, FieldSchema field) {
    /// The increment that [SplittableRandom] adds to its state before mixing it.
    private static final long GOLDEN_GAMMA = 0x9E3779B97F4A7C15L;

    /// Returns the factor of a row. A new generator applies the SplitMix64 finalizer to `state`,
    /// and the top 53 bits become the fraction.
    double of(Column values, int row) {
      long value =
          values.offsets() == null
              ? values.longAt(row)
              : Hashing.komihash5_0().hashBytesToLong(values.bytesAt(row));
      long state = new SplittableRandom(seed).nextLong() ^ value;
      long mixed = new SplittableRandom(state - GOLDEN_GAMMA).nextLong();
      return (mixed >>> 11) * 0x1.0p-53;
    }
  }

  /// Rescores and reorders the finished hits in `out`, which are rows of `segment`.
  public void apply(Segment segment, MetricType metric, TopK out) {
    int[] rows = new int[out.size()];
    float[] scores = new float[rows.length];
    for (int i = 0; i < rows.length; i++) {
      rows[i] = out.rowAt(i);
      scores[i] = out.scoreAt(i);
    }
    float[] factors = new float[rows.length];
    boolean[] boosted = new boolean[rows.length];
    for (Boost boost : boosts) {
      try (var _ = WorkScope.temporary()) {
        WorkScope.checkCancelled();
        accumulate(segment, boost, rows, factors, boosted);
      }
    }
    out.reset(rows.length, metric);
    for (int i = 0; i < rows.length; i++) {
      float score = scores[i];
      if (boosted[i]) {
        score = Scores.saturate(sumWithScore ? score + factors[i] : score * factors[i]);
      }
      out.offer(rows[i], score);
    }
    out.finish();
    HitTieBreaker.breakTies(segment, HitIdMapping.ROWS, out);
  }

  /// Combines one boost into `factors` and marks the matching rows in `boosted`. Both are parallel
  /// to `rows`.
  private void accumulate(
      Segment segment, Boost boost, int[] rows, float[] factors, boolean[] boosted) {
    long[] passing = boost.filter == null ? null : boost.filter.test(segment, rows);
    RandomScore random = boost.random;
    Column values =
        random == null
            ? null
            : segment.fetch(rows, List.of(random.field)).column(random.field.id());
    for (int i = 0; i < rows.length; i++) {
      if (passing != null && (passing[i >> 6] >>> i & 1) == 0) {
        continue;
      }
      float factor = boost.weight;
      if (random != null) {
        factor *= (float) random.of(Objects.requireNonNull(values), i);
      }
      if (boosted[i]) {
        factor = Scores.saturate(sumWithOthers ? factors[i] + factor : factors[i] * factor);
      }
      factors[i] = factor;
      boosted[i] = true;
    }
  }
}
