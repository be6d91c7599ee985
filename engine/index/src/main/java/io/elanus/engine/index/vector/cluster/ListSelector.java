package io.elanus.engine.index.vector.cluster;

import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.util.LongHeap;
import io.elanus.engine.index.vector.util.ScoredId;

/// Takes the lists with the highest estimates out of thousands, in batches of an approximate size.
/// A heap of all estimates would cost several times as much as computing them. Instead, a sample
/// gives a threshold, and a SIMD comparison finds the lists that reach it.
///
/// Not thread-safe. Instances are reusable.
final class ListSelector {
  private static final int GROUP = RaBitQKernels.GROUP;

  /// One in this many estimates is sampled.
  private static final int STRIDE = 16;

  private static final float LOWEST = -Float.MAX_VALUE;

  private final LongHeap sample = new LongHeap();
  private float[] estimates = {};
  private int[] selected = {};
  private int count;
  private float threshold;

  /// Starts a selection, and returns the array that the caller fills with the estimates. Those of
  /// negative infinity are never selected.
  ///
  /// @param newCount a multiple of 32
  float[] reset(int newCount) {
    if (estimates.length < newCount) {
      estimates = new float[newCount];
      selected = new int[newCount];
    }
    count = newCount;
    threshold = Float.POSITIVE_INFINITY;
    return estimates;
  }

  /// Returns a value that exceeds the estimates of all lists that have not been selected.
  float threshold() {
    return threshold;
  }

  boolean isExhausted() {
    return threshold == LOWEST;
  }

  /// Selects about `wanted` more lists, which are then in [#selected] in ascending order, and
  /// returns their number. It is 0 only if no list is left.
  int selectNext(int wanted) {
    threshold = sampleThreshold(Math.ceilDiv(wanted, STRIDE));
    int size = 0;
    for (int from = 0; from < count; from += GROUP) {
      int lanes = ArrayKernels.BEST.atLeast(estimates, from, threshold);
      for (; lanes != 0; lanes &= lanes - 1) {
        int list = from + Integer.numberOfTrailingZeros(lanes);
        estimates[list] = Float.NEGATIVE_INFINITY;
        selected[size++] = list;
      }
    }
    return size;
  }

  int[] selected() {
    return selected;
  }

  /// Returns the `rank`-th highest sampled estimate, or [#LOWEST] if there are fewer.
  private float sampleThreshold(int rank) {
    sample.clear();
    float floor = LOWEST;
    for (int list = 0; list < count; list += STRIDE) {
      if (estimates[list] > floor) {
        sample.push(~ScoredId.pack(estimates[list], list));
        if (sample.size() > rank) {
          sample.pop();
        }
        if (sample.size() == rank) {
          floor = ScoredId.similarity(~sample.peek());
        }
      }
    }
    return floor;
  }

  long sizeBytes() {
    return sample.sizeBytes() + 8L * estimates.length;
  }
}
