package io.elanus.role.proxy.ddl;

import io.elanus.base.error.DbException;
import io.elanus.role.proxy.access.AccessConfig;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;

/// Validates and normalizes requests that change users, roles and grants.
final class RbacValidator {
  private final ProxyDeps deps;
  private final AccessConfig config;

  RbacValidator(ProxyDeps deps) {
    this.deps = deps;
    this.config = deps.config().access();
  }

  CompletableFuture<DdlRequest> prepare(CallContext context, DdlRequest.Access request) {
    check(request);
    return switch (request) {
      case DdlRequest.OperatePrivilege operate -> resolveGrant(context, operate);
      case DdlRequest.RestoreRBAC restore ->
          CompletableFuture.completedFuture(
              new DdlRequest.RestoreRBAC(
                  restore.users(),
                  restore.roles(),
                  restore.grants().stream().map(RbacValidator::withDefaultDatabase).toList(),
                  restore.groups()));
      default -> CompletableFuture.completedFuture(request);
    };
  }

  private void check(DdlRequest.Access request) {
    switch (request) {
      case DdlRequest.CreateRole create ->
          checkRole(new RoleMeta(create.role(), create.description()));
      case DdlRequest.AlterRole alter -> checkRole(new RoleMeta(alter.role(), alter.description()));
      case DdlRequest.DropRole drop -> NameValidator.checkIdentifier(drop.role(), "role name");
      case DdlRequest.OperateUserRole operate -> {
        NameValidator.checkUser(operate.username(), config.maxNameLength());
        NameValidator.checkIdentifier(operate.role(), "role name");
      }
      case DdlRequest.CreatePrivilegeGroup create ->
          NameValidator.checkPrivilegeGroup(create.group());
      case DdlRequest.DropPrivilegeGroup drop -> NameValidator.checkPrivilegeGroup(drop.group());
      case DdlRequest.OperatePrivilegeGroup operate -> {
        NameValidator.checkPrivilegeGroup(operate.group());
        operate.privileges().forEach(name -> NameValidator.checkIdentifier(name, "Privilege"));
      }
      case DdlRequest.RestoreRBAC restore -> {
        restore
            .users()
            .forEach(user -> NameValidator.checkUser(user.name(), config.maxNameLength()));
        restore.roles().forEach(this::checkRole);
        restore.groups().forEach(group -> NameValidator.checkPrivilegeGroup(group.name()));
        restore.grants().forEach(grant -> checkGrant(grant, /* typed= */ true));
      }
      case DdlRequest.OperatePrivilege operate -> checkGrant(operate.grant(), operate.typed());
      // AccessManager validates credentials before it hashes them.
      case DdlRequest.CreateCredential _,
          DdlRequest.UpdateCredential _,
          DdlRequest.DeleteCredential _ -> {}
    }
  }

  private void checkRole(RoleMeta role) {
    NameValidator.checkIdentifier(role.name(), "role name");
    int length = role.description().getBytes(StandardCharsets.UTF_8).length;
    if (length > config.maxRoleDescriptionLength()) {
      throw DbException.outOfRange(
          "the length of role description must be not greater than limit",
          length,
          0,
          config.maxRoleDescriptionLength());
    }
  }

  /// Checks the names in a grant. `typed` is true for Milvus's v1 API, in which the client supplies
  /// the object type.
  private static void checkGrant(GrantMeta grant, boolean typed) {
    GrantMeta.Scope scope = grant.scope();
    NameValidator.checkIdentifier(grant.role(), "role name");
    checkNameOrWildcard(grant.privilege(), "Privilege");
    if (typed) {
      NameValidator.checkIdentifier(scope.objectType(), "ObjectType");
      if (!Privileges.OBJECT_TYPES.contains(scope.objectType())) {
        throw DbException.invalid("the object entity in the request is nil or invalid");
      }
    }
    checkNameOrWildcard(scope.object(), typed ? "object name" : "collection name");
    if (!scope.database().isEmpty() && !scope.database().equals(GrantMeta.ANY)) {
      NameValidator.checkDatabase(scope.database());
    }
  }

  private static void checkNameOrWildcard(String name, String subject) {
    if (!name.equals(GrantMeta.ANY)) {
      NameValidator.checkIdentifier(name, subject);
    }
  }

  /// A grant without a database applies to the default database.
  private static GrantMeta withDefaultDatabase(GrantMeta grant) {
    GrantMeta.Scope scope = grant.scope();
    return scope.database().isEmpty()
        ? new GrantMeta(
            grant.role(),
            new GrantMeta.Scope(DatabaseMeta.DEFAULT_NAME, scope.objectType(), scope.object()),
            grant.privilege(),
            grant.grantor())
        : grant;
  }

  /// Resolves an alias, because grants are stored under the collection's own name. The grantor is
  /// `root` if authentication is disabled.
  private CompletableFuture<DdlRequest> resolveGrant(
      CallContext context, DdlRequest.OperatePrivilege request) {
    GrantMeta grant = withDefaultDatabase(request.grant());
    GrantMeta.Scope scope = grant.scope();
    boolean isGlobal = request.typed() && scope.objectType().equals(Privileges.GLOBAL);
    CompletableFuture<String> object =
        isGlobal
            ? CompletableFuture.completedFuture(GrantMeta.ANY)
            : scope.object().equals(GrantMeta.ANY) || scope.objectType().equals(Privileges.USER)
                ? CompletableFuture.completedFuture(scope.object())
                : deps.resolveAlias(context, scope.database(), scope.object());
    return object.thenApply(name ->
        new DdlRequest.OperatePrivilege(
            new GrantMeta(
                grant.role(),
                new GrantMeta.Scope(scope.database(), scope.objectType(), name),
                grant.privilege(),
                grant.grantor().isEmpty() ? UserMeta.ROOT : grant.grantor()),
            request.typed(),
            request.revoke()));
  }
}
