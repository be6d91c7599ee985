package io.elanus.role.coord.ddl;

import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.catalog.CatalogErrors;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.AliasMeta;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.service.DdlRequest.AlterAlias;
import io.elanus.wire.service.DdlRequest.CreateAlias;
import io.elanus.wire.service.DdlRequest.DropAlias;

/// Creates, alters and drops aliases. Each operation locks the database exclusively, so a name
/// cannot concurrently become both a collection and an alias.
///
/// [DdlRunner] validates each request under its locks by calling back into this class, and
/// broadcasts the resulting [DdlPlan].
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class AliasDdl {
  private final Catalog catalog;

  AliasDdl(Catalog catalog) {
    this.catalog = catalog;
  }

  DdlPlan create(CreateAlias request) {
    DatabaseMeta database = catalog.requireDatabase(request.database());
    checkNoCollectionNamed(database, request.alias());
    CollectionMeta target = catalog.requireCollection(request.database(), request.collection());
    AliasMeta existing = catalog.alias(database, request.alias());
    if (existing == null) {
      return planAlias(database, request.alias(), target);
    }
    if (existing.collectionId().equals(target.id())) {
      return DdlPlan.NO_OP;
    }
    CollectionMeta other = catalog.collection(existing.collectionId());
    throw CatalogErrors.aliasAlreadyExists(
        database.name(), request.alias(), other == null ? "" : other.name());
  }

  private void checkNoCollectionNamed(DatabaseMeta database, String alias) {
    if (catalog.collectionByName(database, alias) != null) {
      throw CatalogErrors.aliasConflict(database.name(), alias);
    }
  }

  /// Plans to point the alias at `target`. Creating and altering share one message type; the zero
  /// creation time is filled in when it is applied.
  private DdlPlan planAlias(DatabaseMeta database, String alias, CollectionMeta target) {
    AliasMeta meta = new AliasMeta(database.id(), alias, target.id(), HybridTs.ZERO);
    return DdlPlan.change(new Message.AlterAlias(meta));
  }

  DdlPlan alter(AlterAlias request) {
    DatabaseMeta database = catalog.requireDatabase(request.database());
    checkNoCollectionNamed(database, request.alias());
    CollectionMeta target = catalog.requireCollection(request.database(), request.collection());
    AliasMeta existing = catalog.alias(database, request.alias());
    if (existing == null) {
      throw CatalogErrors.aliasNotFound(database.name(), request.alias());
    }
    return existing.collectionId().equals(target.id())
        ? DdlPlan.NO_OP
        : planAlias(database, request.alias(), target);
  }

  DdlPlan drop(DropAlias request) {
    DatabaseMeta database = catalog.database(request.database());
    if (database == null || catalog.alias(database, request.alias()) == null) {
      return DdlPlan.NO_OP;
    }
    return DdlPlan.change(new Message.DropAlias(database.id(), request.alias()));
  }
}
