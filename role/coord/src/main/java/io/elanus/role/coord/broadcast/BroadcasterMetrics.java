package io.elanus.role.coord.broadcast;

import io.elanus.base.time.Clock;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;

/// Meters of the broadcaster.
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
        Counter.builder(NAME + "_append_retry")
            .description("Broadcasts whose appends were tried again")
            .register(registry);
    this.callbackRetries =
        Counter.builder(NAME + "_ack_callback_retry")
            .description("Ack callbacks that were tried again")
            .register(registry);
    this.execution =
        Timer.builder(NAME + "_execution_duration")
            .description("From the grant of a broadcast's keys to the end of its callback")
            .register(registry);
    this.lockWait =
        Timer.builder(NAME + "_acquire_lock_duration")
            .description("Waits for resource keys")
            .register(registry);
  }

  private static void registerStateGauge(
      MeterRegistry registry, String state, AtomicInteger count) {
    Gauge.builder(NAME, count, AtomicInteger::get)
        .description("Broadcasts by state")
        .tag("state", state)
        .register(registry);
  }

  /// A broadcast has begun, or was taken up; it counts until it is done.
  void trackTask(BroadcastTask task, Clock clock) {
    pending.incrementAndGet();
    long startNanos = clock.nanoTime();
    task.done.whenComplete((_, failure) -> {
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
