package io.elanus.engine.index.vector.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.elanus.base.schema.DataType;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/// Compares the float16, bfloat16 and int8 kernels with float64 arithmetic.
class NarrowKernelsTest {
  private static final List<DataType> TYPES =
      List.of(DataType.FLOAT16_VECTOR, DataType.BFLOAT16_VECTOR, DataType.INT8_VECTOR);

  @Test
  void everyHalfPrecisionNumberIsWidenedExactly() {
    for (DataType type : TYPES) {
      assertWidensAllValues(type, Objects.requireNonNull(NarrowKernels.of(type)));
      assertWidensAllValues(type, new ScalarNarrowKernels(type));
    }
  }

  private static void assertWidensAllValues(DataType type, NarrowKernels kernels) {
    int bytes = type.widthBytes(1);
    int values = 1 << (Byte.SIZE * bytes);
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment stored = arena.allocate((long) bytes * values);
      for (int i = 0; i < values; i++) {
        if (bytes == 2) {
          stored.set(ValueLayout.JAVA_SHORT, 2L * i, (short) i);
        } else {
          stored.set(ValueLayout.JAVA_BYTE, i, (byte) i);
        }
      }
      MemorySegment wide = arena.allocate(4L * values);
      kernels.widen(NativeMemory.addressOf(stored), values, NativeMemory.addressOf(wide));
      for (int i = 0; i < values; i++) {
        float expected =
            switch (type) {
              case FLOAT16_VECTOR -> Float.float16ToFloat((short) i);
              case BFLOAT16_VECTOR -> Float.intBitsToFloat(i << 16);
              default -> (byte) i;
            };
        if (Float.isFinite(expected)) {
          int bits = wide.get(ValueLayout.JAVA_INT, 4L * i);
          assertThat(bits).as("%s %x", type, i).isEqualTo(Float.floatToRawIntBits(expected));
        }
      }
    }
  }

  /// The rows are surrounded by 0x7F bytes, so that an out-of-bounds read changes the result.
  @Test
  void distancesAgreeWithDoubleSumsForEveryDimensionAndCount() {
    SplittableRandom random = new SplittableRandom(5);
    for (DataType type : TYPES) {
      NarrowKernels best = Objects.requireNonNull(NarrowKernels.of(type));
      for (int dim : new int[] {1, 2, 7, 15, 16, 17, 31, 32, 33, 100, 129, 768}) {
        check(type, best, dim, random);
        check(type, new ScalarNarrowKernels(type), dim, random);
      }
    }
  }

  private static void check(
      DataType type, NarrowKernels kernels, int dim, SplittableRandom random) {
    int width = type.widthBytes(dim);
    int rows = 7;
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment memory = arena.allocate((long) width * rows + 128).fill((byte) 0x7F);
      long base = NativeMemory.addressOf(memory) + 64;
      MemorySegment query = arena.allocate(4L * dim);
      float[][] values = new float[rows][dim];
      for (int i = 0; i < dim; i++) {
        query.setAtIndex(ValueLayout.JAVA_FLOAT, i, random.nextFloat() - 0.5f);
        for (int r = 0; r < rows; r++) {
          values[r][i] = put(type, memory, 64 + (long) r * width, i, random);
        }
      }
      RowMatrix matrix = new RowMatrix(base, width, dim, rows);
      for (int count = 1; count <= rows; count++) {
        int[] ids = random.ints(count, 0, rows).toArray();
        float[] dots = new float[8];
        float[] distances = new float[8];
        float[] block = new float[8];
        kernels.dots(
            NativeMemory.addressOf(query), new NarrowKernels.Rows(matrix, ids, 0, count), dots);
        kernels.squaredL2s(
            NativeMemory.addressOf(query),
            new NarrowKernels.Rows(matrix, ids, 0, count),
            distances);
        kernels.dots(
            NativeMemory.addressOf(query),
            new NarrowKernels.Rows(matrix, null, rows - count, count),
            block);
        for (int i = 0; i < count; i++) {
          String description = type + " dim " + dim + " row " + i + " of " + count;
          assertNear(description, dots[i], query, values[ids[i]], /* isL2= */ false);
          assertNear(description, distances[i], query, values[ids[i]], /* isL2= */ true);
          assertNear(description, block[i], query, values[rows - count + i], /* isL2= */ false);
        }
      }
    }
  }

  /// Stores a random element `i` in the row at byte offset `row` and returns its exact value. Some
  /// float16 values are subnormal.
  private static float put(
      DataType type, MemorySegment memory, long row, int i, SplittableRandom random) {
    float value = random.nextFloat() * 2 - 1;
    return switch (type) {
      case FLOAT16_VECTOR -> {
        short half = Float.floatToFloat16(random.nextInt(9) == 0 ? value * 0x1p-15f : value);
        memory.set(ValueLayout.JAVA_SHORT_UNALIGNED, row + 2L * i, half);
        yield Float.float16ToFloat(half);
      }
      case BFLOAT16_VECTOR -> {
        short half = (short) (Float.floatToRawIntBits(value) >>> 16);
        memory.set(ValueLayout.JAVA_SHORT_UNALIGNED, row + 2L * i, half);
        yield Float.intBitsToFloat(half << 16);
      }
      default -> {
        byte int8 = (byte) random.nextInt(256);
        memory.set(ValueLayout.JAVA_BYTE, row + i, int8);
        yield int8;
      }
    };
  }

  private static void assertNear(
      String description, float actual, MemorySegment query, float[] row, boolean isL2) {
    double expected = 0;
    double size = 0;
    for (int i = 0; i < row.length; i++) {
      double q = query.getAtIndex(ValueLayout.JAVA_FLOAT, i);
      double term = isL2 ? (q - row[i]) * (q - row[i]) : q * row[i];
      expected += term;
      size += Math.abs(term);
    }
    assertThat((double) actual).as(description).isCloseTo(expected, within(1e-6 * size + 1e-9));
  }
}
