package io.elanus.engine.text.terms;

import io.elanus.base.column.Columns;
import io.elanus.engine.text.analyzer.Analyzer;
import java.lang.foreign.SegmentAllocator;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The terms of at most [#ROWS] rows. It takes rows in ascending order until it is packed. The
/// newest rows are in a map on the heap; when that gets large they become a packed run.
///
/// Confined to the caller; once packed immutable.
final class TermBlock {
  static final int ROWS = 4096;

  private static final int MAX_OPEN_BYTES = 2 << 20;
  private static final int MAX_IDLE_BYTES = 64 << 10;
  private static final int TERM_BYTES = 110;
  private static final int PLACE_BYTES = 4;

  private final SegmentAllocator allocator;
  private final List<PackedTerms> runs = new ArrayList<>();
  private Map<Long, PositionPostings> open = new HashMap<>();
  private long openPlaces;

  /// Finds the places of a term in some of the rows.
  private interface Lookup {
    PositionPostings.@Nullable Reader find(long term);
  }

  TermBlock(SegmentAllocator allocator) {
    this.allocator = allocator;
  }

  /// A block that takes no more rows.
  TermBlock(PackedTerms packed) {
    this(Columns.HEAP);
    runs.add(packed);
  }

  void add(int row, String text, Analyzer analyzer) {
    if (openBytes() > MAX_OPEN_BYTES) {
      endRun();
    }
    analyzer.tokenizeStored(
        text,
        token -> {
          open.computeIfAbsent(TermQuery.hash(token.term()), t -> new PositionPostings())
              .add(row, token.position());
          openPlaces++;
        });
  }

  /// Returns the approximate heap size of the rows that are not in a run.
  long openBytes() {
    return (long) TERM_BYTES * open.size() + PLACE_BYTES * openPlaces;
  }

  /// Keeps little on the heap until more rows come.
  void trim() {
    if (openBytes() > MAX_IDLE_BYTES) {
      endRun();
    }
  }

  private void endRun() {
    PackedTerms.Builder run =
        new PackedTerms.Builder(
            open.size(),
            open.values().stream().mapToLong(PositionPostings::length).sum(),
            allocator);
    for (long term : open.keySet().stream().mapToLong(Long::longValue).sorted().toArray()) {
      run.drain(Objects.requireNonNull(open.get(term)));
      run.endTerm(term);
    }
    runs.add(run.build());
    open = new HashMap<>();
    openPlaces = 0;
  }

  /// Merges all rows into one run and returns it. The block takes no more rows.
  PackedTerms pack() {
    if (!open.isEmpty()) {
      endRun();
    }
    PackedTerms packed = runs.size() == 1 ? runs.getFirst() : PackedTerms.merge(runs, allocator);
    runs.clear();
    runs.add(packed);
    return packed;
  }

  long sizeBytes() {
    return openBytes() + runs.stream().mapToLong(PackedTerms::sizeBytes).sum();
  }

  private PositionPostings.@Nullable Reader findOpen(long term) {
    PositionPostings places = open.get(term);
    return places == null ? null : places.read();
  }

  /// Sets the bits of the rows that match.
  void match(TermQuery query, long[] out) {
    for (PackedTerms run : runs) {
      match(run::find, query, out);
    }
    if (!open.isEmpty()) {
      match(this::findOpen, query, out);
    }
  }

  private static void match(Lookup rows, TermQuery query, long[] out) {
    switch (query) {
      case TermQuery.Some some -> matchSome(rows, some, out);
      case TermQuery.Phrase phrase -> matchPhrase(rows, phrase, out);
    }
  }

  private static void matchSome(Lookup rows, TermQuery.Some query, long[] out) {
    short[] found = query.minimum() > 1 ? new short[ROWS] : null;
    for (long term : query.terms()) {
      PositionPostings.Reader places = rows.find(term);
      int last = -1;
      while (places != null && places.next()) {
        int row = places.row();
        if (row != last && (found == null || ++found[row] == query.minimum())) {
          out[row >> 6] |= 1L << row;
        }
        last = row;
      }
    }
  }

  private static void matchPhrase(Lookup rows, TermQuery.Phrase query, long[] out) {
    int n = query.terms().length;
    if (n == 0) {
      return;
    }
    Starts[] all = new Starts[n];
    for (int i = 0; i < n; i++) {
      PositionPostings.Reader places = rows.find(query.terms()[i]);
      if (places == null) {
        return;
      }
      all[i] = new Starts(places, query.offsets()[i]);
    }
    int row = 0;
    while (row < ROWS) {
      int wanted = row;
      for (Starts of : all) {
        row = Math.max(row, of.moveTo(wanted));
      }
      if (row == wanted) {
        if (row < ROWS && isNear(all, query.slop())) {
          out[row >> 6] |= 1L << row;
        }
        row++;
      }
    }
  }

  /// Whether some choice of one start of each term has them within `slop`: the smallest start moves
  /// on until they have, or there is none left.
  private static boolean isNear(Starts[] all, long slop) {
    int[] at = new int[all.length];
    while (true) {
      int first = 0;
      int most = Integer.MIN_VALUE;
      for (int i = 0; i < all.length; i++) {
        most = Math.max(most, all[i].starts[at[i]]);
        first = all[i].starts[at[i]] < all[first].starts[at[first]] ? i : first;
      }
      if ((long) most - all[first].starts[at[first]] <= slop) {
        return true;
      }
      if (++at[first] == all[first].count) {
        return false;
      }
    }
  }

  /// Where a phrase would start in one row if a term of it stood where it does, ascending.
  private static final class Starts {
    private final PositionPostings.Reader places;
    private final int offset;
    private boolean more;
    private int row = -1;
    private int[] starts = new int[4];
    private int count;

    Starts(PositionPostings.Reader places, int offset) {
      this.places = places;
      this.offset = offset;
      this.more = places.next();
    }

    /// Reads the first row from `wanted` on that has the term; answers it, [#ROWS] when none has.
    int moveTo(int wanted) {
      while (row < wanted) {
        if (!more) {
          row = ROWS;
          return row;
        }
        row = places.row();
        count = 0;
        while (more && places.row() == row) {
          if (count == starts.length) {
            starts = Arrays.copyOf(starts, 2 * count);
          }
          starts[count++] = places.position() - offset;
          more = places.next();
        }
        Arrays.sort(starts, 0, count);
      }
      return row;
    }
  }
}
