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

/// Evaluates queued operations in order, writes them as one group, publishes the events, answers.
/// Shared by the engines that live inside the process.
///
/// Confined to the caller: one commit at a time.
final class TxnCommitter {
  /// A queued mutation with the future that answers its caller.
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

  /// Revision of the last durable change.
  long revision() {
    return revision;
  }

  /// Applies `ops` with one durable write. Answers what completes their futures, to be run when no
  /// lock is held; events have been handed to the watches by then.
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
        throw e; // The store itself failed: nothing of the group may be written.
      }
      return () -> op.future().completeExceptionally(e);
    }
  }

  /// After a failed write nobody knows what the disk holds, so nothing more is accepted: an answer
  /// based on the old state could contradict what the next open finds.
  private List<Runnable> failPermanently(List<Op> ops, RuntimeException cause) {
    DbException failure =
        DbException.described(
                ErrorCode.IO_FAILED,
                "metadata store stopped after a failed write ("
                    + cause.getMessage()
                    + "); make room or repair the disk, then restart")
            .causedBy(cause);
    fatalError = failure;
    List<Runnable> completions = new ArrayList<>(ops.size());
    ops.forEach(op -> completions.add(() -> op.future().completeExceptionally(failure)));
    return completions;
  }
}
