package io.elanus.engine.expr.eval;

/// Thins out the rows that pass a filter to a share of them: of `n` rows it keeps `n × factor`,
/// rounded down, but one at least. The rows are cut into as many runs of equal length, and each run
/// gives the row at a place that a hash decides, so the sample is spread evenly. The same rows give
/// the same sample.
///
/// Confined to the caller.
final class RowSampler {
  private final long rows;
  private final long sampleSize;
  private long state;
  private long visited;
  private long stratum;
  private long stratumEnd;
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

  private static long mix(long x) {
    long z = (x ^ (x >>> 30)) * 0xbf58476d1ce4e5b9L;
    z = (z ^ (z >>> 27)) * 0x94d049bb133111ebL;
    return z ^ (z >>> 31);
  }

  private boolean selectNext() {
    long ordinal = visited++;
    if (ordinal == stratumEnd) {
      stratum++;
      stratumEnd = stratum * rows / sampleSize;
      state = mix(state + 0x9e3779b97f4a7c15L);
      selected = ordinal + (long) ((state >>> 11) * 0x1p-53 * (stratumEnd - ordinal));
    }
    return ordinal == selected;
  }
}
