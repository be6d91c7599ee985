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

  /// The error that rejects all commits, or null.
  private @Nullable DbException failure;

  /// The group whose write has failed, or null.
  private @Nullable CommitGroup unwritten;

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
    if (failure != null) {
      return reject(ops, failure);
    }
    CommitGroup group = new CommitGroup(store, leases, revision);
    try {
      for (Op op : ops) {
        completions.add(apply(group, op));
      }
    } catch (RuntimeException e) {
      // The group has changed the lease table halfway, so no reopening can restore the state.
      failure = stopped("read", e);
      return reject(ops, failure);
    }
    write(group, /* reopen= */ false);
    recover();
    return failure == null ? completions : reject(ops, failure);
  }

  /// Returns the error that rejects all commits, or null. [#recover] can clear a retriable one.
  @Nullable DbException failure() {
    return failure;
  }

  /// Reopens the store after a failed write and repeats that write; otherwise does nothing.
  ///
  /// The failed write may have reached the disk, so a response based on the old state could
  /// contradict the next startup. Repeating it is correct in either case.
  void recover() {
    if (unwritten != null) {
      write(unwritten, /* reopen= */ true);
    }
  }

  private void write(CommitGroup group, boolean reopen) {
    try {
      if (reopen) {
        store.reopen();
      }
      if (!group.changes().isEmpty()) {
        store.write(group.changes(), group.revision());
      }
    } catch (RuntimeException e) {
      boolean isIoError = e instanceof DbException error && error.code() == ErrorCode.IO_FAILED;
      failure = isIoError ? stopped("write", e).asRetriable() : stopped("write", e);
      unwritten = isIoError ? group : null;
      return;
    }
    failure = null;
    unwritten = null;
    revision = group.revision();
    watches.publish(group.events());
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

  private static DbException stopped(String operation, RuntimeException cause) {
    return DbException.withMessageSuffix(
            ErrorCode.IO_FAILED,
            "metadata store stopped after a failed "
                + operation
                + " ("
                + cause.getMessage()
                + "); free disk space or repair the disk")
        .causedBy(cause);
  }

  private static List<Runnable> reject(List<Op> ops, DbException error) {
    return ops.stream()
        .<Runnable>map(op -> () -> op.future().completeExceptionally(error))
        .toList();
  }
}
