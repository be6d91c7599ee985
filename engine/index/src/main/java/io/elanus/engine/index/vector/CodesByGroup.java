package io.elanus.engine.index.vector;

import io.elanus.engine.index.vector.kernel.CodeKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.quantize.CodeQuery;
import io.elanus.engine.index.vector.quantize.Coding;
import io.elanus.engine.index.vector.quantize.Quantizer;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import org.jspecify.annotations.Nullable;

/// Codes made of independent halves of bytes, 16 positions a group, so that one instruction looks
/// up a half of all 16 (André, Kermarrec and Le Scouarnec, 2015). For lists, which are read in a
/// stream.
///
/// | part | content |
/// | --- | --- |
/// | codes | a group of [io.elanus.engine.index.vector.kernel.CodeKernels] per 16 positions |
/// | factors | float32 per position, rounded up to groups; RaBitQ only |
/// | parts of distances | the same; L2 only |
///
/// Immutable.
final class CodesByGroup extends CodedRows {
  private static final int LANES = 16;

  private final long factors;
  private final long extras;

  CodesByGroup(
      IndexType type, Coding coding, Quantizer quantizer, VectorRows rows, MemorySegment codes) {
    super(type, coding, quantizer, rows, codes);
    long padded = padded(rows);
    factors = codes.address() + padded * codeBytes;
    extras = factors + (isScaled ? 4 * padded : 0);
  }

  /// Whether each half of a byte adds to a product by itself, and is so coarse that rounding what
  /// it adds ([io.elanus.engine.index.vector.quantize.CodeQuery#halve]) costs no recall.
  static boolean fits(Coding coding) {
    return coding.kind() == Coding.Kind.RABITQ
        || (coding.kind() == Coding.Kind.PQ && coding.bits() == 4 && coding.isRefined());
  }

  private static long padded(VectorRows rows) {
    return (rows.count() + LANES - 1L) / LANES * LANES;
  }

  static long bytes(Coding coding, VectorRows rows) {
    int beside = (coding.kind() == Coding.Kind.RABITQ ? 4 : 0) + (rows.isL2() ? 4 : 0);
    return padded(rows) * (Quantizer.codeBytes(coding, rows.dim()) + beside);
  }

  @Override
  void aim(long query, CodeQuery out) {
    super.aim(query, out);
    out.halve(codeBytes);
  }

  @Override
  void estimate(
      CodeQuery query, float base, int @Nullable [] ids, int from, int count, float[] out) {
    if (count == 0) {
      return;
    }
    int first = from / LANES * LANES;
    int n = (ids == null ? from + count : ids[count - 1] + 1) - first;
    float[] products = query.products(codes.address() + (long) codeBytes * first, codeBytes, n);
    if (isScaled) {
      float[] by = query.numbers(factors + 4L * first, n);
      for (int i = 0; i < n; i++) {
        products[i] *= by[i];
      }
    }
    if (isL2) {
      float[] more = query.numbers(extras + 4L * first, n);
      for (int i = 0; i < n; i++) {
        products[i] = 2 * products[i] + more[i];
      }
    }
    for (int i = 0; i < count; i++) {
      out[i] = base + products[(ids == null ? from + i : ids[i]) - first];
    }
  }

  @Override
  void write(int position, MemorySegment code, float factor) {
    long group = codes.address() + (long) codeBytes * LANES * (position / LANES);
    long lane = group + CodeKernels.laneOf(position % LANES);
    for (int i = 0; i < codeBytes; i++) {
      byte halves = code.get(ValueLayout.JAVA_BYTE, i);
      NativeMemory.ALL.set(ValueLayout.JAVA_BYTE, lane + (long) LANES * i, halves);
    }
    if (isScaled) {
      NativeMemory.putFloat(factors + 4L * position, factor);
    }
  }

  @Override
  long extraAddress(int position) {
    return extras + 4L * position;
  }
}
