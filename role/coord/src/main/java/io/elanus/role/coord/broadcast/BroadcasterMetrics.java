package io.elanus.role.coord.broadcast;

import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;

/// The broadcaster's metrics.
///
/// Thread-safe.
public final class BroadcasterMetrics {
  private static final String NAME = "milvus_streamingcoord_broadcaster_task";

  private final AtomicInteger pending = new AtomicInteger();
  private final AtomicInteger tombstones = new AtomicInteger();
  private final Counter appendRetries;
  private final Counter callbackRetries;
  private final Timer execution;
  private final Timer lockWait;

  public BroadcasterMetrics(MeterRegistry registry) {
    registerStateGauge(registry, "pending", pending);
    registerStateGauge(registry, "tombstone", tombstones);
    this.appendRetries =
        Counter.builder("elanus_broadcaster_append_retry")
            .description("Number of retried broadcast appends.")
            .register(registry);
    this.callbackRetries =
        Counter.builder("elanus_broadcaster_ack_callback_retry")
            .description("Number of retried ack callbacks.")
            .register(registry);
    this.execution =
        Timer.builder(NAME + "_execution_duration")
            .description("Time from the creation of a broadcast task to the end of its callback.")
            .register(registry);
    this.lockWait =
        Timer.builder(NAME + "_acquire_lock_duration")
            .description("Time spent waiting for resource keys.")
            .register(registry);
  }

  private static void registerStateGauge(
      MeterRegistry registry, String state, AtomicInteger count) {
    Gauge.builder(NAME, count, AtomicInteger::get)
        .description("Number of broadcast tasks by state.")
        .tag("state", state)
        .register(registry);
  }

  /// Counts a new or recovered task as pending until it finishes.
  void trackTask(BroadcastTask task, Clock clock) {
    pending.incrementAndGet();
    long startNanos = clock.nanoTime();
    Futures.onComplete(
        task.done,
        (_, failure) -> {
          pending.decrementAndGet();
          if (failure == null) {
            execution.record(Duration.ofNanos(clock.nanoTime() - startNanos));
          }
        });
  }

  void setTombstoneCount(int count) {
    tombstones.set(count);
  }

  void appendRetried() {
    appendRetries.increment();
  }

  void callbackRetried() {
    callbackRetries.increment();
  }

  void recordLockWait(long waitedNanos) {
    lockWait.record(Duration.ofNanos(waitedNanos));
  }
}
