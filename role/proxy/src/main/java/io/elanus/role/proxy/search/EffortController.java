package io.elanus.role.proxy.search;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.time.Clock;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.wire.access.Caller;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.OptionalDouble;
import java.util.SequencedMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Raises the effort of searches whose sampled recall is significantly below their target, and
/// lowers it when they would meet the target with less.
///
/// Each [Client] has its own effort, which only its own measurements raise, so that odd queries
/// cost only their sender, however many connections it opens. The clients of a [Group] that have
/// too few measurements also *pool* them, which reveals the shortfall of short-lived connections.
///
/// Thread-safe.
final class EffortController {
  private static final double MAX_EFFORT = 64;

  /// The number of clients and pools, of which the least recently used is forgotten.
  private static final int MAX_LOOPS = 4096;

  /// The time without searches after which a client no longer counts in the metrics.
  private static final Duration IDLE = Duration.ofMinutes(10);

  /// The number of measured queries that a decision needs.
  private static final int MIN_QUERIES = 16;

  /// How much a client needs further measurements.
  enum Urgency {
    NONE,
    /// There are too few to rule out a shortfall.
    LOW,
    /// They have shown too many misses, or a raised effort is still to be confirmed.
    HIGH
  }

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

    boolean isFixed() {
      return isPaged || target == 1;
    }
  }

  /// The searches of a group from one [origin][Caller#origin], or its pool if that is null.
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

    /// Returns a key that the sender's searches share, whatever their group.
    Object sender() {
      return Arrays.asList(group.user, origin);
    }
  }

  private final Clock clock;
  private final SequencedMap<Client, Loop> loops =
      new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);

  /// The effort of new clients. A value below 1 lasts until it has proved too low.
  private double initialEffort;

  private volatile boolean isNeutral;

  EffortController(double initialEffort, Clock clock) {
    this.initialEffort = initialEffort;
    this.isNeutral = initialEffort == 1;
    this.clock = clock;
  }

  /// Returns whether all efforts have always been 1. Takes no lock.
  boolean isNeutral() {
    return isNeutral;
  }

  synchronized double effortOf(Client client) {
    Loop loop = loops.get(client);
    if (loop == null) {
      return client.group.isFixed() ? 1 : initialEffort;
    }
    if (loop.effort < Math.min(1, initialEffort)) {
      loop.restart(1);
    }
    return loop.effort;
  }

  /// Notes that `client` is active, and returns how much it needs further measurements.
  synchronized Urgency onSearch(Client client, long nowNanos) {
    Loop own = loops.get(client);
    Loop loop = own == null || own.isNew() ? loops.get(new Client(client.group, null)) : own;
    if (own != null) {
      own.searchedNanos = nowNanos;
    }
    if (loop != null) {
      loop.searchedNanos = nowNanos;
    }
    if (own == null ? client.group.isFixed() : own.isFixed) {
      return Urgency.NONE;
    }
    return loop == null ? Urgency.LOW : loop.urgency();
  }

  /// Adds the recall of one query for each element of `clients`, and adjusts the efforts.
  ///
  /// @param effort the effort of these queries; empty if their index has none
  /// @return whether an effort has changed
  synchronized boolean record(List<Client> clients, List<Float> recalls, OptionalDouble effort) {
    for (int i = 0; i < clients.size(); i++) {
      Client client = clients.get(i);
      Loop own = loop(client, effort.isEmpty() || client.group.isFixed());
      // Queries from before a step say nothing about its effect.
      if (own.isFixed || own.effort == effort.orElse(1)) {
        if (own.isNew()) {
          pool(client).add(1 - recalls.get(i));
        }
        own.add(1 - recalls.get(i));
      }
    }
    boolean isChanged = false;
    for (Client client : clients.stream().distinct().toList()) {
      isChanged |= adjust(client, effort.orElse(1));
    }
    if (isChanged) {
      isNeutral = false;
    }
    return isChanged;
  }

  private boolean adjust(Client client, double sampledEffort) {
    Loop own = loops.get(client);
    Loop pool = pool(client);
    var _ = pool.adjust(); // A pool takes no steps; this updates its shortfall.
    boolean isChanged = own != null && own.adjust();
    if (initialEffort < 1 && sampledEffort < 1 && (isChanged || pool.shortfall > 0)) {
      initialEffort = 1;
      isChanged = true;
    }
    if (isChanged) {
      // The pooled queries may be those of the client that has just been corrected.
      pool.restart(1);
      pool.shortfall = 0;
    }
    return isChanged;
  }

  private Loop pool(Client client) {
    return loop(new Client(client.group, null), /* isFixed= */ true);
  }

  private Loop loop(Client client, boolean isFixed) {
    Loop loop = loops.get(client);
    if (loop == null || loop.isFixed != isFixed) {
      loop = new Loop(client.group, isFixed, initialEffort, clock.nanoTime());
      loops.put(client, loop);
      if (loops.size() > MAX_LOOPS) {
        loops.pollFirstEntry();
      }
    }
    return loop;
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

    /// Returns the mean miss rate plus `errors` times its standard error.
    double missRate(int errors) {
      double mean = sum / count;
      return mean + errors * Math.sqrt(Math.max(0, squares / count - mean * mean) / (count - 1));
    }

    boolean isMeasured() {
      return measured >= MIN_QUERIES;
    }

    boolean isNew() {
      return !isMeasured() && effort <= 1 && shortfall == 0;
    }

    boolean isSuspect() {
      return missRate(-1) > group.allowed();
    }

    /// Returns whether `factor` times the [#missRate] would still meet the target.
    boolean hasSlack(int errors, double factor) {
      return factor * missRate(errors) < group.allowed();
    }

    Urgency urgency() {
      if (!isMeasured()) {
        return effort > 1 || shortfall > 0 ? Urgency.HIGH : Urgency.LOW;
      }
      if (effort > 1 && hasSlack(0, 8)) {
        return Urgency.HIGH;
      }
      if (effort == MAX_EFFORT) {
        return Urgency.NONE;
      }
      double allowed = group.allowed();
      // A change of the data shows first in `recent`.
      if (missRate(0) > (effort > 1 ? 1 : 1.5) * allowed || recent > 2 * allowed) {
        return Urgency.HIGH;
      }
      // Few queries have most of the misses, so a small sample counts one more that misses half.
      return isSuspect() || missRate(2) + 0.5 / count > 2 * allowed ? Urgency.LOW : Urgency.NONE;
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
      if (isShort && !isFixed && effort < MAX_EFFORT) {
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
