package io.elanus.engine.segment;

import io.elanus.engine.expr.eval.ElementFilter;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.ListOffsets;
import io.elanus.engine.index.vector.rabitq.ScanIndex;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Runs element-level searches, in which each vector of an embedding list is a separate hit. Hit
/// ids are vector ordinals, which are consecutive across the rows of the segment.
///
/// Immutable.
public final class ElementSearcher implements HitIdMapping {
  private final List<Chunk> chunks;

  /// The hit id of each chunk's first vector, followed by the total number of vectors.
  private final int[] firstElements;

  /// The embedding lists of consecutive rows.
  ///
  /// @param source the chunk's columns, for the element filter
  /// @param firstRow the segment row number of the first row; a multiple of 64
  public record Chunk(ListOffsets offsets, ColumnSource source, int firstRow) {}

  /// Creates a searcher over chunks in row order.
  public ElementSearcher(List<Chunk> chunks) {
    this.chunks = chunks;
    this.firstElements = new int[chunks.size() + 1];
    for (int i = 0; i < chunks.size(); i++) {
      firstElements[i + 1] = firstElements[i] + chunks.get(i).offsets.count();
    }
  }

  private int chunkOf(int hit) {
    int chunk = 0;
    while (firstElements[chunk + 1] <= hit) {
      chunk++;
    }
    return chunk;
  }

  @Override
  public boolean areElements() {
    return true;
  }

  @Override
  public int rowOf(int hit) {
    int chunk = chunkOf(hit);
    return chunks.get(chunk).firstRow + chunks.get(chunk).offsets.rowOf(hit - firstElements[chunk]);
  }

  @Override
  public int elementOf(int hit) {
    int chunk = chunkOf(hit);
    ListOffsets offsets = chunks.get(chunk).offsets;
    int element = hit - firstElements[chunk];
    return element - offsets.start(offsets.rowOf(element));
  }

  /// Offers the best elements that pass the element filter of `spec`.
  ///
  /// @param rows the accepted rows of the segment, or null for all
  /// @param indexOf supplies the index over all vectors of a chunk
  /// @param outs one collector per query, which the caller resets and finishes
  public void search(
      SearchSpec spec,
      @Nullable RowSet rows,
      int fromQuery,
      int toQuery,
      Function<Chunk, VectorIndex> indexOf,
      TopK[] outs) {
    TopK[] found = new TopK[outs.length];
    for (int q = fromQuery; q < toQuery; q++) {
      found[q] = new TopK();
    }
    for (int i = 0; i < chunks.size(); i++) {
      RowSet elements = acceptedElements(chunks.get(i), rows, spec.elementFilter());
      if (elements.cardinality() == 0) {
        continue;
      }
      VectorIndex index = indexOf.apply(chunks.get(i));
      spec.searcher(index)
          .searchAll(
              spec.queries(),
              fromQuery,
              toQuery,
              spec.k(),
              spec.paramsFor(index instanceof ScanIndex ? IndexType.FLAT : index.type()),
              elements.isFull() ? null : elements,
              found);
      for (int q = fromQuery; q < toQuery; q++) {
        offer(found[q], firstElements[i], outs[q]);
      }
    }
  }

  /// Copies a chunk's hits, and those tied with its last hit, to `out`, adding `first` to their
  /// ids.
  private static void offer(TopK found, int first, TopK out) {
    for (int i = 0; i < found.size(); i++) {
      out.offer(first + found.rowAt(i), found.scoreAt(i));
    }
    for (int element : found.tied()) {
      out.offer(first + element, found.scoreAt(found.size() - 1));
    }
  }

  /// Returns the chunk-relative ordinals of the vectors that belong to `rows` and pass `filter`.
  private RowSet acceptedElements(
      Chunk chunk, @Nullable RowSet rows, @Nullable ElementFilter filter) {
    ListOffsets offsets = chunk.offsets;
    if (filter == null) {
      return rows == null ? RowSet.all(offsets.count()) : offsets.vectorsOf(rows, chunk.firstRow);
    }
    int count = offsets.lists().rows();
    int first = chunk.firstRow >> 6;
    long[] acceptedRows =
        rows == null
            ? RowSet.all(count).words()
            : Arrays.copyOfRange(rows.words(), first, first + ((count + 63) >> 6));
    long[] elements = RowSet.all(offsets.count()).words();
    filter.retainMatching(chunk.source, acceptedRows, elements);
    return RowSet.of(elements, offsets.count());
  }
}
