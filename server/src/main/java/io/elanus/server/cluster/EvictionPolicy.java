package io.elanus.server.cluster;

import static io.elanus.server.cluster.HealthReport.subjectOf;

import io.elanus.base.id.NodeId;
import io.elanus.server.cluster.HealthReport.State;
import io.elanus.server.cluster.Session.Member;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides which process withdraws from service, as a pure function of the members and their
/// [HealthReport]s (rules ).
///
/// A process is *blamed* for a problem only if a *substitute*, which is another process of its role
/// in service, is known not to have it. For a broken link from A to B, A is blamed if a substitute
/// of A reports that it reaches B, and B is blamed if A reports that it reaches a substitute of B.
/// Missing reports therefore delay a verdict but do not misdirect it, and nobody is blamed for a
/// fault that all share, for a dead peer, or as the last of its role.
///
/// Immutable.
final class EvictionPolicy {
  /// The number of an unreachable peer's substitutes that a process tries.
  private static final int MAX_PROBED_SUBSTITUTES = 3;

  private static final int MAX_REASONS = 3;

  /// In ascending order of the cost of a failover. A standby coordinator costs least.
  private static final List<Role> BY_COST =
      List.of(Role.PROXY, Role.DATA_NODE, Role.QUERY_NODE, Role.STREAMING_NODE, Role.COORDINATOR);

  /// How a process withdraws.
  enum Action {
    /// It only fails its readiness check.
    UNREADY,
    /// It serves what it holds until other nodes have taken that over.
    DRAIN,
    /// It ends its session.
    EVICT
  }

  /// The next process to withdraw, with a description of the problems for which it is blamed.
  record Verdict(NodeId node, Action action, String reason) {}

  /// The `state` of `subject` that `source` reports. `peer` is the subject if that is a process.
  private record Problem(Member source, String subject, State state, @Nullable Member peer) {}

  /// The members by subject.
  private final Map<String, Member> members = new LinkedHashMap<>();

  /// The members that neither stop nor have withdrawn, by subject.
  private final Map<String, Member> inService = new LinkedHashMap<>();

  private final Map<NodeId, HealthReport> reports = new LinkedHashMap<>();
  private final List<Problem> problems = new ArrayList<>();

  private final Optional<Verdict> verdict;

  /// Evaluates `reports`. Both collections must be in the order of the node ids.
  EvictionPolicy(
      List<Member> live, Predicate<NodeId> isStopping, Collection<HealthReport> reports) {
    reports.forEach(report -> this.reports.put(report.member().node(), report));
    for (Member member : live) {
      members.put(subjectOf(member), member);
      if (!isStopping.test(member.node()) && !hasWithdrawn(member)) {
        inService.put(subjectOf(member), member);
      }
    }
    Map<String, Member> known = new HashMap<>(members);
    evicted().forEach(member -> known.put(subjectOf(member), member));
    for (HealthReport report : reports) {
      report
          .states()
          .forEach((subject, state) -> {
            Member peer = known.get(subject);
            if (state.isProblem() && (peer != null || !HealthReport.isPeer(subject))) {
              problems.add(new Problem(report.member(), subject, state, peer));
            }
          });
    }
    this.verdict = decide();
  }

  private boolean hasWithdrawn(Member member) {
    HealthReport report = reports.get(member.node());
    return report != null && report.hasWithdrawn();
  }

  private Stream<Member> evicted() {
    return reports.values().stream()
        .map(HealthReport::member)
        .filter(member -> hasWithdrawn(member) && !members.containsKey(subjectOf(member)));
  }

  Optional<Verdict> verdict() {
    return verdict;
  }

  /// Chooses the member that is blamed for the most problems, then the cheapest, then the youngest.
  private Optional<Verdict> decide() {
    Verdict chosen = null;
    int mostProblems = 0;
    for (Member suspect :
        members.values().stream().sorted(Comparator.comparingInt(this::cost).reversed()).toList()) {
      List<Problem> blamed = problemsOf(suspect).filter(each -> isBlamed(suspect, each)).toList();
      Action action = actionFor(suspect, blamed);
      // A member that is out of service already can only be evicted in addition.
      if (blamed.size() >= Math.max(1, mostProblems)
          && (action == Action.EVICT || isInService(subjectOf(suspect)))) {
        mostProblems = blamed.size();
        chosen = new Verdict(suspect.node(), action, describe(blamed));
      }
    }
    return Optional.ofNullable(chosen);
  }

  private int cost(Member member) {
    HealthReport report = reports.get(member.node());
    boolean isStandby = report == null || !report.leader();
    return member.roles().stream()
        .mapToInt(role -> role == Role.COORDINATOR && isStandby ? -1 : BY_COST.indexOf(role))
        .max()
        .orElse(-1);
  }

  /// Returns the faults of `process` and its broken links to and from the members in service.
  private Stream<Problem> problemsOf(Member process) {
    return problems.stream()
        .filter(each ->
            each.source.equals(process)
                ? each.peer == null || isInService(each.subject)
                : process.equals(each.peer) && isInService(subjectOf(each.source)));
  }

  private Stream<Member> substitutesOf(Member process) {
    return inService.values().stream()
        .filter(other -> !other.equals(process) && other.roles().containsAll(process.roles()));
  }

  private boolean isBlamed(Member suspect, Problem problem) {
    return substitutesOf(suspect)
        .filter(other -> {
          State observed = stateFor(other, suspect, problem);
          return switch (problem.state) {
            case UNREACHABLE -> observed == State.FAST || observed == State.REACHABLE;
            case SLOW -> observed == State.FAST;
            case STALLED, FAILING, FAST, REACHABLE -> observed == null;
          };
        })
        .anyMatch(other ->
            faultsOf(suspect, problem).containsAll(faultsOf(other, problem))
                && (hasSevereProblem(suspect) || !hasSevereProblem(other)));
  }

  /// Returns the state of a problem's link with `other` in the place of `process`.
  private @Nullable State stateFor(Member other, Member process, Problem problem) {
    return problem.source.equals(process)
        ? stateOf(other, problem.subject)
        : stateOf(problem.source, subjectOf(other));
  }

  /// Returns the subjects other than peers with which `process` has a problem as severe as `least`.
  private Set<String> faultsOf(Member process, Problem least) {
    return problemsOf(process)
        .filter(each -> each.peer == null && (each.state.isSevere() || !least.state.isSevere()))
        .map(Problem::subject)
        .collect(Collectors.toSet());
  }

  private boolean hasSevereProblem(Member process) {
    return problemsOf(process).anyMatch(each -> each.state.isSevere());
  }

  private @Nullable State stateOf(Member observer, String subject) {
    HealthReport report = reports.get(observer.node());
    return report == null ? null : report.states().get(subject);
  }

  /// A proxy or a QueryNode that still responds keeps its session: the proxy delays no DDL, and the
  /// QueryNode serves the segments that no other node can take.
  private static Action actionFor(Member suspect, List<Problem> blamed) {
    boolean responds =
        blamed.stream()
            .noneMatch(each ->
                each.state == State.STALLED
                    || (each.state == State.UNREACHABLE && suspect.equals(each.peer)));
    if (responds && suspect.roles().equals(List.of(Role.PROXY))) {
      return Action.UNREADY;
    }
    return responds && suspect.roles().equals(List.of(Role.QUERY_NODE))
        ? Action.DRAIN
        : Action.EVICT;
  }

  private static String describe(List<Problem> blamed) {
    return blamed.stream()
        .limit(MAX_REASONS)
        .map(each -> subjectOf(each.source) + " reported that " + each.state.describe(each.subject))
        .collect(Collectors.joining("; "));
  }

  boolean isInService(String subject) {
    return inService.containsKey(subject);
  }

  /// Returns whether a process that has withdrawn should return. That is so if nothing else fills
  /// its role. Otherwise it must have no severe problem of its own. Then it returns if every
  /// substitute has one, or if they all share its problems and it has served its backoff or is
  /// needed sooner.
  boolean mayReturn(Member process, boolean isBackoffOver) {
    if (!hasWithdrawn(process)) {
      return false; // Its report is not stored yet.
    }
    List<Member> others = substitutesOf(process).toList();
    if (problemsOf(process)
        .anyMatch(each -> each.state.isSevere() && !isDueToSubstitute(process, each))) {
      return others.isEmpty();
    }
    Predicate<Problem> isShared =
        each -> others.stream().allMatch(other -> stateFor(other, process, each) == each.state);
    return others.stream().allMatch(this::hasSevereProblem)
        || (problemsOf(process).allMatch(isShared)
            && (isBackoffOver || others.stream().allMatch(this::hasProblems)));
  }

  /// Returns whether a problem is with the link to a substitute, and all other substitutes have it
  /// too. Two processes that cannot reach each other need a third for a verdict.
  private boolean isDueToSubstitute(Member process, Problem problem) {
    List<Member> others = substitutesOf(process).collect(Collectors.toCollection(ArrayList::new));
    return others.remove(problem.source.equals(process) ? problem.peer : problem.source)
        && !others.isEmpty()
        && others.stream().allMatch(other -> stateFor(other, process, problem) == problem.state);
  }

  private boolean hasProblems(Member process) {
    return problemsOf(process).findAny().isPresent();
  }

  /// Returns the processes that `self` may call. Evicted ones are included, so that they learn when
  /// they can be reached again.
  List<Member> peersOf(Member self) {
    return Stream.concat(members.values().stream(), evicted())
        .filter(peer ->
            !peer.equals(self)
                && self.roles().stream().anyMatch(role -> role.mayCallAny(peer.roles())))
        .toList();
  }

  /// Returns the subjects on which `self` must report for a verdict: those with which its role has
  /// a problem, substitutes of the peers with which it has one itself, and the members that have
  /// one with it, since an idle link in the other direction may be broken too.
  Set<String> disputedFor(Member self) {
    Set<String> disputed = new HashSet<>();
    for (Problem each : problems) {
      if (self.equals(each.peer) && members.containsKey(subjectOf(each.source))) {
        disputed.add(subjectOf(each.source));
      }
      if (!self.roles().containsAll(each.source.roles())
          || hasWithdrawn(each.source)
          || (each.peer != null && !members.containsKey(each.subject))) {
        continue;
      }
      disputed.add(each.subject);
      if (each.peer != null && each.source.equals(self)) {
        substitutesOf(each.peer)
            .map(HealthReport::subjectOf)
            .sorted(Comparator.comparing(other -> stateOf(self, other) == each.state))
            .limit(MAX_PROBED_SUBSTITUTES)
            .forEach(disputed::add);
      }
    }
    return disputed;
  }
}
