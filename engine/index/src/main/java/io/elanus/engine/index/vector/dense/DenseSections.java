package io.elanus.engine.index.vector.dense;

import io.elanus.base.column.Column;
import io.elanus.base.error.Invariant;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.quantize.Quantization;
import io.elanus.engine.index.vector.quantize.Quantizer;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import io.elanus.engine.index.vector.spi.IndexFileWriter;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.List;

/// Reads and writes the file sections that the dense index families share.
///
/// | id | section | layout |
/// | --- | --- | --- |
/// | 1 | inverse norms, COSINE only | one float32 per row; see [NormWriter#inverseNorm] |
/// | 2, 3 | [Outliers], if any | their number; their rows, as int32 |
/// | 40 | quantization | eight int32: index type, quantizer, subspaces, bits, stages, refine, 0, 0 |
/// | 41 | quantizer parameters | float32 values, see [Quantizer#parameters] |
/// | 42 | codes | see [RowMajorVectors] and [FastScanVectors] |
public final class DenseSections {
  private static final int NORMS = 1;
  private static final int QUANTIZATION = 40;
  private static final int QUANTIZER_PARAMETERS = 41;
  private static final int CODES = 42;
  private static final int QUANTIZATION_BYTES = 8 * Integer.BYTES;
  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  /// Quantized index types by persistent id: append only.
  private static final List<IndexType> INDEX_TYPES =
      List.of(
          IndexType.IVF_SQ8,
          IndexType.IVF_PQ,
          IndexType.IVF_RABITQ,
          IndexType.SCANN,
          IndexType.HNSW_SQ,
          IndexType.HNSW_PQ,
          IndexType.HNSW_PRQ,
          IndexType.DISKANN);

  /// Quantizers by persistent id. Id 6 is retired and must not be reused.
  private static final List<Quantization.Kind> QUANTIZERS =
      List.of(
          Quantization.Kind.SQ4U,
          Quantization.Kind.SQ6,
          Quantization.Kind.SQ8,
          Quantization.Kind.FP16,
          Quantization.Kind.BF16,
          Quantization.Kind.PQ);

  private DenseSections() {}

  /// Appends the inverse norms if the metric uses them, and the outliers.
  public static void writeRows(VectorRows rows, IndexFileWriter file) {
    rows.outliers().write(file);
    MemorySegment norms = rows.norms();
    if (norms != null) {
      file.addSection(NORMS, norms);
    }
  }

  /// Returns the indexed vectors with their stored norms and outliers.
  public static VectorRows readRows(IndexFileReader file) {
    Column vectors = file.vectors();
    if (vectors.type() == DataType.SPARSE_FLOAT_VECTOR || file.metric() == MetricType.MHJACCARD) {
      throw file.unsupportedKind();
    }
    MemorySegment norms =
        file.metric() == MetricType.COSINE ? file.section(NORMS, 4L * vectors.rows()) : null;
    return VectorRows.of(vectors, file.metric(), norms).withOutliers(Outliers.read(file));
  }

  /// Appends the three sections of quantized vectors.
  ///
  /// @param isPaged whether searches call [QuantizedVectors#verify] before they use codes
  public static void writeQuantized(
      QuantizedVectors vectors, boolean isPaged, IndexFileWriter file) {
    Invariant.check(INDEX_TYPES.contains(vectors.type), "%s has no persistent id", vectors.type);
    Quantization quantization = vectors.quantization;
    int[] values = {
      INDEX_TYPES.indexOf(vectors.type),
      QUANTIZERS.indexOf(quantization.kind()),
      quantization.subspaces(),
      quantization.bits(),
      quantization.stages(),
      quantization.isRefined() ? 1 : 0
    };
    MemorySegment descriptor = NativeMemory.allocate(QUANTIZATION_BYTES);
    MemorySegment.copy(values, 0, descriptor, INT, 0, values.length);
    file.addSection(QUANTIZATION, descriptor);
    file.addSection(QUANTIZER_PARAMETERS, NativeMemory.toNative(vectors.quantizer.parameters()));
    if (isPaged) {
      file.addPagedSection(CODES, vectors.pages);
    } else {
      file.addSection(CODES, vectors.codes);
    }
  }

  /// Opens quantized vectors in place.
  ///
  /// @param isFastScan whether the codes have the layout of [FastScanVectors]
  public static QuantizedVectors readQuantized(
      IndexFileReader file, VectorRows rows, boolean isFastScan) {
    int[] values = file.section(QUANTIZATION, QUANTIZATION_BYTES).toArray(INT);
    int typeId = values[0];
    int quantizerId = values[1];
    if (typeId < 0
        || typeId >= INDEX_TYPES.size()
        || quantizerId < 0
        || quantizerId >= QUANTIZERS.size()) {
      throw file.corrupt("unknown index type " + typeId + " or quantizer " + quantizerId);
    }
    Quantization quantization =
        new Quantization(
            QUANTIZERS.get(quantizerId), values[2], values[3], values[4], values[5] != 0);
    int dim = rows.dim();
    if (quantization.kind() == Quantization.Kind.PQ && !quantization.isValidFor(dim)) {
      throw file.corrupt(quantization + " is invalid for dimension " + dim);
    }
    MemorySegment parameters =
        file.section(QUANTIZER_PARAMETERS, 4 * Quantizer.parameterCount(quantization, dim));
    Quantizer quantizer = Quantizer.of(quantization, dim, parameters);
    IndexType type = INDEX_TYPES.get(typeId);
    if (isFastScan) {
      PagedMemory codes =
          file.pagedSection(CODES, FastScanVectors.requiredBytes(quantization, rows));
      return new FastScanVectors(type, quantization, quantizer, rows, codes);
    }
    PagedMemory codes = file.pagedSection(CODES, RowMajorVectors.requiredBytes(quantization, rows));
    return new RowMajorVectors(type, quantization, quantizer, rows, codes);
  }
}
