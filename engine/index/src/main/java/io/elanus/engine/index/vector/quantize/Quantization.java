package io.elanus.engine.index.vector.quantize;

/// How vectors are coded. `subspaces`, `bits` and `stages` count for PQ: a vector is cut into
/// `subspaces`, each coded `stages` times with `bits`, every time what the stages before left. With
/// `isRefined` a search may take more rows by their codes than it answers, and choose among them by
/// the vectors.
///
/// Immutable.
public record Quantization(Kind kind, int subspaces, int bits, int stages, boolean isRefined) {
  /// Kinds of code.
  public enum Kind {
    /// Four bits a dimension, one range for all dimensions.
    SQ4U,
    /// Six bits a dimension, each with its own range.
    SQ6,
    /// Eight bits a dimension, each with its own range.
    SQ8,
    /// Half-precision numbers.
    FP16,
    /// The upper half of a float32.
    BF16,
    /// Numbers of the nearest centroids of parts.
    PQ,
    /// One bit a dimension after a rotation (Gao and Long, 2024).
    RABITQ
  }

  /// Most bits and stages that users may ask for.
  public static final int MAX_BITS = 24;

  public static final int MAX_STAGES = 16;

  /// Whether vectors of `dim` dimensions can be cut so.
  public boolean isValidFor(int dim) {
    return subspaces >= 1
        && dim % subspaces == 0
        && bits >= 1
        && bits <= MAX_BITS
        && stages >= 1
        && stages <= MAX_STAGES;
  }

  /// A code of numbers or bits.
  public static Quantization of(Kind kind, boolean isRefined) {
    return new Quantization(kind, 0, 0, 0, isRefined);
  }

  /// Product code; `stages` above 1 make it a residual one.
  public static Quantization product(int subspaces, int bits, int stages, boolean isRefined) {
    return new Quantization(Kind.PQ, subspaces, bits, stages, isRefined);
  }

  /// Returns a single-stage product quantization with `subDim` dimensions per subspace. It must be
  /// resolved against the vector dimension before use.
  public static Quantization productBySubDim(int subDim, int bits, boolean isRefined) {
    return product(-subDim, bits, 1, isRefined);
  }
}
