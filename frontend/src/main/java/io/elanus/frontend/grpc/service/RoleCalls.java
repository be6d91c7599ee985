package io.elanus.frontend.grpc.service;

import io.elanus.frontend.grpc.convert.RbacMessages;
import io.elanus.frontend.grpc.convert.UnsupportedFields;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.proto.common.ErrorCode;
import io.elanus.wire.proto.milvus.CreateRoleRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.OperateUserRoleType;
import io.elanus.wire.proto.milvus.RoleEntity;
import io.elanus.wire.proto.milvus.RoleResult;
import io.elanus.wire.proto.milvus.SelectRoleRequest;
import io.elanus.wire.proto.milvus.SelectRoleResponse;
import io.elanus.wire.proto.milvus.SelectUserRequest;
import io.elanus.wire.proto.milvus.SelectUserResponse;
import io.elanus.wire.proto.milvus.UserEntity;
import io.elanus.wire.proto.milvus.UserResult;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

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
    rpcs.call(
        MilvusServiceGrpc.getSelectUserMethod(), ErrorCode.SelectUserFailure, this::selectUser);
    rpcs.ddl(
        MilvusServiceGrpc.getCreateRoleMethod(),
        ErrorCode.CreateRoleFailure,
        RoleCalls::toCreateRole);
    rpcs.ddl(
        MilvusServiceGrpc.getAlterRoleMethod(),
        request ->
            new DdlRequest.AlterRole(request.getRoleName().strip(), request.getDescription()));
    rpcs.ddl(
        MilvusServiceGrpc.getDropRoleMethod(),
        ErrorCode.DropRoleFailure,
        request -> new DdlRequest.DropRole(request.getRoleName().strip(), request.getForceDrop()));
    rpcs.ddl(
        MilvusServiceGrpc.getOperateUserRoleMethod(),
        ErrorCode.OperateUserRoleFailure,
        request ->
            new DdlRequest.OperateUserRole(
                request.getUsername().strip(),
                request.getRoleName().strip(),
                UnsupportedFields.known("type", request.getType())
                    == OperateUserRoleType.AddUserToRole));
    rpcs.call(MilvusServiceGrpc.getSelectRoleMethod(), ErrorCode.SelectRoleFailure, this::select);
  }

  private static DdlRequest toCreateRole(CreateRoleRequest request) {
    RoleEntity role = request.getEntity();
    return new DdlRequest.CreateRole(role.getName().strip(), role.getDescription());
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

  private CompletableFuture<SelectRoleResponse> select(
      CallContext context, SelectRoleRequest request) {
    return proxy
        .read(context, CatalogService.describeRbac())
        .thenApply(access -> {
          SelectRoleResponse.Builder response = SelectRoleResponse.newBuilder();
          for (RoleMeta role :
              selectByName(access.roles(), request.hasRole(), request.getRole().getName())) {
            response.addResults(toResult(role, access, request.getIncludeUserInfo()));
          }
          return response.setStatus(WireStatus.success()).build();
        });
  }

  private static RoleResult toResult(RoleMeta role, RbacMeta access, boolean withUsers) {
    RoleResult.Builder result = RoleResult.newBuilder().setRole(RbacMessages.toEntity(role));
    if (withUsers) {
      for (UserMeta user : access.users().values()) {
        if (user.roles().contains(role.name())) {
          result.addUsers(UserEntity.newBuilder().setName(user.name()));
        }
      }
    }
    return result.build();
  }

  private CompletableFuture<SelectUserResponse> selectUser(
      CallContext context, SelectUserRequest request) {
    CompletableFuture<List<UserMeta>> found =
        request.hasUser()
            ? proxy
                .findUser(context, request.getUser().getName())
                .thenApply(user -> user.stream().toList())
            : proxy
                .read(context, CatalogService.describeRbac())
                .thenApply(all -> List.copyOf(all.users().values()));
    return found.thenApply(users -> {
      SelectUserResponse.Builder response = SelectUserResponse.newBuilder();
      for (UserMeta user : users) {
        response.addResults(toResult(user, request.getIncludeRoleInfo()));
      }
      return response.setStatus(WireStatus.success()).build();
    });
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
