package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.frontend.grpc.ProxyInfo;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.common.ServerInfo;
import io.elanus.wire.proto.common.StateCode;
import io.elanus.wire.proto.milvus.*;
import io.elanus.wire.proto.milvus.CheckHealthResponse;
import io.elanus.wire.proto.milvus.ComponentInfo;
import io.elanus.wire.proto.milvus.ComponentStates;
import io.elanus.wire.proto.milvus.ConnectResponse;
import io.elanus.wire.proto.milvus.GetMetricsRequest;
import io.elanus.wire.proto.milvus.GetMetricsResponse;
import io.elanus.wire.proto.milvus.GetVersionResponse;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// Handles the RPCs about the server itself: connection, version, health and metrics.
///
/// Thread-safe.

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
          // The empty name selects all groups, which together list the query nodes.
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

  void allocTimestamp(StreamObserver<AllocTimestampResponse> observer) {
    var context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () -> proxy.allocTimestamp(context),
        timestamp ->
            AllocTimestampResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setTimestamp(timestamp.value())
                .build(),
        status -> AllocTimestampResponse.newBuilder().setStatus(status).build());
  }
}
