package io.elanus.role.proxy.node;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorType;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Clock;
import io.elanus.role.proxy.api.PermissionDenied;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SlowQuery;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.role.proxy.usage.Tally.Measure;
import io.elanus.role.proxy.usage.UsageLedger;
import io.elanus.role.proxy.usage.UsageLedger.Call;
import io.elanus.wire.access.Caller;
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
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// Records the totals of the `milvus_proxy_*` request metrics, charges requests to the
/// [UsageLedger], and writes the slow query log. Meters are registered once per operation and then
/// looked up without locking.
///
/// Thread-safe.
final class ProxyMetrics {
  private final MeterRegistry registry;
  private final Threads threads;
  private final Clock clock;
  private final UsageLedger usage;
  private final Duration slowThreshold;
  private final SlowQueryLog slowQueries;
  private final Map<Operation, Timer> successLatencies = new EnumMap<>(Operation.class);
  private final ConcurrentMap<String, Meters> operations = new ConcurrentHashMap<>();
  private final ConcurrentMap<Operation, Counter> rowCounters = new ConcurrentHashMap<>();
  private final Counter cacheHits;
  private final Counter cacheMisses;

  ProxyMetrics(MeterRegistry registry, Threads threads, UsageLedger usage, Duration slowThreshold) {
    this.registry = registry;
    this.threads = threads;
    this.clock = threads.clock();
    this.usage = usage;
    this.slowThreshold = slowThreshold;
    this.cacheHits = cacheCounter("hit");
    this.cacheMisses = cacheCounter("miss");
    this.slowQueries = new SlowQueryLog(clock);
    for (Operation read : UsageLedger.READS) {
      registerSuccessLatency(read, "milvus_proxy_sq_latency", "query_type");
    }
    for (Operation write : UsageLedger.WRITES) {
      registerSuccessLatency(write, "milvus_proxy_mutation_latency", "msg_type");
    }
    usage.expectRequests();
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
    slowCounter(operation);
  }

  /// Returns Milvus's label value for a read or write, such as `hybrid_search`.
  private static String typeOf(Operation operation) {
    return operation.name().toLowerCase(Locale.ROOT);
  }

  private Counter slowCounter(Operation operation) {
    return registry.counter("milvus_proxy_slow_query_count", "msg_type", typeOf(operation));
  }

  long successfulReads() {
    return UsageLedger.READS.stream().map(successLatencies::get).mapToLong(Timer::count).sum();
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
  private void recordRows(Operation operation, long rows) {
    if (rows > 0) {
      rowCounters
          .computeIfAbsent(
              operation,
              _ -> registry.counter("milvus_proxy_" + typeOf(operation) + "_vectors_count"))
          .increment((double) rows);
    }
  }

  /// Counts the error if the frontend ends the request with one.
  void watchForError(CallContext context) {
    Caller caller = context.caller();
    UsageLedger.joinStep(caller);
    caller
        .account()
        .onFailure(failure -> {
          // The frontend has failed to convert the request or the response.
          if (!caller.account().hasFailedCall() && !PermissionDenied.isCauseOf(failure)) {
            meters(caller.operation().wireName()).total().increment();
            recordFailure(
                caller,
                caller.operation(),
                WireStatus.classify(failure),
                Duration.ZERO,
                /* cpuNanos= */ 0);
          }
          usage.recordError(caller);
        });
  }

  /// Runs and measures an operation. A thrown exception becomes a failed future, and every failure
  /// is converted to a [DbException].
  <T> CompletableFuture<T> measure(
      Operation operation, CallContext context, Supplier<CompletableFuture<T>> work) {
    return measure(operation, context, work, _ -> 0, /* details= */ null);
  }

  /// Measures an insert, upsert or delete, and logs it if it is slow.
  CompletableFuture<WriteResponse> measureWrite(
      Operation operation,
      CallContext context,
      WriteRequest request,
      Supplier<CompletableFuture<WriteResponse>> work) {
    ToLongFunction<WriteResponse> rows =
        switch (request) {
          case WriteRequest.Insert _ -> WriteResponse::inserted;
          case WriteRequest.Upsert _, WriteRequest.Update _ -> WriteResponse::upserted;
          case WriteRequest.Delete _ -> WriteResponse::deleted;
        };
    return measure(
        operation,
        context,
        work,
        rows,
        new SlowDetails<>(() -> SlowQueryLog.targetOf(request), /* longestWait= */ null));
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
        operation,
        context,
        work,
        _ -> operation == Operation.SEARCH ? nq : 0,
        new SlowDetails<>(() -> SlowQueryLog.targetOf(target, nq), longestWait));
  }

  /// What the slow query log says about a read or write.
  private record SlowDetails<T>(
      Supplier<SlowQuery.Target> target, @Nullable Function<T, ReadResponse.Wait> longestWait) {
    ReadResponse.@Nullable Wait waitOf(@Nullable T response) {
      return (response == null || longestWait == null) ? null : longestWait.apply(response);
    }
  }

  private <T> CompletableFuture<T> measure(
      Operation operation,
      CallContext context,
      Supplier<CompletableFuture<T>> work,
      ToLongFunction<T> rowsOf,
      @Nullable SlowDetails<T> details) {
    Meters meters = meters(operation.wireName());
    meters.total().increment();
    watchForError(context);
    long start = clock.nanoTime();
    // A small request is validated, converted and routed before `work` returns. The pools charge
    // the steps that run on them, and so does a frontend's step that includes this call.
    long cpuStart = threads.cpuNanos();
    CompletableFuture<T> result = Futures.call(work);
    long cpuNanos = UsageLedger.joinStep(context.caller()) ? 0 : threads.cpuNanos() - cpuStart;
    return result.handle((value, failure) -> {
      Duration elapsed = Duration.ofNanos(clock.nanoTime() - start);
      meters.latency().record(elapsed);
      if (details != null && elapsed.compareTo(slowThreshold) > 0) {
        slowCounter(operation).increment();
        slowQueries.add(
            operation.wireName(),
            context,
            details.target().get(),
            elapsed,
            details.waitOf(value),
            failure);
      }
      if (failure == null) {
        long rows = rowsOf.applyAsLong(value);
        recordSuccess(operation, elapsed, rows);
        meters.success().increment();
        usage.record(
            context.caller(),
            new Call(operation, Measure.SUCCEEDED, elapsed.toNanos(), cpuNanos, rows));
        return value;
      }
      DbException error = WireStatus.classify(failure);
      context.span().failed(error);
      recordFailure(context.caller(), operation, error, elapsed, cpuNanos);
      throw error;
    });
  }

  private void recordFailure(
      Caller caller, Operation operation, DbException error, Duration elapsed, long cpuNanos) {
    Meters meters = meters(operation.wireName());
    boolean isRejected = error.type() == ErrorType.INPUT;
    (isRejected ? meters.rejected() : meters.fail()).increment();
    caller.account().markFailedCall();
    Measure outcome = isRejected ? Measure.REJECTED : Measure.FAILED;
    usage.record(caller, new Call(operation, outcome, elapsed.toNanos(), cpuNanos, /* rows= */ 0));
  }

  private void recordSuccess(Operation operation, Duration elapsed, long rows) {
    Timer latency = successLatencies.get(operation);
    if (latency != null) {
      latency.record(elapsed);
      recordRows(operation, rows);
    }
  }
}
