package io.elanus.engine.text.terms;

import static io.elanus.base.bytes.LittleEndian.INT;
import static io.elanus.base.bytes.LittleEndian.LONG;

import io.elanus.base.memory.PagedMemory;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SegmentAllocator;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import org.jspecify.annotations.Nullable;

/// The term dictionary and postings of one block of rows, in their stored form. All numbers are
/// little-endian.
///
/// @param terms the int64 term hashes in ascending order
/// @param starts int32 offsets; the postings of term `i` are the bytes from `starts[i]` to
///   `starts[i + 1]`
/// @param postings the concatenated postings, encoded by [PositionPostings]
public record PackedTerms(MemorySegment terms, MemorySegment starts, PagedMemory postings) {
  /// The analysis version. Stored postings of another version are ignored and the values are
  /// analyzed again. Increment it whenever an analyzer's output changes.
  public static final int VERSION = 1;

  /// Hashes are evenly distributed, so an interpolation search misses the CPU's caches less often
  /// than a binary search, which takes over after this many probes.
  private static final int INTERPOLATED_PROBES = 8;

  /// Returns the number of terms.
  public int count() {
    return (int) (terms.byteSize() / Long.BYTES);
  }

  long sizeBytes() {
    return terms.byteSize() + starts.byteSize() + postings.unverified().byteSize();
  }

  private PositionPostings.Reader read(int index) {
    int from = starts.getAtIndex(INT, index);
    int to = starts.getAtIndex(INT, index + 1L);
    postings.load(from, to - from);
    return new PositionPostings.Reader(postings.unverified(), from, to);
  }

  /// Returns the postings of a term hash, or null if the block does not contain it.
  PositionPostings.@Nullable Reader find(long term) {
    int low = 0;
    int high = count() - 1;
    long guess = count() / 2 + Math.multiplyHigh(term, count());
    for (int probes = 0; low <= high; probes++) {
      int middle = probes < INTERPOLATED_PROBES ? Math.clamp(guess, low, high) : (low + high) >>> 1;
      long found = terms.getAtIndex(LONG, middle);
      if (found == term) {
        return read(middle);
      } else if (found < term) {
        low = middle + 1;
      } else {
        high = middle - 1;
      }
      guess = middle + Math.multiplyHigh((term >> 1) - (found >> 1), 2L * count());
    }
    return null;
  }

  /// Merges *runs*: partial postings of one block that cover ascending row ranges. A row may
  /// continue or start again in the next run.
  static PackedTerms merge(List<PackedTerms> runs, SegmentAllocator allocator) {
    record Head(long term, int run, int index) {}
    Builder out =
        new Builder(
            runs.stream().mapToLong(PackedTerms::count).sum(),
            // If a row starts again, a term's first position can take more bytes as a difference.
            runs.stream()
                .mapToLong(run -> run.postings.unverified().byteSize() + 4L * run.count())
                .sum(),
            allocator);
    PriorityQueue<Head> heads =
        new PriorityQueue<>(Comparator.comparingLong(Head::term).thenComparingInt(Head::run));
    for (int i = 0; i < runs.size(); i++) {
      heads.add(new Head(runs.get(i).terms.get(LONG, 0), i, 0));
    }
    PositionPostings merged = new PositionPostings();
    for (Head head = heads.poll(); head != null; head = heads.poll()) {
      PackedTerms run = runs.get(head.run);
      PositionPostings.Reader reader = run.read(head.index);
      while (reader.next()) {
        merged.add(reader.row(), reader.position());
      }
      out.drain(merged);
      int next = head.index + 1;
      if (next < run.count()) {
        heads.add(new Head(run.terms.getAtIndex(LONG, next), head.run, next));
      }
      if (heads.isEmpty() || heads.element().term != head.term) {
        out.endTerm(head.term);
        merged = new PositionPostings();
      }
    }
    return out.build();
  }

  /// Builds a run. For each term in ascending order, call [#drain] and then [#endTerm].
  static final class Builder {
    private final PackedTerms buffers;
    private int count;
    private int postingBytes;

    Builder(long maxTerms, long maxPostingBytes, SegmentAllocator allocator) {
      buffers =
          new PackedTerms(
              allocator.allocate(LONG, maxTerms),
              allocator.allocate(INT, maxTerms + 1),
              PagedMemory.of(allocator.allocate(maxPostingBytes)));
    }

    void drain(PositionPostings source) {
      postingBytes += source.drainTo(buffers.postings.unverified(), postingBytes);
    }

    void endTerm(long term) {
      buffers.terms.setAtIndex(LONG, count++, term);
      buffers.starts.setAtIndex(INT, count, postingBytes);
    }

    PackedTerms build() {
      return new PackedTerms(
          buffers.terms.asSlice(0, 8L * count),
          buffers.starts.asSlice(0, 4L * (count + 1)),
          buffers.postings.slice(0, postingBytes));
    }
  }
}
