package io.elanus.engine.index.vector.cluster;

import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.util.LongHeap;
import io.elanus.engine.index.vector.util.ScoredId;
import java.util.Arrays;

/// Decides when a search has probed enough lists, by estimating how many hits the others hold.
///
/// A row's similarity is that of its list, plus a term that is proportional to the
/// [cosine][ListQueue#residualCosine] between its residual and the query. The largest cosines among
/// the scanned rows show how heavy their tail is for this query. An exponential tail that is fitted
/// to them gives every list an expected number of hits, however far away it is. The estimate is
/// then corrected by how well it explains the yield of the latest lists, because near lists often
/// have a heavier tail than far ones. The rule observes the search itself, so it needs no
/// calibration for the data, the filter or the number of segments.
///
/// Copies and near-duplicates are found together, so they count as one row. Otherwise a few of them
/// would fill the samples, and the search would end on too little evidence.
///
/// Not thread-safe. Instances are reusable.
final class ProbeCutoff {
  /// The yield of lists is measured on at least this many of the best estimates.
  private static final int MIN_TRACKED = 64;

  /// A shorter result is treated as one of this length, because its last hit varies too much.
  private static final int MIN_HITS = 10;

  /// The number of the largest cosines to which the tail is fitted.
  private static final int TAIL_ROWS = 48;

  /// The expected share of missing hits at which a search of the default effort ends.
  private static final float ALLOWED_SHARE = 0.02f;

  /// Real tails are heavier than exponential ones, so half the misses need less than half the
  /// expected share.
  private static final float EFFORT_EXPONENT = 1.4f;

  /// The weight of the observed yield against the expected one.
  private static final float YIELD_EXPONENT = 1.5f;

  /// Added to both yields, so that a few rows more or less do not decide.
  private static final float PRIOR_YIELD = 2;

  /// Keeps the fit finite if all cosines are equal.
  private static final float MIN_DECAY = 1e-3f;

  /// Signatures that differ in at most this many bits belong to near-duplicates. Other rows of a
  /// list differ in about half of their bits.
  private static final int MAX_DUPLICATE_BITS = 3;

  /// The latest signatures from the current list, as a ring buffer.
  private final int[] signatures = new int[128];

  private int signatureCount;

  /// The best estimates within the range, and the largest cosines; each with the rank of its list.
  private final LongHeap best = new LongHeap();

  private final LongHeap cosines = new LongHeap();

  /// The number of estimates that are too good for the range.
  private long aboveRange;

  private int k;
  private float radius;
  private float allowedShare;
  private float bestFloor;
  private float cosineFloor;

  // The current list.
  private int rank;
  private float mean;
  private float spread;

  /// Starts a search for `newK` hits.
  ///
  /// @param newRadius the lowest similarity of a hit, or negative infinity
  void reset(int newK, float newRadius) {
    best.clear();
    cosines.clear();
    aboveRange = 0;
    k = Math.max(MIN_HITS, newK);
    radius = newRadius;
    allowedShare = ALLOWED_SHARE;
    bestFloor = Float.NEGATIVE_INFINITY;
    cosineFloor = Float.NEGATIVE_INFINITY;
  }

  /// Lets the search miss `1 / effort` times as many hits as by default.
  void setEffort(float effort) {
    allowedShare = ALLOWED_SHARE / (float) Math.pow(effort, EFFORT_EXPONENT);
  }

  /// Stops taking samples until the next [#reset], so that the search never ends early.
  void disable() {
    best.clear();
    bestFloor = Float.POSITIVE_INFINITY;
    cosineFloor = Float.POSITIVE_INFINITY;
  }

  /// Attributes the following estimates to an entry that has just been taken.
  void startList(ListQueue lists, int entry) {
    rank = lists.taken() - 1;
    mean = lists.mean(entry);
    spread = lists.spread(entry);
    signatureCount = 0;
  }

  /// Returns the similarity that an estimate from the current list must exceed to matter.
  float floor() {
    return Math.min(bestFloor, mean + spread * cosineFloor);
  }

  /// Records the estimated similarity of an accepted row.
  ///
  /// @param isAboveRange whether the row is probably too similar for a range search
  /// @param signature 32 bits of the row's code
  void offer(float estimate, boolean isAboveRange, int signature) {
    if (!Float.isFinite(estimate) || isDuplicate(signature)) {
      return;
    }
    signatures[signatureCount++ % signatures.length] = signature;
    float cosine = (estimate - mean) / spread;
    if (cosine > cosineFloor) {
      // Larger values stem from the rounding errors in a tiny list.
      cosines.push(pack(Math.clamp(cosine, -2, 2)));
      if (cosines.size() > TAIL_ROWS) {
        cosines.pop();
        cosineFloor = valueOf(cosines.peek());
      }
    }
    if (isAboveRange) {
      aboveRange++;
    } else if (estimate > bestFloor) {
      offerBest(estimate);
    }
  }

  private void offerBest(float estimate) {
    int maxTracked = Math.max(MIN_TRACKED, k);
    best.push(pack(estimate));
    while (best.size() > maxTracked || (best.size() > MIN_TRACKED && worst() < radius)) {
      best.pop();
    }
    if (best.size() >= MIN_TRACKED) {
      bestFloor = best.size() == maxTracked ? worst() : Math.min(worst(), radius);
    }
  }

  private boolean isDuplicate(int signature) {
    for (int i = Math.min(signatureCount, signatures.length) - 1; i >= 0; i--) {
      if (Integer.bitCount(signatures[i] ^ signature) <= MAX_DUPLICATE_BITS) {
        return true;
      }
    }
    return false;
  }

  private long pack(float value) {
    return (long) TopK.orderedBits(value) << 32 | rank;
  }

  private static float valueOf(long packed) {
    return TopK.ofOrderedBits((int) (packed >> 32));
  }

  private float worst() {
    return valueOf(best.peek());
  }

  /// Gives the waiting lists the priorities and weights that the samples suggest. Returns the
  /// weight that the search has yet to probe, which is not positive if it may end.
  float reassess(ListQueue lists, ListQueue parents) {
    if (best.size() < MIN_TRACKED || (best.size() < k && radius == Float.NEGATIVE_INFINITY)) {
      return Float.POSITIVE_INFINITY;
    }
    long[] samples = best.toArray();
    if (k < samples.length || worst() < radius) {
      Arrays.sort(samples);
    }
    int last = Math.max(0, samples.length - k);
    while (last < samples.length - MIN_HITS && valueOf(samples[last]) < radius) {
      last++;
    }
    int hits = samples.length - last;
    float lastHit = valueOf(samples[last]);
    float threshold = hits < k ? Math.min(lastHit, Math.max(radius, worst())) : lastHit;

    int maxRows = maxDistinctRows(lists);
    long scannedRows = 0;
    for (int taken = 0; taken < lists.taken(); taken++) {
      scannedRows += Math.min(maxRows, lists.rows(lists.takenAt(taken)));
    }
    Tail tail = fitTail(scannedRows);
    float remaining = weigh(lists, tail, threshold) + weigh(parents, tail, threshold);
    double correction = Math.pow(yieldRatio(lists, maxRows, tail, samples), YIELD_EXPONENT);
    double hitsPerWeight = correction * TAIL_ROWS / scannedRows;
    float excess = remaining - (float) (allowedShare * (hits + aboveRange) / hitsPerWeight);
    return Float.isNaN(excess) ? Float.POSITIVE_INFINITY : excess;
  }

  /// Returns the most rows that a probed list counts as. A much longer list than the others holds
  /// copies, which would make the hits seem rarer than they are.
  private static int maxDistinctRows(ListQueue lists) {
    int[] sizes = new int[Math.min(lists.taken(), 16)];
    Arrays.setAll(sizes, taken -> lists.rows(lists.takenAt(taken)));
    Arrays.sort(sizes);
    return Math.clamp(4L * sizes[(sizes.length - 1) / 2], 1024, Integer.MAX_VALUE);
  }

  /// An exponential tail of the cosines, which starts at `start`.
  ///
  /// @param maxExponent that of a cosine which every row has
  private record Tail(float start, float rate, float maxExponent) {
    /// Returns how much more often than `start` a row reaches `cosine`.
    float odds(float cosine) {
      float exponent = (start - cosine) * rate;
      exponent = exponent < maxExponent ? exponent : maxExponent;
      // Schraudolph's approximation of exp, which is within 4%.
      return exponent < -80 ? 0 : Float.intBitsToFloat((int) (12_102_203 * exponent) + 0x3F7A68C7);
    }
  }

  private Tail fitTail(long scannedRows) {
    float sum = 0;
    for (long cosine : cosines.toArray()) {
      sum += valueOf(cosine) - cosineFloor;
    }
    float maxExponent = (float) Math.log((double) scannedRows / TAIL_ROWS);
    return new Tail(cosineFloor, 1 / Math.max(MIN_DECAY, sum / cosines.size()), maxExponent);
  }

  private static float weigh(ListQueue queue, Tail tail, float threshold) {
    float sum = 0;
    for (int entry = 0; entry < queue.size(); entry++) {
      if (!queue.isTaken(entry)) {
        float cosine = queue.residualCosine(entry, threshold);
        float weight = queue.rows(entry) * tail.odds(cosine);
        queue.reassess(entry, -cosine, weight);
        sum += weight;
      }
    }
    return sum;
  }

  /// Returns how many of the best estimates came from the second half of the probed lists, relative
  /// to what the tail predicts.
  private float yieldRatio(ListQueue lists, int maxRows, Tail fitted, long[] samples) {
    // Below its start the tail overrates the nearest lists.
    Tail tail = new Tail(fitted.start, fitted.rate, /* maxExponent= */ 0);
    int half = lists.taken() / 2;
    float all = Float.MIN_NORMAL;
    float recent = 0;
    for (int taken = 0; taken < lists.taken(); taken++) {
      int entry = lists.takenAt(taken);
      float weight =
          Math.min(maxRows, lists.rows(entry)) * tail.odds(lists.residualCosine(entry, worst()));
      all += weight;
      recent += taken >= half ? weight : 0;
    }
    int observed = 0;
    for (long sample : samples) {
      observed += ScoredId.id(sample) >= half ? 1 : 0;
    }
    return (observed + PRIOR_YIELD) / (samples.length * (recent / all) + PRIOR_YIELD);
  }

  long sizeBytes() {
    return best.sizeBytes() + cosines.sizeBytes();
  }
}
