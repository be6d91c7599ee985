package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.frontend.grpc.convert.ArrayFieldConverter;
import io.elanus.frontend.grpc.convert.BulkRequest;
import io.elanus.frontend.grpc.convert.FieldDataReader;
import io.elanus.frontend.grpc.convert.ResponseHeapEstimator;
import io.elanus.frontend.grpc.convert.ResultWriter;
import io.elanus.frontend.grpc.convert.SearchRequestReader;
import io.elanus.frontend.grpc.convert.TemplateReader;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ArrayOp;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.wire.proto.milvus.DeleteRequest;
import io.elanus.wire.proto.milvus.HybridSearchRequest;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.milvus.MutationResult;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.QueryResults;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.milvus.SearchResults;
import io.elanus.wire.proto.milvus.UpsertRequest;
import io.elanus.wire.proto.schema.FieldData;
import io.elanus.wire.service.CallContext;
import io.grpc.stub.StreamObserver;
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

  void insert(BulkRequest<InsertRequest> bulk, StreamObserver<MutationResult> observer) {
    InsertRequest request = bulk.message();
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    int rows = request.getNumRows();
    GrpcResponses.respond(
        observer,
        () -> {
          SearchRequestReader.rejectNamespace(request.hasNamespace(), request.getNamespace());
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
        reply -> ResultWriter.toMutationResult(reply, rows),
        status -> ResultWriter.toFailedMutation(status, bulk.errorIndexCount(rows)));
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
          SearchRequestReader.rejectNamespace(request.hasNamespace(), request.getNamespace());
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
        reply -> ResultWriter.toMutationResult(reply, rows),
        status -> ResultWriter.toFailedMutation(status, bulk.errorIndexCount(rows)));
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
        reply -> ResultWriter.toMutationResult(reply, 0),
        status -> ResultWriter.toFailedMutation(status, 0));
  }

  void search(SearchRequest request, StreamObserver<SearchResults> observer) {
    if (request.getSubReqsCount() > 0 && !request.hasHighlighter() && !request.hasIds()) {
      hybridSearch(SearchRequestReader.toHybridMessage(request), observer);
      return;
    }
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () -> proxy.search(context, SearchRequestReader.readSearch(request, database)),
        ResponseHeapEstimator::estimate,
        ResultWriter::toSearchResults,
        status -> SearchResults.newBuilder().setStatus(status).build());
  }

  void hybridSearch(HybridSearchRequest request, StreamObserver<SearchResults> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () -> proxy.hybridSearch(context, SearchRequestReader.readHybridSearch(request, database)),
        ResponseHeapEstimator::estimate,
        ResultWriter::toSearchResults,
        status -> SearchResults.newBuilder().setStatus(status).build());
  }

  void query(QueryRequest request, StreamObserver<QueryResults> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () -> proxy.query(context, SearchRequestReader.readQuery(request, database)),
        ResponseHeapEstimator::estimate,
        ResultWriter::toQueryResults,
        status -> QueryResults.newBuilder().setStatus(status).build());
  }
}
