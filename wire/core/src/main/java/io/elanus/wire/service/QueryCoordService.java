package io.elanus.wire.service;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Load state and read routing, served by the active coordinator.
///
/// Thread-safe.
public interface QueryCoordService {
  /// Returns the load state of a collection or of some partitions. Not being loaded is not an
  /// error.
  CompletableFuture<LoadStatus> loadStatus(CallContext context, FindLoad request);

  /// Returns the leader of each shard. Fails with `COLLECTION_NOT_LOADED` if the collection is not
  /// loaded, or with `COLLECTION_NOT_FULLY_LOADED` while loading is in progress.
  CompletableFuture<ShardList> shards(CallContext context, FindShards request);

  /// Lists a collection's loaded segments and their nodes. Fails with `COLLECTION_NOT_LOADED` if it
  /// is not loaded.
  CompletableFuture<LoadedSegmentList> loadedSegments(
      CallContext context, ListLoadedSegments request);

  /// Requests the load state of `partitions`, or of all of `collectionId` if the list is empty.
  record FindLoad(CollectionId collectionId, List<PartitionId> partitions) {}

  /// The load state of a collection or a set of partitions.
  enum LoadState {
    NOT_LOADED,
    LOADING,
    LOADED
  }

  /// The progress of a load.
  ///
  /// @param state the combined state of the requested partitions
  /// @param progress a percentage from 0 to 100
  /// @param loadedPartitions the partitions in the load configuration
  /// @param memoryError the error of a node that lacks the memory to load a segment, or null. The
  ///   coordinator keeps retrying.
  record LoadStatus(
      LoadState state,
      int progress,
      List<PartitionId> loadedPartitions,
      @JsonProperty("refusal") @Nullable String memoryError) {
    public LoadStatus(LoadState state, int progress, List<PartitionId> loadedPartitions) {
      this(state, progress, loadedPartitions, null);
    }
  }

  /// Requests the routing table of the collection `collectionId`.
  record FindShards(CollectionId collectionId) {}

  /// The shard `vchannel` and its `leader`, the node that runs its delegator.
  record Shard(VChannel vchannel, NodeId leader) {}

  /// The routing table of a loaded collection.
  ///
  /// @param shards one entry per shard
  /// @param loadedPartitions the partitions that can be read
  /// @param replicas the placement of the sealed segments
  record ShardList(
      List<Shard> shards, List<PartitionId> loadedPartitions, List<Replica> replicas) {}

  /// A complete copy of a collection's sealed segments.
  ///
  /// @param resourceGroup the hosting group; replicas in the same group share its nodes
  /// @param nodes the group's nodes that hold some of the segments
  record Replica(String resourceGroup, List<NodeId> nodes) {}

  /// Requests the loaded segments of the collection `collectionId`.
  record ListLoadedSegments(CollectionId collectionId) {}

  /// A segment that is loaded on a node.
  ///
  /// @param id the segment
  /// @param partitionId its partition
  /// @param rows its row count, including deleted rows
  /// @param memoryBytes its size as the node reported it
  /// @param node the node that holds it
  record LoadedSegment(
      SegmentId id, PartitionId partitionId, long rows, long memoryBytes, NodeId node) {}

  /// The loaded `segments` of a collection.
  record LoadedSegmentList(List<LoadedSegment> segments) {}
}
