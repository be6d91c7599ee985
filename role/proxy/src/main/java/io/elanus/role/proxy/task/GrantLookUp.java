package io.elanus.role.proxy.task;

import io.elanus.base.error.DbException;
import io.elanus.role.proxy.check.Names;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import java.util.Collection;
import java.util.concurrent.CompletableFuture;

/// Finds grants of a role.
///
/// Thread-safe: stateless.
record GrantLookUp(ProxyDeps parts) {
  CompletableFuture<Collection<GrantMeta>> of(
      CallContext context, String role, GrantMeta.Scope on) {
    Names.access(role, "role name");
    String database = on.database().isEmpty() ? DatabaseMeta.DEFAULT_NAME : on.database();
    boolean isAll = on.objectType().isEmpty();
    if (!isAll) {
      Names.access(on.objectType(), "ObjectType");
      if (!Privileges.OBJECT_TYPES.contains(on.objectType())) {
        throw DbException.invalid(
            "not found the object type[name: %s], supported the object types: %s"
                .formatted(on.objectType(), Privileges.OBJECT_TYPES));
      }
    }
    CompletableFuture<String> object =
        !on.objectType().equals(Privileges.COLLECTION) || on.object().equals(GrantMeta.ANY)
            ? CompletableFuture.completedFuture(on.object())
            : parts.realName(context, database, on.object());
    return object.thenCombine(
        parts.services().catalog().access(context, new CatalogService.FindAccess()),
        (name, access) -> {
          access.requireRole(role);
          return access.grantsOf(role).stream()
              .filter(grant -> isIn(database, grant.scope().database()))
              .filter(grant ->
                  isAll
                      || (grant.scope().objectType().equals(on.objectType())
                          && grant.scope().object().equals(name)))
              .toList();
        });
  }

  private static boolean isIn(String asked, String database) {
    return asked.equals(GrantMeta.ANY) || database.equals(GrantMeta.ANY) || asked.equals(database);
  }
}
