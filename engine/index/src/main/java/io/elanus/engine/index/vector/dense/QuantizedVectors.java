package io.elanus.engine.index.vector.dense;

import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.quantize.Quantization;
import io.elanus.engine.index.vector.quantize.QuantizedQuery;
import io.elanus.engine.index.vector.quantize.Quantizer;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/// Short codes of rows, by which a search ranks them; the stored vectors then score its hits. In
/// inverted lists what is coded is a row's difference from its centroid, and codes lie in list
/// order.
///
/// Beside the code of [Quantizer], a row has a float32 factor (RaBitQ), and for L2 a float32 of
/// what a distance has on top.
///
/// Immutable.
public abstract sealed class QuantizedVectors permits RowMajorVectors, FastScanVectors {
  public final IndexType type;
  final Quantization quantization;
  final Quantizer quantizer;
  final MemorySegment codes;
  final int rows;
  final boolean isL2;
  final boolean isScaled;
  final int codeBytes;

  QuantizedVectors(
      IndexType type,
      Quantization quantization,
      Quantizer quantizer,
      VectorRows rows,
      MemorySegment codes) {
    this.type = type;
    this.quantization = quantization;
    this.quantizer = quantizer;
    this.codes = codes;
    this.rows = rows.count();
    this.isL2 = rows.isL2();
    this.isScaled = quantizer.isScaled();
    this.codeBytes = Quantizer.codeBytes(quantization, rows.dim());
  }

  /// With room for the codes of all rows, to be written.
  static QuantizedVectors allocate(
      IndexType type,
      Quantization quantization,
      Quantizer quantizer,
      VectorRows rows,
      boolean isIvf,
      Workspace workspace) {
    return isIvf && FastScanVectors.supports(quantization)
        ? new FastScanVectors(
            type,
            quantization,
            quantizer,
            rows,
            workspace.allocate(FastScanVectors.requiredBytes(quantization, rows)))
        : new RowMajorVectors(
            type,
            quantization,
            quantizer,
            rows,
            workspace.allocate(RowMajorVectors.requiredBytes(quantization, rows)));
  }

  public long sizeBytes() {
    return codes.byteSize() + quantizer.parameters().byteSize();
  }

  /// Rows to score by their vectors for `k` hits. A graph on the disk scores all that a walk of
  /// width `ef` keeps.
  public int rerankCount(int k, SearchParams params) {
    double count = quantization.isRefined() ? Math.ceil((double) k * params.refineK()) : k;
    return (int) Math.min(count, Math.max(k, rows));
  }

  /// Prepares estimates for a query of float32 numbers.
  public void prepareQuery(long query, QuantizedQuery out) {
    quantizer.prepareQuery(query, out);
  }

  /// Similarities of codes `ids[i]`, or `from + i` without ids, as far as they tell rows apart. In
  /// lists ids ascend from `from` on, over at most
  /// [io.elanus.engine.index.vector.ivf.IvfIndex#BATCH_SIZE] positions. `base` is that of the query
  /// with what was taken off before coding. `out` has room for a multiple of 4.
  public abstract void estimate(
      QuantizedQuery query, float base, int @Nullable [] ids, int from, int count, float[] out);

  /// Writes one row: its code of `codeBytes` bytes and its factor.
  abstract void write(int position, MemorySegment code, float factor);

  /// Where the row's part of distances is.
  abstract long correctionAddress(int position);

  /// Codes and writes one row; `vector` holds [Quantizer#paddedDim] numbers and is scratch space
  /// after, as are the `codeBytes` bytes of `code`.
  void encode(int position, float[] vector, MemorySegment code) {
    code.fill((byte) 0);
    float squaredNorm = quantizer.encode(vector, code.address());
    write(position, code, quantizer.scale(squaredNorm, vector));
    if (isL2) {
      NativeMemory.putFloat(correctionAddress(position), -squaredNorm);
    }
  }

  /// Takes twice the products with `centre`, which `centroid` is aimed at, off the distances of the
  /// positions `from .. to`.
  void subtractCentroidTerm(QuantizedQuery centroid, int from, int to, float[] products) {
    for (int position = from; position < to; position += products.length) {
      int count = Math.min(products.length, to - position);
      estimate(centroid, 0, null, position, count, products);
      for (int i = 0; i < count; i++) {
        long correction = correctionAddress(position + i);
        float squaredNorm = NativeMemory.floatAt(correction);
        NativeMemory.putFloat(correction, squaredNorm - (products[i] - squaredNorm));
      }
    }
  }
}
