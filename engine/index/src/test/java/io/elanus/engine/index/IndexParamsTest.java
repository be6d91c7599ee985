package io.elanus.engine.index;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorType;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests the defaults, bounds and Milvus-compatible error messages of index parameters.
class IndexParamsTest {
  /// Returns the error number and message, or an empty string if the parameters are valid. Error
  /// 1100 is PARAMETER_INVALID.
  private static String buildError(IndexType type, DataType dataType, Map<String, String> params) {
    try {
      IndexParams.validateBuild(type, dataType, 8, params);
      return "";
    } catch (DbException e) {
      return e.code().number() + " " + e.getMessage();
    }
  }

  private static String buildError(IndexType type, String key, String value) {
    return buildError(type, DataType.FLOAT_VECTOR, Map.of("metric_type", "L2", key, value));
  }

  /// Returns the error number and message, or an empty string if the parameter is valid. Error
  /// 65535 is UNEXPECTED.
  private static String searchError(IndexType type, String key, String value) {
    try {
      IndexParams.parseSearch(type, MetricType.L2, Map.of(key, value));
      return "";
    } catch (DbException e) {
      assertThat(e.type()).isEqualTo(ErrorType.INPUT);
      return e.code().number() + " " + e.getMessage();
    }
  }

  @Test
  void appliesBuildDefaults() {
    assertThat(IndexParams.parseBuild(IndexType.HNSW, Map.of()))
        .isEqualTo(BuildParams.hnsw(/* m= */ 30, /* efConstruction= */ 360));
    assertThat(IndexParams.parseBuild(IndexType.IVF_FLAT, Map.of()))
        .isEqualTo(BuildParams.ivfFlat(/* nlist= */ 128));
    assertThat(IndexParams.parseBuild(IndexType.AUTOINDEX, Map.of()))
        .isEqualTo(
            new BuildParams(
                IndexType.AUTOINDEX, /* m= */ 16, /* efConstruction= */ 240, /* nlist= */ 0));
    assertThat(IndexParams.parseBuild(IndexType.HNSW, Map.of("M", "16", "efConstruction", "200")))
        .isEqualTo(BuildParams.hnsw(/* m= */ 16, /* efConstruction= */ 200));
  }

  @Test
  void buildBoundsAreInclusive() {
    for (String m : new String[] {"2", "2048"}) {
      assertThat(buildError(IndexType.HNSW, "M", m)).isEmpty();
    }
    assertThat(buildError(IndexType.HNSW, "M", "1"))
        .isEqualTo(
            "1100 Out of range in json: param 'M' (1) should be in range [2, 2048]:"
                + " invalid parameter");
    assertThat(buildError(IndexType.HNSW, "M", "2049"))
        .contains("(2049) should be in range [2, 2048]");
    assertThat(buildError(IndexType.HNSW, "efConstruction", "-1"))
        .contains("param 'efConstruction' (-1) should be in range [1, 2147483647]");
    assertThat(buildError(IndexType.HNSW, "efConstruction", "2147483648"))
        .contains("integer value out of range, key: 'efConstruction', value: '2147483648'");
    assertThat(buildError(IndexType.IVF_FLAT, "nlist", "0"))
        .contains("Out of range in json: param 'nlist' (0) should be in range [1, 65536]");
    assertThat(buildError(IndexType.IVF_FLAT, "nlist", "65536")).isEmpty();
  }

  @Test
  void rejectsMistypedBuildParams() {
    assertThat(buildError(IndexType.HNSW, "M", "16.0"))
        .startsWith("1100 wrong data type in json")
        .endsWith(": invalid parameter");
    assertThat(buildError(IndexType.HNSW, "M", "True"))
        .isEqualTo("1100 invalid integer value, key: 'M', value: 'True': invalid parameter");
    assertThat(buildError(IndexType.HNSW, "M", "[16]"))
        .isEqualTo("1100 invalid integer value, key: 'M', value: '[16]': invalid parameter");
    assertThat(buildError(IndexType.HNSW, "unknown", "nothing")).isEmpty();
  }

  @Test
  void rejectsUnsupportedMetricOrDataType() {
    assertThat(buildError(IndexType.FLAT, DataType.FLOAT_VECTOR, Map.of()))
        .isEqualTo(
            "1100 metric type not set for vector index: invalid parameter"
                + "[expected=valid index params][actual=invalid index params]");
    assertThat(buildError(IndexType.FLAT, DataType.FLOAT_VECTOR, Map.of("metric_type", "HAMMING")))
        .contains("float vector index does not support metric type: HAMMING");
    assertThat(buildError(IndexType.FLAT, DataType.FLOAT_VECTOR, Map.of("metric_type", "cosine")))
        .isEmpty();
    assertThat(buildError(IndexType.IVF_FLAT, DataType.SPARSE_FLOAT_VECTOR, Map.of()))
        .contains("data type SparseFloatVector can't build with this index IVF_FLAT");
    assertThat(buildError(IndexType.HNSW, DataType.FLOAT16_VECTOR, Map.of("metric_type", "IP")))
        .isEmpty();
    assertThat(buildError(IndexType.IVF_FLAT, DataType.INT8_VECTOR, Map.of("metric_type", "IP")))
        .contains("data type Int8Vector can't build with this index IVF_FLAT");
    assertThat(buildError(IndexType.HNSW, DataType.BINARY_VECTOR, Map.of("metric_type", "L2")))
        .contains("binary vector index does not support metric type: L2");
    Map<String, String> structure = Map.of("metric_type", "SUBSTRUCTURE");
    assertThat(buildError(IndexType.BIN_FLAT, DataType.BINARY_VECTOR, structure)).isEmpty();
    for (IndexType other : List.of(IndexType.BIN_IVF_FLAT, IndexType.AUTOINDEX)) {
      assertThat(buildError(other, DataType.BINARY_VECTOR, structure))
          .contains("metric type SUBSTRUCTURE not found or not supported");
    }
  }

  @Test
  void appliesSearchDefaultsAndBounds() {
    // 0 leaves the default to each segment's index.
    assertThat(IndexParams.parseSearch(IndexType.HNSW, MetricType.L2, Map.of()).ef()).isZero();
    assertThat(IndexParams.parseSearch(IndexType.AUTOINDEX, MetricType.L2, Map.of("ef", "64")).ef())
        .isEqualTo(64);
    assertThat(IndexParams.parseSearch(IndexType.IVF_FLAT, MetricType.L2, Map.of()).nprobe())
        .isEqualTo(8);
    assertThat(searchError(IndexType.HNSW, "ef", "10")).isEmpty();
    assertThat(searchError(IndexType.HNSW, "ef", "\"32\"")).isEmpty();
    assertThat(searchError(IndexType.HNSW, "ef", "1")).isEmpty();
    assertThat(searchError(IndexType.HNSW, "ef", "-1"))
        .isEqualTo(
            "65535 Out of range in json: param 'ef' (-1) should be in range [1, 2147483647]");
    assertThat(searchError(IndexType.IVF_FLAT, "nprobe", "0"))
        .isEqualTo("65535 Out of range in json: param 'nprobe' (0) should be in range [1, 65536]");
    assertThat(searchError(IndexType.FLAT, "ef", "nonsense")).isEmpty();
  }

  @Test
  void rejectsMistypedSearchParams() {
    for (String json : new String[] {"32.0", "true", "null", "[32]"}) {
      assertThat(searchError(IndexType.HNSW, "ef", json))
          .isEqualTo("65535 Type conflict in json: param 'ef' (" + json + ") should be integer");
    }
    assertThat(searchError(IndexType.FLAT, "radius", "true"))
        .isEqualTo("65535 Type conflict in json: param 'radius' (true) should be a number");
  }

  @Test
  void rejectsInvertedRangeBounds() {
    assertThatExceptionOfType(DbException.class)
        .isThrownBy(() ->
            IndexParams.parseSearch(
                IndexType.FLAT, MetricType.L2, Map.of("radius", "1", "range_filter", "2")))
        .withMessage("metric type (L2), range_filter(2.000000) must be less than radius(1.000000)")
        .matches(e -> e.code() == ErrorCode.SEGCORE);
    assertThatExceptionOfType(DbException.class)
        .isThrownBy(() ->
            IndexParams.parseSearch(
                IndexType.HNSW, MetricType.IP, Map.of("radius", "1", "range_filter", "0.5")))
        .withMessage(
            "metric type (IP), range_filter(0.500000) must be greater than radius(1.000000)");
    assertThatExceptionOfType(DbException.class)
        .isThrownBy(() ->
            IndexParams.parseSearch(IndexType.FLAT, MetricType.L2, Map.of("range_filter", "2")));
    assertThatCode(() ->
            IndexParams.parseSearch(
                IndexType.FLAT, MetricType.L2, Map.of("radius", "2", "range_filter", "1")))
        .doesNotThrowAnyException();
  }

  @Test
  void rejectsInvalidQuantizationParamsWithMilvusMessages() {
    assertThat(buildError(IndexType.HNSW_SQ, "sq_type", "FP32"))
        .isEqualTo("1100 invalid scalar quantizer type: invalid parameter");
    assertThat(buildError(IndexType.HNSW_SQ, "sq_type", "SQ4U")).isEmpty();
    assertThat(buildError(IndexType.HNSW_SQ, "refine", "1"))
        .contains("param 'refine' (\"1\") should be a boolean: invalid parameter");
    assertThat(buildError(IndexType.IVF_RABITQ, "refine_type", "PQ"))
        .contains("type : PQ, optional types are [sq6, sq8, fp16, bf16, fp32, flat]");
    assertThat(buildError(IndexType.HNSW_PRQ, "m", "3"))
        .contains("(dim) should be a multiple of the number of subquantizers (m)");
    assertThat(buildError(IndexType.IVF_PQ, "m", "4")).isEmpty();
    assertThat(buildError(IndexType.SCANN, "sub_dim", "3")).contains("a multiple of sub_dim");
    assertThat(buildError(IndexType.HNSW_PRQ, "nrq", "17"))
        .contains("param 'nrq' (17) should be in range [1, 16]");
    assertThat(searchError(IndexType.IVF_RABITQ, "rbq_bits_query", "9"))
        .contains("param 'rbq_bits_query' (9) should be in range [0, 8]");
    assertThat(searchError(IndexType.HNSW_SQ, "refine_k", "0.5"))
        .contains("param 'refine_k' (0.5) should be in range [1.000000, 34028");
    assertThat(searchError(IndexType.HNSW_SQ, "refine_k", "\"\"")).contains("invalid float");
    assertThat(searchError(IndexType.SCANN, "reorder_k", "9")).isEmpty();
    assertThat(searchError(IndexType.HNSW_SQ, "refine_k", "2.5")).isEmpty();
    assertThat(buildError(IndexType.DISKANN, "max_degree", "-1")).isEmpty();
    assertThat(searchError(IndexType.DISKANN, "search_list_size", "1")).isEmpty();
    Map<String, String> narrow = Map.of("search_list", "3", "reorder_k", "3");
    assertThat(IndexParams.parseSearch(IndexType.DISKANN, MetricType.L2, narrow).ef()).isEqualTo(3);
    assertThat(IndexParams.parseSearch(IndexType.SCANN, MetricType.L2, narrow).ef()).isEqualTo(3);
  }

  @Test
  void validatesSparseSearchParams() {
    IndexType type = IndexType.SPARSE_INVERTED_INDEX;
    for (String ratio : new String[] {"0.49", "1.4"}) {
      assertThat(searchError(type, "dim_max_score_ratio", ratio))
          .contains("(" + ratio + ") should be in range [0.500000, 1.300000]");
    }
    assertThat(searchError(type, "dim_max_score_ratio", "1.3")).isEmpty();
    assertThat(searchError(type, "drop_ratio_search", "1"))
        .contains("(1) should be in range [0.000000, 1.000000)");
  }
}
