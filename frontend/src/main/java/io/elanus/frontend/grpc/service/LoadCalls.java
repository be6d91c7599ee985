package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.frontend.grpc.ProxyInfo;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.validation.UnknownOptions;
import io.elanus.wire.meta.OptionKeys;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.proto.common.LoadState;
import io.elanus.wire.proto.milvus.*;
import io.elanus.wire.proto.milvus.GetLoadStateRequest;
import io.elanus.wire.proto.milvus.GetLoadStateResponse;
import io.elanus.wire.proto.milvus.GetLoadingProgressRequest;
import io.elanus.wire.proto.milvus.GetLoadingProgressResponse;
import io.elanus.wire.proto.milvus.GetReplicasRequest;
import io.elanus.wire.proto.milvus.GetReplicasResponse;
import io.elanus.wire.proto.milvus.LoadCollectionRequest;
import io.elanus.wire.proto.milvus.LoadPartitionsRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.ReplicaInfo;
import io.elanus.wire.proto.milvus.ShardReplica;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Handles the RPCs that load and release collections and report their load state and replicas.
///
/// Thread-safe.
final class LoadCalls {
  private final ProxyApi proxy;
  private final ProxyInfo localNode;

  LoadCalls(ProxyApi proxy, ProxyInfo localNode) {
    this.proxy = proxy;
    this.localNode = localNode;
  }

  void register(RpcRegistry rpcs) {
    rpcs.ddl(MilvusServiceGrpc.getLoadCollectionMethod(), LoadCalls::toLoadCollection);
    rpcs.ddl(MilvusServiceGrpc.getLoadPartitionsMethod(), LoadCalls::toLoadPartitions);
    rpcs.ddl(
        MilvusServiceGrpc.getReleaseCollectionMethod(),
        request ->
            new DdlRequest.Release(
                CallContextInterceptor.database(request.getDbName()),
                request.getCollectionName(),
                /* partitions= */ List.of()));
    rpcs.ddl(MilvusServiceGrpc.getReleasePartitionsMethod(), LoadCalls::toReleasePartitions);
    rpcs.call(MilvusServiceGrpc.getGetLoadingProgressMethod(), this::loadingProgress);
    rpcs.unary(MilvusServiceGrpc.getGetLoadStateMethod(), this::loadState);
    rpcs.call(MilvusServiceGrpc.getGetReplicasMethod(), this::replicas);
  }

  private static DdlRequest toLoadCollection(LoadCollectionRequest request) {
    UnknownOptions.check(OptionKeys.Place.OTHER, request.getLoadParamsMap());
    return new DdlRequest.Load(
        CallContextInterceptor.database(request.getDbName()),
        request.getCollectionName(),
        List.of(),
        request.getReplicaNumber(),
        List.copyOf(request.getResourceGroupsList()),
        List.copyOf(request.getLoadFieldsList()));
  }

  private static DdlRequest toLoadPartitions(LoadPartitionsRequest request) {
    UnknownOptions.check(OptionKeys.Place.OTHER, request.getLoadParamsMap());
    if (request.getPartitionNamesCount() == 0) {
      throw DbException.invalid("due to no partition specified");
    }
    return new DdlRequest.Load(
        CallContextInterceptor.database(request.getDbName()),
        request.getCollectionName(),
        List.copyOf(request.getPartitionNamesList()),
        request.getReplicaNumber(),
        List.copyOf(request.getResourceGroupsList()),
        List.copyOf(request.getLoadFieldsList()));
  }

  private CompletableFuture<GetLoadingProgressResponse> loadingProgress(
      CallContext context, GetLoadingProgressRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    CollectionTarget target =
        new CollectionTarget(
            database, request.getCollectionName(), List.copyOf(request.getPartitionNamesList()));
    FindCollection find = FindCollection.byName(database, request.getCollectionName());
    return proxy
        .describeCollection(context, find)
        .thenCombine(
            proxy.loadStatus(context, target),
            (view, load) -> {
              if (load.state() == QueryCoordService.LoadState.NOT_LOADED) {
                throw DbException.withFields(
                    ErrorCode.COLLECTION_NOT_LOADED, "collection", view.meta().id());
              }
              if (load.memoryError() != null) {
                throw DbException.withExactMessage(
                    ErrorCode.MEMORY_LIMIT_EXCEEDED, load.memoryError());
              }
              return load;
            })
        .thenApply(load ->
            GetLoadingProgressResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setProgress(load.progress())
                // A refresh is treated as a plain load, so none is ever pending.
                .setRefreshProgress(100)
                .build());
  }

  private void loadState(
      GetLoadStateRequest request, StreamObserver<GetLoadStateResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    CollectionTarget target =
        new CollectionTarget(
            CallContextInterceptor.database(request.getDbName()),
            request.getCollectionName(),
            List.copyOf(request.getPartitionNamesList()));
    GrpcResponses.respond(
        observer,
        () -> proxy.loadStatus(context, target),
        load -> loadState(stateOf(load.state())),
        status ->
            status.getCode() == ErrorCode.COLLECTION_NOT_FOUND.number()
                ? loadState(LoadState.LoadStateNotExist)
                : GetLoadStateResponse.newBuilder().setStatus(status).build());
  }

  private static GetLoadStateResponse loadState(LoadState state) {
    return GetLoadStateResponse.newBuilder()
        .setStatus(WireStatus.success())
        .setState(state)
        .build();
  }

  private static LoadState stateOf(QueryCoordService.LoadState state) {
    return switch (state) {
      case NOT_LOADED -> LoadState.LoadStateNotLoad;
      case LOADING -> LoadState.LoadStateLoading;
      case LOADED -> LoadState.LoadStateLoaded;
    };
  }

  private CompletableFuture<GetReplicasResponse> replicas(
      CallContext context, GetReplicasRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    String name = request.getCollectionName();
    FindCollection find =
        name.isEmpty() && request.getCollectionID() != 0
            ? FindCollection.byId(new CollectionId(request.getCollectionID()))
            : FindCollection.byName(database, name);
    return proxy
        .describeCollection(context, find)
        .thenCompose(view ->
            proxy
                .read(
                    context,
                    QueryCoordService.listShards(
                        view.meta().owner().databaseName(), view.meta().name()))
                .thenApply(shards -> replicas(view.meta().id(), shards, view.meta().partitions())));
  }

  /// Replica IDs are synthetic, counting up from the collection ID. A replica lists its QueryNodes,
  /// but not the shard leaders, which all replicas have in common.
  private GetReplicasResponse replicas(
      CollectionId collection, QueryCoordService.ShardList shards, List<PartitionMeta> partitions) {
    GetReplicasResponse.Builder out =
        GetReplicasResponse.newBuilder().setStatus(WireStatus.success());
    for (QueryCoordService.Replica placement : shards.replicas()) {
      ReplicaInfo.Builder replica =
          ReplicaInfo.newBuilder()
              .setReplicaID(collection.value() + out.getReplicasCount())
              .setCollectionID(collection.value())
              .setResourceGroupName(placement.resourceGroup());
      // An empty list means that the whole collection is loaded.
      if (shards.loadedPartitions().size() < partitions.size()) {
        shards.loadedPartitions().forEach(id -> replica.addPartitionIds(id.value()));
      }
      placement.nodes().forEach(node -> replica.addNodeIds(node.value()));
      placement.shards().forEach(shard -> replica.addShardReplicas(toShardReplica(shard)));
      out.addReplicas(replica);
    }
    return out.build();
  }

  /// Reports this proxy's address for the leader, because the shard list has only node IDs.
  private ShardReplica toShardReplica(QueryCoordService.ReplicaShard served) {
    QueryCoordService.Shard shard = served.shard();
    // Without sealed segments, all rows are on the leader.
    List<NodeId> nodes = served.nodes().isEmpty() ? List.of(shard.leader()) : served.nodes();
    return ShardReplica.newBuilder()
        .setLeaderID(shard.leader().value())
        .setLeaderAddr(localNode.address())
        .setDmChannelName(shard.vchannel().name())
        .addAllNodeIds(nodes.stream().map(NodeId::value).toList())
        .build();
  }

  private static DdlRequest toReleasePartitions(ReleasePartitionsRequest request) {
    if (request.getPartitionNamesCount() == 0) {
      throw DbException.invalid("due to no partition specified");
    }
    return new DdlRequest.Release(
        CallContextInterceptor.database(request.getDbName()),
        request.getCollectionName(),
        request.getPartitionNamesList());
  }
}
