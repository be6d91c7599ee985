package io.elanus.engine.text.fuzzy;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.fuzzy.FuzzyTerm.Match;
import io.elanus.engine.text.token.Token;
import java.lang.foreign.MemorySegment;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;
import java.util.function.Supplier;

/// The distinct terms of the first rows of a column. It includes those of deleted rows, and does
/// not know which rows have a term, so its terms must be looked up in an index and never be shown.
///
/// Most of the work of a fuzzy lookup in a trie is near the root, where every branch is within the
/// edits. A second trie has the reversed terms, so that each lookup can start in a half of the word
/// that has fewer edits; see Mihov and Schulz, "Fast Approximate Search in Large Dictionaries"
/// (2004).
///
/// Thread-safe. Lookups wait while rows are added.
public final class TermDictionary {
  /// Most tokens are a few short words, which a table of this size keeps from walking the trie.
  private static final int RECENT_SLOTS = 1 << 14;

  private static final int MAX_RECENT_CHARS = 16;

  /// The heap size of a term in a set, besides its characters.
  private static final int FOUND_BYTES = 96;

  private final ReadWriteLock lock = new ReentrantReadWriteLock();
  private final TermTrie forward;
  private final TermTrie backward;
  private volatile int rows;
  private volatile long sizeBytes;

  /// Provides one block of memory.
  public interface Memory {
    /// Returns a zeroed block of `bytes`, aligned to 8, that starts with a copy of `previous`. That
    /// is the last result or empty, and may then be freed.
    MemorySegment grow(MemorySegment previous, long bytes);
  }

  /// The rows of a column, which are read in ascending order.
  public interface Rows {
    /// Passes the tokens of a row to `out`.
    void tokenize(int row, Consumer<Token> out);
  }

  /// Creates an empty dictionary.
  public TermDictionary(Supplier<Memory> memory) {
    forward = new TermTrie(memory.get());
    backward = new TermTrie(memory.get());
  }

  /// Returns an empty dictionary whose memory is reserved in the current [WorkScope].
  public static TermDictionary onHeap() {
    return new TermDictionary(() ->
        (previous, bytes) -> {
          WorkScope.reserve(bytes - previous.byteSize());
          return MemorySegment.ofArray(new long[(int) (bytes / Long.BYTES)]).copyFrom(previous);
        });
  }

  /// Returns the number of rows that have been added.
  public int rows() {
    return rows;
  }

  /// Adds those of the first `count` rows that are missing. If the caller is cancelled or out of
  /// memory, the next one continues where it stopped.
  public void addRows(int count, Rows source) {
    WorkScope.lock(lock.writeLock());
    try {
      String[] recent = new String[count - rows < 64 ? 1 : RECENT_SLOTS];
      Consumer<Token> adder = token -> add(token.term(), recent);
      for (int row = rows; row < count; row++) {
        WorkScope.checkCancelled();
        source.tokenize(row, adder);
        rows = row + 1;
      }
    } finally {
      sizeBytes = forward.sizeBytes() + backward.sizeBytes();
      lock.writeLock().unlock();
    }
  }

  private void add(String term, String[] recent) {
    int slot = term.hashCode() & (recent.length - 1);
    if (term.equals(recent[slot]) || term.length() > FuzzyTerm.MAX_COMPLETED_LENGTH) {
      return;
    }
    if (!forward.contains(term)) {
      backward.add(LevenshteinNfa.reverse(term)); // First, so that a failure is made up for.
      forward.add(term);
    }
    if (term.length() <= MAX_RECENT_CHARS) {
      recent[slot] = term;
    }
  }

  /// Passes each term that matches `query` to `out` once. The first is the query's own, whether or
  /// not a row has it.
  public void expand(FuzzyTerm query, BiConsumer<String, Match> out) {
    out.accept(query.term(), Match.EXACT);
    WorkScope.lock(lock.readLock());
    try {
      if (query.isPrefix()) {
        forward.complete(query.term(), term -> out.accept(term, Match.COMPLETION));
      }
      if (query.maxEdits() > 0) {
        correct(query, out);
      }
    } finally {
      lock.readLock().unlock();
    }
  }

  private void correct(FuzzyTerm query, BiConsumer<String, Match> out) {
    Set<String> found = new HashSet<>();
    ObjIntConsumer<String> collector =
        (term, edits) -> {
          if (edits > 0 && !query.isCompletedBy(term) && found.add(term)) {
            WorkScope.reserve(FOUND_BYTES + 2L * query.term().length());
            out.accept(term, edits == 1 ? Match.ONE_EDIT : Match.TWO_EDITS);
          }
        };
    // The first automaton finds the fewest edits of a term, which the second may not.
    forward.intersect(LevenshteinNfa.forward(query), collector);
    backward.intersect(
        LevenshteinNfa.backward(query),
        (term, edits) -> collector.accept(LevenshteinNfa.reverse(term), edits));
    WorkScope.release(found.size() * (FOUND_BYTES + 2L * query.term().length()));
  }

  public long sizeBytes() {
    return sizeBytes;
  }
}
