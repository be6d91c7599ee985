package io.elanus.frontend.grpc.service;

import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.proto.milvus.DescribeDatabaseRequest;
import io.elanus.wire.proto.milvus.DescribeDatabaseResponse;
import io.elanus.wire.proto.milvus.ListDatabasesResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/// Handles the RPCs for databases.
///
/// Thread-safe.
final class DatabaseCalls {
  private final ProxyApi proxy;

  DatabaseCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.ddl(
        MilvusServiceGrpc.getCreateDatabaseMethod(),
        request ->
            new DdlRequest.CreateDatabase(
                request.getDbName(), KeyValuePairs.toMap(request.getPropertiesList())));
    rpcs.ddl(
        MilvusServiceGrpc.getDropDatabaseMethod(),
        request -> new DdlRequest.DropDatabase(request.getDbName()));
    rpcs.ddl(
        MilvusServiceGrpc.getAlterDatabaseMethod(),
        request ->
            new DdlRequest.AlterDatabase(
                CallContextInterceptor.database(request.getDbName()),
                KeyValuePairs.toMap(request.getPropertiesList()),
                request.getDeleteKeysList()));
    rpcs.call(MilvusServiceGrpc.getListDatabasesMethod(), (context, _) -> listDatabases(context));
    rpcs.call(MilvusServiceGrpc.getDescribeDatabaseMethod(), this::describeDatabase);
  }

  private CompletableFuture<ListDatabasesResponse> listDatabases(CallContext context) {
    return proxy
        .listDatabases(context)
        .thenApply(list -> {
          ListDatabasesResponse.Builder out =
              ListDatabasesResponse.newBuilder().setStatus(WireStatus.success());
          for (DatabaseMeta database : list.databases()) {
            out.addDbNames(database.name());
            out.addCreatedTimestamp(createdNanos(database));
            out.addDbIds(database.id().value());
          }
          return out.build();
        });
  }

  private CompletableFuture<DescribeDatabaseResponse> describeDatabase(
      CallContext context, DescribeDatabaseRequest request) {
    String name = CallContextInterceptor.database(request.getDbName());
    return proxy
        .describeDatabase(context, name)
        .thenApply(database ->
            DescribeDatabaseResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setDbName(database.name())
                .setDbID(database.id().value())
                .setCreatedTimestamp(createdNanos(database))
                .addAllProperties(KeyValuePairs.toList(database.properties()))
                .build());
  }

  /// Unlike that of a collection, Milvus reports the creation time of a database in Unix
  /// nanoseconds.
  private static long createdNanos(DatabaseMeta database) {
    return TimeUnit.MILLISECONDS.toNanos(database.createdTs().physicalMs());
  }
}
