package io.elanus.engine.segment;

import io.elanus.engine.expr.eval.ColumnSource;
import io.elanus.engine.expr.eval.ElementFilter;
import io.elanus.engine.index.vector.ListOffsets;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The vectors in the lists of a segment's rows, each a hit of its own. They are numbered through
/// the segment: the list of the first row, then that of the second.
///
/// Thread-safe: immutable.
final class ListElements implements HitIdMapping {
  private final List<Part> parts;
  private final int[] firstElements;

  /// Lists of rows that lie together, from row `firstRow` on of the segment, a multiple of 64.
  record Part(ListOffsets places, ColumnSource source, int firstRow) {}

  ListElements(List<Part> parts) {
    this.parts = parts;
    this.firstElements = new int[parts.size() + 1];
    for (int i = 0; i < parts.size(); i++) {
      firstElements[i + 1] = firstElements[i] + parts.get(i).places.count();
    }
  }

  private int partOf(int hit) {
    int part = 0;
    while (firstElements[part + 1] <= hit) {
      part++;
    }
    return part;
  }

  @Override
  public boolean areElements() {
    return true;
  }

  @Override
  public int rowOf(int hit) {
    int part = partOf(hit);
    return parts.get(part).firstRow + parts.get(part).places.rowOf(hit - firstElements[part]);
  }

  @Override
  public int elementOf(int hit) {
    int part = partOf(hit);
    ListOffsets places = parts.get(part).places;
    int element = hit - firstElements[part];
    return element - places.start(places.rowOf(element));
  }

  /// Offers the best elements of the selected rows, of those that pass the search's filter of
  /// elements. `indexOf` has the index over all vectors of a part.
  void search(
      SearchSpec spec,
      @Nullable RowSet rows,
      int fromQuery,
      int toQuery,
      Function<Part, VectorIndex> indexOf,
      TopK[] outs) {
    TopK[] found = new TopK[outs.length];
    for (int q = fromQuery; q < toQuery; q++) {
      found[q] = new TopK();
    }
    for (int i = 0; i < parts.size(); i++) {
      RowSet elements = elements(parts.get(i), rows, spec.elementFilter());
      if (elements.cardinality() == 0) {
        continue;
      }
      VectorIndex index = indexOf.apply(parts.get(i));
      spec.searcher(index)
          .searchAll(
              spec.queries(),
              fromQuery,
              toQuery,
              spec.k(),
              spec.paramsFor(index.type()),
              elements.isFull() ? null : elements,
              found);
      for (int q = fromQuery; q < toQuery; q++) {
        offer(found[q], firstElements[i], outs[q]);
      }
    }
  }

  private static void offer(TopK found, int first, TopK out) {
    for (int i = 0; i < found.size(); i++) {
      out.offer(first + found.rowAt(i), found.scoreAt(i));
    }
    for (int element : found.tied()) {
      out.offer(first + element, found.scoreAt(found.size() - 1));
    }
  }

  private RowSet elements(Part part, @Nullable RowSet rows, @Nullable ElementFilter filter) {
    ListOffsets places = part.places;
    if (filter == null) {
      return rows == null ? RowSet.all(places.count()) : places.vectorsOf(rows, part.firstRow);
    }
    int count = places.lists().rows();
    int first = part.firstRow >> 6;
    long[] chosen =
        rows == null
            ? RowSet.all(count).words()
            : Arrays.copyOfRange(rows.words(), first, first + ((count + 63) >> 6));
    long[] elements = RowSet.all(places.count()).words();
    filter.narrow(part.source, chosen, elements);
    return RowSet.of(elements, places.count());
  }
}
