package io.elanus.frontend.rest.convert;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.role.proxy.validation.IndexParamsResolver;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import tools.jackson.databind.node.ObjectNode;

/// The collection that `/collections/create` sets up if no schema is given: a primary key, a vector
/// field with AUTOINDEX and, by default, the dynamic field.
///
/// @param index the index parameters of the vector field
public record QuickSetup(CollectionSchema schema, Map<String, String> index) {
  private static final String VECTOR_TYPES =
      "FloatVector, BinaryVector, Float16Vector, BFloat16Vector, SparseFloatVector";

  /// Reads the setup of the collection `name`. The metric is validated here, so that an invalid one
  /// does not leave a collection without an index.
  ///
  /// @throws DbException PARAMETER_INVALID for an invalid type, dimension or metric
  public static QuickSetup of(RestCall call, String name) {
    ObjectNode params = JsonMembers.getObjectOrEmpty(call.body(), "params");
    FieldSchema vector = vectorField(call);
    boolean dynamic = JsonMembers.getBoolean(params, "enableDynamicField", true);
    return new QuickSetup(
        new CollectionSchema(
            name,
            call.getString("description", ""),
            dynamic,
            /* version= */ 0,
            List.of(primaryKeyField(call, params), vector)),
        indexParams(vector, call.getString("metricType", "")));
  }

  private static FieldSchema primaryKeyField(RestCall call, ObjectNode params) {
    String idType = call.getString("idType", "Int64");
    boolean isString =
        switch (idType) {
          case "", "Int64", "int64" -> false;
          case "VarChar", "Varchar" -> true;
          default ->
              throw DbException.invalid(
                  "idType can only be [Int64, VarChar], default: Int64", "Int64, Varchar", idType);
        };
    Map<String, String> keyParams = new TreeMap<>();
    if (isString) {
      String length = JsonMembers.requireString(params, TypeParamKeys.MAX_LENGTH);
      keyParams.put(TypeParamKeys.MAX_LENGTH, length);
    }
    boolean autoId = call.getBoolean("autoID", false);
    // Field IDs are 0 until the coordinator assigns them.
    return FieldSchema.of(
            0,
            call.getString("primaryFieldName", "id"),
            isString ? DataType.VARCHAR : DataType.INT64)
        .withFlags(autoId ? FieldSchema.Flags.AUTO_ID_PRIMARY_KEY : FieldSchema.Flags.PRIMARY_KEY)
        .withTypeParams(keyParams);
  }

  private static FieldSchema vectorField(RestCall call) {
    String typeName = call.getString("vectorFieldType", "");
    DataType type =
        switch (typeName) {
          case "", "FloatVector" -> DataType.FLOAT_VECTOR;
          case "BinaryVector" -> DataType.BINARY_VECTOR;
          case "Float16Vector" -> DataType.FLOAT16_VECTOR;
          case "BFloat16Vector" -> DataType.BFLOAT16_VECTOR;
          case "SparseFloatVector" -> DataType.SPARSE_FLOAT_VECTOR;
          default ->
              throw DbException.invalid(
                  "vectorFieldType can only be [" + VECTOR_TYPES + "], default: FloatVector",
                  VECTOR_TYPES,
                  typeName);
        };
    FieldSchema field = FieldSchema.of(0, call.getString("vectorFieldName", "vector"), type);
    long dim = call.getLong("dimension", 0);
    if (type == DataType.SPARSE_FLOAT_VECTOR) {
      if (dim != 0) {
        throw DbException.invalid(
            "dimension should not be specified for SparseFloatVector quick create", 0, dim);
      }
      return field;
    }
    if (dim == 0) {
      throw DbException.invalid(
          "dimension is required for quickly create collection(default metric type: COSINE)",
          "collectionName & dimension",
          "collectionName");
    }
    if (dim != (int) dim) { // Schema validation checks the exact range later.
      throw DbException.invalid("invalid dimension: " + dim);
    }
    return field.withTypeParams(Map.of(TypeParamKeys.DIM, Long.toString(dim)));
  }

  private static Map<String, String> indexParams(FieldSchema vector, String metric) {
    Map<String, String> params = new TreeMap<>(Map.of(IndexParamKeys.INDEX_TYPE, "AUTOINDEX"));
    if (!metric.isEmpty()) {
      // The other binary metrics require an explicit index type.
      if (vector.type() == DataType.BINARY_VECTOR
          && !metric.equals("HAMMING")
          && !metric.equals("JACCARD")) {
        throw DbException.invalid("binary vector index does not support metric type: " + metric);
      }
      params.put(IndexParamKeys.METRIC_TYPE, metric);
    }
    return IndexParamsResolver.resolve(vector, params).userParams();
  }
}
