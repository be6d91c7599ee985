package io.elanus.engine.index.vector;

import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import java.util.Arrays;
import java.util.function.IntUnaryOperator;

/// Collects the best `k` hits of a query; ties go to the lower row. Rows that tie with the worst
/// hit but do not fit are available from [#tied], so that callers can break ties differently.
///
/// Call [#reset], then [#offer] for each candidate, then [#finish]. Instances are reusable.
///
/// Each hit is one `long`, with order-preserving score bits in the high half and the row in the low
/// half, so the smallest key is the best hit. Until [#finish], the keys form a max-heap.
///
/// Not thread-safe.
public final class TopK {
  private static final int[] NO_ROWS = {};

  /// A placeholder with `k = 0`, which collects nothing.
  public static final TopK NONE = new TopK();

  private long[] keys;
  private int k;
  private int size;
  private boolean largerIsBetter;
  private int[] tied = NO_ROWS;
  private int tiedCount;
  private float competitiveScore = Float.NaN;

  public TopK() {
    keys = new long[16];
  }

  /// Clears the collector and prepares it for up to `newK` hits ordered by `metric`.
  public void reset(int newK, MetricType metric) {
    k = newK;
    size = 0;
    tiedCount = 0;
    largerIsBetter = metric.isLargerBetter();
  }

  /// Allows searches to skip the rows that are worse than `score`, also after a [#reset], because
  /// the caller has enough such hits from elsewhere. NaN allows nothing.
  public void setCompetitiveScore(float score) {
    competitiveScore = score;
  }

  /// Returns the [competitive score][#setCompetitiveScore], negated if it is a distance, or
  /// negative infinity.
  public float competitiveSimilarity() {
    return Float.isNaN(competitiveScore)
        ? Float.NEGATIVE_INFINITY
        : largerIsBetter ? competitiveScore : -competitiveScore;
  }

  /// Offers a hit. `score` is the metric's own value, so distances are not negated.
  public void offer(int row, float score) {
    offerKey(key(row, score));
  }

  private long key(int row, float score) {
    int bits = orderedBits(score);
    return (long) (largerIsBetter ? ~bits : bits) << 32 | row;
  }

  /// Maps a float to an int with the same order, by inverting all bits but the sign of a negative
  /// value. Adding 0.0 first turns -0.0 into 0.0.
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
        // The recorded ties are obsolete once the worst score improves.
        tiedCount = isTie(worst, keys[0]) ? tiedCount : 0;
        keepTie(worst);
      } else {
        keepTie(key);
      }
    }
  }

  private void growKeys() {
    int capacity = Math.min(2 * size, Math.max(k, 16));
    WorkScope.reserve((long) Long.BYTES * (capacity - size));
    keys = Arrays.copyOf(keys, capacity);
  }

  private static boolean isTie(long a, long b) {
    return (a ^ b) >>> 32 == 0;
  }

  /// Records a rejected or evicted row if it ties with the worst hit.
  private void keepTie(long key) {
    if (isTie(key, keys[0])) {
      if (tiedCount == tied.length) {
        WorkScope.reserve((long) Integer.BYTES * tiedCount);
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

  /// Returns whether `k` hits are collected, so that a new hit must beat the worst one.
  public boolean isFull() {
    return size == k;
  }

  /// Returns the score of the worst hit, or NaN if there is none. Valid only before [#finish].
  public float worstScore() {
    return size == 0 ? Float.NaN : scoreAt(0);
  }

  /// Sorts the hits, best first. No hits may be offered afterwards.
  public void finish() {
    Arrays.sort(keys, 0, size);
  }

  /// Maps every row through a strictly increasing function.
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

  /// Returns the row of the hit at `index`, which is its rank after [#finish].
  public int rowAt(int index) {
    return (int) keys[index];
  }

  /// Returns the rows that tie with the worst hit but did not fit, in no particular order.
  public int[] tied() {
    return Arrays.copyOf(tied, tiedCount);
  }

  /// Replaces the row of a hit and keeps its score. Valid only after [#finish].
  public void replaceRow(int index, int row) {
    keys[index] = (keys[index] & 0xFFFFFFFF_00000000L) | row;
  }

  /// Returns the score of the hit at `index`, as reported to clients.
  public float scoreAt(int index) {
    int bits = (int) (keys[index] >> 32);
    return ofOrderedBits(largerIsBetter ? ~bits : bits);
  }

  /// Frees the tied rows and unused capacity. Valid only after [#finish].
  public void trim() {
    tied = NO_ROWS;
    tiedCount = 0;
    // A few spare entries are not worth a copy.
    if (keys.length > size + 8) {
      keys = Arrays.copyOf(keys, Math.max(1, size));
    }
  }

  /// Returns the size on the heap.
  public long sizeBytes() {
    return sizeBytes(keys.length) + (long) Integer.BYTES * tied.length;
  }

  /// Returns the size on the heap of a trimmed result with this many hits: the object and array
  /// overhead, plus one `long` per hit.
  public static long sizeBytes(long hits) {
    return 56 + 8 * hits;
  }
}
