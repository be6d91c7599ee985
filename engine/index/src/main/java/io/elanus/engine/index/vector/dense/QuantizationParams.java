package io.elanus.engine.index.vector.dense;

import io.elanus.base.error.DbException;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.quantize.Quantization;
import io.elanus.engine.index.vector.spi.IndexParamParser;
import io.elanus.engine.index.vector.spi.InvalidParamException;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/// Parses the quantization parameters that HNSW and IVF share. Invalid build parameters fail with
/// PARAMETER_INVALID and the message that Milvus uses.
public final class QuantizationParams {
  private static final int MAX_SUBSPACES = 65536;

  private QuantizationParams() {}

  /// Parses `m` and `nbits`, the parameters of a product quantizer.
  ///
  /// @param defaultSubspaces the default of `m`
  /// @param stages the number of residual stages; 1 for plain PQ
  /// @param isRefined the result of [#parseRefine]
  public static Quantization parseProduct(
      Map<String, String> params, int defaultSubspaces, int stages, boolean isRefined) {
    int subspaces =
        IndexParamParser.buildInt(params, "m", defaultSubspaces, /* min= */ 1, MAX_SUBSPACES);
    int bits =
        IndexParamParser.buildInt(
            params, "nbits", /* defaultValue= */ 8, /* min= */ 1, Quantization.MAX_BITS);
    return Quantization.product(subspaces, bits, stages, isRefined);
  }

  /// Parses `sq_type`, which is case-insensitive and defaults to SQ8.
  public static Quantization.Kind parseScalarKind(Map<String, String> params) {
    String name = params.getOrDefault("sq_type", "SQ8");
    return switch (name.toUpperCase(Locale.ROOT)) {
      case "SQ4U", "SQ4" -> Quantization.Kind.SQ4U;
      case "SQ6" -> Quantization.Kind.SQ6;
      case "SQ8" -> Quantization.Kind.SQ8;
      case "FP16" -> Quantization.Kind.FP16;
      case "BF16" -> Quantization.Kind.BF16;
      default -> throw DbException.invalid("invalid scalar quantizer type");
    };
  }

  /// Parses `refine`. `refine_type` is only validated, because refinement always uses the original
  /// vectors.
  ///
  /// @param allowSq4 whether `sq4u` is a valid `refine_type`
  public static boolean parseRefine(Map<String, String> params, boolean allowSq4) {
    boolean isRefined = IndexParamParser.buildFlag(params, "refine", /* defaultValue= */ false);
    String name = params.get("refine_type");

    String common = "sq6, sq8, fp16, bf16, fp32, flat";
    String names = allowSq4 ? "sq4u, " + common : common;
    if (name != null && !List.of(names.split(", ", -1)).contains(name.toLowerCase(Locale.ROOT))) {
      throw DbException.invalid(
          "invalid refine type : " + name + ", optional types are [" + names + "]");
    }
    return isRefined;
  }

  /// Determines the number of subspaces for `dim` dimensions and checks that it divides `dim`.
  static Quantization resolve(IndexType type, Quantization quantization, int dim) {
    if (quantization.kind() != Quantization.Kind.PQ) {
      return quantization;
    }

    // A negative count -d requests subspaces of d dimensions; see Quantization.productBySubDim.
    if (quantization.subspaces() < 0) {
      int subDim = -quantization.subspaces();
      if (dim % subDim != 0) {
        throw DbException.invalid(
            "The dimension of a vector (dim) should be a multiple of sub_dim. Dimension:"
                + dim
                + ", sub_dim:"
                + subDim);
      }
      return Quantization.product(
          dim / subDim, quantization.bits(), quantization.stages(), quantization.isRefined());
    }
    if (dim % quantization.subspaces() != 0) {
      // Milvus words this message differently for HNSW_PQ.
      String article = type == IndexType.HNSW_PQ ? "the" : "a";
      throw DbException.invalid(
          "The dimension of "
              + article
              + " vector (dim) should be a multiple of the number of subquantizers (m). Dimension:"
              + dim
              + ", m:"
              + quantization.subspaces());
    }
    return quantization;
  }

  /// Parses the search parameter `refine_k`, which is at least 1 and defaults to 1.
  public static float parseRefineK(Map<String, String> params) throws InvalidParamException {
    String key = "refine_k";
    if (params.getOrDefault(key, "").strip().equals("\"\"")) {
      throw new InvalidParamException("invalid float value, key: 'refine_k', value: ''");
    }
    float refineK = IndexParamParser.searchFloat(params, key);
    if (refineK < 1) {
      // The upper bound is Float.MAX_VALUE, written out in full.
      throw IndexParamParser.outOfRange(
          params, key, "[1.000000, 340282346638528859811704183484516925440.000000]");
    }
    return Float.isNaN(refineK) ? 1 : refineK;
  }
}
