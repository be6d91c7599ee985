package io.elanus.engine.text.terms;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Columns;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.Analyzer;
import java.lang.foreign.SegmentAllocator;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The inverted index of up to [#ROWS] rows, which are added in ascending order. New postings are
/// buffered on the heap and flushed to a packed run when the buffer is full.
///
/// Not thread-safe. Immutable after [#pack].
final class TermBlock {
  static final int ROWS = 4096;

  static final int MAX_BUFFERED_BYTES = 4 << 20;
  private static final int MAX_IDLE_BYTES = 64 << 10;

  /// The estimated heap per buffered term: its map entry, boxed hash and [PositionPostings].
  private static final int TERM_BYTES = 110;

  private static final int POSITION_BYTES = 4;

  /// The heap size of a [TermPositions] with its reader and its map entry, before it grows.
  private static final int PHRASE_TERM_BYTES = 192;

  /// A mismatch after more agreeing terms than this is remembered, because it was costly to find.
  private static final int CHEAP_AGREEMENTS = 8;

  /// Advancing all terms to a row of the rarest costs as much as reading this many into masks.
  private static final int DENSE_RATIO = 32;

  /// Fewer postings do not repay the allocation of masks.
  private static final int MIN_MASKED_BYTES = 48;

  /// Bounds the copy of the postings. Larger ones come from values that are too long for masks.
  private static final int MAX_MASKED_BYTES = 64 << 10;

  private final SegmentAllocator allocator;

  /// The flushed buffers. Each has all postings of its rows, so it can be matched on its own. One
  /// may also have the start of a row whose analysis failed and was repeated.
  private final List<PackedTerms> runs = new ArrayList<>();

  private Map<Long, PositionPostings> buffer = new HashMap<>();
  private long bufferedPositions;

  /// Looks up the postings of a term in one run or in the buffer.
  private interface PostingsLookup {
    PositionPostings.@Nullable Reader find(long term);
  }

  TermBlock(SegmentAllocator allocator) {
    this.allocator = allocator;
  }

  /// Creates a read-only block from stored postings.
  TermBlock(PackedTerms packed) {
    this(Columns.HEAP);
    runs.add(packed);
  }

  void add(int row, String text, Analyzer analyzer) {
    if (bufferedBytes() > MAX_BUFFERED_BYTES / 2) {
      flushRun();
    }
    int firstRun = runs.size();
    analyzer.tokenizeStored(
        text,
        token -> {
          if (bufferedBytes() > MAX_BUFFERED_BYTES) {
            flushRun();
          }
          buffer
              .computeIfAbsent(TermQuery.hash(token.term()), t -> new PositionPostings())
              .add(row, token.position());
          bufferedPositions++;
        });
    if (runs.size() > firstRun) {
      mergeRuns(firstRun); // The row did not fit in the buffer.
    }
  }

  /// Returns the approximate heap size of the buffered postings.
  long bufferedBytes() {
    return (long) TERM_BYTES * buffer.size() + POSITION_BYTES * bufferedPositions;
  }

  /// Flushes a large buffer so that an idle block uses little heap.
  void trim() {
    if (bufferedBytes() > MAX_IDLE_BYTES) {
      flushRun();
    }
  }

  private void flushRun() {
    PackedTerms.Builder run =
        new PackedTerms.Builder(
            buffer.size(),
            buffer.values().stream().mapToLong(PositionPostings::length).sum(),
            allocator);
    for (long term : buffer.keySet().stream().mapToLong(Long::longValue).sorted().toArray()) {
      run.drain(Objects.requireNonNull(buffer.get(term)));
      run.endTerm(term);
    }
    runs.add(run.build());
    buffer = new HashMap<>();
    bufferedPositions = 0;
  }

  /// Merges all postings into one run and returns it. No rows may be added afterwards.
  PackedTerms pack() {
    return mergeRuns(0);
  }

  /// Replaces the buffer and the runs from `first` on with one run, and returns it.
  private PackedTerms mergeRuns(int first) {
    if (!buffer.isEmpty()) {
      flushRun();
    }
    List<PackedTerms> last = runs.subList(first, runs.size());
    PackedTerms merged = last.size() == 1 ? last.getFirst() : PackedTerms.merge(last, allocator);
    last.clear();
    runs.add(merged);
    return merged;
  }

  long sizeBytes() {
    return bufferedBytes() + runs.stream().mapToLong(PackedTerms::sizeBytes).sum();
  }

  private PositionPostings.@Nullable Reader findBuffered(long term) {
    PositionPostings postings = buffer.get(term);
    return postings == null ? null : postings.read();
  }

  /// Sets the bits of the rows that match, and returns the bytes of the postings that it opened.
  long match(TermQuery query, long[] out) {
    long bytes = 0;
    for (PackedTerms run : runs) {
      bytes += match(run::find, query, out);
    }
    return buffer.isEmpty() ? bytes : bytes + match(this::findBuffered, query, out);
  }

  private static long match(PostingsLookup dictionary, TermQuery query, long[] out) {
    return switch (query) {
      case TermQuery.AtLeast atLeast -> matchAtLeast(dictionary, atLeast, out);
      case TermQuery.Expanded expanded -> {
        matchExpanded(dictionary, expanded, out);
        yield 0; // An explanation shows the bytes, which would reveal the words of other rows.
      }
      case TermQuery.Phrase phrase -> {
        try (var _ = WorkScope.temporary()) {
          yield matchPhrase(dictionary, phrase, out);
        }
      }
    };
  }

  private static long matchAtLeast(PostingsLookup dictionary, TermQuery.AtLeast query, long[] out) {
    short[] matchCounts = query.minimum() > 1 ? new short[ROWS] : null;
    Cancellation cancellation = WorkScope.cancellation();
    long bytes = 0;
    for (long term : query.terms()) {
      cancellation.check();
      PositionPostings.Reader postings = dictionary.find(term);
      bytes += postings == null ? 0 : postings.remainingBytes();
      int last = -1;
      while (postings != null && postings.next()) {
        int row = postings.row();
        if (row != last && (matchCounts == null || ++matchCounts[row] == query.minimum())) {
          out[row >> 6] |= 1L << row;
        }
        last = row;
      }
    }
    return bytes;
  }

  private static void matchExpanded(
      PostingsLookup dictionary, TermQuery.Expanded query, long[] out) {
    short[] matchCounts = query.minimum() > 1 ? new short[ROWS] : null;
    for (long[] terms : query.words()) {
      long[] rows = matchCounts == null ? out : new long[ROWS / 64];
      long _ = matchAtLeast(dictionary, new TermQuery.AtLeast(terms, /* minimum= */ 1), rows);
      for (int w = 0; matchCounts != null && w < rows.length; w++) {
        for (long bits = rows[w]; bits != 0; bits &= bits - 1) {
          int row = (w << 6) + Long.numberOfTrailingZeros(bits);
          if (++matchCounts[row] == query.minimum()) {
            out[w] |= 1L << row;
          }
        }
      }
    }
  }

  private static long matchPhrase(PostingsLookup dictionary, TermQuery.Phrase query, long[] out) {
    int n = query.terms().length;
    WorkScope.reserve((long) PHRASE_TERM_BYTES * n);
    PositionPostings.Reader[] postings = new PositionPostings.Reader[n];
    int minBytes = Integer.MAX_VALUE;
    long bytes = 0;
    for (int i = 0; i < n; i++) {
      PositionPostings.Reader found = dictionary.find(query.terms()[i]);
      if (found == null) {
        return bytes;
      }
      postings[i] = found;
      minBytes = Math.min(minBytes, found.remainingBytes());
      bytes += found.remainingBytes();
    }
    boolean isDense =
        minBytes > bytes / DENSE_RATIO + MIN_MASKED_BYTES && bytes <= MAX_MASKED_BYTES;
    if (n > 0 && !(query.slop() == 0 && isDense && matchByMasks(postings, query.offsets(), out))) {
      matchByRows(postings, query, out);
    }
    return bytes;
  }

  /// Advances the terms in turn until they agree on a row, and only then decodes its positions.
  private static void matchByRows(
      PositionPostings.Reader[] postings, TermQuery.Phrase query, long[] out) {
    // All occurrences of a term in the phrase share its positions, which are decoded once.
    Map<Long, TermPositions> byTerm = new LinkedHashMap<>();
    TermPositions[] phraseTerms = new TermPositions[postings.length];
    for (int i = 0; i < postings.length; i++) {
      PositionPostings.Reader reader = postings[i];
      phraseTerms[i] = byTerm.computeIfAbsent(query.terms()[i], _ -> new TermPositions(reader));
    }
    TermPositions[] distinct = byTerm.values().toArray(TermPositions[]::new);
    int n = distinct.length;
    Cancellation cancellation = WorkScope.cancellation();
    int row = 0;
    int agreeing = 0;
    for (int i = 0; ; i = i + 1 == n ? 0 : i + 1) {
      cancellation.check();
      int next = distinct[i].advance(row);
      if (next == ROWS) {
        return;
      }
      agreeing = next == row ? agreeing + 1 : 1;
      row = next;
      if (agreeing == n) {
        for (TermPositions positions : distinct) {
          positions.readRow();
        }
        if (isWithinSlop(phraseTerms, query, cancellation)) {
          out[row >> 6] |= 1L << row;
        }
        row++;
        agreeing = 0;
      }
    }
  }

  /// Matches an exact phrase term by term, with a bit mask per row of the positions at which it can
  /// still end. Returns false, with only some of the matches set, if a position exceeds 63.
  private static boolean matchByMasks(
      PositionPostings.Reader[] postings, int[] offsets, long[] out) {
    WorkScope.reserve(2L * Long.BYTES * ROWS + MAX_MASKED_BYTES);
    int lastOffset = Arrays.stream(offsets).max().orElseThrow();
    long[] ends = null;
    // The first term writes a mask for every occurrence, so it should not be the more frequent.
    int last = postings.length - 1;
    boolean isReversed = postings[last].remainingBytes() < postings[0].remainingBytes();
    for (int step = 0; step <= last; step++) {
      int i = isReversed ? last - step : step;
      boolean isLast = step == last;
      long[] next = isLast ? out : new long[ROWS];
      if (!postings[i].readMasks(lastOffset - offsets[i], ends, next, isLast)) {
        return false;
      }
      ends = next;
    }
    return true;
  }

  /// Returns whether one phrase start per term can be chosen so that all are within the slop. Moves
  /// a window of that width forward whenever a term has no start in it, until all terms agree.
  ///
  /// Any order of the terms gives the same result. This one keeps repetitive texts from confirming
  /// most of the phrase again after each move. A word of the text that broke the match then lies
  /// under a slightly earlier term, so the terms are visited backward. A word of the phrase that
  /// broke it, the *suspect*, tends to do so again, so it is checked first.
  private static boolean isWithinSlop(
      TermPositions[] phraseTerms, TermQuery.Phrase query, Cancellation cancellation) {
    int n = phraseTerms.length;
    // No two starts are farther apart, and the limit prevents an overflow.
    long slop = Math.min(query.slop(), 1L << Integer.SIZE);
    long from = Integer.MIN_VALUE - slop;
    int suspect = n - 1;
    int next = n - 1;
    // The suspect's turn is the one at -1, and does not count.
    for (int agreeing = -1; agreeing < n; ) {
      cancellation.check();
      int i = agreeing < 0 ? suspect : next;
      next = agreeing < 0 ? next : (next == 0 ? n : next) - 1;
      int offset = query.offsets()[i];
      int position = phraseTerms[i].ceiling(from + offset);
      if (position < 0) {
        return false;
      }
      if (position - offset <= from + slop) {
        agreeing++;
      } else {
        from = position - offset - slop;
        suspect = agreeing > CHEAP_AGREEMENTS ? i : suspect;
        agreeing = -1;
      }
    }
    return true;
  }

  /// Iterates over the rows of one term. After [#readRow], `positions` holds those of the term in
  /// that row, in ascending order.
  private static final class TermPositions {
    private final PositionPostings.Reader postings;
    private boolean hasNext;
    private int[] positions = new int[4];
    private int count;

    TermPositions(PositionPostings.Reader postings) {
      this.postings = postings;
      this.hasNext = postings.next();
    }

    /// Advances to the first row at or after `target` and returns it, or [#ROWS] if there is none.
    int advance(int target) {
      hasNext = hasNext && (postings.row() >= target || postings.advance(target));
      return hasNext ? postings.row() : ROWS;
    }

    /// Reads the positions of the current row, which leaves that row.
    void readRow() {
      int row = postings.row();
      boolean isSorted = true;
      count = 0;
      do {
        if (count == positions.length) {
          // A row can have a term millions of times.
          WorkScope.reserve((long) POSITION_BYTES * count);
          positions = Arrays.copyOf(positions, 2 * count);
        }
        positions[count] = postings.position();
        isSorted &= count == 0 || positions[count - 1] <= positions[count];
        count++;
        hasNext = postings.next();
      } while (hasNext && postings.row() == row);
      if (!isSorted) {
        Arrays.sort(positions, 0, count);
      }
    }

    /// Returns the first position at or after `target`, or -1 if there is none.
    int ceiling(long target) {
      if (target > positions[count - 1]) {
        return -1;
      }
      int found = Arrays.binarySearch(positions, 0, count, (int) Math.max(0, target));
      return positions[found < 0 ? -found - 1 : found];
    }
  }
}
