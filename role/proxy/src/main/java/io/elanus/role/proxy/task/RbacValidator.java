package io.elanus.role.proxy.task;

import io.elanus.base.error.DbException;
import io.elanus.role.proxy.access.AccessConfig;
import io.elanus.role.proxy.check.Names;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;

/// Checks the form of requests about users, roles and grants, and completes them.
///
/// Thread-safe: stateless.
final class RbacValidator {
  private final ProxyDeps parts;
  private final AccessConfig config;

  RbacValidator(ProxyDeps parts) {
    this.parts = parts;
    this.config = parts.config().access();
  }

  CompletableFuture<DdlRequest> checked(CallContext context, DdlRequest.Access request) {
    return switch (request) {
      case DdlRequest.OperatePrivilege operate -> {
        checkGrant(operate.grant(), operate.typed());
        yield completed(context, operate);
      }
      case DdlRequest.CreateRole _,
          DdlRequest.AlterRole _,
          DdlRequest.DropRole _,
          DdlRequest.OperateUserRole _,
          DdlRequest.CreateCredential _,
          DdlRequest.UpdateCredential _,
          DdlRequest.DeleteCredential _,
          DdlRequest.CreatePrivilegeGroup _,
          DdlRequest.DropPrivilegeGroup _,
          DdlRequest.OperatePrivilegeGroup _ -> {
        check(request);
        yield CompletableFuture.completedFuture(request);
      }
      case DdlRequest.RestoreRBAC restore -> {
        check(restore);
        yield CompletableFuture.completedFuture(
            new DdlRequest.RestoreRBAC(
                restore.users(),
                restore.roles(),
                restore.grants().stream().map(RbacValidator::inDatabase).toList(),
                restore.groups()));
      }
    };
  }

  private void check(DdlRequest.Access request) {
    switch (request) {
      case DdlRequest.CreateRole create ->
          checkRole(new RoleMeta(create.role(), create.description()));
      case DdlRequest.AlterRole alter -> checkRole(new RoleMeta(alter.role(), alter.description()));
      case DdlRequest.DropRole drop -> Names.access(drop.role(), "role name");
      case DdlRequest.OperateUserRole operate -> {
        Names.user(operate.username(), config.maxNameLength());
        Names.access(operate.role(), "role name");
      }
      case DdlRequest.CreatePrivilegeGroup create -> Names.privilegeGroup(create.group());
      case DdlRequest.DropPrivilegeGroup drop -> Names.privilegeGroup(drop.group());
      case DdlRequest.OperatePrivilegeGroup operate -> {
        Names.privilegeGroup(operate.group());
        operate.privileges().forEach(name -> Names.access(name, "Privilege"));
      }
      case DdlRequest.RestoreRBAC restore -> {
        restore.users().forEach(user -> Names.user(user.name(), config.maxNameLength()));
        restore.roles().forEach(this::checkRole);
        restore.groups().forEach(group -> Names.privilegeGroup(group.name()));
        restore.grants().forEach(grant -> checkGrant(grant, true));
      }
      case DdlRequest.CreateCredential _,
          DdlRequest.UpdateCredential _,
          DdlRequest.DeleteCredential _,
          DdlRequest.OperatePrivilege _ -> {}
    }
  }

  private void checkRole(RoleMeta role) {
    Names.access(role.name(), "role name");
    int length = role.description().getBytes(StandardCharsets.UTF_8).length;
    if (length > config.maxRoleDescriptionLength()) {
      throw DbException.outOfRange(
          "the length of role description must be not greater than limit",
          length,
          0,
          config.maxRoleDescriptionLength());
    }
  }

  private static void checkGrant(GrantMeta grant, boolean typed) {
    GrantMeta.Scope on = grant.scope();
    Names.access(grant.role(), "role name");
    nameOrAny(grant.privilege(), "Privilege");
    if (typed) {
      Names.access(on.objectType(), "ObjectType");
      if (!Privileges.OBJECT_TYPES.contains(on.objectType())) {
        throw DbException.invalid("the object entity in the request is nil or invalid");
      }
    }
    nameOrAny(on.object(), typed ? "object name" : "collection name");
    if (!on.database().isEmpty() && !on.database().equals(GrantMeta.ANY)) {
      Names.database(on.database());
    }
  }

  private static void nameOrAny(String name, String what) {
    if (!name.equals(GrantMeta.ANY)) {
      Names.access(name, what);
    }
  }

  /// A grant that names no database is on the default one.
  private static GrantMeta inDatabase(GrantMeta grant) {
    GrantMeta.Scope on = grant.scope();
    return on.database().isEmpty()
        ? new GrantMeta(
            grant.role(),
            new GrantMeta.Scope(DatabaseMeta.DEFAULT_NAME, on.objectType(), on.object()),
            grant.privilege(),
            grant.grantor())
        : grant;
  }

  /// Grants are on collections, not on their aliases. Where nobody has to log in, `root` grants.
  private CompletableFuture<DdlRequest> completed(
      CallContext context, DdlRequest.OperatePrivilege request) {
    GrantMeta grant = inDatabase(request.grant());
    GrantMeta.Scope on = grant.scope();
    boolean isGlobal = request.typed() && on.objectType().equals(Privileges.GLOBAL);
    CompletableFuture<String> object =
        isGlobal
            ? CompletableFuture.completedFuture(GrantMeta.ANY)
            : on.object().equals(GrantMeta.ANY) || on.objectType().equals(Privileges.USER)
                ? CompletableFuture.completedFuture(on.object())
                : parts.realName(context, on.database(), on.object());
    return object.thenApply(name ->
        new DdlRequest.OperatePrivilege(
            new GrantMeta(
                grant.role(),
                new GrantMeta.Scope(on.database(), on.objectType(), name),
                grant.privilege(),
                grant.grantor().isEmpty() ? UserMeta.ROOT : grant.grantor()),
            request.typed(),
            request.revoke()));
  }
}
