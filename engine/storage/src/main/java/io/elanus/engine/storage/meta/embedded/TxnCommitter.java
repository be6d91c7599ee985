package io.elanus.engine.storage.meta.embedded;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnResult;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Group commit for the embedded stores: evaluates operations in order, persists their changes with
/// one write and publishes the watch events.
///
/// Not thread-safe: callers must serialize commits.
final class TxnCommitter {
  /// A queued mutation and its caller's future.
  sealed interface Op {
    CompletableFuture<TxnResult> future();
  }

  record TxnOp(Txn txn, CompletableFuture<TxnResult> future) implements Op {}

  record RevokeOp(LeaseId lease, CompletableFuture<TxnResult> future) implements Op {}

  private final EntryStore store;
  private final LeaseTable leases;
  private final WatchRegistry watches;
  private volatile long revision;
  private volatile @Nullable DbException fatalError;

  TxnCommitter(EntryStore store, LeaseTable leases, WatchRegistry watches, long revision) {
    this.store = store;
    this.leases = leases;
    this.watches = watches;
    this.revision = revision;
  }

  /// Returns the revision of the last durable change.
  long revision() {
    return revision;
  }

  /// Applies `ops` with one durable write and queues their watch events.
  ///
  /// @return tasks that complete the operations' futures; run them without holding a lock
  List<Runnable> commit(List<Op> ops) {
    List<Runnable> completions = new ArrayList<>(ops.size());
    DbException stopped = fatalError;
    if (stopped != null) {
      ops.forEach(op -> completions.add(() -> op.future().completeExceptionally(stopped)));
      return completions;
    }
    CommitGroup group = new CommitGroup(store, leases, revision);
    try {
      for (Op op : ops) {
        completions.add(apply(group, op));
      }
      if (!group.changes().isEmpty()) {
        store.write(group.changes(), group.revision());
      }
    } catch (RuntimeException e) {
      return failPermanently(ops, e);
    }
    revision = group.revision();
    watches.publish(group.events(), group.revision());
    return completions;
  }

  private static Runnable apply(CommitGroup group, Op op) {
    try {
      TxnResult result =
          switch (op) {
            case TxnOp txn -> group.apply(txn.txn());
            case RevokeOp revoke -> group.revoke(revoke.lease());
          };
      return () -> op.future().complete(result);
    } catch (DbException e) {
      if (e.code() != ErrorCode.IO_KEY_NOT_FOUND) {
        throw e; // A storage failure aborts the whole group.
      }
      return () -> op.future().completeExceptionally(e);
    }
  }

  /// Rejects this and all later commits. The on-disk state is unknown after a failed write, so a
  /// response based on the old state could contradict the next recovery.
  private List<Runnable> failPermanently(List<Op> ops, RuntimeException cause) {
    DbException failure =
        DbException.withMessageSuffix(
                ErrorCode.IO_FAILED,
                "metadata store stopped after a failed write ("
                    + cause.getMessage()
                    + "); free disk space or repair the disk, then restart")
            .causedBy(cause);
    fatalError = failure;
    List<Runnable> completions = new ArrayList<>(ops.size());
    ops.forEach(op -> completions.add(() -> op.future().completeExceptionally(failure)));
    return completions;
  }
}
