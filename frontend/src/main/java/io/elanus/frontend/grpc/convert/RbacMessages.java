package io.elanus.frontend.grpc.convert;

import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.proto.milvus.GrantEntity;
import io.elanus.wire.proto.milvus.GrantorEntity;
import io.elanus.wire.proto.milvus.ObjectEntity;
import io.elanus.wire.proto.milvus.PrivilegeEntity;
import io.elanus.wire.proto.milvus.PrivilegeGroupInfo;
import io.elanus.wire.proto.milvus.RoleEntity;
import io.elanus.wire.proto.milvus.UserEntity;
import io.elanus.wire.proto.milvus.UserInfo;

/// Converts users, roles, grants and privilege groups to and from their protobuf messages.
///
/// Thread-safe.
public final class RbacMessages {
  private RbacMessages() {}

  /// Returns a user of a backup, with the password hash.
  public static UserInfo toInfo(UserMeta user) {
    UserInfo.Builder info =
        UserInfo.newBuilder().setUser(user.name()).setPassword(user.passwordHash());
    user.roles().forEach(role -> info.addRoles(RoleEntity.newBuilder().setName(role)));
    return info.build();
  }

  public static PrivilegeGroupInfo toInfo(PrivilegeGroupMeta group) {
    PrivilegeGroupInfo.Builder info = PrivilegeGroupInfo.newBuilder().setGroupName(group.name());
    group
        .privileges()
        .forEach(name -> info.addPrivileges(PrivilegeEntity.newBuilder().setName(name)));
    return info.build();
  }

  public static PrivilegeGroupMeta toGroup(PrivilegeGroupInfo group) {
    return new PrivilegeGroupMeta(
        group.getGroupName(),
        group.getPrivilegesList().stream().map(PrivilegeEntity::getName).toList());
  }

  public static RoleMeta toRole(RoleEntity role) {
    return new RoleMeta(role.getName(), role.getDescription());
  }

  public static RoleEntity toEntity(RoleMeta role) {
    return RoleEntity.newBuilder().setName(role.name()).setDescription(role.description()).build();
  }

  public static GrantEntity toEntity(GrantMeta grant) {
    GrantMeta.Scope scope = grant.scope();
    return GrantEntity.newBuilder()
        .setRole(RoleEntity.newBuilder().setName(grant.role()))
        .setObject(ObjectEntity.newBuilder().setName(scope.objectType()))
        .setObjectName(scope.object())
        .setDbName(scope.database())
        .setGrantor(
            GrantorEntity.newBuilder()
                .setUser(UserEntity.newBuilder().setName(grant.grantor()))
                .setPrivilege(PrivilegeEntity.newBuilder().setName(grant.privilege())))
        .build();
  }

  public static GrantMeta toGrant(GrantEntity entity) {
    return new GrantMeta(
        entity.getRole().getName(),
        new GrantMeta.Scope(
            entity.getDbName(), entity.getObject().getName(), entity.getObjectName()),
        entity.getGrantor().getPrivilege().getName(),
        entity.getGrantor().getUser().getName());
  }
}
