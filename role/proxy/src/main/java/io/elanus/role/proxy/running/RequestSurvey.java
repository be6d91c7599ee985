package io.elanus.role.proxy.running;

import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.RequestService;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/// Passes each call to all processes, and merges the responses of those that respond in time.
///
/// Thread-safe.
///
/// @param local the requests of this process
/// @param processes returns all live processes, including this one
public record RequestSurvey(
    RunningRequests local, Supplier<List<RequestService>> processes, Clock clock)
    implements RequestService {
  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  /// Creates the survey of a standalone server.
  public RequestSurvey(RunningRequests local, Clock clock) {
    this(local, () -> List.of(local), clock);
  }

  @Override
  public CompletableFuture<RequestList> list(CallContext context, ListRequests request) {
    return ask(context, (process, call) -> process.list(call, request), RequestSurvey::merge);
  }

  private static RequestList merge(List<RequestList> lists, int unreachable) {
    Map<String, Long> cpuOfParts =
        lists.stream()
            .flatMap(list -> list.parts().stream())
            .collect(Collectors.toMap(Part::id, Part::cpuNanos, Long::sum));
    List<RunningRequest> oldest =
        lists.stream()
            .flatMap(list -> list.requests().stream())
            .sorted(Comparator.comparingLong(RunningRequest::ageMs).reversed())
            .limit(MAX_LISTED)
            .map(each -> each.plusCpu(cpuOfParts.getOrDefault(each.id(), 0L)))
            .toList();
    return new RequestList(oldest, /* parts= */ List.of(), unreachable);
  }

  @Override
  public CompletableFuture<CancelOutcome> cancel(CallContext context, CancelRequest request) {
    return ask(
        context,
        (process, call) -> process.cancel(call, request),
        (outcomes, unreachable) ->
            new CancelOutcome(outcomes.stream().anyMatch(CancelOutcome::isFound), unreachable));
  }

  /// Passes the responses and the number of missing ones to `merge`.
  private <T> CompletableFuture<T> ask(
      CallContext context,
      BiFunction<RequestService, CallContext, CompletableFuture<T>> question,
      BiFunction<List<T>, Integer, T> merge) {
    CallContext call = context.detached(Deadline.after(clock, TIMEOUT));
    List<CompletableFuture<Optional<T>>> responses =
        processes.get().stream()
            .map(process ->
                Futures.call(() -> question.apply(process, call))
                    .handle((response, _) -> Optional.ofNullable(response)))
            .toList();
    return Futures.allAsList(responses)
        .thenApply(all -> {
          List<T> received = all.stream().flatMap(Optional::stream).toList();
          return merge.apply(received, all.size() - received.size());
        });
  }
}
