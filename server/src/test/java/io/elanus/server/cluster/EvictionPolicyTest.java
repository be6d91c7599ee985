package io.elanus.server.cluster;

import static io.elanus.server.cluster.HealthReport.State.FAILING;
import static io.elanus.server.cluster.HealthReport.State.FAST;
import static io.elanus.server.cluster.HealthReport.State.REACHABLE;
import static io.elanus.server.cluster.HealthReport.State.SLOW;
import static io.elanus.server.cluster.HealthReport.State.STALLED;
import static io.elanus.server.cluster.HealthReport.State.UNREACHABLE;
import static io.elanus.server.cluster.HealthReport.subjectOf;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.NodeId;
import io.elanus.server.cluster.EvictionPolicy.Action;
import io.elanus.server.cluster.EvictionPolicy.Verdict;
import io.elanus.server.cluster.HealthReport.State;
import io.elanus.server.cluster.Session.Member;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/// Tests the verdicts on a cluster with two processes of each role (rules ).
final class EvictionPolicyTest {
  private static final String WAL = "the WAL";
  private static final String OBJECTS = "the object store";

  private final List<Member> all = new ArrayList<>();
  private final Member leader = add(Role.COORDINATOR);
  private final Member standby = add(Role.COORDINATOR);
  private final Member proxyA = add(Role.PROXY);
  private final Member proxyB = add(Role.PROXY);
  private final Member streamA = add(Role.STREAMING_NODE);
  private final Member streamB = add(Role.STREAMING_NODE);
  private final Member queryA = add(Role.QUERY_NODE);
  private final Member queryB = add(Role.QUERY_NODE);

  private final Map<Member, Map<String, State>> states = new HashMap<>();
  private final Set<Member> left = new HashSet<>();
  private final Set<Member> withdrawn = new HashSet<>();
  private final Set<NodeId> stopping = new HashSet<>();

  private Member add(Role... roles) {
    all.add(new Member(new NodeId(all.size() + 1), List.of(roles), "host:" + all.size()));
    return all.getLast();
  }

  private void report(Member observer, String subject, State state) {
    states.computeIfAbsent(observer, _ -> new HashMap<>()).put(subject, state);
  }

  private void report(Member observer, Member peer, State state) {
    report(observer, subjectOf(peer), state);
  }

  /// Has every process report that it reaches all peers for which it reports nothing else.
  private void reachTheRest() {
    for (Member observer : all) {
      for (Member peer : policy().peersOf(observer)) {
        states.computeIfAbsent(observer, _ -> new HashMap<>()).putIfAbsent(subjectOf(peer), FAST);
      }
    }
  }

  private HealthReport reportOf(Member member) {
    return new HealthReport(
        member,
        member.equals(leader),
        states.getOrDefault(member, Map.of()),
        withdrawn.contains(member) ? "why" : "");
  }

  private EvictionPolicy policy() {
    return policy(all.stream().map(this::reportOf).toList());
  }

  private EvictionPolicy policy(List<HealthReport> reports) {
    return new EvictionPolicy(
        all.stream().filter(each -> !left.contains(each)).toList(), stopping::contains, reports);
  }

  private void assertVerdict(Member member, Action action) {
    assertThat(policy().verdict())
        .map(each -> List.of(each.node(), each.action()))
        .contains(List.of(member.node(), action));
  }

  /// Returns the victims under every subset of the reports, as they may arrive in any order.
  private Set<NodeId> victimsOfPartialReports() {
    Set<NodeId> victims = new HashSet<>();
    for (int subset = 0; subset < 1 << all.size(); subset++) {
      int arrived = subset;
      policy(
              all.stream()
                  .filter(each -> (arrived >> all.indexOf(each) & 1) == 1)
                  .map(this::reportOf)
                  .toList())
          .verdict()
          .ifPresent(verdict -> victims.add(verdict.node()));
    }
    return victims;
  }

  @Test
  void blamesTheEndThatIsCutFromAWholeRoleWhicheverReportsHaveArrived() {
    add(Role.QUERY_NODE); // QueryNodes call each other only if one of several replicas has two.

    for (Member victim : all) {
      for (Role other : Role.values()) {
        for (boolean isOutbound : new boolean[] {true, false}) {
          states.clear();
          for (Member peer : all.stream().filter(each -> each.roles().contains(other)).toList()) {
            Member caller = isOutbound ? victim : peer;
            Member callee = isOutbound ? peer : victim;
            if (policy().peersOf(caller).contains(callee)) {
              report(caller, callee, UNREACHABLE);
            }
          }
          if (!states.isEmpty()) {
            reachTheRest();
            assertThat(victimsOfPartialReports())
                .as("%s, %s", victim, other)
                .containsExactly(victim.node());
          }
        }
      }
    }
  }

  @Test
  void waitsForTheReportOfASubstitute() {
    report(streamA, leader, UNREACHABLE);
    report(streamA, WAL, UNREACHABLE);
    assertThat(policy().verdict()).isEmpty();
    assertThat(policy().disputedFor(streamA))
        .containsOnly(subjectOf(leader), subjectOf(standby), WAL);
    assertThat(policy().disputedFor(streamB)).containsOnly(subjectOf(leader), WAL);
    assertThat(policy().disputedFor(leader)).containsOnly(subjectOf(streamA));
    assertThat(policy().disputedFor(proxyB)).isEmpty();

    report(streamB, WAL, REACHABLE);

    assertThat(policy().verdict())
        .contains(
            new Verdict(
                streamA.node(),
                Action.EVICT,
                "node 5 (streamingnode at host:4) reported that the WAL is unreachable"));
  }

  @Test
  void prefersTheCheaperEndOfASingleLink() {
    for (List<Member> link :
        List.of(
            List.of(proxyA, streamA),
            List.of(queryA, streamA),
            List.of(streamA, leader),
            List.of(standby, proxyA))) {
      states.clear();
      Member cheaper = link.getFirst();
      Member dearer = link.getLast();
      boolean cheaperCalls = policy().peersOf(cheaper).contains(dearer);
      report(cheaperCalls ? cheaper : dearer, cheaperCalls ? dearer : cheaper, UNREACHABLE);
      reachTheRest();
      assertThat(policy().verdict()).map(Verdict::node).contains(cheaper.node());
    }
  }

  @Test
  void evictsAProxyOnlyIfItDelaysDdl() {
    report(proxyA, streamA, UNREACHABLE);
    reachTheRest();
    assertVerdict(proxyA, Action.UNREADY);
    withdrawn.add(proxyA);
    assertThat(policy().verdict()).as("its broken link no longer counts").isEmpty();

    report(leader, proxyA, UNREACHABLE);

    assertVerdict(proxyA, Action.EVICT);
  }

  @Test
  void drainsAQueryNodeThatStillResponds() {
    report(queryA, "the cache disk", FAILING);
    assertVerdict(queryA, Action.DRAIN);

    report(queryA, "the event loop cluster", STALLED);
    assertVerdict(queryA, Action.EVICT);
  }

  @Test
  void slowNodeNeedsAFastSubstitute() {
    report(streamA, queryA, SLOW);
    report(streamA, queryB, REACHABLE);
    assertThat(policy().verdict()).isEmpty();

    report(streamA, queryB, FAST);
    assertVerdict(queryA, Action.DRAIN);
  }

  @Test
  void blamesNobodyForASharedFault() {
    for (Member stream : List.of(streamA, streamB)) {
      report(stream, WAL, UNREACHABLE);
      report(stream, queryA, UNREACHABLE);
      report(stream, queryB, UNREACHABLE);
      report(stream, leader, SLOW);
      report(stream, standby, SLOW);
    }
    reachTheRest();
    assertThat(victimsOfPartialReports()).isEmpty();
  }

  @Test
  void sharedFaultDoesNotHideAnotherOne() {
    report(streamA, OBJECTS, UNREACHABLE);
    report(streamB, OBJECTS, UNREACHABLE);
    report(streamA, WAL, UNREACHABLE);
    report(streamB, WAL, FAST);
    assertVerdict(streamA, Action.EVICT);
  }

  @Test
  void substituteMustHaveNoOtherFault() {
    report(streamA, OBJECTS, UNREACHABLE);
    report(streamB, OBJECTS, FAST);
    report(streamB, WAL, UNREACHABLE);
    assertThat(policy().verdict()).isEmpty();
  }

  @Test
  void sparesTheLastProcessInService() {
    report(queryA, "the cache disk", FAILING);
    for (Runnable loseSubstitute :
        List.<Runnable>of(
            () -> left.add(queryB),
            () -> withdrawn.add(queryB),
            () -> stopping.add(queryB.node()))) {
      assertThat(policy().verdict()).isPresent();
      loseSubstitute.run();
      assertThat(policy().verdict()).isEmpty();
      List.of(left, withdrawn, stopping).forEach(Set::clear);
    }
  }

  @Test
  void evictsAStoppingNodeThatHoldsUpItsHandover() {
    stopping.add(streamA.node());
    report(leader, streamA, UNREACHABLE);
    reachTheRest();
    assertVerdict(streamA, Action.EVICT);
  }

  @Test
  void ignoresLinksToProcessesThatHaveLeft() {
    report(proxyA, streamA, UNREACHABLE);
    reachTheRest();
    left.add(streamA);
    assertThat(policy().verdict()).isEmpty();
  }

  @Test
  void evictedProcessReturnsOnceItIsReachedAndItsBackoffIsOver() {
    left.add(queryA);
    withdrawn.add(queryA);
    report(streamA, queryA, UNREACHABLE);
    assertThat(policy().peersOf(streamA)).contains(queryA);
    assertThat(policy().mayReturn(queryA, /* isBackoffOver= */ true)).isFalse();

    states.clear();

    assertThat(policy().mayReturn(queryA, /* isBackoffOver= */ false)).isFalse();
    assertThat(policy().mayReturn(queryA, /* isBackoffOver= */ true)).isTrue();
  }

  @Test
  void evictedNodeReturnsToDecideBetweenTheOtherTwo() {
    all.clear();
    Member isolated = add(Role.values());
    Member healthy = add(Role.values());
    Member evicted = add(Role.values());
    left.add(evicted);
    withdrawn.add(evicted);
    report(evicted, isolated, UNREACHABLE);
    report(isolated, evicted, UNREACHABLE);
    assertThat(policy().mayReturn(evicted, /* isBackoffOver= */ true)).isFalse();

    report(healthy, isolated, UNREACHABLE);
    report(isolated, healthy, UNREACHABLE);
    reachTheRest();
    assertThat(policy().verdict()).isEmpty();
    assertThat(policy().mayReturn(evicted, /* isBackoffOver= */ false)).isTrue();

    left.clear();
    withdrawn.clear();
    assertVerdict(isolated, Action.EVICT);
  }

  @Test
  void impairmentThatAllShareKeepsNobodyOut() {
    left.add(streamA);
    withdrawn.add(streamA);
    for (State state : List.of(SLOW, FAILING)) {
      states.clear();
      report(streamA, OBJECTS, state);
      assertThat(policy().mayReturn(streamA, /* isBackoffOver= */ true)).isFalse();

      report(streamB, OBJECTS, state);
      assertThat(policy().mayReturn(streamA, /* isBackoffOver= */ true)).isTrue();

      report(proxyA, streamA, SLOW);
      assertThat(policy().mayReturn(streamA, /* isBackoffOver= */ true)).isFalse();
    }
  }

  @Test
  void impairedProcessReplacesOneThatCannotWork() {
    for (Runnable disable :
        List.<Runnable>of(
            () -> report(streamB, WAL, UNREACHABLE),
            () -> report(streamB, "the event loop cluster", STALLED),
            () -> report(proxyA, streamB, UNREACHABLE))) {
      states.clear();
      withdrawn.add(streamA);
      report(streamA, "the local disk", FAILING);
      report(streamA, WAL, FAST);
      disable.run();
      assertThat(policy().mayReturn(streamA, /* isBackoffOver= */ false)).isTrue();

      withdrawn.clear();
      assertThat(policy().verdict()).map(Verdict::node).isNotEqualTo(Optional.of(streamA.node()));
      report(proxyA, streamA, FAST);
      assertVerdict(streamB, Action.EVICT);
    }
  }

  @Test
  void evictedProcessReturnsEarlyIfItIsNeeded() {
    left.add(queryA);
    withdrawn.add(queryA);
    report(queryB, OBJECTS, UNREACHABLE);
    assertThat(policy().mayReturn(queryA, /* isBackoffOver= */ false)).isTrue();

    report(queryA, OBJECTS, UNREACHABLE);
    assertThat(policy().mayReturn(queryA, /* isBackoffOver= */ true)).isFalse();

    left.add(queryB);
    assertThat(policy().mayReturn(queryA, /* isBackoffOver= */ false)).isTrue();
  }
}
