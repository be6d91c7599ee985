package io.elanus.engine.index.vector.quantize;

import io.elanus.base.cancel.Cancellation;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// Quantizes each dimension to fewer than eight bits and packs the codes, lowest bits first.
///
/// For SQ4U and SQ6, level `u` in dimension `i` represents `low(i) + u × step(i)`. The parameters
/// are all lows followed by all steps.
///
/// RaBitQ stores the signs of the rotated vector, and a per-vector scale factor makes its estimates
/// unbiased. The parameters are the signs of the [HadamardRotation]. See Gao and Long, "RaBitQ:
/// Quantizing High-Dimensional Vectors with a Theoretical Error Bound for Approximate Nearest
/// Neighbor Search" (2024).
///
/// Immutable.
final class BitQuantizer extends Quantizer {
  private final int dim;
  private final int encodedDim;
  private final int bits;
  private final int codeBytes;
  private final float[] parameters;

  /// Non-null only for RaBitQ, whose levels 0 and 1 represent -1 and +1: a low of -1 and a step of
  /// 2.
  private final @Nullable HadamardRotation rotation;

  BitQuantizer(Quantization.Kind kind, int dim, float[] parameters) {
    this.dim = dim;
    this.parameters = parameters;
    this.rotation = kind == Quantization.Kind.RABITQ ? new HadamardRotation(dim, parameters) : null;
    this.encodedDim = rotation == null ? dim : HadamardRotation.padded(dim);
    this.bits = kind == Quantization.Kind.RABITQ ? 1 : kind == Quantization.Kind.SQ4U ? 4 : 6;
    this.codeBytes = codeBytes(Quantization.of(kind, /* isRefined= */ false), dim);
  }

  static BitQuantizer rabitq(int dim, long seed) {
    return new BitQuantizer(Quantization.Kind.RABITQ, dim, HadamardRotation.randomSigns(dim, seed));
  }

  static BitQuantizer train(Quantization.Kind kind, RowMatrix sample, Cancellation cancellation) {
    int dim = sample.dim();
    int maxLevel = kind == Quantization.Kind.SQ4U ? 15 : 63;
    return new BitQuantizer(
        kind,
        dim,
        QuantizationRanges.train(sample, cancellation, maxLevel, kind == Quantization.Kind.SQ4U));
  }

  @Override
  public MemorySegment parameters() {
    return MemorySegment.ofArray(parameters);
  }

  @Override
  public boolean isScaled() {
    return rotation != null;
  }

  private float low(int i) {
    return rotation == null ? parameters[i] : -1;
  }

  private float step(int i) {
    return rotation == null ? parameters[dim + i] : 2;
  }

  @Override
  public float encode(float[] vector, long to) {
    float[] values = vector;
    float squaredNorm = 0;
    if (rotation != null) {
      rotation.apply(values);
    }
    int maxLevel = (1 << bits) - 1;
    for (int i = 0; i < encodedDim; i++) {
      int level =
          rotation == null
              ? QuantizationRanges.level(values[i], low(i), step(i), maxLevel)
              : values[i] > 0 ? 1 : 0;
      float decoded = rotation == null ? low(i) + level * step(i) : values[i];
      squaredNorm += decoded * decoded;
      put(level, i, to);
    }
    return squaredNorm;
  }

  /// Stores the level of dimension `i` in the zeroed code at `to`. A 6-bit level may span two
  /// bytes.
  private void put(int level, int i, long to) {
    int pos = i * bits;
    long address = to + (pos >> 3);
    int shifted = level << (pos & 7);
    or(address, shifted);
    if (shifted > 255) {
      or(address + 1, shifted >> 8);
    }
  }

  private static void or(long address, int value) {
    byte old = NativeMemory.byteAt(address);
    NativeMemory.putByte(address, (byte) (old | value));
  }

  @Override
  public float scale(float squaredNorm, float[] vector) {
    if (rotation == null) {
      return 1;
    }
    float sum = 0;
    for (int i = 0; i < encodedDim; i++) {
      sum += Math.abs(vector[i]);
    }
    return sum > 0 ? squaredNorm / sum : 0;
  }

  @Override
  public void prepareQuery(long query, QuantizedQuery out) {
    out.ensureCapacity(codeBytes, encodedDim);
    float[] vector = out.vector;
    Arrays.fill(vector, 0);
    NativeMemory.copyOut(query, vector, dim);
    if (rotation != null) {
      rotation.apply(vector);
    }
    float offset = 0;
    for (int i = 0; i < encodedDim; i++) {
      offset += vector[i] * low(i);
      vector[i] *= step(i);
    }
    out.offset = offset;
    for (int pos = 0; pos < codeBytes; pos++) {
      fillTable(out.table, pos, vector);
    }
  }

  /// Fills the 256 entries for one code byte. Each entry is the entry without its highest bit plus
  /// the weight of that bit.
  private void fillTable(float[] table, int pos, float[] weights) {
    int start = 256 * pos;
    table[start] = 0;
    for (int bit = 0; bit < 8; bit++) {
      int position = 8 * pos + bit;
      int i = position / bits;
      float weight = i < encodedDim ? weights[i] * (1 << position % bits) : 0;
      int above = 1 << bit;
      for (int value = 0; value < above; value++) {
        table[start + above + value] = table[start + value] + weight;
      }
    }
  }

  @Override
  public void dotProducts(
      QuantizedQuery query,
      RowMatrix codes,
      int @Nullable [] ids,
      int from,
      int count,
      float[] out) {
    lookUp(query, codes, codeBytes, ids, from, out, count);
  }
}
