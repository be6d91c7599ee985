package io.elanus.wire.service;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.ReplicateCheckpoint;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.StreamingService.ReplicateEntries;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A request of [ReplicationService]. Unless stated otherwise, the response is
/// [ReplicationResponse.Accepted].
///
/// An `epoch` names the link on which the request is sent (see `ReplicationState`). During an
/// initial copy it is the copy's id, which becomes the epoch when the copy finishes.
///
/// Immutable.
public sealed interface ReplicationRequest {
  // From operators.

  /// Returns the cluster's [ReplicationResponse.ReplicationStatus].
  record FindStatus() implements ReplicationRequest {}

  /// Applies `topology` as UpdateReplicateConfiguration does, unless the topology in effect differs
  /// from `expected` in more than its tokens.
  record ChangeTopology(ReplicateConfig expected, ReplicateConfig topology)
      implements ReplicationRequest {}

  /// Compares a primary with its secondary `target`. Returns a [ReplicationResponse.Verification].
  record Verify(String target) implements ReplicationRequest {}

  /// Plans, and optionally starts, the replacement of a cluster's data by a copy of this primary's.
  /// Returns a [ReplicationResponse.ResyncPlan].
  ///
  /// @param topology the current topology, or one that adds `target`
  /// @param target the cluster whose data is discarded
  /// @param apply false to change nothing
  /// @param force whether to proceed although the plan has a warning
  record Resync(ReplicateConfig topology, String target, boolean apply, boolean force)
      implements ReplicationRequest {}

  /// Waits briefly for messages of `pchannel` at or after `from`. Returns them without credentials,
  /// as [ReplicationResponse.Dumped].
  record Dump(PChannel pchannel, MessageId from) implements ReplicationRequest {}

  // From operators: backup and restore. A restore also uses the requests of the initial copy.

  /// Captures the cluster at a sync point, and keeps its files while they are being read. Returns
  /// the id of the backup as [ReplicationResponse.AllocatedIds].
  record BeginBackup() implements ReplicationRequest {}

  /// Returns the [ReplicationResponse.BackupObjects] of a segment or another file of the backup
  /// `id`, by the `path` in its [BackupManifest].
  record ListBackup(long id, String path) implements ReplicationRequest {}

  /// Returns the [ReplicationResponse.BackupPart] at `offset` of the object `key` of the backup
  /// `id`.
  record ReadBackup(long id, String key, long offset) implements ReplicationRequest {}

  /// Releases the files of the backup `id`, and records the time if it is `complete`.
  record EndBackup(long id, boolean complete) implements ReplicationRequest {}

  /// Prepares a cluster without logins for data from a backup that had them, which it then
  /// remembers. Fails with PARAMETER_INVALID unless its settings allow that.
  record AdmitProtected() implements ReplicationRequest {}

  /// Makes an empty cluster read-only and ready for the backup with the timestamp `ts`, whose files
  /// need `idCount` ids, or resumes that restore. Returns a [ReplicationResponse.RestoreTarget].
  ///
  /// @param version the cluster version of the backup
  record BeginRestore(HybridTs ts, int version, int idCount) implements ReplicationRequest {}

  /// Verifies the segment or other file at `path` that was uploaded in the epoch `copyId`, and
  /// deletes it unless it is intact. Returns [ReplicationResponse.Uploaded].
  record VerifyUpload(long copyId, String path) implements ReplicationRequest {}

  /// Registers the rows up to `ts` of the `uploaded` segment as the segment `id`, during the copy
  /// `copyId`.
  record RestoreSegmentAsOf(long copyId, SegmentMeta uploaded, SegmentId id, HybridTs ts)
      implements ReplicationRequest {}

  /// Completes the restore `copyId` and makes the cluster writable.
  ///
  /// @param users as in [RestoreCatalog]; they come last because they replace the caller's
  ///   credentials
  /// @param access as in [FinishCopy]
  /// @param predecessorTs as in [BackupManifest.Origin]
  record FinishRestore(
      long copyId, List<byte[]> users, List<String> access, @Nullable HybridTs predecessorTs)
      implements ReplicationRequest {}

  /// Reserves a directory for the upload of one collection as an exported snapshot. Returns the id
  /// of the upload, which serves as its epoch, as [ReplicationResponse.AllocatedIds].
  ///
  /// @param version the cluster version of the backup
  record BeginStaging(int version) implements ReplicationRequest {}

  /// Ends the upload `id`. Its directory is deleted once no restore job reads it.
  record EndStaging(long id) implements ReplicationRequest {}

  // From a secondary.

  /// Broadcasts the sync point `id`, and returns when the secondary `target`, which expects it, has
  /// captured it.
  record BroadcastSyncPoint(String target, long id) implements ReplicationRequest {}

  // From a primary: the log.

  /// Returns the receiver's [ReplicationResponse.ClusterState].
  record Describe() implements ReplicationRequest {}

  /// Shows a secondary that its link is up, and keeps its timestamps above the primary's.
  ///
  /// @param epoch the link
  /// @param now a timestamp of the primary
  /// @param advanceIds whether its ids must pass `now` as well, because it may become primary
  record Heartbeat(long epoch, HybridTs now, boolean advanceIds) implements ReplicationRequest {}

  /// Appends a `batch` of the primary's log; see [StreamingService#replicate].
  record Replicate(ReplicateEntries batch) implements ReplicationRequest {}

  // From a primary: the initial copy.

  /// Makes the receiver an empty secondary.
  ///
  /// @param topology in which the receiver follows the sender
  /// @param copyId a timestamp of the sender whose predecessor is reserved as well
  /// @param discard whether an operator has agreed to the loss of the receiver's data
  record BeginCopy(ReplicateConfig topology, long copyId, boolean discard)
      implements ReplicationRequest {}

  /// Adds catalog objects during the copy `copyId`; `messages` are broadcasts in the WAL encoding.
  record RestoreCatalog(long copyId, List<byte[]> messages) implements ReplicationRequest {}

  /// Registers uploaded `segments` and `deltas` of `collection` during the copy `copyId`.
  record RestoreSegments(
      long copyId, CollectionId collection, List<SegmentMeta> segments, List<DeltaLogMeta> deltas)
      implements ReplicationRequest {}

  /// Completes a copy, after which the receiver accepts the log.
  ///
  /// @param topology the topology at the copy's sync point
  /// @param copyId the copy
  /// @param access the names of the copied users, roles, grants and privilege groups; the receiver
  ///   drops all others
  record FinishCopy(ReplicateConfig topology, long copyId, List<String> access)
      implements ReplicationRequest {}

  // From a primary: files.

  /// Reserves `count` ids of the receiver for the link `epoch`. Returns
  /// [ReplicationResponse.AllocatedIds].
  record AllocateIds(long epoch, int count) implements ReplicationRequest {}

  /// Uploads one part of an object, which appears with its last part.
  ///
  /// @param epoch the link
  /// @param key the object's key in the receiver's store
  /// @param sizeBytes the size of the whole object
  /// @param part the zero-based number of the part
  /// @param data [#PART_BYTES] bytes, or the remainder in the last part
  record PutObject(long epoch, String key, long sizeBytes, int part, byte[] data)
      implements ReplicationRequest {
    public static final int PART_BYTES = 2 << 20;

    /// Returns the number of parts of an object, which is 1 for an empty one.
    public static int partCount(long sizeBytes) {
      return Math.toIntExact(Math.max(1, Math.ceilDiv(sizeBytes, PART_BYTES)));
    }
  }

  /// Hands over the uploaded result for one file of an import job, ahead of its commit.
  ///
  /// @param epoch the link
  /// @param job the job's record as JSON
  /// @param file the result
  record StageImport(long epoch, String job, StagedFile file) implements ReplicationRequest {}

  /// The output of one file of an import job.
  ///
  /// @param index the position of the file in the job's request
  /// @param sizeBytes the size of the input
  /// @param rows the number of rows in the input
  /// @param segments the segments that hold them
  record StagedFile(int index, long sizeBytes, long rows, List<SegmentMeta> segments) {}

  // From a primary: verification and resync.

  /// Makes the secondary of the link `epoch` capture its state when the sync point `id` arrives.
  record ExpectSyncPoint(long epoch, long id) implements ReplicationRequest {}

  /// Waits until the sync point `id` is captured.
  record AwaitSyncPoint(long id) implements ReplicationRequest {}

  /// Returns the [ReplicationResponse.Checksums] of the sync point `id`, and releases its capture.
  record ComputeChecksums(long id) implements ReplicationRequest {}

  /// Returns the [ReplicationResponse.Unreplicated] writes of a former primary.
  ///
  /// @param target the secondary that was promoted
  /// @param salvage its checkpoints at the promotion, in PChannel order
  record FindUnreplicated(String target, List<ReplicateCheckpoint> salvage)
      implements ReplicationRequest {}
}
