package io.elanus.engine.index.vector.dense;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.VectorMetrics;
import io.elanus.engine.index.vector.kernel.BitKernels;
import io.elanus.engine.index.vector.kernel.NarrowKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import io.elanus.engine.index.vector.kernel.VectorKernels;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/// The rows of a dense vector column as the kernels want them, scored so that larger is better: the
/// inner product, the cosine, or a *negated* distance.
///
/// Rows stay as they are stored. A *query*, whether a caller's or a row that is compared with
/// others, is float32 for all types of numbers, and bits for BINARY_VECTOR.
///
/// Type and metric are branches per batch of rows, not subclasses: several indexes in one process
/// then share compiled code without virtual calls, and the way of float32 rows stays the shortest.
///
/// Immutable.
public final class VectorRows {
  private static final VectorKernels KERNELS = VectorKernels.BEST;

  private final Column column;
  private final MetricType metric;
  private final RowMatrix matrix;
  private final MemorySegment memory;
  private final @Nullable MemorySegment norms;
  private final long normsAddress;
  private final boolean isFloat32;
  private final boolean isDistance;
  private final @Nullable NarrowKernels narrow;

  private VectorRows(
      Column column,
      MetricType metric,
      RowMatrix matrix,
      MemorySegment memory,
      @Nullable MemorySegment norms) {
    this.column = column;
    this.metric = metric;
    this.matrix = matrix;
    this.memory = memory;
    this.norms = norms;
    this.normsAddress = norms == null ? 0 : norms.address();
    this.isFloat32 = column.type() == DataType.FLOAT_VECTOR;
    this.isDistance = !metric.isLargerBetter();
    this.narrow = NarrowKernels.of(column.type());
  }

  /// Reads the column in place when it is native, copies it to native memory when it is on the
  /// heap. For COSINE the inverse norms are computed.
  public static VectorRows of(Column column, MetricType metric) {
    return forBuild(column, metric, Workspace.UNTRACKED);
  }

  /// Like [#of(Column, MetricType)], with the norms in `workspace`.
  static VectorRows forBuild(Column column, MetricType metric, Workspace workspace) {
    VectorRows rows = of(column, metric, null);
    if (metric != MetricType.COSINE) {
      return rows;
    }
    MemorySegment norms = workspace.allocate(4L * column.rows());
    MemorySegment wide = workspace.allocate(4L * column.dim());
    try {
      NormWriter writer = new NormWriter(column.type(), wide.address());
      writer.write(rows.matrix, 0, column.rows(), norms.address());
    } finally {
      java.lang.ref.Reference.reachabilityFence(wide);
    }
    return new VectorRows(column, metric, rows.matrix, rows.memory, norms);
  }

  /// As above with inverse norms that are known already (null unless COSINE).
  public static VectorRows of(Column column, MetricType metric, @Nullable MemorySegment norms) {
    boolean isDense = column.type().isVector() && !column.type().isVariableWidth();
    if (!isDense) {
      throw DbException.described(
          ErrorCode.UNIMPLEMENTED, "vector index over " + column.type().wireName());
    }
    Invariant.check(!column.hasNulls(), "vector column with nulls");
    Invariant.check(
        VectorMetrics.supports(column.type(), metric), "metric %s over %s", metric, column.type());
    long stride = column.type().widthBytes(column.dim());
    MemorySegment data = NativeMemory.toNative(column.data());
    Invariant.check(
        data.byteSize() >= stride * column.rows(), "column of %d bytes", data.byteSize());
    RowMatrix matrix = new RowMatrix(data.address(), stride, column.dim(), column.rows());
    return new VectorRows(column, metric, matrix, data, norms);
  }

  /// The same rows, read from another copy: row `i` at `offset + i × strideBytes`. It gathers
  /// similarities only; queries are made by the rows of the column.
  public VectorRows withStorage(MemorySegment copy, int offset, int strideBytes) {
    RowMatrix relocated = new RowMatrix(copy.address() + offset, strideBytes, dim(), count());
    return new VectorRows(column, metric, relocated, copy, norms);
  }

  Column column() {
    return column;
  }

  public MetricType metric() {
    return metric;
  }

  public boolean isL2() {
    return metric == MetricType.L2;
  }

  public boolean isFloat32() {
    return isFloat32;
  }

  public boolean isBinary() {
    return !isFloat32 && narrow == null;
  }

  public int dim() {
    return matrix.dim();
  }

  public int count() {
    return matrix.rows();
  }

  public RowMatrix matrix() {
    return matrix;
  }

  /// Inverse norms, one float a row; null unless COSINE.
  public @Nullable MemorySegment norms() {
    return norms;
  }

  /// Keeps the memory behind the addresses alive up to this call; call it in a `finally`.
  @SuppressWarnings("ReachabilityFenceUsage")
  public // The callers have the block.
  void keepAlive() {
    java.lang.ref.Reference.reachabilityFence(memory);
    java.lang.ref.Reference.reachabilityFence(norms);
    java.lang.ref.Reference.reachabilityFence(column);
  }

  /// A set over another number of rows would have a search read past the vectors.
  public void checkFilter(@Nullable RowSet filter) {
    Invariant.check(
        filter == null || filter.rows() == matrix.rows(),
        "filter over another segment than that of %d rows",
        matrix.rows());
  }

  /// Bytes of a query.
  public int queryBytes() {
    return narrow == null ? (int) matrix.strideBytes() : 4 * matrix.dim();
  }

  /// A row as a query: where it lies, or a wider copy at `buffer`, which holds [#queryBytes].
  public long asQuery(int row, long buffer) {
    if (narrow == null) {
      return matrix.addressOf(row);
    }
    narrow.widen(matrix.addressOf(row), matrix.dim(), buffer);
    return buffer;
  }

  /// Writes row `row` of `queries`, a column of this type and dimension, as a query. `buffer` holds
  /// a row as it is stored.
  void putQuery(Column queries, int row, MemorySegment buffer, long to) {
    long rowBytes = matrix.strideBytes();
    if (narrow == null) {
      MemorySegment.copy(queries.data(), rowBytes * row, NativeMemory.ALL, to, rowBytes);
    } else {
      MemorySegment.copy(queries.data(), rowBytes * row, buffer, 0, rowBytes);
      narrow.widen(buffer.address(), matrix.dim(), to);
    }
  }

  /// What every score of this query is multiplied with: its inverse norm for COSINE, else 1.
  float queryFactor(long query) {
    return norms == null ? 1 : VectorKernels.inverseNorm(KERNELS.dot(query, query, matrix.dim()));
  }

  /// [#queryFactor] of a row used as query.
  public float rowFactor(int row) {
    return normsAddress == 0 ? 1 : NativeMemory.floatAt(normsAddress + 4L * row);
  }

  /// Similarities of the rows `ids[0 .. count)`. `out` has room for a multiple of 4.
  public void scoreRows(long query, float factor, int[] ids, int count, float[] out) {
    if (!isFloat32) {
      scoreNonFloat32(query, new NarrowKernels.Rows(matrix, ids, 0, count), out);
    } else if (isDistance) {
      KERNELS.squaredL2Gather(query, matrix, ids, count, out);
      negate(count, out);
    } else {
      KERNELS.dotGather(query, matrix, ids, count, out);
    }
    if (normsAddress != 0) {
      for (int i = 0; i < count; i++) {
        out[i] *= factor * rowFactor(ids[i]);
      }
    }
  }

  /// Similarities of the rows `from .. from + count`. `out` has room for a multiple of 4.
  void scoreRange(long query, float factor, int from, int count, float[] out) {
    if (!isFloat32) {
      scoreNonFloat32(query, new NarrowKernels.Rows(matrix, null, from, count), out);
    } else if (isDistance) {
      KERNELS.squaredL2Block(query, matrix, from, count, out);
      negate(count, out);
    } else {
      KERNELS.dotBlock(query, matrix, from, count, out);
    }
    if (normsAddress != 0) {
      for (int i = 0; i < count; i++) {
        out[i] *= factor * rowFactor(from + i);
      }
    }
  }

  private static void negate(int count, float[] out) {
    for (int i = 0; i < count; i++) {
      out[i] = -out[i];
    }
  }

  /// Similarities of rows that are not float32, lying anywhere in the form of this column; norms
  /// are left out.
  public void scoreNonFloat32(long query, NarrowKernels.Rows rows, float[] out) {
    if (narrow == null) {
      scoreBinary(query, rows, out);
    } else if (isDistance) {
      narrow.squaredL2s(query, rows, out);
      negate(rows.count(), out);
    } else {
      narrow.dots(query, rows, out);
    }
  }

  private void scoreBinary(long query, NarrowKernels.Rows rows, float[] out) {
    int bytes = (int) matrix.strideBytes();
    for (int i = 0; i < rows.count(); i++) {
      long row = rows.addressOf(i);
      out[i] =
          switch (metric) {
            case HAMMING -> -BitKernels.hamming(query, row, bytes);
            case JACCARD -> -BitKernels.jaccard(query, row, bytes);
            case SUBSTRUCTURE -> matchScore(BitKernels.isSubset(query, row, bytes));
            default -> matchScore(BitKernels.isSubset(row, query, bytes));
          };
    }
  }

  /// Distance 0, or NaN, which no result takes in: only rows that match are hits.
  private static float matchScore(boolean matches) {
    return matches ? 0 : Float.NaN;
  }

  /// The wire's score of a similarity.
  public float toScore(float similarity) {
    if (isDistance) {
      return -similarity;
    }
    return normsAddress == 0 ? similarity : Math.clamp(similarity, -1f, 1f);
  }
}
