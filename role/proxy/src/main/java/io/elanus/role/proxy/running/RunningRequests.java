package io.elanus.role.proxy.running;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.base.work.CpuMeter;
import io.elanus.role.proxy.usage.UsageLedger;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.RequestService;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The requests that the proxy of this process is running, and the reads that the process runs for
/// the requests of others. The memory budget of requests bounds their number.
///
/// Thread-safe.
public final class RunningRequests implements RequestService {
  private static final Logger log = LoggerFactory.getLogger(RunningRequests.class);

  private record Entry(
      CallContext context, Supplier<Summary> summary, long startNanos, CpuMeter cpu) {
    boolean isOfUser(CallContext other) {
      return context.caller().user().equals(other.caller().user());
    }
  }

  private final Threads threads;
  private final Executor blocking;
  private final AtomicLong nextId;
  private final Map<String, Entry> requests = new ConcurrentHashMap<>();
  private final Set<CpuMeter> parts = ConcurrentHashMap.newKeySet();

  /// Creates an empty table. `firstId` must be random, so that no other process has the same ids.
  public RunningRequests(Threads threads, long firstId) {
    this.threads = threads;
    this.blocking = threads.blocking("proxy/requests");
    this.nextId = new AtomicLong(firstId);
  }

  /// Lists a request until `work` completes, unless its context cannot be cancelled. A cancelled
  /// request that fails reports the cancellation, whatever error that has caused further down.
  ///
  /// @param summary called only if the request is listed, on any thread
  public <T> CompletableFuture<T> run(
      CallContext context, Supplier<Summary> summary, Supplier<CompletableFuture<T>> work) {
    Cancellation cancellation = context.cancellation();
    if (cancellation.equals(Cancellation.NONE)) {
      return work.get();
    }
    CpuMeter cpu = newMeter(HexFormat.of().toHexDigits(nextId.getAndIncrement()));
    context.caller().account().meterWith(cpu);
    requests.put(cpu.id(), new Entry(context, summary, threads.clock().nanoTime(), cpu));
    CompletableFuture<T> result = new CompletableFuture<>();
    Futures.onComplete(
        Futures.call(work),
        (value, failure) -> {
          requests.remove(cpu.id());
          DbException reason = cancellation.reason();
          boolean isCancelled =
              failure != null && reason != null && reason.code() == ErrorCode.CANCELED;
          Futures.complete(result, value, isCancelled ? reason : failure);
        });
    return result;
  }

  /// Returns a meter for the request `id`.
  public CpuMeter newMeter(String id) {
    return new CpuMeter(id, threads);
  }

  /// Lists a read for the request of another process until `work` completes.
  public <T> CompletableFuture<T> runPart(CpuMeter cpu, Supplier<CompletableFuture<T>> work) {
    parts.add(cpu);
    return Futures.call(work).whenComplete((_, _) -> parts.remove(cpu));
  }

  @Override
  public CompletableFuture<RequestList> list(CallContext context, ListRequests request) {
    return CompletableFuture.supplyAsync(
        () -> new RequestList(oldest(context, request), busiestParts(), /* unreachable= */ 0),
        blocking);
  }

  private List<RunningRequest> oldest(CallContext context, ListRequests request) {
    return requests.values().stream()
        .filter(entry -> request.ofAllUsers() || entry.isOfUser(context))
        .sorted(Comparator.comparingLong(Entry::startNanos))
        .limit(MAX_LISTED)
        .map(entry ->
            new RunningRequest(
                entry.cpu.id(),
                entry.summary.get(),
                (threads.clock().nanoTime() - entry.startNanos) / 1_000_000,
                entry.cpu.nanos(),
                entry.context.cancellation().isCancelled()))
        .toList();
  }

  private List<Part> busiestParts() {
    return parts.stream()
        .map(cpu -> new Part(cpu.id(), cpu.nanos()))
        .sorted(Comparator.comparingLong(Part::cpuNanos).reversed())
        .limit(MAX_LISTED)
        .toList();
  }

  @Override
  public CompletableFuture<CancelOutcome> cancel(CallContext context, CancelRequest request) {
    // Off the event loop, because the cancelling thread runs the request's queued tasks.
    return CompletableFuture.supplyAsync(
        () -> {
          Entry entry = requests.get(request.id());
          if (entry == null || !(request.ofAnyUser() || entry.isOfUser(context))) {
            return new CancelOutcome(/* isFound= */ false, /* unreachable= */ 0);
          }
          cancel(entry, context.caller().user());
          return new CancelOutcome(/* isFound= */ true, /* unreachable= */ 0);
        },
        blocking);
  }

  private static void cancel(Entry entry, String canceller) {
    Summary summary = entry.summary.get();
    log.atInfo()
        .addKeyValue("request", summary.requestId())
        .addKeyValue("user", summary.user())
        .addKeyValue("by", canceller)
        .log("request cancelled");
    String message = "the request was cancelled by its user or an administrator";
    if (UsageLedger.WRITES.contains(Operation.of(summary.operation()))) {
      message += "; the write may have been applied, wholly or in part";
    }
    // As an input error, it is tried on no other replica, and counts as no fault of the server.
    entry
        .context
        .cancellation()
        .cancel(DbException.withExactMessage(ErrorCode.CANCELED, message).asInput());
  }
}
