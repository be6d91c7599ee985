package io.elanus.wire.service;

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
  /// loaded, with `COLLECTION_NOT_FULLY_LOADED` while loading is in progress, or with
  /// `CHANNEL_NOT_AVAILABLE` while a shard is changing its leader. A collection that was closed
  /// because it was idle is reopened first, unless the request is only for its placement.
  CompletableFuture<ShardList> shards(CallContext context, FindShards request);

  /// Returns a client's read of [#shards], with the placement of the replicas.
  static MetadataRead<ShardList> listShards(String database, String collection) {
    return new MetadataRead.OfCollection<>(
        database,
        collection,
        (services, context, id) ->
            services.query().shards(context, new FindShards(id, /* withPlacement= */ true)));
  }

  /// Lists a collection's loaded segments and their nodes. Fails with `COLLECTION_NOT_LOADED` if it
  /// is not loaded.
  CompletableFuture<LoadedSegmentList> loadedSegments(
      CallContext context, ListLoadedSegments request);

  /// Returns a client's read of [#loadedSegments].
  static MetadataRead<LoadedSegmentList> listLoadedSegments(String database, String collection) {
    return new MetadataRead.OfCollection<>(
        database,
        collection,
        (services, context, id) ->
            services.query().loadedSegments(context, new ListLoadedSegments(id)));
  }

  /// Moves segments to other nodes of their replica, and suspends the replica's automatic balancing
  /// for ten minutes or until its nodes change.
  ///
  /// @return completes once the segments are read from their new nodes. Fails with
  ///   `COLLECTION_NOT_FULLY_LOADED`, `NODE_NOT_FOUND` or `SEGMENT_NOT_FOUND` before anything
  ///   moves.
  CompletableFuture<Done> balance(CallContext context, BalanceSegments request);

  /// Lists the shards of loaded collections that no replica can serve. Collections that have not
  /// finished their first load are left out. The cost does not depend on the healthy collections.
  CompletableFuture<UnservedShards> unservedShards(CallContext context, FindUnservedShards request);

  /// Describes the current files of all partitions of a shard for [DelegatorService#readReleased].
  /// Fails with a retriable error while they are incomplete or its channel has no owner.
  CompletableFuture<StoredShard> describeShard(CallContext context, FindShard request);

  /// Selects the shard `vchannel`.
  record FindShard(VChannel vchannel) {}

  /// The `files` of a shard, and the `owner` of its channel.
  record StoredShard(NodeId owner, DelegatorService.ParkShard files) {}

  /// Requests that segments leave a node.
  ///
  /// @param collectionId the segments' collection
  /// @param source the node that holds them
  /// @param targets the nodes to choose from; empty for all others of the replica
  /// @param segments empty for all of the collection's segments on `source`
  record BalanceSegments(
      CollectionId collectionId, NodeId source, List<NodeId> targets, List<SegmentId> segments) {}

  /// Requests at most `limit` of the shards that cannot be read.
  record FindUnservedShards(int limit) {}

  /// The shard `vchannel` of `collectionId`, and the `reason` why it cannot be read.
  record UnservedShard(CollectionId collectionId, VChannel vchannel, String reason) {}

  /// The first `shards` that cannot be read, in collection order, and their `total` number.
  ///
  /// @param underReplicated the number of further shards, of which only some replicas can be read
  record UnservedShards(List<UnservedShard> shards, int total, int underReplicated) {}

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
  /// @param closed whether the collection is loaded but idle, so that a read would reopen it
  /// @param lacksImport whether an import job may have committed rows that are not served yet
  record LoadStatus(
      LoadState state,
      int progress,
      List<PartitionId> loadedPartitions,
      @Nullable String memoryError,
      boolean closed,
      boolean lacksImport) {
    public LoadStatus(
        LoadState state,
        int progress,
        List<PartitionId> loadedPartitions,
        @Nullable String memoryError,
        boolean closed) {
      this(state, progress, loadedPartitions, memoryError, closed, /* lacksImport= */ false);
    }

    public LoadStatus lackingImport() {
      return new LoadStatus(
          state, progress, loadedPartitions, memoryError, closed, /* lacksImport= */ true);
    }

    public LoadStatus(LoadState state, int progress, List<PartitionId> loadedPartitions) {
      this(state, progress, loadedPartitions, /* memoryError= */ null, /* closed= */ false);
    }
  }

  /// Requests the routing table of a collection.
  ///
  /// @param collectionId the collection
  /// @param withPlacement whether to list the nodes and shards of each [Replica]. Such a request is
  ///   not followed by a read, so it leaves a closed collection closed.
  record FindShards(CollectionId collectionId, boolean withPlacement) {
    /// Requests only what routing needs.
    public FindShards(CollectionId collectionId) {
      this(collectionId, /* withPlacement= */ false);
    }
  }

  /// The nodes that run the delegators of the shard `vchannel`.
  ///
  /// @param leaders by replica; may be empty if all are on `leader`
  record Shard(VChannel vchannel, NodeId leader, List<NodeId> leaders) {
    public Shard {
      leaders = List.copyOf(leaders);
    }

    public Shard(VChannel vchannel, NodeId leader) {
      this(vchannel, leader, List.of());
    }

    public NodeId leaderOf(int replica) {
      return replica < leaders.size() ? leaders.get(replica) : leader;
    }
  }

  /// The routing table of a loaded collection.
  ///
  /// @param shards one entry per shard
  /// @param loadedPartitions the partitions that can be read
  /// @param replicas all replicas in the order of their numbers, including those that cannot serve
  ///   at present
  /// @param loadingPartitions the partitions that cannot be read yet
  record ShardList(
      List<Shard> shards,
      List<PartitionId> loadedPartitions,
      List<Replica> replicas,
      List<PartitionId> loadingPartitions) {}

  /// A complete copy of a collection, with its own delegators and QueryNodes.
  ///
  /// @param resourceGroup the hosting group
  /// @param nodes the nodes assigned to the replica, which no other replica of the collection has
  /// @param shards the shards that it can serve
  record Replica(String resourceGroup, List<NodeId> nodes, List<ReplicaShard> shards) {

    /// Describes a replica that serves no shard.
    public Replica(String resourceGroup, List<NodeId> nodes) {
      this(resourceGroup, nodes, List.of());
    }
  }

  /// A `shard` of one replica, and the `nodes` from which it reads sealed segments.
  record ReplicaShard(Shard shard, List<NodeId> nodes) {}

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
