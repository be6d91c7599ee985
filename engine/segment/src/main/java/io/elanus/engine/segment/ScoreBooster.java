package io.elanus.engine.segment;

import io.elanus.base.column.Column;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.TopK;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Changes the scores of hits that pass filters, after a segment was searched: which rows are hits
/// stays as it was (search contract, section 8, `boost`).
///
/// `sumWithScore` and `sumWithOthers` say whether a boost is added to the score, and to other
/// boosts of the row, instead of multiplied.
///
/// Immutable.
public record ScoreBooster(List<Boost> boosts, boolean sumWithScore, boolean sumWithOthers) {
  public ScoreBooster {
    boosts = List.copyOf(boosts);
  }

  /// `weight`, times a number from 0 to 1 with `random`, for the rows that pass; null = all.
  public record Boost(@Nullable SegmentFilter filter, float weight, @Nullable RandomScore random) {}

  /// Numbers that depend on the seed and the value of an INT64 or VARCHAR field alone.
  public record RandomScore(long seed, FieldSchema field) {
    double of(Column values, int row) {
      long value = values.offsets() == null ? values.longAt(row) : hash(values.bytesAt(row));
      long mixed = mix(mix(seed + 0x9E3779B97F4A7C15L) ^ value);
      return (mixed >>> 11) * 0x1.0p-53;
    }

    private static long hash(byte[] text) {
      long hash = 0xCBF29CE484222325L;
      for (byte next : text) {
        hash = (hash ^ next) * 0x100000001B3L;
      }
      return hash;
    }

    /// The finaliser of SplitMix64.
    private static long mix(long value) {
      long z = (value ^ value >>> 30) * 0xBF58476D1CE4E5B9L;
      z = (z ^ z >>> 27) * 0x94D049BB133111EBL;
      return z ^ z >>> 31;
    }
  }

  /// Gives the hits in `out` their new scores and order.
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
        score = sumWithScore ? score + factors[i] : score * factors[i];
      }
      out.offer(rows[i], score);
    }
    out.finish();
    HitTieBreaker.breakTies(segment, HitIdMapping.ROWS, out);
  }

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
        factor = sumWithOthers ? factors[i] + factor : factors[i] * factor;
      }
      factors[i] = factor;
      boosted[i] = true;
    }
  }
}
