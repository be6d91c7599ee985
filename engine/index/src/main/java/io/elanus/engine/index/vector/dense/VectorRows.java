package io.elanus.engine.index.vector.dense;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.base.schema.Scores;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.VectorMetrics;
import io.elanus.engine.index.vector.kernel.BitKernels;
import io.elanus.engine.index.vector.kernel.NarrowKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import io.elanus.engine.index.vector.kernel.VectorKernels;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Scores queries against a dense vector column in native memory. It computes *similarities*, for
/// which larger is always better: the inner product, the cosine, or a negated distance.
///
/// Rows keep their stored type. A query is the address of float32 values for every numeric type,
/// and of bits for BINARY_VECTOR.
///
/// Similarities of numeric rows are always finite. The float32 kernels yield NaN or an infinity for
/// vectors that overflow, and the inverse norm of an [extreme][NormWriter#inverseNorm] vector is
/// NaN. Such results are recomputed in float64.
///
/// Type and metric are dispatched with one branch per batch rather than with subclasses. This
/// avoids virtual calls in a process that serves several kinds of index, and keeps the float32 path
/// short.
///
/// The methods that read rows of a stored column load them first (see [PagedMemory]), so they may
/// wait for the disk or throw `DATA_INTEGRITY`.
///
/// Immutable.
public final class VectorRows {
  private static final VectorKernels KERNELS = VectorKernels.BEST;
  private static final long NORM_STEP_BYTES = 1 << 20;

  private final Column column;
  private final MetricType metric;
  private final RowMatrix matrix;
  private final PagedMemory memory;
  private final @Nullable MemorySegment norms;
  private final long normsAddress;
  private final boolean isFloat32;
  private final boolean isDistance;
  private final Outliers outliers;

  /// The kernels for float16, bfloat16 or int8 rows; null for float32 and binary rows.
  private final @Nullable NarrowKernels narrow;

  private VectorRows(
      Column column,
      MetricType metric,
      RowMatrix matrix,
      PagedMemory memory,
      @Nullable MemorySegment norms,
      Outliers outliers) {
    this.outliers = outliers;
    this.column = column;
    this.metric = metric;
    this.matrix = matrix;
    this.memory = memory;
    this.norms = norms;
    this.normsAddress = norms == null ? 0 : NativeMemory.addressOf(norms);
    this.isFloat32 = column.type() == DataType.FLOAT_VECTOR;
    this.isDistance = !metric.isLargerBetter();
    this.narrow = NarrowKernels.of(column.type());
  }

  /// Wraps a column without nulls, copying it if it is on the heap. Computes the inverse norms for
  /// COSINE.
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
      NormWriter writer = new NormWriter(column.type(), NativeMemory.addressOf(wide));
      long stride = rows.strideBytes();
      int step = (int) Math.max(1, NORM_STEP_BYTES / stride);
      for (int from = 0; from < column.rows(); from += step) {
        int count = Math.min(step, column.rows() - from);
        long stamp;
        do {
          stamp = rows.memory.borrow(from * stride, count * stride);
          writer.write(rows.matrix, from, count, NativeMemory.addressOf(norms) + 4L * from);
        } while (!rows.memory.isIntact(stamp));
      }
    } finally {
      Reference.reachabilityFence(wide);
    }
    return new VectorRows(column, metric, rows.matrix, rows.memory, norms, Outliers.NONE);
  }

  /// Wraps a column with precomputed inverse norms, which are null unless the metric is COSINE.
  public static VectorRows of(Column column, MetricType metric, @Nullable MemorySegment norms) {
    boolean isDense = column.type().isVector() && !column.type().isVariableWidth();
    if (!isDense) {
      throw DbException.withMessageSuffix(
          ErrorCode.UNIMPLEMENTED, "vector index over " + column.type().wireName());
    }
    Invariant.check(!column.hasNulls(), "vector column contains nulls");
    Invariant.check(
        VectorMetrics.supports(column.type(), metric),
        "metric %s does not apply to %s",
        metric,
        column.type());
    long stride = column.type().widthBytes(column.dim());
    PagedMemory pages = NativeMemory.valuesOf(column);
    MemorySegment data = pages.unverified();
    Invariant.check(
        data.byteSize() >= stride * column.rows(),
        "column data is too short: %d bytes",
        data.byteSize());
    RowMatrix matrix =
        new RowMatrix(NativeMemory.addressOf(data), stride, column.dim(), column.rows());
    return new VectorRows(column, metric, matrix, pages, norms, Outliers.NONE);
  }

  /// Returns a view that reads row `i` at `offset + i × strideBytes` of `copy`. Use it only for
  /// scoring; queries must be prepared with the original instance.
  public VectorRows withStorage(PagedMemory copy, int offset, int strideBytes) {
    RowMatrix relocated =
        new RowMatrix(
            NativeMemory.addressOf(copy.unverified()) + offset, strideBytes, dim(), count());
    return new VectorRows(column, metric, relocated, copy, norms, outliers);
  }

  /// Returns a view whose distances define which rows are near each other: the Euclidean distance
  /// for IP, and otherwise this instance's own metric.
  public VectorRows asMetricSpace() {
    return metric == MetricType.IP
        ? new VectorRows(column, MetricType.L2, matrix, memory, null, outliers)
        : this;
  }

  /// Wraps a column for a training, which leaves out the outliers. Both they and the norms are in
  /// `workspace`.
  public static VectorRows forTraining(Column column, MetricType metric, Workspace workspace) {
    VectorRows rows = forBuild(column, metric, workspace);
    return rows.withOutliers(Outliers.find(rows, workspace));
  }

  VectorRows withOutliers(Outliers found) {
    return new VectorRows(column, metric, matrix, memory, norms, found);
  }

  /// Returns the rows that the structures of an index leave out.
  public Outliers outliers() {
    return outliers;
  }

  /// Copies a numeric row to the start of `out`, normalized for COSINE.
  ///
  /// @param buffer the address of [#queryBytes] bytes of scratch memory
  public void copyRow(int row, long buffer, float[] out) {
    int dim = dim();
    NativeMemory.copyOut(asQuery(row, buffer), out, dim);
    if (normsAddress != 0) {
      float factor = rowFactor(row);
      for (int i = 0; i < dim; i++) {
        out[i] *= factor;
      }
    }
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

  /// Returns the distance between the starts of two rows.
  public long strideBytes() {
    return matrix.strideBytes();
  }

  /// Returns all rows for direct access. The first call reads the whole of a stored column.
  public RowMatrix matrix() {
    memory.verifyAll();
    return matrix;
  }

  /// See [PagedMemory#isWarm].
  public boolean isWarm() {
    return memory.isWarm();
  }

  /// See [PagedMemory#isCold].
  public boolean isCold() {
    return memory.isCold();
  }

  /// Starts reading the first `count` rows in `ids` from the disk, in parallel and without waiting.
  /// [#scoreRows] reads its own rows in parallel, so this pays off before several calls of it.
  /// Nearly free while the rows are found in memory.
  public void prefetch(int[] ids, int count) {
    memory.prefetchRows(ids, count, matrix.strideBytes());
  }

  /// Loads consecutive rows and returns the address of the first.
  private long load(int from, int count) {
    memory.load(from * matrix.strideBytes(), count * matrix.strideBytes());
    return matrix.addressOf(from);
  }

  /// Returns one float32 inverse norm per row, or null unless the metric is COSINE.
  public @Nullable MemorySegment norms() {
    return norms;
  }

  /// Keeps the underlying memory reachable until this call. Call it in a `finally` block.
  @SuppressWarnings("ReachabilityFenceUsage")
  public // The finally block is in the caller.
  void keepAlive() {
    Reference.reachabilityFence(memory);
    Reference.reachabilityFence(norms);
    Reference.reachabilityFence(column);
  }

  /// Checks the length of a filter, because a longer one would cause reads past the end of the
  /// vectors.
  public void checkFilter(@Nullable RowSet filter) {
    Invariant.check(
        filter == null || filter.rows() == matrix.rows(),
        "filter does not match the index's row count %d",
        matrix.rows());
  }

  /// Returns the size of a prepared query.
  public int queryBytes() {
    return narrow == null ? (int) matrix.strideBytes() : 4 * matrix.dim();
  }

  /// Returns the address of a row in query form. The *narrow* types (float16, bfloat16 and int8)
  /// are widened to float32 in `buffer`, which must hold [#queryBytes] bytes.
  public long asQuery(int row, long buffer) {
    if (narrow == null) {
      return load(row, 1);
    }
    narrow.widen(load(row, 1), matrix.dim(), buffer);
    return buffer;
  }

  /// Writes one row of `queries` in query form to address `to`. `buffer` must be large enough for
  /// one stored row.
  void putQuery(Column queries, int row, MemorySegment buffer, long to) {
    long rowBytes = matrix.strideBytes();
    if (narrow == null) {
      NativeMemory.copy(queries.data(), rowBytes * row, to, rowBytes);
    } else {
      MemorySegment.copy(queries.data(), rowBytes * row, buffer, 0, rowBytes);
      narrow.widen(NativeMemory.addressOf(buffer), matrix.dim(), to);
    }
  }

  /// Returns the factor for all scores of a query: its inverse norm for COSINE, otherwise 1. It is
  /// NaN for an extreme query under any metric.
  float queryFactor(long query) {
    float inverse = isBinary() ? 1 : NormWriter.inverseNorm(query, matrix.dim());
    return norms != null || Float.isNaN(inverse) ? inverse : 1;
  }

  /// Returns the inverse norm of a row for COSINE, otherwise 1.
  public float rowFactor(int row) {
    return normsAddress == 0 ? 1 : NativeMemory.floatAt(normsAddress + 4L * row);
  }

  /// Computes the similarities of the first `count` rows in `ids`, and counts them as rescored.
  ///
  /// @param factor the query's inverse norm for COSINE, otherwise 1
  /// @param out receives the results; its length is at least `count` rounded up to a multiple of 4
  public void scoreRows(long query, float factor, int[] ids, int count, float[] out) {
    WorkScope.countRescored(count);
    long stamp;
    do {
      stamp = memory.borrowRows(ids, count, matrix.strideBytes());
      if (!isFloat32) {
        scoreNonFloat32(query, new NarrowKernels.Rows(matrix, ids, 0, count), out);
      } else if (isDistance) {
        KERNELS.squaredL2Gather(query, matrix, ids, count, out);
        negate(count, out);
      } else {
        KERNELS.dotGather(query, matrix, ids, count, out);
      }
    } while (!memory.isIntact(stamp));
    if (normsAddress != 0) {
      for (int i = 0; i < count; i++) {
        out[i] *= factor * rowFactor(ids[i]);
      }
    }
    if (hasNonFinite(out, count)) {
      rescoreNonFinite(query, ids, /* from= */ 0, count, out);
    }
  }

  /// Like [#scoreRows], for the rows `[from, from + count)`.
  void scoreRange(long query, float factor, int from, int count, float[] out) {
    WorkScope.countRescored(count);
    long stamp;
    do {
      stamp = memory.borrow(from * matrix.strideBytes(), count * matrix.strideBytes());
      if (!isFloat32) {
        scoreNonFloat32(query, new NarrowKernels.Rows(matrix, null, from, count), out);
      } else if (isDistance) {
        KERNELS.squaredL2Block(query, matrix, from, count, out);
        negate(count, out);
      } else {
        KERNELS.dotBlock(query, matrix, from, count, out);
      }
    } while (!memory.isIntact(stamp));
    if (normsAddress != 0) {
      for (int i = 0; i < count; i++) {
        out[i] *= factor * rowFactor(from + i);
      }
    }
    if (hasNonFinite(out, count)) {
      rescoreNonFinite(query, /* ids= */ null, from, count, out);
    }
  }

  /// Converts narrow rows to float32, so that several queries share the cost of the conversion.
  ///
  /// @param ids the rows, or null for `[from, from + count)`
  /// @param buffer the address of `count` times [#queryBytes] bytes
  WideRows widen(int @Nullable [] ids, int from, int count, long buffer) {
    NarrowKernels kernels = Objects.requireNonNull(narrow);
    NarrowKernels.Rows source = new NarrowKernels.Rows(matrix, ids, from, count);
    RowMatrix wide = new RowMatrix(buffer, queryBytes(), dim(), count);
    long stride = matrix.strideBytes();
    long stamp;
    do {
      stamp =
          ids == null
              ? memory.borrow(from * stride, count * stride)
              : memory.borrowRows(ids, count, stride);
      for (int i = 0; i < count; i++) {
        kernels.widen(source.addressOf(i), dim(), wide.addressOf(i));
      }
    } while (!memory.isIntact(stamp));
    return new WideRows(source, wide);
  }

  /// Narrow rows and their float32 copy.
  record WideRows(NarrowKernels.Rows source, RowMatrix copy) {}

  /// Like [#scoreRows], and with the same results, for rows from [#widen].
  void scoreWide(long query, float factor, WideRows rows, float[] out) {
    int count = rows.source.count();
    WorkScope.countRescored(count);
    if (isDistance) {
      KERNELS.squaredL2Block(query, rows.copy, 0, count, out);
      negate(count, out);
    } else {
      KERNELS.dotBlock(query, rows.copy, 0, count, out);
    }
    if (normsAddress != 0) {
      for (int i = 0; i < count; i++) {
        out[i] *= factor * rowFactor(rows.source.indexOf(i));
      }
    }
    if (hasNonFinite(out, count)) {
      rescoreNonFinite(query, rows.source.ids(), rows.source.from(), count, out);
    }
  }

  /// Has no branches, because it runs for every batch. Adding one to an exponent of all ones
  /// carries into the sign bit.
  private static boolean hasNonFinite(float[] values, int count) {
    int carries = 0;
    for (int i = 0; i < count; i++) {
      carries |= (Float.floatToRawIntBits(values[i]) & 0x7F800000) + 0x00800000;
    }
    return carries < 0;
  }

  private void rescoreNonFinite(
      long query, int @Nullable [] ids, int from, int count, float[] out) {
    if (isBinary()) {
      return; // NaN is the result of a structure metric.
    }
    for (int i = 0; i < count; i++) {
      if (!Float.isFinite(out[i])) {
        out[i] = preciseSimilarity(query, ids == null ? from + i : ids[i]);
      }
    }
  }

  /// Computes the similarity of a numeric row sequentially in float64, whose range covers the
  /// products of any float32 values.
  float preciseSimilarity(long query, int row) {
    long address = load(row, 1);
    double sum = 0;
    double querySquared = 0;
    double rowSquared = 0;
    for (int i = 0; i < matrix.dim(); i++) {
      double q = NativeMemory.floatAt(query + 4L * i);
      double x = componentAt(address, i);
      sum += isDistance ? -(q - x) * (q - x) : q * x;
      querySquared += q * q;
      rowSquared += x * x;
    }
    double scale =
        metric == MetricType.COSINE ? Math.sqrt(querySquared) * Math.sqrt(rowSquared) : 1;
    return scale == 0 ? 0 : Scores.saturate(sum / scale);
  }

  private float componentAt(long row, int i) {
    if (isFloat32) {
      return NativeMemory.floatAt(row + 4L * i);
    }
    if (column.type() == DataType.INT8_VECTOR) {
      return NativeMemory.byteAt(row + i);
    }
    short bits = NativeMemory.shortAt(row + 2L * i);
    return column.type() == DataType.FLOAT16_VECTOR
        ? Float.float16ToFloat(bits)
        : Float.intBitsToFloat(bits << 16);
  }

  private static void negate(int count, float[] out) {
    for (int i = 0; i < count; i++) {
      out[i] = -out[i];
    }
  }

  /// Computes the similarities of narrow or binary rows of this column's type in any matrix. Norms
  /// are not applied.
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

  /// Returns 0 for a match, and otherwise NaN, which fails every threshold comparison.
  private static float matchScore(boolean matches) {
    return matches ? 0 : Float.NaN;
  }

  /// Converts a similarity to the score that is reported to clients.
  public float toScore(float similarity) {
    return normsAddress == 0
        ? Scores.saturate(isDistance ? -similarity : similarity)
        : Math.clamp(similarity, -1f, 1f);
  }
}
