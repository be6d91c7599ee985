package io.elanus.role.proxy.validation;

import static io.elanus.base.schema.IndexParamKeys.AUTOINDEX;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.MetricType;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.common.ingest.JsonText;
import io.elanus.common.ingest.StructRows;
import io.elanus.engine.expr.parse.FieldNames;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.VectorMetrics;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.IndexMeta;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/// Validates the parameters of a new index, resolves AUTOINDEX and fills in defaults.
///
/// The parameters of each vector [IndexType] are checked by the index engine. The types of scalar
/// indexes differ here only in the fields that they accept.
public final class IndexParamsResolver {
  private static final String PARAMS = "params";

  /// The keys that DescribeIndex always reports at the top level, even if they were nested in
  /// `params`.
  private static final Set<String> TOP_LEVEL_KEYS =
      Set.of(IndexParamKeys.INDEX_TYPE, IndexParamKeys.METRIC_TYPE);

  /// The keys that are not part of a definition. Clients may send back those that DescribeIndex
  /// adds.
  private static final Set<String> TRANSIENT_KEYS =
      Set.of(IndexMeta.REPLACE, IndexMeta.REPLACING, IndexMeta.SERVED_BY);

  /// The scalar index types, including Milvus's legacy aliases `Asceneding` (sic) and
  /// `marisa-trie`.
  private static final Set<String> SCALAR_INDEX_TYPES =
      new TreeSet<>(
          List.of(
              "INVERTED",
              "BITMAP",
              "STL_SORT",
              "Asceneding",
              "TRIE",
              "Trie",
              "marisa-trie",
              "NGRAM",
              "RTREE"));

  private IndexParamsResolver() {}

  /// The parameters of an index.
  ///
  /// @param userParams the client's parameters, as DescribeIndex returns them
  /// @param buildParams the flattened parameters with all defaults, as the index builder uses them
  public record Resolved(Map<String, String> userParams, Map<String, String> buildParams) {}

  /// Resolves the parameters of an index on `field`.
  ///
  /// @param supplied the client's parameters, which may be nested as a JSON object under `params`
  /// @throws DbException PARAMETER_INVALID or PARAMETER_MISSING, with Milvus's message
  public static Resolved resolve(FieldSchema field, Map<String, String> supplied) {
    String inner = supplied.get(PARAMS);
    Map<String, String> nested = inner == null || inner.isBlank() ? Map.of() : members(inner);
    Map<String, String> params = new TreeMap<>(supplied);
    params.remove(PARAMS);
    params.putAll(nested);
    params.remove(TypeParamKeys.DIM);
    params.remove(TypeParamKeys.MAX_LENGTH);
    params.values().removeIf(String::isEmpty);
    params.keySet().removeAll(TRANSIENT_KEYS);
    if (params.containsKey(PropertyKeys.SEARCH_RECALL)) {
      throw UnsupportedFeature.rejection(
          PropertyKeys.SEARCH_RECALL, "set it on a search, a collection or a database");
    }
    Resolved resolved =
        field.type().isVector()
            ? resolveVectorIndex(field, params)
            : resolveScalarIndex(field, params);
    checkCastFunction(field, params);
    Map<String, String> userParams = resolved.userParams();
    if (inner == null || AUTOINDEX.equals(userParams.get(IndexParamKeys.INDEX_TYPE))) {
      return resolved;
    }
    // Restores the client's nesting, so that DescribeIndex returns the parameters as they were
    // sent.
    Map<String, String> echo = new TreeMap<>(userParams);
    echo.keySet().removeIf(key -> nested.containsKey(key) && !TOP_LEVEL_KEYS.contains(key));
    echo.put(
        PARAMS,
        Collections.disjoint(nested.keySet(), TRANSIENT_KEYS)
            ? inner
            : withoutTransientKeys(inner));
    return new Resolved(echo, resolved.buildParams());
  }

  /// Returns whether the client's parameters enable [IndexMeta#REPLACE], which [#resolve] removes.
  public static boolean asksToReplace(Map<String, String> supplied) {
    String inner = supplied.getOrDefault(PARAMS, "");
    return RequestParams.getBoolean(supplied, IndexMeta.REPLACE)
        || (!inner.isBlank() && RequestParams.getBoolean(members(inner), IndexMeta.REPLACE));
  }

  private static String withoutTransientKeys(String json) {
    return WireJson.read(json.getBytes(StandardCharsets.UTF_8), ObjectNode.class)
        .without(TRANSIENT_KEYS)
        .toString();
  }

  private static Map<String, String> members(String json) {
    Map<String, String> members = JsonText.members(json);
    if (members == null) {
      throw DbException.invalid("index params should be a JSON object, got " + json);
    }
    members.replaceAll((key, value) -> JsonText.unquote(value));
    return members;
  }

  private static Resolved resolveVectorIndex(FieldSchema field, Map<String, String> params) {
    String type = IndexParamKeys.indexType(params);
    Map<String, String> userParams = params;
    // The outputs of BM25 (sparse) and MinHash (binary) have a fixed metric; embeddings do not.
    boolean isEmbedding =
        field.type() == DataType.FLOAT_VECTOR || field.type() == DataType.INT8_VECTOR;
    if (field.flags().functionOutput() && !isEmbedding) {
      boolean isText = field.type() == DataType.SPARSE_FLOAT_VECTOR;
      String metric = isText ? "BM25" : "MHJACCARD";
      checkFunctionMetric(
          isText ? "BM25" : "MinHash", metric, params.get(IndexParamKeys.METRIC_TYPE));
      params.put(IndexParamKeys.METRIC_TYPE, metric);
    }
    Map<String, String> build = new TreeMap<>(params);
    if (type.isEmpty() || type.equals(AUTOINDEX)) {
      userParams = autoindex(field, params);
      build = new TreeMap<>(userParams);
    }
    String metric = build.get(IndexParamKeys.METRIC_TYPE);
    if (metric == null || metric.isEmpty()) {
      throw DbException.invalid(
          "metric type not set for vector index", "valid index params", "invalid index params");
    }
    metric = metric.toUpperCase(Locale.ROOT);
    build.put(IndexParamKeys.METRIC_TYPE, metric);
    checkMetric(field, metric);
    if (metric.equals("BM25") && !field.flags().functionOutput()) {
      throw DbException.invalid("only BM25 Function output field support BM25 metric type");
    }
    IndexParams.fillDefaults(checkVectorBuild(field, build, metric), build);
    return new Resolved(userParams, build);
  }

  /// Validates the stored build parameters of an index on `field`, whose defaults are filled in.
  /// Accepts values that a schema change has made obsolete.
  ///
  /// @throws DbException PARAMETER_INVALID or PARAMETER_MISSING
  public static void checkStored(FieldSchema field, Map<String, String> build) {
    checkCastFunction(field, build);
    if (field.type().isVector()) {
      String metric = build.getOrDefault(IndexParamKeys.METRIC_TYPE, "");
      checkMetric(field, metric);
      checkVectorBuild(field, build, metric);
      return;
    }
    String type = IndexParamKeys.indexType(build);
    if (!type.equals(defaultScalar(scalarOf(field)))) {
      checkScalar(field, type, build);
    }
    if (field.type() == DataType.JSON) {
      checkJson(type, build);
    }
  }

  private static IndexType checkVectorBuild(
      FieldSchema field, Map<String, String> build, String metric) {
    String name = IndexParamKeys.indexType(build);
    IndexType indexType = IndexType.ofName(name);
    if (indexType == null) {
      throw unknownVectorType(field, name);
    }
    if (field.type() == DataType.ARRAY_OF_VECTOR) {
      Map<String, String> elementParams = new TreeMap<>(build);
      elementParams.put(
          IndexParamKeys.METRIC_TYPE, MetricType.ofName(metric).elementMetric().name());
      IndexParams.validateBuild(indexType, field.arrayElement(), field.dim(), elementParams);
    } else {
      IndexParams.validateBuild(indexType, field.type(), field.dim(), build);
    }
    return indexType;
  }

  /// Returns null if the metric is valid. Both MAX_SIM metrics and element-level metrics are
  /// accepted.
  private static @Nullable String embeddingListMetricError(DataType element, String name) {
    for (MetricType metric : MetricType.values()) {
      if (metric.name().equals(name) && VectorMetrics.supports(element, metric.elementMetric())) {
        return null;
      }
    }
    String kind = element == DataType.BINARY_VECTOR ? "binary" : "float";
    return "array of vector with " + kind + " element type does not support metric type: " + name;
  }

  private static void checkFunctionMetric(
      String function, String metric, @Nullable String supplied) {
    if (supplied != null && !supplied.equals(metric)) {
      throw DbException.invalid(
          String.format(
              Locale.ROOT,
              "index metric type of %s function output field must be %s, got %s",
              function,
              metric,
              supplied));
    }
  }

  private static Map<String, String> autoindex(FieldSchema field, Map<String, String> params) {
    int typeParamCount = params.containsKey(IndexParamKeys.INDEX_TYPE) ? 1 : 0;
    int otherParamCount = params.size() - typeParamCount;
    boolean metricOnly =
        otherParamCount == 0
            || (otherParamCount == 1 && params.containsKey(IndexParamKeys.METRIC_TYPE));
    if (!metricOnly) {
      throw DbException.invalid("only metric type can be passed when use AutoIndex");
    }
    Map<String, String> userParams = new TreeMap<>();
    userParams.put(IndexParamKeys.INDEX_TYPE, AUTOINDEX);
    userParams.put(
        IndexParamKeys.METRIC_TYPE,
        params.getOrDefault(IndexParamKeys.METRIC_TYPE, defaultMetric(field)));
    return userParams;
  }

  private static String defaultMetric(FieldSchema field) {
    return switch (field.type()) {
      case BINARY_VECTOR -> "HAMMING";
      case SPARSE_FLOAT_VECTOR -> "IP";
      case ARRAY_OF_VECTOR ->
          field.arrayElement() == DataType.BINARY_VECTOR ? "MAX_SIM_HAMMING" : "MAX_SIM_COSINE";
      default -> "COSINE";
    };
  }

  private static void checkMetric(FieldSchema field, String metric) {
    String message =
        field.type() == DataType.ARRAY_OF_VECTOR
            ? embeddingListMetricError(field.arrayElement(), metric)
            : VectorMetrics.validationError(field.type(), metric);
    if (message != null) {
      throw DbException.invalid(message, "valid index params", "invalid index params");
    }
  }

  private static DbException unknownVectorType(FieldSchema field, String name) {
    if (SCALAR_INDEX_TYPES.contains(name)) {
      return DbException.invalid(
          "data type " + field.type().wireName() + " can't build with this index " + name);
    }
    return DbException.invalid("", "valid index", "invalid index type: " + name);
  }

  private static Resolved resolveScalarIndex(FieldSchema field, Map<String, String> params) {
    if (field.type() == DataType.TEXT) {
      throw DbException.invalid("TEXT field does not support user-created scalar index");
    }
    Map<String, String> build = new TreeMap<>(params);
    String type = IndexParamKeys.indexType(params);
    Map<String, String> userParams = params;
    if (type.isEmpty() || type.equals(AUTOINDEX)) {
      userParams = new TreeMap<>(params);
      userParams.put(IndexParamKeys.INDEX_TYPE, AUTOINDEX);
      type = defaultScalar(scalarOf(field));
      build.put(IndexParamKeys.INDEX_TYPE, type);
    } else {
      checkScalar(field, type, params);
    }
    if (field.type() == DataType.JSON) {
      checkJson(type, params);
    }
    return new Resolved(userParams, build);
  }

  /// Converts `json_path` from filter syntax, such as `field["a"]["b"]`, to an RFC 6901 JSON
  /// pointer. The parameter is removed if it denotes the whole field.
  ///
  /// @throws DbException PARAMETER_INVALID if the path is not within `field`
  public static Map<String, String> withPointer(
      Map<String, String> buildParams, FieldSchema field, CollectionSchema schema) {
    String path = buildParams.get(IndexParamKeys.JSON_PATH);
    if (path == null) {
      return buildParams;
    }
    FieldRef fieldRef = FieldNames.resolve(path, schema);
    if (!fieldRef.id().equals(field.id())) {
      throw DbException.invalid("json_path " + path + " is not in field " + field.name());
    }
    Map<String, String> build = new TreeMap<>(buildParams);
    build.remove(IndexParamKeys.JSON_PATH);
    if (!fieldRef.path().isEmpty()) {
      build.put(
          IndexParamKeys.JSON_PATH,
          fieldRef.path().stream()
              .map(IndexParamsResolver::escaped)
              .collect(Collectors.joining("/", "/", "")));
    }
    return build;
  }

  private static String escaped(String key) {
    return key.replace("~", "~0").replace("/", "~1");
  }

  /// Returns the indexed type, which for an ARRAY field is its element type.
  private static DataType scalarOf(FieldSchema field) {
    return field.type() == DataType.ARRAY ? field.arrayElement() : field.type();
  }

  /// Returns the index type that AUTOINDEX resolves to. Clients cannot request `HYBRID` by name.
  private static String defaultScalar(DataType type) {
    return switch (type) {
      case BOOL -> "BITMAP";
      case JSON -> "INVERTED";
      case GEOMETRY -> "RTREE";
      // Values that are stored in another form, such as timestamps, can only be sorted.
      default -> type.isStringEncoded() && type.isOrderable() ? "STL_SORT" : "HYBRID";
    };
  }

  private static void checkScalar(FieldSchema field, String type, Map<String, String> params) {
    if (!SCALAR_INDEX_TYPES.contains(type)) {
      boolean vectorType = IndexType.ofName(type) != null;
      throw DbException.invalid(
          "",
          "valid index",
          vectorType
              ? "index " + type + " only supports vector data type"
              : "invalid index type: " + type);
    }
    DataType dataType = field.type();
    // STL_SORT accepts an array only if it is a sub-field of a struct array.
    boolean isSortedSubField = type.equals("STL_SORT") && StructRows.structOf(field.name()) != null;
    if (dataType == DataType.ARRAY
        && (type.equals("INVERTED") || type.equals("BITMAP") || isSortedSubField)) {
      dataType = field.arrayElement();
    }
    boolean isNumeric = dataType.isInteger() || dataType.isFloating();
    boolean isString = dataType == DataType.VARCHAR;
    boolean valid =
        switch (type) {
          case "INVERTED" ->
              dataType == DataType.BOOL || isNumeric || isString || dataType == DataType.JSON;
          case "BITMAP" ->
              dataType == DataType.BOOL
                  || dataType.isInteger()
                  || isString
                  || dataType == DataType.JSON;
          case "STL_SORT", "Asceneding" ->
              (dataType.isOrderable() && dataType != DataType.BOOL) || dataType == DataType.JSON;
          case "RTREE" -> dataType == DataType.GEOMETRY;
          case "TRIE", "Trie", "marisa-trie" -> isString;
          case "NGRAM" -> isString || dataType == DataType.JSON;
          default -> false;
        };
    if (!valid) {
      throw DbException.invalid(unsupportedFieldMessage(field, type));
    }
    if (type.equals("BITMAP") && field.isPrimaryKey()) {
      throw DbException.invalid("create bitmap index on primary key not supported");
    }
    if (type.equals("NGRAM")) {
      checkGrams(params);
    }
  }

  private static String unsupportedFieldMessage(FieldSchema field, String type) {
    return switch (type) {
      case "INVERTED" -> "INVERTED are not supported on " + field.type().wireName() + " field";
      case "BITMAP" ->
          "bitmap index are only supported on bool, int, string"
              + (field.type() == DataType.ARRAY ? " for array field" : " and array field");
      case "STL_SORT", "Asceneding" ->
          "STL_SORT are only supported on numeric, varchar or timestamptz field, got "
              + field.type().wireName();
      case "TRIE", "Trie", "marisa-trie" -> "TRIE are only supported on varchar field";
      case "NGRAM" -> "Ngram index can only be created on VARCHAR or JSON field";
      default ->
          type + " index can only be built on geometry field, got " + field.type().wireName();
    };
  }

  private static void checkGrams(Map<String, String> params) {
    if (!params.containsKey("min_gram") || !params.containsKey("max_gram")) {
      throw DbException.missing("Ngram index must specify both min_gram and max_gram");
    }
    int min = gram(params, "min_gram");
    int max = gram(params, "max_gram");
    if (min <= 0 || min > max) {
      throw DbException.invalid(
          "invalid min_gram or max_gram value for Ngram index, min_gram: "
              + min
              + ", max_gram: "
              + max);
    }
  }

  private static int gram(Map<String, String> params, String name) {
    String value = params.getOrDefault(name, "");
    try {
      return Integer.parseInt(value);
    } catch (NumberFormatException e) {
      throw DbException.invalid(name + " for Ngram index must be an integer, got: " + value);
    }
  }

  /// The `json_cast_type` values that an index type supports. Unlisted index types support all.
  private static final Map<String, Set<String>> JSON_CASTS =
      Map.of(
          "NGRAM", Set.of("VARCHAR"),
          "BITMAP", Set.of("BOOL", "VARCHAR"),
          "STL_SORT", Set.of("DOUBLE", "VARCHAR"));

  private static void checkJson(String type, Map<String, String> params) {
    String supplied = params.get(IndexParamKeys.JSON_CAST_TYPE);
    if (supplied == null) {
      throw DbException.missing("json index must specify cast type");
    }
    String cast = supplied.strip().toUpperCase(Locale.ROOT);
    Set<String> casts =
        Set.of("BOOL", "DOUBLE", "VARCHAR", "ARRAY_BOOL", "ARRAY_DOUBLE", "ARRAY_VARCHAR", "JSON");
    if (!casts.contains(cast)) {
      throw DbException.invalid("json_cast_type " + supplied + " is not supported");
    }
    if (!JSON_CASTS.getOrDefault(type, casts).contains(cast)) {
      throw DbException.invalid(
          type.equals("NGRAM")
              ? "JSON field with ngram index only supports VARCHAR cast type, got: " + cast
              : "json_cast_type " + cast + " is not supported for index " + type);
    }
  }

  /// Accepts `STRING_TO_DOUBLE` for the DOUBLE values of a JSON field.
  private static void checkCastFunction(FieldSchema field, Map<String, String> params) {
    String function = params.get(IndexParamKeys.JSON_CAST_FUNCTION);
    if (function == null) {
      return;
    }
    String rejection = "json_cast_function " + function + " is not supported";
    String cast =
        params.getOrDefault(IndexParamKeys.JSON_CAST_TYPE, "").strip().toUpperCase(Locale.ROOT);
    if (!function.strip().equalsIgnoreCase("STRING_TO_DOUBLE")) {
      throw DbException.invalid(rejection + ", expected STRING_TO_DOUBLE");
    }
    if (field.type() != DataType.JSON) {
      throw DbException.invalid(
          rejection + " for field " + field.name() + ", expected a JSON field");
    }
    if (!cast.equals("DOUBLE")) {
      throw DbException.invalid(rejection + " for json_cast_type " + cast + ", expected DOUBLE");
    }
  }
}
