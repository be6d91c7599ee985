package io.elanus.role.proxy.node;

import io.elanus.base.error.DbException;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import java.util.Collection;
import java.util.concurrent.CompletableFuture;

/// Lists the grants of a role, optionally restricted to a database or an object.
record GrantLookup(ProxyDeps deps) {
  /// Returns the grants of `role` within `scope`. An empty database means the default one, and an
  /// empty object type means all objects. An alias is resolved, because grants use the collection's
  /// own name.
  CompletableFuture<Collection<GrantMeta>> find(
      CallContext context, String role, GrantMeta.Scope scope) {
    NameValidator.checkIdentifier(role, "role name");
    String database = scope.database().isEmpty() ? DatabaseMeta.DEFAULT_NAME : scope.database();
    boolean allObjects = scope.objectType().isEmpty();
    if (!allObjects) {
      NameValidator.checkIdentifier(scope.objectType(), "ObjectType");
      if (!Privileges.OBJECT_TYPES.contains(scope.objectType())) {
        throw DbException.invalid(
            "not found the object type[name: %s], supported the object types: %s"
                .formatted(scope.objectType(), Privileges.OBJECT_TYPES));
      }
    }
    CompletableFuture<String> object =
        !scope.objectType().equals(Privileges.COLLECTION) || scope.object().equals(GrantMeta.ANY)
            ? CompletableFuture.completedFuture(scope.object())
            : deps.resolveAlias(context, database, scope.object());
    return object.thenCombine(
        deps.services().catalog().access(context, new CatalogService.FindAccess()),
        (name, access) -> {
          access.requireRole(role);
          return access.grantsOf(role).stream()
              .filter(grant -> matchesDatabase(database, grant.scope().database()))
              .filter(grant ->
                  allObjects
                      || (grant.scope().objectType().equals(scope.objectType())
                          && grant.scope().object().equals(name)))
              .toList();
        });
  }

  private static boolean matchesDatabase(String requested, String database) {
    return requested.equals(GrantMeta.ANY)
        || database.equals(GrantMeta.ANY)
        || requested.equals(database);
  }
}
