package io.elanus.frontend.grpc.service;

import io.elanus.frontend.grpc.convert.UnsupportedFields;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.proto.common.ErrorCode;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.AlterRoleRequest;
import io.elanus.wire.proto.milvus.CreateRoleRequest;
import io.elanus.wire.proto.milvus.DropRoleRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.OperateUserRoleRequest;
import io.elanus.wire.proto.milvus.OperateUserRoleType;
import io.elanus.wire.proto.milvus.RoleEntity;
import io.elanus.wire.proto.milvus.RoleResult;
import io.elanus.wire.proto.milvus.SelectRoleRequest;
import io.elanus.wire.proto.milvus.SelectRoleResponse;
import io.elanus.wire.proto.milvus.SelectUserRequest;
import io.elanus.wire.proto.milvus.SelectUserResponse;
import io.elanus.wire.proto.milvus.UserEntity;
import io.elanus.wire.proto.milvus.UserResult;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/// Handles the RPCs for roles and role membership.
///
/// Thread-safe.
@SuppressWarnings("deprecation") // Old SDKs read only the legacy error code.
final class RoleCalls {
  private final ProxyApi proxy;

  RoleCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.unary(MilvusServiceGrpc.getSelectUserMethod(), this::selectUser);
    rpcs.unary(MilvusServiceGrpc.getCreateRoleMethod(), this::create);
    rpcs.unary(MilvusServiceGrpc.getAlterRoleMethod(), this::alter);
    rpcs.unary(MilvusServiceGrpc.getDropRoleMethod(), this::drop);
    rpcs.unary(MilvusServiceGrpc.getOperateUserRoleMethod(), this::operateUserRole);
    rpcs.unary(MilvusServiceGrpc.getSelectRoleMethod(), this::select);
  }

  private void runDdl(DdlRequest request, ErrorCode legacyCode, StreamObserver<Status> observer) {
    var context = CallContextInterceptor.current();
    GrpcResponses.respondWithStatus(observer, legacyCode, () -> proxy.ddl(context, request));
  }

  private void create(CreateRoleRequest request, StreamObserver<Status> observer) {
    RoleEntity role = request.getEntity();
    runDdl(
        new DdlRequest.CreateRole(role.getName().strip(), role.getDescription()),
        ErrorCode.CreateRoleFailure,
        observer);
  }

  private void alter(AlterRoleRequest request, StreamObserver<Status> observer) {
    var context = CallContextInterceptor.current();
    GrpcResponses.respondWithStatus(
        observer,
        () ->
            proxy.ddl(
                context,
                new DdlRequest.AlterRole(request.getRoleName().strip(), request.getDescription())));
  }

  private void drop(DropRoleRequest request, StreamObserver<Status> observer) {
    runDdl(
        new DdlRequest.DropRole(request.getRoleName().strip(), request.getForceDrop()),
        ErrorCode.DropRoleFailure,
        observer);
  }

  private void operateUserRole(OperateUserRoleRequest request, StreamObserver<Status> observer) {
    var context = CallContextInterceptor.current();
    GrpcResponses.respondWithStatus(
        observer,
        ErrorCode.OperateUserRoleFailure,
        () ->
            proxy.ddl(
                context,
                new DdlRequest.OperateUserRole(
                    request.getUsername().strip(),
                    request.getRoleName().strip(),
                    UnsupportedFields.known("type", request.getType())
                        == OperateUserRoleType.AddUserToRole)));
  }

  /// Returns the named entry if `byName`, otherwise all entries. An unknown name yields an empty
  /// result.
  private static <T> Collection<T> selectByName(Map<String, T> all, boolean byName, String name) {
    if (!byName) {
      return all.values();
    }
    T found = all.get(name);
    return found == null ? List.of() : List.of(found);
  }

  private void select(SelectRoleRequest request, StreamObserver<SelectRoleResponse> observer) {
    var context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () -> proxy.read(context, CatalogService.describeRbac()),
        access -> {
          SelectRoleResponse.Builder response = SelectRoleResponse.newBuilder();
          for (RoleMeta role :
              selectByName(access.roles(), request.hasRole(), request.getRole().getName())) {
            response.addResults(toResult(role, access, request.getIncludeUserInfo()));
          }
          return response.setStatus(WireStatus.success()).build();
        },
        status ->
            SelectRoleResponse.newBuilder()
                .setStatus(WireStatus.withLegacyCode(status, ErrorCode.SelectRoleFailure))
                .build());
  }

  private static RoleResult toResult(RoleMeta role, RbacMeta access, boolean withUsers) {
    RoleResult.Builder result = RoleResult.newBuilder().setRole(toEntity(role));
    if (withUsers) {
      for (UserMeta user : access.users().values()) {
        if (user.roles().contains(role.name())) {
          result.addUsers(UserEntity.newBuilder().setName(user.name()));
        }
      }
    }
    return result.build();
  }

  static RoleEntity toEntity(RoleMeta role) {
    return RoleEntity.newBuilder().setName(role.name()).setDescription(role.description()).build();
  }

  private void selectUser(SelectUserRequest request, StreamObserver<SelectUserResponse> observer) {
    var context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () ->
            request.hasUser()
                ? proxy
                    .findUser(context, request.getUser().getName())
                    .thenApply(user -> user.stream().toList())
                : proxy
                    .read(context, CatalogService.describeRbac())
                    .thenApply(all -> List.copyOf(all.users().values())),
        users -> {
          SelectUserResponse.Builder response = SelectUserResponse.newBuilder();
          for (UserMeta user : users) {
            response.addResults(toResult(user, request.getIncludeRoleInfo()));
          }
          return response.setStatus(WireStatus.success()).build();
        },
        status ->
            SelectUserResponse.newBuilder()
                .setStatus(WireStatus.withLegacyCode(status, ErrorCode.SelectUserFailure))
                .build());
  }

  private static UserResult toResult(UserMeta user, boolean withRoles) {
    UserResult.Builder result =
        UserResult.newBuilder()
            .setUser(UserEntity.newBuilder().setName(user.name()))
            .setDescription(user.description());
    if (withRoles) {
      user.roles().forEach(role -> result.addRoles(RoleEntity.newBuilder().setName(role)));
    }
    return result.build();
  }
}
