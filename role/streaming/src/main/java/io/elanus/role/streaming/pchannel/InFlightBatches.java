package io.elanus.role.streaming.pchannel;

import java.util.ArrayDeque;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/// The window of batches that are stamped with time ticks but not yet confirmed.
///
/// Batches can finish out of order, for example when one carries only a tick, but they leave the
/// window strictly in order. A published tick therefore never overtakes an earlier write.
///
/// Confined to the sequencer's event loop.
final class InFlightBatches {
  private final int maxBatches;
  private final Consumer<AppendBatch> onDurable;
  private final BiConsumer<AppendBatch, Throwable> onFailed;
  private final ArrayDeque<AppendBatch> batches = new ArrayDeque<>();
  private boolean confirming;

  InFlightBatches(
      int maxBatches,
      Consumer<AppendBatch> onDurable,
      BiConsumer<AppendBatch, Throwable> onFailed) {
    this.maxBatches = maxBatches;
    this.onDurable = onDurable;
    this.onFailed = onFailed;
  }

  boolean isEmpty() {
    return batches.isEmpty();
  }

  /// Returns whether more messages may be stamped: the window is not full and contains no barrier
  /// (see [AppendBatch#markBarrier]).
  boolean hasCapacity() {
    if (batches.size() >= maxBatches) {
      return false;
    }
    for (AppendBatch batch : batches) {
      if (batch.isBarrier()) {
        return false;
      }
    }
    return true;
  }

  void add(AppendBatch batch) {
    batches.add(batch);
  }

  /// Passes the finished batches at the head of the window to the callbacks. A batch stays in the
  /// window until its callback returns.
  void confirmFinished() {
    if (confirming) {
      // A callback completed a caller, which appended again. The outer call confirms that batch.
      return;
    }
    confirming = true;
    try {
      for (AppendBatch head = batches.peek();
          head != null && head.isDone();
          head = batches.peek()) {
        Throwable failure = head.failure();
        if (failure == null) {
          onDurable.accept(head);
        } else {
          onFailed.accept(head, failure);
        }
        batches.poll();
      }
    } finally {
      confirming = false;
    }
  }

  /// Fails the callers of all batches with `error` and empties the window, without callbacks.
  void abandon(Throwable error) {
    for (AppendBatch batch : batches) {
      for (PendingAppend append : batch.appends()) {
        append.response().completeExceptionally(error);
      }
    }
    batches.clear();
  }
}
