package io.elanus.wire.meta;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.time.HybridTs;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The desired load configuration of a collection.
///
/// @param collectionId the collection to load
/// @param wholeCollection whether partitions that are created later are loaded too
/// @param partitions the partitions to load
/// @param fields the fields to load; empty for all
/// @param replicas the number of copies of each sealed segment
/// @param groups the resource group of each replica, sorted by name; null if all use the default
///   group
/// @param createdTs the time tick of the load broadcast
/// @param releasedTs the time tick at which this cluster last released a partition of the load, or
///   dropped one before it, if ever; ignored in a broadcast
public record LoadMeta(
    CollectionId collectionId,
    boolean wholeCollection,
    List<PartitionId> partitions,
    List<FieldId> fields,
    int replicas,
    @Nullable List<String> groups,
    HybridTs createdTs,
    @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable HybridTs releasedTs) {
  /// A sanity limit above any realistic node count.
  public static final int MAX_REPLICAS = 1024;

  public LoadMeta {
    partitions = List.copyOf(partitions);
    fields = List.copyOf(fields);
    boolean allDefault =
        groups == null || groups.stream().allMatch(ResourceGroupMeta.DEFAULT.name()::equals);
    groups = allDefault ? null : List.copyOf(groups);
  }

  /// Creates a configuration with all replicas in the default resource group.
  public LoadMeta(
      CollectionId collectionId,
      boolean wholeCollection,
      List<PartitionId> partitions,
      List<FieldId> fields,
      int replicas,
      HybridTs createdTs) {
    this(
        collectionId,
        wholeCollection,
        partitions,
        fields,
        replicas,
        /* groups= */ null,
        createdTs,
        /* releasedTs= */ null);
  }

  /// Returns the resource group of each replica, never null.
  public List<String> replicaGroups() {
    return groups == null
        ? Collections.nCopies(replicas, ResourceGroupMeta.DEFAULT.name())
        : groups;
  }

  /// Returns the later of `tick` and `releasedTs`.
  public HybridTs orLastRelease(HybridTs tick) {
    return releasedTs == null ? tick : HybridTs.max(tick, releasedTs);
  }

  public LoadMeta withPartitions(boolean whole, List<PartitionId> newPartitions) {
    return new LoadMeta(
        collectionId, whole, newPartitions, fields, replicas, groups, createdTs, releasedTs);
  }

  /// Returns a copy with one replica per entry of `newGroups`.
  public LoadMeta withGroups(List<String> newGroups) {
    return new LoadMeta(
        collectionId,
        wholeCollection,
        partitions,
        fields,
        newGroups.size(),
        newGroups,
        createdTs,
        releasedTs);
  }

  public LoadMeta withCreatedTs(HybridTs newCreatedTs) {
    return new LoadMeta(
        collectionId,
        wholeCollection,
        partitions,
        fields,
        replicas,
        groups,
        newCreatedTs,
        releasedTs);
  }

  public LoadMeta withReleasedTs(@Nullable HybridTs newReleasedTs) {
    return new LoadMeta(
        collectionId,
        wholeCollection,
        partitions,
        fields,
        replicas,
        groups,
        createdTs,
        newReleasedTs);
  }
}
