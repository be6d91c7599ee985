package io.elanus.engine.index.vector.quantize;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.schema.DataType;
import io.elanus.engine.index.vector.kernel.NarrowKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// One narrower number a dimension, scored by the kernels for columns of such numbers: half floats,
/// or a byte `u` that stands for `low(i) + u × step(i)`.
///
/// Trained numbers: the lows, then the steps; 0 and 1 for floats.
///
/// Thread-safe: immutable.
final class ScalarQuantizer extends Quantizer {
  /// A stored byte is the level less this.
  private static final int MIDDLE = 128;

  private static final ValueLayout.OfShort SHORT =
      ValueLayout.JAVA_SHORT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private final Coding.Kind kind;
  private final int dim;
  private final float[] trained;
  private final NarrowKernels kernels;

  ScalarQuantizer(Coding.Kind kind, int dim, float[] trained) {
    this.kind = kind;
    this.dim = dim;
    this.trained = trained;
    this.kernels = Objects.requireNonNull(NarrowKernels.of(typeOf(kind)));
  }

  private static DataType typeOf(Coding.Kind kind) {
    return switch (kind) {
      case FP16 -> DataType.FLOAT16_VECTOR;
      case BF16 -> DataType.BFLOAT16_VECTOR;
      default -> DataType.INT8_VECTOR;
    };
  }

  static ScalarQuantizer train(Coding.Kind kind, RowMatrix sample, Cancellation cancellation) {
    int dim = sample.dim();
    if (kind == Coding.Kind.SQ8) {
      return new ScalarQuantizer(kind, dim, Ranges.of(sample, cancellation, 255, false));
    }
    float[] trained = new float[2 * dim];
    Arrays.fill(trained, dim, 2 * dim, 1);
    return new ScalarQuantizer(kind, dim, trained);
  }

  @Override
  public MemorySegment trained() {
    return MemorySegment.ofArray(trained);
  }

  @Override
  public float encode(float[] vector, long to) {
    float length = 0;
    for (int i = 0; i < dim; i++) {
      float coded = put(vector[i], i, to);
      length += coded * coded;
    }
    return length;
  }

  /// Writes one number and answers what it stands for.
  private float put(float value, int i, long to) {
    return switch (kind) {
      case FP16 -> {
        float held = Math.clamp(value, -65504f, 65504f);
        short half = Float.floatToFloat16(held);
        NativeMemory.ALL.set(SHORT, to + 2L * i, half);
        yield Float.float16ToFloat(half);
      }
      case BF16 -> {
        int bits = Float.floatToRawIntBits(value);
        int rounded = bits + 0x7FFF + (bits >>> 16 & 1) & 0xFFFF0000;
        NativeMemory.ALL.set(SHORT, to + 2L * i, (short) (rounded >>> 16));
        yield Float.intBitsToFloat(rounded);
      }
      default -> {
        int level = Ranges.level(value, trained[i], trained[dim + i], 255);
        NativeMemory.ALL.set(ValueLayout.JAVA_BYTE, to + i, (byte) (level - MIDDLE));
        yield trained[i] + level * trained[dim + i];
      }
    };
  }

  @Override
  public void aim(long query, CodeQuery out) {
    out.ensureWeights(dim);
    long weights = out.weights.address();
    float offset = 0;
    int middle = kind == Coding.Kind.SQ8 ? MIDDLE : 0;
    for (int i = 0; i < dim; i++) {
      float value = NativeMemory.floatAt(query + 4L * i);
      offset += value * (trained[i] + middle * trained[dim + i]);
      NativeMemory.putFloat(weights + 4L * i, value * trained[dim + i]);
    }
    out.offset = offset;
  }

  @Override
  public void products(
      CodeQuery query, RowMatrix codes, int @Nullable [] ids, int from, int count, float[] out) {
    kernels.dots(query.weights.address(), new NarrowKernels.Rows(codes, ids, from, count), out);
    float offset = query.offset;
    for (int i = 0; i < count; i++) {
      out[i] += offset;
    }
  }
}
