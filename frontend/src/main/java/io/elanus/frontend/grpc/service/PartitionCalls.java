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
    rpcs.call(MilvusServiceGrpc.getHasPartitionMethod(), this::hasPartition);
    rpcs.call(MilvusServiceGrpc.getShowPartitionsMethod(), this::showPartitions);
    rpcs.call(MilvusServiceGrpc.getGetPartitionStatisticsMethod(), this::partitionStatistics);
  }

  private CompletableFuture<BoolResponse> hasPartition(
      CallContext context, HasPartitionRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    return proxy
        .hasPartition(context, database, request.getCollectionName(), request.getPartitionName())
        .thenApply(GrpcResponses::bool);
  }

  private CompletableFuture<ShowPartitionsResponse> showPartitions(
      CallContext context, ShowPartitionsRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    String name = request.getCollectionName();
    FindCollection find =
        name.isEmpty() && request.getCollectionID() != 0
            ? FindCollection.byId(new CollectionId(request.getCollectionID()))
            : FindCollection.byName(database, name);
    boolean inMemory = request.getType() == ShowType.InMemory;
    return proxy
        .describeCollection(context, find)
        .thenCompose(view -> listPartitions(context, view.meta(), inMemory))
        .thenApply(partitions ->
            toPartitionList(partitions, new HashSet<>(request.getPartitionNamesList())));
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
    return proxy
        .loadStatus(context, CollectionTarget.of(meta))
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

  private CompletableFuture<GetPartitionStatisticsResponse> partitionStatistics(
      CallContext context, GetPartitionStatisticsRequest request) {
    CollectionTarget target =
        new CollectionTarget(
            CallContextInterceptor.database(request.getDbName()),
            request.getCollectionName(),
            List.of(request.getPartitionName()));
    return proxy
        .countRows(context, target)
        .thenApply(count ->
            GetPartitionStatisticsResponse.newBuilder()
                .setStatus(WireStatus.success())
                .addStats(KeyValuePairs.of("row_count", Long.toString(count.rows())))
                .build());
  }
}
