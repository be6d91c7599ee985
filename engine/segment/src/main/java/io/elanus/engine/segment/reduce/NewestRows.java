package io.elanus.engine.segment.reduce;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.ShadowedRows;
import io.elanus.engine.segment.format.SortedKeyIndex;
import io.elanus.engine.segment.sealed.SealedSegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.PrimitiveIterator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Keeps the newest matching row of each primary key, by the rules of
/// [io.elanus.base.merge.RowMerge] but without reading the keys of all matches.
///
/// Each pair of segments is compared once, or incrementally if one is growing, and the older rows
/// of their common keys become [ShadowedRows]. A read looks up only the keys of the shadowed rows
/// that it matches. Usually there are none, because an upsert deletes the rows that it shadows.
///
/// Not thread-safe, but reads may work on the same segments concurrently.
public final class NewestRows {
  private static final int BATCH_ROWS = 256;

  /// The keys that a read may compare for each of its matches. That costs about as much as merging
  /// the matches by key, which is the alternative.
  private static final int KEYS_PER_MATCH = 16;

  /// The keys that any read may compare, in a few milliseconds.
  private static final int MIN_KEYS = 1 << 16;

  /// A lookup costs as much as this many steps of a merge.
  private static final int KEYS_PER_LOOKUP = 4;

  private record Source(SegmentMatches matches, Segment segment, ShadowedRows shadowed) {
    /// Returns the number of rows to compare. In a growing segment these are all rows up to the
    /// read timestamp, so the newer of two rows finds the older one when it is compared.
    int bound() {
      return segment instanceof SealedSegment ? segment.rows() : matches.rows().bound();
    }
  }

  private interface KeyAction {
    void accept(int row, PrimaryKeys keys, int index);
  }

  private NewestRows() {}

  /// Returns the matches without superseded rows, ordered by segment id. Segments without matches
  /// are left out. All must have been selected at the same timestamp.
  ///
  /// @return null if the segments could not all be compared at a cost that the matches justify;
  ///   later reads continue the work
  public static @Nullable List<SegmentMatches> of(List<SegmentMatches> all) {
    List<Source> sources =
        all.stream()
            .filter(matches -> !matches.rows().isEmpty())
            .sorted(Comparator.comparing(SegmentMatches::id))
            .map(each -> new Source(each, each.segment(), each.segment().shadowedRows()))
            .toList();
    long keys =
        MIN_KEYS + KEYS_PER_MATCH * all.stream().mapToLong(each -> each.rows().cardinality()).sum();
    // A lookup finds only the newest row of a key in a segment. The older ones must be marked by
    // the time it is recorded, because a read at an earlier timestamp then relies on it.
    for (Source source : sources) {
      keys = compare(source, source, keys);
    }
    for (Source source : sources) {
      WorkScope.checkCancelled();
      for (Source other : sources) {
        keys = compare(source, other, keys);
      }
    }
    if (keys < 0) {
      return null;
    }
    List<SegmentMatches> newest = new ArrayList<>();
    sources.forEach(source -> newest.add(withoutSuperseded(source, sources)));
    return newest;
  }

  /// Does the part of `a` in comparing it with `b`. Two sealed segments are merged once, and a
  /// growing segment looks up its new keys.
  ///
  /// @param maxKeys the number of keys that may still be compared
  /// @return what remains of `maxKeys`, or a negative number if it did not suffice
  private static long compare(Source a, Source b, long maxKeys) {
    boolean isSealed = a.segment instanceof SealedSegment;
    if (isSealed
        && !(b.segment instanceof SealedSegment && a.matches.id().compareTo(b.matches.id()) <= 0)) {
      return maxKeys;
    }
    int from = a.shadowed.comparedRows(b.shadowed);
    if (from >= a.bound() || maxKeys < 0) {
      return maxKeys;
    }
    long cost = isSealed ? mergeCost(a, b) : (long) KEYS_PER_LOOKUP * (a.bound() - from);
    if (cost > maxKeys) {
      return -1;
    }
    if (isSealed) {
      mergeKeys(a, b);
    } else {
      forEachKey(
          a.segment,
          IntStream.range(from, a.bound()),
          (row, keys, i) -> {
            int newest = b.segment.newestRow(keys, i, other -> other < b.bound());
            // Among the new rows of one segment, the newest of a key shadows the earlier ones too.
            boolean isSelf = a.segment.equals(b.segment) && newest == row;
            markOlder(a, row, b, isSelf ? b.segment.newestRow(keys, i, old -> old < from) : newest);
          });
    }
    a.shadowed.setCompared(b.shadowed, a.bound());
    return maxKeys - cost;
  }

  private static long mergeCost(Source a, Source b) {
    return keyIndex(a).overlaps(keyIndex(b)) ? (long) a.bound() + b.bound() : 0;
  }

  private static SortedKeyIndex keyIndex(Source sealed) {
    return ((SealedSegment) sealed.segment).keyIndex();
  }

  private static void mergeKeys(Source a, Source b) {
    SortedKeyIndex index = keyIndex(a);
    if (a.segment.equals(b.segment)) {
      index.forEachOlderRow(a.shadowed::mark);
    } else {
      index.forEachCommonKey(keyIndex(b), (row, other) -> markOlder(a, row, b, other));
    }
  }

  /// Marks the older of two rows with the same key, or both on a tie. `rowB` may be -1 for none.
  private static void markOlder(Source a, int rowA, Source b, int rowB) {
    if (rowB >= 0) {
      int order = Long.compareUnsigned(a.segment.rowTsAt(rowA), b.segment.rowTsAt(rowB));
      if (order <= 0) {
        a.shadowed.mark(rowA);
      }
      if (order >= 0) {
        b.shadowed.mark(rowB);
      }
    }
  }

  private static SegmentMatches withoutSuperseded(Source source, List<Source> sources) {
    SegmentMatches matches = source.matches;
    Selection suspects = matches.rows().intersect(source.shadowed.marks());
    if (suspects.isEmpty()) {
      return matches;
    }
    WorkScope.reserve(suspects.bound() / Byte.SIZE);
    BitSet superseded = new BitSet();
    forEachKey(
        source.segment,
        suspects.stream(),
        (row, keys, i) -> {
          if (sources.stream()
              .anyMatch(other -> supersedes(other.matches, matches, row, keys, i))) {
            superseded.set(row);
          }
        });
    Selection rest = matches.rows().without(suspects.intersect(superseded));
    return new SegmentMatches(matches.id(), matches.partition(), source.segment, rest);
  }

  /// Returns whether `other` has a match that wins over `row` of `own`, whose key is `keys[i]`.
  private static boolean supersedes(
      SegmentMatches other, SegmentMatches own, int row, PrimaryKeys keys, int i) {
    WorkScope.checkCancelled();
    int newest = other.segment().newestRow(keys, i, other.rows()::contains);
    if (newest < 0 || other.segment().equals(own.segment())) {
      return newest >= 0 && newest != row;
    }
    int order = Long.compareUnsigned(other.segment().rowTsAt(newest), own.segment().rowTsAt(row));
    if (order == 0) {
      order = Long.compare(own.partition().value(), other.partition().value());
    }
    return order == 0 ? other.id().compareTo(own.id()) < 0 : order > 0;
  }

  private static void forEachKey(Segment segment, IntStream rows, KeyAction action) {
    int[] batch = new int[BATCH_ROWS];
    for (PrimitiveIterator.OfInt rest = rows.iterator(); rest.hasNext(); ) {
      WorkScope.checkCancelled();
      int size = 0;
      while (size < batch.length && rest.hasNext()) {
        batch[size++] = rest.nextInt();
      }
      try (var _ = WorkScope.temporary()) {
        PrimaryKeys keys = segment.keysAt(Arrays.copyOf(batch, size));
        for (int i = 0; i < size; i++) {
          action.accept(batch[i], keys, i);
        }
      }
    }
  }
}
