package io.elanus.wire.service;

import io.elanus.base.id.PChannel;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.service.DataNodeService.RowChecksum;
import io.elanus.wire.service.StreamingService.LogBatch;
import io.elanus.wire.service.StreamingService.LogState;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The response to a [ReplicationRequest].
///
/// Immutable.
public sealed interface ReplicationResponse {
  /// The response of a request that returns nothing.
  ///
  /// @param shortOfSpace set in the response to a heartbeat while the secondary's disk is almost
  ///   full
  record Accepted(boolean shortOfSpace) implements ReplicationResponse {
    public static final Accepted INSTANCE = new Accepted(/* shortOfSpace= */ false);
  }

  /// The `first` of the requested number of consecutive ids.
  record AllocatedIds(long first) implements ReplicationResponse {}

  /// The `keys` of the objects of a file; empty if it is missing.
  record BackupObjects(List<String> keys) implements ReplicationResponse {}

  /// Some `data` of an object, and whether it is the `last`.
  record BackupPart(byte[] data, boolean last) implements ReplicationResponse {}

  /// The cluster that receives a restore.
  ///
  /// @param copyId identifies the restore; the ids that follow it are reserved for its files
  /// @param pchannels its PChannels in index order
  /// @param queryNodes the number of its QueryNodes
  record RestoreTarget(long copyId, List<PChannel> pchannels, int queryNodes)
      implements ReplicationResponse {}

  /// Whether an uploaded file is complete and `intact`.
  record Uploaded(boolean intact) implements ReplicationResponse {}

  /// A `batch` of a log.
  record Dumped(LogBatch batch) implements ReplicationResponse {}

  /// The facts about a cluster from which a primary decides whether it can replicate to it.
  ///
  /// @param id the cluster's id
  /// @param state its part in the topology, without tokens and outgoing links
  /// @param channels its PChannels in index order
  /// @param contents its data
  /// @param requiresLogin whether it has authorization enabled
  /// @param version its [io.elanus.wire.meta.ClusterVersion]
  record ClusterState(
      String id,
      ReplicationState state,
      List<ChannelLog> channels,
      Contents contents,
      boolean requiresLogin,
      int version)
      implements ReplicationResponse {

    public List<PChannel> pchannels() {
      return channels.stream().map(ChannelLog::pchannel).toList();
    }

    /// Returns a copy that reports authorization as enabled.
    public ClusterState withLogin() {
      return new ClusterState(id, state, channels, contents, /* requiresLogin= */ true, version);
    }
  }

  /// The state of the `log` of `pchannel`.
  record ChannelLog(PChannel pchannel, LogState log) {}

  /// A summary of a cluster's data.
  ///
  /// @param databases the number of databases other than the default one
  /// @param collections the number of collections
  /// @param names the qualified names of the first few collections
  /// @param retained the number of dropped collections that can still be restored
  record Contents(int databases, int collections, List<String> names, int retained) {
    public boolean isEmpty() {
      return databases == 0 && collections == 0;
    }

    @Override
    public String toString() {
      String more = collections > names.size() ? ", ..." : "";
      return collections
          + (collections == 1 ? " collection" : " collections")
          + (names.isEmpty() ? "" : " (" + String.join(", ", names) + more + ")")
          + (databases == 0 ? "" : " and " + databases + " additional database(s)");
    }
  }

  /// The replication status of a cluster.
  ///
  /// @param id the cluster's id
  /// @param state its part in the topology, without tokens
  /// @param silenceMs on a secondary, the time since its primary's last request, or since the
  ///   coordinator started
  /// @param links its outgoing links
  record ReplicationStatus(
      String id, ReplicationState state, long silenceMs, List<LinkStatus> links)
      implements ReplicationResponse {}

  /// The state of an outgoing link.
  enum LinkState {
    /// The target is receiving the initial copy.
    COPYING,
    /// The target is receiving the log.
    STREAMING,
    /// The link has failed and is being retried.
    STALLED,
    /// The target cannot continue from the log and needs a new copy.
    NEEDS_RESYNC,
    /// The link has left the topology and is delivering its last messages.
    DRAINING
  }

  /// The status of an outgoing link.
  ///
  /// @param target the receiving cluster
  /// @param state its state
  /// @param detail the reason for the state; empty if the link is healthy
  /// @param copiedBytes the progress of the initial copy
  /// @param totalBytes the size of the initial copy
  /// @param channels the lag of each PChannel; empty until the initial copy has started
  record LinkStatus(
      String target,
      LinkState state,
      String detail,
      long copiedBytes,
      long totalBytes,
      List<ChannelLag> channels) {
    public long lagMs() {
      return channels.stream().mapToLong(ChannelLag::lagMs).max().orElse(0);
    }

    public long lagBytes() {
      return channels.stream().mapToLong(ChannelLag::lagBytes).sum();
    }
  }

  /// The age `lagMs` of the oldest message of `pchannel` that the target has not confirmed, and the
  /// size `lagBytes` of all of them.
  record ChannelLag(PChannel pchannel, long lagMs, long lagBytes) {}

  /// The digests of a cluster at a sync point, keyed by names such as `collection default.docs`.
  ///
  /// @param catalog the SHA-256 of each catalog object
  /// @param rows the rows of each collection
  record Checksums(Map<String, String> catalog, Map<String, RowChecksum> rows)
      implements ReplicationResponse {}

  /// The result of comparing a primary with a secondary.
  ///
  /// @param objects the number of the primary's catalog objects
  /// @param collections the number of its collections
  /// @param rows the number of its rows
  /// @param differences describes the first differences; empty if the clusters agree
  /// @param differenceCount the number of all differences
  /// @param inconclusive the collections whose rows differ, but expire by each cluster's own clock
  record Verification(
      int objects,
      int collections,
      long rows,
      List<String> differences,
      int differenceCount,
      List<String> inconclusive)
      implements ReplicationResponse {}

  /// The writes of a former primary that its promoted secondary never received.
  ///
  /// @param changes one description per collection and kind of change
  /// @param complete false if a part of the log is no longer available, so that there may be more
  record Unreplicated(List<String> changes, boolean complete) implements ReplicationResponse {}

  /// The effect of a resync.
  ///
  /// @param discarded the target's data, all of which is replaced
  /// @param warning why the target probably has the newer data, or null
  /// @param unreplicated the writes that exist only on the target; null unless this cluster was
  ///   promoted in its place
  record ResyncPlan(
      Contents discarded, @Nullable String warning, @Nullable Unreplicated unreplicated)
      implements ReplicationResponse {}
}
