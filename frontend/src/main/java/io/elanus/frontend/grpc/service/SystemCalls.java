package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.frontend.grpc.CallResources;
import io.elanus.frontend.grpc.ProxyInfo;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.proto.common.CompactionState;
import io.elanus.wire.proto.common.SegmentLevel;
import io.elanus.wire.proto.common.ServerInfo;
import io.elanus.wire.proto.common.StateCode;
import io.elanus.wire.proto.milvus.CheckHealthResponse;
import io.elanus.wire.proto.milvus.CompactionMergeInfo;
import io.elanus.wire.proto.milvus.ComponentInfo;
import io.elanus.wire.proto.milvus.ComponentStates;
import io.elanus.wire.proto.milvus.ConnectResponse;
import io.elanus.wire.proto.milvus.FlushRequest;
import io.elanus.wire.proto.milvus.FlushResponse;
import io.elanus.wire.proto.milvus.GetCollectionStatisticsRequest;
import io.elanus.wire.proto.milvus.GetCollectionStatisticsResponse;
import io.elanus.wire.proto.milvus.GetCompactionPlansRequest;
import io.elanus.wire.proto.milvus.GetCompactionPlansResponse;
import io.elanus.wire.proto.milvus.GetCompactionStateRequest;
import io.elanus.wire.proto.milvus.GetCompactionStateResponse;
import io.elanus.wire.proto.milvus.GetFlushStateRequest;
import io.elanus.wire.proto.milvus.GetFlushStateResponse;
import io.elanus.wire.proto.milvus.GetMetricsRequest;
import io.elanus.wire.proto.milvus.GetMetricsResponse;
import io.elanus.wire.proto.milvus.GetPartitionStatisticsRequest;
import io.elanus.wire.proto.milvus.GetPartitionStatisticsResponse;
import io.elanus.wire.proto.milvus.GetPersistentSegmentInfoRequest;
import io.elanus.wire.proto.milvus.GetPersistentSegmentInfoResponse;
import io.elanus.wire.proto.milvus.GetQuerySegmentInfoRequest;
import io.elanus.wire.proto.milvus.GetQuerySegmentInfoResponse;
import io.elanus.wire.proto.milvus.GetReplicasRequest;
import io.elanus.wire.proto.milvus.GetReplicasResponse;
import io.elanus.wire.proto.milvus.GetVersionResponse;
import io.elanus.wire.proto.milvus.ManualCompactionRequest;
import io.elanus.wire.proto.milvus.ManualCompactionResponse;
import io.elanus.wire.proto.milvus.PersistentSegmentInfo;
import io.elanus.wire.proto.milvus.QuerySegmentInfo;
import io.elanus.wire.proto.milvus.ReplicaInfo;
import io.elanus.wire.proto.milvus.ShardReplica;
import io.elanus.wire.proto.schema.LongArray;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// Handles the RPCs about the server itself: connection, version, health and metrics.
///
/// Thread-safe.

@SuppressWarnings("deprecation")
final class SystemCalls {
  private static final JsonMapper JSON = JsonMapper.builder().build();

  private final ProxyApi proxy;

  private final ProxyInfo localNode;

  SystemCalls(ProxyApi proxy, ProxyInfo localNode) {
    this.proxy = proxy;

    this.localNode = localNode;
  }

  void connect(StreamObserver<ConnectResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database("");
    GrpcResponses.respond(
        observer,
        () -> proxy.connect(context, database),
        timestamp ->
            ConnectResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setIdentifier(timestamp.value())
                .setServerInfo(
                    ServerInfo.newBuilder()
                        .setBuildTags(localNode.milvusVersion())
                        .setGitCommit("elanus-" + localNode.productVersion())
                        .setDeployMode(localNode.deployMode()))
                .build(),
        status -> ConnectResponse.newBuilder().setStatus(status).build());
  }

  /// Returns the same version as Connect, although Milvus leaves this field empty.
  void version(StreamObserver<GetVersionResponse> observer) {
    GrpcResponses.send(
        observer,
        GetVersionResponse.newBuilder()
            .setStatus(WireStatus.success())
            .setVersion(localNode.milvusVersion())
            .build());
  }

  void checkHealth(StreamObserver<CheckHealthResponse> observer) {
    ProxyInfo.Health health = localNode.health().get();
    GrpcResponses.send(
        observer,
        CheckHealthResponse.newBuilder()
            .setStatus(WireStatus.success())
            .setIsHealthy(health.healthy())
            .addAllReasons(health.reasons())
            .build());
  }

  void componentStates(StreamObserver<ComponentStates> observer) {
    StateCode code = localNode.health().get().healthy() ? StateCode.Healthy : StateCode.Abnormal;
    GrpcResponses.send(
        observer,
        ComponentStates.newBuilder()
            .setStatus(WireStatus.success())
            .setState(
                ComponentInfo.newBuilder()
                    .setNodeID(localNode.nodeId())
                    .setRole("proxy")
                    .setStateCode(code))
            .build());
  }

  void metrics(GetMetricsRequest request, StreamObserver<GetMetricsResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () -> {
          checkMetricType(request.getRequest());
          return proxy.listResourceGroups(context, "").thenApply(this::systemInfo);
        },
        text ->
            GetMetricsResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setComponentName("proxy" + localNode.nodeId())
                .setResponse(text)
                .build(),
        status -> GetMetricsResponse.newBuilder().setStatus(status).build());
  }

  private static void checkMetricType(String request) {
    JsonNode json;
    try {
      json = JSON.readTree(request);
    } catch (JacksonException e) {
      throw DbException.invalid("failed to decode the request, reason: " + e.getOriginalMessage())
          .causedBy(e);
    }
    JsonNode type = json.get("metric_type");
    if (type == null || !type.isString()) {
      throw DbException.invalid("metric_type or req_type not found in request");
    }
    if (!type.stringValue().equals("system_info")) {
      throw DbException.withFields(ErrorCode.METRIC_NOT_FOUND, "metric", type.stringValue());
    }
  }

  /// Returns the `system_info` JSON, which lists this proxy and all query nodes.
  private String systemInfo(CatalogService.ResourceGroupList groups) {
    ObjectNode root = JSON.createObjectNode();
    ArrayNode nodes = root.putArray("nodes_info");
    addNode(nodes, "proxy", localNode.nodeId());
    groups.groups().stream()
        .flatMap(group -> group.nodes().stream())
        .forEach(node -> addNode(nodes, "querynode", node.value()));
    return root.toString();
  }

  /// Adds a node. Hardware and version details are available only for the local process.
  private void addNode(ArrayNode nodes, String type, long id) {
    ObjectNode node = nodes.addObject().put("identifier", id);
    node.putArray("connected");
    ObjectNode infos = node.putObject("infos");
    infos.put("has_error", false).put("error_reason", "").put("name", type + id);
    infos.put("type", type).put("id", id);
    if (id != localNode.nodeId()) {
      return;
    }
    Runtime runtime = Runtime.getRuntime();
    infos
        .putObject("hardware_infos")
        .put("ip", localNode.address())
        .put("cpu_core_count", runtime.availableProcessors())
        .put("memory", runtime.maxMemory())
        .put("memory_usage", runtime.totalMemory() - runtime.freeMemory());
    infos
        .putObject("system_info")
        .put("deploy_mode", localNode.deployMode())
        .put("build_version", localNode.milvusVersion())
        .put("system_version", "elanus-" + localNode.productVersion());
  }

  void collectionStatistics(
      GetCollectionStatisticsRequest request,
      StreamObserver<GetCollectionStatisticsResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    CollectionTarget target =
        new CollectionTarget(
            CallContextInterceptor.database(request.getDbName()),
            request.getCollectionName(),
            List.of());
    GrpcResponses.respond(
        observer,
        () -> proxy.countRows(context, target),
        count ->
            GetCollectionStatisticsResponse.newBuilder()
                .setStatus(WireStatus.success())
                .addStats(KeyValuePairs.of("row_count", Long.toString(count.rows())))
                .build(),
        status -> GetCollectionStatisticsResponse.newBuilder().setStatus(status).build());
  }

  void partitionStatistics(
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

  private record FlushedCollection(String collection, DataCoordService.FlushReply reply) {}

  void flush(FlushRequest request, StreamObserver<FlushResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () -> {
          List<String> names = request.getCollectionNamesList().stream().distinct().toList();
          CallResources.current().reserveLookups(names.size());
          return resolveAll(context, database, names)
              .thenCompose(_ -> flushEach(context, database, names));
        },
        flushed -> toFlushResponse(database, flushed),
        status -> FlushResponse.newBuilder().setStatus(status).build());
  }

  /// Resolves all collections first, so that nothing is flushed if one is missing or not
  /// authorized.
  private CompletableFuture<Void> resolveAll(
      CallContext context, String database, List<String> names) {
    return names.size() == 1
        ? CompletableFuture.completedFuture(null)
        : CompletableFuture.allOf(
            names.stream()
                .map(name ->
                    proxy.describeCollection(context, FindCollection.byName(database, name)))
                .toArray(CompletableFuture[]::new));
  }

  private CompletableFuture<List<FlushedCollection>> flushEach(
      CallContext context, String database, List<String> names) {
    List<CompletableFuture<FlushedCollection>> results = new ArrayList<>();
    for (String name : names) {
      results.add(
          proxy
              .flush(context, database, name)
              .thenApply(reply -> new FlushedCollection(name, reply)));
    }
    return CompletableFuture.allOf(results.toArray(CompletableFuture[]::new))
        .thenApply(_ -> results.stream().map(CompletableFuture::join).toList());
  }

  private static FlushResponse toFlushResponse(String database, List<FlushedCollection> flushed) {
    FlushResponse.Builder out =
        FlushResponse.newBuilder().setStatus(WireStatus.success()).setDbName(database);
    for (FlushedCollection result : flushed) {
      DataCoordService.FlushReply reply = result.reply();
      out.putCollSegIDs(result.collection(), ids(reply.sealed()));
      out.putFlushCollSegIDs(result.collection(), ids(reply.flushed()));
      out.putCollSealTimes(result.collection(), reply.flushTs().physicalMs() / 1000);
      out.putCollFlushTs(result.collection(), reply.flushTs().value());
    }
    return out.build();
  }

  private static LongArray ids(List<SegmentId> segments) {
    LongArray.Builder out = LongArray.newBuilder();
    segments.forEach(segment -> out.addData(segment.value()));
    return out.build();
  }

  void flushState(GetFlushStateRequest request, StreamObserver<GetFlushStateResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    String name = request.getCollectionName();
    List<SegmentId> segments = request.getSegmentIDsList().stream().map(SegmentId::new).toList();
    HybridTs flushTs = new HybridTs(request.getFlushTs());
    GrpcResponses.respond(
        observer,
        () ->
            collectionId(context, database, name)
                .thenCompose(id ->
                    proxy.flushState(
                        context, new DataCoordService.FindFlushState(id, segments, flushTs))),
        state ->
            GetFlushStateResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setFlushed(state.flushed())
                .build(),
        status -> GetFlushStateResponse.newBuilder().setStatus(status).build());
  }

  /// Resolves a collection name. Old clients send only segment IDs; an empty name yields ID 0.
  private CompletableFuture<CollectionId> collectionId(
      CallContext context, String database, String name) {
    return name.isEmpty()
        ? CompletableFuture.completedFuture(new CollectionId(0))
        : proxy
            .describeCollection(context, FindCollection.byName(database, name))
            .thenApply(view -> view.meta().id());
  }

  void persistentSegments(
      GetPersistentSegmentInfoRequest request,
      StreamObserver<GetPersistentSegmentInfoResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () -> proxy.listSegments(context, database, request.getCollectionName()),
        list -> {
          GetPersistentSegmentInfoResponse.Builder out =
              GetPersistentSegmentInfoResponse.newBuilder().setStatus(WireStatus.success());
          for (SegmentMeta segment : list.segments()) {
            out.addInfos(
                PersistentSegmentInfo.newBuilder()
                    .setSegmentID(segment.id().value())
                    .setCollectionID(segment.location().collectionId().value())
                    .setPartitionID(segment.location().partitionId().value())
                    .setNumRows(segment.stats().rows())
                    .setStateValue(segment.state().number())
                    .setLevel(SegmentLevel.L1));
          }
          return out.build();
        },
        status -> GetPersistentSegmentInfoResponse.newBuilder().setStatus(status).build());
  }

  void querySegments(
      GetQuerySegmentInfoRequest request, StreamObserver<GetQuerySegmentInfoResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    String name = request.getCollectionName();
    GrpcResponses.respond(
        observer,
        () ->
            proxy
                .listLoadedSegments(context, database, name)
                .thenCombine(
                    proxy.describeCollection(context, FindCollection.byName(database, name)),
                    (list, view) -> toQuerySegments(list, view.meta().id())),
        response -> response,
        status -> GetQuerySegmentInfoResponse.newBuilder().setStatus(status).build());
  }

  private static GetQuerySegmentInfoResponse toQuerySegments(
      QueryCoordService.LoadedSegmentList list, CollectionId collection) {
    Map<SegmentId, QuerySegmentInfo.Builder> infos = new TreeMap<>();
    for (QueryCoordService.LoadedSegment copy : list.segments()) {
      infos
          .computeIfAbsent(
              copy.id(),
              id ->
                  QuerySegmentInfo.newBuilder()
                      .setSegmentID(id.value())
                      .setCollectionID(collection.value())
                      .setPartitionID(copy.partitionId().value())
                      .setMemSize(copy.memoryBytes())
                      .setNumRows(copy.rows())
                      .setNodeID(copy.node().value())
                      .setState(io.elanus.wire.proto.common.SegmentState.Sealed)
                      .setLevel(SegmentLevel.L1))
          .addNodeIds(copy.node().value());
    }
    GetQuerySegmentInfoResponse.Builder out =
        GetQuerySegmentInfoResponse.newBuilder().setStatus(WireStatus.success());
    infos.values().forEach(out::addInfos);
    return out.build();
  }

  void replicas(GetReplicasRequest request, StreamObserver<GetReplicasResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    String name = request.getCollectionName();
    FindCollection find =
        name.isEmpty() && request.getCollectionID() != 0
            ? FindCollection.byId(new CollectionId(request.getCollectionID()))
            : FindCollection.byName(database, name);
    GrpcResponses.respond(
        observer,
        () ->
            proxy
                .describeCollection(context, find)
                .thenCompose(view ->
                    proxy
                        .listShards(context, view.meta().owner().databaseName(), view.meta().name())
                        .thenApply(shards ->
                            replicas(view.meta().id(), shards, view.meta().partitions()))),
        response -> response,
        status -> GetReplicasResponse.newBuilder().setStatus(status).build());
  }

  /// Replica IDs are synthetic, counting up from the collection ID. All replicas report the same
  /// shard leaders.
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
      if (shards.loadedPartitions().size() < partitions.size()) {
        shards.loadedPartitions().forEach(id -> replica.addPartitionIds(id.value()));
      }
      Set<Long> nodes = new LinkedHashSet<>();
      for (QueryCoordService.Shard shard : shards.shards()) {
        nodes.add(shard.leader().value());
        replica.addShardReplicas(toShardReplica(shard, placement));
      }
      placement.nodes().forEach(node -> nodes.add(node.value()));
      out.addReplicas(replica.addAllNodeIds(nodes));
    }
    return out.build();
  }

  private ShardReplica toShardReplica(
      QueryCoordService.Shard shard, QueryCoordService.Replica replica) {
    Set<Long> nodes = new LinkedHashSet<>(List.of(shard.leader().value()));
    replica.nodes().forEach(node -> nodes.add(node.value()));
    return ShardReplica.newBuilder()
        .setLeaderID(shard.leader().value())
        .setLeaderAddr(localNode.address())
        .setDmChannelName(shard.vchannel().name())
        .addAllNodeIds(nodes)
        .build();
  }

  void compact(ManualCompactionRequest request, StreamObserver<ManualCompactionResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    boolean major = request.getMajorCompaction();
    GrpcResponses.respond(
        observer,
        () ->
            request.getCollectionName().isEmpty()
                ? proxy
                    .describeCollection(
                        context, FindCollection.byId(new CollectionId(request.getCollectionID())))
                    .thenCompose(view ->
                        proxy.compact(
                            context, view.meta().owner().databaseName(), view.meta().name(), major))
                : proxy.compact(context, database, request.getCollectionName(), major),
        started ->
            ManualCompactionResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setCompactionID(started.compactionId())
                .setCompactionPlanCount(started.plans())
                .build(),
        status -> ManualCompactionResponse.newBuilder().setStatus(status).build());
  }

  private static CompactionState stateOf(DataCoordService.CompactionStatus status) {
    return status.completed() ? CompactionState.Completed : CompactionState.Executing;
  }

  void compactionState(
      GetCompactionStateRequest request, StreamObserver<GetCompactionStateResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () -> proxy.compactionStatus(context, request.getCompactionID()),
        found ->
            GetCompactionStateResponse.newBuilder()
                .setStatus(WireStatus.success().toBuilder().setReason(found.failReason()))
                .setState(stateOf(found))
                .setExecutingPlanNo(found.executing())
                .setCompletedPlanNo(found.done())
                .setFailedPlanNo(found.failed())
                .build(),
        status -> GetCompactionStateResponse.newBuilder().setStatus(status).build());
  }

  void compactionPlans(
      GetCompactionPlansRequest request, StreamObserver<GetCompactionPlansResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () -> proxy.compactionStatus(context, request.getCompactionID()),
        found -> {
          GetCompactionPlansResponse.Builder out =
              GetCompactionPlansResponse.newBuilder()
                  .setStatus(WireStatus.success())
                  .setState(stateOf(found));
          for (DataCoordService.MergedSegments merge : found.merges()) {
            for (SegmentId target : merge.targets()) {
              CompactionMergeInfo.Builder info =
                  CompactionMergeInfo.newBuilder().setTarget(target.value());
              merge.sources().forEach(source -> info.addSources(source.value()));
              out.addMergeInfos(info);
            }
          }
          return out.build();
        },
        status -> GetCompactionPlansResponse.newBuilder().setStatus(status).build());
  }
}
