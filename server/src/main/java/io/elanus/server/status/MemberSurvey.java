package io.elanus.server.status;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.server.cluster.FailureDetector;
import io.elanus.server.cluster.HealthReport;
import io.elanus.server.cluster.Membership;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.Session.Member;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.NodeService;
import io.elanus.wire.service.NodeService.DescribeNode;
import io.elanus.wire.service.NodeService.NodeReport;
import io.elanus.wire.service.NodeService.Resources;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/// Asks every member of the cluster for its report. It works without a coordinator.
///
/// Thread-safe.
public final class MemberSurvey {
  private static final Duration TIMEOUT = Duration.ofSeconds(2);
  private static final int MAX_FAILURES = 3;

  private final Membership members;
  private final FailureDetector detector;
  private final Clock clock;

  /// The number of surveys in a row to which each [lost][Membership#lost] member did not respond.
  private final Map<Member, Integer> failures = new ConcurrentHashMap<>();

  @GuardedBy("this")
  private CompletableFuture<List<NodeReport>> latest = CompletableFuture.completedFuture(List.of());

  public MemberSurvey(Membership members, FailureDetector detector, Clock clock) {
    this.members = members;
    this.detector = detector;
    this.clock = clock;
  }

  /// Returns one report per member, in which a failure to respond is a problem, and one per process
  /// that is evicted or runs without a session. Concurrent callers share a survey, so that clients
  /// cannot multiply the traffic by the size of the cluster.
  public synchronized CompletableFuture<List<NodeReport>> run() {
    if (latest.isDone()) {
      CallContext context = new CallContext(Deadline.after(clock, TIMEOUT), "survey");
      Map<NodeId, CompletableFuture<Optional<NodeReport>>> reports = new TreeMap<>();
      for (HealthReport report : detector.withdrawn()) {
        reports.put(
            report.member().node(),
            CompletableFuture.completedFuture(absent(report.member(), report.withdrawal())));
      }
      failures.keySet().retainAll(members.lost());
      for (Member member : members.lost()) {
        reports.computeIfAbsent(member.node(), _ -> askLost(context, member));
      }
      members.all().forEach(member -> reports.put(member.node(), ask(context, member)));
      latest =
          Futures.allAsList(List.copyOf(reports.values()))
              .thenApply(all -> all.stream().flatMap(Optional::stream).toList());
    }
    return latest.copy();
  }

  /// Returns a client for each member.
  public List<NodeService> processes() {
    return members.all().stream().map(each -> members.connect(each, NodeService.class)).toList();
  }

  private CompletableFuture<Optional<NodeReport>> describe(CallContext context, Member member) {
    return members
        .connect(member, NodeService.class)
        .describe(context, new DescribeNode())
        .thenApply(Optional::of);
  }

  private CompletableFuture<Optional<NodeReport>> ask(CallContext context, Member member) {
    return describe(context, member)
        .exceptionally(
            failure -> absent(member, "no response: " + WireStatus.classify(failure).getMessage()));
  }

  /// A former member that keeps failing to respond has stopped, or has another id by now.
  private CompletableFuture<Optional<NodeReport>> askLost(CallContext context, Member member) {
    return describe(context, member)
        .handle((report, failure) -> {
          if (failure == null) {
            failures.remove(member);
            return report;
          }
          if (failures.merge(member, 1, Integer::sum) >= MAX_FAILURES) {
            members.forget(member);
          }
          return Optional.empty();
        });
  }

  private static Optional<NodeReport> absent(Member member, String problem) {
    return Optional.of(
        new NodeReport(
            member.node(),
            member.roles().stream().map(Role::label).toList(),
            member.address(),
            /* leader= */ false,
            List.of(problem),
            List.of(),
            Resources.UNKNOWN));
  }
}
