package io.elanus.engine.index.vector.dense;

import io.elanus.base.memory.PagedMemory;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.kernel.FastScanKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.quantize.Quantization;
import io.elanus.engine.index.vector.quantize.QuantizedQuery;
import io.elanus.engine.index.vector.quantize.Quantizer;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import org.jspecify.annotations.Nullable;

/// Stores 4-bit codes interleaved in groups of 16 vectors, so that one SIMD shuffle performs 16
/// table lookups. This layout suits IVF lists, which are scanned sequentially. See André, Kermarrec
/// and Le Scouarnec, "Cache Locality Is Not Enough: High-Performance Nearest Neighbor Search with
/// Product Quantization Fast Scan" (2015).
///
/// A *position* is an index in IVF list order. [QuantizedVectors] defines corrections.
///
/// | region | content |
/// | --- | --- |
/// | codes | one [FastScanKernels] group per 16 positions |
/// | corrections | L2 only: one float32 per position, padded to whole groups |
///
/// Immutable once built.
public final class FastScanVectors extends QuantizedVectors {
  private static final int LANES = 16;

  /// The native address of the corrections region.
  private final long corrections;

  FastScanVectors(
      IndexType type,
      Quantization quantization,
      Quantizer quantizer,
      VectorRows rows,
      PagedMemory pages) {
    super(type, quantization, quantizer, rows, pages);
    corrections = NativeMemory.addressOf(codes) + padded(rows) * codeBytes;
  }

  /// Returns whether each nibble contributes to the dot product independently, and is coarse enough
  /// that the rounding in [QuantizedQuery#prepareFastScan] costs no recall.
  static boolean supports(Quantization quantization) {
    return quantization.kind() == Quantization.Kind.PQ
        && quantization.bits() == 4
        && quantization.isRefined();
  }

  private static long padded(VectorRows rows) {
    return (rows.count() + LANES - 1L) / LANES * LANES;
  }

  static long requiredBytes(Quantization quantization, VectorRows rows) {
    int extraBytes = rows.isL2() ? 4 : 0;
    return padded(rows) * (Quantizer.codeBytes(quantization, rows.dim()) + extraBytes);
  }

  @Override
  long startOf(int position) {
    return (long) (position & -LANES) * codeBytes;
  }

  @Override
  long endOf(int position) {
    return startOf(position + LANES - 1);
  }

  @Override
  public void verify(int from, int to) {
    super.verify(from, to);
    if (isL2) {
      pages.verify(correctionAddress(from) - NativeMemory.addressOf(codes), 4L * (to - from));
    }
  }

  @Override
  public void prepareQuery(long query, QuantizedQuery out) {
    super.prepareQuery(query, out);
    out.prepareFastScan(codeBytes);
  }

  @Override
  public void estimate(
      QuantizedQuery query, float base, int @Nullable [] ids, int from, int count, float[] out) {
    if (count == 0) {
      return;
    }
    // Scores the whole span from the enclosing group on, then picks the requested positions.
    int first = from / LANES * LANES;
    int n = (ids == null ? from + count : ids[count - 1] + 1) - first;
    float[] products =
        query.dotProducts(NativeMemory.addressOf(codes) + (long) codeBytes * first, codeBytes, n);
    // -|q - x|² = 2 q·x - |x|² - |q|²; the other terms are in the correction and in `base`.
    if (isL2) {
      float[] rowCorrections = query.copyFloats(corrections + 4L * first, n);
      for (int i = 0; i < n; i++) {
        products[i] = 2 * products[i] + rowCorrections[i];
      }
    }
    for (int i = 0; i < count; i++) {
      out[i] = base + products[(ids == null ? from + i : ids[i]) - first];
    }
  }

  @Override
  void write(int position, MemorySegment code) {
    long group = NativeMemory.addressOf(codes) + (long) codeBytes * LANES * (position / LANES);
    long lane = group + FastScanKernels.laneOf(position % LANES);
    for (int i = 0; i < codeBytes; i++) {
      byte nibbles = code.get(ValueLayout.JAVA_BYTE, i);
      NativeMemory.putByte(lane + (long) LANES * i, nibbles);
    }
  }

  @Override
  long correctionAddress(int position) {
    return corrections + 4L * position;
  }
}
