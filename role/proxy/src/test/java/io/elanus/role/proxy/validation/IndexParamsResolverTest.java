package io.elanus.role.proxy.validation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.index.vector.IndexType;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// Tests the defaults and the validation of index parameters.
class IndexParamsResolverTest {
  private static final FieldSchema VECTOR =
      FieldSchema.of(101, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "8"));
  private static final FieldSchema NUMBER = FieldSchema.of(102, "n", DataType.INT64);
  private static final FieldSchema JSON = FieldSchema.of(103, "j", DataType.JSON);
  private static final FieldSchema DYNAMIC =
      FieldSchema.of(105, "$meta", DataType.JSON).withFlags(FieldSchema.Flags.DYNAMIC);

  private static void assertRejected(
      FieldSchema field, Map<String, String> params, ErrorCode code, String message) {
    assertThatThrownBy(() -> IndexParamsResolver.resolve(field, params))
        .hasMessageContaining(message)
        .extracting("code")
        .isEqualTo(code);
  }

  private static void assertInvalid(FieldSchema field, Map<String, String> params, String message) {
    assertRejected(field, params, ErrorCode.PARAMETER_INVALID, message);
  }

  @Test
  void resolvesAutoindexAndEchoesItAsGiven() {
    IndexParamsResolver.Resolved bare = IndexParamsResolver.resolve(VECTOR, Map.of());
    IndexParamsResolver.Resolved named =
        IndexParamsResolver.resolve(VECTOR, Map.of("index_type", "AUTOINDEX", "metric_type", "L2"));

    assertThat(bare.userParams())
        .containsExactly(Map.entry("index_type", "AUTOINDEX"), Map.entry("metric_type", "COSINE"));
    assertThat(bare.buildParams()).containsEntry("metric_type", "COSINE");
    assertThat(named.userParams()).containsEntry("metric_type", "L2");
    assertThat(named.buildParams()).containsEntry("metric_type", "L2");
  }

  @Test
  void rejectsARecallTarget() {
    String key = "elanus.search.recall";
    String nested = "{\"" + key + "\": 0}";

    assertInvalid(VECTOR, Map.of("index_type", "HNSW", "metric_type", "L2", key, "0"), key);
    assertInvalid(VECTOR, Map.of("index_type", "HNSW", "metric_type", "L2", "params", nested), key);
  }

  @Test
  void acceptsTheStoredParametersOfEveryIndex() {
    List<String> types =
        Stream.concat(
                Stream.of(IndexType.values()).map(IndexType::name),
                Stream.of("INVERTED", "NGRAM", "RTREE"))
            .toList();
    Set<String> checked = new HashSet<>();
    for (DataType dataType :
        List.of(
            DataType.FLOAT_VECTOR,
            DataType.BINARY_VECTOR,
            DataType.SPARSE_FLOAT_VECTOR,
            DataType.VARCHAR,
            DataType.JSON,
            DataType.GEOMETRY)) {
      FieldSchema field = FieldSchema.of(101, "f", dataType).withTypeParams(Map.of("dim", "64"));
      for (String type : types) {
        for (Map<String, String> extra :
            List.of(
                Map.<String, String>of(),
                Map.of("metric_type", "ip", "m", "4"),
                Map.of("metric_type", "HAMMING"),
                Map.of("metric_type", "MHJACCARD"),
                Map.of("json_cast_type", "varchar", "min_gram", "2", "max_gram", "3"))) {
          Map<String, String> params = new TreeMap<>(extra);
          params.put("index_type", type);
          Map<String, String> stored;
          try {
            stored = IndexParamsResolver.resolve(field, params).buildParams();
          } catch (DbException _) {
            continue;
          }
          IndexParamsResolver.checkStored(field, stored);
          checked.add(type);
        }
      }
    }
    assertThat(checked).containsAll(types);
  }

  @Test
  void readsNestedParametersAndEchoesThemAsGiven() {
    Map<String, String> supplied =
        Map.of("index_type", "IVF_FLAT", "metric_type", "L2", "params", "{\"nlist\": 64}");

    IndexParamsResolver.Resolved resolved = IndexParamsResolver.resolve(VECTOR, supplied);

    assertThat(resolved.userParams()).isEqualTo(supplied);
    assertThat(resolved.buildParams()).containsEntry("nlist", "64").doesNotContainKey("params");
    assertInvalid(VECTOR, Map.of("params", "[1]"), "index params should be a JSON object, got [1]");
  }

  @Test
  void validatesMetricPerVectorType() {
    FieldSchema bits =
        FieldSchema.of(104, "b", DataType.BINARY_VECTOR).withTypeParams(Map.of("dim", "16"));
    FieldSchema sparse = FieldSchema.of(105, "s", DataType.SPARSE_FLOAT_VECTOR);
    assertThat(IndexParamsResolver.resolve(bits, Map.of()).userParams())
        .containsEntry("metric_type", "HAMMING");
    assertThat(IndexParamsResolver.resolve(sparse, Map.of()).userParams())
        .containsEntry("metric_type", "IP");
    Map<String, String> wand = Map.of("index_type", "SPARSE_WAND", "metric_type", "IP");
    assertThat(IndexParamsResolver.resolve(sparse, wand).userParams()).isEqualTo(wand);

    assertInvalid(
        bits,
        Map.of("index_type", "BIN_FLAT", "metric_type", "L2"),
        "binary vector index does not support metric type: L2: invalid parameter[expected=valid");
    assertInvalid(
        sparse,
        Map.of("index_type", "SPARSE_INVERTED_INDEX", "metric_type", "L2"),
        "only IP&BM25 is the supported metric type for sparse index: invalid parameter[expected=");
    assertInvalid(
        sparse,
        Map.of("index_type", "SPARSE_INVERTED_INDEX", "metric_type", "BM25"),
        "only BM25 Function output field support BM25 metric type");
    assertInvalid(
        sparse,
        Map.of("index_type", "HNSW", "metric_type", "IP"),
        "data type SparseFloatVector can't build with this index HNSW");
  }

  @Test
  void bm25OutputRequiresBm25Metric() {
    FieldSchema terms =
        FieldSchema.of(106, "t", DataType.SPARSE_FLOAT_VECTOR)
            .withFlags(FieldSchema.Flags.NONE.withFunctionOutput(true));

    IndexParamsResolver.Resolved bare = IndexParamsResolver.resolve(terms, Map.of());
    IndexParamsResolver.Resolved supplied =
        IndexParamsResolver.resolve(
            terms, Map.of("index_type", "SPARSE_INVERTED_INDEX", "bm25_b", "0.5"));

    assertThat(bare.userParams()).containsEntry("metric_type", "BM25");
    assertThat(supplied.buildParams())
        .containsEntry("metric_type", "BM25")
        .containsEntry("bm25_k1", "1.2")
        .containsEntry("bm25_b", "0.5");
    assertInvalid(
        terms,
        Map.of("index_type", "SPARSE_INVERTED_INDEX", "metric_type", "IP"),
        "index metric type of BM25 function output field must be BM25, got IP");
    assertInvalid(
        terms,
        Map.of("index_type", "SPARSE_INVERTED_INDEX", "bm25_k1", "-1"),
        "Out of range in json: param 'bm25_k1' (-1) should be in range [0.000000, 3.000000]");
    assertInvalid(
        terms,
        Map.of("index_type", "SPARSE_INVERTED_INDEX", "inverted_index_algo", "FAST"),
        "sparse inverted index algo FAST not found or not supported");
  }

  @Test
  void minHashOutputRequiresMhJaccardMetric() {
    FieldSchema signature =
        FieldSchema.of(107, "m", DataType.BINARY_VECTOR)
            .withTypeParams(Map.of("dim", "512"))
            .withFlags(FieldSchema.Flags.NONE.withFunctionOutput(true));

    IndexParamsResolver.Resolved bare = IndexParamsResolver.resolve(signature, Map.of());
    IndexParamsResolver.Resolved supplied =
        IndexParamsResolver.resolve(
            signature, Map.of("index_type", "MINHASH_LSH", "mh_lsh_band", "8"));

    assertThat(bare.userParams()).containsEntry("metric_type", "MHJACCARD");
    assertThat(supplied.buildParams())
        .containsEntry("metric_type", "MHJACCARD")
        .containsEntry("mh_lsh_band", "8")
        .containsEntry("mh_element_bit_width", "8");
    assertInvalid(
        signature,
        Map.of("index_type", "MINHASH_LSH", "metric_type", "HAMMING"),
        "index metric type of MinHash function output field must be MHJACCARD, got HAMMING");
    assertInvalid(
        signature,
        Map.of("index_type", "MINHASH_LSH", "mh_element_bit_width", "12"),
        "mh_element_bit_width (12) should be a multiple of 8");
  }

  @Test
  void addsDefaultsOnlyToBuildParams() {
    Map<String, String> supplied = Map.of("index_type", "HNSW", "metric_type", "ip", "M", "8");

    IndexParamsResolver.Resolved resolved = IndexParamsResolver.resolve(VECTOR, supplied);

    assertThat(resolved.userParams()).isEqualTo(supplied);
    assertThat(resolved.buildParams())
        .containsEntry("M", "8")
        .containsEntry("efConstruction", "360")
        .containsEntry("metric_type", "IP");
  }

  @Test
  void dropsTypeParametersFromIndexParameters() {
    assertThat(
            IndexParamsResolver.resolve(
                    VECTOR, Map.of("index_type", "FLAT", "metric_type", "L2", "dim", "8"))
                .userParams())
        .doesNotContainKey("dim");
  }

  @Test
  void rejectsInvalidVectorIndexes() {
    assertInvalid(
        VECTOR,
        Map.of("index_type", "HNSW"),
        "metric type not set for vector index: invalid parameter[expected=valid index"
            + " params][actual=invalid index params]");
    assertInvalid(
        VECTOR,
        Map.of("index_type", "HNSW", "metric_type", "HAMMING"),
        "float vector index does not support metric type: HAMMING");
    assertInvalid(
        VECTOR,
        Map.of("index_type", "NOPE", "metric_type", "L2"),
        "invalid parameter[expected=valid index][actual=invalid index type: NOPE]");
    assertInvalid(
        VECTOR,
        Map.of("index_type", "AUTOINDEX", "metric_type", "L2", "M", "8"),
        "only metric type can be passed when use AutoIndex");
    assertInvalid(
        VECTOR,
        Map.of("index_type", "BIN_FLAT", "metric_type", "L2"),
        "data type FloatVector can't build with this index BIN_FLAT");
    assertInvalid(
        VECTOR,
        Map.of("index_type", "HNSW", "metric_type", "L2", "M", "1"),
        "Out of range in json: param 'M' (1) should be in range [2, 2048]");
    assertInvalid(
        VECTOR,
        Map.of("index_type", "MINHASH_LSH", "metric_type", "L2"),
        "data type FloatVector can't build with this index MINHASH_LSH");
  }

  @Test
  void checksScalarIndexesAgainstTheirFields() {
    assertThat(IndexParamsResolver.resolve(NUMBER, Map.of("index_type", "INVERTED")).buildParams())
        .containsEntry("index_type", "INVERTED");
    assertThat(IndexParamsResolver.resolve(NUMBER, Map.of()).userParams())
        .containsEntry("index_type", "AUTOINDEX");
    assertInvalid(NUMBER, Map.of("index_type", "TRIE"), "TRIE are only supported on varchar field");
    assertInvalid(
        NUMBER,
        Map.of("index_type", "RTREE"),
        "RTREE index can only be built on geometry field, got Int64");
    assertInvalid(
        FieldSchema.of(104, "g", DataType.GEOMETRY),
        Map.of("index_type", "INVERTED"),
        "INVERTED are not supported on Geometry field");
    assertInvalid(NUMBER, Map.of("index_type", "HYBRID"), "invalid index type: HYBRID");
    assertInvalid(
        NUMBER.withFlags(FieldSchema.Flags.PRIMARY_KEY),
        Map.of("index_type", "BITMAP"),
        "create bitmap index on primary key not supported");
    assertRejected(
        JSON,
        Map.of("index_type", "INVERTED"),
        ErrorCode.PARAMETER_MISSING,
        "json index must specify cast type: missing parameter");
  }

  @Test
  void validatesNgramLengths() {
    FieldSchema text = FieldSchema.of(106, "t", DataType.VARCHAR);
    Map<String, String> ngram = Map.of("index_type", "NGRAM", "min_gram", "2", "max_gram", "3");
    assertThat(IndexParamsResolver.resolve(text, ngram).userParams()).isEqualTo(ngram);
    assertRejected(
        text,
        Map.of("index_type", "NGRAM", "min_gram", "2"),
        ErrorCode.PARAMETER_MISSING,
        "Ngram index must specify both min_gram and max_gram");
    assertInvalid(
        text,
        Map.of("index_type", "NGRAM", "min_gram", "3", "max_gram", "2"),
        "invalid min_gram or max_gram value for Ngram index, min_gram: 3, max_gram: 2");
    assertInvalid(
        text,
        Map.of("index_type", "NGRAM", "min_gram", "a", "max_gram", "2"),
        "min_gram for Ngram index must be an integer, got: a");
  }

  @Test
  void validatesJsonCastTypes() {
    for (String type : new String[] {"INVERTED", "STL_SORT"}) {
      Map<String, String> params = Map.of("index_type", type, "json_cast_type", "DOUBLE");
      assertThat(IndexParamsResolver.resolve(JSON, params).userParams()).isEqualTo(params);
    }
    assertInvalid(
        JSON,
        Map.of("index_type", "BITMAP", "json_cast_type", "DOUBLE"),
        "json_cast_type DOUBLE is not supported for index BITMAP");
    assertInvalid(
        JSON,
        Map.of(
            "index_type", "INVERTED",
            "json_cast_type", "VARCHAR",
            "json_cast_function", "STRING_TO_DOUBLE"),
        "is not supported for json_cast_type VARCHAR");
    for (String type : new String[] {"INVERTED", "STL_SORT", "AUTOINDEX"}) {
      Map<String, String> params =
          Map.of(
              "index_type",
              type,
              "json_cast_type",
              "double",
              "json_cast_function",
              " string_to_double");
      assertThat(IndexParamsResolver.resolve(JSON, params).userParams()).isEqualTo(params);
      assertInvalid(
          JSON,
          Map.of("index_type", type, "json_cast_type", "DOUBLE", "json_cast_function", "UNKNOWN"),
          "json_cast_function UNKNOWN is not supported");
    }
  }

  private static FieldSchema array(DataType element) {
    return new FieldSchema(
        new FieldId(0),
        "a",
        "",
        DataType.ARRAY,
        element,
        FieldSchema.Flags.NONE,
        Map.of("max_capacity", "9"),
        /* defaultValue= */ null);
  }

  @Test
  void indexesArraysByTheirElements() {
    assertThat(
            IndexParamsResolver.resolve(array(DataType.FLOAT), Map.of("index_type", "INVERTED"))
                .buildParams())
        .containsEntry("index_type", "INVERTED");
    assertThat(IndexParamsResolver.resolve(array(DataType.BOOL), Map.of()).buildParams())
        .containsEntry("index_type", "BITMAP");
    assertInvalid(
        array(DataType.FLOAT),
        Map.of("index_type", "BITMAP"),
        "bitmap index are only supported on bool, int, string for array field");
    assertInvalid(
        array(DataType.INT64),
        Map.of("index_type", "STL_SORT"),
        "STL_SORT are only supported on numeric, varchar or timestamptz field, got ");
  }

  private static Map<String, String> withPath(String path, FieldSchema field) {
    List<FieldSchema> fields = List.of(NUMBER, JSON, DYNAMIC);
    CollectionSchema schema =
        new CollectionSchema("c", "", /* dynamicFieldEnabled= */ true, /* version= */ 0, fields);
    return IndexParamsResolver.withPointer(Map.of("json_path", path), field, schema);
  }

  @Test
  void writesJsonPathsAsPointers() {
    assertThat(withPath("j[\"a\"]['b/c'][0]", JSON)).containsEntry("json_path", "/a/b~1c/0");
    assertThat(withPath("j", JSON)).isEmpty();
    assertThat(withPath("key", DYNAMIC)).containsEntry("json_path", "/key");
    for (String path : List.of("1.0", "/", "/a", "j[\"a\"", "j[\"a\"] > 1")) {
      assertThatThrownBy(() -> withPath(path, JSON))
          .hasMessageContaining("cannot parse identifier: " + path);
    }
    assertThatThrownBy(() -> withPath("key", JSON))
        .hasMessageContaining("json_path key is not in field j");
  }
}
