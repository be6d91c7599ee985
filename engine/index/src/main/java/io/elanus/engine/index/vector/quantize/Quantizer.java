package io.elanus.engine.index.vector.quantize;

import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import org.jspecify.annotations.Nullable;

/// Encodes vectors as fixed-length codes and estimates their dot products with a query. L2
/// distances follow from the dot product and the squared norm that [#encode] returns.
///
/// Immutable once trained.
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
    };
  }

  /// Returns the heap size of one query's lookup table.
  public static long queryTableBytes(Quantization quantization, int dim) {
    return switch (quantization.kind()) {
      case SQ8, FP16, BF16 -> 0;
      case SQ4U, SQ6, PQ -> 256L * Float.BYTES * codeBytes(quantization, dim);
    };
  }

  /// Restores a quantizer from its stored [#parameters], which must be in native memory and outlive
  /// it.
  public static Quantizer of(Quantization quantization, int dim, MemorySegment parameters) {

    return switch (quantization.kind()) {
      case SQ4U, SQ6 ->
          new BitQuantizer(
              quantization.kind(), dim, parameters.toArray(ValueLayout.JAVA_FLOAT_UNALIGNED));
      case SQ8, FP16, BF16 ->
          new ScalarQuantizer(
              quantization.kind(), dim, parameters.toArray(ValueLayout.JAVA_FLOAT_UNALIGNED));
      case PQ -> new ProductQuantizer(quantization, dim, parameters);
    };
  }

  /// Returns the number of float32 values in [#parameters].
  public static long parameterCount(Quantization quantization, int dim) {
    return switch (quantization.kind()) {
      case SQ4U, SQ6, SQ8, FP16, BF16 -> 2L * dim;
      case PQ -> ProductQuantizer.codebookFloats(quantization, dim);
    };
  }

  /// Returns the length of a code, which is a multiple of 4 bytes.
  public static int codeBytes(Quantization quantization, int dim) {
    int bits =
        switch (quantization.kind()) {
          case SQ4U -> 4 * dim;
          case SQ6 -> 6 * dim;
          case SQ8 -> 8 * dim;
          case FP16, BF16 -> 16 * dim;
          case PQ -> 8 * ProductQuantizer.bytesUsed(quantization);
        };
    return (bits + 31) / 32 * 4;
  }

  /// Returns the trained parameters as float32 values, for persisting.
  public abstract MemorySegment parameters();

  /// Encodes one vector.
  ///
  /// @param vector overwritten
  /// @param to the address of [#codeBytes] zeroed bytes
  /// @return the squared norm of the decoded vector
  public abstract float encode(float[] vector, long to);

  /// Prepares `out` for scoring against the float32 vector at address `query`.
  public abstract void prepareQuery(long query, QuantizedQuery out);

  /// Estimates the dot products of the query with `count` codes.
  ///
  /// @param ids the rows of `codes` to score, or null for consecutive rows starting at `from`
  /// @param out receives the estimates; its length is at least `count` rounded up to a multiple of
  ///   4
  public abstract void dotProducts(
      QuantizedQuery query,
      RowMatrix codes,
      int @Nullable [] ids,
      int from,
      int count,
      float[] out);

  /// Sums one table entry per code byte. The codes are first copied to the heap, where the loop
  /// compiles to little more than its loads.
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

  /// Sums the entries of one code. Each word holds four code bytes with 256 entries each, so it
  /// covers 1,024 entries of `table`.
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
