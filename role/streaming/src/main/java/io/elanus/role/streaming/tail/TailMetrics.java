package io.elanus.role.streaming.tail;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.concurrent.atomic.AtomicInteger;

/// The metrics shared by all WAL readers of a node.
///
/// Thread-safe.
public final class TailMetrics {
  private final AtomicInteger scanners;
  private final Counter scanned;

  public TailMetrics(MeterRegistry registry) {
    this.scanners = registry.gauge("milvus_wal_scanner_total", new AtomicInteger());
    this.scanned =
        Counter.builder("milvus_wal_scan_message")
            .description("Messages that lagging readers read from the log instead of the cache")
            .register(registry);
  }

  void addScanners(int change) {
    scanners.addAndGet(change);
  }

  void recordScan(int messages) {
    scanned.increment(messages);
  }
}
