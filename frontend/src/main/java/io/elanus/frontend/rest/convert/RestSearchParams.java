package io.elanus.frontend.rest.convert;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.common.ingest.JsonText;
import io.elanus.common.ingest.RestValues;
import io.elanus.common.ingest.VectorJson;
import io.elanus.role.proxy.api.FunctionChain;
import io.elanus.role.proxy.api.FunctionScore;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.validation.UnsupportedFeature;
import io.elanus.wire.meta.OptionKeys;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Converts the parameters and query vectors of a REST search to the form that gRPC clients send.
///
/// Thread-safe.
public final class RestSearchParams {
  /// Keys that are top-level search parameters in gRPC. All others go into the `params` JSON
  /// string.
  private static final List<String> TOP_LEVEL_KEYS =
      List.of(
          IndexParamKeys.METRIC_TYPE,
          "round_decimal",
          "ignore_growing",
          "hints",
          "offset",
          PropertyKeys.TIMEZONE,
          "time_fields",
          "analyzer_name",
          "anns_field",
          "order_by_fields",
          "group_by_fields",
          "group_by_field",
          "group_size",
          "strict_group_size",
          IndexParamKeys.JSON_PATH,
          "json_type",
          "strict_cast");

  private RestSearchParams() {}

  /// Adds the search parameters in the members `names` to `out`. Each has the form `{"metricType":
  /// .., "params": {..}, "ef": ..}`.
  public static void flatten(Map<String, String> out, JsonNode object, String... names) {
    ObjectNode inner = RestJson.NODES.objectNode();
    for (String name : names) {
      ObjectNode json = JsonMembers.getObjectOrEmpty(object, name);
      json.propertyNames().forEach(key -> put(out, inner, json, key));
    }
    out.put("params", inner.toString());
  }

  private static void put(Map<String, String> out, ObjectNode inner, ObjectNode json, String key) {
    JsonNode value = json.get(key);
    if (key.equals("params")) {
      JsonMembers.getObjectOrEmpty(json, key).forEachEntry((name, each) -> set(inner, name, each));
    } else if (key.equals("metricType")) {
      out.put(IndexParamKeys.METRIC_TYPE, JsonMembers.asString(value));
    } else if (key.equals("ignoreGrowing")) {
      out.put("ignore_growing", JsonMembers.asString(value));
    } else if (TOP_LEVEL_KEYS.contains(key)) {
      out.put(key, JsonMembers.asString(value));
    } else {
      set(inner, key, value);
    }
  }

  /// The last value of a Milvus parameter wins. An option of Elanus must have only one, as in gRPC.
  private static void set(ObjectNode inner, String key, JsonNode value) {
    if (!OptionKeys.isOwnKey(key) || !inner.hasNonNull(key)) {
      inner.set(key, value);
    } else if (!value.isNull()
        && !JsonMembers.asString(value).equals(JsonMembers.asString(inner.get(key)))) {
      throw DbException.invalid(key + " differs inside and outside params");
    }
  }

  /// Reads the members `functionScore` and `functionChains`, which may be absent.
  public static FunctionScore readFunctionScore(JsonNode object) {
    ObjectNode score = JsonMembers.getObjectOrEmpty(object, "functionScore");
    List<FunctionScore.Function> functions = new ArrayList<>();
    for (ObjectNode function : JsonMembers.getObjects(score, "functions")) {
      functions.add(
          new FunctionScore.Function(
              JsonMembers.getString(function, "type", ""),
              JsonMembers.getStrings(function, "inputFieldNames"),
              JsonMembers.getStrings(function, "outputFieldNames"),
              JsonMembers.getProperties(function, "params")));
    }
    List<FunctionChain> chains = new ArrayList<>();
    for (ObjectNode chain : JsonMembers.getObjects(object, "functionChains")) {
      chains.add(
          new FunctionChain(
              JsonMembers.requireString(chain, "stage"),
              JsonMembers.getObjects(chain, "ops").stream()
                  .map(RestSearchParams::readOp)
                  .toList()));
    }
    return new FunctionScore(functions, JsonMembers.getProperties(score, "params"), chains);
  }

  private static FunctionChain.Op readOp(ObjectNode op) {
    ObjectNode expr = JsonMembers.getObject(op, "expr");
    return new FunctionChain.Op(
        JsonMembers.requireString(op, "op"),
        expr == null ? null : readCall(expr),
        JsonMembers.getStrings(op, "inputs"),
        JsonMembers.getStrings(op, "outputs"),
        readChainParams(op, List.of("op", "expr", "inputs", "outputs")));
  }

  private static FunctionChain.Call readCall(ObjectNode expr) {
    List<String> columns = new ArrayList<>();
    List<ObjectNode> arguments = JsonMembers.getObjects(expr, "args");
    for (ObjectNode argument : arguments) {
      if (argument.hasNonNull("column") == argument.hasNonNull("literal")) {
        throw DbException.invalid("exactly one of column or literal is required");
      }
      if (argument.hasNonNull("column")) {
        columns.add(JsonMembers.requireString(argument, "column"));
      }
    }
    return new FunctionChain.Call(
        JsonMembers.requireString(expr, "name"),
        columns,
        columns.size() < arguments.size(),
        readChainParams(expr, List.of("name", "args")));
  }

  /// Reads the `params` of an operator or function that may also have `members`. Any other member
  /// is rejected, because a misplaced parameter would silently have its default.
  private static Map<String, JsonNode> readChainParams(JsonNode object, List<String> members) {
    for (String name : object.propertyNames()) {
      if (object.hasNonNull(name) && !name.equals("params") && !members.contains(name)) {
        throw DbException.invalid(
            "functionChains: member \"%s\" is not one of %s; a parameter belongs in params"
                .formatted(name, members));
      }
    }
    Map<String, JsonNode> params = new TreeMap<>();
    JsonMembers.getObjectOrEmpty(object, "params").forEachEntry(params::put);
    return params;
  }

  /// Encodes the queries in the vector type of the searched field. Strings remain text for a
  /// function output, and for a sparse field unless they contain a sparse vector. For an
  /// ARRAY_OF_VECTOR field, a query is either an embedding list or a single vector for an
  /// element-level search.
  ///
  /// @param data a JSON array with one element per query
  /// @param annsField the field to search; empty for the first vector field
  /// @throws DbException PARAMETER_INVALID if `data` is empty or does not match the field's type
  public static SearchRequest.Queries readQueries(
      JsonNode data, CollectionSchema schema, String annsField) {
    @Nullable FieldSchema field = schema.field(annsField);
    if (annsField.isEmpty() && !schema.vectorFields().isEmpty()) {
      field = schema.vectorFields().getFirst();
    }
    if (field == null || !field.type().isVector() || field.type() == DataType.FLOAT_VECTOR) {
      return readQueries(data);
    }
    checkQueries(data);
    boolean acceptsText =
        field.flags().functionOutput()
            || (field.type() == DataType.SPARSE_FLOAT_VECTOR
                && !RestValues.canonical(field.type(), data.get(0)).isObject());
    if (acceptsText && data.get(0).isString()) {
      return readQueries(data);
    }
    if (field.type() == DataType.ARRAY_OF_VECTOR) {
      return readEmbeddingLists(data, field.element());
    }
    List<byte[]> values = new ArrayList<>(data.size());
    for (JsonNode query : data) {
      values.add(readVector(field, query));
    }
    return new SearchRequest.Queries(field.type(), values, values.size());
  }

  private static byte[] readVector(FieldSchema field, JsonNode query) {
    byte[] vector =
        field.type() == DataType.FLOAT_VECTOR
            ? readVector(query)
            : VectorJson.parse(field, RestValues.canonical(field.type(), query));
    if (vector == null) {
      throw DbException.invalid(
          "query vector does not match the field type", field.type().wireName(), query);
    }
    return vector;
  }

  /// Reads the queries of an ARRAY_OF_VECTOR field. The first query decides whether all are lists
  /// of vectors or single vectors.
  private static SearchRequest.Queries readEmbeddingLists(JsonNode data, FieldSchema element) {
    JsonNode first = data.get(0);
    boolean areLists = first.isArray() && !first.isEmpty() && !first.get(0).isNumber();
    List<byte[]> values = new ArrayList<>(data.size());
    for (JsonNode query : data) {
      ByteArrayOutputStream vectors = new ByteArrayOutputStream();
      for (JsonNode item : areLists ? query : List.of(query)) {
        vectors.writeBytes(readVector(element, item));
      }
      if (vectors.size() == 0) {
        throw DbException.invalid(
            "query is not a list of vectors", element.type().wireName(), query);
      }
      values.add(vectors.toByteArray());
    }
    return areLists
        ? new SearchRequest.Queries(DataType.ARRAY_OF_VECTOR, element.type(), values, values.size())
        : new SearchRequest.Queries(element.type(), values, values.size());
  }

  private static void checkQueries(JsonNode data) {
    if (!data.isArray() || data.isEmpty()) {
      throw DbException.invalid("data should be a non-empty array of vectors or strings");
    }
  }

  /// Encodes arrays of numbers as float vectors, and strings as text queries.
  public static SearchRequest.Queries readQueries(JsonNode data) {
    checkQueries(data);
    List<byte[]> values = new ArrayList<>(data.size());
    boolean isText = data.get(0).isString();
    for (JsonNode query : data) {
      values.add(isText ? readText(query) : readVector(query));
    }
    return new SearchRequest.Queries(
        isText ? DataType.VARCHAR : DataType.FLOAT_VECTOR, values, values.size());
  }

  private static byte[] readText(JsonNode node) {
    if (!node.isString()) {
      throw DbException.invalid("data should contain only strings, got " + node);
    }
    return node.stringValue().getBytes(StandardCharsets.UTF_8);
  }

  private static byte[] readVector(JsonNode node) {
    if (!node.isArray()) {
      throw DbException.invalid("data should hold vectors, each an array of numbers, got " + node);
    }
    ByteBuffer bytes =
        ByteBuffer.allocate(Float.BYTES * node.size()).order(ByteOrder.LITTLE_ENDIAN);
    for (JsonNode value : node) {
      if (!value.isNumber()) {
        throw DbException.invalid("a query vector should hold numbers, got " + value);
      }
      bytes.putFloat((float) JsonText.toDouble(value));
    }
    return bytes.array();
  }

  /// Rejects aggregation, grouping and rerank functions in a sub-search with PARAMETER_INVALID,
  /// because ignoring them would change the result.
  public static void rejectUnsupportedInSubSearch(JsonNode sub) {
    RestSearchAggregations.rejectInHybridSearch(sub);
    rejectIfSet(sub, List.of("groupingField", "functionScore"));
    if (!sub.path("functionChains").isEmpty()) {
      throw UnsupportedFeature.SUB_SEARCH_CHAINS.rejection("functionChains");
    }
  }

  private static void rejectIfSet(JsonNode object, List<String> keys) {
    for (String key : keys) {
      JsonNode node = object.get(key);
      boolean blank =
          node == null
              || node.isNull()
              || (node.isString()
                  ? node.stringValue().isEmpty()
                  : node.isObject() && node.isEmpty());
      if (!blank) {
        throw DbException.invalid(key + " is not supported yet");
      }
    }
  }
}
