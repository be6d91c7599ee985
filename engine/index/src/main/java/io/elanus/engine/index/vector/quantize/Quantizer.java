package io.elanus.engine.index.vector.quantize;

import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import org.jspecify.annotations.Nullable;

/// Turns vectors into codes of a fixed length, and estimates inner products of a query with coded
/// vectors. Distances follow from those and the squared length that [#encode] answers.
///
/// Thread-safe: immutable once trained.
public abstract sealed class Quantizer permits BitQuantizer, ScalarQuantizer, ProductQuantizer {
  /// Trains a quantizer whose codebooks live in `workspace`.
  ///
  /// @param sample at least one float32 vector; overwritten by the training
  public static Quantizer train(
      Quantization quantization, RowMatrix sample, long seed, Workspace workspace) {
    return switch (quantization.kind()) {
      case SQ4U, SQ6 -> BitQuantizer.train(quantization.kind(), sample, workspace.cancellation());
      case SQ8, FP16, BF16 ->
          ScalarQuantizer.train(quantization.kind(), sample, workspace.cancellation());
      case PQ -> ProductQuantizer.create(quantization, sample, seed, workspace);
      case RABITQ -> BitQuantizer.rabitq(sample.dim(), seed);
    };
  }

  /// Returns the heap that the lookup table of one query takes.
  public static long queryTableBytes(Quantization quantization, int dim) {
    return switch (quantization.kind()) {
      case SQ8, FP16, BF16 -> 0;
      case SQ4U, SQ6, PQ, RABITQ -> 256L * Float.BYTES * codeBytes(quantization, dim);
    };
  }

  /// One that was stored as its [#parameters] numbers, which are native and must outlive it.
  public static Quantizer of(Quantization quantization, int dim, MemorySegment parameters) {

    return switch (quantization.kind()) {
      case SQ4U, SQ6, RABITQ ->
          new BitQuantizer(
              quantization.kind(), dim, parameters.toArray(ValueLayout.JAVA_FLOAT_UNALIGNED));
      case SQ8, FP16, BF16 ->
          new ScalarQuantizer(
              quantization.kind(), dim, parameters.toArray(ValueLayout.JAVA_FLOAT_UNALIGNED));
      case PQ -> new ProductQuantizer(quantization, dim, parameters);
    };
  }

  /// How many numbers [#parameters] has.
  public static long parameterCount(Quantization quantization, int dim) {
    return switch (quantization.kind()) {
      case SQ4U, SQ6, SQ8, FP16, BF16 -> 2L * dim;
      case PQ -> ProductQuantizer.codebookFloats(quantization, dim);
      case RABITQ -> HadamardRotation.signCount(dim);
    };
  }

  /// Bytes of a code, a multiple of 4.
  public static int codeBytes(Quantization quantization, int dim) {
    int bits =
        switch (quantization.kind()) {
          case SQ4U -> 4 * dim;
          case SQ6 -> 6 * dim;
          case SQ8 -> 8 * dim;
          case FP16, BF16 -> 16 * dim;
          case PQ -> 8 * ProductQuantizer.bytesUsed(quantization);
          case RABITQ -> HadamardRotation.padded(dim);
        };
    return (bits + 31) / 32 * 4;
  }

  /// Numbers that a vector to be coded must have room for; those beyond its dimension are 0.
  public static int paddedDim(int dim) {
    return HadamardRotation.padded(dim);
  }

  /// What was learned, to be stored.
  public abstract MemorySegment parameters();

  /// Whether estimates want a factor a row, see [#scale].
  public boolean isScaled() {
    return false;
  }

  /// Writes the code of `vector`, which is scratch space from then on, to native memory that holds
  /// zeros, and answers the squared length of what was coded.
  public abstract float encode(float[] vector, long to);

  /// The factor that makes the estimate for a vector right on average; `vector` as [#encode] left
  /// it.
  public float scale(float squaredLength, float[] vector) {
    return 1;
  }

  /// Prepares estimates for a query of float32 numbers.
  public abstract void prepareQuery(long query, QuantizedQuery out);

  /// `out[i]` = estimated product of the query and code `ids[i]`, or `from + i` without ids, before
  /// factors. `codes` has its rows at any stride; `out` has room for a multiple of 4.
  public abstract void dotProducts(
      QuantizedQuery query,
      RowMatrix codes,
      int @Nullable [] ids,
      int from,
      int count,
      float[] out);

  /// Sums of table entries, one for each of the `bytes` of a code. Codes are copied to the heap
  /// first, where the loop over them is compiled to little more than its loads.
  static void lookUp(
      QuantizedQuery query,
      RowMatrix codes,
      int bytes,
      int @Nullable [] ids,
      int from,
      float[] out,
      int count) {
    int words = bytes / 4;
    int stride = ids == null ? (int) codes.strideBytes() / 4 : words;
    int[] copied = query.codeBuffer(stride * count);
    if (ids == null) {
      NativeMemory.copyOut(codes.addressOf(from), copied, 0, stride * count);
    } else {
      for (int i = 0; i < count; i++) {
        NativeMemory.copyOut(codes.addressOf(ids[i]), copied, words * i, words);
      }
    }
    for (int i = 0; i < count; i++) {
      out[i] = query.offset + sum(query.table, copied, stride * i, words);
    }
  }

  private static float sum(float[] table, int[] codes, int from, int words) {
    float even = 0;
    float odd = 0;
    for (int w = 0; w < words; w++) {
      int code = codes[from + w];
      int pos = 1024 * w;
      even += table[pos + (code & 255)] + table[pos + 256 + (code >>> 8 & 255)];
      odd += table[pos + 512 + (code >>> 16 & 255)] + table[pos + 768 + (code >>> 24)];
    }
    return even + odd;
  }
}
