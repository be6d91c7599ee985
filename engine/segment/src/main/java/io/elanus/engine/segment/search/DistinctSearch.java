package io.elanus.engine.segment.search;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.HitIdMapping;
import io.elanus.engine.segment.PrimaryKeyRows;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.Selection;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Searches a segment for the best hits with distinct primary keys. Inserts do not enforce unique
/// keys, and the merge keeps one hit per key, so copies among the best `k` would shorten the
/// result.
public final class DistinctSearch {
  static final int GROWTH_FACTOR = 4;

  /// The maximum *depth*, which is the number of hits retrieved before duplicates are removed.
  static final int MAX_DEPTH = 1 << 29;

  private static final int BLOCK_HITS = 1024;

  /// The heap size of a boxed key and its hash map entry.
  static final long ENTRY_BYTES = 96;

  private DistinctSearch() {}

  /// Like [Segment#search], but keeps only the best hit of each key, the newest among equal scores.
  public static void search(
      Segment segment,
      SearchSpec spec,
      Selection selection,
      int fromQuery,
      int toQuery,
      TopK[] outs,
      HitWindowCache windows) {
    windows.search(segment, spec, selection, fromQuery, toQuery, outs);
    if (spec.k() == 1 || selection.isEmpty()) {
      return;
    }
    HitIdMapping mapping = segment.hitMapping(spec);
    for (int q = fromQuery; q < toQuery; q++) {
      try (var _ = WorkScope.temporary()) {
        if (!mayHaveDuplicateKeys(segment, mapping, outs[q])) {
          continue;
        }
        int depth = spec.k();
        boolean mayHaveMore = outs[q].size() == depth;
        while (keepDistinct(segment, spec, mapping, outs[q]) < spec.k() && mayHaveMore) {
          depth = (int) Math.min((long) GROWTH_FACTOR * depth, MAX_DEPTH);
          windows.search(segment, spec.withK(depth), selection, q, q + 1, outs);
          mayHaveMore = outs[q].size() == depth && depth < MAX_DEPTH;
        }
        outs[q].trim();
      }
    }
  }

  /// Checks for duplicates by hash only, because this runs for every search. May return false
  /// positives. The table uses Fibonacci hashing of the key and the element offset, with the lowest
  /// bit set so that 0 marks an empty slot.
  private static boolean mayHaveDuplicateKeys(Segment segment, HitIdMapping mapping, TopK hits) {
    int size = hits.size();
    if (size < 2) {
      return false;
    }
    int[] rows = new int[size];
    for (int i = 0; i < size; i++) {
      rows[i] = mapping.rowOf(hits.rowAt(i));
    }
    int slots = Integer.highestOneBit(size) * 4;
    // One long per key and per slot. The table stays less than half full.
    WorkScope.reserve(8L * (slots + size));
    long[] table = new long[slots];
    PrimaryKeys keys = segment.keysAt(rows);
    for (int i = 0; i < size; i++) {
      long key =
          switch (keys) {
            case PrimaryKeys.Longs(long[] values) -> values[i];
            case PrimaryKeys.Strings(String[] values) -> values[i].hashCode();
          };
      // The shift moves the element offset above the bits in which typical keys differ.
      long hash =
          ((key ^ ((long) mapping.elementOf(hits.rowAt(i)) << 40)) * 0x9E3779B97F4A7C15L) | 1;
      int slot = (int) (hash >>> Long.numberOfLeadingZeros(table.length - 1L));
      for (; table[slot] != 0; slot = (slot + 1) & (table.length - 1)) {
        if (table[slot] == hash) {
          return true;
        }
      }
      table[slot] = hash;
    }
    return false;
  }

  /// Reduces `hits` to the first `k` distinct ones and returns their number.
  static int keepDistinct(Segment segment, SearchSpec spec, HitIdMapping mapping, TopK hits) {
    int max = Math.min(spec.k(), hits.size());
    WorkScope.reserve(ENTRY_BYTES * max);
    int[] kept = new int[max];
    float[] scores = new float[max];
    Map<Object, Integer> ranks = new HashMap<>();
    for (int from = 0; from < hits.size() && ranks.size() < max; from += BLOCK_HITS) {
      int[] block = new int[Math.min(BLOCK_HITS, hits.size() - from)];
      for (int i = 0; i < block.length; i++) {
        block[i] = hits.rowAt(from + i);
      }
      Object[] identities = identities(segment, mapping, block);
      for (int i = 0; i < block.length; i++) {
        Integer rank = ranks.get(identities[i]);
        float score = hits.scoreAt(from + i);
        if (rank == null && ranks.size() < max) {
          kept[ranks.size()] = block[i];
          scores[ranks.size()] = score;
          ranks.put(identities[i], ranks.size());
        } else if (rank != null && scores[rank] == score) {
          int row = mapping.rowOf(block[i]);
          kept[rank] =
              PrimaryKeyRows.newer(segment, mapping.rowOf(kept[rank]), row) == row
                  ? block[i]
                  : kept[rank];
        }
      }
    }
    // TopK breaks ties by id, so offer the ranks to preserve the order, then restore the ids.
    hits.reset(spec.k(), spec.metric());
    for (int i = 0; i < ranks.size(); i++) {
      hits.offer(i, scores[i]);
    }
    hits.finish();
    for (int i = 0; i < ranks.size(); i++) {
      hits.replaceRow(i, kept[i]);
    }
    WorkScope.release(ENTRY_BYTES * max);
    return ranks.size();
  }

  /// Returns for each hit an object that is equal for the same key and element.
  static Object[] identities(Segment segment, HitIdMapping mapping, int[] hits) {
    PrimaryKeys keys = segment.keysAt(mapping.rowsOf(hits));
    Object[] identities = new Object[hits.length];
    Arrays.setAll(
        identities,
        i ->
            mapping.areElements()
                ? List.of(keys.keyAt(i), mapping.elementOf(hits[i]))
                : keys.keyAt(i));
    return identities;
  }
}
