package io.elanus.server.cluster;

import io.elanus.server.cluster.Session.Member;
import java.util.Collections;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/// What a process observes while something is wrong. A healthy cluster has no reports.
///
/// @param member the process under its current or, after an eviction, its last node id
/// @param leader whether it is the active coordinator
/// @param states by subject: a [peer][#subjectOf], a store, a disk or an event loop. A subject that
///   works is listed only while a report disputes that.
/// @param withdrawal why the process has withdrawn from service, or empty if it has not
public record HealthReport(
    Member member, boolean leader, Map<String, State> states, String withdrawal) {
  private static final String PEER_PREFIX = "node ";

  /// The state of a subject. The constant names are stored.
  public enum State {
    /// Has just responded several times faster than a slow subject does.
    FAST,
    /// Has just responded promptly.
    REACHABLE,
    SLOW,
    UNREACHABLE,
    /// An event loop that does not finish its task, or the metadata store if it does not confirm
    /// the session.
    STALLED,
    /// A disk that fails its check.
    FAILING;

    boolean isProblem() {
      return this != FAST && this != REACHABLE;
    }

    /// Returns whether requests fail in this state, rather than being slower or at risk.
    boolean isSevere() {
      return this == UNREACHABLE || this == STALLED;
    }

    String label() {
      return name().toLowerCase(Locale.ROOT);
    }

    /// Returns a sentence such as `the WAL is unreachable`.
    public String describe(String subject) {
      return subject + " is " + label();
    }
  }

  public HealthReport {
    states = Collections.unmodifiableMap(new TreeMap<>(states));
  }

  /// Returns the name of a process in reports, such as `node 7 (querynode at host:19531)`.
  static String subjectOf(Member member) {
    String roles = member.roles().stream().map(Role::label).collect(Collectors.joining(", "));
    return PEER_PREFIX + member.node() + " (" + roles + " at " + member.address() + ")";
  }

  static boolean isPeer(String subject) {
    return subject.startsWith(PEER_PREFIX);
  }

  boolean hasWithdrawn() {
    return !withdrawal.isEmpty();
  }
}
