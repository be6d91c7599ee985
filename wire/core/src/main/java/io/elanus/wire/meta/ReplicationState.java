package io.elanus.wire.meta;

import io.elanus.base.error.DbException;
import io.elanus.base.id.MessageId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A cluster's part in the replication topology, as derived from its AlterReplicateConfig messages.
///
/// An *epoch* identifies an unbroken history that a secondary shares with its primary. It is a
/// timestamp of the primary, and starts with an initial copy or a switchover. Messages of another
/// epoch are rejected, so clusters that merely have the expected names cannot be mixed up.
///
/// @param config the topology
/// @param source the cluster that this one follows, or null on a primary
/// @param epoch the epoch in which it follows `source`, or 0 if it has no complete copy
/// @param copyId the initial copy that this cluster is receiving, or 0
/// @param promotedFrom the source that it abandoned by a force promotion and that has not rejoined
///   since, or null
/// @param targets the links on which it sends its log
/// @param restore the incomplete restore of a backup, or null. Such a cluster has no topology, and
///   `copyId` identifies the restore.
public record ReplicationState(
    ReplicateConfig config,
    @Nullable String source,
    long epoch,
    long copyId,
    @Nullable String promotedFrom,
    List<Target> targets,
    @Nullable Restore restore) {
  /// The state of a cluster without replication.
  public static final ReplicationState NONE =
      new ReplicationState(ReplicateConfig.NONE, null, 0, 0, null, List.of());

  /// The source that makes the channels reject the writes of clients during a restore.
  public static final String RESTORE_SOURCE = "backup@";

  public ReplicationState {
    targets = List.copyOf(targets);
  }

  /// Creates the state of a cluster that is not being restored.
  public ReplicationState(
      ReplicateConfig config,
      @Nullable String source,
      long epoch,
      long copyId,
      @Nullable String promotedFrom,
      List<Target> targets) {
    this(config, source, epoch, copyId, promotedFrom, targets, /* restore= */ null);
  }

  /// The restore of the backup with the timestamp `backupTs`.
  public record Restore(HybridTs backupTs, Phase phase) {
    /// The progress of a restore.
    public enum Phase {
      /// The remains of an earlier restore are being dropped.
      CLEARING,
      /// The cluster holds only parts of this backup, so the restore can be resumed.
      RECEIVING
    }
  }

  /// An outgoing link.
  ///
  /// @param cluster the receiving cluster
  /// @param id distinguishes the link from earlier ones to that cluster
  /// @param starts after a switchover, the position of each PChannel at which the epoch `id`
  ///   starts; empty for a link that needs an initial copy
  /// @param draining whether the link has left the topology and ends with the message that says so
  public record Target(Cluster cluster, long id, List<MessageId> starts, boolean draining) {
    public Target {
      starts = List.copyOf(starts);
    }
  }

  /// Returns whether the cluster accepts the writes of clients.
  public boolean isPrimary() {
    return source == null && restore == null;
  }

  /// Throws PARAMETER_INVALID if a restore is incomplete.
  public void requireNoRestore() {
    if (restore != null) {
      throw DbException.invalid(
          "the restore of a backup is incomplete; run 'elanus restore' again to complete it");
    }
  }

  /// Returns whether new messages of this cluster are replicated to another.
  public boolean hasSecondaries() {
    return targets.stream().anyMatch(target -> !target.draining());
  }

  /// Returns the state after a topology change.
  ///
  /// @param self the id of the local cluster
  /// @param next the position that follows the message on each PChannel, in topology order
  public ReplicationState after(
      String self, ReplicateConfig after, Change change, List<MessageId> next) {
    String newSource = after.sourceOf(self);
    if (change.forcePromote()) {
      return new ReplicationState(after, null, 0, 0, source, List.of());
    }
    if (change.restore() != null) {
      return new ReplicationState(
          ReplicateConfig.NONE, null, 0, change.copyId(), null, List.of(), change.restore());
    }
    if (change.copyId() != 0) {
      long copying = change.epoch() == 0 ? change.copyId() : 0;
      return new ReplicationState(
          after, newSource, newSource == null ? 0 : change.epoch(), copying, null, List.of());
    }
    List<Target> links = targetsAfter(self, after, change.epoch(), next);
    if (newSource == null) {
      boolean rejoined = promotedFrom != null && self.equals(after.sourceOf(promotedFrom));
      return new ReplicationState(after, null, 0, 0, rejoined ? null : promotedFrom, links);
    }
    long newEpoch = newSource.equals(source) ? epoch : change.epoch();
    return new ReplicationState(after, newSource, newEpoch, 0, null, links);
  }

  /// The components of an AlterReplicateConfig message other than the topology.
  ///
  /// @param forcePromote whether the cluster abandons its source and becomes primary
  /// @param epoch the epoch of the links that the change starts
  /// @param copyId the initial copy that it begins or finishes, or 0
  /// @param restore the restore that it begins or advances, or null
  public record Change(boolean forcePromote, long epoch, long copyId, @Nullable Restore restore) {}

  private List<Target> targetsAfter(
      String self, ReplicateConfig after, long newEpoch, List<MessageId> next) {
    List<Target> links = new ArrayList<>();
    for (Cluster cluster : after.clusters()) {
      if (self.equals(after.sourceOf(cluster.id()))) {
        links.add(
            targets.stream()
                .filter(known -> known.cluster().id().equals(cluster.id()) && !known.draining())
                .map(known -> new Target(cluster, known.id(), known.starts(), false))
                .findFirst()
                .orElse(new Target(cluster, newEpoch, isPrimary() ? List.of() : next, false)));
      }
    }
    for (Target known : targets) {
      String id = known.cluster().id();
      Cluster current = after.cluster(id);
      if (!self.equals(after.sourceOf(id)) && (current != null || !known.draining())) {
        links.add(
            new Target(
                current == null ? known.cluster() : current, known.id(), known.starts(), true));
      }
    }
    return links;
  }
}
