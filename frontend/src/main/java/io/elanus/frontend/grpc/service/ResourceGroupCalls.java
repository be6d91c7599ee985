package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.frontend.grpc.ProxyInfo;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.proto.common.NodeInfo;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.CreateResourceGroupRequest;
import io.elanus.wire.proto.milvus.DescribeResourceGroupRequest;
import io.elanus.wire.proto.milvus.DescribeResourceGroupResponse;
import io.elanus.wire.proto.milvus.ListResourceGroupsResponse;
import io.elanus.wire.proto.milvus.LoadBalanceRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.ResourceGroup;
import io.elanus.wire.proto.milvus.TransferReplicaRequest;
import io.elanus.wire.proto.milvus.UpdateResourceGroupsRequest;
import io.elanus.wire.proto.rg.ResourceGroupConfig;
import io.elanus.wire.proto.rg.ResourceGroupLimit;
import io.elanus.wire.proto.rg.ResourceGroupNodeFilter;
import io.elanus.wire.proto.rg.ResourceGroupTransfer;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.ResourceGroupView;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/// Handles the RPCs for resource groups, replica transfer and load balancing.
///
/// Thread-safe.
final class ResourceGroupCalls {
  private final ProxyApi proxy;
  private final ProxyInfo localNode;

  ResourceGroupCalls(ProxyApi proxy, ProxyInfo localNode) {
    this.proxy = proxy;
    this.localNode = localNode;
  }

  void register(RpcRegistry rpcs) {
    rpcs.ddl(
        MilvusServiceGrpc.getCreateResourceGroupMethod(),
        ResourceGroupCalls::toCreateResourceGroup);
    rpcs.ddl(
        MilvusServiceGrpc.getUpdateResourceGroupsMethod(),
        ResourceGroupCalls::toUpdateResourceGroups);
    rpcs.ddl(
        MilvusServiceGrpc.getDropResourceGroupMethod(),
        request -> new DdlRequest.DropResourceGroup(request.getResourceGroup()));
    rpcs.call(MilvusServiceGrpc.getListResourceGroupsMethod(), (context, _) -> list(context));
    rpcs.call(MilvusServiceGrpc.getDescribeResourceGroupMethod(), this::describe);
    rpcs.ddl(
        MilvusServiceGrpc.getTransferNodeMethod(),
        request ->
            new DdlRequest.TransferNode(
                request.getSourceResourceGroup(),
                request.getTargetResourceGroup(),
                request.getNumNode()));
    rpcs.ddl(MilvusServiceGrpc.getTransferReplicaMethod(), ResourceGroupCalls::toTransferReplica);
    rpcs.call(MilvusServiceGrpc.getLoadBalanceMethod(), this::balance);
  }

  private static DdlRequest toCreateResourceGroup(CreateResourceGroupRequest request) {
    String name = request.getResourceGroup();
    return new DdlRequest.CreateResourceGroup(
        name,
        request.hasConfig()
            ? readConfig(name, request.getConfig())
            : ResourceGroupMeta.Config.EMPTY);
  }

  private static DdlRequest toUpdateResourceGroups(UpdateResourceGroupsRequest request) {
    Map<String, ResourceGroupMeta.Config> configs = new TreeMap<>();
    request
        .getResourceGroupsMap()
        .forEach((name, config) -> configs.put(name, readConfig(name, config)));
    return new DdlRequest.UpdateResourceGroups(configs);
  }

  private static ResourceGroupMeta.Config readConfig(String name, ResourceGroupConfig message) {
    if (!message.hasRequests() || !message.hasLimits()) {
      throw DbException.withFields(ErrorCode.RESOURCE_GROUP_ILLEGAL_CONFIG, "rg", name)
          .inContext("requests or limits is required");
    }
    return new ResourceGroupMeta.Config(
        message.getRequests().getNodeNum(),
        message.getLimits().getNodeNum(),
        message.getTransferFromList().stream()
            .map(ResourceGroupTransfer::getResourceGroup)
            .toList(),
        message.getTransferToList().stream().map(ResourceGroupTransfer::getResourceGroup).toList(),
        KeyValuePairs.toMap(message.getNodeFilter().getNodeLabelsList()));
  }

  private CompletableFuture<ListResourceGroupsResponse> list(CallContext context) {
    return proxy
        .read(context, CatalogService.listResourceGroups(""))
        .thenApply(list -> {
          ListResourceGroupsResponse.Builder out =
              ListResourceGroupsResponse.newBuilder().setStatus(WireStatus.success());
          list.groups().forEach(group -> out.addResourceGroups(group.meta().name()));
          return out.build();
        });
  }

  private CompletableFuture<DescribeResourceGroupResponse> describe(
      CallContext context, DescribeResourceGroupRequest request) {
    String name = request.getResourceGroup();
    if (name.isEmpty()) { // An empty name would list all groups.
      throw DbException.withFields(ErrorCode.RESOURCE_GROUP_NOT_FOUND, "rg", name);
    }
    return proxy
        .read(context, CatalogService.listResourceGroups(name))
        .thenApply(found ->
            DescribeResourceGroupResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setResourceGroup(toProto(found.groups().getFirst()))
                .build());
  }

  private ResourceGroup toProto(ResourceGroupView view) {
    ResourceGroupMeta.Config config = view.meta().config();
    ResourceGroupConfig.Builder configMessage =
        ResourceGroupConfig.newBuilder()
            .setRequests(ResourceGroupLimit.newBuilder().setNodeNum(config.requests()))
            .setLimits(ResourceGroupLimit.newBuilder().setNodeNum(config.limits()));
    config
        .transferFrom()
        .forEach(name ->
            configMessage.addTransferFrom(
                ResourceGroupTransfer.newBuilder().setResourceGroup(name)));
    config
        .transferTo()
        .forEach(name ->
            configMessage.addTransferTo(ResourceGroupTransfer.newBuilder().setResourceGroup(name)));
    if (!config.nodeLabels().isEmpty()) {
      configMessage.setNodeFilter(
          ResourceGroupNodeFilter.newBuilder()
              .addAllNodeLabels(KeyValuePairs.toList(config.nodeLabels())));
    }
    // The default group's capacity never changes.
    int capacity =
        view.meta().isDefault() ? ResourceGroupMeta.DEFAULT.config().limits() : config.requests();
    return ResourceGroup.newBuilder()
        .setName(view.meta().name())
        .setCapacity(capacity)
        .setNumAvailableNode(view.nodes().size())
        .putAllNumLoadedReplica(view.replicas())
        .putAllNumOutgoingNode(view.outgoing())
        .putAllNumIncomingNode(view.incoming())
        .setConfig(configMessage)
        .addAllNodes(view.nodes().stream().map(this::toNodeInfo).toList())
        .build();
  }

  /// The address is available only for the local process.
  private NodeInfo toNodeInfo(NodeId id) {
    return NodeInfo.newBuilder()
        .setNodeId(id.value())
        .setAddress(id.equals(localNode.nodeId().get()) ? localNode.address() : "")
        .build();
  }

  private static DdlRequest toTransferReplica(TransferReplicaRequest request) {
    return new DdlRequest.TransferReplica(
        CallContextInterceptor.database(request.getDbName()),
        request.getCollectionName(),
        request.getSourceResourceGroup(),
        request.getTargetResourceGroup(),
        // Narrows to an int while keeping an invalid count invalid.
        Math.clamp(request.getNumReplica(), -1, Integer.MAX_VALUE));
  }

  private CompletableFuture<Status> balance(CallContext context, LoadBalanceRequest request) {
    if (request.getCollectionName().isEmpty()) {
      // Milvus looks the empty name up instead of validating it.
      throw DbException.withFields(ErrorCode.COLLECTION_NOT_FOUND, "collection", "");
    }
    return proxy
        .balanceSegments(
            context,
            CallContextInterceptor.database(request.getDbName()),
            request.getCollectionName(),
            new NodeId(request.getSrcNodeID()),
            request.getDstNodeIDsList().stream().map(NodeId::new).toList(),
            request.getSealedSegmentIDsList().stream().map(SegmentId::new).toList())
        .thenApply(_ -> WireStatus.success());
  }
}
