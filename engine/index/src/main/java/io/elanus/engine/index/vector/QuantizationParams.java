package io.elanus.engine.index.vector;

import io.elanus.base.error.DbException;
import io.elanus.engine.index.vector.quantize.Quantization;
import java.util.Locale;
import java.util.Map;

/// Users' parameters of codes (index contract, section 2), with the contract's texts.
///
/// `refine_type` is checked and means nothing more: what refines is the stored vector itself, which
/// is as exact as any of them.
///
/// Thread-safe: stateless.
final class QuantizationParams {
  private static final int MAX_PARTS = 65536;

  private QuantizationParams() {}

  /// How an index of this type codes vectors; code 1100 for wrong parameters.
  static Quantization parse(IndexType type, Map<String, String> params) {
    return switch (type) {
      case IVF_SQ8, HNSW_SQ ->
          Quantization.of(scalar(params.getOrDefault("sq_type", "SQ8")), isRefined(type, params));
      case IVF_RABITQ -> Quantization.of(Quantization.Kind.RABITQ, isRefined(type, params));
      case IVF_PQ -> product(params, 32, 1, false);
      case HNSW_PQ -> product(params, 32, 1, isRefined(type, params));
      case HNSW_PRQ -> {
        int stages = IndexParams.buildInt(params, "nrq", 2, 1, Quantization.MAX_STAGES);
        yield product(params, 2, stages, isRefined(type, params));
      }
      case SCANN -> {
        int width = IndexParams.buildInt(params, "sub_dim", 2, 1, MAX_PARTS);
        boolean isRefined = isTrue(params, "with_raw_data", true);
        // The number of parts is known with the dimension.
        yield Quantization.product(-width, 4, 1, isRefined);
      }
      // An eighth of the vectors' bytes; the parts follow from the dimension.
      case DISKANN -> Quantization.product(-2, 8, 1, true);
      default -> throw new IllegalStateException(type + " has no codes");
    };
  }

  private static Quantization product(
      Map<String, String> params, int defaultParts, int stages, boolean isRefined) {
    int parts = IndexParams.buildInt(params, "m", defaultParts, 1, MAX_PARTS);
    int bits = IndexParams.buildInt(params, "nbits", 8, 1, Quantization.MAX_BITS);
    return Quantization.product(parts, bits, stages, isRefined);
  }

  private static Quantization.Kind scalar(String name) {
    return switch (name.toUpperCase(Locale.ROOT)) {
      case "SQ4U", "SQ4" -> Quantization.Kind.SQ4U;
      case "SQ6" -> Quantization.Kind.SQ6;
      case "SQ8" -> Quantization.Kind.SQ8;
      case "FP16" -> Quantization.Kind.FP16;
      case "BF16" -> Quantization.Kind.BF16;
      default -> throw DbException.invalid("invalid scalar quantizer type");
    };
  }

  private static boolean isRefined(IndexType type, Map<String, String> params) {
    boolean isRefined = isTrue(params, "refine", false);
    String name = params.get("refine_type");
    boolean hasFourBits = type == IndexType.HNSW_SQ || type == IndexType.HNSW_PQ;
    String known = "sq6, sq8, fp16, bf16, fp32, flat";
    String names = hasFourBits ? "sq4u, " + known : known;
    if (name != null
        && !java.util.List.of(names.split(", ", -1)).contains(name.toLowerCase(Locale.ROOT))) {
      throw DbException.invalid(
          "invalid refine type : " + name + ", optional types are [" + names + "]");
    }
    return isRefined;
  }

  private static boolean isTrue(Map<String, String> params, String key, boolean defaultValue) {
    String text = params.get(key);
    if (text == null) {
      return defaultValue;
    }
    if (text.equalsIgnoreCase("true") || text.equalsIgnoreCase("false")) {
      return text.equalsIgnoreCase("true");
    }
    throw DbException.invalid(
        "Type conflict in json: param '" + key + "' (\"" + text + "\") should be a boolean");
  }

  /// The coding for vectors of `dim` dimensions; code 1100 when they can't be cut so.
  static Quantization fitted(IndexType type, Quantization quantization, int dim) {
    if (quantization.kind() != Quantization.Kind.PQ) {
      return quantization;
    }
    if (type == IndexType.DISKANN) {
      return dim % 2 == 0
          ? Quantization.product(dim / 2, 8, 1, true)
          : Quantization.product(dim, 4, 1, true);
    }
    if (quantization.subspaces() < 0) {
      int width = -quantization.subspaces();
      if (dim % width != 0) {
        throw DbException.invalid(
            "The dimension of a vector (dim) should be a multiple of sub_dim. Dimension:"
                + dim
                + ", sub_dim:"
                + width);
      }
      return Quantization.product(
          dim / width, quantization.bits(), quantization.stages(), quantization.isRefined());
    }
    if (dim % quantization.subspaces() != 0) {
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
}
