package io.elanus.role.coord.ddl;

import io.elanus.role.coord.catalog.Catalog;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.MigrationLock;
import io.elanus.wire.service.DdlRequest;
import java.util.Optional;

/// Enforces the [MigrationLock] for DDL. Only the holder may change the rows of a locked
/// collection, and a migration may alter or drop only a collection whose lock it holds. It may drop
/// an alias of any locked collection, because its source may have moved the alias from there.
final class MigrationGuard {
  private MigrationGuard() {}

  /// Throws QUOTA_EXCEEDED if the lock excludes `request`. The caller holds the DDL's locks, so the
  /// holder cannot change before the request takes effect.
  static void check(Catalog catalog, DdlRequest request, String requestId) {
    Optional<CollectionMeta> written =
        switch (request) {
          case DdlRequest.TruncateCollection r -> find(catalog, r.database(), r.name());
          case DdlRequest.DropPartition r -> find(catalog, r.database(), r.collection());
          case DdlRequest.Import r -> find(catalog, r.database(), r.collection());
          default -> Optional.empty();
        };
    written.ifPresent(collection -> MigrationLock.checkWrite(collection, requestId));
    Optional<CollectionMeta> altered =
        switch (request) {
          case DdlRequest.AlterCollection r -> find(catalog, r.database(), r.name());
          case DdlRequest.DropCollection r -> find(catalog, r.database(), r.name());
          case DdlRequest.ReplaceCollection r -> find(catalog, r.database(), r.name());
          case DdlRequest.AlterField r -> find(catalog, r.database(), r.collection());
          case DdlRequest.AddField r -> find(catalog, r.database(), r.collection());
          case DdlRequest.DropIndex r -> find(catalog, r.database(), r.collection());
          case DdlRequest.Release r -> find(catalog, r.database(), r.collection());
          default -> Optional.empty();
        };
    altered.ifPresent(collection -> MigrationLock.checkNotOvertaken(collection, requestId));
    if (request instanceof DdlRequest.DropAlias r) {
      find(catalog, r.database(), r.alias())
          .ifPresent(collection -> MigrationLock.checkStillLocked(collection, requestId));
    }
  }

  /// A missing collection is left to the request's own validation.
  private static Optional<CollectionMeta> find(Catalog catalog, String database, String name) {
    DatabaseMeta found = catalog.database(database);
    return Optional.ofNullable(found == null ? null : catalog.resolve(found, name));
  }
}
