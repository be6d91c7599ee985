package io.elanus.role.coord.context;

import io.elanus.engine.storage.meta.Txn;
import io.elanus.wire.message.Message.CreateCollection.Restore;
import io.elanus.wire.meta.CollectionMeta;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// The jobs that bring the rows of snapshots into new collections.
///
/// Called on the broadcaster's loop.
public interface RestoreJobs {
  /// Adds the job to the transaction that makes its collection. What it answers runs once that is
  /// durable. May be repeated.
  Supplier<CompletableFuture<Void>> begin(
      CollectionMeta collection, Restore restore, Txn.Builder txn);

  /// Whether a job that has not ended needs the snapshot.
  boolean isRestoring(long snapshotId);
}
