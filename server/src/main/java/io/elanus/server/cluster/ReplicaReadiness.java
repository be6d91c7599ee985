package io.elanus.server.cluster;

import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QueryCoordService;
import java.time.Duration;
import java.util.List;

/// Keeps a QueryNode that has just joined from being ready while replicas are still catching up.
/// Operators and Kubernetes stop the next process once this one is ready, and that process may have
/// the only replica that serves a shard.
///
/// The wait happens once and is bounded, because readiness also routes requests: a replica that
/// cannot be loaded must not keep every process that restarts out of the load balancer.
///
/// Thread-safe.
public final class ReplicaReadiness {
  /// The first interval lets the coordinator see the new member, and give it to a replica.
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(2);

  /// A busy coordinator can miss a call. Without any coordinator, no replica makes progress.
  private static final int MAX_FAILURES = 4;

  static final Duration MAX_WAIT = Duration.ofMinutes(1);

  private final QueryCoordService coordinator;
  private final Clock clock;
  private final Scheduler scheduler;
  private volatile List<String> problems = List.of();

  public ReplicaReadiness(QueryCoordService coordinator, Threads threads) {
    this.coordinator = coordinator;
    this.clock = threads.clock();
    this.scheduler = Scheduler.on(threads, Runnable::run);
  }

  /// Starts to wait. Call this after joining a cluster that has an active coordinator.
  public void start() {
    problems = List.of("the process has just joined");
    pollLater(Deadline.after(clock, MAX_WAIT), /* failures= */ 0);
  }

  private void pollLater(Deadline end, int failures) {
    Futures.onComplete(
        scheduler
            .delay(POLL_INTERVAL)
            .thenCompose(_ ->
                coordinator.unservedShards(
                    new CallContext(Deadline.after(clock, CALL_TIMEOUT), "readiness"),
                    new QueryCoordService.FindUnservedShards(/* limit= */ 0))),
        (shards, failure) -> {
          if (end.hasPassed(clock)
              || (failure == null ? shards.underReplicated() == 0 : failures == MAX_FAILURES)) {
            problems = List.of();
          } else if (failure != null) {
            pollLater(end, failures + 1);
          } else {
            problems =
                List.of(
                    "shards with a replica that has not caught up: " + shards.underReplicated());
            pollLater(end, /* failures= */ 0);
          }
        });
  }

  /// Returns why the process is not ready yet, or nothing if it is.
  public List<String> problems() {
    return problems;
  }
}
