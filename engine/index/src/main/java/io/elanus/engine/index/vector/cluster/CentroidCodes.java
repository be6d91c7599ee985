package io.elanus.engine.index.vector.cluster;

import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.kernel.SignTable;
import io.elanus.engine.index.vector.rabitq.RaBitQEncoder;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;

/// The RaBitQ codes of [Centroids], with which the kernel that scans rows also ranks all lists.
///
/// The *priority* of a list for a point `q` is `2 q · c + bias`, where `c` is its centroid. With a
/// bias of `-|c|²`, the nearest centroid has the highest priority.
///
/// The codes are derived from the centroids, and not stored. Immutable.
final class CentroidCodes {
  private static final int GROUP = RaBitQKernels.GROUP;

  private final float[] biases;
  private final int groupBytes;
  private final MemorySegment groups;

  /// Encodes the centroids.
  ///
  /// @param biases one per list; negative infinity keeps a list out of every ranking
  CentroidCodes(Centroids centroids, float[] biases) {
    this.biases = biases;
    groupBytes = RaBitQKernels.groupBytes(centroids.dim());
    groups = NativeMemory.allocate((long) paddedCount() / GROUP * groupBytes);
    for (int list = 0; list < paddedCount(); list++) {
      if (list < biases.length) {
        encode(centroids, list);
      } else {
        NativeMemory.putInt(
            factorsAddress(list), RaBitQEncoder.packFactors(Float.NEGATIVE_INFINITY, 0));
      }
    }
  }

  /// Uses no SIMD kernel, because an index is often opened before these are compiled.
  private void encode(Centroids centroids, int list) {
    long values = centroids.addressOf(list);
    long signs =
        groupAddress(list) + RaBitQKernels.FACTOR_BYTES + RaBitQKernels.byteOf(list % GROUP);
    int sumOfMagnitudes = 0;
    for (int from = 0; from < centroids.dim(); from += Long.BYTES, signs += GROUP) {
      long eight = NativeMemory.longAt(values + from);
      int bits = 0;
      for (int i = 0; i < Long.BYTES; i++) {
        int value = (byte) (eight >> (Byte.SIZE * i));
        sumOfMagnitudes += Math.abs(value);
        bits |= (~value >>> 31) << i;
      }
      NativeMemory.putByte(signs, (byte) bits);
    }
    float scale =
        sumOfMagnitudes == 0
            ? 0
            : 2 * centroids.squaredNorm(list) / (sumOfMagnitudes * centroids.scale(list));
    NativeMemory.putInt(factorsAddress(list), RaBitQEncoder.packFactors(biases[list], scale));
  }

  private long groupAddress(int list) {
    return NativeMemory.addressOf(groups) + (long) (list / GROUP) * groupBytes;
  }

  private long factorsAddress(int list) {
    return groupAddress(list) + (long) Integer.BYTES * (list % GROUP);
  }

  /// Returns the number of lists, rounded up to whole groups.
  int paddedCount() {
    return Math.ceilDiv(biases.length, GROUP) * GROUP;
  }

  /// Returns the exact priority of a list whose centroid has the product `dot` with the point.
  float priority(int list, float dot) {
    return 2 * dot + biases[list];
  }

  /// Stores `base` plus the estimated priority of each list in the [#paddedCount] elements of `out`
  /// from `pos` on. The padding gets negative infinity.
  ///
  /// @param table that of the point; its margin turns the estimates into upper bounds
  void estimate(SignTable table, float base, float[] out, int pos) {
    try {
      long address = NativeMemory.addressOf(groups);
      for (int list = 0; list < biases.length; list += GROUP, address += groupBytes) {
        RaBitQKernels.BEST.estimate(address, table, base, /* floor= */ 0, out, pos + list);
      }
    } finally {
      Reference.reachabilityFence(groups);
    }
  }
}
