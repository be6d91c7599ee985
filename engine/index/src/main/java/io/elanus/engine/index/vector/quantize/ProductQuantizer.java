package io.elanus.engine.index.vector.quantize;

import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/// Cuts a vector into parts and codes each by the nearest of trained centroids; each further stage
/// codes what the ones before left of the part. A stage of more than eight bits is made of several,
/// for the same bits in all.
///
/// Codes of up to four bits share bytes. Trained numbers: for each part and stage `width × 2^bits`
/// numbers, coordinate `j` of centroid `k` at `j × 2^bits + k`.
///
/// Thread-safe: immutable once trained.
final class ProductQuantizer extends Quantizer {
  private static final int ITERATIONS = 8;

  private final int dim;
  private final int parts;
  private final int width;
  private final int[] stageBits;
  private final int[] starts;
  private final int codeBytes;

  /// Off the heap: a kilobyte per dimension and stage, in every loaded segment.
  private final MemorySegment trained;

  private final long address;

  ProductQuantizer(Coding coding, int dim, MemorySegment trained) {
    this.dim = dim;
    this.parts = coding.parts();
    this.width = dim / parts;
    this.stageBits = stageBits(coding);
    this.starts = starts(stageBits, parts, width);
    this.codeBytes = codeBytes(coding, dim);
    this.trained = trained;
    this.address = trained.address();
  }

  /// The bits of each stage, at most eight.
  private static int[] stageBits(Coding coding) {
    int split = (coding.bits() + 7) / 8;
    int[] bits = new int[split * coding.stages()];
    for (int i = 0; i < bits.length; i++) {
      int before = i % split * coding.bits() / split;
      bits[i] = (i % split + 1) * coding.bits() / split - before;
    }
    return bits;
  }

  /// Where in the trained numbers each code of a vector has its centroids; the end is last.
  private static int[] starts(int[] stageBits, int parts, int width) {
    int[] starts = new int[stageBits.length * parts + 1];
    for (int i = 0; i < starts.length - 1; i++) {
      starts[i + 1] = starts[i] + (width << stageBits[i / parts]);
    }
    return starts;
  }

  static long countOf(Coding coding, int dim) {
    int[] starts = starts(stageBits(coding), coding.parts(), dim / coding.parts());
    return starts[starts.length - 1];
  }

  private static int perByte(int bits) {
    return 8 / bits;
  }

  static int bytesUsed(Coding coding) {
    int bytes = 0;
    for (int bits : stageBits(coding)) {
      bytes += (coding.parts() + perByte(bits) - 1) / perByte(bits);
    }
    return bytes;
  }

  static ProductQuantizer trained(Coding coding, RowMatrix sample, long seed, Workspace workspace) {
    int dim = sample.dim();
    ProductQuantizer made =
        new ProductQuantizer(coding, dim, workspace.allocate(4 * countOf(coding, dim)));
    try (Workspace training = workspace.phase()) {
      Trainer trainer = made.new Trainer(sample, seed, training);
      for (int stage = 0; stage < made.stageBits.length; stage++) {
        for (int part = 0; part < made.parts; part++) {
          trainer.train(stage, part);
        }
      }
    }
    return made;
  }

  /// Runs k-means for one codebook at a time and leaves the residuals in the sample.
  private final class Trainer {
    private final RowMatrix sample;
    private final SplittableRandom random;
    private final Workspace workspace;
    private final MemorySegment sums;
    private final float[] vector = new float[width];
    private final float[] distances = new float[256];
    private final float[] coordinates = new float[256];

    Trainer(RowMatrix sample, long seed, Workspace workspace) {
      this.sample = sample;
      this.random = new SplittableRandom(seed);
      this.workspace = workspace;
      this.sums = workspace.allocate(8L * 256 * width);
    }

    void train(int stage, int part) {
      int count = 1 << stageBits[stage];
      int start = starts[stage * parts + part];
      for (int k = 0; k < count; k++) {
        draw(part, start, count, k);
      }
      for (int i = 0; i < ITERATIONS; i++) {
        iterate(part, start, count);
      }
      for (int row = 0; row < sample.rows(); row++) {
        read(row, part);
        subtract(vector, 0, start, count, nearest(vector, 0, start, count, distances, coordinates));
        NativeMemory.copy(vector, 0, sample.addressOf(row) + 4L * part * width, width);
      }
    }

    private void read(int row, int part) {
      workspace.check();
      NativeMemory.copyOut(sample.addressOf(row) + 4L * part * width, vector, width);
    }

    private void draw(int part, int start, int count, int k) {
      read(random.nextInt(sample.rows()), part);
      for (int j = 0; j < width; j++) {
        NativeMemory.putFloat(addressOf(start + j * count + k), vector[j]);
      }
    }

    private void iterate(int part, int start, int count) {
      sums.fill((byte) 0);
      int[] members = new int[count];
      for (int row = 0; row < sample.rows(); row++) {
        read(row, part);
        int k = nearest(vector, 0, start, count, distances, coordinates);
        members[k]++;
        for (int j = 0; j < width; j++) {
          sums.setAtIndex(ValueLayout.JAVA_DOUBLE, (long) k * width + j, sum(k, j) + vector[j]);
        }
      }
      for (int k = 0; k < count; k++) {
        if (members[k] == 0) {
          draw(part, start, count, k);
          continue;
        }
        for (int j = 0; j < width; j++) {
          NativeMemory.putFloat(addressOf(start + j * count + k), (float) (sum(k, j) / members[k]));
        }
      }
    }

    private double sum(int k, int j) {
      return sums.getAtIndex(ValueLayout.JAVA_DOUBLE, (long) k * width + j);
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
    for (int j = 0; j < width; j++) {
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
    for (int j = 0; j < width; j++) {
      vector[from + j] -= NativeMemory.floatAt(addressOf(start + j * count + k));
    }
  }

  @Override
  public MemorySegment trained() {
    return trained;
  }

  @Override
  public float encode(float[] vector, long to) {
    float[] original = Arrays.copyOf(vector, dim);
    float[] distances = new float[256];
    float[] coordinates = new float[256];
    long at = to;
    for (int stage = 0; stage < stageBits.length; stage++) {
      int bits = stageBits[stage];
      int perByte = perByte(bits);
      for (int part = 0; part < parts; part++) {
        int start = starts[stage * parts + part];
        int k = nearest(vector, part * width, start, 1 << bits, distances, coordinates);
        subtract(vector, part * width, start, 1 << bits, k);
        long address = at + part / perByte;
        int old = NativeMemory.ALL.get(ValueLayout.JAVA_BYTE, address);
        byte value = (byte) (old | (k << (bits * (part % perByte))));
        NativeMemory.ALL.set(ValueLayout.JAVA_BYTE, address, value);
      }
      at += (parts + perByte - 1) / perByte;
    }
    float length = 0;
    for (int i = 0; i < dim; i++) {
      float coded = original[i] - vector[i];
      length += coded * coded;
    }
    return length;
  }

  @Override
  public void aim(long query, CodeQuery out) {
    out.ensure(codeBytes, dim);
    NativeMemory.copyOut(query, out.vector, dim);
    out.offset = 0;
    Arrays.fill(out.table, 0, 256 * codeBytes, 0);
    int at = 0;
    for (int stage = 0; stage < stageBits.length; stage++) {
      int perByte = perByte(stageBits[stage]);
      for (int part = 0; part < parts; part++) {
        int shift = stageBits[stage] * (part % perByte);
        fill(out, stage, part, 256 * (at + part / perByte), shift);
      }
      at += (parts + perByte - 1) / perByte;
    }
  }

  /// Adds what a part's code, `shift` bits up in its byte, contributes to each value of the byte.
  private void fill(CodeQuery out, int stage, int part, int table, int shift) {
    int count = 1 << stageBits[stage];
    int start = starts[stage * parts + part];
    float[] products = out.partProducts;
    Arrays.fill(products, 0, count, 0);
    for (int j = 0; j < width; j++) {
      float value = out.vector[part * width + j];
      float[] coordinates = out.numbers(addressOf(start + j * count), count);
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
  public void products(
      CodeQuery query, RowMatrix codes, int @Nullable [] ids, int from, int count, float[] out) {
    lookUp(query, codes, codeBytes, ids, from, out, count);
  }
}
