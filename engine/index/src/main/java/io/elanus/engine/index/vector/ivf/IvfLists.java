package io.elanus.engine.index.vector.ivf;

import io.elanus.base.memory.PagedMemory;
import io.elanus.engine.index.vector.dense.CoarseClustering;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NarrowKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import io.elanus.engine.index.vector.kernel.VectorKernels;
import java.lang.foreign.MemorySegment;
import java.util.function.IntUnaryOperator;

/// The inverted lists of an IVF index, in native or mapped memory.
///
/// | section | content |
/// | --- | --- |
/// | `centroids` | `nlist × dim` float32, normalized for COSINE; bits for BINARY_VECTOR |
/// | `starts` | `nlist + 1` int32; list `i` covers the positions `[starts[i], starts[i + 1])` |
/// | `rowIds` | one int32 per position, ascending within a list |
/// | `vectors` | one vector per position, as in the column; FLOAT_VECTOR is normalized for COSINE |
///
/// The vectors are duplicated so that a list can be read sequentially; gathering them from the
/// column took twice as long. List scans do not touch the column, so only one copy becomes resident
/// in a mapped segment.
///
/// Immutable.
final class IvfLists implements CoarseClustering {
  final int nlist;
  final MemorySegment centroids;
  final MemorySegment starts;
  final MemorySegment rowIds;
  final PagedMemory vectors;
  private final RowMatrix centroidMatrix;
  private final RowMatrix listVectors;
  private final VectorRows rows;
  private final boolean isL2;
  private final long startsAddress;
  private final long rowIdsAddress;

  /// Creates the lists from the first three sections, in the order of the table above, and
  /// `vectors`.
  IvfLists(VectorRows rows, int nlist, MemorySegment[] sections, PagedMemory vectors) {
    this.rows = rows;
    this.nlist = nlist;
    centroids = sections[0];
    starts = sections[1];
    rowIds = sections[2];
    this.vectors = vectors;
    isL2 = rows.isL2();
    centroidMatrix =
        new RowMatrix(NativeMemory.addressOf(centroids), rows.queryBytes(), rows.dim(), nlist);
    long stride = rows.strideBytes();
    listVectors =
        new RowMatrix(
            NativeMemory.addressOf(vectors.unverified()), stride, rows.dim(), rows.count());
    startsAddress = NativeMemory.addressOf(starts);
    rowIdsAddress = NativeMemory.addressOf(rowIds);
  }

  @Override
  public int listCount() {
    return nlist;
  }

  @Override
  public long centroidAddress(int list) {
    return centroidMatrix.addressOf(list);
  }

  @Override
  public int start(int list) {
    return NativeMemory.indexAt(startsAddress + 4L * list, rows.count() + 1);
  }

  @Override
  public int rowIdAt(int position) {
    return NativeMemory.indexAt(rowIdsAddress + 4L * position, rows.count());
  }

  long sizeBytes() {
    return centroids.byteSize()
        + starts.byteSize()
        + rowIds.byteSize()
        + vectors.unverified().byteSize();
  }

  /// Computes the similarity between the query and each centroid.
  void scoreCentroids(long query, float[] out) {
    if (rows.isBinary()) {
      rows.scoreNonFloat32(query, new NarrowKernels.Rows(centroidMatrix, null, 0, nlist), out);
    } else if (isL2) {
      VectorKernels.BEST.squaredL2Block(query, centroidMatrix, 0, nlist, out);
      for (int i = 0; i < nlist; i++) {
        out[i] = -out[i];
      }
    } else {
      VectorKernels.BEST.dotBlock(query, centroidMatrix, 0, nlist, out);
    }
  }

  /// Reads the vectors at the positions `[from(i), to(i))` for all `i < count` in one batch.
  void load(int count, IntUnaryOperator from, IntUnaryOperator to) {
    long stride = listVectors.strideBytes();
    vectors.loadRanges(count, i -> stride * from.applyAsInt(i), i -> stride * to.applyAsInt(i));
  }

  /// Computes the similarities (see [VectorRows]) at the positions `[from, from + count)`.
  void scoreRange(long query, float factor, int from, int count, float[] out) {
    vectors.verify(from * listVectors.strideBytes(), count * listVectors.strideBytes());
    if (!rows.isFloat32()) {
      scoreNonFloat32(query, factor, new NarrowKernels.Rows(listVectors, null, from, count), out);
      return;
    }
    if (isL2) {
      VectorKernels.BEST.squaredL2Block(query, listVectors, from, count, out);
    } else {
      VectorKernels.BEST.dotBlock(query, listVectors, from, count, out);
    }
    scale(factor, count, out);
  }

  /// Computes the similarities at the first `count` entries of `positions`.
  void scorePositions(long query, float factor, int[] positions, int count, float[] out) {
    vectors.loadRows(positions, count, listVectors.strideBytes());
    if (!rows.isFloat32()) {
      scoreNonFloat32(query, factor, new NarrowKernels.Rows(listVectors, positions, 0, count), out);
      return;
    }
    if (isL2) {
      VectorKernels.BEST.squaredL2Gather(query, listVectors, positions, count, out);
    } else {
      VectorKernels.BEST.dotGather(query, listVectors, positions, count, out);
    }
    scale(factor, count, out);
  }

  /// Applies the norms here, because only float32 vectors are stored normalized.
  private void scoreNonFloat32(
      long query, float factor, NarrowKernels.Rows positions, float[] out) {
    rows.scoreNonFloat32(query, positions, out);
    if (rows.norms() != null) {
      for (int i = 0; i < positions.count(); i++) {
        out[i] *= factor * rows.rowFactor(rowIdAt(positions.indexOf(i)));
      }
    }
  }

  /// Converts kernel results to similarities: negates L2 distances, and otherwise applies `factor`,
  /// the query's inverse norm for COSINE or 1.
  private void scale(float factor, int count, float[] out) {
    float multiplier = isL2 ? -1 : factor;
    for (int i = 0; i < count; i++) {
      out[i] *= multiplier;
    }
  }
}
