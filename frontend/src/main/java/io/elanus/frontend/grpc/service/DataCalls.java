package io.elanus.frontend.grpc.service;

import com.google.protobuf.Message;
import io.elanus.frontend.grpc.convert.BulkRequest;
import io.elanus.frontend.grpc.convert.PrincipalFields;
import io.elanus.frontend.grpc.convert.RequestReader;
import io.elanus.frontend.grpc.convert.ResponseHeapEstimator;
import io.elanus.frontend.grpc.convert.ResultWriter;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.milvus.DeleteRequest;
import io.elanus.wire.proto.milvus.HybridSearchRequest;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.MutationResult;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.QueryResults;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.milvus.SearchResults;
import io.elanus.wire.proto.milvus.UpsertRequest;
import io.elanus.wire.service.CallContext;
import io.grpc.stub.StreamObserver;

/// Handles Insert, Upsert, Delete, Search, HybridSearch and Query.
///
/// Thread-safe.
final class DataCalls {
  private final ProxyApi proxy;

  DataCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.bulk(MilvusServiceGrpc.getInsertMethod(), InsertRequest.parser(), this::insert);
    rpcs.bulk(MilvusServiceGrpc.getUpsertMethod(), UpsertRequest.parser(), this::upsert);
    rpcs.unary(MilvusServiceGrpc.getDeleteMethod(), this::delete);
    rpcs.unary(MilvusServiceGrpc.getSearchMethod(), this::search);
    rpcs.unary(MilvusServiceGrpc.getHybridSearchMethod(), this::hybridSearch);
    rpcs.unary(MilvusServiceGrpc.getQueryMethod(), this::query);
  }

  private static CallContext withClaim(CallContext context, Message request) {
    context.caller().setClaim(PrincipalFields.read(request));
    return context;
  }

  private void insert(BulkRequest<InsertRequest> bulk, StreamObserver<MutationResult> observer) {
    InsertRequest request = bulk.message();
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    int rows = request.getNumRows();
    GrpcResponses.respond(
        observer,
        () -> proxy.insert(withClaim(context, request), RequestReader.readInsert(bulk, database)),
        response -> ResultWriter.toMutationResult(response, rows),
        status -> ResultWriter.toFailedMutation(status, bulk.errorIndexCount(rows)));
  }

  private void upsert(BulkRequest<UpsertRequest> bulk, StreamObserver<MutationResult> observer) {
    UpsertRequest request = bulk.message();
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    int rows = request.getNumRows();
    GrpcResponses.respond(
        observer,
        () -> proxy.upsert(withClaim(context, request), RequestReader.readUpsert(bulk, database)),
        response -> ResultWriter.toMutationResult(response, rows),
        status -> ResultWriter.toFailedMutation(status, bulk.errorIndexCount(rows)));
  }

  private void delete(DeleteRequest request, StreamObserver<MutationResult> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () ->
            proxy.delete(withClaim(context, request), RequestReader.readDelete(request, database)),
        response -> ResultWriter.toMutationResult(response, /* rows= */ 0),
        status -> ResultWriter.toFailedMutation(status, /* rows= */ 0));
  }

  private void search(SearchRequest request, StreamObserver<SearchResults> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () ->
            request.getSubReqsCount() > 0
                ? proxy.hybridSearch(
                    withClaim(context, request), RequestReader.readHybridSearch(request, database))
                : proxy.search(
                    withClaim(context, request), RequestReader.readSearch(request, database)),
        ResponseHeapEstimator::estimate,
        ResultWriter::toSearchResults,
        status -> SearchResults.newBuilder().setStatus(status).build());
  }

  private void hybridSearch(HybridSearchRequest request, StreamObserver<SearchResults> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () ->
            proxy.hybridSearch(
                withClaim(context, request), RequestReader.readHybridSearch(request, database)),
        ResponseHeapEstimator::estimate,
        ResultWriter::toSearchResults,
        status -> SearchResults.newBuilder().setStatus(status).build());
  }

  void query(QueryRequest request, StreamObserver<QueryResults> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () -> proxy.query(withClaim(context, request), RequestReader.readQuery(request, database)),
        ResponseHeapEstimator::estimate,
        ResultWriter::toQueryResults,
        status -> QueryResults.newBuilder().setStatus(status).build());
  }
}
