package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.catalog.CatalogErrors;
import io.elanus.role.coord.catalog.ReplicaProperties;
import io.elanus.role.coord.resourcegroup.ResourceGroupManager;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.service.DdlRequest.Load;
import io.elanus.wire.service.DdlRequest.Release;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Validates load and release requests and records the load configuration. QueryCoord loads the
/// segments asynchronously.
///
/// [DdlRunner] validates each request under its locks by calling back into this class, and
/// broadcasts the resulting [DdlPlan].
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class LoadDdl {
  private final Catalog catalog;
  private final ResourceGroupManager groups;

  LoadDdl(Catalog catalog, ResourceGroupManager groups) {
    this.catalog = catalog;
    this.groups = groups;
  }

  DdlPlan load(Load request) {
    CollectionMeta meta = catalog.requireCollection(request.database(), request.collection());
    boolean wholeCollection = request.partitions().isEmpty();
    if (!wholeCollection) {
      PartitionDdl.checkNoPartitionKey(meta, "load partitions");
    }
    List<FieldId> fields = fieldsOf(meta, request.fields());
    checkIndexes(meta, fields);
    List<PartitionId> requested = partitionsOf(meta, request.partitions());
    LoadMeta current = catalog.load(meta.id());
    List<String> replicaGroups = groupsOf(request, meta, current);
    if (!wholeCollection && current != null && replicaGroups.size() != current.replicas()) {
      throw DbException.invalid("can't change the replica number for loaded partitions");
    }
    Set<PartitionId> toLoad = new TreeSet<>(requested);
    if (!wholeCollection && current != null) {
      toLoad.addAll(current.partitions());
    }
    LoadMeta after =
        new LoadMeta(
            meta.id(),
            wholeCollection || (current != null && current.wholeCollection()),
            wholeCollection
                ? meta.partitions().stream().map(PartitionMeta::id).toList()
                : List.copyOf(toLoad),
            fields,
            replicaGroups.size(),
            replicaGroups,
            current == null ? HybridTs.ZERO : current.createdTs(),
            current == null ? null : current.releasedTs());
    return after.equals(current)
        ? DdlPlan.NO_OP
        : DdlPlan.change(new Message.AlterLoadConfig(after));
  }

  private static List<PartitionId> partitionsOf(CollectionMeta meta, List<String> names) {
    List<PartitionId> ids = new ArrayList<>();
    for (String name : new LinkedHashSet<>(names)) {
      PartitionMeta partition = meta.partition(name);
      if (partition == null) {
        throw CatalogErrors.partitionNotFound(name);
      }
      ids.add(partition.id());
    }
    return ids;
  }

  /// Resolves the fields to load; empty means all. An explicit list must include all key fields and
  /// a vector field.
  private static List<FieldId> fieldsOf(CollectionMeta meta, List<String> names) {
    if (names.isEmpty()) {
      return List.of();
    }
    Set<FieldId> ids = new TreeSet<>();
    boolean hasVector = false;
    for (String name : names) {
      FieldSchema field = meta.schema().field(name);
      if (field == null) {
        throw DbException.invalid("field " + name + " not exist");
      }
      ids.add(field.id());
      hasVector |= field.type().isVector();
    }
    String errorPrefix =
        "load field list " + CatalogErrors.formatList(names) + " does not contain ";
    for (FieldSchema field : meta.schema().fields()) {
      String role = SchemaAssembler.keyRoleOf(field);
      if (role != null && !ids.contains(field.id())) {
        throw DbException.invalid(errorPrefix + role + " field " + field.name());
      }
    }
    if (!hasVector) {
      throw DbException.invalid(errorPrefix + "vector field");
    }
    return List.copyOf(ids);
  }

  private void checkIndexes(CollectionMeta meta, List<FieldId> fields) {
    List<IndexMeta> indexes = catalog.indexes(meta.id());
    if (indexes.isEmpty()) {
      throw CatalogErrors.noIndexOn(meta.name());
    }
    List<String> unindexed = new ArrayList<>();
    for (FieldSchema field : meta.schema().vectorFields()) {
      boolean isRequested = fields.isEmpty() || fields.contains(field.id());
      if (isRequested && indexes.stream().noneMatch(index -> index.fieldId().equals(field.id()))) {
        unindexed.add(field.name());
      }
    }
    if (!unindexed.isEmpty()) {
      throw DbException.invalid(
          "there is no vector index on field: "
              + CatalogErrors.formatList(unindexed)
              + ", please create index firstly");
    }
  }

  /// Returns the resource group of each replica. In order of precedence, it uses the request, the
  /// current load, the collection's properties, the database's properties, or one replica in the
  /// default group.
  private List<String> groupsOf(Load request, CollectionMeta meta, @Nullable LoadMeta current) {
    int replicas = request.replicas();
    List<String> requested = request.groups();
    if (replicas <= 0 && requested.isEmpty()) {
      if (current != null) {
        return current.replicaGroups();
      }
      ReplicaProperties properties =
          ReplicaProperties.of(meta, catalog.database(meta.owner().databaseName()));
      replicas = properties.replicas();
      requested = properties.groups();
    }
    try {
      return groups.placeReplicas(
          Math.max(1, replicas), requested, current == null ? List.of() : current.replicaGroups());
    } catch (DbException e) {
      throw request.partitions().isEmpty()
          ? e.inContext("call query coordinator LoadCollection")
          : e;
    }
  }

  /// Rejects altered replica properties that a load request with the same values would fail on.
  void checkReplicaChanges(List<ReplicaProperties.Change> changes) {
    for (ReplicaProperties.Change change : changes) {
      groups.placeReplicas(change.replicas(), change.groups(), change.load().replicaGroups());
    }
  }

  DdlPlan release(Release request) {
    CollectionMeta meta = catalog.requireCollection(request.database(), request.collection());
    boolean wholeCollection = request.partitions().isEmpty();
    if (!wholeCollection) {
      PartitionDdl.checkNoPartitionKey(meta, "release partitions");
    }
    List<PartitionId> requested = partitionsOf(meta, request.partitions());
    LoadMeta current = catalog.load(meta.id());
    if (current == null) {
      return DdlPlan.NO_OP;
    }
    Set<PartitionId> remaining = new TreeSet<>(current.partitions());
    boolean anyReleased = remaining.removeAll(Set.copyOf(requested));
    if (!wholeCollection && !anyReleased) {
      return DdlPlan.NO_OP;
    }
    if (wholeCollection || remaining.isEmpty()) {
      return DdlPlan.change(new Message.DropLoadConfig(meta.id()));
    }
    LoadMeta after = current.withPartitions(/* whole= */ false, List.copyOf(remaining));
    return DdlPlan.change(new Message.AlterLoadConfig(after));
  }
}
