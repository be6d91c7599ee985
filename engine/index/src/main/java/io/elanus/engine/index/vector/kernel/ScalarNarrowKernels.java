package io.elanus.engine.index.vector.kernel;

import io.elanus.base.schema.DataType;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;

/// The fallback for the SIMD [NarrowKernels] when the Vector API is unavailable, or a vector is
/// shorter than one register.
final class ScalarNarrowKernels extends NarrowKernels {
  private static final ValueLayout.OfShort SHORT =
      ValueLayout.JAVA_SHORT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private final DataType type;

  ScalarNarrowKernels(DataType type) {
    super(type == DataType.INT8_VECTOR ? Byte.BYTES : Short.BYTES);
    this.type = type;
  }

  private static short shortAt(long address) {
    return NativeMemory.ALL.get(SHORT, address);
  }

  private float elementAt(long row, int i) {
    return switch (type) {
      case FLOAT16_VECTOR -> Float.float16ToFloat(shortAt(row + 2L * i));
      case BFLOAT16_VECTOR -> Float.intBitsToFloat(shortAt(row + 2L * i) << 16);
      default -> NativeMemory.ALL.get(ValueLayout.JAVA_BYTE, row + i);
    };
  }

  @Override
  void dot4(long query, Rows rows, int pos, float[] out) {
    for (int r = pos; r < pos + 4; r++) {
      long row = rows.addressOf(r);
      float sum = 0;
      for (int i = 0; i < rows.matrix().dim(); i++) {
        sum += NativeMemory.ALL.get(NativeMemory.FLOAT, query + 4L * i) * elementAt(row, i);
      }
      out[r] = sum;
    }
  }

  @Override
  void squaredL2x4(long query, Rows rows, int pos, float[] out) {
    for (int r = pos; r < pos + 4; r++) {
      long row = rows.addressOf(r);
      float sum = 0;
      for (int i = 0; i < rows.matrix().dim(); i++) {
        float d = NativeMemory.ALL.get(NativeMemory.FLOAT, query + 4L * i) - elementAt(row, i);
        sum += d * d;
      }
      out[r] = sum;
    }
  }

  @Override
  void widenUnchecked(long from, int dim, long to) {
    for (int i = 0; i < dim; i++) {
      NativeMemory.putFloat(to + 4L * i, elementAt(from, i));
    }
  }
}
