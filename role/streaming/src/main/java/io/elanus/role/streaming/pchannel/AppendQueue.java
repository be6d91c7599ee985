package io.elanus.role.streaming.pchannel;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.ArrayDeque;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Appends that wait for the sequencer, bounded by count; an append counts until it is answered, so
/// what is in flight is bounded too.
///
/// Thread-safe for `offer` and `answered`; the rest is owned by the sequencer's loop.
final class AppendQueue {
  private final int maxCount;

  private final ConcurrentLinkedQueue<PendingAppend> inbox = new ConcurrentLinkedQueue<>();
  private final ArrayDeque<PendingAppend> waiting = new ArrayDeque<>();
  private final AtomicInteger count = new AtomicInteger();

  AppendQueue(int maxCount) {
    this.maxCount = maxCount;
  }

  /// Takes `append`, or answers the error that says why not (4, retriable).
  @Nullable DbException offer(PendingAppend append) {
    int queued = count.incrementAndGet();
    if (queued > maxCount) {
      release();
      return DbException.of(
          ErrorCode.TOO_MANY_REQUESTS,
          "append to " + append.vchannel() + ": " + (queued - 1) + " appends are waiting");
    }
    inbox.add(append);
    return null;
  }

  /// To be called once for each append that was taken, when it has been answered.
  void release() {
    count.decrementAndGet();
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

  boolean isEmpty() {
    return peek() == null;
  }

  /// What waits now, in order.
  Iterable<PendingAppend> all() {
    refill();
    return waiting;
  }

  private void refill() {
    for (PendingAppend next = inbox.poll(); next != null; next = inbox.poll()) {
      waiting.addLast(next);
    }
  }

  /// Hands out what no pump will see any more, because the loop is closed.
  void drainInbox(Consumer<PendingAppend> reject) {
    for (PendingAppend next = inbox.poll(); next != null; next = inbox.poll()) {
      release();
      reject.accept(next);
    }
  }

  int count() {
    return count.get();
  }
}
