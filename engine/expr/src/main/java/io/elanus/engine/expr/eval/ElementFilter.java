package io.elanus.engine.expr.eval;

import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import java.util.List;

/// A test of the elements of a struct. Elements are numbered as they lie in a source: those of the
/// first row, then those of the second.
///
/// Thread-safe: immutable, scratch memory belongs to the call.
public final class ElementFilter {
  private final Predicate test;
  private final int[] slots;
  private final List<FieldSchema> lists;

  /// Field `i` of `test` has its values for all elements in `lists[slots[i]]`.
  ElementFilter(Predicate test, int[] slots, List<FieldSchema> lists) {
    this.test = test;
    this.slots = slots;
    this.lists = List.copyOf(lists);
  }

  int slot() {
    return slots[0];
  }

  int cost() {
    return test.cost();
  }

  /// The elements of a frame's rows; their bits in `passing` are set where a wanted row's element
  /// passes.
  record Found(ElementRows elements, long[] passing) {}

  Found find(Frame frame, long[] wanted) {
    try (var _ = WorkScope.temporary()) {
      ElementRows elements = new ElementRows(frame, slots, test.fields());
      long[] passing = new long[Predicate.words(elements.rows())];
      for (int row = 0; row < frame.rows(); row++) {
        if ((wanted[row >> 6] >>> row & 1) != 0) {
          RowBits.set(passing, elements.start(row), elements.start(row + 1));
        }
      }
      test.narrow(elements, passing);
      return new Found(elements, passing);
    }
  }

  /// Clears the bits of the elements that don't pass, or belong to rows that aren't in `rows`.
  public void narrow(ColumnSource source, long[] rows, long[] elements) {
    Frame frame = new Frame(source, lists);
    long[] wanted = frame.borrow();
    int at = 0;
    for (int from = 0; from < source.rows(); from += Frame.CHUNK_ROWS) {
      frame.moveTo(from, Math.min(Frame.CHUNK_ROWS, source.rows() - from));
      System.arraycopy(rows, from >> 6, wanted, 0, frame.words());
      Found found = find(frame, wanted);
      RowBits.and(elements, at, found.passing, found.elements.rows());
      at += found.elements.rows();
    }
  }
}
