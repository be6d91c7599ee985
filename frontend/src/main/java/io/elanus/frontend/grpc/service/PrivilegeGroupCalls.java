package io.elanus.frontend.grpc.service;

import io.elanus.frontend.grpc.convert.UnsupportedFields;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.proto.common.ErrorCode;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.CreatePrivilegeGroupRequest;
import io.elanus.wire.proto.milvus.DropPrivilegeGroupRequest;
import io.elanus.wire.proto.milvus.ListPrivilegeGroupsResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.OperatePrivilegeGroupRequest;
import io.elanus.wire.proto.milvus.OperatePrivilegeGroupType;
import io.elanus.wire.proto.milvus.PrivilegeEntity;
import io.elanus.wire.proto.milvus.PrivilegeGroupInfo;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;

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
    rpcs.unary(MilvusServiceGrpc.getCreatePrivilegeGroupMethod(), this::create);
    rpcs.unary(MilvusServiceGrpc.getDropPrivilegeGroupMethod(), this::drop);
    rpcs.unary(MilvusServiceGrpc.getOperatePrivilegeGroupMethod(), this::operate);
    rpcs.unary(MilvusServiceGrpc.getListPrivilegeGroupsMethod(), (_, observer) -> list(observer));
  }

  private void runDdl(DdlRequest request, ErrorCode legacyCode, StreamObserver<Status> observer) {
    var context = CallContextInterceptor.current();
    GrpcResponses.respondWithStatus(observer, legacyCode, () -> proxy.ddl(context, request));
  }

  private void create(CreatePrivilegeGroupRequest request, StreamObserver<Status> observer) {
    runDdl(
        new DdlRequest.CreatePrivilegeGroup(request.getGroupName()),
        ErrorCode.CreatePrivilegeGroupFailure,
        observer);
  }

  private void drop(DropPrivilegeGroupRequest request, StreamObserver<Status> observer) {
    runDdl(
        new DdlRequest.DropPrivilegeGroup(request.getGroupName()),
        ErrorCode.DropPrivilegeGroupFailure,
        observer);
  }

  private void operate(OperatePrivilegeGroupRequest request, StreamObserver<Status> observer) {
    var context = CallContextInterceptor.current();
    GrpcResponses.respondWithStatus(
        observer,
        ErrorCode.OperatePrivilegeGroupFailure,
        () ->
            proxy.ddl(
                context,
                new DdlRequest.OperatePrivilegeGroup(
                    request.getGroupName(),
                    request.getPrivilegesList().stream().map(PrivilegeEntity::getName).toList(),
                    UnsupportedFields.known("type", request.getType())
                        == OperatePrivilegeGroupType.AddPrivilegesToGroup)));
  }

  private void list(StreamObserver<ListPrivilegeGroupsResponse> observer) {
    var context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () -> proxy.read(context, CatalogService.describeRbac()),
        access -> {
          ListPrivilegeGroupsResponse.Builder response = ListPrivilegeGroupsResponse.newBuilder();
          access.groups().values().forEach(group -> response.addPrivilegeGroups(toInfo(group)));
          access.builtIn().forEach(group -> response.addPrivilegeGroups(toInfo(group)));
          return response.setStatus(WireStatus.success()).build();
        },
        status ->
            ListPrivilegeGroupsResponse.newBuilder()
                .setStatus(WireStatus.withLegacyCode(status, ErrorCode.ListPrivilegeGroupsFailure))
                .build());
  }

  static PrivilegeGroupInfo toInfo(PrivilegeGroupMeta group) {
    PrivilegeGroupInfo.Builder info = PrivilegeGroupInfo.newBuilder().setGroupName(group.name());
    group
        .privileges()
        .forEach(name -> info.addPrivileges(PrivilegeEntity.newBuilder().setName(name)));
    return info.build();
  }
}
