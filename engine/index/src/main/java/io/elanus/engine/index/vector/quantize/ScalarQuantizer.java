package io.elanus.engine.index.vector.quantize;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.schema.DataType;
import io.elanus.engine.index.vector.kernel.NarrowKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Quantizes each dimension to float16, bfloat16 or one byte, so that [NarrowKernels] can score the
/// codes. For SQ8, level `u` in dimension `i` represents `low(i) + u × step(i)`.
///
/// The parameters are all lows followed by all steps; they are 0 and 1 for the floating-point
/// kinds.
///
/// Immutable.
final class ScalarQuantizer extends Quantizer {
  /// Subtracted from a level to store it as a signed byte.
  private static final int BIAS = 128;

  private final Quantization.Kind kind;
  private final int dim;
  private final float[] parameters;
  private final NarrowKernels kernels;

  ScalarQuantizer(Quantization.Kind kind, int dim, float[] parameters) {
    this.kind = kind;
    this.dim = dim;
    this.parameters = parameters;
    this.kernels = Objects.requireNonNull(NarrowKernels.of(typeOf(kind)));
  }

  private static DataType typeOf(Quantization.Kind kind) {
    return switch (kind) {
      case FP16 -> DataType.FLOAT16_VECTOR;
      case BF16 -> DataType.BFLOAT16_VECTOR;
      default -> DataType.INT8_VECTOR;
    };
  }

  static ScalarQuantizer train(
      Quantization.Kind kind, RowMatrix sample, Cancellation cancellation) {
    int dim = sample.dim();
    if (kind == Quantization.Kind.SQ8) {
      return new ScalarQuantizer(
          kind,
          dim,
          QuantizationRanges.train(
              sample, cancellation, /* maxLevel= */ 255, /* isUniform= */ false));
    }
    float[] parameters = new float[2 * dim];
    Arrays.fill(parameters, dim, 2 * dim, 1);
    return new ScalarQuantizer(kind, dim, parameters);
  }

  @Override
  public MemorySegment parameters() {
    return MemorySegment.ofArray(parameters);
  }

  @Override
  public float encode(float[] vector, long to) {
    float squaredNorm = 0;
    for (int i = 0; i < dim; i++) {
      float decoded = put(vector[i], i, to);
      squaredNorm += decoded * decoded;
    }
    return squaredNorm;
  }

  /// Encodes dimension `i` and returns its decoded value. FP16 is clamped to its finite range of
  /// ±65504. BF16 is rounded to the nearest value, with ties to even.
  private float put(float value, int i, long to) {
    return switch (kind) {
      case FP16 -> {
        float clamped = Math.clamp(value, -65504f, 65504f);
        short half = Float.floatToFloat16(clamped);
        NativeMemory.putShort(to + 2L * i, half);
        yield Float.float16ToFloat(half);
      }
      case BF16 -> {
        int bits = Float.floatToRawIntBits(value);
        int rounded = bits + 0x7FFF + (bits >>> 16 & 1) & 0xFFFF0000;
        NativeMemory.putShort(to + 2L * i, (short) (rounded >>> 16));
        yield Float.intBitsToFloat(rounded);
      }
      default -> {
        int level = QuantizationRanges.level(value, parameters[i], parameters[dim + i], 255);
        NativeMemory.putByte(to + i, (byte) (level - BIAS));
        yield parameters[i] + level * parameters[dim + i];
      }
    };
  }

  /// Splits `q · (low + level × step)` into a constant offset and the weights `q × step`, which
  /// apply directly to the stored values.
  @Override
  public void prepareQuery(long query, QuantizedQuery out) {
    out.ensureWeights(dim);
    long weights = NativeMemory.addressOf(out.weights);
    float offset = 0;
    int bias = kind == Quantization.Kind.SQ8 ? BIAS : 0;
    for (int i = 0; i < dim; i++) {
      float value = NativeMemory.floatAt(query + 4L * i);
      offset += value * (parameters[i] + bias * parameters[dim + i]);
      NativeMemory.putFloat(weights + 4L * i, value * parameters[dim + i]);
    }
    out.offset = offset;
  }

  @Override
  public void dotProducts(
      QuantizedQuery query,
      RowMatrix codes,
      int @Nullable [] ids,
      int from,
      int count,
      float[] out) {
    kernels.dots(
        NativeMemory.addressOf(query.weights),
        new NarrowKernels.Rows(codes, ids, from, count),
        out);
    float offset = query.offset;
    for (int i = 0; i < count; i++) {
      out[i] += offset;
    }
  }
}
