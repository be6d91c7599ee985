package io.elanus.role.streaming.flush;

import io.elanus.base.id.PChannel;
import io.elanus.role.streaming.memory.WalMemory;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/// The metrics shared by all flushers of a node.
///
/// Thread-safe.
public final class FlushMetrics {
  private final MeterRegistry registry;
  private final Counter segments;
  private final Counter rows;
  private final Counter bytes;
  private final Counter deltas;
  private final Counter retries;

  public FlushMetrics(MeterRegistry registry, WalMemory memory) {
    this.registry = registry;
    this.segments = counter("elanus_streamingnode_flush_segment", "Segments flushed");
    this.rows = counter("elanus_streamingnode_flush_rows", "Rows flushed");
    this.bytes = counter("elanus_streamingnode_flush_bytes", "Bytes of flushed segments");
    this.deltas = counter("elanus_streamingnode_flush_delta", "Deletes flushed to delta logs");
    this.retries =
        counter(
            "elanus_streamingnode_flush_retry", "Flush operations that failed and were retried");
    Gauge.builder("milvus_wal_growing_segment_bytes", memory.bufferedRowBytes(), AtomicLong::get)
        .description("Bytes of buffered rows in unflushed segments")
        .register(registry);
  }

  private Counter counter(String name, String description) {
    return Counter.builder(name).description(description).register(registry);
  }

  List<Meter> registerGauges(
      PChannel pchannel,
      Supplier<Number> tickMs,
      Supplier<Number> backlogObjects,
      Supplier<Number> backlogBytes) {
    return List.of(
        Gauge.builder("milvus_wal_flusher_time_tick", () -> tickMs.get().doubleValue() / 1000)
            .description("Physical time in Unix seconds of the last tick that the flusher consumed")
            .tag("channel_name", pchannel.name())
            .register(registry),
        Gauge.builder("elanus_wal_backlog_bytes", backlogBytes)
            .description("Bytes of the WAL that the next owner of the channel would have to replay")
            .tag("channel_name", pchannel.name())
            .register(registry),
        Gauge.builder("elanus_wal_backlog_objects", backlogObjects)
            .description("WAL objects that the next owner of the channel would have to replay")
            .tag("channel_name", pchannel.name())
            .register(registry));
  }

  void removeGauges(List<Meter> gauges) {
    gauges.forEach(registry::remove);
  }

  void recordSegmentFlush(int rowCount, long byteCount) {
    segments.increment();
    rows.increment(rowCount);
    bytes.increment((double) byteCount);
  }

  void recordDeltaFlush(int deletes) {
    deltas.increment(deletes);
  }

  void recordRetry() {
    retries.increment();
  }
}
