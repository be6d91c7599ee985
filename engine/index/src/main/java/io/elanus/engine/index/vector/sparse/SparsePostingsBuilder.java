package io.elanus.engine.index.vector.sparse;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/// Inverts a sparse column in two passes: the first counts the postings of each term, and the
/// second writes them to their final offsets.
///
/// Not thread-safe.
final class SparsePostingsBuilder {
  private final SparseRows rows;
  private final boolean hasLengths;
  private final Workspace workspace;
  private final TermIdTable terms;

  private SparsePostingsBuilder(
      SparseRows rows, boolean hasLengths, Workspace workspace, TermIdTable terms) {
    this.rows = rows;
    this.hasLengths = hasLengths;
    this.workspace = workspace;
    this.terms = terms;
  }

  static SparsePostings build(SparseRows rows, MetricType metric, Workspace workspace) {
    try (Workspace temporary = workspace.phase()) {
      return new SparsePostingsBuilder(
              rows, metric == MetricType.BM25, workspace, new TermIdTable(temporary))
          .build(temporary);
    } finally {
      rows.keepAlive();
    }
  }

  private SparsePostings build(Workspace temporary) {
    long first = rows.allEntriesAddress();
    int postings = rows.entryCount();
    for (long i = 0; i < postings; i++) {
      workspace.checkCancelled();
      terms.add(NativeMemory.intAt(first + SparseRows.ENTRY_BYTES * i));
    }
    int size = terms.size();
    IntArray order =
        IntArray.sortedIndexes(
            temporary, size, (a, b) -> Integer.compareUnsigned(terms.term(a), terms.term(b)));
    IntArray sorted = IntArray.allocate(workspace, size);
    IntArray starts = IntArray.allocate(workspace, size + 1);
    IntArray skipStarts = IntArray.allocate(workspace, size + 1);
    IntArray next = IntArray.allocate(temporary, size);
    for (int i = 0; i < size; i++) {
      workspace.checkCancelled();
      int id = order.get(i);
      sorted.set(i, terms.term(id));
      next.set(id, starts.get(i));
      starts.set(i + 1, starts.get(i) + terms.count(id));
      skipStarts.set(i + 1, Math.addExact(skipStarts.get(i), skipDataBytes(terms.count(id)) / 4));
    }
    // In the order of SparsePostings: terms, starts, rows, values, skipStarts, skipData, lengths.
    MemorySegment[] sections = {
      sorted.memory(),
      starts.memory(),
      workspace.allocate(4L * postings),
      workspace.allocate(4L * postings),
      skipStarts.memory(),
      workspace.allocate(4L * skipStarts.get(size)),
      workspace.allocate(hasLengths ? 4L * rows.count() : 0)
    };
    writePostings(sections, next);
    SparsePostings filled =
        new SparsePostings(
            Arrays.stream(sections).map(PagedMemory::of).toArray(PagedMemory[]::new), rows.count());
    for (int i = 0; i < size; i++) {
      workspace.checkCancelled();
      writeSkipData(filled, i);
    }
    return filled;
  }

  private int skipDataBytes(int postings) {
    return SparsePostings.BOUND_BYTES
        + SparsePostings.BLOCK_BYTES * SparsePostings.blockCount(postings, rows.count())
        + Long.BYTES * SparsePostings.bitmapWords(postings, rows.count());
  }

  /// Writes a term's overall bound, block entries and bitmap; see [SparsePostings]. A block entry
  /// is its first posting as int32, then a bound: the maximum value and minimum length as float32.
  private void writeSkipData(SparsePostings filled, int term) {
    int first = filled.start(term);
    int end = filled.start(term + 1);
    int blocks = SparsePostings.blockCount(end - first, rows.count());
    int shift = blocks == 0 ? 0 : SparsePostings.blockShift(end - first, rows.count());
    boolean hasBits = SparsePostings.bitmapWords(end - first, rows.count()) > 0;
    long skipData = filled.skipDataAddress(term);
    long firstBlock = skipData + SparsePostings.BOUND_BYTES;
    long bits = firstBlock + (long) SparsePostings.BLOCK_BYTES * blocks;
    int startedBlocks = 0;
    for (int posting = first; posting < end; posting++) {
      int row = filled.rowAt(posting);
      float value = filled.valueAt(posting);
      float length = filled.lengthOf(row);
      widenBound(skipData, value, length);
      if (blocks > 0) {
        while (startedBlocks <= row >> shift) {
          NativeMemory.putInt(
              firstBlock + (long) SparsePostings.BLOCK_BYTES * startedBlocks++, posting);
        }
        widenBound(
            firstBlock + (long) SparsePostings.BLOCK_BYTES * (startedBlocks - 1) + 4,
            value,
            length);
      }
      if (hasBits) {
        long word = bits + 8L * (row >> 6);
        NativeMemory.putLong(word, NativeMemory.longAt(word) | 1L << row);
      }
    }
    while (startedBlocks < blocks) {
      NativeMemory.putInt(firstBlock + (long) SparsePostings.BLOCK_BYTES * startedBlocks++, end);
    }
  }

  /// Fills the rows (section 2), values (3) and document lengths (6). `next` holds the next free
  /// posting of each term id.
  private void writePostings(MemorySegment[] sections, IntArray next) {
    IntArray postingRows = new IntArray(sections[2]);
    IntArray valueBits = new IntArray(sections[3]);
    IntArray lengthBits = new IntArray(sections[6]);
    for (int row = 0; row < rows.count(); row++) {
      if (hasLengths) {
        lengthBits.set(row, Float.floatToRawIntBits(rows.length(row)));
      }
      long end = rows.endAddress(row);
      for (long address = rows.entriesAddress(row);
          address < end;
          address += SparseRows.ENTRY_BYTES) {
        workspace.checkCancelled();
        int posting = next.getAndIncrement(terms.idOf(NativeMemory.intAt(address)));
        postingRows.set(posting, row);
        valueBits.set(posting, NativeMemory.intAt(address + 4));
      }
    }
  }

  /// Extends the bound at an address to cover another posting. Values are never negative, and a row
  /// that can score has a positive length, so zero means that the bound is unset.
  private static void widenBound(long bound, float value, float length) {
    float min = NativeMemory.floatAt(bound + 4);
    NativeMemory.putFloat(bound, Math.max(NativeMemory.floatAt(bound), value));
    NativeMemory.putFloat(bound + 4, min == 0 ? length : Math.min(min, length));
  }
}
