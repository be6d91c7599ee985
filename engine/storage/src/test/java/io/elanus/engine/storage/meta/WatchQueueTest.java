package io.elanus.engine.storage.meta;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/// Tests delivery when the listener's executor rejects a task.
class WatchQueueTest {
  @Test
  void retriesRejectedLossNotificationOnNextEvent() {
    AtomicBoolean full = new AtomicBoolean(true);
    List<Throwable> losses = new ArrayList<>();
    WatchListener listener =
        new WatchListener() {
          @Override
          public void onEvents(List<WatchEvent> events) {
            throw new AssertionError("after a loss: " + events);
          }

          @Override
          public void onLost(Throwable reason) {
            losses.add(reason);
          }
        };
    WatchQueue queue =
        new WatchQueue(
            task -> {
              if (full.get()) {
                throw new RejectedExecutionException();
              }
              task.run();
            },
            listener);
    DbException reason = DbException.of(ErrorCode.SERVICE_UNAVAILABLE);
    queue.fail(reason);
    full.set(false);

    queue.offer(List.of(new WatchEvent.Deleted("a", 1)));

    assertThat(losses).containsExactly(reason);
  }
}
