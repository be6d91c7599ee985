package io.elanus.engine.index.vector.quantize;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.kernel.FastScanKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/// A query as a [Quantizer] wants it: a look-up table of 256 numbers for each byte of a code, or
/// weights for codes that are numbers. Reusable.
///
/// Confined to the caller.
public final class QuantizedQuery {
  private static final FastScanKernels KERNELS = FastScanKernels.BEST;

  /// The largest entry and the most sub-spaces that the kernels take at once.
  private static final int MAX_ENTRY = 63;

  private static final int MAX_NIBBLES = 512;

  float[] table = new float[0];
  float[] vector = new float[0];
  final float[] subspaceProducts = new float[256];
  private int[] codeBuffer = new int[0];
  MemorySegment weights = MemorySegment.NULL;

  /// What every code's product with the query has on top.
  float offset;

  private byte[][] nibbleTables = new byte[0][];
  private float nibbleOffset;
  private float nibbleScale;
  private short[] scores = new short[0];
  private float[] products = new float[0];
  private float[] floatBuffer = new float[0];

  void ensureCapacity(int tableBytes, int dim) {
    if (table.length < 256 * tableBytes) {
      WorkScope.reserve(4 * (256L * tableBytes - table.length));
      table = new float[256 * tableBytes];
    }
    if (vector.length < dim) {
      vector = new float[dim];
    }
  }

  /// Room for `count` numbers of codes.
  int[] codeBuffer(int count) {
    if (codeBuffer.length < count) {
      codeBuffer = new int[count];
    }
    return codeBuffer;
  }

  void ensureWeights(int dim) {
    if (weights.byteSize() < 4L * dim) {
      weights = Arena.ofAuto().allocate(4L * dim, 64);
    }
  }

  /// Rounds the tables of bytes, whose halves must add to a product independently of each other, to
  /// what [io.elanus.engine.index.vector.kernel.FastScanKernels#scoreGroup] takes: an entry a value
  /// of a half.
  public void prepareFastScan(int bytes) {
    float widest = Float.MIN_NORMAL;
    nibbleOffset = offset;
    for (int nibble = 0; nibble < 2 * bytes; nibble++) {
      float low = minEntry(nibble);
      nibbleOffset += low;
      for (int value = 0; value < 16; value++) {
        widest = Math.max(widest, entry(nibble, value) - low);
      }
    }
    nibbleScale = widest / MAX_ENTRY;
    int tables = (2 * bytes + MAX_NIBBLES - 1) / MAX_NIBBLES;
    int tableBytes = 16 * Math.min(MAX_NIBBLES, 2 * bytes);
    if (nibbleTables.length < tables || nibbleTables[0].length < tableBytes) {
      nibbleTables = new byte[tables][tableBytes];
    }
    for (int nibble = 0; nibble < 2 * bytes; nibble++) {
      float low = minEntry(nibble);
      byte[] table = nibbleTables[nibble / MAX_NIBBLES];
      for (int value = 0; value < 16; value++) {
        float above = (entry(nibble, value) - low) / nibbleScale;
        table[16 * (nibble % MAX_NIBBLES) + value] = (byte) (int) (above + 0.5f);
      }
    }
  }

  /// What a value of a half adds; a lower half's entries have those of the upper half at 0 on top.
  private float entry(int nibble, int value) {
    int pos = 256 * (nibble >> 1);
    return nibble % 2 == 0 ? table[pos + value] : table[pos + 16 * value] - table[pos];
  }

  private float minEntry(int nibble) {
    float low = entry(nibble, 0);
    for (int value = 1; value < 16; value++) {
      low = Math.min(low, entry(nibble, value));
    }
    return low;
  }

  /// Estimated products of the query with `count` codes in groups of 16, the first at `codes`;
  /// valid until the next call. There is room for whole groups.
  public float[] dotProducts(long codes, int bytes, int count) {
    int padded = (count + 15) / 16 * 16;
    if (products.length < padded) {
      products = new float[padded];
      scores = new short[padded];
    }
    Arrays.fill(products, 0, count, nibbleOffset);
    for (int nibble = 0; nibble < 2 * bytes; nibble += MAX_NIBBLES) {
      int width = Math.min(MAX_NIBBLES, 2 * bytes - nibble);
      byte[] table = nibbleTables[nibble / MAX_NIBBLES];
      for (int pos = 0; pos < count; pos += 16) {
        long group = codes + (long) bytes * pos + 8L * nibble;
        KERNELS.scoreGroup(new FastScanKernels.Group(group, width), table, 0, scores, pos);
      }
      for (int i = 0; i < count; i++) {
        products[i] += nibbleScale * scores[i];
      }
    }
    return products;
  }

  /// Copies `count` float32 of native memory to the heap, where loops over them take many at once;
  /// valid until the next call.
  public float[] copyFloats(long address, int count) {
    if (floatBuffer.length < count) {
      floatBuffer = new float[count];
    }
    NativeMemory.copyOut(address, floatBuffer, count);
    return floatBuffer;
  }

  /// Returns the approximate size on the heap.
  public long sizeBytes() {
    return 4L * (table.length + vector.length + codeBuffer.length + floatBuffer.length);
  }
}
