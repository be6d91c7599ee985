package io.elanus.engine.index.vector;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.MetricType;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Checks and reads users' index and search parameters (index contract, section 2). Keys that an
/// index doesn't know are ignored.
///
/// Build values are texts as the wire carries them (`16`). Search values are JSON texts: `32`,
/// `"32"`, `32.0`, `true`, `null`, `[32]`; a quoted integer counts as integer.
///
/// Thread-safe: stateless.
public final class IndexParams {
  /// 32 links fill the groups of a coded block.
  static final int AUTO_M = 16;

  static final int AUTO_EF = 240;

  /// Default `ef` when `k` is smaller.
  private static final int MIN_EF = 16;

  /// The same where users have no `ef` to turn: recall must be good without.
  private static final int AUTO_MIN_EF = 64;

  private static final int DEFAULT_M = 30;
  private static final int DEFAULT_EF_CONSTRUCTION = 360;
  private static final int DEFAULT_DEGREE = 56;
  private static final int DEFAULT_BUILD_LIST = 100;
  private static final int DEFAULT_NLIST = 128;
  private static final int MAX_LISTS = 65536;
  private static final int MIN_BLOCK = 4096;
  private static final float DEFAULT_K1 = 1.2f;
  private static final float MAX_K1 = 3;
  private static final float DEFAULT_B = 0.75f;
  private static final float DEFAULT_AVERAGE_LENGTH = 100;

  private static final List<String> SPARSE_ALGORITHMS =
      List.of(
          "TAAT_NAIVE",
          "DAAT_WAND",
          "DAAT_MAXSCORE",
          "BLOCK_MAX_MAXSCORE",
          "BLOCK_MAX_WAND",
          "SINDI");

  private IndexParams() {}

  /// Code 1100 when a parameter is of the wrong type or out of range, when the metric is missing or
  /// doesn't fit, or when the type can't carry vectors of this data type.
  public static void validateBuild(
      IndexType type, DataType dataType, int dim, Map<String, String> params) {
    checkDataType(type, dataType);
    checkMetric(type, dataType, params.get(IndexParamKeys.METRIC_TYPE));
    if (dim < 1 && dataType != DataType.SPARSE_FLOAT_VECTOR) {
      throw DbException.invalid(
          "failed to check vector dimension, should be larger than 0 and smaller than math.MaxInt");
    }
    BuildParams build = parseBuild(type, params);
    if (type == IndexType.MINHASH_LSH && dim < 8 * build.minHashParams().elementBytes()) {
      throw DbException.invalid("mh_element_bit_width should not be larger than dim " + dim);
    }
    if (build.quantization() != null) {
      QuantizationParams.fitted(type, build.quantization(), dim);
    }
  }

  private static void checkDataType(IndexType type, DataType dataType) {
    boolean fits =
        switch (dataType) {
          case FLOAT_VECTOR, FLOAT16_VECTOR, BFLOAT16_VECTOR ->
              type == IndexType.FLAT
                  || type.resolved() == IndexType.HNSW
                  || (type.resolved() == IndexType.IVF_FLAT && type != IndexType.BIN_IVF_FLAT);
          case INT8_VECTOR -> type.resolved() == IndexType.HNSW && type != IndexType.DISKANN;
          case BINARY_VECTOR ->
              type == IndexType.BIN_FLAT
                  || type == IndexType.BIN_IVF_FLAT
                  || type == IndexType.MINHASH_LSH
                  || (type.resolved() == IndexType.HNSW && !type.isCoded());
          case SPARSE_FLOAT_VECTOR ->
              type == IndexType.AUTOINDEX || type.resolved() == IndexType.SPARSE_INVERTED_INDEX;
          case BOOL,
              INT8,
              INT16,
              INT32,
              INT64,
              FLOAT,
              DOUBLE,
              STRING,
              VARCHAR,
              ARRAY,
              JSON,
              GEOMETRY,
              TEXT,
              TIMESTAMPTZ,
              ARRAY_OF_VECTOR,
              ARRAY_OF_STRUCT ->
              false;
        };
    if (!fits) {
      throw DbException.invalid(
          "data type " + dataType.wireName() + " can't build with this index " + type);
    }
  }

  private static void checkMetric(IndexType type, DataType dataType, @Nullable String name) {
    if (name == null || name.isEmpty()) {
      throw DbException.invalid(
          "metric type not set for vector index", "valid index params", "invalid index params");
    }
    String fault = metricFault(dataType, name);
    if (fault != null) {
      throw DbException.invalid(fault);
    }
    boolean isStructure =
        name.equalsIgnoreCase("SUBSTRUCTURE") || name.equalsIgnoreCase("SUPERSTRUCTURE");
    if (isStructure && type != IndexType.BIN_FLAT) {
      throw DbException.invalid(
          "metric type " + name + " not found or not supported, supported: [HAMMING JACCARD]");
    }
    boolean isMinHash = name.equalsIgnoreCase("MHJACCARD");
    if (type != IndexType.AUTOINDEX && isMinHash != (type == IndexType.MINHASH_LSH)) {
      throw DbException.invalid(
          "metric type "
              + name
              + " not found or not supported, supported: "
              + (isMinHash ? "[HAMMING JACCARD]" : "[MHJACCARD]"));
    }
  }

  /// Why vectors of this type can't be compared by the metric of this name; null when they can.
  public static @Nullable String metricFault(DataType dataType, String name) {
    for (MetricType metric : MetricType.values()) {
      if (metric.name().equalsIgnoreCase(name) && fits(dataType, metric)) {
        return null;
      }
    }
    return switch (dataType) {
      case SPARSE_FLOAT_VECTOR -> "only IP&BM25 is the supported metric type for sparse index";
      case BINARY_VECTOR -> "binary vector index does not support metric type: " + name;
      case INT8_VECTOR -> "int vector index does not support metric type: " + name;
      default -> "float vector index does not support metric type: " + name;
    };
  }

  /// Whether vectors of this type can be compared by this metric.
  public static boolean fits(DataType dataType, MetricType metric) {
    return switch (dataType) {
      case FLOAT_VECTOR, FLOAT16_VECTOR, BFLOAT16_VECTOR, INT8_VECTOR ->
          metric == MetricType.L2 || metric == MetricType.IP || metric == MetricType.COSINE;
      case BINARY_VECTOR ->
          metric == MetricType.HAMMING
              || metric == MetricType.JACCARD
              || metric == MetricType.SUBSTRUCTURE
              || metric == MetricType.SUPERSTRUCTURE
              || metric == MetricType.MHJACCARD;
      case SPARSE_FLOAT_VECTOR -> metric == MetricType.IP || metric == MetricType.BM25;
      default -> false;
    };
  }

  /// The build parameters with their defaults; errors as in [#validateBuild].
  public static BuildParams parseBuild(IndexType type, Map<String, String> params) {
    return switch (type) {
      case FLAT, BIN_FLAT -> BuildParams.flat();
      case AUTOINDEX -> BuildParams.auto();
      case HNSW ->
          BuildParams.hnsw(
              buildInt(params, "M", DEFAULT_M, 2, 2048),
              buildInt(params, "efConstruction", DEFAULT_EF_CONSTRUCTION, 1, Integer.MAX_VALUE));
      case HNSW_SQ, HNSW_PQ, HNSW_PRQ ->
          parseBuild(IndexType.HNSW, params)
              .withQuantization(type, QuantizationParams.parse(type, params));
      case DISKANN -> {
        int degree = lenient(params, "max_degree", DEFAULT_DEGREE, 2048);
        int width = lenient(params, "search_list_size", DEFAULT_BUILD_LIST, Integer.MAX_VALUE);
        yield BuildParams.hnsw(Math.max(2, (degree + 1) / 2), width)
            .withQuantization(type, QuantizationParams.parse(type, params));
      }
      case IVF_FLAT, BIN_IVF_FLAT ->
          BuildParams.ivfFlat(buildInt(params, "nlist", DEFAULT_NLIST, 1, MAX_LISTS));
      case IVF_SQ8, IVF_PQ, IVF_RABITQ, SCANN ->
          parseBuild(IndexType.IVF_FLAT, params)
              .withQuantization(type, QuantizationParams.parse(type, params));
      case SPARSE_INVERTED_INDEX, SPARSE_WAND -> {
        try {
          ratio(params, "drop_ratio_build");
          positive(params, "bm25_k1", DEFAULT_K1, MAX_K1);
          positive(params, "bm25_b", DEFAULT_B, 1);
          checkAlgorithm(params.getOrDefault("inverted_index_algo", "DAAT_MAXSCORE"));
        } catch (BadParam e) {
          throw DbException.invalid(String.valueOf(e.getMessage())).causedBy(e);
        }
        yield BuildParams.sparse();
      }
      case MINHASH_LSH -> {
        buildInt(params, "mh_lsh_aligned_block_size", MIN_BLOCK, MIN_BLOCK, Integer.MAX_VALUE);
        yield BuildParams.minHash(bands(params, false));
      }
    };
  }

  /// Any number of bands is taken, and made one that the signature has room for.
  private static MinHashParams bands(Map<String, String> params, boolean byJaccard) {
    int bits = buildInt(params, "mh_element_bit_width", 8, 8, 256);
    if (bits % 8 != 0) {
      throw DbException.invalid("mh_element_bit_width (" + bits + ") should be a multiple of 8");
    }
    int count = buildInt(params, "mh_lsh_band", 1, Integer.MIN_VALUE, Integer.MAX_VALUE);
    return new MinHashParams(count, bits / 8, byJaccard);
  }

  /// The contract's server takes any value of these and goes by its own where it can't use one.
  private static int lenient(Map<String, String> params, String key, int defaultValue, int max) {
    try {
      return inRange(key, integerOfText(key, params.getOrDefault(key, "")), 1, max);
    } catch (BadParam e) {
      return defaultValue;
    }
  }

  /// Results are exact, so which algorithm finds them is ours to choose.
  private static void checkAlgorithm(String name) throws BadParam {
    if (!SPARSE_ALGORITHMS.contains(name)) {
      throw new BadParam(
          "sparse inverted index algo "
              + name
              + " not found or not supported, supported: "
              + SPARSE_ALGORITHMS);
    }
  }

  static int buildInt(Map<String, String> params, String key, int defaultValue, int min, int max) {
    String text = params.get(key);
    if (text == null) {
      return defaultValue;
    }
    try {
      return inRange(key, integerOfText(key, text), min, max);
    } catch (BadParam e) {
      throw DbException.invalid(String.valueOf(e.getMessage())).causedBy(e);
    }
  }

  /// Search parameters of an index of this type for `k` hits. Knows `ef` (HNSW), `nprobe`
  /// (IVF_FLAT), `drop_ratio_search` (sparse), `mh_search_with_jaccard` (MinHash signatures),
  /// `radius` and `range_filter` (all others), for lists of vectors `retrieval_ann_ratio`, for BM25
  /// the `bm25_k1`, `bm25_b` and `bm25_avgdl` that the server adds, and for signatures its
  /// `mh_lsh_band` and `mh_element_bit_width`.
  ///
  /// Code 65535, blamed on the caller, for a wrong type or range and for `ef < k`; code 2000 for
  /// range bounds in the wrong order or a `range_filter` alone.
  public static SearchParams parseSearch(
      IndexType type, MetricType metric, int k, Map<String, String> params) {
    return parseSearch(type, metric, k, k, params);
  }

  /// The same, but with `minEf` as the least `ef` that is taken.
  public static SearchParams parseSearch(
      IndexType type, MetricType metric, int k, int minEf, Map<String, String> params) {
    try {
      int ef = 0;
      int nprobe = 0;
      switch (type.resolved()) {
        case HNSW -> ef = parseEf(type, k, minEf, params);
        case IVF_FLAT -> nprobe = searchInt(params, "nprobe", 8, 1, MAX_LISTS);
        default -> {}
      }
      if (metric == MetricType.MHJACCARD) {
        return parseMinHash(params);
      }
      float radius = searchFloat(params, "radius");
      float rangeFilter = searchFloat(params, "range_filter");
      checkRange(metric, radius, rangeFilter);
      boolean isRefined = type.isCoded() && type != IndexType.IVF_PQ && type != IndexType.DISKANN;
      float refineK = isRefined ? refineK(type, k, minEf, params) : 1;
      if (metric.isMaxSim()) {
        refineK = nearestPerHit(params);
      }
      SparseParams sparse = parseSparse(metric, params);
      return new SearchParams(
          ef, nprobe, radius, rangeFilter, refineK, sparse, MinHashParams.DEFAULT);
    } catch (BadParam e) {
      throw DbException.verbatim(ErrorCode.UNEXPECTED, String.valueOf(e.getMessage())).asInput();
    }
  }

  /// Candidates are all rows with a common band, so `refine_k` has nothing to say.
  private static SearchParams parseMinHash(Map<String, String> params) throws BadParam {
    if (params.containsKey("radius") || params.containsKey("range_filter")) {
      throw new BadParam("minhash not support range search");
    }
    searchInt(params, "refine_k", 1, 1, Integer.MAX_VALUE);
    MinHashParams bands = bands(params, searchFlag(params, "mh_search_with_jaccard"));
    return new SearchParams(0, 0, Float.NaN, Float.NaN, 1, SparseParams.DEFAULT, bands);
  }

  /// How many times `k` vectors near to one of a list's are looked at; 0 when it isn't said.
  private static float nearestPerHit(Map<String, String> params) throws BadParam {
    String key = "retrieval_ann_ratio";
    float ratio = searchFloat(params, key);
    if (ratio < 0.01f || ratio > 100) {
      throw outOfRange(params, key, "[0.010000, 100.000000]");
    }
    return Float.isNaN(ratio) ? 0 : ratio;
  }

  /// How many times `k` rows are scored by their vectors.
  private static float refineK(IndexType type, int k, int minEf, Map<String, String> params)
      throws BadParam {
    if (type == IndexType.SCANN) {
      int reordered = searchInt(params, "reorder_k", k, 1, Integer.MAX_VALUE);
      if (reordered < minEf) {
        throw new BadParam("reorder_k(" + reordered + ") should be larger than k(" + k + ")");
      }
      return Math.max(1, (float) reordered / k);
    }
    if (type == IndexType.IVF_RABITQ) {
      // Queries are compared as they are, which is at least as good as with any number of bits.
      searchInt(params, "rbq_bits_query", 0, 0, 8);
    }
    String text = params.get("refine_k");
    if (text != null && text.strip().equals("\"\"")) {
      throw new BadParam("invalid float value, key: 'refine_k', value: ''");
    }
    float refineK = searchFloat(params, "refine_k");
    if (refineK < 1) {
      throw new BadParam(
          "Out of range in json: param 'refine_k' ("
              + text
              + ") should be in range [1.000000, 340282346638528859811704183484516925440.000000]");
    }
    return Float.isNaN(refineK) ? 1 : refineK;
  }

  /// Read whatever the index is: segments without one and growing ones answer alike.
  private static SparseParams parseSparse(MetricType metric, Map<String, String> params)
      throws BadParam {
    float dropRatio = ratio(params, "drop_ratio_search");
    // Tells other engines how much to leave out; searches are exact here, whatever it says.
    String margin = "dim_max_score_ratio";
    float expected = searchFloat(params, margin);
    if (expected < 0.5f || expected > 1.3f) {
      throw outOfRange(params, margin, "[0.500000, 1.300000]");
    }
    if (metric != MetricType.BM25) {
      return new SparseParams(dropRatio, false, 0, 0, 1);
    }
    return new SparseParams(
        dropRatio,
        true,
        positive(params, "bm25_k1", DEFAULT_K1, MAX_K1),
        positive(params, "bm25_b", DEFAULT_B, 1),
        positive(params, "bm25_avgdl", DEFAULT_AVERAGE_LENGTH, Float.MAX_VALUE));
  }

  /// A number from 0 to below 1, 0 when there is none.
  private static float ratio(Map<String, String> params, String key) throws BadParam {
    float ratio = searchFloat(params, key);
    if (ratio < 0 || ratio >= 1) {
      throw outOfRange(params, key, "[0.000000, 1.000000)");
    }
    return Float.isNaN(ratio) ? 0 : ratio;
  }

  private static float positive(
      Map<String, String> params, String key, float defaultValue, float max) throws BadParam {
    float value = searchFloat(params, key);
    if (value < 0 || value > max) {
      throw outOfRange(params, key, String.format(Locale.ROOT, "[0.000000, %f]", max));
    }
    return Float.isNaN(value) ? defaultValue : value;
  }

  private static BadParam outOfRange(Map<String, String> params, String key, String range) {
    String value = params.get(key);
    return new BadParam(
        "Out of range in json: param '" + key + "' (" + value + ") should be in range " + range);
  }

  private static int parseEf(IndexType type, int k, int minEf, Map<String, String> params)
      throws BadParam {
    String key = "ef";
    if (type == IndexType.DISKANN) {
      key = params.containsKey("search_list") ? "search_list" : "search_list_size";
    }
    int min = type == IndexType.AUTOINDEX ? AUTO_MIN_EF : MIN_EF;
    int ef = searchInt(params, key, Math.max(k, min), 1, Integer.MAX_VALUE);
    if (ef < minEf) {
      throw new BadParam(key + "(" + ef + ") should be larger than k(" + k + ")");
    }
    return ef;
  }

  private static void checkRange(MetricType metric, float radius, float rangeFilter) {
    if (Float.isNaN(rangeFilter)) {
      return;
    }
    if (Float.isNaN(radius)) {
      throw segcore("range_filter needs a radius");
    }
    boolean larger = metric.isLargerBetter();
    if (larger ? rangeFilter <= radius : rangeFilter >= radius) {
      String relation = larger ? "greater" : "less";
      throw segcore(
          String.format(
              Locale.ROOT,
              "metric type (%s), range_filter(%f) must be %s than radius(%f)",
              metric,
              rangeFilter,
              relation,
              radius));
    }
  }

  private static DbException segcore(String message) {
    return DbException.verbatim(ErrorCode.SEGCORE, message).asInput();
  }

  private static int searchInt(
      Map<String, String> params, String key, int defaultValue, int min, int max) throws BadParam {
    String json = params.get(key);
    if (json == null) {
      return defaultValue;
    }
    String text = json.strip();
    if (isQuoted(text)) {
      return inRange(key, integerOfText(key, text.substring(1, text.length() - 1)), min, max);
    }
    if (!isInteger(text)) {
      throw new BadParam(
          "Type conflict in json: param '" + key + "' (" + text + ") should be integer");
    }
    return inRange(key, parseLong(text, key), min, max);
  }

  private static boolean searchFlag(Map<String, String> params, String key) throws BadParam {
    String text = params.getOrDefault(key, "false").strip();
    String bare = isQuoted(text) ? text.substring(1, text.length() - 1) : text;
    if (!bare.equalsIgnoreCase("true") && !bare.equalsIgnoreCase("false")) {
      throw new BadParam(
          "Type conflict in json: param '" + key + "' (" + text + ") should be a boolean");
    }
    return bare.equalsIgnoreCase("true");
  }

  private static float searchFloat(Map<String, String> params, String key) throws BadParam {
    String json = params.get(key);
    if (json == null) {
      return Float.NaN;
    }
    String text = json.strip();
    String bare = isQuoted(text) ? text.substring(1, text.length() - 1) : text;
    try {
      float value = Float.parseFloat(bare);
      if (!Float.isNaN(value)) {
        return value;
      }
    } catch (NumberFormatException e) {
      throw notANumber(key, text);
    }
    throw notANumber(key, text);
  }

  private static BadParam notANumber(String key, String text) {
    return new BadParam(
        "Type conflict in json: param '" + key + "' (" + text + ") should be a number");
  }

  private static boolean isQuoted(String text) {
    return text.length() >= 2 && text.startsWith("\"") && text.endsWith("\"");
  }

  private static boolean isInteger(String text) {
    int from = text.startsWith("-") ? 1 : 0;
    for (int i = from; i < text.length(); i++) {
      if (text.charAt(i) < '0' || text.charAt(i) > '9') {
        return false;
      }
    }
    return text.length() > from;
  }

  /// Reads a text the way the contract's engine does: leading digits count; what follows them makes
  /// it the wrong type, no digits at all make it no integer.
  private static long integerOfText(String key, String text) throws BadParam {
    String value = text.strip();
    if (isInteger(value)) {
      return parseLong(value, key);
    }
    int from = value.startsWith("-") || value.startsWith("+") ? 1 : 0;
    boolean startsWithDigit =
        value.length() > from && value.charAt(from) >= '0' && value.charAt(from) <= '9';
    String description = ", key: '" + key + "', value: '" + text + "'";
    throw new BadParam(
        (startsWithDigit ? "wrong data type in json" : "invalid integer value") + description);
  }

  private static long parseLong(String digits, String key) throws BadParam {
    try {
      long value = Long.parseLong(digits);
      if (value == (int) value) {
        return value;
      }
    } catch (NumberFormatException e) {
      throw tooLong(digits, key);
    }
    throw tooLong(digits, key);
  }

  private static BadParam tooLong(String digits, String key) {
    return new BadParam("integer value out of range, key: '" + key + "', value: '" + digits + "'");
  }

  private static int inRange(String key, long value, int min, int max) throws BadParam {
    if (value < min || value > max) {
      throw new BadParam(
          "Out of range in json: param '"
              + key
              + "' ("
              + value
              + ") should be in range ["
              + min
              + ", "
              + max
              + "]");
    }
    return (int) value;
  }

  /// A parameter's fault before it has a code.
  private static final class BadParam extends Exception {
    private static final long serialVersionUID = 1;

    BadParam(String message) {
      super(message);
    }
  }
}
