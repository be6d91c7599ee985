package io.elanus.wire.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadMeta;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// The shard delegators of a StreamingNode or a QueryNode. A delegator holds a shard's growing
/// segments and fans reads out to the QueryNodes that hold its sealed segments. Each read sees one
/// complete view of the shard (rules C-01, C-06, R-23).
///
/// A shard has one delegator per replica, each with its own query view and ServiceTime. Replicas
/// are numbered from 0 within their collection. A *follower* is a delegator that reads the WAL
/// through [TailService], and therefore outlasts the owner of its channel.
///
/// Thread-safe.
public interface DelegatorService {
  /// In place of a replica's number, selects all delegators of a shard.
  int ALL_REPLICAS = -1;

  /// Starts serving a shard, replaying its WAL from the checkpoint. Also stops the shard's
  /// delegators with older views whose replicas the load no longer has. Idempotent.
  ///
  /// @return completes once the delegator has caught up with the WAL
  CompletableFuture<Done> watch(CallContext context, WatchShard request);

  /// Stops serving a shard and frees its growing segments. Idempotent.
  CompletableFuture<Done> unwatch(CallContext context, UnwatchShard request);

  /// Switches to a newer view. The delegator first forwards its buffered deletes to the new
  /// segments, and then atomically replaces their growing copies.
  ///
  /// @return completes once no read uses an older view, so that replaced segments can be released
  CompletableFuture<Done> updateView(CallContext context, UpdateView request);

  /// Executes a read once the shard has reached its guarantee timestamp.
  ///
  /// @return the [ReadResponse] variant that corresponds to the request. Fails with the retriable
  ///   `CHANNEL_NOT_AVAILABLE` if the shard is not served here, with `DEADLINE_EXCEEDED` if the
  ///   guarantee is not reached in time, or with `PARAMETER_INVALID` for invalid search parameters
  ///   or a result above the output limit.
  CompletableFuture<ReadResponse> read(CallContext context, ReadRequest request);

  /// Returns the state of a shard. Fails with `CHANNEL_NOT_AVAILABLE` if it is not served here.
  CompletableFuture<ShardStatus> status(CallContext context, FindShardStatus request);

  /// Describes a shard of a closed collection, so that the node can open it while there is no
  /// coordinator (rule C-09). That holds until the next watch, unwatch or park of the shard, or
  /// until its channel moves. A standalone server ignores it.
  default CompletableFuture<Done> park(CallContext context, ParkShard request) {
    return CompletableFuture.completedFuture(Done.INSTANCE);
  }

  /// Like [#read] on the owner of the channel, for a shard that need not be loaded. It serves the
  /// reads of writes (rule W-16), and uses no index.
  default CompletableFuture<ReadResponse> readReleased(CallContext context, ReadReleased request) {
    return CompletableFuture.failedFuture(DbException.of(ErrorCode.OPERATION_UNSUPPORTED));
  }

  /// A `read` of the shard that has these `files`.
  record ReadReleased(ParkShard files, ReadRequest read) {}

  /// Lists the followers of this node.
  default CompletableFuture<Followers> followers(CallContext context, ListFollowers request) {
    return CompletableFuture.completedFuture(new Followers(List.of()));
  }

  /// Selects followers.
  ///
  /// @param collection null for all
  /// @param epoch the node rejects later watches of views below this version, which come from a
  ///   previous coordinator
  record ListFollowers(@Nullable CollectionId collection, long epoch) {}

  /// The `followers` of a node.
  record Followers(List<Follower> followers) {}

  /// The follower that serves the shard `vchannel` for `replica`.
  record Follower(VChannel vchannel, int replica) {}

  /// All that a StreamingNode needs to serve a shard by itself.
  ///
  /// @param version orders the request among the shard's views
  /// @param watch has a view of the version [#VIEW_VERSION], whose segments are on [#NODE]
  /// @param segments the segments of that view
  record ParkShard(long version, WatchShard watch, List<QueryNodeService.LoadSegment> segments) {
    public static final long VIEW_VERSION = Long.MAX_VALUE;

    /// Stands for the StreamingNode itself.
    public static final NodeId NODE = new NodeId(0);
  }

  /// The initial state of a delegator.
  ///
  /// @param recovery the shard's checkpoint and persisted data
  /// @param load the partitions and fields to serve
  /// @param indexes the collection's index definitions
  /// @param view the sealed segments, which must already be loaded
  /// @param replica the replica that the delegator belongs to
  /// @param clockReset the first timestamp after the last reset of the timestamps (rule T-08); zero
  ///   or null if there was none
  /// @param follows whether the delegator is a follower
  /// @param notBefore a delegator that was started with a lower view version may have missed views,
  ///   and is replaced
  record WatchShard(
      DataCoordService.ChannelRecovery recovery,
      LoadMeta load,
      List<IndexMeta> indexes,
      QueryView view,
      int replica,
      @Nullable HybridTs clockReset,
      boolean follows,
      long notBefore) {
    /// Describes a delegator on the owner of the channel.
    public WatchShard(
        DataCoordService.ChannelRecovery recovery,
        LoadMeta load,
        List<IndexMeta> indexes,
        QueryView view,
        int replica,
        @Nullable HybridTs clockReset) {
      this(
          recovery,
          load,
          indexes,
          view,
          replica,
          clockReset,
          /* follows= */ false,
          /* notBefore= */ 0);
    }

    public WatchShard asFollower(long since) {
      return new WatchShard(
          recovery, load, indexes, view, replica, clockReset, /* follows= */ true, since);
    }
  }

  /// Requests that `replica` no longer serve the shard `vchannel`. Delayed watches of views below
  /// `version` are rejected from then on.
  record UnwatchShard(VChannel vchannel, int replica, long version) {}

  /// The new state of a delegator.
  ///
  /// @param vchannel the shard
  /// @param load the partitions and fields to serve
  /// @param indexes the collection's index definitions
  /// @param view the sealed segments, which must already be loaded
  /// @param replica the replica that the delegator belongs to
  record UpdateView(
      VChannel vchannel, LoadMeta load, List<IndexMeta> indexes, QueryView view, int replica) {}

  /// A version of the distribution of a shard's sealed segments.
  ///
  /// @param version increases with every change
  /// @param segments the sealed segments, each once, and the nodes that hold them
  /// @param replaced compacted segments whose rows this view contains under other ids
  /// @param deltaTick every segment has loaded the deletes up to this tick from delta logs; later
  ///   deletes come from the WAL
  /// @param readableFrom the lowest valid read timestamp, because compaction removed the rows
  ///   deleted up to it
  record QueryView(
      long version,
      List<ViewSegment> segments,
      List<SegmentId> replaced,
      HybridTs deltaTick,
      HybridTs readableFrom) {}

  /// A sealed `segment` and a `node` on which it is loaded.
  ///
  /// @param partitionId the segment's partition, or 0 if it is not known
  record ViewSegment(SegmentId segment, NodeId node, long partitionId) {
    public ViewSegment(SegmentId segment, NodeId node) {
      this(segment, node, /* partitionId= */ 0);
    }
  }

  /// Requests the state of the shard `vchannel` in `replica`.
  record FindShardStatus(VChannel vchannel, int replica) {
    /// Selects the delegator with the highest ServiceTime.
    public FindShardStatus(VChannel vchannel) {
      this(vchannel, ALL_REPLICAS);
    }
  }

  /// The state of a served shard.
  ///
  /// @param vchannel the shard
  /// @param serviceTime the time tick up to which the WAL is applied (Milvus's tSafe)
  /// @param viewVersion the version of the current [QueryView]
  /// @param growing the growing segments that the delegator holds
  /// @param shortOfMemory requests that flushed segments replace their growing copies without
  ///   waiting for their indexes
  /// @param serving what the current view covers
  /// @param waiting the reads that wait for their guarantee timestamp; null if there are none
  /// @param idleMs the time since the last read or write, or since the shard was watched
  record ShardStatus(
      VChannel vchannel,
      HybridTs serviceTime,
      long viewVersion,
      List<GrowingStatus> growing,
      boolean shortOfMemory,
      Serving serving,
      @Nullable WaitingReads waiting,
      long idleMs) {}

  /// The `count` of reads that wait for ServiceTime, and the `highestGuarantee` among them.
  record WaitingReads(int count, HybridTs highestGuarantee) {}

  /// The partitions that a delegator serves, as those of `load`, and the QueryNodes that it reads.
  ///
  /// @param catchingUp whether it is still replaying the WAL, during which it answers no read
  record Serving(LoadMeta load, List<NodeId> nodes, boolean catchingUp) {}

  /// The number of `rows` and the `memoryBytes` of a growing `segment`.
  record GrowingStatus(SegmentId segment, long rows, long memoryBytes) {}
}
