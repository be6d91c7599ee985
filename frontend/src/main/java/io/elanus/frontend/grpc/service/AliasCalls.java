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
import io.grpc.stub.StreamObserver;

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
    rpcs.unary(MilvusServiceGrpc.getDescribeAliasMethod(), this::describeAlias);
    rpcs.unary(MilvusServiceGrpc.getListAliasesMethod(), this::listAliases);
  }

  private void describeAlias(
      DescribeAliasRequest request, StreamObserver<DescribeAliasResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () -> proxy.describeAlias(context, database, request.getAlias()),
        view ->
            DescribeAliasResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setDbName(database)
                .setAlias(view.alias().alias())
                .setCollection(view.collectionName())
                .build(),
        status -> DescribeAliasResponse.newBuilder().setStatus(status).build());
  }

  private void listAliases(
      ListAliasesRequest request, StreamObserver<ListAliasesResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    String collection = request.getCollectionName();
    GrpcResponses.respond(
        observer,
        () ->
            proxy.listAliases(
                context,
                new CatalogService.ListAliases(database, collection.isEmpty() ? null : collection)),
        list -> {
          ListAliasesResponse.Builder out =
              ListAliasesResponse.newBuilder()
                  .setStatus(WireStatus.success())
                  .setDbName(database)
                  .setCollectionName(collection);
          list.aliases().forEach(view -> out.addAliases(view.alias().alias()));
          return out.build();
        },
        status -> ListAliasesResponse.newBuilder().setStatus(status).build());
  }
}
