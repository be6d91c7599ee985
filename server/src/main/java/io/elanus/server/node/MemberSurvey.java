package io.elanus.server.node;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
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
import java.util.concurrent.CompletableFuture;

/// Asks every member of the cluster for its report. It works without a coordinator.
///
/// Thread-safe.
final class MemberSurvey {
  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  private final Membership members;
  private final Clock clock;

  @GuardedBy("this")
  private CompletableFuture<List<NodeReport>> latest = CompletableFuture.completedFuture(List.of());

  MemberSurvey(Membership members, Clock clock) {
    this.members = members;
    this.clock = clock;
  }

  /// Returns one report per member, in which a failure to respond is a problem. Concurrent callers
  /// share a survey, so that clients cannot multiply the traffic by the size of the cluster.
  synchronized CompletableFuture<List<NodeReport>> run() {
    if (latest.isDone()) {
      CallContext context = new CallContext(Deadline.after(clock, TIMEOUT), "survey");
      latest =
          Futures.allAsList(members.all().stream().map(member -> ask(context, member)).toList());
    }
    return latest.copy();
  }

  private CompletableFuture<NodeReport> ask(CallContext context, Member member) {
    return members
        .connect(member, NodeService.class)
        .describe(context, new DescribeNode())
        .exceptionally(failure ->
            new NodeReport(
                member.node(),
                member.roles().stream().map(Role::label).toList(),
                member.address(),
                /* leader= */ false,
                List.of("no response: " + WireStatus.classify(failure).getMessage()),
                List.of(),
                Resources.UNKNOWN));
  }
}
