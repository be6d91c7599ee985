package io.elanus.role.coord.broadcast;

import io.elanus.base.loop.Loop;
import io.elanus.wire.message.Message;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// What a force promote does before its own callback (rule B-32). It begins once every channel has
/// acknowledged the promotion: from there on the logs refuse copies of the lost primary, and every
/// copy that came before is known here. A broadcast of which some copies came gets the others from
/// this cluster, so each is whole or absent. A change of the replication that the lost primary had
/// begun is dropped: it would undo the promotion.
///
/// A restart finds the promotion unfinished and does all of this again; copies that are in the log
/// already are not appended twice.
///
/// Owned by: the broadcaster's loop.
final class ForcePromotion {
  private final AppendScheduler appends;
  private final CallbackScheduler callbacks;
  private final Loop loop;
  private @Nullable BroadcastTask current;

  ForcePromotion(AppendScheduler appends, CallbackScheduler callbacks, Loop loop) {
    this.appends = appends;
    this.callbacks = callbacks;
    this.loop = loop;
  }

  /// `tasks` are all unfinished ones, by id. Repeated calls change nothing.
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
    CompletableFuture.allOf(unfinished.toArray(CompletableFuture[]::new))
        .thenRunAsync(() -> callbacks.onAcked(promotion), loop);
  }

  private void complete(BroadcastTask task) {
    if (task.isAcked()) {
      return; // Its callback waits for its turn.
    }
    if (task.body() instanceof Message.AlterReplicateConfig) {
      callbacks.ignore(task);
    } else {
      appends.submit(task);
    }
  }
}
