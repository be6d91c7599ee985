package io.elanus.engine.log.object;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The [Pack]s of a log that its readers use. No two of them overlap.
///
/// Thread-safe. It does not know which objects are truncated, so callers pass retained ones.
final class PackIndex {
  @GuardedBy("this")
  private final TreeMap<Long, Pack> byLast = new TreeMap<>();

  /// Returns the pack that has the object `sequence`, or null.
  synchronized @Nullable Pack covering(long sequence) {
    Map.Entry<Long, Pack> next = byLast.ceilingEntry(sequence);
    return next != null && next.getValue().first() <= sequence ? next.getValue() : null;
  }

  /// Adds `pack` unless a larger one has its objects, and returns the packs that it replaces.
  synchronized List<Pack> add(Pack pack) {
    Pack known = covering(pack.last());
    if (known != null && known.first() <= pack.first()) {
      return List.of();
    }
    Map<Long, Pack> contained = byLast.subMap(pack.first(), pack.last() + 1);
    List<Pack> replaced = List.copyOf(contained.values());
    contained.clear();
    byLast.put(pack.last(), pack);
    return replaced;
  }

  /// Makes readers use the original objects of `pack`.
  synchronized void remove(Pack pack) {
    byLast.remove(pack.last(), pack);
  }

  synchronized void removeBefore(long sequence) {
    byLast.headMap(sequence).clear();
  }

  /// Returns the number of downloads for the objects from `first` to `last`, the end of the log.
  synchronized long downloads(long first, long last) {
    long count = last - first + 1;
    for (Pack pack : byLast.tailMap(first).values()) {
      count -= pack.last() - Math.max(first, pack.first());
    }
    return Math.max(0, count);
  }

  /// Returns the first object that a reader reaches with `downloads` downloads, counted backwards
  /// from `last`. The result is negative if they exceed the log.
  synchronized long firstWithin(int downloads, long last) {
    long first = last + 1;
    for (int i = 0; i < downloads && first >= 0; i++) {
      Pack pack = covering(first - 1);
      first = pack == null ? first - 1 : pack.first();
    }
    return first;
  }
}
