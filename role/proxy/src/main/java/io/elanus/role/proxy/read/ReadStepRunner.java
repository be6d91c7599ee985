package io.elanus.role.proxy.read;

import io.elanus.base.loop.LoopThread;
import io.elanus.base.loop.Threads;
import io.elanus.base.work.Execution;
import io.elanus.base.work.FairPool;
import io.elanus.engine.expr.parse.FilterExpressions;
import io.elanus.engine.expr.parse.FilterSizeEstimator;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.cache.ClusterVersionCache;
import io.elanus.role.proxy.plan.OutputPlan;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.role.proxy.usage.UsageLedger;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.OutputLimit;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// Runs the CPU-bound steps of a read, such as planning and merging. Each step is cancellable and
/// is charged to the request's memory reservation. Small steps run on the calling thread and the
/// others on a pool.
///
/// Thread-safe.
public final class ReadStepRunner implements AutoCloseable {
  private static final int QUEUE_CAPACITY = 4096;

  /// The most bytes that a step may allocate and read on the calling thread, which may be an event
  /// loop.
  private static final long INLINE_BYTES = 256 << 10;

  /// Estimated heap for the key, score and position of a merged row.
  private static final long ROW_BYTES = 20;

  private final FairPool pool;
  private final long maxOutputBytes;
  private final ClusterVersionCache version;

  public ReadStepRunner(
      Threads threads, UsageLedger usage, long maxOutputBytes, ClusterVersionCache version) {
    this.pool =
        new FairPool(threads, "proxy/reduce", threads.cores(), QUEUE_CAPACITY)
            .metered(usage::recordTask);
    this.maxOutputBytes = maxOutputBytes;
    this.version = version;
  }

  private record Planned<T>(T plan, boolean hasTolerance) {}

  /// Runs a step that parses `filters` and plans a request. Fails with OPERATION_UNSUPPORTED if the
  /// cluster version allows nodes that cannot parse them.
  public <T> CompletableFuture<T> plan(
      CallContext context, CachedCollection collection, List<String> filters, Supplier<T> step) {
    long bytes = 0;
    long passes = filters.size();
    boolean mayBeSlow = false;
    for (String filter : filters) {
      bytes += FilterSizeEstimator.of(filter);
      mayBeSlow |= FilterSizeEstimator.mayHaveRegex(filter);
      for (int at = filter.indexOf('{'); at >= 0; at = filter.indexOf('{', at + 1)) {
        passes++;
      }
    }
    // Each filter and each placeholder may process the rest of the request, such as its templates.
    mayBeSlow |=
        passes > 1
            && LoopThread.isCurrent()
            && passes * context.memory().bytes() > LoopThread.MAX_REQUEST_BYTES;
    Supplier<Planned<T>> checked =
        () ->
            new Planned<>(
                step.get(), filters.stream().anyMatch(FilterExpressions::hasToleranceOption));
    return run(context, collection.id(), bytes, !mayBeSlow && bytes <= INLINE_BYTES, checked)
        .thenCompose(planned ->
            planned.hasTolerance
                ? version
                    .require(context, ClusterVersion.TYPOS, "text_match with fuzziness or prefix")
                    .thenApply(_ -> planned.plan)
                : CompletableFuture.completedFuture(planned.plan));
  }

  /// Runs a step that builds or applies an analyzer outside any collection.
  <T> CompletableFuture<T> analyze(CallContext context, long expectedBytes, Supplier<T> step) {
    return run(
        context,
        AnalyzerTask.class,
        Math.min(expectedBytes, context.memory().pool().guaranteedBytes()),
        /* inline= */ false,
        step);
  }

  /// Runs a step that applies the analyzers of a collection.
  public <T> CompletableFuture<T> analyze(
      CallContext context, CachedCollection collection, Supplier<T> step) {
    return run(context, collection.id(), /* expectedBytes= */ 0, /* inline= */ false, step);
  }

  /// Runs a step that merges or reorders `rows` rows without reading their fields.
  public <T> CompletableFuture<T> merge(
      CallContext context, CachedCollection collection, long rows, Supplier<T> step) {
    return run(context, collection, ROW_BYTES * rows, /* readBytes= */ 0, step);
  }

  /// Runs a step that ranks, groups or aggregates `inputs` and may read their fields.
  public <T> CompletableFuture<T> rank(
      CallContext context, CachedCollection collection, List<RankedRows> inputs, Supplier<T> step) {
    long rows = 0;
    long bytes = 0;
    for (RankedRows input : inputs) {
      rows += input.keys().size();
      bytes += input.fetchedBytes();
    }
    return runOffLoop(context, collection, ROW_BYTES * rows, bytes, step);
  }

  /// Runs a step that sorts or aggregates `inputBytes` of columns, and may copy them.
  public <T> CompletableFuture<T> reduce(
      CallContext context, CachedCollection collection, long inputBytes, Supplier<T> step) {
    return runOffLoop(context, collection, inputBytes, inputBytes, step);
  }

  /// Runs a step whose time also grows with the sort keys, aggregates or predicates of the request.
  private <T> CompletableFuture<T> runOffLoop(
      CallContext context,
      CachedCollection collection,
      long expectedBytes,
      long readBytes,
      Supplier<T> step) {
    return LoopThread.isCurrent()
        ? run(context, collection.id(), expectedBytes, /* inline= */ false, step)
        : run(context, collection, expectedBytes, readBytes, step);
  }

  /// Runs the step that builds a response from the `outputs` of the final rows.
  ///
  /// @param operation `search` or `query`, for the error message
  /// @throws io.elanus.base.error.DbException PARAMETER_INVALID if the outputs exceed
  ///   `maxOutputSize`
  public <T> CompletableFuture<T> respond(
      CallContext context,
      CachedCollection collection,
      String operation,
      RankedRows rows,
      OutputPlan outputs,
      Supplier<T> step) {
    RankedRows.Size size = rows.measure(outputs.fields());
    new OutputLimit(operation, maxOutputBytes).check(size.bytes());
    // The primary key column is built from the keys, at an estimated eight bytes each.
    long keyBytes = outputs.primaryKey() ? 8L * rows.keys().size() : 0;
    return run(
        context,
        collection,
        size.copiedBytes() + keyBytes,
        Math.max(size.bytes(), rows.fetchedBytes()),
        step);
  }

  /// Runs a step that allocates about `expectedBytes` and reads `readBytes`; their sum decides
  /// whether it runs inline. Memory that the step does not release stays reserved until the request
  /// ends.
  private <T> CompletableFuture<T> run(
      CallContext context,
      CachedCollection collection,
      long expectedBytes,
      long readBytes,
      Supplier<T> step) {
    return run(
        context, collection.id(), expectedBytes, expectedBytes + readBytes <= INLINE_BYTES, step);
  }

  /// Runs a step inline or on the pool. The pool shares its threads fairly among users and their
  /// lanes; `lane` is usually a collection id.
  private <T> CompletableFuture<T> run(
      CallContext context, Object lane, long expectedBytes, boolean inline, Supplier<T> step) {
    Execution execution = context.execution(pool, lane);
    CompletableFuture<T> result =
        inline ? execution.run(expectedBytes, step) : execution.submit(expectedBytes, step);
    return execution.finishAfter(result, _ -> execution.usedBytes());
  }

  @Override
  public void close() {
    pool.close();
  }
}
