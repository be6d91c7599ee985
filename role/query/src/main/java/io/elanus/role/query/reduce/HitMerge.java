package io.elanus.role.query.reduce;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.work.WorkScope;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A k-way merge of search hits, ordered by score and then by ascending primary key. For each key,
/// or each element in an element-level search, only the best hit is kept. Among duplicates with
/// equal scores, the newest row wins.
///
/// Sources must be sorted in this order. Their heads are scanned linearly, because there are
/// usually too few sources for a heap to pay off.
///
/// The static methods are thread-safe.
public final class HitMerge {
  /// The size of a merged hit, without the characters of a string key.
  public static final int HIT_BYTES = 32;

  private final HitSource[] sources;

  // Indexed by source, for the current query: its keys, its next rank and its hit count.
  private final PrimaryKeys[] keys;
  private final int[] cursors;
  private final int[] counts;
  private final boolean largerIsBetter;
  private final boolean stringKeys;
  private final int k;
  private final int groupSize;

  /// The group keys of the current query, by source and rank.
  private final Object[][] groups;

  private @Nullable GroupQuota quota;

  // The output: parallel arrays with `size` merged hits. See MergedHits.
  private final float[] scores;
  private final int[] fromSource;
  private final int[] rows;
  private final int[] elements;
  private final long[] rowTs;
  private final long[] longKeys;
  private final String[] strings;
  private int size;

  private HitMerge(
      HitSource[] sources,
      int capacity,
      int k,
      int groupSize,
      boolean largerIsBetter,
      boolean stringKeys) {
    this.groupSize = groupSize;
    this.groups = new Object[sources.length][];
    this.sources = sources;
    this.keys = new PrimaryKeys[sources.length];
    this.cursors = new int[sources.length];
    this.counts = new int[sources.length];
    this.k = k;
    this.largerIsBetter = largerIsBetter;
    this.stringKeys = stringKeys;
    this.scores = new float[capacity];
    this.fromSource = new int[capacity];
    this.rows = new int[capacity];
    this.elements = new int[capacity];
    this.rowTs = new long[capacity];
    this.longKeys = new long[stringKeys ? 0 : capacity];
    this.strings = new String[stringKeys ? capacity : 0];
  }

  /// Returns the best `k` hits for each of `nq` queries, without grouping.
  public static MergedHits merge(
      List<? extends HitSource> sources,
      int nq,
      int k,
      boolean largerIsBetter,
      boolean stringKeys) {
    return mergeGroups(sources, nq, k, /* groupSize= */ 0, largerIsBetter, stringKeys);
  }

  /// Returns, for each of `nq` queries, the best hits of the best `k` groups in score order.
  ///
  /// @param groupSize the maximum hits per group, or 0 for an ungrouped top-k merge
  /// @param stringKeys whether the primary keys are VARCHAR rather than INT64
  public static MergedHits mergeGroups(
      List<? extends HitSource> sources,
      int nq,
      int k,
      int groupSize,
      boolean largerIsBetter,
      boolean stringKeys) {
    long capacity = maxHits(sources, nq, (long) k * Math.max(1, groupSize));
    WorkScope.reserve(HIT_BYTES * capacity);
    HitMerge merge =
        new HitMerge(
            sources.toArray(new HitSource[0]),
            Math.toIntExact(capacity),
            k,
            groupSize,
            largerIsBetter,
            stringKeys);
    int[] perQuery = new int[nq];
    for (int q = 0; q < nq; q++) {
      try (var _ = WorkScope.temporary()) {
        perQuery[q] = merge.mergeQuery(q);
      }
      merge.reserveLastKeys(perQuery[q]);
    }
    return merge.result(perQuery);
  }

  /// Returns an upper bound of the merged hit count if each query keeps at most `depth` hits.
  public static long maxHits(List<? extends HitSource> sources, int nq, long depth) {
    long total = 0;
    for (int q = 0; q < nq; q++) {
      long available = 0;
      for (HitSource source : sources) {
        available += source.count(q);
      }
      total += Math.min(depth, available);
    }
    return total;
  }

  /// Appends the merged hits of one query to the output and returns their number.
  private int mergeQuery(int query) {
    Cancellation cancellation = WorkScope.cancellation();
    int available = 0;
    for (int s = 0; s < sources.length; s++) {
      cursors[s] = 0;
      counts[s] = sources[s].count(query);
      available += counts[s];
      if (counts[s] > 0) {
        // One long or reference per key.
        WorkScope.reserve(8L * counts[s]);
        keys[s] = sources[s].keysOf(query);
        if (groupSize > 0) {
          groups[s] = sources[s].groupsOf(query);
        }
      }
    }
    quota = groupSize > 0 ? new GroupQuota(k, groupSize) : null;
    int maxCount = (int) Math.min((long) k * Math.max(1, groupSize), available);

    int first = size;
    KeySet seen = new KeySet(first, maxCount);
    while (size - first < maxCount) {
      cancellation.check();
      int best = bestHead(query);
      if (best < 0) {
        break;
      }
      collect(query, best, seen);
    }
    return size - first;
  }

  /// Reserves memory for the last `count` string keys, which outlive the query's temporary scope.
  private void reserveLastKeys(int count) {
    if (stringKeys) {
      WorkScope.reserve(
          PrimaryKeys.of(Arrays.copyOfRange(strings, size - count, size)).heapBytes());
    }
  }

  /// Returns the source with the best next hit, or -1 if all are exhausted.
  private int bestHead(int query) {
    int best = -1;
    float bestScore = 0;
    for (int s = 0; s < sources.length; s++) {
      if (cursors[s] >= counts[s]) {
        continue;
      }
      float score = sources[s].scoreAt(query, cursors[s]);
      if (best < 0 || isBetter(score, bestScore)) {
        best = s;
        bestScore = score;
      } else if (score == bestScore && compareHeads(query, s, best) < 0) {
        best = s;
      }
    }
    return best;
  }

  private boolean isBetter(float a, float b) {
    return largerIsBetter ? a > b : a < b;
  }

  private int compareHeads(int query, int a, int b) {
    int byKey = PrimaryKeys.compare(keys[a], cursors[a], keys[b], cursors[b]);
    if (byKey != 0) {
      return byKey;
    }
    int byElement =
        Integer.compare(
            sources[a].elementAt(query, cursors[a]), sources[b].elementAt(query, cursors[b]));
    if (byElement != 0) {
      return byElement;
    }
    return Long.compareUnsigned(
        sources[b].rowTsAt(query, cursors[b]), sources[a].rowTsAt(query, cursors[a]));
  }

  /// Consumes the next hit of `source` and outputs it unless it is a duplicate or over the group
  /// quota.
  private void collect(int query, int source, KeySet seen) {
    int rank = cursors[source]++;
    GroupQuota limit = quota;
    if (limit != null && !limit.hasRoom(groups[source][rank])) {
      return;
    }
    switch (keys[source]) {
      case PrimaryKeys.Longs(long[] values) -> longKeys[size] = values[rank];
      case PrimaryKeys.Strings(String[] values) -> strings[size] = values[rank];
    }
    elements[size] = sources[source].elementAt(query, rank);
    if (!seen.addLast()) {
      return;
    }
    if (limit != null) {
      limit.add(groups[source][rank]);
    }
    scores[size] = sources[source].scoreAt(query, rank);
    fromSource[size] = source;
    rows[size] = sources[source].rowAt(query, rank);
    rowTs[size] = sources[source].rowTsAt(query, rank);
    size++;
  }

  /// Detects duplicate keys within one query, by linear scan for small results and by hashing for
  /// large ones.
  private final class KeySet {
    private static final int MAX_LINEAR_SCAN = 24;

    private final int first;
    private final int maxCount;

    /// An open-addressing table of output indexes plus one; 0 marks an empty slot.
    private int[] slots = {};

    KeySet(int first, int maxCount) {
      this.first = first;
      this.maxCount = maxCount;
    }

    /// Adds the key at output index `size`. Returns false if it is a duplicate.
    boolean addLast() {
      if (maxCount <= MAX_LINEAR_SCAN) {
        for (int i = first; i < size; i++) {
          if (isSame(i, size)) {
            return false;
          }
        }
        return true;
      }
      if (slots.length == 0) {
        // A power of two above twice the hit count, so the table stays less than half full.
        slots = new int[Integer.highestOneBit(4 * maxCount)];
      }
      int mask = slots.length - 1;
      int slot = hash(size) & mask;
      while (slots[slot] != 0) {
        if (isSame(slots[slot] - 1, size)) {
          return false;
        }
        slot = (slot + 1) & mask;
      }
      slots[slot] = size + 1;
      return true;
    }

    private boolean isSame(int a, int b) {
      return elements[a] == elements[b]
          && (stringKeys ? strings[a].equals(strings[b]) : longKeys[a] == longKeys[b]);
    }

    /// Spreads a hit's key and element index by Fibonacci hashing.
    private int hash(int index) {
      long key = stringKeys ? strings[index].hashCode() : longKeys[index];
      long mixed = (key + 31L * elements[index]) * 0x9E3779B97F4A7C15L;
      return (int) (mixed >>> 32);
    }
  }

  private MergedHits result(int[] perQuery) {
    boolean exact = size == scores.length;
    if (!exact) {
      WorkScope.reserve((long) HIT_BYTES * size);
    }
    PrimaryKeys merged =
        stringKeys
            ? new PrimaryKeys.Strings(
                strings.length == size ? strings : Arrays.copyOf(strings, size))
            : new PrimaryKeys.Longs(
                longKeys.length == size ? longKeys : Arrays.copyOf(longKeys, size));
    return new MergedHits(
        perQuery,
        merged,
        exact ? scores : Arrays.copyOf(scores, size),
        exact ? fromSource : Arrays.copyOf(fromSource, size),
        exact ? rows : Arrays.copyOf(rows, size),
        exact ? elements : Arrays.copyOf(elements, size),
        exact ? rowTs : Arrays.copyOf(rowTs, size));
  }
}
