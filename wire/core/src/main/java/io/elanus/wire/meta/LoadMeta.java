package io.elanus.wire.meta;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.time.HybridTs;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// That a collection is to be loaded, and how. `partitions` lists what to load; `wholeCollection`
/// says that partitions made later are loaded too. Empty `fields` means all. `groups` has the
/// resource group of each replica, ordered by name; null when all are in the default one.
///
/// Immutable.
public record LoadMeta(
    CollectionId collectionId,
    boolean wholeCollection,
    List<PartitionId> partitions,
    List<FieldId> fields,
    int replicas,
    @Nullable List<String> groups,
    HybridTs createdTs) {
  public LoadMeta {
    partitions = List.copyOf(partitions);
    fields = List.copyOf(fields);
    boolean allDefault =
        groups == null || groups.stream().allMatch(ResourceGroupMeta.DEFAULT.name()::equals);
    groups = allDefault ? null : List.copyOf(groups);
  }

  /// All replicas in the default resource group.
  public LoadMeta(
      CollectionId collectionId,
      boolean wholeCollection,
      List<PartitionId> partitions,
      List<FieldId> fields,
      int replicas,
      HybridTs createdTs) {
    this(collectionId, wholeCollection, partitions, fields, replicas, null, createdTs);
  }

  /// The resource group of each replica.
  public List<String> replicaGroups() {
    return groups == null
        ? Collections.nCopies(replicas, ResourceGroupMeta.DEFAULT.name())
        : groups;
  }

  public LoadMeta withPartitions(boolean whole, List<PartitionId> newPartitions) {
    return new LoadMeta(collectionId, whole, newPartitions, fields, replicas, groups, createdTs);
  }

  public LoadMeta withGroups(List<String> newGroups) {
    return new LoadMeta(
        collectionId, wholeCollection, partitions, fields, newGroups.size(), newGroups, createdTs);
  }

  public LoadMeta withCreatedTs(HybridTs newCreatedTs) {
    return new LoadMeta(
        collectionId, wholeCollection, partitions, fields, replicas, groups, newCreatedTs);
  }
}
