package io.elanus.role.coord.context;

import io.elanus.base.id.CollectionId;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.wire.message.Message.CreateCollection.Restore;
import io.elanus.wire.meta.CollectionMeta;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// The jobs that copy a snapshot's rows into a new collection.
///
/// Called on the broadcaster's event loop.
public interface RestoreJobs {
  /// Adds a restore job to the transaction that creates its collection. Idempotent.
  ///
  /// @return the action that starts the job, to be run after `txn` is committed
  Supplier<CompletableFuture<Void>> begin(
      CollectionMeta collection, Restore restore, Txn.Builder txn);

  /// Announces a committed job before its collection becomes visible. Idempotent.
  void announce(CollectionId collection, long jobId);

  /// Returns whether an unfinished job reads the snapshot.
  boolean isRestoring(long snapshotId);
}
