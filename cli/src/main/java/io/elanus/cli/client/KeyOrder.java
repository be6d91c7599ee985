package io.elanus.cli.client;

import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// Orders the rows that the primary keys of one page have in several partitions.
///
/// No server returns the timestamp of a row, but a query of two partitions returns the newer row.
/// All pairs are compared, because a query of more cannot tell rows with equal values apart. A set
/// of keys is a bitmap of their rows in the page `keys`, so a pair takes one bit per key.
record KeyOrder(RowScanner scanner, Page keys, String filter) {
  /// Returns those of `among` that have a row in any of `partitions`.
  BitSet find(List<String> partitions, BitSet among) {
    BitSet found = new BitSet();
    for (Page page : read(scanner.keysOnly(), partitions, among)) {
      found.or(keys.rowsWithKeysOf(page));
    }
    return found;
  }

  /// Passes the rows of the `shared` keys in `partitions` to `sink`, those of a key oldest first.
  <E extends Exception> void replay(List<String> partitions, BitSet shared, RowScanner.Sink<E> sink)
      throws E {
    Map<String, BitSet> pending = new LinkedHashMap<>();
    partitions.forEach(each -> pending.put(each, find(List.of(each), shared)));
    pending.values().removeIf(BitSet::isEmpty);
    Map<List<String>, BitSet> ascending = compare(pending);
    while (pending.values().stream().anyMatch(each -> !each.isEmpty())) {
      boolean isStuck = true;
      for (Map.Entry<String, BitSet> next : pending.entrySet()) {
        BitSet oldest = (BitSet) next.getValue().clone();
        pending.forEach((other, left) ->
            oldest.andNot(
                both(left, ascending.getOrDefault(List.of(other, next.getKey()), new BitSet()))));
        for (Page page : read(scanner, List.of(next.getKey()), oldest)) {
          sink.accept(next.getKey(), page);
        }
        next.getValue().andNot(oldest);
        isStuck &= oldest.isEmpty();
      }
      if (isStuck) {
        throw new CommandException(
            "rows that share a primary key changed while they were read; run the command again");
      }
    }
  }

  /// Returns, for pairs of partitions, the keys whose row in the second is newer and different.
  private Map<List<String>, BitSet> compare(Map<String, BitSet> present) {
    Map<List<String>, BitSet> ascending = new HashMap<>();
    present.forEach((partition, ours) -> {
      for (Page page : read(scanner, List.of(partition), ours)) {
        BitSet inPage = keys.rowsWithKeysOf(page);
        present.forEach((other, theirs) -> {
          List<String> pair = List.of(partition, other);
          for (Page newest :
              other.equals(partition)
                  ? List.<Page>of()
                  : read(scanner, pair, both(inPage, theirs))) {
            ascending
                .computeIfAbsent(pair, _ -> new BitSet())
                .or(keys.rowsWithKeysOf(newest.changedFrom(page)));
          }
        });
      }
    });
    return ascending;
  }

  private Iterable<Page> read(RowScanner from, List<String> partitions, BitSet selected) {
    return partitions.isEmpty() || selected.isEmpty()
        ? List.of()
        : from.pages(partitions, selected.stream().mapToObj(keys::key).toList(), filter);
  }

  private static BitSet both(BitSet first, BitSet second) {
    BitSet both = (BitSet) first.clone();
    both.and(second);
    return both;
  }
}
