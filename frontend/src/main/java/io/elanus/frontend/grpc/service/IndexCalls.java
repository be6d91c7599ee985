package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.DescribeIndexRequest;
import io.elanus.wire.proto.milvus.DescribeIndexResponse;
import io.elanus.wire.proto.milvus.DropIndexRequest;
import io.elanus.wire.proto.milvus.GetIndexBuildProgressRequest;
import io.elanus.wire.proto.milvus.GetIndexBuildProgressResponse;
import io.elanus.wire.proto.milvus.GetIndexStateRequest;
import io.elanus.wire.proto.milvus.GetIndexStateResponse;
import io.elanus.wire.proto.milvus.GetIndexStatisticsRequest;
import io.elanus.wire.proto.milvus.GetIndexStatisticsResponse;
import io.elanus.wire.proto.milvus.IndexDescription;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.DataCoordService.IndexStatus;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/// Handles the RPCs for indexes.
///
/// Thread-safe.
final class IndexCalls {
  private final ProxyApi proxy;

  IndexCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.ddl(
        MilvusServiceGrpc.getCreateIndexMethod(),
        request ->
            new DdlRequest.CreateIndex(
                CallContextInterceptor.database(request.getDbName()),
                request.getCollectionName(),
                request.getFieldName(),
                request.getIndexName(),
                KeyValuePairs.toMap(request.getExtraParamsList()),
                /* buildParams= */ Map.of()));
    rpcs.ddl(
        MilvusServiceGrpc.getAlterIndexMethod(),
        request ->
            new DdlRequest.AlterIndex(
                CallContextInterceptor.database(request.getDbName()),
                request.getCollectionName(),
                request.getIndexName(),
                KeyValuePairs.toMap(request.getExtraParamsList()),
                request.getDeleteKeysList()));
    rpcs.unary(MilvusServiceGrpc.getDropIndexMethod(), this::dropIndex);
    rpcs.call(MilvusServiceGrpc.getDescribeIndexMethod(), this::describeIndex);
    rpcs.call(MilvusServiceGrpc.getGetIndexStatisticsMethod(), this::indexStatistics);
    rpcs.call(MilvusServiceGrpc.getGetIndexStateMethod(), this::indexState);
    rpcs.call(MilvusServiceGrpc.getGetIndexBuildProgressMethod(), this::indexBuildProgress);
  }

  private record CollectionIndexes(List<IndexStatus> indexes, Map<FieldId, String> fieldNames) {
    List<IndexDescription> descriptions() {
      return indexes.stream().map(status -> toDescription(status, fieldNames)).toList();
    }
  }

  private CompletableFuture<CollectionIndexes> findIndexes(
      CallContext context, String database, String collection, String indexName) {
    return proxy
        .describeIndexes(context, database, collection, indexName)
        .thenCombine(
            proxy.describeCollection(context, FindCollection.byName(database, collection)),
            (list, view) -> {
              Map<FieldId, String> names = new TreeMap<>();
              for (FieldSchema field : view.meta().schema().fields()) {
                names.put(field.id(), field.name());
              }
              return new CollectionIndexes(list.indexes(), names);
            });
  }

  private static IndexDescription toDescription(IndexStatus status, Map<FieldId, String> names) {
    return IndexDescription.newBuilder()
        .setIndexName(status.index().name())
        .setIndexID(status.index().id().value())
        .addAllParams(KeyValuePairs.toList(status.index().describedParams()))
        .setFieldName(fieldName(status, names))
        .setIndexedRows(status.indexedRows())
        .setTotalRows(status.totalRows())
        .setPendingIndexRows(status.pendingRows())
        .setStateValue(status.state())
        .setIndexStateFailReason(status.failReason())
        .build();
  }

  /// Returns the name of the indexed field, or the key for an index on the dynamic field.
  private static String fieldName(IndexStatus status, Map<FieldId, String> names) {
    String name = names.getOrDefault(status.index().fieldId(), "");
    String path = status.index().buildParams().getOrDefault(IndexParamKeys.JSON_PATH, "");
    if (!name.equals(CollectionSchema.DYNAMIC_FIELD) || !path.startsWith("/")) {
      return name;
    }
    // The path is an RFC 6901 JSON pointer. Take its first key and undo the escapes.
    int end = path.indexOf('/', 1);
    return path.substring(1, end < 0 ? path.length() : end).replace("~1", "/").replace("~0", "~");
  }

  private CompletableFuture<DescribeIndexResponse> describeIndex(
      CallContext context, DescribeIndexRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    return findIndexes(context, database, request.getCollectionName(), request.getIndexName())
        .thenApply(found ->
            DescribeIndexResponse.newBuilder()
                .setStatus(WireStatus.success())
                .addAllIndexDescriptions(found.descriptions())
                .build());
  }

  private CompletableFuture<GetIndexStatisticsResponse> indexStatistics(
      CallContext context, GetIndexStatisticsRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    return findIndexes(context, database, request.getCollectionName(), request.getIndexName())
        .thenApply(found ->
            GetIndexStatisticsResponse.newBuilder()
                .setStatus(WireStatus.success())
                .addAllIndexDescriptions(found.descriptions())
                .build());
  }

  /// Returns the one index that a request refers to, which is that of `field` if it names a field
  /// but no index. Throws INDEX_NOT_FOUND or INDEX_DUPLICATE if none or several match.
  private static IndexStatus onlyIndex(CollectionIndexes found, String indexName, String field) {
    List<IndexStatus> matching =
        found.indexes().stream()
            .filter(status ->
                !indexName.isEmpty()
                    || field.isEmpty()
                    || field.equals(found.fieldNames().get(status.index().fieldId()))
                    || field.equals(fieldName(status, found.fieldNames())))
            .toList();
    if (matching.isEmpty()) {
      throw DbException.withFields(ErrorCode.INDEX_NOT_FOUND, "field", field);
    }
    if (matching.size() > 1) {
      throw DbException.withMessagePrefix(
          ErrorCode.INDEX_DUPLICATE, "there are multiple indexes, please specify the index_name");
    }
    return matching.getFirst();
  }

  private void dropIndex(DropIndexRequest request, StreamObserver<Status> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    String collection = request.getCollectionName();
    Function<String, CompletableFuture<DdlResponse>> drop =
        name -> proxy.ddl(context, new DdlRequest.DropIndex(database, collection, name));
    String field = request.getFieldName();
    if (!request.getIndexName().isEmpty() || field.isEmpty()) {
      GrpcResponses.respond(
          observer,
          () -> drop.apply(request.getIndexName()),
          _ -> WireStatus.success(),
          status -> status);
      return;
    }
    GrpcResponses.respond(
        observer,
        () ->
            findIndexes(context, database, collection, "")
                .thenCompose(found -> drop.apply(onlyIndex(found, "", field).index().name())),
        _ -> WireStatus.success(),
        // As with an index name, dropping an index that does not exist succeeds.
        status ->
            status.getCode() == ErrorCode.INDEX_NOT_FOUND.number() ? WireStatus.success() : status);
  }

  private CompletableFuture<GetIndexStateResponse> indexState(
      CallContext context, GetIndexStateRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    return findIndexes(context, database, request.getCollectionName(), request.getIndexName())
        .thenApply(found -> onlyIndex(found, request.getIndexName(), request.getFieldName()))
        .thenApply(status ->
            GetIndexStateResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setStateValue(status.state())
                .setFailReason(status.failReason())
                .build());
  }

  private CompletableFuture<GetIndexBuildProgressResponse> indexBuildProgress(
      CallContext context, GetIndexBuildProgressRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    return findIndexes(context, database, request.getCollectionName(), request.getIndexName())
        .thenApply(found -> onlyIndex(found, request.getIndexName(), request.getFieldName()))
        .thenApply(status ->
            GetIndexBuildProgressResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setIndexedRows(status.indexedRows())
                .setTotalRows(status.totalRows())
                .build());
  }
}
