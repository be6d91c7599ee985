package io.elanus.role.streaming.pchannel;

import io.elanus.base.id.PChannel;
import io.elanus.role.streaming.recovery.IdempotencyWindow;
import io.elanus.role.streaming.timetick.TickWatermark;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;

/// The metrics shared by all sequencers of a node.
///
/// Thread-safe.
public final class SequencerMetrics {
  private final MeterRegistry registry;
  private final Counter messages;
  private final Counter bytes;
  private final Counter failures;
  private final Counter insertRows;
  private final Counter deleteRows;
  private final Counter segments;
  private final Timer duration;
  private final Timer tickInterval;

  public SequencerMetrics(MeterRegistry registry) {
    this.registry = registry;
    this.messages = counter("milvus_wal_append_message", "Messages appended to WALs");
    this.bytes = counter("elanus_wal_append_message_bytes", "Encoded bytes appended to WALs");
    this.failures = counter("elanus_wal_append_failure", "WAL batches that failed");
    this.insertRows = counter("elanus_wal_insert_rows", "Rows inserted");
    this.deleteRows = counter("elanus_wal_delete_rows", "Keys deleted");
    this.segments = counter("elanus_wal_segments_created", "Growing segments created");
    this.duration =
        Timer.builder("milvus_wal_append_message_duration")
            .description("Time from the arrival of an append to its acknowledgment")
            .register(registry);
    this.tickInterval =
        Timer.builder("elanus_wal_sync_time_tick_interval")
            .description("Time between consecutive ticks published to a channel's readers")
            .register(registry);
  }

  private Counter counter(String name, String description) {
    return Counter.builder(name).description(description).register(registry);
  }

  /// Registers the meters of a PChannel. Pass the result to [#removeGauges] on close.
  List<Meter> registerGauges(PChannel pchannel, TickWatermark ticks, IdempotencyWindow window) {
    return List.of(
        gauge("milvus_wal_last_allocated_time_tick", pchannel, ticks::allocatedMs),
        gauge("milvus_wal_last_confirmed_time_tick", pchannel, ticks::confirmedMs),
        Gauge.builder("elanus_wal_idempotency_keys", window::size)
            .description("Idempotency keys of writes that the channel remembers")
            .tag("channel_name", pchannel.name())
            .register(registry),
        Gauge.builder("elanus_wal_idempotency_window_seconds", () -> window.oldestAge().toSeconds())
            .description("Age of the oldest idempotency key that the channel remembers")
            .tag("channel_name", pchannel.name())
            .register(registry),
        FunctionCounter.builder(
                "elanus_wal_idempotency_evictions", window, IdempotencyWindow::evictions)
            .description("Idempotency keys that were evicted for lack of memory")
            .tag("channel_name", pchannel.name())
            .register(registry));
  }

  private Gauge gauge(String name, PChannel pchannel, Supplier<Number> ms) {
    return Gauge.builder(name, () -> ms.get().doubleValue() / 1000)
        .description("Physical time of the tick in Unix seconds")
        .tag("channel_name", pchannel.name())
        .register(registry);
  }

  void removeGauges(List<Meter> meters) {
    meters.forEach(registry::remove);
  }

  void recordBatch(int messageCount, long byteCount) {
    messages.increment(messageCount);
    bytes.increment((double) byteCount);
  }

  void recordFailure() {
    failures.increment();
  }

  /// Records the time between two published ticks.
  void recordTickInterval(long nanos) {
    tickInterval.record(Duration.ofNanos(nanos));
  }

  void recordLatency(long nanos) {
    duration.record(Duration.ofNanos(nanos));
  }

  void recordUnit(WalUnit unit) {
    for (WalMessage message : unit.messages()) {
      switch (message.body()) {
        case Message.Insert insert -> insertRows.increment(insert.rows().rows());
        case Message.Delete delete -> deleteRows.increment(delete.keys().size());
        case Message.CreateSegment _ -> segments.increment();
        default -> {}
      }
    }
  }
}
