package io.elanus.role.proxy.cache;

import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.service.QueryCoordService;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// The shard leaders, loaded partitions and indexes of a loaded collection. The indexes supply the
/// metric of a search.
///
/// Thread-safe.
///
/// @param selectors by shard; empty if the collection has one replica
public record CollectionRoute(
    List<QueryCoordService.Shard> shards,
    Set<PartitionId> loadedPartitions,
    Set<PartitionId> loadingPartitions,
    Map<FieldId, IndexMeta> indexes,
    Map<VChannel, ReplicaSelector> selectors) {
  public CollectionRoute {
    shards = List.copyOf(shards);
    loadedPartitions = new TreeSet<>(loadedPartitions);
    indexes = new TreeMap<>(indexes);
  }

  /// Keeps the selectors of `previous` if no delegator has moved, so that a replica that is still
  /// missing stays avoided.
  CollectionRoute succeeding(CollectionRoute previous) {
    return shards.equals(previous.shards) && replicas() == previous.replicas()
        ? new CollectionRoute(
            shards, loadedPartitions, loadingPartitions, indexes, previous.selectors)
        : this;
  }

  private int replicas() {
    return selectors.values().stream().mapToInt(ReplicaSelector::size).findAny().orElse(1);
  }

  /// Returns the index of a field, or null if it has none.
  public @Nullable IndexMeta index(FieldId field) {
    return indexes.get(field);
  }
}
