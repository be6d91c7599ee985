package io.elanus.wire.service;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Segment metadata, flushes, index progress and compaction, served by the active coordinator.
///
/// Thread-safe.
public interface DataCoordService {
  /// Seals all growing segments of a collection.
  ///
  /// @return completes once they are sealed; poll [#flushState] to learn when they are persisted
  CompletableFuture<FlushResponse> flush(CallContext context, FlushCollection request);

  /// Returns whether the segments are persisted and every shard's checkpoint has passed the flush
  /// timestamp.
  CompletableFuture<FlushState> flushState(CallContext context, FindFlushState request);

  /// Counts the acknowledged rows, flushed or not. Deleted rows count until a compaction removes
  /// them. Fails with `CHANNEL_NOT_AVAILABLE` while a shard has no StreamingNode.
  CompletableFuture<RowCount> countRows(CallContext context, CountRows request);

  /// Lists the live flushed segments of a collection. Fails with `COLLECTION_NOT_FOUND` if it does
  /// not exist.
  CompletableFuture<SegmentList> segments(CallContext context, ListSegments request);

  /// Returns a client's read of [#segments].
  static MetadataRead<SegmentList> listSegments(String database, String collection) {
    return new MetadataRead.OfCollection<>(
        database,
        collection,
        (services, context, id) -> services.data().segments(context, new ListSegments(id)));
  }

  /// Returns the size of the flushed segments per partition, for disk quotas.
  CompletableFuture<StoredSizes> storedSizes(CallContext context, ListStoredSizes request);

  /// Returns the state of the scrub, which verifies all flushed data. The scrub is not throttled
  /// while this is polled.
  CompletableFuture<ScrubStatus> scrub(CallContext context, PollScrub request);

  /// Returns a client's read of [#scrub].
  static MetadataRead<ScrubStatus> pollScrub(boolean start) {
    return new MetadataRead.OfCluster<>(
        (services, context) -> services.data().scrub(context, new PollScrub(start)));
  }

  /// Gives up a segment or delta log that has failed verification. Fails with `PARAMETER_INVALID`
  /// if it is intact now, or if a snapshot refers to it.
  CompletableFuture<Done> repair(CallContext context, RepairFile request);

  /// Returns a client's call of [#repair].
  static MetadataRead<Done> repairFile(String path) {
    return new MetadataRead.OfCluster<>(
        (services, context) -> services.data().repair(context, new RepairFile(path)));
  }

  /// Returns a collection's index definitions and their build progress.
  CompletableFuture<IndexList> indexes(CallContext context, ListIndexes request);

  /// Starts a manual compaction without waiting for it. Fails with `COLLECTION_NOT_FOUND` if the
  /// collection does not exist, or with `COMPACTION_CLUSTERING_UNSUPPORTED` if a clustering
  /// compaction is requested and there is no clustering key. Fails with `PARAMETER_INVALID` if the
  /// target size is below `dataCoord.segment.maxSize`.
  CompletableFuture<CompactionStarted> compact(CallContext context, CompactCollection request);

  /// Returns the progress of a manual compaction. An unknown id is reported as completed.
  CompletableFuture<CompactionStatus> compactionStatus(CallContext context, FindCompaction request);

  /// Prevents compactions planned from now on from removing rows that are visible at or after a
  /// timestamp. The pin expires unless it is renewed within `elanus.iterator.idleTimeout`. A
  /// timestamp that precedes the collection is ignored. Fails with PARAMETER_INVALID for a client's
  /// timestamp that [io.elanus.wire.meta.History#checkPage] rejects.
  CompletableFuture<Done> pinReads(CallContext context, PinReads request);

  // The remaining methods are called by the consumers of the WAL.

  /// Registers a segment whose files are in the object store. Idempotent.
  ///
  /// @return completes once the registration is durable
  CompletableFuture<Done> reportFlushed(CallContext context, SegmentMeta segment);

  /// Registers a delta log whose file is in the object store. Idempotent.
  CompletableFuture<Done> reportDelta(CallContext context, DeltaLogMeta delta);

  /// Advances a shard's checkpoint, which never moves backwards. If `truncationTick` advances, the
  /// collection was truncated, and the persisted rows up to that tick are dropped.
  CompletableFuture<Done> reportCheckpoint(CallContext context, ChannelCheckpoint checkpoint);

  /// Returns the state from which a consumer recovers a shard. Fails with `COLLECTION_NOT_FOUND` if
  /// the collection was dropped.
  CompletableFuture<ChannelRecovery> channelRecovery(
      CallContext context, FindChannelRecovery request);

  /// Requests that the collection `collectionId` stay readable at `readTs`.
  ///
  /// @param fromClient whether the timestamp is that of a later page, which a client can invent
  record PinReads(CollectionId collectionId, HybridTs readTs, boolean fromClient) {}

  /// Requests the state of the scrub, after beginning a new pass if `start` is set.
  record PollScrub(boolean start) {}

  /// The state of the current or last pass of the scrub.
  ///
  /// @param term the term of the coordinator, whose successor does not continue the pass
  /// @param running whether the pass is in progress
  /// @param files the number of segments and other files that it has read
  /// @param readBytes their size
  /// @param totalBytes an estimate of the size of all files
  /// @param damagedCount the number of files that failed their last verification
  /// @param damaged the first thousand of those, with the rebuilt ones last
  record ScrubStatus(
      long term,
      boolean running,
      long files,
      long readBytes,
      long totalBytes,
      int damagedCount,
      List<DamagedFile> damaged) {
    public ScrubStatus {
      damaged = List.copyOf(damaged);
    }
  }

  /// A file that is corrupt, missing or unreadable.
  ///
  /// @param path its key, or a segment's directory
  /// @param problem the error, which names the object
  /// @param contents describes the collection, the number of rows and their time range
  /// @param rebuilt whether it is an index that the server replaces by itself
  record DamagedFile(String path, String problem, String contents, boolean rebuilt) {}

  /// Names the [DamagedFile] to give up by its `path`.
  record RepairFile(String path) {}

  /// Requests the storage usage of all collections.
  record ListStoredSizes() {}

  /// The storage usage, with one entry of `sizes` per partition.
  record StoredSizes(List<StoredSize> sizes) {
    public StoredSizes {
      sizes = List.copyOf(sizes);
    }
  }

  /// The storage usage of a partition.
  ///
  /// @param database the name of the owning database
  /// @param collectionId the owning collection
  /// @param partitionId the measured partition
  /// @param bytes the total size of its flushed segments
  /// @param rows their rows, including deleted ones
  record StoredSize(
      String database, CollectionId collectionId, PartitionId partitionId, long bytes, long rows) {}

  /// Requests a flush of every shard of the collection `collectionId`.
  record FlushCollection(CollectionId collectionId) {}

  /// The result of sealing a collection's segments.
  ///
  /// @param sealed the segments that this call sealed
  /// @param flushed the other segments, which are already persisted
  /// @param flushTs the time tick of the flush
  record FlushResponse(List<SegmentId> sealed, List<SegmentId> flushed, HybridTs flushTs) {}

  /// Requests the state of a flush.
  ///
  /// @param collectionId the flushed collection
  /// @param segmentIds the segments to check, usually [FlushResponse#sealed]
  /// @param flushTs the tick that the checkpoints must reach, usually [FlushResponse#flushTs]
  record FindFlushState(CollectionId collectionId, List<SegmentId> segmentIds, HybridTs flushTs) {}

  /// The state of a flush; `flushed` is true once all its data is persisted.
  record FlushState(boolean flushed) {}

  /// Requests the row count of `partitionId`, or of all of `collectionId` if the partition is null.
  ///
  /// @param flushedOnly whether to omit unflushed rows, so that no StreamingNode is needed
  record CountRows(
      CollectionId collectionId, @Nullable PartitionId partitionId, boolean flushedOnly) {
    public CountRows(CollectionId collectionId, @Nullable PartitionId partitionId) {
      this(collectionId, partitionId, /* flushedOnly= */ false);
    }
  }

  /// The number of `rows` that [#countRows] found.
  record RowCount(long rows) {}

  /// Requests the segments of the collection `collectionId`.
  record ListSegments(CollectionId collectionId) {}

  /// The live `segments`, each with its completed indexes.
  record SegmentList(List<SegmentMeta> segments) {}

  /// Requests index definitions and progress.
  ///
  /// @param collectionId the indexed collection
  /// @param asOf restricts progress to segments that began before this timestamp, so that an index
  ///   can finish under continuous writes; zero for all current segments
  record ListIndexes(CollectionId collectionId, HybridTs asOf) {
    public ListIndexes(CollectionId collectionId) {
      this(collectionId, HybridTs.ZERO);
    }
  }

  /// The status of a collection's `indexes`; empty if it has none.
  record IndexList(List<IndexStatus> indexes) {}

  /// The build progress of an index.
  ///
  /// @param index the definition
  /// @param state Milvus's `IndexState`: 1 unissued, 2 in progress, 3 finished, 4 failed
  /// @param failReason the errors of failed builds, or empty
  /// @param totalRows the rows of all segments considered
  /// @param indexedRows the rows of the segments whose index is complete
  /// @param pendingRows `totalRows - indexedRows`
  record IndexStatus(
      IndexMeta index,
      int state,
      String failReason,
      long totalRows,
      long indexedRows,
      long pendingRows) {}

  /// Requests a manual compaction.
  ///
  /// @param collectionId the collection to compact
  /// @param major whether to run a clustering compaction
  /// @param targetSizeMb see [CompactionOptions]
  record CompactCollection(CollectionId collectionId, boolean major, long targetSizeMb) {
    public CompactCollection(CollectionId collectionId, CompactionOptions options) {
      this(collectionId, options.clustering(), options.targetSizeMb());
    }
  }

  /// The kind of a manual compaction.
  ///
  /// @param clustering whether to sort the rows by the clustering key
  /// @param targetSizeMb 0, or the segment size of a *force merge*, which merges segments of any
  ///   size and takes precedence over `clustering`
  record CompactionOptions(boolean clustering, long targetSizeMb) {
    /// Merges small segments, and purges deleted and expired rows.
    public static final CompactionOptions DEFAULT = new CompactionOptions(false, 0);

    public static final CompactionOptions CLUSTERING = new CompactionOptions(true, 0);
  }

  /// A started compaction job.
  ///
  /// @param compactionId the job's id, or -1 if there is nothing to compact
  /// @param plans the number of merges that the job consists of
  record CompactionStarted(long compactionId, int plans) {}

  /// Requests the progress of the job `compactionId`.
  record FindCompaction(long compactionId) {}

  /// The progress of a compaction job.
  ///
  /// @param collectionId the compacted collection, or null if the job is unknown
  /// @param completed whether no plan is still executing
  /// @param executing the number of unfinished plans
  /// @param failed the number of failed plans
  /// @param done the number of successful plans
  /// @param merges the inputs and outputs of the successful plans
  /// @param failReason the error of a failed plan, or empty
  record CompactionStatus(
      @Nullable CollectionId collectionId,
      boolean completed,
      int executing,
      int failed,
      int done,
      List<MergedSegments> merges,
      String failReason) {}

  /// The result of one compaction plan.
  ///
  /// @param sources the replaced segments
  /// @param targets the new segments, or the single id -1 if no row survived
  record MergedSegments(List<SegmentId> sources, List<SegmentId> targets) {}

  /// The point up to which a shard's WAL is persisted in segments and delta logs.
  ///
  /// @param vchannel the shard
  /// @param position the log position at which replay starts, inclusive
  /// @param tick the time tick up to which all writes are persisted
  /// @param truncationTick rows up to this tick were truncated; zero if the collection never was
  /// @param emptyCompactionTick the highest tick up to which a compaction applied deletes and left
  ///   no rows, and hence no segment to record that tick; for a restored or copied collection, at
  ///   least the tick of its creation. Only the coordinator sets it.
  record ChannelCheckpoint(
      VChannel vchannel,
      MessageId position,
      HybridTs tick,
      HybridTs truncationTick,
      HybridTs emptyCompactionTick) {
    public ChannelCheckpoint(
        VChannel vchannel, MessageId position, HybridTs tick, HybridTs truncationTick) {
      this(vchannel, position, tick, truncationTick, HybridTs.ZERO);
    }

    public ChannelCheckpoint(VChannel vchannel, MessageId position, HybridTs tick) {
      this(vchannel, position, tick, HybridTs.ZERO);
    }

    /// Returns this checkpoint with `truncationTick` at least `truncated` and `emptyCompactionTick`
    /// at least `emptied`.
    public ChannelCheckpoint withTicksAtLeast(HybridTs truncated, HybridTs emptied) {
      return new ChannelCheckpoint(
          vchannel,
          position,
          tick,
          HybridTs.max(truncationTick, truncated),
          HybridTs.max(emptyCompactionTick, emptied));
    }
  }

  /// Requests the recovery state of the shard `vchannel`.
  record FindChannelRecovery(VChannel vchannel) {}

  /// The persisted state of a shard.
  ///
  /// @param collection the current collection metadata
  /// @param checkpoint the point from which to replay the WAL
  /// @param segments the flushed segments, including compacted and dropped ones whose rows the
  ///   replay can still encounter
  /// @param deltas the flushed deletes
  record ChannelRecovery(
      CollectionMeta collection,
      ChannelCheckpoint checkpoint,
      List<SegmentMeta> segments,
      List<DeltaLogMeta> deltas) {}
}
