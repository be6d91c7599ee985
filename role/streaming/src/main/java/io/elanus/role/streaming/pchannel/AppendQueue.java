package io.elanus.role.streaming.pchannel;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.work.Shares;
import java.util.ArrayDeque;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// The sequencer's bounded queue of appends. An append occupies its slot until it completes, so the
/// bound includes appends in flight. It has a [reserve][Shares] for tenants with few appends.
///
/// [#offer], [#release] and [#drainInbox] are thread-safe; the rest is confined to the sequencer's
/// event loop.
final class AppendQueue {
  private final int maxCount;

  private final ConcurrentLinkedQueue<PendingAppend> inbox = new ConcurrentLinkedQueue<>();
  private final ArrayDeque<PendingAppend> waiting = new ArrayDeque<>();
  private final Shares slots = new Shares();

  AppendQueue(int maxCount) {
    this.maxCount = maxCount;
  }

  /// Queues `append` and returns null, or returns a retriable TOO_MANY_REQUESTS if the queue is
  /// full.
  @Nullable DbException offer(PendingAppend append) {
    if (!slots.tryAcquire(append.tenant(), maxCount)) {
      return DbException.withMessagePrefix(
          ErrorCode.TOO_MANY_REQUESTS,
          "append to " + append.vchannel() + ": " + maxCount + " appends are waiting");
    }
    inbox.add(append);
    return null;
  }

  /// Frees a slot. Must be called once for each accepted append when it completes.
  void release(PendingAppend append) {
    slots.add(append.tenant(), -1);
  }

  @Nullable PendingAppend peek() {
    refill();
    return waiting.peekFirst();
  }

  PendingAppend poll() {
    return waiting.removeFirst();
  }

  /// Puts back an append that was polled and is not completed yet.
  void pushFront(PendingAppend append) {
    waiting.addFirst(append);
  }

  /// Returns the queued appends in order.
  Iterable<PendingAppend> all() {
    refill();
    return waiting;
  }

  /// Removes the queued appends for which `complete` returns true.
  void removeIf(Predicate<PendingAppend> complete) {
    refill();
    waiting.removeIf(complete);
  }

  private void refill() {
    for (PendingAppend next = inbox.poll(); next != null; next = inbox.poll()) {
      waiting.addLast(next);
    }
  }

  /// Passes to `reject` the appends that arrived after the loop closed.
  void drainInbox(Consumer<PendingAppend> reject) {
    for (PendingAppend next = inbox.poll(); next != null; next = inbox.poll()) {
      release(next);
      reject.accept(next);
    }
  }
}
