package io.elanus.engine.index.vector.quantize;

import io.elanus.base.cancel.Cancellation;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/// Quantizes each dimension to fewer than eight bits and packs the codes, lowest bits first.
///
/// For SQ4U and SQ6, level `u` in dimension `i` represents `low(i) + u × step(i)`. The parameters
/// are all lows followed by all steps.
///
/// Immutable.
final class BitQuantizer extends Quantizer {
  private final int dim;
  private final int bits;
  private final int codeBytes;
  private final float[] parameters;

  BitQuantizer(Quantization.Kind kind, int dim, float[] parameters) {
    this.dim = dim;
    this.parameters = parameters;
    this.bits = kind == Quantization.Kind.SQ4U ? 4 : 6;
    this.codeBytes = codeBytes(Quantization.of(kind, /* isRefined= */ false), dim);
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

  private float low(int i) {
    return parameters[i];
  }

  private float step(int i) {
    return parameters[dim + i];
  }

  @Override
  public float encode(float[] vector, long to) {
    float squaredNorm = 0;
    int maxLevel = (1 << bits) - 1;
    for (int i = 0; i < dim; i++) {
      int level = QuantizationRanges.level(vector[i], low(i), step(i), maxLevel);
      float decoded = low(i) + level * step(i);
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
  public void prepareQuery(long query, QuantizedQuery out) {
    out.ensureCapacity(codeBytes, dim);
    float[] vector = out.vector;
    NativeMemory.copyOut(query, vector, dim);
    float offset = 0;
    for (int i = 0; i < dim; i++) {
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
      float weight = i < dim ? weights[i] * (1 << position % bits) : 0;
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
