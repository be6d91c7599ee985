package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.id.PartitionId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.service.DdlRequest.CreatePartition;
import io.elanus.wire.service.DdlRequest.DropPartition;

/// Creates and drops partitions.
///
/// [DdlRunner] validates each request under its locks by calling back into this class, and
/// broadcasts the resulting [DdlPlan].
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class PartitionDdl {
  private final Catalog catalog;
  private final CoordConfig config;

  PartitionDdl(Catalog catalog, CoordConfig config) {
    this.catalog = catalog;
    this.config = config;
  }

  /// Throws PARAMETER_INVALID if the collection has a partition key, which rules out `action`.
  static void checkNoPartitionKey(CollectionMeta meta, String action) {
    if (SchemaAssembler.hasPartitionKey(meta.schema())) {
      throw DbException.invalid("disable " + action + " if partition key mode is used");
    }
  }

  DdlPlan create(CreatePartition request) {
    CollectionMeta meta = catalog.requireCollection(request.database(), request.collection());
    checkNoPartitionKey(meta, "create partition");
    if (meta.partition(request.partition()) != null) {
      return DdlPlan.NO_OP;
    }
    int limit = config.limits().maxPartitions();
    if (meta.partitions().size() >= limit) {
      throw DbException.invalid(
          "partition number ("
              + meta.partitions().size()
              + ") exceeds max configuration ("
              + limit
              + "), collection: "
              + meta.name());
    }
    // Capacity counts shard-partition pairs, of which a new partition adds one per shard.
    CollectionDdl.checkCapacity(catalog, config, meta.owner().databaseId(), meta.shards());
    return DdlPlan.withNewId(id ->
        new Message.CreatePartition(
            meta.id(), new PartitionMeta(new PartitionId(id), request.partition(), HybridTs.ZERO)));
  }

  DdlPlan drop(DropPartition request) {
    if (request.partition().equals(PartitionMeta.DEFAULT_NAME)) {
      throw DbException.invalid("default partition cannot be deleted");
    }
    CollectionMeta meta = catalog.requireCollection(request.database(), request.collection());
    checkNoPartitionKey(meta, "drop partition");
    PartitionMeta partition = meta.partition(request.partition());
    if (partition == null) {
      return DdlPlan.NO_OP;
    }
    LoadMeta load = catalog.load(meta.id());
    if (load != null && load.partitions().contains(partition.id())) {
      throw DbException.invalid(
          "partition cannot be dropped, partition is loaded, please release it first");
    }
    return DdlPlan.change(new Message.DropPartition(meta.id(), partition.id()));
  }
}
