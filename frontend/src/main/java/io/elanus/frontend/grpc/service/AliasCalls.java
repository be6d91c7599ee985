package io.elanus.frontend.grpc.service;

import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.milvus.DescribeAliasRequest;
import io.elanus.wire.proto.milvus.DescribeAliasResponse;
import io.elanus.wire.proto.milvus.ListAliasesRequest;
import io.elanus.wire.proto.milvus.ListAliasesResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.util.concurrent.CompletableFuture;

/// Handles the RPCs for aliases.
///
/// Thread-safe.
final class AliasCalls {
  private final ProxyApi proxy;

  AliasCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.ddl(
        MilvusServiceGrpc.getCreateAliasMethod(),
        request ->
            new DdlRequest.CreateAlias(
                CallContextInterceptor.database(request.getDbName()),
                request.getCollectionName(),
                request.getAlias()));
    rpcs.ddl(
        MilvusServiceGrpc.getAlterAliasMethod(),
        request ->
            new DdlRequest.AlterAlias(
                CallContextInterceptor.database(request.getDbName()),
                request.getCollectionName(),
                request.getAlias()));
    rpcs.ddl(
        MilvusServiceGrpc.getDropAliasMethod(),
        request ->
            new DdlRequest.DropAlias(
                CallContextInterceptor.database(request.getDbName()), request.getAlias()));
    rpcs.call(MilvusServiceGrpc.getDescribeAliasMethod(), this::describeAlias);
    rpcs.call(MilvusServiceGrpc.getListAliasesMethod(), this::listAliases);
  }

  private CompletableFuture<DescribeAliasResponse> describeAlias(
      CallContext context, DescribeAliasRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    return proxy
        .describeAlias(context, database, request.getAlias())
        .thenApply(view ->
            DescribeAliasResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setDbName(database)
                .setAlias(view.alias().alias())
                .setCollection(view.collectionName())
                .build());
  }

  private CompletableFuture<ListAliasesResponse> listAliases(
      CallContext context, ListAliasesRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    String collection = request.getCollectionName();
    return proxy
        .listAliases(
            context,
            new CatalogService.ListAliases(database, collection.isEmpty() ? null : collection))
        .thenApply(list -> {
          ListAliasesResponse.Builder out =
              ListAliasesResponse.newBuilder()
                  .setStatus(WireStatus.success())
                  .setDbName(database)
                  .setCollectionName(collection);
          list.aliases().forEach(view -> out.addAliases(view.alias().alias()));
          return out.build();
        });
  }
}
