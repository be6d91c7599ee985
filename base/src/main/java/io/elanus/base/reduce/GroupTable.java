package io.elanus.base.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.work.WorkScope;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/// A hash aggregation. It first finds the group of each row of a block, and then updates one
/// measure at a time. Null keys form a group.
final class GroupTable extends Reducer {
  /// Keeps the table so sparse that most probes end at their first position.
  private static final int POSITIONS_PER_GROUP = 4;

  private final Slots[] keys;
  private final List<Accumulator> accumulators = new ArrayList<>();
  private final int limit;

  // By row of the block.
  private final long[] hashes = new long[Values.BLOCK_ROWS];
  private final int[] groups = new int[Values.BLOCK_ROWS];

  /// An open-addressing table with linear probing. It holds group + 1, or 0 at a free position.
  private int[] table = {};

  private long[] groupHashes = {};
  private int size;

  GroupTable(Reduction reduction, boolean merges) {
    super(reduction, merges);
    this.limit = reduction.limit();
    this.keys = new Slots[reduction.keys().size()];
    Arrays.setAll(keys, k -> new Slots(sources[k].type));
    for (Reduction.Measure measure : reduction.measures()) {
      Values source = sources[keys.length + accumulators.size()];
      accumulators.add(Accumulator.of(measure.operator(), source, merges));
    }
    grow();
    size = keys.length == 0 ? 1 : 0;
  }

  @Override
  void addBlock(int count) {
    if (keys.length > 0) {
      findGroups(count);
    }
    accumulate(count);
  }

  /// Finds the groups of a block of elements, and keeps the first element of each row in each
  /// group. Returns their number.
  int findDistinctGroups(Elements elements, int count) {
    findGroups(count);
    return elements.removeRepeats(groups, count, groupHashes.length);
  }

  /// Adds the first `count` values of the measures to the groups that were found last.
  void accumulate(int count) {
    accumulators.forEach(accumulator -> accumulator.add(groups, count));
  }

  /// Guesses each row's group by its hash, verifies the guesses one key at a time, and searches
  /// again for the few rows that are left.
  private void findGroups(int count) {
    Arrays.fill(hashes, 0, count, 0);
    for (int k = 0; k < keys.length; k++) {
      sources[k].hashInto(hashes);
    }
    int[] positions = table;
    long[] known = groupHashes;
    int mask = positions.length - 1;
    int shift = Long.numberOfLeadingZeros(mask);
    for (int i = 0; i < count; i++) {
      long hash = hashes[i];
      int at = (int) (hash >>> shift);
      int group = positions[at] - 1;
      while (group >= 0 && known[group] != hash) {
        at = (at + 1) & mask;
        group = positions[at] - 1;
      }
      groups[i] = group;
    }
    for (int k = 0; k < keys.length; k++) {
      keys[k].verify(sources[k], groups, count);
    }
    for (int i = 0; i < count; i++) {
      if (groups[i] < 0) {
        groups[i] = findOrAdd(i);
      }
    }
  }

  private int home(long hash) {
    return (int) (hash >>> Long.numberOfLeadingZeros(table.length - 1));
  }

  private int findOrAdd(int i) {
    for (int at = home(hashes[i]); table[at] != 0; at = (at + 1) & (table.length - 1)) {
      int group = table[at] - 1;
      boolean matches = groupHashes[group] == hashes[i];
      for (int k = 0; matches && k < keys.length; k++) {
        matches = keys[k].holds(group, sources[k], i);
      }
      if (matches) {
        return group;
      }
    }
    if (size >= limit) {
      throw DbException.invalid("group by has more than " + limit + " groups");
    }
    if (size == groupHashes.length) {
      grow();
    }
    for (int k = 0; k < keys.length; k++) {
      keys[k].set(size, sources[k], i);
    }
    groupHashes[size] = hashes[i];
    link(size);
    return size++;
  }

  private void link(int group) {
    int at = home(groupHashes[group]);
    while (table[at] != 0) {
      at = (at + 1) & (table.length - 1);
    }
    table[at] = group + 1;
  }

  private void grow() {
    int capacity = Math.max(16, 2 * size);
    WorkScope.reserve(
        (long) (Long.BYTES + Integer.BYTES * POSITIONS_PER_GROUP) * (capacity - size));
    groupHashes = Arrays.copyOf(groupHashes, capacity);
    table = new int[POSITIONS_PER_GROUP * capacity];
    IntStream.range(0, size).forEach(this::link);
    Arrays.stream(keys).forEach(slots -> slots.grow(capacity));
    accumulators.forEach(accumulator -> accumulator.grow(capacity));
  }

  @Override
  public List<Column> result() {
    int[] all = IntStream.range(0, size).toArray();
    List<Column> columns = new ArrayList<>();
    Arrays.stream(keys).forEach(slots -> columns.add(slots.toColumn(all)));
    accumulators.forEach(accumulator -> columns.add(accumulator.toColumn(all)));
    return columns;
  }
}
