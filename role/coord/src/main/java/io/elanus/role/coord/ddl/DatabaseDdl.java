package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.catalog.ReplicaProperties;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.service.DdlRequest.AlterDatabase;
import io.elanus.wire.service.DdlRequest.CreateDatabase;
import io.elanus.wire.service.DdlRequest.DropDatabase;
import java.util.Map;
import java.util.TreeMap;

/// Creates, alters and drops databases.
///
/// [DdlRunner] validates each request under its locks by calling back into this class, and
/// broadcasts the resulting [DdlPlan].
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class DatabaseDdl {
  private final Catalog catalog;
  private final LoadDdl loads;
  private final CoordConfig config;

  /// In-flight creations, which count against the database limit.
  private int reservedDatabases;

  DatabaseDdl(Catalog catalog, LoadDdl loads, CoordConfig config) {
    this.catalog = catalog;
    this.loads = loads;
    this.config = config;
  }

  DdlPlan create(CreateDatabase request) {
    if (catalog.database(request.name()) != null) {
      throw DbException.invalid("database already exist: " + request.name());
    }
    int limit = config.limits().maxDatabases();
    if (catalog.databases().size() + reservedDatabases >= limit) {
      throw DbException.withFields(ErrorCode.DATABASE_NUM_LIMIT, "limit", limit);
    }
    PropertyKeys.checkTimezone(request.properties());
    reservedDatabases++;
    return new DdlPlan.Change(
        /* idCount= */ 1,
        id ->
            new Message.CreateDatabase(
                new DatabaseMeta(
                    new DatabaseId(id), request.name(), request.properties(), HybridTs.ZERO)),
        () -> reservedDatabases--);
  }

  DdlPlan alter(AlterDatabase request) {
    if (request.set().isEmpty() && request.deleteKeys().isEmpty()) {
      throw DbException.invalid(
          "alter database with empty properties and delete keys, expected to set either"
              + " properties or delete keys");
    }
    if (!request.set().isEmpty() && !request.deleteKeys().isEmpty()) {
      throw DbException.invalid(
          "alter database cannot modify properties and delete keys at the same time");
    }
    PropertyKeys.checkTimezone(request.set());
    DatabaseMeta before = catalog.requireDatabase(request.name());
    Map<String, String> properties = new TreeMap<>(before.properties());
    properties.putAll(request.set());
    request.deleteKeys().forEach(properties::remove);
    if (properties.equals(before.properties())) {
      return DdlPlan.NO_OP;
    }
    DatabaseMeta after =
        new DatabaseMeta(before.id(), before.name(), properties, before.createdTs());
    loads.checkReplicaChanges(ReplicaProperties.changes(catalog, after));
    return DdlPlan.change(new Message.AlterDatabase(after));
  }

  DdlPlan drop(DropDatabase request) {
    String name = request.name();
    if (name.equals(DatabaseMeta.DEFAULT_NAME)) {
      throw DbException.invalid("can not drop default database");
    }
    DatabaseMeta database = catalog.database(name);
    if (database == null) {
      return DdlPlan.NO_OP;
    }
    if (!catalog.isEmpty(database)) {
      throw DbException.invalid(
          "database:" + name + " not empty, must drop all collections before drop database");
    }
    return DdlPlan.change(new Message.DropDatabase(database.id(), name));
  }
}
