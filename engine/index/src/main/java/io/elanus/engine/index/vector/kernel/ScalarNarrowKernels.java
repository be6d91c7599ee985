package io.elanus.engine.index.vector.kernel;

import io.elanus.base.schema.DataType;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;

/// The fallback for [SimdNarrowKernels] when vector conversions are unavailable, or a row is
/// shorter than one register. It widens four rows at a time and passes them to [VectorKernels], for
/// which each calling thread keeps a buffer of 16 bytes per dimension.
final class ScalarNarrowKernels extends NarrowKernels {
  private static final ValueLayout.OfShort SHORT =
      ValueLayout.JAVA_SHORT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private static final ThreadLocal<Buffer> BUFFER = ThreadLocal.withInitial(Buffer::new);

  ScalarNarrowKernels(DataType type) {
    super(type);
  }

  private static short shortAt(long address) {
    return NativeMemory.ALL.get(SHORT, address);
  }

  /// Converts a finite value by moving its fields into place and correcting the exponent's bias.
  /// The JDK's method is many times slower on a processor that has no instruction for it.
  private static float float16ToFloat(short bits) {
    return Float.intBitsToFloat((bits << 13) & 0x8FFFE000) * 0x1p112f;
  }

  private float elementAt(long row, int i) {
    if (type == DataType.INT8_VECTOR) {
      return NativeMemory.ALL.get(ValueLayout.JAVA_BYTE, row + i);
    }
    short bits = shortAt(row + 2L * i);
    return type == DataType.FLOAT16_VECTOR
        ? float16ToFloat(bits)
        : Float.intBitsToFloat(bits << 16);
  }

  @Override
  void widenUnchecked(long from, int dim, long to) {
    for (int i = 0; i < dim; i++) {
      NativeMemory.ALL.set(NativeMemory.FLOAT, to + 4L * i, elementAt(from, i));
    }
  }

  @Override
  void score(long query, Rows rows, boolean isL2, float[] out) {
    int dim = rows.matrix().dim();
    Buffer buffer = BUFFER.get();
    RowMatrix wide = buffer.rowsOf(dim);
    for (int pos = 0; pos < rows.count(); pos += 4) {
      int count = Math.min(4, rows.count() - pos);
      for (int i = 0; i < count; i++) {
        widenUnchecked(rows.addressOf(pos + i), dim, wide.addressOf(i));
      }
      if (isL2) {
        VectorKernels.BEST.squaredL2Block(query, wide, 0, count, buffer.scores);
      } else {
        VectorKernels.BEST.dotBlock(query, wide, 0, count, buffer.scores);
      }
      System.arraycopy(buffer.scores, 0, out, pos, 4);
    }
  }

  /// Four widened rows and their scores.
  private static final class Buffer {
    final float[] scores = new float[4];
    private MemorySegment memory = MemorySegment.NULL;
    private RowMatrix rows = new RowMatrix(0, 0, 0, 0);

    RowMatrix rowsOf(int dim) {
      if (rows.dim() != dim) {
        // Each row starts a cache line.
        long stride = (4L * dim + 63) & -64;
        if (memory.byteSize() < 4 * stride) {
          memory = NativeMemory.allocate(4 * stride);
        }
        rows = new RowMatrix(NativeMemory.addressOf(memory), stride, dim, 4);
      }
      return rows;
    }
  }
}
