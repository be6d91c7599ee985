package io.elanus.frontend.grpc.service;

import io.elanus.frontend.grpc.convert.RbacMessages;
import io.elanus.frontend.grpc.convert.UnsupportedFields;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.common.ErrorCode;
import io.elanus.wire.proto.milvus.ListPrivilegeGroupsResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.OperatePrivilegeGroupType;
import io.elanus.wire.proto.milvus.PrivilegeEntity;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.util.concurrent.CompletableFuture;

/// Handles the RPCs for privilege groups, which are named sets of privileges.
///
/// Thread-safe.
@SuppressWarnings("deprecation") // Old SDKs read only the legacy error code.
final class PrivilegeGroupCalls {
  private final ProxyApi proxy;

  PrivilegeGroupCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.ddl(
        MilvusServiceGrpc.getCreatePrivilegeGroupMethod(),
        ErrorCode.CreatePrivilegeGroupFailure,
        request -> new DdlRequest.CreatePrivilegeGroup(request.getGroupName()));
    rpcs.ddl(
        MilvusServiceGrpc.getDropPrivilegeGroupMethod(),
        ErrorCode.DropPrivilegeGroupFailure,
        request -> new DdlRequest.DropPrivilegeGroup(request.getGroupName()));
    rpcs.ddl(
        MilvusServiceGrpc.getOperatePrivilegeGroupMethod(),
        ErrorCode.OperatePrivilegeGroupFailure,
        request ->
            new DdlRequest.OperatePrivilegeGroup(
                request.getGroupName(),
                request.getPrivilegesList().stream().map(PrivilegeEntity::getName).toList(),
                UnsupportedFields.known("type", request.getType())
                    == OperatePrivilegeGroupType.AddPrivilegesToGroup));
    rpcs.call(
        MilvusServiceGrpc.getListPrivilegeGroupsMethod(),
        ErrorCode.ListPrivilegeGroupsFailure,
        (context, _) -> list(context));
  }

  private CompletableFuture<ListPrivilegeGroupsResponse> list(CallContext context) {
    return proxy
        .read(context, CatalogService.describeRbac())
        .thenApply(access -> {
          ListPrivilegeGroupsResponse.Builder response = ListPrivilegeGroupsResponse.newBuilder();
          access
              .groups()
              .values()
              .forEach(group -> response.addPrivilegeGroups(RbacMessages.toInfo(group)));
          access
              .builtIn()
              .forEach(group -> response.addPrivilegeGroups(RbacMessages.toInfo(group)));
          return response.setStatus(WireStatus.success()).build();
        });
  }
}
