package io.elanus.role.coord.broadcast;

import io.elanus.engine.storage.meta.Txn;
import io.elanus.wire.message.Message;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// Applies one type of broadcast to the catalog. Implementations must be idempotent, because a
/// callback runs again after a failure or a restart.
///
/// Called on the broadcaster's event loop; must not block.
@FunctionalInterface
public interface AckCallback<M extends Message.Broadcast> {
  /// Computes the effect of `message` on the current catalog without changing any state. If this
  /// method throws, it is retried with backoff. It is also called before a local broadcast, to find
  /// out how much the change adds to the metadata store.
  ///
  /// @param acked the WAL positions and time ticks of the message's copies
  Effect apply(M message, AckedBroadcast acked);

  /// A change that is first persisted and then made visible.
  ///
  /// @param bulkChanges writes of unbounded size. Those that do not fit in one transaction are
  ///   committed before `changes`, puts before deletes. A crash may leave only some of them, so
  ///   state on which the callback bases its decisions belongs in `changes`.
  /// @param changes writes that are committed atomically with the task's tombstone
  /// @param afterDurable runs on the event loop after the commit to update memory and notify
  ///   others. The broadcast finishes when its future completes; it is retried on failure.
  record Effect(
      Txn.Builder bulkChanges,
      Txn.Builder changes,
      Supplier<CompletableFuture<Void>> afterDurable) {
    /// Creates an effect that fits in one transaction.
    public Effect(Txn.Builder changes, Supplier<CompletableFuture<Void>> afterDurable) {
      this(Txn.builder(), changes, afterDurable);
    }

    /// Returns an effect that changes nothing.
    public static Effect none() {
      return of(Txn.builder(), () -> {});
    }

    /// Returns a single-transaction effect whose in-memory update is synchronous.
    public static Effect of(Txn.Builder changes, Runnable afterDurable) {
      return of(Txn.builder(), changes, afterDurable);
    }

    /// Returns an effect with bulk changes whose in-memory update is synchronous.
    public static Effect of(Txn.Builder bulkChanges, Txn.Builder changes, Runnable afterDurable) {
      return new Effect(
          bulkChanges,
          changes,
          () -> {
            afterDurable.run();
            return CompletableFuture.completedFuture(null);
          });
    }
  }
}
