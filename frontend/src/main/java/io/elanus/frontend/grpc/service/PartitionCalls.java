package io.elanus.frontend.grpc.service;

import io.elanus.base.id.CollectionId;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.proto.milvus.BoolResponse;
import io.elanus.wire.proto.milvus.GetPartitionStatisticsRequest;
import io.elanus.wire.proto.milvus.GetPartitionStatisticsResponse;
import io.elanus.wire.proto.milvus.HasPartitionRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.ShowPartitionsRequest;
import io.elanus.wire.proto.milvus.ShowPartitionsResponse;
import io.elanus.wire.proto.milvus.ShowType;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/// Handles the RPCs for partitions.
///
/// Thread-safe.
@SuppressWarnings("deprecation") // Old clients still read the deprecated fields.
final class PartitionCalls {
  private final ProxyApi proxy;

  PartitionCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.ddl(
        MilvusServiceGrpc.getCreatePartitionMethod(),
        request ->
            new DdlRequest.CreatePartition(
                CallContextInterceptor.database(request.getDbName()),
                request.getCollectionName(),
                request.getPartitionName()));
    rpcs.ddl(
        MilvusServiceGrpc.getDropPartitionMethod(),
        request ->
            new DdlRequest.DropPartition(
                CallContextInterceptor.database(request.getDbName()),
                request.getCollectionName(),
                request.getPartitionName()));
    rpcs.unary(MilvusServiceGrpc.getHasPartitionMethod(), this::hasPartition);
    rpcs.unary(MilvusServiceGrpc.getShowPartitionsMethod(), this::showPartitions);
    rpcs.unary(MilvusServiceGrpc.getGetPartitionStatisticsMethod(), this::partitionStatistics);
  }

  private void hasPartition(HasPartitionRequest request, StreamObserver<BoolResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () ->
            proxy.hasPartition(
                context, database, request.getCollectionName(), request.getPartitionName()),
        GrpcResponses::bool,
        status -> BoolResponse.newBuilder().setStatus(status).build());
  }

  private void showPartitions(
      ShowPartitionsRequest request, StreamObserver<ShowPartitionsResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    String name = request.getCollectionName();
    FindCollection find =
        name.isEmpty() && request.getCollectionID() != 0
            ? FindCollection.byId(new CollectionId(request.getCollectionID()))
            : FindCollection.byName(database, name);
    boolean inMemory = request.getType() == ShowType.InMemory;
    GrpcResponses.respond(
        observer,
        () ->
            proxy
                .describeCollection(context, find)
                .thenCompose(view -> listPartitions(context, view.meta(), inMemory)),
        partitions -> toPartitionList(partitions, new HashSet<>(request.getPartitionNamesList())),
        status -> ShowPartitionsResponse.newBuilder().setStatus(status).build());
  }

  private record ListedPartition(PartitionMeta partition, int percent) {}

  /// Lists all partitions or, if `inMemory` is set, the loaded ones, each with the load progress of
  /// the whole collection.
  private CompletableFuture<List<ListedPartition>> listPartitions(
      CallContext context, CollectionMeta meta, boolean inMemory) {
    if (!inMemory) {
      return CompletableFuture.completedFuture(
          meta.partitions().stream().map(p -> new ListedPartition(p, /* percent= */ 0)).toList());
    }
    CollectionTarget target =
        new CollectionTarget(meta.owner().databaseName(), meta.name(), /* partitions= */ List.of());
    return proxy
        .loadStatus(context, target)
        .thenApply(load ->
            meta.partitions().stream()
                .filter(p -> load.loadedPartitions().contains(p.id()))
                .map(p -> new ListedPartition(p, load.progress()))
                .toList());
  }

  private static ShowPartitionsResponse toPartitionList(
      List<ListedPartition> partitions, Set<String> names) {
    ShowPartitionsResponse.Builder out =
        ShowPartitionsResponse.newBuilder().setStatus(WireStatus.success());
    for (ListedPartition listed : partitions) {
      PartitionMeta partition = listed.partition();
      if (names.isEmpty() || names.contains(partition.name())) {
        out.addPartitionNames(partition.name());
        out.addPartitionIDs(partition.id().value());
        out.addCreatedTimestamps(partition.createdTs().value());
        out.addCreatedUtcTimestamps(partition.createdTs().physicalMs());
        out.addInMemoryPercentages(listed.percent());
      }
    }
    return out.build();
  }

  private void partitionStatistics(
      GetPartitionStatisticsRequest request,
      StreamObserver<GetPartitionStatisticsResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    CollectionTarget target =
        new CollectionTarget(
            CallContextInterceptor.database(request.getDbName()),
            request.getCollectionName(),
            List.of(request.getPartitionName()));
    GrpcResponses.respond(
        observer,
        () -> proxy.countRows(context, target),
        count ->
            GetPartitionStatisticsResponse.newBuilder()
                .setStatus(WireStatus.success())
                .addStats(KeyValuePairs.of("row_count", Long.toString(count.rows())))
                .build(),
        status -> GetPartitionStatisticsResponse.newBuilder().setStatus(status).build());
  }
}
