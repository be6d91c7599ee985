package io.elanus.engine.index.vector.cluster;

import io.elanus.engine.index.vector.util.IdSet;
import io.elanus.engine.index.vector.util.LongHeap;
import io.elanus.engine.index.vector.util.ScoredId;

/// Decides how many lists a search scans, from where it has found its best rows so far.
///
/// The rule keeps a *sample* of the best estimates, each with the rank of the list in which its row
/// first appeared. If their mean rank `m` is low, the order of the lists suits the query, and the
/// search may end early. If good rows keep appearing, `m` rises, and the end moves away. Among `L`
/// lists, the *budget* is
///
/// `FACTOR × √effort × m^¾ × (L × hits / sample size)^¼`
///
/// lists, of which one with second copies counts twice. The exponents of `m` and `L` add up to one,
/// so dividing the rows into more lists or segments scales the budget as it scales the ranks. If
/// the order says nothing, `m` is half of the scanned lists, and the budget is never used up.
///
/// One query in a hundred would get over ten times the budget of a typical one, for a few more
/// hits. A [limit][#limit] ends such a search sooner, but not before it has scanned four times `m`
/// lists, so it too never ends one whose order says nothing.
///
/// The rule observes the search itself, so it needs no calibration for the data or the filter.
/// docs/internals/vector-indexes.md has an example, and the measurements behind the constants.
///
/// Not thread-safe. Instances are reusable.
final class StopRule {
  /// The lowest factor with which every measured data set reached the default target.
  private static final float FACTOR = 7;

  /// The size of the sample, unless there are more hits. With half as many, the mean varies so much
  /// that the same recall takes up to a tenth more lists.
  private static final int MIN_SAMPLE = 64;

  /// A shorter result is treated as one of this length, because one miss is a large share of it.
  private static final int MIN_HITS = 10;

  /// The limit, as a multiple of the budget for a mean rank of 1. It costs 0.2% to 0.5% of the
  /// hits.
  private static final float LIMIT = 12;

  /// The limit applies once the rank of the current list is this multiple of the mean rank.
  private static final float MIN_RANK_RATIO = 4;

  /// The mean rank grows with about this power of the number of rows that the sample spans.
  private static final double DEPTH_EXPONENT = 0.6;

  /// Signatures that differ in at most this many bits belong to near-duplicates. Other rows of a
  /// list differ in about half of their 32 bits.
  private static final int MAX_DUPLICATE_BITS = 3;

  /// The latest signatures from the current list, as a ring buffer.
  private final int[] signatures = new int[128];

  private int signatureCount;

  /// The estimates and ranks, worst first.
  private final LongHeap sample = new LongHeap();

  private final IdSet sampledRows = new IdSet();
  private int capacity;
  private float radius;
  private float floor;

  /// The budget for a mean rank of 1.
  private double scale;

  private double limit;

  /// The rank of the current list, from 1.
  private int rank;

  private long rankSum;
  private int spent;

  /// Starts a search.
  ///
  /// @param newRadius the lowest similarity of a hit, or negative infinity
  /// @param effort see [io.elanus.engine.index.vector.SearchParams#effort]
  /// @param lists the number of lists of all parts
  void reset(int hits, float newRadius, float effort, int lists) {
    sample.clear();
    sampledRows.clear();
    capacity = Math.max(MIN_SAMPLE, hits);
    radius = newRadius;
    floor = Float.NEGATIVE_INFINITY;
    // The best rows of a sample lie in better lists than the others do. Those of a range need not
    // be the best of all rows.
    boolean isRange = radius > Float.NEGATIVE_INFINITY;
    double share = isRange ? 1 : (double) Math.max(MIN_HITS, hits) / capacity;
    scale = FACTOR * Math.sqrt(effort * Math.sqrt(lists * share));
    limit = Double.POSITIVE_INFINITY;
    rank = 0;
    rankSum = 0;
    spent = 0;
  }

  /// Limits the budget of a top-k search, until the next [#reset].
  ///
  /// @param acceptedShare the share of the rows of the lists that can be hits
  /// @param codebooks the number of codebooks whose lists are ranked together
  void limit(float effort, double acceptedShare, int codebooks) {
    double depth = Math.pow((double) capacity / MIN_SAMPLE / acceptedShare, DEPTH_EXPONENT);
    limit = LIMIT * scale * Math.sqrt(Math.max(1, effort)) * depth * codebooks;
  }

  /// Stops sampling until the next [#reset], for a search that does not ask for [#remaining].
  void disable() {
    floor = Float.POSITIVE_INFINITY;
  }

  boolean isSampling() {
    return floor < Float.POSITIVE_INFINITY;
  }

  /// Attributes the following estimates to the next list.
  ///
  /// @param copies 2 if its second copies are scanned too, and otherwise 1
  void startList(int copies) {
    rank++;
    spent += copies;
    signatureCount = 0;
  }

  /// Returns the similarity that an estimate must exceed to enter the sample.
  float floor() {
    return floor;
  }

  /// Samples the estimated similarity of an accepted row, which exceeds the [#floor].
  ///
  /// Equal and almost equal rows are found together, so they count as one. Otherwise a few of them
  /// would fill the sample, and the search would end on too little evidence.
  ///
  /// @param signature 32 bits of the row's code
  void offer(int id, float estimate, int signature) {
    if (!Float.isFinite(estimate) || isDuplicate(signature)) {
      return;
    }
    signatures[signatureCount++ % signatures.length] = signature;
    if (!sampledRows.add(id)) {
      return;
    }
    sample.push(~ScoredId.pack(estimate, rank));
    rankSum += rank;
    // Rows beyond the radius only make up the minimum.
    while (sample.size() > capacity || (sample.size() > MIN_SAMPLE && worst() < radius)) {
      rankSum -= ScoredId.id(~sample.pop());
    }
    if (sample.size() >= MIN_SAMPLE) {
      floor = sample.size() == capacity ? worst() : Math.min(worst(), radius);
    }
  }

  private float worst() {
    return ScoredId.similarity(~sample.peek());
  }

  private boolean isDuplicate(int signature) {
    for (int i = Math.min(signatureCount, signatures.length) - 1; i >= 0; i--) {
      if (Integer.bitCount(signatures[i] ^ signature) <= MAX_DUPLICATE_BITS) {
        return true;
      }
    }
    return false;
  }

  /// Returns what is left of the budget, which is not positive if the search may end. It is 1 until
  /// the sample is complete.
  int remaining() {
    if (floor == Float.NEGATIVE_INFINITY) {
      return 1;
    }
    double root = Math.sqrt((double) rankSum / sample.size());
    double budget = scale * root * Math.sqrt(root);
    if (budget > limit) {
      budget = Math.clamp(MIN_RANK_RATIO * root * root * spent / rank, limit, budget);
    }
    return (int) budget - spent;
  }

  long sizeBytes() {
    return sample.sizeBytes() + sampledRows.sizeBytes();
  }
}
