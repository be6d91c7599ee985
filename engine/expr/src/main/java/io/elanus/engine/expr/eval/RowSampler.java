package io.elanus.engine.expr.eval;

import com.dynatrace.hash4j.random.PseudoRandomGenerator;
import com.dynatrace.hash4j.random.PseudoRandomGeneratorProvider;

/// Implements `random_sample` by stratified sampling.
///
/// Of `n` matching rows it keeps `max(1, floor(n × factor))`: the rows are divided into that many
/// equal strata, and one is drawn from each. The generator is seeded with `n`, so the same rows
/// always give the same sample.
///
/// Not thread-safe.
final class RowSampler {
  private final PseudoRandomGenerator random =
      PseudoRandomGeneratorProvider.splitMix64_V1().create();
  private final long rows;
  private final long sampleSize;

  /// The last random number, which seeds the next draw.
  private long state;

  private long visited;
  private long stratum;
  private long stratumEnd;

  /// The ordinal, among the matching rows, of the row drawn from the current stratum.
  private long selected;

  private RowSampler(long rows, double factor) {
    this.rows = rows;
    sampleSize = Math.max(1, (long) (rows * factor));
    state = rows;
  }

  /// Clears the bits of rows that are not in the sample.
  static void sample(long[] bits, double factor) {
    long rows = 0;
    for (long word : bits) {
      rows += Long.bitCount(word);
    }
    RowSampler sampler = new RowSampler(rows, factor);
    for (int w = 0; w < bits.length; w++) {
      long kept = 0;
      for (long remaining = bits[w]; remaining != 0; remaining &= remaining - 1) {
        if (sampler.selectNext()) {
          kept |= remaining & -remaining;
        }
      }
      bits[w] = kept;
    }
  }

  /// Advances to the next matching row and returns whether it is in the sample.
  private boolean selectNext() {
    long ordinal = visited++;
    if (ordinal == stratumEnd) {
      stratum++;
      stratumEnd = stratum * rows / sampleSize;
      state = random.reset(state).nextLong();
      // The top 53 bits give a uniform double in [0, 1).
      selected = ordinal + (long) ((state >>> 11) * 0x1p-53 * (stratumEnd - ordinal));
    }
    return ordinal == selected;
  }
}
