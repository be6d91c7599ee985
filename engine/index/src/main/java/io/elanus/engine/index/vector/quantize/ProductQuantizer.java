package io.elanus.engine.index.vector.quantize;

import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/// Splits a vector into subvectors and encodes each one as its nearest centroid. See Jégou, Douze
/// and Schmid, "Product Quantization for Nearest Neighbor Search" (2011).
///
/// In the private methods, `start` is a codebook's offset in floats and `count` its number of
/// centroids, at most 256. A query's table has 256 entries per code byte.
///
/// Each further stage encodes the residual of the previous stages. A stage of more than eight bits
/// is split into several with the same total. Codes of up to four bits share bytes.
///
/// The parameters are one codebook of `subDim × 2^bits` values per stage and subspace, with
/// coordinate `j` of centroid `k` at index `j × 2^bits + k`.
///
/// Immutable once trained.
final class ProductQuantizer extends Quantizer {
  private static final int ITERATIONS = 8;

  private final int dim;
  private final int subspaces;
  private final int subDim;
  private final int[] stageBits;
  private final int[] starts;
  private final int codeBytes;

  /// Kept off-heap, because each loaded segment needs up to 1 KiB per dimension and stage.
  private final MemorySegment codebooks;

  private final long address;

  ProductQuantizer(Quantization quantization, int dim, MemorySegment codebooks) {
    this.dim = dim;
    this.subspaces = quantization.subspaces();
    this.subDim = dim / subspaces;
    this.stageBits = stageBits(quantization);
    this.starts = starts(stageBits, subspaces, subDim);
    this.codeBytes = codeBytes(quantization, dim);
    this.codebooks = codebooks;
    this.address = NativeMemory.addressOf(codebooks);
  }

  /// Returns the bit width of each stage after splitting, at most 8.
  private static int[] stageBits(Quantization quantization) {
    int split = (quantization.bits() + 7) / 8;
    int[] bits = new int[split * quantization.stages()];
    for (int i = 0; i < bits.length; i++) {
      int before = i % split * quantization.bits() / split;
      bits[i] = (i % split + 1) * quantization.bits() / split - before;
    }
    return bits;
  }

  /// Returns the offset of each codebook in floats, followed by the total length.
  private static int[] starts(int[] stageBits, int subspaces, int subDim) {
    int[] starts = new int[stageBits.length * subspaces + 1];
    for (int i = 0; i < starts.length - 1; i++) {
      starts[i + 1] = starts[i] + (subDim << stageBits[i / subspaces]);
    }
    return starts;
  }

  static long codebookFloats(Quantization quantization, int dim) {
    int[] starts =
        starts(stageBits(quantization), quantization.subspaces(), dim / quantization.subspaces());
    return starts[starts.length - 1];
  }

  private static int perByte(int bits) {
    return 8 / bits;
  }

  static int bytesUsed(Quantization quantization) {
    int bytes = 0;
    for (int bits : stageBits(quantization)) {
      bytes += (quantization.subspaces() + perByte(bits) - 1) / perByte(bits);
    }
    return bytes;
  }

  static ProductQuantizer create(
      Quantization quantization, RowMatrix sample, long seed, Workspace workspace) {
    int dim = sample.dim();
    ProductQuantizer quantizer =
        new ProductQuantizer(
            quantization, dim, workspace.allocate(4 * codebookFloats(quantization, dim)));
    try (Workspace training = workspace.phase()) {
      Trainer trainer = quantizer.new Trainer(sample, seed, training);
      for (int stage = 0; stage < quantizer.stageBits.length; stage++) {
        for (int subspace = 0; subspace < quantizer.subspaces; subspace++) {
          trainer.train(stage, subspace);
        }
      }
    }
    return quantizer;
  }

  /// Runs k-means for one codebook at a time and leaves the residuals in the sample.
  private final class Trainer {
    private final RowMatrix sample;
    private final SplittableRandom random;
    private final Workspace workspace;
    private final MemorySegment sums;
    private final float[] vector = new float[subDim];
    private final float[] distances = new float[256];
    private final float[] coordinates = new float[256];

    Trainer(RowMatrix sample, long seed, Workspace workspace) {
      this.sample = sample;
      this.random = new SplittableRandom(seed);
      this.workspace = workspace;
      // One double per coordinate of up to 256 centroids.
      this.sums = workspace.allocate(8L * 256 * subDim);
    }

    void train(int stage, int subspace) {
      int count = 1 << stageBits[stage];
      int start = starts[stage * subspaces + subspace];
      for (int k = 0; k < count; k++) {
        seedCentroid(subspace, start, count, k);
      }
      for (int i = 0; i < ITERATIONS; i++) {
        iterate(subspace, start, count);
      }
      for (int row = 0; row < sample.rows(); row++) {
        read(row, subspace);
        subtract(vector, 0, start, count, nearest(vector, 0, start, count, distances, coordinates));
        NativeMemory.copy(vector, 0, sample.addressOf(row) + 4L * subspace * subDim, subDim);
      }
    }

    private void read(int row, int subspace) {
      workspace.checkCancelled();
      NativeMemory.copyOut(sample.addressOf(row) + 4L * subspace * subDim, vector, subDim);
    }

    private void seedCentroid(int subspace, int start, int count, int k) {
      read(random.nextInt(sample.rows()), subspace);
      for (int j = 0; j < subDim; j++) {
        NativeMemory.putFloat(addressOf(start + j * count + k), vector[j]);
      }
    }

    private void iterate(int subspace, int start, int count) {
      sums.fill((byte) 0);
      int[] members = new int[count];
      for (int row = 0; row < sample.rows(); row++) {
        read(row, subspace);
        int k = nearest(vector, 0, start, count, distances, coordinates);
        members[k]++;
        for (int j = 0; j < subDim; j++) {
          sums.setAtIndex(ValueLayout.JAVA_DOUBLE, (long) k * subDim + j, sum(k, j) + vector[j]);
        }
      }
      for (int k = 0; k < count; k++) {
        if (members[k] == 0) {
          seedCentroid(subspace, start, count, k);
          continue;
        }
        for (int j = 0; j < subDim; j++) {
          NativeMemory.putFloat(addressOf(start + j * count + k), (float) (sum(k, j) / members[k]));
        }
      }
    }

    private double sum(int k, int j) {
      return sums.getAtIndex(ValueLayout.JAVA_DOUBLE, (long) k * subDim + j);
    }
  }

  private long addressOf(int index) {
    return address + 4L * index;
  }

  /// Computes the distances to all centroids coordinate by coordinate. The coordinates are copied
  /// to the heap first, where the compiler vectorizes the loop.
  private int nearest(
      float[] vector, int from, int start, int count, float[] distances, float[] coordinates) {
    Arrays.fill(distances, 0, count, 0);
    for (int j = 0; j < subDim; j++) {
      float value = vector[from + j];
      NativeMemory.copyOut(addressOf(start + j * count), coordinates, count);
      for (int k = 0; k < count; k++) {
        float d = value - coordinates[k];
        distances[k] += d * d;
      }
    }
    int best = 0;
    for (int k = 1; k < count; k++) {
      best = distances[k] < distances[best] ? k : best;
    }
    return best;
  }

  private void subtract(float[] vector, int from, int start, int count, int k) {
    for (int j = 0; j < subDim; j++) {
      vector[from + j] -= NativeMemory.floatAt(addressOf(start + j * count + k));
    }
  }

  @Override
  public MemorySegment parameters() {
    return codebooks;
  }

  @Override
  public float encode(float[] vector, long to) {
    float[] original = Arrays.copyOf(vector, dim);
    float[] distances = new float[256];
    float[] coordinates = new float[256];
    long pos = to;
    for (int stage = 0; stage < stageBits.length; stage++) {
      int bits = stageBits[stage];
      int perByte = perByte(bits);
      for (int subspace = 0; subspace < subspaces; subspace++) {
        int start = starts[stage * subspaces + subspace];
        int k = nearest(vector, subspace * subDim, start, 1 << bits, distances, coordinates);
        subtract(vector, subspace * subDim, start, 1 << bits, k);
        long address = pos + subspace / perByte;
        int old = NativeMemory.byteAt(address);
        byte value = (byte) (old | (k << (bits * (subspace % perByte))));
        NativeMemory.putByte(address, value);
      }
      pos += (subspaces + perByte - 1) / perByte;
    }
    float squaredNorm = 0;
    for (int i = 0; i < dim; i++) {
      float decoded = original[i] - vector[i];
      squaredNorm += decoded * decoded;
    }
    return squaredNorm;
  }

  @Override
  public void prepareQuery(long query, QuantizedQuery out) {
    out.ensureCapacity(codeBytes, dim);
    NativeMemory.copyOut(query, out.vector, dim);
    out.offset = 0;
    Arrays.fill(out.table, 0, 256 * codeBytes, 0);
    int pos = 0;
    for (int stage = 0; stage < stageBits.length; stage++) {
      int perByte = perByte(stageBits[stage]);
      for (int subspace = 0; subspace < subspaces; subspace++) {
        int shift = stageBits[stage] * (subspace % perByte);
        fillTable(out, stage, subspace, 256 * (pos + subspace / perByte), shift);
      }
      pos += (subspaces + perByte - 1) / perByte;
    }
  }

  /// Adds one subspace's contribution to the table of the byte that holds its code at bit `shift`.
  private void fillTable(QuantizedQuery out, int stage, int subspace, int table, int shift) {
    int count = 1 << stageBits[stage];
    int start = starts[stage * subspaces + subspace];
    float[] products = out.subspaceProducts;
    Arrays.fill(products, 0, count, 0);
    for (int j = 0; j < subDim; j++) {
      float value = out.vector[subspace * subDim + j];
      float[] coordinates = out.copyFloats(addressOf(start + j * count), count);
      for (int k = 0; k < count; k++) {
        products[k] += value * coordinates[k];
      }
    }
    if (count == 256) {
      System.arraycopy(products, 0, out.table, table, count);
    } else {
      for (int value = 0; value < 256; value++) {
        out.table[table + value] += products[value >> shift & count - 1];
      }
    }
  }

  @Override
  public void dotProducts(
      QuantizedQuery query,
      RowMatrix codes,
      int @Nullable [] ids,
      int from,
      int count,
      float[] out) {
    lookUp(query, codes, codeBytes, ids, from, out, count);
  }
}
