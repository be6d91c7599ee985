package io.elanus.role.coord.broadcast;

import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.role.coord.context.Invariants;
import io.elanus.wire.message.Message;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Completes partially replicated broadcasts before the callback of a force promotion runs (rule
/// B-32).
///
/// A *force promotion* makes a secondary cluster primary without the cooperation of its former
/// primary. A *copy* is a broadcast's message on one target VChannel.
///
/// The work starts when every channel has acknowledged the promotion. By then the WAL rejects
/// messages of the former primary, and all earlier copies have been reported. Missing copies are
/// appended locally, so every broadcast ends up complete or absent. A partial AlterReplicateConfig
/// is ignored instead, because it would undo the promotion.
///
/// After a restart the procedure runs again; the WAL deduplicates the appends.
///
/// Confined to the broadcaster's event loop.
final class ForcePromotion {
  private final AppendScheduler appends;
  private final CallbackScheduler callbacks;
  private final Loop loop;
  private final Invariants invariants;
  private @Nullable BroadcastTask current;

  ForcePromotion(
      AppendScheduler appends, CallbackScheduler callbacks, Loop loop, Invariants invariants) {
    this.appends = appends;
    this.callbacks = callbacks;
    this.loop = loop;
    this.invariants = invariants;
  }

  /// Starts the repair. Idempotent.
  ///
  /// @param tasks a live view of all unfinished tasks in id order
  void begin(BroadcastTask promotion, Collection<BroadcastTask> tasks) {
    if (promotion.equals(current)) {
      return;
    }
    current = promotion;
    List<CompletableFuture<?>> unfinished = new ArrayList<>();
    for (BroadcastTask task : List.copyOf(tasks)) {
      if (task.isReplicated()) {
        unfinished.add(task.done);
        complete(task);
      }
    }
    Futures.detach(
        "the force promotion",
        Futures.allOf(unfinished).thenRunAsync(() -> promote(promotion, tasks), loop));
  }

  /// A replicated task that has appeared since [#begin] would stay partial, because the former
  /// primary can append no more copies. The next coordinator repeats the procedure and includes it.
  private void promote(BroadcastTask promotion, Collection<BroadcastTask> tasks) {
    for (BroadcastTask task : tasks) {
      invariants.check(
          !task.isReplicated(),
          "replicated broadcast %s is unfinished at promotion %s",
          task.id(),
          promotion.id());
    }
    callbacks.onAcked(promotion);
  }

  private void complete(BroadcastTask task) {
    if (task.isAcked()) {
      return; // Already complete; its callback is queued or running.
    }
    if (task.body() instanceof Message.AlterReplicateConfig) {
      callbacks.ignore(task);
    } else {
      appends.submit(task);
    }
  }
}
