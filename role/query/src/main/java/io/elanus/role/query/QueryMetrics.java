package io.elanus.role.query;

import io.elanus.base.id.PChannel;
import io.elanus.base.work.WorkCounts;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;

/// The `milvus_querynode_*` metrics of delegators and QueryNodes.
///
/// ServiceTime (Milvus's tSafe) is the time tick up to which the shard has applied its WAL. In
/// metric names, `sq` stands for search and query.
///
/// Thread-safe.
public final class QueryMetrics {
  private static final String PREFIX = "milvus_querynode_";

  private final MeterRegistry registry;
  private final ReadMeters search;
  private final ReadMeters query;
  private final Timer waitTime;
  private final Timer loadTime;
  private final Counter consumed;
  private final Counter executions;
  private final Counter scannedCandidates;
  private final Counter rescoredRows;
  private final Counter diskReadBytes;
  private final AtomicLong segments = new AtomicLong();
  private final AtomicLong entities = new AtomicLong();
  private final AtomicLong entityBytes = new AtomicLong();
  private final AtomicLong shards = new AtomicLong();
  private final AtomicLong waiting = new AtomicLong();

  /// The meters of one `query_type`.
  private record ReadMeters(Counter total, Counter success, Counter failed, Timer latency) {}

  public QueryMetrics(MeterRegistry registry) {
    this.registry = registry;
    this.search = readMeters("search");
    this.query = readMeters("query");
    this.waitTime =
        timer("sq_wait_tsafe_latency", "Time a read waits for its guarantee timestamp", "all");
    this.loadTime = timer("load_segment_latency", "Time to load a sealed segment", "all");
    this.consumed =
        Counter.builder(PREFIX + "consume_msg_count")
            .description("WAL messages applied by shard delegators")
            .register(registry);
    this.executions = workCounter("executions", "Reads of segments by delegators and QueryNodes");
    this.scannedCandidates = workCounter("scanned_candidates", "Rows that vector indexes examined");
    this.rescoredRows = workCounter("rescored_rows", "Rows scored with their original vectors");
    this.diskReadBytes = workCounter("disk_read_bytes", "Bytes that reads fetched from disk");
    registry.gauge(PREFIX + "segment_num", segments);
    registry.gauge(PREFIX + "entity_num", entities);
    registry.gauge(PREFIX + "entity_size", entityBytes);
    registry.gauge(PREFIX + "dml_vchannel_num", shards);
    registry.gauge(PREFIX + "read_task_unsolved_len", waiting);
  }

  /// Returns how often delegators and QueryNodes have read segments.
  public long executions() {
    return (long) executions.count();
  }

  /// Returns the number of delegators.
  public long openShards() {
    return shards.get();
  }

  private ReadMeters readMeters(String type) {
    return new ReadMeters(
        counter(type, "total"),
        counter(type, "success"),
        counter(type, "fail"),
        timer("sq_req_latency", "Latency of a shard read, including the guarantee wait", type));
  }

  private Counter counter(String type, String status) {
    return Counter.builder(PREFIX + "sq_req_count")
        .description("Number of shard reads")
        .tag("query_type", type)
        .tag("status", status)
        .register(registry);
  }

  private Counter workCounter(String name, String description) {
    return Counter.builder("elanus_querynode_" + name).description(description).register(registry);
  }

  private Timer timer(String name, String description, String type) {
    return Timer.builder(PREFIX + name)
        .description(description)
        .tag("query_type", type)
        .register(registry);
  }

  /// Registers a gauge that samples `state`.
  public <T> void gauge(String name, T state, ToDoubleFunction<T> value) {
    registry.gauge(name, state, value);
  }

  /// Registers the gauge for the lag of a PChannel's slowest shard, in milliseconds. One gauge per
  /// PChannel keeps cardinality independent of the number of collections. Unregister it with
  /// [#remove].
  public Meter registerLag(PChannel pchannel, Supplier<Number> ms) {
    return Gauge.builder(PREFIX + "consume_tt_lag_ms", ms)
        .description("Lag of the slowest shard's ServiceTime in milliseconds")
        .tag("channel_name", pchannel.name())
        .register(registry);
  }

  public void remove(Meter meter) {
    registry.remove(meter);
  }

  /// Records a finished read. `totalNanos` includes `waitNanos`, the guarantee wait.
  public void recordRead(boolean isSearch, boolean succeeded, long totalNanos, long waitNanos) {
    ReadMeters meters = isSearch ? search : query;
    meters.total.increment();
    (succeeded ? meters.success : meters.failed).increment();
    meters.latency.record(Duration.ofNanos(totalNanos));
    if (waitNanos > 0) {
      waitTime.record(Duration.ofNanos(waitNanos));
    }
  }

  /// Records the work that this process did for a read, whether or not the read succeeded.
  public void recordWork(WorkCounts work) {
    executions.increment();
    scannedCandidates.increment((double) work.scannedCandidates());
    rescoredRows.increment((double) work.rescoredRows());
    diskReadBytes.increment((double) work.diskReadBytes());
  }

  public void recordLoad(long nanos) {
    loadTime.record(Duration.ofNanos(nanos));
  }

  /// Adjusts the gauges of loaded segments. All arguments are negative for a release.
  public void addSegments(int delta, long rows, long bytes) {
    segments.addAndGet(delta);
    entities.addAndGet(rows);
    entityBytes.addAndGet(bytes);
  }

  public void addShards(int delta) {
    shards.addAndGet(delta);
  }

  public void addWaitingReads(int delta) {
    waiting.addAndGet(delta);
  }

  public void recordConsumed(int messages) {
    consumed.increment(messages);
  }
}
