package io.elanus.frontend.grpc.convert;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.ArrayOp;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.FunctionChain;
import io.elanus.role.proxy.api.FunctionScore;
import io.elanus.role.proxy.api.HybridSearchRequest;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.read.AsOf;
import io.elanus.role.proxy.validation.UnsupportedFeature;
import io.elanus.wire.proto.common.HighlightType;
import io.elanus.wire.proto.common.KeyValuePair;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.common.PlaceholderType;
import io.elanus.wire.proto.common.PlaceholderValue;
import io.elanus.wire.proto.milvus.DeleteRequest;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.milvus.SubSearchRequest;
import io.elanus.wire.proto.milvus.UpsertRequest;
import io.elanus.wire.proto.schema.FieldData;
import io.elanus.wire.proto.schema.FunctionSchema;
import io.elanus.wire.proto.schema.IDs;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Converts protobuf write, search and query requests to those of the proxy API. Malformed input
/// and unsupported options throw PARAMETER_INVALID.
///
/// Thread-safe.
public final class RequestReader {
  // The numbers of `valid_data` in ScalarField and VectorField, which were added after Milvus 2.6.
  private static final int SCALARS_VALID_DATA = 17;
  private static final int VECTORS_VALID_DATA = 9;

  private RequestReader() {}

  /// Converts an Insert request in the resolved `database`.
  public static WriteRequest.Insert readInsert(BulkRequest<InsertRequest> bulk, String database) {
    InsertRequest request = bulk.message();
    int rows = request.getNumRows();
    UnsupportedFields.checkNamespace(request.getNamespace());
    UnsupportedFields.checkNewer(request);
    return new WriteRequest.Insert(
        database,
        request.getCollectionName(),
        request.getPartitionName(),
        readColumns(request.getFieldsDataList(), bulk, rows),
        rows,
        request.getSchemaTimestamp());
  }

  /// Converts an Upsert request in the resolved `database`.
  public static WriteRequest.Upsert readUpsert(BulkRequest<UpsertRequest> bulk, String database) {
    UpsertRequest request = bulk.message();
    int rows = request.getNumRows();
    UnsupportedFields.checkNamespace(request.getNamespace());
    UnsupportedFields.checkNewer(request);
    request.getFieldOpsList().forEach(UnsupportedFields::checkNewer);
    Map<String, ArrayOp> ops = ArrayFieldConverter.readOps(request.getFieldOpsList());
    return new WriteRequest.Upsert(
        database,
        request.getCollectionName(),
        request.getPartitionName(),
        readColumns(request.getFieldsDataList(), bulk, rows),
        rows,
        new WriteRequest.Upsert.Options(
            request.getSchemaTimestamp(),
            /* partial= */ request.getPartialUpdate() || !ops.isEmpty(),
            ops));
  }

  /// Converts a Delete request in the resolved `database`.
  public static WriteRequest.Delete readDelete(DeleteRequest request, String database) {
    UnsupportedFields.checkNewer(request);
    return new WriteRequest.Delete(
        database,
        request.getCollectionName(),
        request.getPartitionName(),
        request.getExpr(),
        TemplateReader.read(request.getExprTemplateValuesMap()));
  }

  /// Converts the alternative encoding of a hybrid search: a Search request with `sub_reqs`, whose
  /// search parameters are those of the reranker.
  public static HybridSearchRequest readHybridSearch(
      io.elanus.wire.proto.milvus.SearchRequest request, String database) {
    UnsupportedFields.checkNewer(request);
    HybridSearchRequest.checkSearchCount(request.getSubReqsCount());
    request.getSubReqsList().forEach(UnsupportedFields::checkNewer);
    rejectUnsupportedInHybridSearch(request);
    return readHybridSearch(
        toHybridMessage(request),
        database,
        FunctionChainReader.read(request, FunctionChainReader.SEARCH_FIELD));
  }

  private static io.elanus.wire.proto.milvus.HybridSearchRequest toHybridMessage(
      io.elanus.wire.proto.milvus.SearchRequest request) {
    var hybrid =
        io.elanus.wire.proto.milvus.HybridSearchRequest.newBuilder()
            .setDbName(request.getDbName())
            .setCollectionName(request.getCollectionName())
            .setNamespace(request.getNamespace())
            .addAllPartitionNames(request.getPartitionNamesList())
            .addAllRankParams(request.getSearchParamsList())
            .addAllOutputFields(request.getOutputFieldsList())
            .setFunctionScore(request.getFunctionScore())
            .setUseDefaultConsistency(request.getUseDefaultConsistency())
            .setConsistencyLevelValue(request.getConsistencyLevelValue())
            .setTravelTimestamp(request.getTravelTimestamp())
            .setGuaranteeTimestamp(request.getGuaranteeTimestamp());
    for (SubSearchRequest sub : request.getSubReqsList()) {
      var search =
          hybrid
              .addRequestsBuilder()
              .setCollectionName(request.getCollectionName())
              .setNamespace(sub.getNamespace())
              .setDsl(sub.getDsl())
              .putAllExprTemplateValues(sub.getExprTemplateValuesMap())
              .setPlaceholderGroup(sub.getPlaceholderGroup())
              .setNq(sub.getNq())
              .addAllSearchParams(sub.getSearchParamsList());
      if (request.hasHighlighter()) {
        search.setHighlighter(request.getHighlighter());
      }
    }
    return hybrid.build();
  }

  /// Converts a Search request in the resolved `database`.
  public static SearchRequest readSearch(
      io.elanus.wire.proto.milvus.SearchRequest request, String database) {
    rejectUnsupported(request);
    return toSearchRequest(request, database);
  }

  /// Converts a HybridSearch request in the resolved `database`.
  public static HybridSearchRequest readHybridSearch(
      io.elanus.wire.proto.milvus.HybridSearchRequest request, String database) {
    return readHybridSearch(
        request,
        database,
        FunctionChainReader.read(request, FunctionChainReader.HYBRID_SEARCH_FIELD));
  }

  private static HybridSearchRequest readHybridSearch(
      io.elanus.wire.proto.milvus.HybridSearchRequest request,
      String database,
      List<FunctionChain> chains) {
    UnsupportedFields.checkNamespace(request.getNamespace());
    UnsupportedFields.checkNewer(request);
    HybridSearchRequest.checkSearchCount(request.getRequestsCount());
    List<SearchRequest> searches = new ArrayList<>();
    request
        .getRequestsList()
        .forEach(sub -> {
          rejectUnsupported(sub);
          rejectUnsupportedInSubSearch(sub);
          searches.add(toSearchRequest(sub, database));
        });
    ReadTarget target =
        new ReadTarget(
            database,
            request.getCollectionName(),
            List.copyOf(request.getPartitionNamesList()),
            "",
            Map.of(),
            List.copyOf(request.getOutputFieldsList()));
    return new HybridSearchRequest(
        target,
        searches,
        readParams(request.getRankParamsList(), request.getTravelTimestamp()),
        new Consistency(
            request.getUseDefaultConsistency(),
            ConsistencyLevel.ofNumber(request.getConsistencyLevelValue()),
            request.getGuaranteeTimestamp()),
        readFunctionScore(request.getFunctionScore()).withChains(chains));
  }

  /// Converts a Query request in the resolved `database`.
  public static QueryRequest readQuery(
      io.elanus.wire.proto.milvus.QueryRequest request, String database) {
    UnsupportedFields.checkNamespace(request.getNamespace());
    UnsupportedFields.checkNewer(request);
    ReadTarget target =
        new ReadTarget(
            database,
            request.getCollectionName(),
            List.copyOf(request.getPartitionNamesList()),
            request.getExpr(),
            TemplateReader.read(request.getExprTemplateValuesMap()),
            List.copyOf(request.getOutputFieldsList()));
    return new QueryRequest(
        target,
        readParams(request.getQueryParamsList(), request.getTravelTimestamp()),
        new Consistency(
            request.getUseDefaultConsistency(),
            ConsistencyLevel.ofNumber(request.getConsistencyLevelValue()),
            request.getGuaranteeTimestamp()));
  }

  /// Rejects unsupported options, because ignoring them would change the result.
  @SuppressWarnings("deprecation") // Old clients may still set search_by_primary_keys.
  private static void rejectUnsupported(io.elanus.wire.proto.milvus.SearchRequest request) {
    UnsupportedFields.checkNamespace(request.getNamespace());
    UnsupportedFields.checkNewer(request);
    if (request.getSearchByPrimaryKeys() && !request.hasIds()) {
      throw DbException.invalid("search_by_primary_keys requires the primary keys in ids");
    }
    if (request.getHighlighter().getType() != HighlightType.Lexical) {
      throw DbException.invalid("semantic highlighters are not supported yet");
    }
    if (request.getSubReqsCount() > 0) {
      throw DbException.invalid(
          "sub-requests are supported only at the top level of a hybrid search");
    }
  }

  /// Rejects options that are not valid in a sub-search of a hybrid search.
  private static void rejectUnsupportedInSubSearch(
      io.elanus.wire.proto.milvus.SearchRequest request) {
    if (request.getFunctionScore().getFunctionsCount() > 0) {
      throw DbException.invalid(
          "rerank functions must be set on the hybrid search, not on a sub-search");
    }
    if (request.getUnknownFields().hasField(FunctionChainReader.SEARCH_FIELD)) {
      throw UnsupportedFeature.SUB_SEARCH_CHAINS.rejection("function_chains");
    }
    rejectUnsupportedInHybridSearch(request);
  }

  private static void rejectUnsupportedInHybridSearch(
      io.elanus.wire.proto.milvus.SearchRequest request) {
    if (request.hasIds()) {
      throw DbException.invalid("search by primary keys is not supported in a hybrid search");
    }

    if (SearchAggregationConverter.read(request) != null) {
      throw DbException.invalid("search aggregation is not supported for hybrid search");
    }
  }

  private static FunctionScore readFunctionScore(io.elanus.wire.proto.schema.FunctionScore score) {
    if (score.getFunctionsCount() == 0) {
      return FunctionScore.NONE;
    }
    List<FunctionScore.Function> functions = new ArrayList<>();
    for (FunctionSchema function : score.getFunctionsList()) {
      functions.add(
          new FunctionScore.Function(
              function.getType().name(),
              List.copyOf(function.getInputFieldNamesList()),
              List.copyOf(function.getOutputFieldNamesList()),
              KeyValuePairs.toMap(function.getParamsList())));
    }
    return new FunctionScore(functions, KeyValuePairs.toMap(score.getParamsList()));
  }

  private static SearchRequest toSearchRequest(
      io.elanus.wire.proto.milvus.SearchRequest request, String database) {
    ReadTarget target =
        new ReadTarget(
            database,
            request.getCollectionName(),
            List.copyOf(request.getPartitionNamesList()),
            request.getDsl(),
            TemplateReader.read(request.getExprTemplateValuesMap()),
            List.copyOf(request.getOutputFieldsList()));
    return new SearchRequest(
        target,
        request.hasIds() ? SearchRequest.Queries.NONE : readQueries(request),
        readParams(request.getSearchParamsList(), request.getTravelTimestamp()),
        new Consistency(
            request.getUseDefaultConsistency(),
            ConsistencyLevel.ofNumber(request.getConsistencyLevelValue()),
            request.getGuaranteeTimestamp()),
        readFunctionScore(request.getFunctionScore())
            .withChains(FunctionChainReader.read(request, FunctionChainReader.SEARCH_FIELD)),
        request.hasIds() ? readKeys(request.getIds()) : null,
        request.hasHighlighter()
            ? KeyValuePairs.toMap(request.getHighlighter().getParamsList())
            : null,
        SearchAggregationConverter.read(request));
  }

  private static PrimaryKeys readKeys(IDs ids) {
    return ids.hasStrId()
        ? PrimaryKeys.of(ids.getStrId().getDataList().toArray(new String[0]))
        : PrimaryKeys.of(
            ids.getIntId().getDataList().stream().mapToLong(Long::longValue).toArray());
  }

  /// Parses the placeholder group, the serialized message that holds the query vectors or strings.
  private static SearchRequest.Queries readQueries(
      io.elanus.wire.proto.milvus.SearchRequest request) {
    PlaceholderGroup group =
        NestedMessages.parse(
            PlaceholderGroup.parser(), request.getPlaceholderGroup(), "placeholder group");
    if (group.getPlaceholdersCount() != 1) {
      throw DbException.invalid(
          "number of placeholders should be 1, got " + group.getPlaceholdersCount());
    }
    PlaceholderValue value = group.getPlaceholders(0);
    // Clients send no type with zero queries. Assume one, so that the error reports the count.
    boolean isEmpty = value.getValuesCount() == 0 && value.getTypeValue() == 0;
    int type = isEmpty ? DataType.FLOAT_VECTOR.number() : value.getTypeValue();
    List<byte[]> vectors = new ArrayList<>(value.getValuesCount());
    value.getValuesList().forEach(bytes -> vectors.add(bytes.toByteArray()));
    // The placeholder type of an embedding list is that of its vectors plus 200.
    int elementType =
        type - (PlaceholderType.EmbListBinaryVector_VALUE - DataType.BINARY_VECTOR.number());
    return elementType < DataType.BINARY_VECTOR.number()
        ? new SearchRequest.Queries(DataType.ofNumber(type), vectors, request.getNq())
        : new SearchRequest.Queries(
            DataType.ARRAY_OF_VECTOR, DataType.ofNumber(elementType), vectors, request.getNq());
  }

  /// Rejects a positive `num_rows` without columns, because the count could not be validated.
  private static List<NamedColumn> readColumns(
      List<FieldData> fields, BulkRequest<?> bulk, int rows) {
    if (fields.isEmpty() && rows > 0) {
      throw DbException.invalid("no field has data for the passed num_rows (" + rows + ")");
    }
    for (FieldData field : fields) {
      // Newer clients repeat the validity in the payload. Alone, it would be overlooked.
      if (field.getValidDataCount() == 0
          && (field.getScalars().getUnknownFields().hasField(SCALARS_VALID_DATA)
              || field.getVectors().getUnknownFields().hasField(VECTORS_VALID_DATA))) {
        throw DbException.invalid(
            "null values of field "
                + field.getFieldName()
                + " must be marked in FieldData.valid_data");
      }
    }
    return FieldDataReader.read(fields, bulk.floats());
  }

  private static Map<String, String> readParams(List<KeyValuePair> pairs, long travelTimestamp) {
    Map<String, String> params = KeyValuePairs.readParams(pairs);
    if (travelTimestamp != 0) {
      params = new TreeMap<>(params);
      params.put(AsOf.TRAVEL_TIMESTAMP, Long.toUnsignedString(travelTimestamp));
    }
    return params;
  }
}
