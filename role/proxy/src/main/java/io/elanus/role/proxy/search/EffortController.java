package io.elanus.role.proxy.search;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.time.Clock;
import io.elanus.base.work.Shares;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.search.RecallCheck.Outcome;
import io.elanus.wire.access.Caller;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.stream.Stream;

/// Raises the effort of searches that miss significantly more hits than their target allows, or
/// that too often miss the best row. Lowers it once samples have met the target with less, so live
/// searches never try out an effort that is too low.
///
/// For the same reason, searches begin at [#START_EFFORT]. An effort of 1 meets the target for
/// queries that are like the rows, but keywords among passages miss twice as many hits, and nothing
/// that a single search sees tells the two apart.
///
/// Each [Group] has its own effort, which only its own measurements change, so odd queries cost
/// only their user.
///
/// Thread-safe.
final class EffortController {
  /// The default of `elanus.recall.initialEffort`.
  static final double START_EFFORT = 2;

  /// The effort at which the shards scan everything.
  private static final double MAX_EFFORT = 64;

  /// The number of groups. Beyond it, the user who has the most loses the least recently used one.
  private static final int MAX_GROUPS = 4096;

  /// The time without searches after which a group no longer counts in the metrics.
  private static final Duration IDLE = Duration.ofMinutes(10);

  /// How much a group needs further measurements.
  enum Urgency {
    NONE,
    /// There are too few to rule out a shortfall.
    LOW,
    /// They suggest another effort, or a raised effort is still to be confirmed.
    HIGH
  }

  /// What a search asks for. Each kind is judged alone, so that easy searches cannot hide the
  /// misses of another kind. The others have at least the effort of `NEAREST`: they may be too rare
  /// to prove hard. A later page fits the first one only if both have the same effort, so `NEAREST`
  /// in turn borrows a higher one from `LATER_PAGE` while that is in use.
  enum Kind {
    NEAREST,
    LATER_PAGE,
    RANGE,
    GROUPS;

    static Kind of(SearchPlan plan) {
      if (plan.grouping() != null) {
        return GROUPS;
      }
      if (plan.options().params().containsKey("radius")) {
        return RANGE;
      }
      return plan.window().offset() > 0 ? LATER_PAGE : NEAREST;
    }
  }

  /// Searches that are alike enough to need the same effort.
  record Group(
      CollectionId collection,
      FieldId field,
      String user,
      double target,
      boolean isFiltered,
      Kind kind) {
    static Group of(Caller caller, CachedCollection collection, SearchPlan plan) {
      double target = plan.options().recall().value();
      boolean isFiltered = !plan.filter().text().isEmpty();
      return new Group(
          collection.id(), plan.field().id(), caller.user(), target, isFiltered, Kind.of(plan));
    }

    Group withKind(Kind other) {
      return new Group(collection, field, user, target, isFiltered, other);
    }

    /// Returns the miss rate that the target allows. No search of codes guarantees a rate of 0.
    double allowed() {
      return Math.max(1 - target, 0.001);
    }

    /// Returns false for literal searches, and for those that scan everything anyway.
    boolean hasEffort() {
      return target > 0 && target < 1;
    }
  }

  /// The outcomes of some queries at `effort`, and at the next [#lower] one if `effort` exceeds 1.
  record Measurement(double effort, List<Outcome> outcomes, List<Outcome> lowerOutcomes) {}

  private final Clock clock;
  private final SequencedMap<Group, GroupState> states =
      new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);
  private final Shares groupsByUser = new Shares();
  private final double initialEffort;

  EffortController(double initialEffort, Clock clock) {
    this.initialEffort = initialEffort;
    this.clock = clock;
  }

  /// Returns the effort to which a raised `effort` is lowered next.
  static double lower(double effort) {
    return Math.max(1, effort / 2);
  }

  synchronized double effortOf(Group group) {
    if (!group.hasEffort()) {
      return 1;
    }
    GroupState pages =
        group.kind == Kind.NEAREST ? states.get(group.withKind(Kind.LATER_PAGE)) : null;
    return Math.max(ownEffortOf(group), pages != null && isActive(pages) ? pages.proven : 0);
  }

  /// Leaves out what is borrowed. Otherwise two kinds would keep each other's effort high for good.
  private double ownEffortOf(Group group) {
    GroupState state = states.get(group);
    return Math.max(state == null ? initialEffortOf(group) : state.proven, minEffortOf(group));
  }

  /// A kind that follows measured plain searches needs no precaution of its own.
  private double initialEffortOf(Group group) {
    return minEffortOf(group) > 0 ? Math.min(1, initialEffort) : initialEffort;
  }

  private double minEffortOf(Group group) {
    GroupState plain = group.kind == Kind.NEAREST ? null : states.get(group.withKind(Kind.NEAREST));
    return plain == null ? 0 : plain.proven;
  }

  /// Notes that `group` is active, and returns how much it needs further measurements.
  synchronized Urgency onSearch(Group group, long nowNanos) {
    GroupState state = states.get(group);
    if (state == null) {
      return group.hasEffort() ? Urgency.LOW : Urgency.NONE;
    }
    state.searchedNanos = nowNanos;
    return state.urgency();
  }

  /// Adds a measurement, and returns whether it has changed the effort of `group`.
  synchronized boolean record(Group group, Measurement measurement) {
    // Queries from before a step say nothing about its effect.
    if (!group.hasEffort() || measurement.effort != effortOf(group)) {
      return false;
    }
    GroupState state = stateOf(group);
    double own = ownEffortOf(group);
    if (state.effort != own) {
      state.restart(own);
    }
    measurement.outcomes.forEach(state.current::add);
    if (measurement.effort == own && own > minEffortOf(group)) {
      measurement.lowerOutcomes.forEach(state.lowered::add);
    }
    state.adjust();
    return state.effort != own;
  }

  private GroupState stateOf(Group group) {
    GroupState state = states.get(group);
    if (state == null) {
      state = new GroupState(group, initialEffortOf(group), clock.nanoTime());
      states.put(group, state);
      groupsByUser.add(group.user, 1);
      if (states.size() > MAX_GROUPS) {
        Group evicted =
            Collections.max(
                states.keySet(), Comparator.comparingLong(each -> groupsByUser.of(each.user)));
        states.remove(evicted);
        groupsByUser.add(evicted.user, -1);
      }
    }
    return state;
  }

  private boolean isActive(GroupState state) {
    return clock.nanoTime() - state.searchedNanos < IDLE.toNanos();
  }

  /// Returns the highest effort among the active groups of a collection.
  synchronized double maxEffort(CollectionId collection) {
    return active(collection).mapToDouble(state -> state.proven).max().orElse(1);
  }

  /// Returns the largest amount by which the recall of such a group is below its target.
  synchronized double maxShortfall(CollectionId collection) {
    return active(collection).mapToDouble(state -> state.shortfall).max().orElse(0);
  }

  private Stream<GroupState> active(CollectionId collection) {
    return states.values().stream()
        .filter(state -> state.group.collection.equals(collection) && isActive(state));
  }

  /// An effort, and the misses of the queries that were measured since it last changed.
  private static final class GroupState {
    /// The number of measured queries that raising needs.
    private static final int MIN_QUERIES = 16;

    /// The number of measured queries that leaving the [#START_EFFORT] for a lower one needs. It is
    /// only a precaution, so this takes less evidence than undoing a raise.
    private static final int STARTING_QUERIES = 128;

    /// The number of measured queries among which rare misses show.
    private static final int AMPLE_QUERIES = 256;

    /// The number of measured queries that confirm a raised effort.
    private static final int CONFIRMING_QUERIES = 2 * AMPLE_QUERIES;

    /// The factor by which the mean miss rate must exceed the allowed one to suggest a first raise.
    /// Searches that have already proved hard get no margin.
    private static final double MEAN_RATE_MARGIN = 1.5;

    /// The factor by which the recent miss rate must differ from the allowed one to suggest a step.
    /// It is larger, because that rate rests on few queries.
    private static final double RECENT_RATE_MARGIN = 2;

    /// Amounts of evidence about the best row. Two misses in close succession exceed the first, and
    /// three the second.
    private static final double WEAK_EVIDENCE = 1.2;

    private static final double STRONG_EVIDENCE = 2.5;

    /// Searches that have already proved hard need less evidence for a further step.
    private static final double FURTHER_EVIDENCE = 5;

    private static final double MAX_STEP = 8;

    final Group group;

    /// The effort that the group's own measurements have called for.
    double proven;

    /// The effort of the measured queries, which is higher if it is that of [Kind#NEAREST].
    double effort;

    boolean hasStepped;
    long searchedNanos;
    MissStatistics current;

    /// The misses of the same queries at the next lower effort; empty if there is none.
    MissStatistics lowered;

    /// Set on significant evidence, and kept across steps until there is none left.
    double shortfall;

    GroupState(Group group, double effort, long nowNanos) {
      this.group = group;
      this.searchedNanos = nowNanos;
      this.proven = effort;
      restart(effort);
    }

    private void step(double newEffort) {
      hasStepped = true;
      proven = newEffort;
      restart(newEffort);
    }

    void restart(double newEffort) {
      effort = newEffort;
      current = new MissStatistics(group.allowed());
      lowered = new MissStatistics(group.allowed());
    }

    Urgency urgency() {
      Urgency ifInDoubt = isRaised() || shortfall > 0 ? Urgency.HIGH : Urgency.LOW;
      if (current.queries() < MIN_QUERIES) {
        return ifInDoubt;
      }
      if (suggestsLowering()) {
        return Urgency.HIGH;
      }
      if (effort == MAX_EFFORT) {
        return Urgency.NONE;
      }
      if (suggestsRaising()) {
        return Urgency.HIGH;
      }
      return isInDoubt() ? ifInDoubt : Urgency.NONE;
    }

    private boolean isStarting() {
      return !hasStepped && effort == START_EFFORT;
    }

    private boolean isRaised() {
      return effort > 1 && !isStarting();
    }

    private boolean provesLowerEffort() {
      boolean findsBest =
          isStarting()
              ? lowered.losesBestEvidence() < WEAK_EVIDENCE
              : lowered.findsBestEvidence() >= MissStatistics.CONCLUSIVE;
      return lowered.queries() >= (isStarting() ? STARTING_QUERIES : AMPLE_QUERIES)
          && lowered.rate(2) < group.allowed()
          && findsBest;
    }

    private boolean suggestsLowering() {
      return lowered.findsBestEvidence() > STRONG_EVIDENCE
          && lowered.recentRate() < group.allowed() / RECENT_RATE_MARGIN;
    }

    private boolean suggestsRaising() {
      double margin = isRaised() ? 1 : MEAN_RATE_MARGIN;
      // Among many queries, weak evidence also arises by chance.
      double suspicious = current.queries() < AMPLE_QUERIES ? WEAK_EVIDENCE : STRONG_EVIDENCE;
      return current.rate(0) > margin * group.allowed()
          || current.recentRate() > RECENT_RATE_MARGIN * group.allowed()
          || current.losesBestEvidence() > suspicious;
    }

    /// Returns whether the measurements are too few, or too close to the target, to confirm the
    /// effort.
    private boolean isInDoubt() {
      return current.queries() < (isRaised() ? CONFIRMING_QUERIES : AMPLE_QUERIES)
          || current.rate(-1) > group.allowed()
          || current.losesBestEvidence() > WEAK_EVIDENCE;
    }

    /// Takes a step if the evidence calls for one. Raising assumes that miss rates are inversely
    /// proportional to the effort.
    void adjust() {
      if (current.queries() < MIN_QUERIES) {
        return;
      }
      double allowed = group.allowed();
      boolean isShort = current.rate(-2) > allowed;
      boolean staysShort = shortfall > 0 && current.rate(-1) > allowed;
      shortfall = isShort || staysShort ? current.rate(0) - allowed : 0;
      // Aims midway between the thresholds for raising and lowering.
      double factor = isShort ? Math.max(1.4 * current.rate(0) / allowed, 1.5) : 1;
      double needed = isRaised() ? FURTHER_EVIDENCE : MissStatistics.CONCLUSIVE;
      if (current.losesBestEvidence() >= needed) {
        factor = Math.max(factor, Math.max(current.losesBestFactor(), 2));
      }
      if (factor > 1 && effort < MAX_EFFORT) {
        step(Math.clamp(effort * Math.min(factor, MAX_STEP), 1, MAX_EFFORT));
      } else if (provesLowerEffort()) {
        MissStatistics known = isStarting() ? lowered : null;
        step(lower(effort));
        // Otherwise, each start would be followed by a second period of urgent sampling.
        current = known != null ? known : current;
      }
    }
  }
}
