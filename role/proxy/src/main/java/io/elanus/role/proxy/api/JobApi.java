package io.elanus.role.proxy.api;

import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.QueryCoordService;
import java.util.concurrent.CompletableFuture;

/// Starts and monitors long-running work: loading, flushes, compactions, imports, and snapshot
/// exports and restores. Loads, imports and restores are started through [CatalogApi#ddl]. See
/// [ProxyApi] for the conventions and errors common to all methods.
///
/// Thread-safe. No method blocks the calling thread.
public interface JobApi {
  /// Returns the load state and the progress in percent. An unloaded target is reported as a state,
  /// not as an error. Fails with PARTITION_NOT_FOUND for an unknown partition.
  CompletableFuture<QueryCoordService.LoadStatus> loadStatus(
      CallContext context, CollectionTarget target);

  /// Seals all growing segments of a collection without waiting for them to be persisted.
  ///
  /// @return the sealed segments and the flush timestamp, to be passed to [#flushState]
  CompletableFuture<DataCoordService.FlushResponse> flush(
      CallContext context, String database, String collection);

  /// Seals all growing segments of a collection and waits until they are in the object store. Fails
  /// with DEADLINE_EXCEEDED if the deadline passes first; the flush then continues in the
  /// background.
  CompletableFuture<Void> flushAndWait(CallContext context, String database, String collection);

  /// Returns whether the listed segments are persisted and all channel checkpoints have passed the
  /// flush timestamp.
  CompletableFuture<DataCoordService.FlushState> flushState(
      CallContext context, DataCoordService.FindFlushState request);

  /// Starts a manual compaction.
  ///
  /// @param options the kind of compaction; see [DataCoordService#compact] for its errors
  /// @return the id to pass to [#compactionStatus] and the number of plans; the id is -1 if there
  ///   is nothing to compact
  CompletableFuture<DataCoordService.CompactionStarted> compact(
      CallContext context,
      String database,
      String collection,
      DataCoordService.CompactionOptions options);

  /// Returns the progress of a compaction. For an unknown id, the status has no collection.
  CompletableFuture<DataCoordService.CompactionStatus> compactionStatus(
      CallContext context, long compactionId);

  /// Returns import jobs, ordered by id.
  ///
  /// @param collection the target collection; empty for all collections of the database
  CompletableFuture<CatalogService.ImportList> listImports(
      CallContext context, String database, String collection);

  /// Returns the progress of an import job.
  ///
  /// @param jobId a positive id. An unknown or expired job fails with IMPORT_SYSTEM_FAILED.
  CompletableFuture<ImportStatus> importStatus(CallContext context, long jobId);

  /// Copies a snapshot and all its files to a directory of the object store. Repeating the call
  /// resumes an interrupted export.
  ///
  /// @param target the collection that owns the snapshot; its partitions are ignored
  /// @return the URI from which the snapshot can be restored, once the copy is complete. Fails with
  ///   SNAPSHOT_NOT_FOUND if the collection has no snapshot called `name`.
  CompletableFuture<CatalogService.SnapshotExported> exportSnapshot(
      CallContext context, CollectionTarget target, String name, String directory);

  /// Returns snapshot restore jobs, ordered by id.
  ///
  /// @param collection the target collection; empty for the jobs of all databases
  CompletableFuture<CatalogService.RestoreList> listRestores(
      CallContext context, String database, String collection);

  /// Returns the progress of a snapshot restore job.
  ///
  /// @param jobId a positive id. An unknown or expired job fails with IMPORT_SYSTEM_FAILED.
  CompletableFuture<CatalogService.RestoreStatus> restoreStatus(CallContext context, long jobId);
}
