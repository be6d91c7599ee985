package io.elanus.role.data;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;

/// The metrics of one type of DataNode task.
///
/// Thread-safe.
final class TaskMetrics {
  private final AtomicInteger running = new AtomicInteger();
  private final Counter succeeded;
  private final Counter failed;
  private final Timer latency;

  /// Registers the meters of `type`. The timer `latencyName` measures the successful tasks.
  TaskMetrics(MeterRegistry registry, String type, String latencyName) {
    Gauge.builder("elanus_datanode_tasks_running", running, AtomicInteger::get)
        .description("Number of running tasks")
        .tag("task_type", type)
        .register(registry);
    this.succeeded = counter(registry, type, "success");
    this.failed = counter(registry, type, "fail");
    this.latency =
        Timer.builder(latencyName).description("Duration of successful tasks").register(registry);
  }

  private static Counter counter(MeterRegistry registry, String type, String status) {
    return Counter.builder("elanus_datanode_tasks")
        .description("Number of finished tasks, not counting cancelled ones")
        .tags("task_type", type, "status", status)
        .register(registry);
  }

  void onStarted() {
    running.incrementAndGet();
  }

  void onSucceeded(Duration elapsed) {
    running.decrementAndGet();
    succeeded.increment();
    latency.record(elapsed);
  }

  void onFailed(boolean wasCancelled) {
    running.decrementAndGet();
    if (!wasCancelled) {
      failed.increment();
    }
  }
}
