package io.elanus.frontend.grpc.service;

import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.proto.milvus.DescribeDatabaseRequest;
import io.elanus.wire.proto.milvus.DescribeDatabaseResponse;
import io.elanus.wire.proto.milvus.ListDatabasesResponse;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.TimeUnit;

/// Handles the RPCs that read databases.
///
/// Thread-safe.
final class DatabaseCalls {
  private final ProxyApi proxy;

  DatabaseCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void listDatabases(StreamObserver<ListDatabasesResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () -> proxy.listDatabases(context),
        list -> {
          ListDatabasesResponse.Builder out =
              ListDatabasesResponse.newBuilder().setStatus(WireStatus.success());
          for (DatabaseMeta database : list.databases()) {
            out.addDbNames(database.name());
            out.addCreatedTimestamp(createdNanos(database));
            out.addDbIds(database.id().value());
          }
          return out.build();
        },
        status -> ListDatabasesResponse.newBuilder().setStatus(status).build());
  }

  void describeDatabase(
      DescribeDatabaseRequest request, StreamObserver<DescribeDatabaseResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String name = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () -> proxy.describeDatabase(context, name),
        database ->
            DescribeDatabaseResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setDbName(database.name())
                .setDbID(database.id().value())
                .setCreatedTimestamp(createdNanos(database))
                .addAllProperties(KeyValuePairs.toList(database.properties()))
                .build(),
        status -> DescribeDatabaseResponse.newBuilder().setStatus(status).build());
  }

  /// Unlike that of a collection, Milvus reports the creation time of a database in Unix
  /// nanoseconds.
  private static long createdNanos(DatabaseMeta database) {
    return TimeUnit.MILLISECONDS.toNanos(database.createdTs().physicalMs());
  }
}
