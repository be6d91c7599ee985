package io.elanus.engine.index.vector.quantize;

/// Specifies how vectors are quantized.
///
/// @param subspaces PQ: the number of subvectors. Until the dimension is known, a negative value
///   `-d` requests subvectors of `d` dimensions.
/// @param bits PQ: the code size per subvector and stage
/// @param stages PQ: the number of stages, each of which encodes the residual of the previous ones
/// @param isRefined whether a search may rescore more than `k` candidates with the original vectors
public record Quantization(Kind kind, int subspaces, int bits, int stages, boolean isRefined) {
  /// The quantization method.
  public enum Kind {
    /// Four bits per dimension, with one range for all dimensions.
    SQ4U,
    /// Six bits per dimension, with a range per dimension.
    SQ6,
    /// Eight bits per dimension, with a range per dimension.
    SQ8,
    /// IEEE 754 half precision.
    FP16,
    /// The bfloat16 format: the upper half of a float32.
    BF16,
    /// Product quantization, optionally with residual stages.
    PQ
  }

  /// The largest accepted `nbits`.
  public static final int MAX_BITS = 24;

  /// The largest accepted `nrq`.
  public static final int MAX_STAGES = 16;

  /// Returns whether this product quantization is valid for vectors of `dim` dimensions.
  public boolean isValidFor(int dim) {
    return subspaces >= 1
        && dim % subspaces == 0
        && bits >= 1
        && bits <= MAX_BITS
        && stages >= 1
        && stages <= MAX_STAGES;
  }

  /// Returns a quantization of any kind other than PQ.
  public static Quantization of(Kind kind, boolean isRefined) {
    return new Quantization(kind, 0, 0, 0, isRefined);
  }

  /// Returns a product quantization, or a product residual quantization if `stages` exceeds 1.
  public static Quantization product(int subspaces, int bits, int stages, boolean isRefined) {
    return new Quantization(Kind.PQ, subspaces, bits, stages, isRefined);
  }

  /// Returns a single-stage product quantization with `subDim` dimensions per subspace. It must be
  /// resolved against the vector dimension before use.
  public static Quantization productBySubDim(int subDim, int bits, boolean isRefined) {
    return product(-subDim, bits, 1, isRefined);
  }
}
