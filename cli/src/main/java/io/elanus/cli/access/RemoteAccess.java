package io.elanus.cli.access;

import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.frontend.grpc.convert.RbacMessages;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.proto.milvus.BackupRBACMetaRequest;
import io.elanus.wire.proto.milvus.DeleteCredentialRequest;
import io.elanus.wire.proto.milvus.GrantEntity;
import io.elanus.wire.proto.milvus.ListPrivilegeGroupsRequest;
import io.elanus.wire.proto.milvus.OperatePrivilegeRequest;
import io.elanus.wire.proto.milvus.OperatePrivilegeType;
import io.elanus.wire.proto.milvus.OperateUserRoleRequest;
import io.elanus.wire.proto.milvus.OperateUserRoleType;
import io.elanus.wire.proto.milvus.PrivilegeGroupInfo;
import io.elanus.wire.proto.milvus.RBACMeta;
import io.elanus.wire.proto.milvus.RestoreRBACMetaRequest;
import io.elanus.wire.proto.milvus.RoleEntity;
import io.elanus.wire.proto.milvus.SelectGrantRequest;
import io.elanus.wire.proto.milvus.SelectRoleRequest;
import io.elanus.wire.proto.milvus.SelectUserRequest;
import io.elanus.wire.proto.milvus.UpdateCredentialRequest;
import io.elanus.wire.proto.milvus.UserInfo;
import io.elanus.wire.proto.milvus.UserResult;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;

/// The users, roles, grants and privilege groups of a running Milvus or Elanus. All methods block
/// and throw [CommandException].
record RemoteAccess(ApiClient client) {
  private static final String DATABASE = DatabaseMeta.DEFAULT_NAME;

  /// Reads everything but root, with the password hashes.
  RbacMeta export() {
    RBACMeta.Builder all =
        client
            .call(DATABASE, stub -> stub.backupRBAC(BackupRBACMetaRequest.getDefaultInstance()))
            .getRBACMeta()
            .toBuilder();
    // BackupRBAC omits the grants of public, the built-in groups and the descriptions of users.
    all.addAllGrants(grants(RoleMeta.PUBLIC, GrantMeta.ANY));
    return assemble(all.build(), ifOffered(this::users), ifOffered(this::groups));
  }

  /// Reads the same without hashes, with the calls that Milvus 2.3 has.
  RbacMeta list(List<String> databases) {
    RBACMeta.Builder all = RBACMeta.newBuilder();
    List<UserResult> users = users();
    for (UserResult user : users) {
      all.addUsers(
          UserInfo.newBuilder().setUser(user.getUser().getName()).addAllRoles(user.getRolesList()));
    }
    client
        .call(DATABASE, stub -> stub.selectRole(SelectRoleRequest.getDefaultInstance()))
        .getResultsList()
        .forEach(result -> all.addRoles(result.getRole()));
    for (RoleEntity role : all.getRolesList()) {
      all.addAllGrants(grants(role.getName(), GrantMeta.ANY));
      // To early versions, the wildcard means only the grants that are stored under it.
      databases.forEach(database -> all.addAllGrants(grants(role.getName(), database)));
    }
    List<PrivilegeGroupInfo> groups = ifOffered(this::groups);
    groups.stream()
        .filter(group -> !isBuiltIn(group.getGroupName()))
        .forEach(all::addPrivilegeGroups);
    return assemble(all.build(), users, groups);
  }

  private static RbacMeta assemble(
      RBACMeta all, List<UserResult> described, List<PrivilegeGroupInfo> listedGroups) {
    Map<String, String> descriptions = new TreeMap<>();
    described.forEach(user -> descriptions.put(user.getUser().getName(), user.getDescription()));
    Map<String, UserMeta> users = new TreeMap<>();
    for (UserInfo user : all.getUsersList()) {
      String name = user.getUser();
      List<String> roles = user.getRolesList().stream().map(RoleEntity::getName).toList();
      users.put(
          name, new UserMeta(name, user.getPassword(), descriptions.getOrDefault(name, ""), roles));
    }
    users.remove(UserMeta.ROOT);
    Map<String, RoleMeta> roles = new TreeMap<>();
    all.getRolesList().stream()
        .filter(role -> !RoleMeta.isBuiltIn(role.getName()))
        .forEach(role -> roles.put(role.getName(), RbacMessages.toRole(role)));
    TreeMap<String, GrantMeta> grants = new TreeMap<>();
    for (GrantEntity entity : all.getGrantsList()) {
      GrantMeta grant =
          RbacMessages.toGrant(
              entity.getDbName().isEmpty()
                  ? entity.toBuilder().setDbName(DATABASE).build()
                  : entity);
      grants.put(grant.key(), grant);
    }
    Map<String, PrivilegeGroupMeta> groups = new TreeMap<>();
    all.getPrivilegeGroupsList()
        .forEach(group -> groups.put(group.getGroupName(), RbacMessages.toGroup(group)));
    List<PrivilegeGroupMeta> builtIn =
        listedGroups.stream()
            .filter(group -> isBuiltIn(group.getGroupName()))
            .map(RbacMessages::toGroup)
            .toList();
    return new RbacMeta(
        users, roles, grants, groups, builtIn.isEmpty() ? Privileges.BUILT_IN : builtIn);
  }

  private static boolean isBuiltIn(String group) {
    return Privileges.BUILT_IN.stream().anyMatch(each -> each.name().equals(group));
  }

  /// Returns nothing if the server lacks a call or denies it. A grant of a group that was missed in
  /// this way fails later, because its privilege is unknown.
  private static <T> List<T> ifOffered(Supplier<List<T>> call) {
    try {
      return call.get();
    } catch (CommandException e) {
      if (!AccessMigration.isUnavailable(e)) {
        throw e;
      }
      return List.of();
    }
  }

  private List<UserResult> users() {
    var request = SelectUserRequest.newBuilder().setIncludeRoleInfo(true).build();
    return client.call(DATABASE, stub -> stub.selectUser(request)).getResultsList();
  }

  private List<PrivilegeGroupInfo> groups() {
    var request = ListPrivilegeGroupsRequest.getDefaultInstance();
    return client
        .call(DATABASE, stub -> stub.listPrivilegeGroups(request))
        .getPrivilegeGroupsList();
  }

  private List<GrantEntity> grants(String role, String database) {
    var request =
        SelectGrantRequest.newBuilder()
            .setEntity(
                GrantEntity.newBuilder()
                    .setRole(RoleEntity.newBuilder().setName(role))
                    .setDbName(database))
            .build();
    return client.call(DATABASE, stub -> stub.selectGrant(request)).getEntitiesList();
  }

  void create(PrivilegeGroupMeta group) {
    restore(RBACMeta.newBuilder().addPrivilegeGroups(RbacMessages.toInfo(group)));
  }

  void create(RoleMeta role) {
    restore(RBACMeta.newBuilder().addRoles(RbacMessages.toEntity(role)));
  }

  /// Creates a user with its hash and roles in one step, but without its description.
  void create(UserMeta user) {
    restore(RBACMeta.newBuilder().addUsers(RbacMessages.toInfo(user)));
  }

  /// Stores all grants or none. Unlike OperatePrivilege, this adds no implied privileges.
  void grant(List<GrantMeta> grants) {
    restore(
        RBACMeta.newBuilder().addAllGrants(grants.stream().map(RbacMessages::toEntity).toList()));
  }

  private void restore(RBACMeta.Builder entities) {
    var request = RestoreRBACMetaRequest.newBuilder().setRBACMeta(entities).build();
    client.call(DATABASE, stub -> stub.restoreRBAC(request));
  }

  void revoke(GrantMeta grant) {
    var request =
        OperatePrivilegeRequest.newBuilder()
            .setEntity(RbacMessages.toEntity(grant))
            .setType(OperatePrivilegeType.Revoke)
            .build();
    client.call(DATABASE, stub -> stub.operatePrivilege(request));
  }

  void addToRole(String user, String role) {
    var request =
        OperateUserRoleRequest.newBuilder()
            .setUsername(user)
            .setRoleName(role)
            .setType(OperateUserRoleType.AddUserToRole)
            .build();
    client.call(DATABASE, stub -> stub.operateUserRole(request));
  }

  void setDescription(String user, String description) {
    var request =
        UpdateCredentialRequest.newBuilder().setUsername(user).setDescription(description).build();
    client.call(DATABASE, stub -> stub.updateCredential(request));
  }

  void dropUser(String user) {
    var request = DeleteCredentialRequest.newBuilder().setUsername(user).build();
    client.call(DATABASE, stub -> stub.deleteCredential(request));
  }
}
