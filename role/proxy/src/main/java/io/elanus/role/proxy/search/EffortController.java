package io.elanus.role.proxy.search;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.time.Clock;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.wire.access.Caller;
import java.time.Duration;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.OptionalDouble;
import java.util.SequencedMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Raises the effort of searches whose sampled recall is significantly below their target, and
/// lowers it when they would meet the target with less.
///
/// Each [Client] has its own effort, so that odd queries cost only the client that sends them. The
/// clients of a [Group] also pool their measurements, without those of the worst ones. The group's
/// effort is that of every client that has too few measurements of its own.
///
/// Thread-safe.
final class EffortController {
  private static final double MAX_EFFORT = 64;

  /// The number of clients and groups, of which the least recently used is forgotten.
  private static final int MAX_LOOPS = 4096;

  /// The time without searches after which a client counts neither for its group nor in metrics.
  private static final Duration IDLE = Duration.ofMinutes(10);

  /// The number of measured queries that a decision needs.
  private static final int MIN_QUERIES = 16;

  /// The clients that a group disregards. One HTTP client can have two origins.
  private static final int OUTLIERS = 2;

  /// Searches that are alike enough to need the same effort.
  ///
  /// @param isPaged whether they have an offset or iterate. Their effort is always 1, because pages
  ///   fit together only if they probe the same lists, whenever and wherever they are requested.
  record Group(
      CollectionId collection,
      FieldId field,
      String user,
      double target,
      boolean isFiltered,
      boolean isPaged) {
    /// Returns the miss rate that the target allows. No search of codes guarantees a rate of 0.
    double allowed() {
      return Math.max(1 - target, 0.001);
    }
  }

  /// The searches of a group from one [origin][Caller#origin], or from all if that is null.
  record Client(Group group, @Nullable Object origin) {
    /// Returns the client of a search, or null if the search has no target.
    static @Nullable Client of(Caller caller, CachedCollection collection, SearchPlan plan) {
      Double target = RecallTarget.of(collection, plan);
      if (target == null) {
        return null;
      }
      boolean isFiltered = !plan.filter().text().isEmpty();
      boolean isPaged = plan.window().offset() > 0 || plan.options().iterating();
      var group =
          new Group(collection.id(), plan.field().id(), caller.user(), target, isFiltered, isPaged);
      return new Client(group, caller.origin());
    }
  }

  private final double initialEffort;
  private final Clock clock;
  private final SequencedMap<Client, Loop> loops =
      new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);

  EffortController(double initialEffort, Clock clock) {
    this.initialEffort = initialEffort;
    this.clock = clock;
  }

  /// Returns the effort for a search of `client`, and notes that the client is active.
  synchronized double effortOf(Client client) {
    Loop shared = touch(new Client(client.group, null));
    Loop own = touch(client);
    Loop loop = own == null ? shared : own;
    return loop != null ? loop.effort : client.group.isPaged ? 1 : initialEffort;
  }

  private @Nullable Loop touch(Client client) {
    Loop loop = loops.get(client);
    if (loop != null) {
      loop.searchedNanos = clock.nanoTime();
    }
    return loop;
  }

  /// Returns whether more measurements could soon change the effort of `client` or confirm a
  /// change.
  synchronized boolean isInDoubt(Client client) {
    Loop shared = loops.get(new Client(client.group, null));
    Loop own = loops.get(client);
    Loop loop = own != null && own.isMeasured() ? own : shared;
    return loop == null || !loop.isMeasured() || loop.isInDoubt();
  }

  /// Adds the recall of one query for each element of `clients`, and adjusts the efforts.
  ///
  /// @param effort the effort of these queries; empty if their index has none
  /// @return whether an effort has changed
  synchronized boolean record(List<Client> clients, List<Float> recalls, OptionalDouble effort) {
    for (int i = 0; i < clients.size(); i++) {
      Group group = clients.get(i).group;
      boolean isFixed = effort.isEmpty() || group.isPaged || group.target == 1;
      Loop shared = loop(new Client(group, null), isFixed, initialEffort);
      Loop own = loop(clients.get(i), isFixed, shared.effort);
      // Queries from before a step say nothing about its effect.
      if (isFixed || own.effort == effort.getAsDouble()) {
        own.add(1 - recalls.get(i));
      }
    }
    boolean isChanged = false;
    for (Group group : clients.stream().map(Client::group).distinct().toList()) {
      isChanged |= adjust(group);
    }
    return isChanged;
  }

  private Loop loop(Client client, boolean isFixed, double effort) {
    Loop loop = loops.get(client);
    if (loop == null || loop.isFixed != isFixed) {
      loop = new Loop(client.group, isFixed, effort, clock.nanoTime());
      loops.put(client, loop);
      if (loops.size() > MAX_LOOPS) {
        loops.pollFirstEntry();
      }
    }
    return loop;
  }

  private boolean adjust(Group group) {
    Loop shared = Objects.requireNonNull(loops.get(new Client(group, null)));
    List<Loop> members =
        loops.values().stream().filter(each -> each != shared && each.group.equals(group)).toList();
    double before = shared.effort;
    shared.restart(before);
    shared.shortfall = 0;
    members.stream()
        .filter(each -> each.effort == before && isActive(each))
        .sorted(Comparator.comparingDouble(each -> each.count * group.allowed() - each.sum))
        .skip(OUTLIERS)
        .forEach(shared::addAll);
    boolean isChanged = shared.adjust();
    for (Loop member : members) {
      // A client with measurements of its own follows only if they agree.
      boolean follows =
          !member.isMeasured()
              || (shared.effort > before ? member.isSuspect() : member.hasSlack(0, 2));
      if (shared.effort != before && member.effort == before && follows) {
        member.restart(shared.effort);
      }
      isChanged |= member.adjust();
    }
    if (isChanged && shared.effort < 1) {
      shared.restart(1); // An initial effort below 1 has proved too low.
    }
    return isChanged;
  }

  private boolean isActive(Loop loop) {
    return clock.nanoTime() - loop.searchedNanos < IDLE.toNanos();
  }

  /// Returns the highest effort among the active clients of a collection.
  synchronized double maxEffort(CollectionId collection) {
    return active(collection).mapToDouble(loop -> loop.effort).max().orElse(1);
  }

  /// Returns the largest amount by which the recall of such a client is below its target.
  synchronized double maxShortfall(CollectionId collection) {
    return active(collection).mapToDouble(loop -> loop.shortfall).max().orElse(0);
  }

  private Stream<Loop> active(CollectionId collection) {
    return loops.values().stream()
        .filter(loop -> loop.group.collection.equals(collection) && isActive(loop));
  }

  /// An effort, and the miss rates of the queries that were measured since it last changed.
  private static final class Loop {
    /// The number of queries beyond which older ones lose weight.
    private static final int WINDOW = 256;

    private static final int RECENT_WINDOW = 32;

    final Group group;
    final boolean isFixed;
    double effort;
    long searchedNanos;
    long measured;
    double count;
    double sum;
    double squares;
    double recent;

    /// Set on significant evidence, and kept across steps until there is none left.
    double shortfall;

    /// The number of queries that lowering needs. It grows whenever that proves to be a mistake.
    long patience = WINDOW / 2;

    boolean wasLowered;

    Loop(Group group, boolean isFixed, double effort, long nowNanos) {
      this.group = group;
      this.isFixed = isFixed;
      this.effort = isFixed ? 1 : effort;
      this.searchedNanos = nowNanos;
    }

    void restart(double newEffort) {
      effort = newEffort;
      count = sum = squares = recent = measured = 0;
    }

    void add(double miss) {
      double kept = ++measured <= WINDOW ? 1 : 1 - 1.0 / WINDOW;
      count = kept * count + 1;
      sum = kept * sum + miss;
      squares = kept * squares + miss * miss;
      recent += (miss - recent) / RECENT_WINDOW;
    }

    void addAll(Loop other) {
      measured += other.measured;
      count += other.count;
      sum += other.sum;
      squares += other.squares;
    }

    /// Returns the mean miss rate plus `errors` times its standard error.
    double missRate(int errors) {
      double mean = sum / count;
      return mean + errors * Math.sqrt(Math.max(0, squares / count - mean * mean) / (count - 1));
    }

    boolean isMeasured() {
      return measured >= MIN_QUERIES;
    }

    boolean isSuspect() {
      return missRate(-1) > group.allowed();
    }

    /// Returns whether `factor` times the [#missRate] would still meet the target.
    boolean hasSlack(int errors, double factor) {
      return factor * missRate(errors) < group.allowed();
    }

    boolean isInDoubt() {
      // Twice the allowed misses must be ruled out. Few queries have most of them, so a small
      // sample counts one more that misses half. A change of the data shows first in `recent`.
      boolean mayBeFarBelow = Math.max(missRate(2) + 0.5 / count, recent) > 2 * group.allowed();
      boolean mayBeBelow = effort > 1 ? !hasSlack(0, 1) : isSuspect();
      return (canRaise() && (mayBeFarBelow || mayBeBelow)) || (effort > 1 && hasSlack(0, 8));
    }

    boolean canRaise() {
      return !isFixed && effort < MAX_EFFORT;
    }

    /// Takes a step if the evidence calls for one, and returns whether it did. Steps assume that
    /// the miss rate is inversely proportional to the effort.
    boolean adjust() {
      if (!isMeasured()) {
        return false;
      }
      boolean isShort = missRate(-2) > group.allowed();
      shortfall = isShort || (shortfall > 0 && isSuspect()) ? missRate(0) - group.allowed() : 0;
      double lower = Math.max(1, effort / (hasSlack(2, 8) ? 4 : 2));
      if (isShort && canRaise()) {
        // Aims midway between the thresholds for raising and lowering.
        double factor = Math.clamp(1.4 * missRate(0) / group.allowed(), 1.5, 8);
        restart(Math.clamp(effort * factor, 1, MAX_EFFORT));
        patience *= wasLowered ? 4 : 1;
        wasLowered = false;
        return true;
      }
      if (lower < effort && measured >= patience && hasSlack(2, effort / lower)) {
        restart(lower);
        wasLowered = true;
        return true;
      }
      return false;
    }
  }
}
