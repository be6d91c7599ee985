package io.elanus.role.proxy.node;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorType;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SlowQuery;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.status.WireStatus;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.DistributionSummary;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Records the `milvus_proxy_*` request metrics and writes the slow query log. Meters are
/// registered once per operation and then looked up without locking.
///
/// Thread-safe.
final class ProxyMetrics {
  private static final List<Operation> READS =
      List.of(Operation.SEARCH, Operation.HYBRID_SEARCH, Operation.QUERY);

  private final MeterRegistry registry;
  private final Clock clock;
  private final Duration slowThreshold;
  private final SlowQueryLog slowQueries;
  private final Map<Operation, Timer> successLatencies = new EnumMap<>(Operation.class);
  private final ConcurrentMap<String, Meters> operations = new ConcurrentHashMap<>();
  private final ConcurrentMap<String, Counter> rowCounters = new ConcurrentHashMap<>();
  private final Counter cacheHits;
  private final Counter cacheMisses;

  ProxyMetrics(MeterRegistry registry, Clock clock, Duration slowThreshold) {
    this.registry = registry;
    this.clock = clock;
    this.slowThreshold = slowThreshold;
    this.cacheHits = cacheCounter("hit");
    this.cacheMisses = cacheCounter("miss");
    this.slowQueries = new SlowQueryLog(clock);
    for (Operation read : READS) {
      registerSuccessLatency(read, "milvus_proxy_sq_latency", "query_type");
      slowCounter(read);
    }
    for (Operation write : List.of(Operation.INSERT, Operation.UPSERT, Operation.DELETE)) {
      registerSuccessLatency(write, "milvus_proxy_mutation_latency", "msg_type");
    }
  }

  private void registerSuccessLatency(Operation operation, String name, String label) {
    successLatencies.put(
        operation,
        Timer.builder(name)
            .description("Latency of successful requests.")
            .tag(label, typeOf(operation))
            .register(registry));
    // A series that starts at zero lets `rate` and `increase` see its first requests.
    meters(operation.wireName());
  }

  /// Returns Milvus's label value for a read or write, such as `hybrid_search`.
  private static String typeOf(Operation operation) {
    return operation.name().toLowerCase(Locale.ROOT);
  }

  private Counter slowCounter(Operation operation) {
    return registry.counter("milvus_proxy_slow_query_count", "msg_type", typeOf(operation));
  }

  long successfulReads() {
    return READS.stream().map(successLatencies::get).mapToLong(Timer::count).sum();
  }

  List<SlowQuery> slowQueries() {
    return slowQueries.recent();
  }

  private Counter cacheCounter(String state) {
    return Counter.builder("milvus_proxy_cache_hit_count")
        .description("Lookups in the proxy's collection cache.")
        .tag("cache_name", "collection")
        .tag("cache_state", state)
        .register(registry);
  }

  void recordCacheLookup(boolean hit) {
    (hit ? cacheHits : cacheMisses).increment();
  }

  /// Returns the counter of cached routes that a read found outdated.
  Counter staleRoutes() {
    return Counter.builder("elanus_proxy_stale_route")
        .description("Cached routes that a read found outdated.")
        .register(registry);
  }

  /// Returns the distribution of the number of requests per timestamp allocation.
  DistributionSummary timestampBatches() {
    return DistributionSummary.builder("elanus_proxy_timestamp_batch_size")
        .description("Number of requests served by one timestamp allocation.")
        .register(registry);
  }

  /// The meters of one operation.
  private record Meters(
      Counter total, Counter success, Counter fail, Counter rejected, Timer latency) {}

  private Meters meters(String operation) {
    Meters cached = operations.get(operation);
    return cached != null ? cached : operations.computeIfAbsent(operation, this::register);
  }

  private Meters register(String operation) {
    Timer latency =
        Timer.builder("milvus_proxy_req_latency")
            .description("Time from the arrival of a request to its response.")
            .tag("function_name", operation)
            .register(registry);
    return new Meters(
        requestCounter(operation, "total"),
        requestCounter(operation, "success"),
        requestCounter(operation, "fail"),
        requestCounter(operation, "rejected"),
        latency);
  }

  private Counter requestCounter(String operation, String status) {
    return Counter.builder("milvus_proxy_req_count")
        .description("Requests by operation and outcome. Client errors count as rejected.")
        .tag("function_name", operation)
        .tag("status", status)
        .register(registry);
  }

  /// Adds to a row counter such as `insert_vectors_count` or `search_vectors_count`.
  void recordRows(String meter, long rows) {
    if (rows > 0) {
      rowCounters
          .computeIfAbsent(meter, name -> registry.counter("milvus_proxy_" + name))
          .increment((double) rows);
    }
  }

  /// Runs and measures an operation. A thrown exception becomes a failed future, and every failure
  /// is converted to a [DbException].
  <T> CompletableFuture<T> measure(
      String operation, CallContext context, Supplier<CompletableFuture<T>> work) {
    return measure(operation, context, work, (_, _, _) -> {});
  }

  /// Measures an insert, upsert or delete.
  <T> CompletableFuture<T> measureWrite(
      Operation operation, CallContext context, Supplier<CompletableFuture<T>> work) {
    return measure(
        operation.wireName(),
        context,
        work,
        (elapsed, _, failure) -> recordSuccess(operation, elapsed, failure));
  }

  /// Measures a read of `nq` query vectors, and logs it with its longest shard wait if it is slow.
  <T> CompletableFuture<T> measureRead(
      Operation operation,
      CallContext context,
      ReadTarget target,
      int nq,
      Function<T, ReadResponse.Wait> longestWait,
      Supplier<CompletableFuture<T>> work) {
    return measure(
        operation.wireName(),
        context,
        work,
        (elapsed, response, failure) -> {
          recordSuccess(operation, elapsed, failure);
          if (elapsed.compareTo(slowThreshold) > 0) {
            slowCounter(operation).increment();
            slowQueries.add(
                operation.wireName(),
                context,
                SlowQueryLog.targetOf(target, nq),
                elapsed,
                response == null ? null : longestWait.apply(response),
                failure);
          }
        });
  }

  private void recordSuccess(Operation operation, Duration elapsed, @Nullable Throwable failure) {
    Timer latency = successLatencies.get(operation);
    if (latency != null && failure == null) {
      latency.record(elapsed);
    }
  }

  /// Receives the outcome of an operation.
  @FunctionalInterface
  private interface CompletionListener<T> {
    void onCompletion(Duration elapsed, @Nullable T response, @Nullable Throwable failure);
  }

  private <T> CompletableFuture<T> measure(
      String operation,
      CallContext context,
      Supplier<CompletableFuture<T>> work,
      CompletionListener<T> listener) {
    Meters meters = meters(operation);
    meters.total().increment();
    long start = clock.nanoTime();
    return Futures.call(work)
        .handle((value, failure) -> {
          Duration elapsed = Duration.ofNanos(clock.nanoTime() - start);
          meters.latency().record(elapsed);
          listener.onCompletion(elapsed, value, failure);
          if (failure == null) {
            meters.success().increment();
            return value;
          }
          DbException error = WireStatus.classify(failure);
          context.span().failed(error);
          (error.type() == ErrorType.INPUT ? meters.rejected() : meters.fail()).increment();
          throw error;
        });
  }
}
