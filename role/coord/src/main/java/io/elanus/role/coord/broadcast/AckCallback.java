package io.elanus.role.coord.broadcast;

import io.elanus.engine.storage.meta.Txn;
import io.elanus.wire.message.Message;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// What a broadcast does to the catalog. Must be idempotent: it is run again after a failure or a
/// restart.
///
/// Called on the broadcaster's loop; must not block.
@FunctionalInterface
public interface AckCallback<M extends Message.Broadcast> {
  /// The effect of `message` on the catalog as it is now; `acked` says where its copies lie. What
  /// it throws is retried.
  Effect apply(M message, AckedBroadcast acked);

  /// A change in two steps: `changes` are written in one transaction with the task's tombstone,
  /// under the coordinator's term; then `afterDurable` runs on the loop: it makes the change
  /// visible and tells who has to know. The broadcast is done when its future completes; a failure
  /// makes it run again.
  ///
  /// `bulkChanges` has no bound: what one transaction can't hold of it is written before `changes`,
  /// puts before deletes. A coordinator that ends in between leaves a part of it, and the callback
  /// runs again over that: what it decides by belongs into `changes`.
  record Effect(
      Txn.Builder bulkChanges,
      Txn.Builder changes,
      Supplier<CompletableFuture<Void>> afterDurable) {
    /// A change that fits into one transaction.
    public Effect(Txn.Builder changes, Supplier<CompletableFuture<Void>> afterDurable) {
      this(Txn.builder(), changes, afterDurable);
    }

    /// Nothing to change.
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
