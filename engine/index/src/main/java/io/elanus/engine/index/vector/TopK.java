package io.elanus.engine.index.vector;

import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import java.util.Arrays;
import java.util.function.IntUnaryOperator;

/// The best `k` rows seen so far, with their scores; equal scores are ordered by lower row.
/// Reusable. Rows that scored like the worst hit but found no room are kept beside ([#tied]), for
/// callers that prefer others among equals.
///
/// Each hit is one `long`: the score as order-preserving bits above the row, so that the smallest
/// key is the best hit. Until [#finish] the keys form a heap with the worst on top.
///
/// Confined to the caller.
public final class TopK {
  private static final int[] NO_ROWS = {};

  /// Takes nothing.
  public static final TopK NONE = new TopK();

  private long[] keys;
  private int k;
  private int size;
  private boolean largerIsBetter;
  private int[] tied = NO_ROWS;
  private int tiedCount;

  public TopK() {
    keys = new long[16];
  }

  /// Forgets everything and takes up to `k` hits from now on.
  public void reset(int newK, MetricType metric) {
    k = newK;
    size = 0;
    tiedCount = 0;
    largerIsBetter = metric.isLargerBetter();
  }

  /// Offers a hit in the metric's own score.
  public void offer(int row, float score) {
    offerKey(key(row, score));
  }

  private long key(int row, float score) {
    int bits = orderedBits(score);
    return (long) (largerIsBetter ? ~bits : bits) << 32 | row;
  }

  /// Bits that compare like the float; both zeros are one value.
  public static int orderedBits(float value) {
    int bits = Float.floatToRawIntBits(value + 0.0f);
    return bits ^ ((bits >> 31) & 0x7FFFFFFF);
  }

  /// The inverse of [#orderedBits].
  public static float ofOrderedBits(int bits) {
    return Float.intBitsToFloat(bits ^ ((bits >> 31) & 0x7FFFFFFF));
  }

  private void offerKey(long key) {
    if (size < k) {
      if (size == keys.length) {
        growKeys();
      }
      siftUp(key);
    } else if (k > 0) {
      long worst = keys[0];
      if (key < worst) {
        siftDown(key);
        tiedCount = isTie(worst, keys[0]) ? tiedCount : 0;
        keepTie(worst);
      } else {
        keepTie(key);
      }
    }
  }

  private void growKeys() {
    int capacity = Math.min(2 * size, Math.max(k, 16));
    WorkScope.reserve(8L * (capacity - size));
    keys = Arrays.copyOf(keys, capacity);
  }

  private static boolean isTie(long a, long b) {
    return (a ^ b) >>> 32 == 0;
  }

  /// Remembers a row that is out if it scored like the worst one that is in.
  private void keepTie(long key) {
    if (isTie(key, keys[0])) {
      if (tiedCount == tied.length) {
        WorkScope.reserve(4L * tiedCount);
        tied = Arrays.copyOf(tied, Math.max(16, 2 * tiedCount));
      }
      tied[tiedCount++] = (int) key;
    }
  }

  private void siftUp(long key) {
    int position = size++;
    while (position > 0) {
      int parent = (position - 1) >> 1;
      if (keys[parent] >= key) {
        break;
      }
      keys[position] = keys[parent];
      position = parent;
    }
    keys[position] = key;
  }

  private void siftDown(long key) {
    int position = 0;
    while (true) {
      int child = 2 * position + 1;
      if (child >= size) {
        break;
      }
      if (child + 1 < size && keys[child + 1] > keys[child]) {
        child++;
      }
      if (keys[child] <= key) {
        break;
      }
      keys[position] = keys[child];
      position = child;
    }
    keys[position] = key;
  }

  /// True when only a better hit than [#worstScore] (or an equal one of a lower row) can enter.
  public boolean isFull() {
    return size == k;
  }

  /// Score of the worst hit while the keys are a heap, i.e. before [#finish].
  public float worstScore() {
    return size == 0 ? Float.NaN : scoreAt(0);
  }

  /// Puts the hits in order, best first. Offering ends here.
  public void finish() {
    Arrays.sort(keys, 0, size);
  }

  /// Gives the rows other numbers in the same order.
  public void renumber(IntUnaryOperator mapping) {
    for (int i = 0; i < size; i++) {
      replaceRow(i, mapping.applyAsInt((int) keys[i]));
    }
    for (int i = 0; i < tiedCount; i++) {
      tied[i] = mapping.applyAsInt(tied[i]);
    }
  }

  public int k() {
    return k;
  }

  public int size() {
    return size;
  }

  /// Row of the hit at `index`; in order of rank after [#finish].
  public int rowAt(int index) {
    return (int) keys[index];
  }

  /// The rows that scored like the worst hit and found no room, in no order.
  public int[] tied() {
    return Arrays.copyOf(tied, tiedCount);
  }

  /// Puts another row of the same score at `index`; after [#finish].
  public void replaceRow(int index, int row) {
    keys[index] = (keys[index] & 0xFFFFFFFF_00000000L) | row;
  }

  /// Score of the hit at `index`, as the wire wants it.
  public float scoreAt(int index) {
    int bits = (int) (keys[index] >> 32);
    return ofOrderedBits(largerIsBetter ? ~bits : bits);
  }

  /// Frees the tied rows and unused capacity; after [#finish].
  public void trim() {
    tied = NO_ROWS;
    tiedCount = 0;
    if (keys.length > size + 8) {
      keys = Arrays.copyOf(keys, Math.max(1, size));
    }
  }

  /// Returns the size on the heap.
  public long sizeBytes() {
    return sizeBytes(keys.length) + 4L * tied.length;
  }

  /// Returns the size on the heap of a trimmed result with this many hits.
  public static long sizeBytes(long hits) {
    return 56 + 8 * hits;
  }
}
