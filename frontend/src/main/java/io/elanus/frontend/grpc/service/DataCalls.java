package io.elanus.frontend.grpc.service;

import com.google.protobuf.InvalidProtocolBufferException;
import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.frontend.grpc.convert.ArrayFieldConverter;
import io.elanus.frontend.grpc.convert.BulkRequest;
import io.elanus.frontend.grpc.convert.FieldDataReader;
import io.elanus.frontend.grpc.convert.FieldDataWriter;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.frontend.grpc.convert.ResponseHeapEstimator;
import io.elanus.frontend.grpc.convert.SearchAggregationConverter;
import io.elanus.frontend.grpc.convert.SearchRequestReader;
import io.elanus.frontend.grpc.convert.StructFieldConverter;
import io.elanus.frontend.grpc.convert.TemplateReader;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ArrayOp;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.FunctionScore;
import io.elanus.role.proxy.api.HybridSearchRequest;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.QueryReply;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchReply;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.WriteReply;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.wire.proto.common.HighlightData;
import io.elanus.wire.proto.common.HighlightResult;
import io.elanus.wire.proto.common.HighlightType;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.common.PlaceholderType;
import io.elanus.wire.proto.common.PlaceholderValue;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.DeleteRequest;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.milvus.MutationResult;
import io.elanus.wire.proto.milvus.QueryResults;
import io.elanus.wire.proto.milvus.SearchResults;
import io.elanus.wire.proto.milvus.UpsertRequest;
import io.elanus.wire.proto.newer.SearchResultDataPart;
import io.elanus.wire.proto.schema.FieldData;
import io.elanus.wire.proto.schema.FunctionSchema;
import io.elanus.wire.proto.schema.IDs;
import io.elanus.wire.proto.schema.LongArray;
import io.elanus.wire.proto.schema.SearchIteratorV2Results;
import io.elanus.wire.proto.schema.SearchResultData;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// Handles Insert, Upsert, Delete, Search, HybridSearch and Query.
///
/// Thread-safe.
final class DataCalls {

  private final ProxyApi proxy;

  DataCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  /// Namespaces isolate tenants, so ignoring one would mix their rows.
  private static void rejectNamespace(boolean present, String namespace) {
    if (present && !namespace.isEmpty()) {
      throw DbException.invalid("namespaces are not supported yet");
    }
  }

  void insert(BulkRequest<InsertRequest> bulk, StreamObserver<MutationResult> observer) {
    InsertRequest request = bulk.message();
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    int rows = request.getNumRows();
    GrpcResponses.respond(
        observer,
        () -> {
          rejectNamespace(request.hasNamespace(), request.getNamespace());
          return proxy.insert(
              context,
              new WriteRequest.Insert(
                  database,
                  request.getCollectionName(),
                  request.getPartitionName(),
                  readColumns(request.getFieldsDataList(), bulk, rows),
                  rows,
                  request.getSchemaTimestamp()));
        },
        reply -> toMutationResult(reply, rows),
        status -> toFailedMutation(status, bulk.errorIndexCount(rows)));
  }

  /// Rejects a positive `num_rows` without columns, because the count could not be validated.
  private static List<NamedColumn> readColumns(
      List<FieldData> fields, BulkRequest<?> bulk, int rows) {
    if (fields.isEmpty() && rows > 0) {
      throw DbException.invalid("no field has data for the passed num_rows (" + rows + ")");
    }
    return FieldDataReader.read(fields, bulk.floats());
  }

  void upsert(BulkRequest<UpsertRequest> bulk, StreamObserver<MutationResult> observer) {
    UpsertRequest request = bulk.message();
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    int rows = request.getNumRows();
    GrpcResponses.respond(
        observer,
        () -> {
          rejectNamespace(request.hasNamespace(), request.getNamespace());
          Map<String, ArrayOp> ops = ArrayFieldConverter.readOps(request.getFieldOpsList());
          return proxy.upsert(
              context,
              new WriteRequest.Upsert(
                  database,
                  request.getCollectionName(),
                  request.getPartitionName(),
                  readColumns(request.getFieldsDataList(), bulk, rows),
                  rows,
                  new WriteRequest.Upsert.Options(
                      request.getSchemaTimestamp(),
                      request.getPartialUpdate() || !ops.isEmpty(),
                      ops)));
        },
        reply -> toMutationResult(reply, rows),
        status -> toFailedMutation(status, bulk.errorIndexCount(rows)));
  }

  void delete(DeleteRequest request, StreamObserver<MutationResult> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () ->
            proxy.delete(
                context,
                new WriteRequest.Delete(
                    database,
                    request.getCollectionName(),
                    request.getPartitionName(),
                    request.getExpr(),
                    TemplateReader.read(request.getExprTemplateValuesMap()))),
        reply -> toMutationResult(reply, 0),
        status -> toFailedMutation(status, 0));
  }

  private static MutationResult toMutationResult(WriteReply reply, int rows) {
    MutationResult.Builder out =
        MutationResult.newBuilder()
            .setStatus(WireStatus.success())
            .setIDs(FieldDataWriter.writeIds(reply.keys()))
            .setAcknowledged(true)
            .setInsertCnt(reply.inserted())
            .setDeleteCnt(reply.deleted())
            .setUpsertCnt(reply.upserted())
            .setTimestamp(reply.timestamp().value());
    for (int i = 0; i < rows; i++) {
      out.addSuccIndex(i);
    }
    return out.build();
  }

  private static MutationResult toFailedMutation(Status status, int rows) {
    MutationResult.Builder out = MutationResult.newBuilder().setStatus(status);
    for (int i = 0; i < rows; i++) {
      out.addErrIndex(i);
    }
    return out.build();
  }

  void search(
      io.elanus.wire.proto.milvus.SearchRequest request, StreamObserver<SearchResults> observer) {
    if (request.getSubReqsCount() > 0 && !request.hasHighlighter() && !request.hasIds()) {
      hybridSearch(SearchRequestReader.toHybridMessage(request), observer);
      return;
    }
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () -> {
          rejectUnsupported(request);
          return proxy.search(context, toSearchRequest(request, database));
        },
        ResponseHeapEstimator::estimate,
        DataCalls::toSearchResults,
        status -> SearchResults.newBuilder().setStatus(status).build());
  }

  /// Rejects unsupported options, because ignoring them would change the result.
  private static void rejectUnsupported(io.elanus.wire.proto.milvus.SearchRequest request) {
    rejectNamespace(request.hasNamespace(), request.getNamespace());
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
    if (request.hasIds()) {
      throw DbException.invalid("search by primary keys is not supported in a hybrid search");
    }
    if (request.getFunctionScore().getFunctionsCount() > 0) {
      throw DbException.invalid(
          "rerank functions must be set on the hybrid search, not on a sub-search");
    }
    if (request.hasHighlighter()) {
      throw DbException.invalid("not support hybrid search with highlight now");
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
        KeyValuePairs.readParams(request.getSearchParamsList()),
        new Consistency(
            request.getUseDefaultConsistency(),
            ConsistencyLevel.ofNumber(request.getConsistencyLevelValue()),
            request.getGuaranteeTimestamp()),
        readFunctionScore(request.getFunctionScore()),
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

  private static SearchRequest.Queries readQueries(
      io.elanus.wire.proto.milvus.SearchRequest request) {
    PlaceholderGroup group;
    try {
      group = PlaceholderGroup.parseFrom(request.getPlaceholderGroup());
    } catch (InvalidProtocolBufferException e) {
      throw DbException.invalid("placeholder group can't be read: " + e.getMessage()).causedBy(e);
    }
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

  void hybridSearch(
      io.elanus.wire.proto.milvus.HybridSearchRequest request,
      StreamObserver<SearchResults> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () -> {
          rejectNamespace(request.hasNamespace(), request.getNamespace());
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
          return proxy.hybridSearch(
              context,
              new HybridSearchRequest(
                  target,
                  searches,
                  KeyValuePairs.readParams(request.getRankParamsList()),
                  new Consistency(
                      request.getUseDefaultConsistency(),
                      ConsistencyLevel.ofNumber(request.getConsistencyLevelValue()),
                      request.getGuaranteeTimestamp()),
                  readFunctionScore(request.getFunctionScore())));
        },
        ResponseHeapEstimator::estimate,
        DataCalls::toSearchResults,
        status -> SearchResults.newBuilder().setStatus(status).build());
  }

  private static SearchResults toSearchResults(SearchReply reply) {
    SearchResultData.Builder data =
        SearchResultData.newBuilder()
            .setNumQueries(reply.counts().length)
            .setTopK(reply.fields().topK())
            .setIds(FieldDataWriter.writeIds(reply.keys()))
            .setAllSearchCount(reply.stats().searchedRows())
            .addAllOutputFields(reply.fields().outputNames())
            .setPrimaryFieldName(reply.fields().primaryField());
    for (float score : reply.scores()) {
      data.addScores(score);
    }
    for (int count : reply.counts()) {
      data.addTopks(count);
    }
    data.addAllFieldsData(StructFieldConverter.write(reply.fields().columns()));
    List<NamedColumn> groups = reply.fields().groups();
    SearchResultDataPart.Builder extension = SearchResultDataPart.newBuilder();
    if (groups.size() == 1) {
      data.setGroupByFieldValue(FieldDataWriter.write(groups.getFirst()));
    } else {
      groups.forEach(group -> extension.addGroupByFieldValues(FieldDataWriter.write(group)));
    }
    SearchAggregationConverter.write(reply.fields().buckets(), extension);
    Column elements = reply.fields().elements();
    if (elements != null) {
      LongArray.Builder offsets = LongArray.newBuilder();
      for (int i = 0; i < elements.rows(); i++) {
        offsets.addData(elements.integerAt(i));
      }
      data.setElementIndices(offsets);
    }
    reply
        .fields()
        .highlights()
        .forEach(highlight -> data.addHighlightResults(toHighlightResult(highlight)));
    String token = reply.paging().token();
    if (token != null) {
      data.setSearchIteratorV2Results(
          SearchIteratorV2Results.newBuilder()
              .setToken(token)
              .setLastBound(reply.paging().lastBound()));
    }
    return SearchResults.newBuilder()
        .setStatus(WireStatus.success())
        .setResults(withExtension(data, extension))
        .setCollectionName(reply.collection())
        .setSessionTs(reply.paging().sessionTs().value())
        .build();
  }

  private static SearchResultData withExtension(
      SearchResultData.Builder data, SearchResultDataPart.Builder extension) {
    try {
      return data.mergeFrom(extension.build().toByteString()).build();
    } catch (InvalidProtocolBufferException e) {
      throw new IllegalStateException(e); // Unreachable: the bytes were just serialized.
    }
  }

  private static HighlightResult toHighlightResult(SearchReply.Highlight highlight) {
    HighlightResult.Builder out = HighlightResult.newBuilder().setFieldName(highlight.field());
    for (List<String> fragments : highlight.fragments()) {
      out.addDatas(HighlightData.newBuilder().addAllFragments(fragments));
    }
    return out.build();
  }

  void query(
      io.elanus.wire.proto.milvus.QueryRequest request, StreamObserver<QueryResults> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () -> {
          rejectNamespace(request.hasNamespace(), request.getNamespace());
          ReadTarget target =
              new ReadTarget(
                  database,
                  request.getCollectionName(),
                  List.copyOf(request.getPartitionNamesList()),
                  request.getExpr(),
                  TemplateReader.read(request.getExprTemplateValuesMap()),
                  List.copyOf(request.getOutputFieldsList()));
          return proxy.query(
              context,
              new QueryRequest(
                  target,
                  KeyValuePairs.readParams(request.getQueryParamsList()),
                  new Consistency(
                      request.getUseDefaultConsistency(),
                      ConsistencyLevel.ofNumber(request.getConsistencyLevelValue()),
                      request.getGuaranteeTimestamp())));
        },
        ResponseHeapEstimator::estimate,
        DataCalls::toQueryResults,
        status -> QueryResults.newBuilder().setStatus(status).build());
  }

  private static QueryResults toQueryResults(QueryReply reply) {
    QueryResults.Builder out =
        QueryResults.newBuilder()
            .setStatus(WireStatus.success())
            .setCollectionName(reply.collection())
            .addAllOutputFields(reply.outputNames())
            .setPrimaryFieldName(reply.primaryField())
            .setSessionTs(reply.sessionTs().value());
    out.addAllFieldsData(StructFieldConverter.write(reply.columns()));
    return out.build();
  }
}
