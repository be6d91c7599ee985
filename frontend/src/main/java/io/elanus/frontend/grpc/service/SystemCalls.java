package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.frontend.grpc.ProxyInfo;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.codec.BoundedJsonFactory;
import io.elanus.wire.proto.common.ServerInfo;
import io.elanus.wire.proto.common.StateCode;
import io.elanus.wire.proto.milvus.*;
import io.elanus.wire.proto.milvus.CheckHealthResponse;
import io.elanus.wire.proto.milvus.ComponentInfo;
import io.elanus.wire.proto.milvus.ComponentStates;
import io.elanus.wire.proto.milvus.ConnectRequest;
import io.elanus.wire.proto.milvus.ConnectResponse;
import io.elanus.wire.proto.milvus.GetMetricsRequest;
import io.elanus.wire.proto.milvus.GetMetricsResponse;
import io.elanus.wire.proto.milvus.GetVersionResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.CompletableFuture;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// Handles the RPCs about the server itself: connection, version, health and metrics.
///
/// Thread-safe.

final class SystemCalls {
  private static final JsonMapper JSON = JsonMapper.builder(new BoundedJsonFactory()).build();

  private final ProxyApi proxy;

  private final ProxyInfo localNode;

  SystemCalls(ProxyApi proxy, ProxyInfo localNode) {
    this.proxy = proxy;

    this.localNode = localNode;
  }

  void register(RpcRegistry rpcs) {
    rpcs.call(MilvusServiceGrpc.getConnectMethod(), this::connect);
    rpcs.unary(MilvusServiceGrpc.getGetVersionMethod(), (_, observer) -> version(observer));
    rpcs.call(MilvusServiceGrpc.getCheckHealthMethod(), (_, _) -> checkHealth());
    rpcs.unary(
        MilvusServiceGrpc.getGetComponentStatesMethod(),
        (_, observer) -> componentStates(observer));
    rpcs.call(MilvusServiceGrpc.getGetMetricsMethod(), this::metrics);
    rpcs.call(MilvusServiceGrpc.getAllocTimestampMethod(), (context, _) -> allocTimestamp(context));
  }

  private CompletableFuture<ConnectResponse> connect(CallContext context, ConnectRequest request) {
    String database = CallContextInterceptor.database("");
    String sdkType = request.getClientInfo().getSdkType();
    BackupToolDetector.checkConnect(sdkType);
    return proxy
        .connect(context, database)
        .thenApply(timestamp ->
            ConnectResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setIdentifier(BackupToolDetector.identifier(sdkType, timestamp.value()))
                .setServerInfo(
                    ServerInfo.newBuilder()
                        .setBuildTags(localNode.milvusVersion())
                        .setGitCommit("elanus-" + localNode.productVersion())
                        .setDeployMode(localNode.deployMode()))
                .build());
  }

  /// Returns the same version as Connect, although Milvus leaves this field empty.
  private void version(StreamObserver<GetVersionResponse> observer) {
    GrpcResponses.send(
        observer,
        GetVersionResponse.newBuilder()
            .setStatus(WireStatus.success())
            .setVersion(localNode.milvusVersion())
            .build());
  }

  private CompletableFuture<CheckHealthResponse> checkHealth() {
    return localNode
        .reports()
        .get()
        .thenApply(nodes -> new Topology(localNode, nodes).problems())
        .thenApply(problems ->
            CheckHealthResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setIsHealthy(problems.isEmpty())
                .addAllReasons(problems)
                .build());
  }

  private void componentStates(StreamObserver<ComponentStates> observer) {
    StateCode code = localNode.problems().get().isEmpty() ? StateCode.Healthy : StateCode.Abnormal;
    GrpcResponses.send(
        observer,
        ComponentStates.newBuilder()
            .setStatus(WireStatus.success())
            .setState(
                ComponentInfo.newBuilder()
                    .setNodeID(localNode.nodeId().get().value())
                    .setRole("proxy")
                    .setStateCode(code))
            .build());
  }

  private CompletableFuture<GetMetricsResponse> metrics(
      CallContext context, GetMetricsRequest request) {
    checkMetricType(request.getRequest());
    return proxy
        .authorizeMonitoring(context)
        .thenCompose(_ -> localNode.reports().get())
        .thenApply(nodes -> new Topology(localNode, nodes).systemInfo())
        .thenApply(text ->
            GetMetricsResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setComponentName("proxy" + localNode.nodeId().get())
                .setResponse(text)
                .build());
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

  private CompletableFuture<AllocTimestampResponse> allocTimestamp(CallContext context) {
    return proxy
        .allocTimestamp(context)
        .thenApply(timestamp ->
            AllocTimestampResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setTimestamp(timestamp.value())
                .build());
  }
}
