package io.elanus.engine.index.vector.quantize;

import io.elanus.base.cancel.Cancellation;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import org.jspecify.annotations.Nullable;

/// A few bits a dimension, one after another: number `u` in dimension `i` stands for `low(i) + u ×
/// step(i)`. RABITQ is one bit, -1 or 1, of the rotated vector; its estimates are scaled by a
/// factor a row that makes them right on average.
///
/// Trained numbers: the lows, then the steps; of RABITQ the signs of its [Rotation].
///
/// Thread-safe: immutable.
final class BitQuantizer extends Quantizer {
  private final int dim;
  private final int used;
  private final int bits;
  private final int codeBytes;
  private final float[] trained;
  private final @Nullable Rotation rotation;

  BitQuantizer(Coding.Kind kind, int dim, float[] trained) {
    this.dim = dim;
    this.trained = trained;
    this.rotation = kind == Coding.Kind.RABITQ ? new Rotation(dim, trained) : null;
    this.used = rotation == null ? dim : Rotation.padded(dim);
    this.bits = kind == Coding.Kind.RABITQ ? 1 : kind == Coding.Kind.SQ4U ? 4 : 6;
    this.codeBytes = codeBytes(Coding.of(kind, false), dim);
  }

  static BitQuantizer rotated(int dim, long seed) {
    return new BitQuantizer(Coding.Kind.RABITQ, dim, Rotation.randomSigns(dim, seed));
  }

  static BitQuantizer train(Coding.Kind kind, RowMatrix sample, Cancellation cancellation) {
    int dim = sample.dim();
    int levels = kind == Coding.Kind.SQ4U ? 15 : 63;
    return new BitQuantizer(
        kind, dim, Ranges.of(sample, cancellation, levels, kind == Coding.Kind.SQ4U));
  }

  @Override
  public MemorySegment trained() {
    return MemorySegment.ofArray(trained);
  }

  @Override
  public boolean isScaled() {
    return rotation != null;
  }

  private float low(int i) {
    return rotation == null ? trained[i] : -1;
  }

  private float step(int i) {
    return rotation == null ? trained[dim + i] : 2;
  }

  @Override
  public float encode(float[] vector, long to) {
    float[] values = vector;
    float length = 0;
    if (rotation != null) {
      rotation.turn(values);
    }
    int levels = (1 << bits) - 1;
    for (int i = 0; i < used; i++) {
      int level =
          rotation == null
              ? Ranges.level(values[i], low(i), step(i), levels)
              : values[i] > 0 ? 1 : 0;
      float coded = rotation == null ? low(i) + level * step(i) : values[i];
      length += coded * coded;
      put(level, i, to);
    }
    return length;
  }

  private void put(int level, int i, long to) {
    int at = i * bits;
    long address = to + (at >> 3);
    int shifted = level << (at & 7);
    or(address, shifted);
    if (shifted > 255) {
      or(address + 1, shifted >> 8);
    }
  }

  private static void or(long address, int value) {
    byte old = NativeMemory.ALL.get(ValueLayout.JAVA_BYTE, address);
    NativeMemory.ALL.set(ValueLayout.JAVA_BYTE, address, (byte) (old | value));
  }

  @Override
  public float scale(float squaredLength, float[] vector) {
    if (rotation == null) {
      return 1;
    }
    float sum = 0;
    for (int i = 0; i < used; i++) {
      sum += Math.abs(vector[i]);
    }
    return sum > 0 ? squaredLength / sum : 0;
  }

  @Override
  public void aim(long query, CodeQuery out) {
    out.ensure(codeBytes, used);
    float[] vector = out.vector;
    java.util.Arrays.fill(vector, 0);
    NativeMemory.copyOut(query, vector, dim);
    if (rotation != null) {
      rotation.turn(vector);
    }
    float offset = 0;
    for (int i = 0; i < used; i++) {
      offset += vector[i] * low(i);
      vector[i] *= step(i);
    }
    out.offset = offset;
    for (int at = 0; at < codeBytes; at++) {
      fill(out.table, at, vector);
    }
  }

  /// The table of a byte: an entry is that of the value without its lowest bit, and that bit's.
  private void fill(float[] table, int at, float[] weights) {
    int start = 256 * at;
    table[start] = 0;
    for (int bit = 0; bit < 8; bit++) {
      int place = 8 * at + bit;
      int i = place / bits;
      float weight = i < used ? weights[i] * (1 << place % bits) : 0;
      int above = 1 << bit;
      for (int value = 0; value < above; value++) {
        table[start + above + value] = table[start + value] + weight;
      }
    }
  }

  @Override
  public void products(
      CodeQuery query, RowMatrix codes, int @Nullable [] ids, int from, int count, float[] out) {
    lookUp(query, codes, codeBytes, ids, from, out, count);
  }
}
