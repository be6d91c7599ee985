package io.elanus.engine.index.vector;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;

/// Turns the rows of a sparse column into postings: counts each term, then writes each entry to its
/// place.
///
/// Confined to the caller.
final class SparseBuilder {
  private final SparseRows rows;
  private final boolean hasLengths;
  private final Workspace workspace;
  private final TermTable terms;

  private SparseBuilder(SparseRows rows, boolean hasLengths, Workspace workspace, TermTable terms) {
    this.rows = rows;
    this.hasLengths = hasLengths;
    this.workspace = workspace;
    this.terms = terms;
  }

  static SparsePostings build(SparseRows rows, MetricType metric, Workspace workspace) {
    try (Workspace temporary = workspace.phase()) {
      return new SparseBuilder(rows, metric == MetricType.BM25, workspace, new TermTable(temporary))
          .build(temporary);
    } finally {
      rows.keepAlive();
    }
  }

  private SparsePostings build(Workspace temporary) {
    long first = rows.entries(0);
    int postings = (int) ((rows.entries(rows.count()) - first) / SparseRows.ENTRY_BYTES);
    for (long i = 0; i < postings; i++) {
      workspace.check();
      terms.add(NativeMemory.intAt(first + SparseRows.ENTRY_BYTES * i));
    }
    int size = terms.size();
    IntArray order =
        IntArray.sortedIndexes(
            temporary, size, (a, b) -> Integer.compareUnsigned(terms.term(a), terms.term(b)));
    IntArray sorted = IntArray.allocate(workspace, size);
    IntArray starts = IntArray.allocate(workspace, size + 1);
    IntArray guideStarts = IntArray.allocate(workspace, size + 1);
    IntArray next = IntArray.allocate(temporary, size);
    for (int i = 0; i < size; i++) {
      workspace.check();
      int id = order.get(i);
      sorted.set(i, terms.term(id));
      next.set(id, starts.get(i));
      starts.set(i + 1, starts.get(i) + terms.count(id));
      guideStarts.set(i + 1, Math.addExact(guideStarts.get(i), guideBytes(terms.count(id)) / 4));
    }
    MemorySegment[] parts = {
      sorted.memory(),
      starts.memory(),
      workspace.allocate(4L * postings),
      workspace.allocate(4L * postings),
      guideStarts.memory(),
      workspace.allocate(4L * guideStarts.get(size)),
      workspace.allocate(hasLengths ? 4L * rows.count() : 0)
    };
    fill(parts, next);
    SparsePostings filled = new SparsePostings(parts);
    for (int i = 0; i < size; i++) {
      workspace.check();
      fillGuide(filled, i);
    }
    return filled;
  }

  private int guideBytes(int postings) {
    return SparsePostings.BOUND_BYTES
        + SparsePostings.CELL_BYTES * SparsePostings.cells(postings, rows.count())
        + Long.BYTES * SparsePostings.words(postings, rows.count());
  }

  private void fillGuide(SparsePostings filled, int term) {
    int first = filled.start(term);
    int end = filled.start(term + 1);
    int cells = SparsePostings.cells(end - first, rows.count());
    int shift = cells == 0 ? 0 : SparsePostings.shift(end - first, rows.count());
    boolean hasBits = SparsePostings.words(end - first, rows.count()) > 0;
    long guide = filled.guide(term);
    long firstCell = guide + SparsePostings.BOUND_BYTES;
    long bits = firstCell + (long) SparsePostings.CELL_BYTES * cells;
    int begun = 0;
    for (int posting = first; posting < end; posting++) {
      int row = filled.rowAt(posting);
      float value = filled.valueAt(posting);
      float length = filled.lengthOf(row);
      raise(guide, value, length);
      if (cells > 0) {
        while (begun <= row >> shift) {
          NativeMemory.putInt(firstCell + (long) SparsePostings.CELL_BYTES * begun++, posting);
        }
        raise(firstCell + (long) SparsePostings.CELL_BYTES * (begun - 1) + 4, value, length);
      }
      if (hasBits) {
        long word = bits + 8L * (row >> 6);
        NativeMemory.putLong(word, NativeMemory.longAt(word) | 1L << row);
      }
    }
    while (begun < cells) {
      NativeMemory.putInt(firstCell + (long) SparsePostings.CELL_BYTES * begun++, end);
    }
  }

  private void fill(MemorySegment[] parts, IntArray next) {
    for (int row = 0; row < rows.count(); row++) {
      if (hasLengths) {
        NativeMemory.putFloat(parts[6].address() + 4L * row, rows.length(row));
      }
      long end = rows.entries(row + 1);
      for (long at = rows.entries(row); at < end; at += SparseRows.ENTRY_BYTES) {
        workspace.check();
        int posting = next.getAndIncrement(terms.idOf(NativeMemory.intAt(at)));
        float value = NativeMemory.floatAt(at + 4);
        NativeMemory.putInt(parts[2].address() + 4L * posting, row);
        NativeMemory.putFloat(parts[3].address() + 4L * posting, value);
      }
    }
  }

  /// Makes a bound hold for one more entry. Values are never negative and every row with an entry
  /// has some length, so zeros mean that the bound is new.
  private static void raise(long bound, float value, float length) {
    float least = NativeMemory.floatAt(bound + 4);
    NativeMemory.putFloat(bound, Math.max(NativeMemory.floatAt(bound), value));
    NativeMemory.putFloat(bound + 4, least == 0 ? length : Math.min(least, length));
  }
}
