package io.elanus.engine.index.vector.quantize;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.kernel.CodeKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/// A query as a [Quantizer] wants it: a look-up table of 256 numbers for each byte of a code, or
/// weights for codes that are numbers. Reusable.
///
/// Confined to the caller.
public final class CodeQuery {
  private static final CodeKernels KERNELS = CodeKernels.BEST;

  /// The largest entry and the most sub-spaces that the kernels take at once.
  private static final int MAX_ENTRY = 63;

  private static final int MAX_HALVES = 512;

  float[] table = new float[0];
  float[] vector = new float[0];
  final float[] partProducts = new float[256];
  private int[] copied = new int[0];
  MemorySegment weights = MemorySegment.NULL;

  /// What every code's product with the query has on top.
  float offset;

  private byte[][] halves = new byte[0][];
  private float halvesOffset;
  private float halvesUnit;
  private short[] scores = new short[0];
  private float[] products = new float[0];
  private float[] numbers = new float[0];

  void ensure(int tableBytes, int dim) {
    if (table.length < 256 * tableBytes) {
      WorkScope.reserve(4 * (256L * tableBytes - table.length));
      table = new float[256 * tableBytes];
    }
    if (vector.length < dim) {
      vector = new float[dim];
    }
  }

  /// Room for `count` numbers of codes.
  int[] copy(int count) {
    if (copied.length < count) {
      copied = new int[count];
    }
    return copied;
  }

  void ensureWeights(int dim) {
    if (weights.byteSize() < 4L * dim) {
      weights = Arena.ofAuto().allocate(4L * dim, 64);
    }
  }

  /// Rounds the tables of bytes, whose halves must add to a product independently of each other, to
  /// what [io.elanus.engine.index.vector.kernel.CodeKernels#scoreGroup] takes: an entry a value of
  /// a half.
  public void halve(int bytes) {
    float widest = Float.MIN_NORMAL;
    halvesOffset = offset;
    for (int half = 0; half < 2 * bytes; half++) {
      float low = low(half);
      halvesOffset += low;
      for (int value = 0; value < 16; value++) {
        widest = Math.max(widest, entry(half, value) - low);
      }
    }
    halvesUnit = widest / MAX_ENTRY;
    int tables = (2 * bytes + MAX_HALVES - 1) / MAX_HALVES;
    int tableBytes = 16 * Math.min(MAX_HALVES, 2 * bytes);
    if (halves.length < tables || halves[0].length < tableBytes) {
      halves = new byte[tables][tableBytes];
    }
    for (int half = 0; half < 2 * bytes; half++) {
      float low = low(half);
      byte[] table = halves[half / MAX_HALVES];
      for (int value = 0; value < 16; value++) {
        float above = (entry(half, value) - low) / halvesUnit;
        table[16 * (half % MAX_HALVES) + value] = (byte) (int) (above + 0.5f);
      }
    }
  }

  /// What a value of a half adds; a lower half's entries have those of the upper half at 0 on top.
  private float entry(int half, int value) {
    int at = 256 * (half >> 1);
    return half % 2 == 0 ? table[at + value] : table[at + 16 * value] - table[at];
  }

  private float low(int half) {
    float low = entry(half, 0);
    for (int value = 1; value < 16; value++) {
      low = Math.min(low, entry(half, value));
    }
    return low;
  }

  /// Estimated products of the query with `count` codes in groups of 16, the first at `codes`;
  /// valid until the next call. There is room for whole groups.
  public float[] products(long codes, int bytes, int count) {
    int padded = (count + 15) / 16 * 16;
    if (products.length < padded) {
      products = new float[padded];
      scores = new short[padded];
    }
    Arrays.fill(products, 0, count, halvesOffset);
    for (int half = 0; half < 2 * bytes; half += MAX_HALVES) {
      int width = Math.min(MAX_HALVES, 2 * bytes - half);
      byte[] table = halves[half / MAX_HALVES];
      for (int at = 0; at < count; at += 16) {
        long group = codes + (long) bytes * at + 8L * half;
        KERNELS.scoreGroup(new CodeKernels.Group(group, width), table, 0, scores, at);
      }
      for (int i = 0; i < count; i++) {
        products[i] += halvesUnit * scores[i];
      }
    }
    return products;
  }

  /// Copies `count` float32 of native memory to the heap, where loops over them take many at once;
  /// valid until the next call.
  public float[] numbers(long address, int count) {
    if (numbers.length < count) {
      numbers = new float[count];
    }
    NativeMemory.copyOut(address, numbers, count);
    return numbers;
  }

  /// Returns the approximate size on the heap.
  public long sizeBytes() {
    return 4L * (table.length + vector.length + copied.length + numbers.length);
  }
}
