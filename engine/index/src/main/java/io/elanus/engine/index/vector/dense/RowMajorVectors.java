package io.elanus.engine.index.vector.dense;

import io.elanus.base.memory.PagedMemory;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import io.elanus.engine.index.vector.quantize.Quantization;
import io.elanus.engine.index.vector.quantize.QuantizedQuery;
import io.elanus.engine.index.vector.quantize.Quantizer;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/// Stores the code and the correction of each vector contiguously, which suits the random access of
/// a graph search.
///
/// The code is followed by a float32 correction for L2 only. The correction is the
/// query-independent part of `-|q - x|² = 2 q·x - |x|² - |q|²`.
///
/// Immutable once built.
public final class RowMajorVectors extends QuantizedVectors {
  private final RowMatrix matrix;

  RowMajorVectors(
      IndexType type,
      Quantization quantization,
      Quantizer quantizer,
      VectorRows rows,
      PagedMemory pages) {
    super(type, quantization, quantizer, rows, pages);
    matrix =
        new RowMatrix(
            NativeMemory.addressOf(codes),
            strideBytes(quantization, rows),
            rows.dim(),
            rows.count());
  }

  private static int strideBytes(Quantization quantization, VectorRows rows) {
    return Quantizer.codeBytes(quantization, rows.dim()) + (rows.isL2() ? 4 : 0);
  }

  static long requiredBytes(Quantization quantization, VectorRows rows) {
    return (long) strideBytes(quantization, rows) * rows.count();
  }

  @Override
  long startOf(int position) {
    return position * matrix.strideBytes();
  }

  @Override
  long endOf(int position) {
    return startOf(position);
  }

  @Override
  public void estimate(
      QuantizedQuery query, float base, int @Nullable [] ids, int from, int count, float[] out) {
    if (count == 0) {
      return;
    }
    quantizer.dotProducts(query, matrix, ids, from, count, out);
    if (!isL2) {
      for (int i = 0; i < count; i++) {
        out[i] += base;
      }
      return;
    }
    for (int i = 0; i < count; i++) {
      long correction = correctionAddress(ids == null ? from + i : ids[i]);
      out[i] = base + (2 * out[i] + NativeMemory.floatAt(correction));
    }
  }

  @Override
  void write(int position, MemorySegment code) {
    NativeMemory.copy(code, 0, matrix.addressOf(position), codeBytes);
  }

  @Override
  long correctionAddress(int position) {
    return matrix.addressOf(position) + codeBytes;
  }
}
