package io.elanus.engine.index.vector.cluster;

import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.util.LongHeap;
import java.util.Arrays;

/// Decides when a search has probed enough lists, from the rate at which it still finds good rows.
///
/// Lists are probed from the most to the least promising, so each doubling of their number finds
/// fewer of the best rows than the one before. The search may end once the second half of its lists
/// has contributed only a small share of the best estimates; about as many remain unfound. The rule
/// observes the search itself, so it needs no calibration for the data, the query, the filter, the
/// limit or the number of segments. If the lists say nothing about their rows, as for random
/// vectors, it never ends a search.
///
/// Copies and near-duplicates are found together, so they count as one row. Otherwise a few of them
/// would fill the sample, and the search would end on too little evidence.
///
/// Not thread-safe. Instances are reusable.
final class ProbeCutoff {
  /// A share of fewer estimates than this would be too noisy.
  private static final int MIN_TRACKED = 64;

  /// The share of the best estimates that the second half of the lists may have. On word vectors
  /// and on mixtures of them, the recall is then between 0.97 and 0.99.
  private static final float MAX_RECENT_SHARE = 0.05f;

  /// The same if the result is more than half of the sample. The very best rows are found earlier
  /// than the others, so a longer result needs more lists for the same recall.
  private static final float MAX_RECENT_SHARE_OF_LONG_RESULT = 0.035f;

  /// The order of the first few lists says too little to extrapolate from.
  private static final int MIN_LISTS = 24;

  /// Signatures that differ in at most this many bits belong to near-duplicates. Other rows of a
  /// list differ in about half of their bits.
  private static final int MAX_DUPLICATE_BITS = 3;

  /// The latest signatures from the current list, as a ring buffer.
  private final int[] signatures = new int[128];

  private int signatureCount;

  /// The best estimates, worst first, each with the rank of its list in its low half.
  private final LongHeap best = new LongHeap();

  /// The number of entries of `best` from the list of each rank.
  private int[] found = new int[0];

  /// The number of lists that have been scanned, and so the rank of the current one.
  private int probed;

  /// The number of entries of `best` from the ranks that are at least `probed / 2`.
  private int recent;

  private int maxTracked;
  private float radius;
  private boolean isLimitLarge;
  private float effort;
  private float floor;

  /// Starts a search for `k` hits in up to `lists` lists.
  ///
  /// @param newRadius the lowest similarity of a hit, or negative infinity
  /// @param newEffort 1 by default; a search with twice the effort continues until it finds good
  ///   rows half as often
  void reset(int k, int lists, float newRadius, float newEffort) {
    best.clear();
    if (found.length < lists) {
      found = new int[lists];
    }
    Arrays.fill(found, 0, lists, 0);
    maxTracked = Math.max(MIN_TRACKED, k);
    radius = newRadius;
    isLimitLarge = k > MIN_TRACKED / 2;
    effort = newEffort;
    signatureCount = 0;
    probed = 0;
    recent = 0;
    floor = Float.NEGATIVE_INFINITY;
  }

  /// Stops tracking estimates until the next [#reset], so that the search never ends early.
  void disable() {
    floor = Float.POSITIVE_INFINITY;
  }

  /// Returns the similarity that an estimate must exceed to matter.
  float floor() {
    return floor;
  }

  /// Records the estimated similarity of an accepted row.
  ///
  /// @param signature 32 bits of the row's code
  void offer(float estimate, int signature) {
    if (!(estimate > floor) || isDuplicate(signature)) {
      return;
    }
    signatures[signatureCount++ % signatures.length] = signature;
    best.push((long) TopK.orderedBits(estimate) << 32 | probed);
    found[probed]++;
    recent++;
    while (best.size() > maxTracked || (best.size() > MIN_TRACKED && worst() < radius)) {
      int rank = (int) best.pop();
      found[rank]--;
      recent -= rank >= probed / 2 ? 1 : 0;
    }
    if (best.size() >= MIN_TRACKED) {
      floor = best.size() == maxTracked ? worst() : Math.min(worst(), radius);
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

  private float worst() {
    return TopK.ofOrderedBits((int) (best.peek() >> 32));
  }

  /// Ends the current list, and returns whether the search may end.
  boolean endList() {
    signatureCount = 0;
    if (++probed % 2 == 0) {
      recent -= found[probed / 2 - 1];
    }
    if (probed < MIN_LISTS * effort || best.size() < MIN_TRACKED) {
      return false;
    }
    boolean isLong = isLimitLarge && worst() >= radius;
    float maxShare = (isLong ? MAX_RECENT_SHARE_OF_LONG_RESULT : MAX_RECENT_SHARE) / effort;
    return recent <= maxShare * best.size();
  }

  long sizeBytes() {
    return best.sizeBytes() + 4L * found.length;
  }
}
