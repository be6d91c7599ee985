package io.elanus.engine.expr.eval;

import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.source.ChunkCursor;
import io.elanus.engine.expr.source.ColumnSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/// A compiled predicate on the elements of a struct array. Elements are numbered consecutively
/// across the rows of a source.
///
/// Immutable.
public final class ElementFilter {
  private final CompiledFilter predicate;
  private final int[] slots;
  private final List<FieldSchema> arrayFields;

  /// Creates a filter in which field `i` of `predicate` reads `arrayFields.get(slots[i])`.
  ElementFilter(CompiledFilter predicate, int[] slots, List<FieldSchema> arrayFields) {
    this.predicate = predicate;
    this.slots = slots;
    this.arrayFields = List.copyOf(arrayFields);
  }

  /// Returns the [ChunkCursor] slot of one member's array. Any member will do, because all have the
  /// same nulls.
  int slot() {
    return slots[0];
  }

  int cost() {
    return predicate.cost();
  }

  /// The elements of a chunk. `passing` has a bit set for each matching element of a selected row.
  record ChunkMatches(ElementRows elements, long[] passing) {}

  ChunkMatches evaluate(ChunkCursor chunk, long[] rowMask) {
    try (var _ = WorkScope.temporary()) {
      ElementRows elements = new ElementRows(chunk, slots, predicate.fields());
      long[] passing = new long[CompiledFilter.words(elements.rows())];
      for (int row = 0; row < chunk.rows(); row++) {
        if ((rowMask[row >> 6] >>> row & 1) != 0) {
          BitRanges.set(passing, elements.start(row), elements.start(row + 1));
        }
      }
      predicate.retainMatching(elements, passing);
      return new ChunkMatches(elements, passing);
    }
  }

  /// Returns the ARRAY fields that the predicate reads.
  public List<FieldSchema> fields() {
    return arrayFields;
  }

  /// Returns, for each row of `source`, the ascending offsets of its matching elements.
  public List<int[]> matchingOffsets(ColumnSource source) {
    List<int[]> offsets = new ArrayList<>(source.rows());
    ChunkCursor chunk = new ChunkCursor(source, arrayFields);
    long[] allRows = chunk.borrowBitSet();
    Arrays.fill(allRows, -1L);
    for (int from = 0; from < source.rows(); from += ChunkCursor.CHUNK_ROWS) {
      chunk.moveTo(from, Math.min(ChunkCursor.CHUNK_ROWS, source.rows() - from));
      ChunkMatches matches = evaluate(chunk, allRows);
      // An int per element, and an array header and a reference per row.
      WorkScope.reserve(4L * matches.elements.rows() + 24L * chunk.rows());
      for (int row = 0; row < chunk.rows(); row++) {
        int start = matches.elements.start(row);
        offsets.add(
            IntStream.range(start, matches.elements.start(row + 1))
                .filter(element -> (matches.passing[element >> 6] >>> element & 1) != 0)
                .map(element -> element - start)
                .toArray());
      }
    }
    return offsets;
  }

  /// Clears the bits of elements that do not match or whose row is not selected.
  ///
  /// @param rows the selected rows, one bit per row of `source`
  /// @param elements one bit per element of `source`, modified in place
  public void retainMatching(ColumnSource source, long[] rows, long[] elements) {
    ChunkCursor chunk = new ChunkCursor(source, arrayFields);
    long[] rowMask = chunk.borrowBitSet();
    int offset = 0;
    for (int from = 0; from < source.rows(); from += ChunkCursor.CHUNK_ROWS) {
      chunk.moveTo(from, Math.min(ChunkCursor.CHUNK_ROWS, source.rows() - from));
      System.arraycopy(rows, from >> 6, rowMask, 0, chunk.words());
      ChunkMatches matches = evaluate(chunk, rowMask);
      BitRanges.and(elements, offset, matches.passing, matches.elements.rows());
      offset += matches.elements.rows();
    }
  }
}
