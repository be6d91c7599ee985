package io.elanus.engine.index.vector.ivf;

import io.elanus.engine.index.vector.dense.CoarseClustering;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NarrowKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import io.elanus.engine.index.vector.kernel.VectorKernels;
import java.lang.foreign.MemorySegment;

/// Rows grouped by their nearest centroid, in native or mapped memory.
///
/// | part | content |
/// | --- | --- |
/// | `centroids` | `nlist × dim` float32, of unit length for COSINE; bits for BINARY_VECTOR |
/// | `starts` | `nlist + 1` int32: list `i` is `rowIds[starts[i] .. starts[i + 1])` |
/// | `rowIds` | `rows` int32, ascending within a list |
/// | `vectors` | the row at each position of `rowIds`, as in the column; FLOAT_VECTOR for COSINE: of unit length |
///
/// The vectors are stored once more because a list has to be read in one stream: gathering its rows
/// from the column, which keeps them in insertion order, took twice the time. Scans of the lists
/// leave the column's memory untouched, so of a mapped segment only one copy becomes resident.
///
/// Immutable.
final class IvfLists implements CoarseClustering {
  /// The engine whose contract is followed asks for as many rows a list at least.
  private static final int MIN_ROWS_PER_LIST = 39;

  final int nlist;
  final MemorySegment centroids;
  final MemorySegment starts;
  final MemorySegment rowIds;
  final MemorySegment vectors;
  private final RowMatrix centroidMatrix;
  private final RowMatrix listVectors;
  private final VectorRows rows;
  private final boolean isL2;
  private final long startsAddress;
  private final long rowIdsAddress;

  /// `sections` are the four parts in the order of the table.
  IvfLists(VectorRows rows, int nlist, MemorySegment[] sections) {
    this.rows = rows;
    this.nlist = nlist;
    centroids = sections[0];
    starts = sections[1];
    rowIds = sections[2];
    vectors = sections[3];
    isL2 = rows.isL2();
    centroidMatrix = new RowMatrix(centroids.address(), rows.queryBytes(), rows.dim(), nlist);
    long stride = rows.matrix().strideBytes();
    listVectors = new RowMatrix(vectors.address(), stride, rows.dim(), rows.count());
    startsAddress = starts.address();
    rowIdsAddress = rowIds.address();
  }

  /// Lists really made when a user asks for `nlist` over so few rows.
  static int effectiveNlist(int nlist, int rows) {
    return Math.clamp(rows / MIN_ROWS_PER_LIST, 1, nlist);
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
    return NativeMemory.intAt(startsAddress + 4L * list);
  }

  @Override
  public int rowIdAt(int position) {
    return NativeMemory.intAt(rowIdsAddress + 4L * position);
  }

  long sizeBytes() {
    return centroids.byteSize() + starts.byteSize() + rowIds.byteSize() + vectors.byteSize();
  }

  /// How near each centroid is to the query, larger is nearer, for the order of probing.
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

  /// Similarities (see [VectorRows]) of the positions `from .. from + count`.
  void scoreRange(long query, float factor, int from, int count, float[] out) {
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

  /// Similarities of the positions `positions[0 .. count)`.
  void scorePositions(long query, float factor, int[] positions, int count, float[] out) {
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

  /// Numbers that are not float32 can't be stored at unit length: norms are counted here.
  private void scoreNonFloat32(
      long query, float factor, NarrowKernels.Rows positions, float[] out) {
    rows.scoreNonFloat32(query, positions, out);
    if (rows.norms() != null) {
      for (int i = 0; i < positions.count(); i++) {
        out[i] *= factor * rows.rowFactor(rowIdAt(positions.indexOf(i)));
      }
    }
  }

  private void scale(float factor, int count, float[] out) {
    float multiplier = isL2 ? -1 : factor;
    for (int i = 0; i < count; i++) {
      out[i] *= multiplier;
    }
  }
}
