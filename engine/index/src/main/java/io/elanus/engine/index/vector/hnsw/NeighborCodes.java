package io.elanus.engine.index.vector.hnsw;

import io.elanus.engine.index.vector.dense.SearchScratch;
import io.elanus.engine.index.vector.kernel.FastScanKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;

/// Stores each node's level 0 neighbor list together with 4-bit product quantization codes of those
/// neighbors. Expanding a node then reads one contiguous block instead of one vector per neighbor
/// at a random address.
///
/// A vector is split into subspaces of `subDim` dimensions, padded with zeros. Its code in each
/// subspace is the nearest of 16 centroids.
///
/// `blocks` has `blockBytes` per row: `16 × groups` int32 neighbours (-1 if unused), then `groups`
/// code groups in the layout of [FastScanKernels], then zeros up to a multiple of 64.
///
/// `codebooks` has `subspaces × subDim × 16` float32 values. Coordinate `j` of centroid `k` in
/// subspace `s` is at index `(s × subDim + j) × 16 + k`.
///
/// Immutable.
final class NeighborCodes {
  /// Codes save too little below this dimension, and are too coarse above [#MAX_DIM].
  static final int MIN_DIM = 32;

  static final int MAX_DIM = 2048;

  /// The largest lookup table entry that the Fast Scan kernels accept.
  static final int MAX_ENTRY = 63;

  /// The number of neighbors whose codes are interleaved and scored together.
  private static final int GROUP = 16;

  /// The number of centroids at each end of a coordinate's range that may be outliers.
  private static final int TRIMMED_CENTROIDS = 3;

  /// The typical ratio between the range of all 16 centroids and their trimmed range.
  private static final float FULL_TO_TRIMMED_RANGE = 2.2f;

  /// A subspace contains outliers if its squared range exceeds the typical one by this factor.
  private static final float OUTLIER_RANGE_FACTOR = 4;

  final int dim;
  final int subDim;
  final int subspaces;
  final int groups;
  final int blockBytes;
  final MemorySegment blocks;
  final MemorySegment codebooks;
  private final float[] centroids;
  private final long blocksAddress;

  /// The squared distance at which table entries are clipped, so that outliers do not consume the
  /// table's resolution; 0 if there are no outliers.
  private final float clipRange;

  NeighborCodes(int dim, int subDim, int m, MemorySegment blocks, MemorySegment codebooks) {
    this.dim = dim;
    this.subDim = subDim;
    this.subspaces = subspaces(dim, subDim);
    this.groups = groups(m);
    this.blockBytes = blockBytes(dim, subDim, m);
    this.blocks = blocks;
    this.codebooks = codebooks;
    this.centroids = codebooks.toArray(ValueLayout.JAVA_FLOAT_UNALIGNED);
    this.blocksAddress = blocks.address();
    this.clipRange = clipRange();
  }

  private float clipRange() {
    float widest = 0;
    float widestTrimmed = 0;
    for (int s = 0; s < subspaces; s++) {
      float full = 0;
      float inner = 0;
      for (int x = s * subDim; x < (s + 1) * subDim; x++) {
        float[] values = Arrays.copyOfRange(centroids, 16 * x, 16 * x + 16);
        Arrays.sort(values);
        float outer = values[15] - values[0];
        float within =
            FULL_TO_TRIMMED_RANGE * (values[15 - TRIMMED_CENTROIDS] - values[TRIMMED_CENTROIDS]);
        full += outer * outer;
        inner += within * within;
      }
      widest = Math.max(widest, full);
      widestTrimmed = Math.max(widestTrimmed, inner);
    }
    return widest > OUTLIER_RANGE_FACTOR * widestTrimmed ? widestTrimmed : 0;
  }

  static boolean supportsDim(int dim) {
    return dim >= MIN_DIM && dim <= MAX_DIM;
  }

  /// Returns the number of dimensions per subspace. One dimension per subspace loses no recall at
  /// equal `ef`, but takes 17 bytes per dimension and row. Larger vectors get coarser codes and
  /// need a somewhat larger `ef`.
  static int subDimOf(int dim) {
    return dim <= 128 ? 1 : dim <= 512 ? 2 : 4;
  }

  /// Returns the number of subspaces, rounded up to a multiple of 4.
  static int subspaces(int dim, int subDim) {
    int needed = (dim + subDim - 1) / subDim;
    return (needed + 3) / 4 * 4;
  }

  private static int groups(int m) {
    return (2 * m + GROUP - 1) / GROUP;
  }

  static int blockBytes(int dim, int subDim, int m) {
    // Per group: 16 int32 links, and 16 four-bit codes (8 bytes) per subspace.
    int bytes = groups(m) * (4 * GROUP + 8 * subspaces(dim, subDim));
    return (bytes + 63) / 64 * 64;
  }

  static long codebookBytes(int dim, int subDim) {
    // 16 float32 centroid values per coordinate.
    return 64L * subspaces(dim, subDim) * subDim;
  }

  /// Returns the number of neighbors that a block can hold.
  int width() {
    return GROUP * groups;
  }

  long block(int row) {
    return blocksAddress + (long) blockBytes * row;
  }

  static int linkAt(long block, int i) {
    return NativeMemory.intAt(block + 4L * i);
  }

  /// Returns the address of a code group within a block.
  long codes(long block, int group) {
    return block + 4L * GROUP * groups + 8L * subspaces * group;
  }

  /// Fills `scratch.codeTable` with each code's contribution to the similarity with the query,
  /// scaled so that the widest subspace spans `[0, MAX_ENTRY]`. For L2, outlying distances are
  /// clipped instead of widening the scale.
  void fillTable(long query, boolean isL2, SearchScratch scratch) {
    float[] padded = scratch.codeQuery;
    NativeMemory.copyOut(query, padded, dim);
    Arrays.fill(padded, dim, padded.length, 0);
    float[] partialScores = scratch.partialScores;
    float widest =
        FastScanKernels.BEST.computePartialScores(padded, centroids, subDim, isL2, partialScores);
    byte[] table = scratch.codeTable;
    if (isL2 && clipRange > 0) {
      fillClipped(partialScores, table);
      return;
    }
    float scale = MAX_ENTRY / Math.max(widest, Float.MIN_NORMAL);
    for (int i = 0; i < 16 * subspaces; i++) {
      table[i] = (byte) (int) (partialScores[i] * scale + 0.5f);
    }
  }

  /// Gives each subspace's best centroid [#MAX_ENTRY], and 0 to those at least `clipRange` worse.
  private void fillClipped(float[] partialScores, byte[] table) {
    float scale = MAX_ENTRY / clipRange;
    for (int from = 0; from < 16 * subspaces; from += 16) {
      float best = 0;
      for (int i = from; i < from + 16; i++) {
        best = Math.max(best, partialScores[i]);
      }
      for (int i = from; i < from + 16; i++) {
        float penalty = Math.min(MAX_ENTRY, (best - partialScores[i]) * scale);
        table[i] = (byte) (int) (MAX_ENTRY - penalty + 0.5f);
      }
    }
  }

  /// Returns a vector's code in one subspace. `vector` must be zero-padded to `subspaces × subDim`.
  static int nearest(float[] centroids, float[] vector, int subspace, int subDim) {
    int best = 0;
    float min = Float.POSITIVE_INFINITY;
    for (int k = 0; k < 16; k++) {
      float distance = 0;
      for (int j = 0; j < subDim; j++) {
        int x = subspace * subDim + j;
        float d = vector[x] - centroids[16 * x + k];
        distance += d * d;
      }
      if (distance < min) {
        min = distance;
        best = k;
      }
    }
    return best;
  }
}
