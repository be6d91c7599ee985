package io.elanus.engine.index.vector.quantize;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.kernel.FastScanKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/// A query prepared for asymmetric distance computation by a [Quantizer]. It holds a lookup table
/// with 256 entries per code byte, or per-dimension weights for [ScalarQuantizer]. Instances are
/// reusable.
///
/// Not thread-safe.
public final class QuantizedQuery {
  private static final FastScanKernels KERNELS = FastScanKernels.BEST;

  /// The limits of [FastScanKernels] on table entries and on subspaces per call.
  private static final int MAX_ENTRY = 63;

  private static final int MAX_NIBBLES = 512;

  float[] table = new float[0];
  float[] vector = new float[0];
  final float[] subspaceProducts = new float[256];
  private int[] codeBuffer = new int[0];
  MemorySegment weights = MemorySegment.NULL;

  /// A constant that is added to every dot product.
  float offset;

  /// The Fast Scan tables, one per [#MAX_NIBBLES] nibbles. A sum of their entries represents the
  /// dot product `nibbleOffset + nibbleScale × sum`.
  private byte[][] nibbleTables = new byte[0][];

  private float nibbleOffset;
  private float nibbleScale;
  private short[] scores = new short[0];
  private float[] products = new float[0];
  private float[] floatBuffer = new float[0];

  void ensureCapacity(int codeBytes, int dim) {
    if (table.length < 256 * codeBytes) {
      WorkScope.reserve(4 * (256L * codeBytes - table.length));
      table = new float[256 * codeBytes];
    }
    if (vector.length < dim) {
      vector = new float[dim];
    }
  }

  /// Returns a reusable buffer for `count` 32-bit words of codes.
  int[] codeBuffer(int count) {
    if (codeBuffer.length < count) {
      WorkScope.reserve((long) Integer.BYTES * (count - codeBuffer.length));
      codeBuffer = new int[count];
    }
    return codeBuffer;
  }

  void ensureWeights(int dim) {
    if (weights.byteSize() < 4L * dim) {
      weights = Arena.ofAuto().allocate(4L * dim, 64);
    }
  }

  /// Converts the byte tables to the 6-bit nibble tables of [FastScanKernels#scoreGroup]. The two
  /// nibbles of each byte must contribute independently.
  ///
  /// @param bytes the length of a code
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

  /// Returns the contribution of a nibble value. Low-nibble entries include the contribution of a
  /// zero high nibble, so it is subtracted from high-nibble entries.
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

  /// Estimates the dot products with `count` codes of `bytes` bytes, stored in fast-scan groups at
  /// address `codes`.
  ///
  /// @return a buffer, padded to whole groups, that is valid until the next call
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
        // A group stores 16 vectors, so each nibble of the code takes 8 bytes.
        long group = codes + (long) bytes * pos + 8L * nibble;
        KERNELS.scoreGroup(new FastScanKernels.Group(group, width), table, 0, scores, pos);
      }
      for (int i = 0; i < count; i++) {
        products[i] += nibbleScale * scores[i];
      }
    }
    return products;
  }

  /// Copies `count` floats to the heap, where loops over them are auto-vectorized. The returned
  /// buffer is valid until the next call.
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
