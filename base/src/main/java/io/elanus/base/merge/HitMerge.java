package io.elanus.base.merge;

import io.elanus.base.bytes.SlotHash;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.work.WorkScope;
import java.util.List;

/// Merges search hits by score and then by ascending primary key, one query at a time. For each
/// key, or each element in an element-level search, only the best hit is kept. Among duplicates
/// with equal scores, the newest row wins, and then the lower partition. Sources must be sorted in
/// this order.
///
/// Not thread-safe.
public final class HitMerge {
  /// Up to this many hits, duplicates are found by a linear scan instead of by hashing.
  private static final int MAX_LINEAR_SCAN = 24;

  private static final int[] NO_SLOTS = {};

  private final List<? extends HitSource> inputs;
  private final RowPartitions partitions;
  private final boolean largerIsBetter;
  private final boolean mayHaveDuplicates;
  private final KWayMerge heads;

  // The output: hit `i` is at `positions[i]` of source `sources[i]`.
  private final int[] sources;
  private final int[] positions;

  // The current query, and its keys and group keys by source.
  private int query;
  private final PrimaryKeys[] keys;
  private final Object[][] groups;

  /// Creates a merge that writes each hit's source and position to the given arrays.
  public HitMerge(
      List<? extends HitSource> inputs,
      RowPartitions partitions,
      boolean largerIsBetter,
      int[] sources,
      int[] positions) {
    this.partitions = partitions;
    this.inputs = inputs;
    this.largerIsBetter = largerIsBetter;
    this.mayHaveDuplicates = inputs.size() != 1 || !inputs.getFirst().isDistinct();
    this.sources = sources;
    this.positions = positions;
    this.keys = new PrimaryKeys[inputs.size()];
    this.groups = new Object[inputs.size()][];
    this.heads = new KWayMerge(inputs.size(), this::compare);
  }

  /// Returns an upper bound of the merged hit count if each query keeps at most `depth` hits.
  public static long maxHits(List<? extends HitSource> inputs, int nq, long depth) {
    long total = 0;
    for (int query = 0; query < nq; query++) {
      total += Math.min(depth, available(inputs, query));
    }
    return total;
  }

  /// Returns the number of hits that all sources together have for a query.
  public static long available(List<? extends HitSource> inputs, int query) {
    long count = 0;
    for (int source = 0; source < inputs.size(); source++) {
      count += inputs.get(source).count(query);
    }
    return count;
  }

  /// Writes the best hits of a query's best `k` groups to the output, in score order.
  ///
  /// @param groupSize the maximum hits per group, or 0 for the best `k` hits without grouping
  /// @param from the output index of the first hit
  /// @return the output index after the last hit
  public int merge(int query, int k, int groupSize, int from) {
    start(query, groupSize > 0);
    int maxCount = (int) Math.min((long) k * Math.max(1, groupSize), available(inputs, query));
    GroupQuota quota = groupSize > 0 ? new GroupQuota(k, groupSize) : null;
    // A power of two above twice the hit count, so the table stays less than half full.
    int[] slots =
        mayHaveDuplicates && maxCount > MAX_LINEAR_SCAN
            ? new int[Integer.highestOneBit(4 * maxCount)]
            : NO_SLOTS;
    Cancellation cancellation = WorkScope.cancellation();
    int to = from;
    while (to - from < maxCount && !heads.isEmpty()) {
      cancellation.check();
      sources[to] = heads.source();
      positions[to] = heads.pop();
      if ((quota == null || quota.hasRoom(groupAt(to)))
          && (!mayHaveDuplicates || addIfNew(slots, from, to))) {
        if (quota != null) {
          quota.add(groupAt(to));
        }
        to++;
      }
    }
    return to;
  }

  /// Returns the keys of a source that had hits for the last merged query, indexed by position.
  public PrimaryKeys keysOf(int source) {
    return keys[source];
  }

  /// Returns the group key of the last merged query's hit at an output index.
  public Object groupAt(int index) {
    return groups[sources[index]][positions[index]];
  }

  private void start(int nextQuery, boolean isGrouped) {
    query = nextQuery;
    heads.clear();
    for (int source = 0; source < keys.length; source++) {
      HitSource input = inputs.get(source);
      int count = input.count(query);
      if (count > 0) {
        keys[source] = input.keysOf(query);
        if (isGrouped) {
          groups[source] = input.groupsOf(query);
        }
        heads.add(source, input.first(query), input.first(query) + count);
      }
    }
  }

  private int compare(int a, int i, int b, int j) {
    HitSource left = inputs.get(a);
    HitSource right = inputs.get(b);
    int order = compareScores(left.scoreAt(query, i), right.scoreAt(query, j));
    if (order == 0) {
      order = PrimaryKeys.compare(keys[a], i, keys[b], j);
    }
    if (order == 0) {
      order = Integer.compare(left.elementAt(query, i), right.elementAt(query, j));
    }
    if (order == 0) {
      order = Long.compareUnsigned(right.rowTsAt(query, j), left.rowTsAt(query, i));
    }
    return order != 0
        ? order
        : Long.compare(
            partitions.of(a, left.rowAt(query, i)), partitions.of(b, right.rowAt(query, j)));
  }

  /// Orders better scores first and NaN last. Unlike in `Float.compare`, the two zeros are equal.
  private int compareScores(float a, float b) {
    if (a == b) {
      return 0;
    }
    return largerIsBetter ? Float.compare(-a, -b) : Float.compare(a, b);
  }

  /// Returns whether the hit at output `index` differs from those since `from`, and records it.
  ///
  /// @param slots an open-addressing table of output indexes plus one, or empty for a linear scan
  private boolean addIfNew(int[] slots, int from, int index) {
    if (slots.length == 0) {
      for (int earlier = from; earlier < index; earlier++) {
        if (isSame(earlier, index)) {
          return false;
        }
      }
      return true;
    }
    int mask = slots.length - 1;
    int slot = hash(index) & mask;
    while (slots[slot] != 0) {
      if (isSame(slots[slot] - 1, index)) {
        return false;
      }
      slot = (slot + 1) & mask;
    }
    slots[slot] = index + 1;
    return true;
  }

  private boolean isSame(int a, int b) {
    return PrimaryKeys.compare(keys[sources[a]], positions[a], keys[sources[b]], positions[b]) == 0
        && elementAt(a) == elementAt(b);
  }

  /// Hashes a hit's key and element index.
  private int hash(int index) {
    long key =
        switch (keys[sources[index]]) {
          case PrimaryKeys.Longs(long[] values) -> values[positions[index]];
          case PrimaryKeys.Strings(String[] values) -> SlotHash.of(values[positions[index]]);
        };
    return (int) (SlotHash.of(key + 31L * elementAt(index)) >>> 32);
  }

  private int elementAt(int index) {
    return inputs.get(sources[index]).elementAt(query, positions[index]);
  }
}
