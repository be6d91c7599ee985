package io.elanus.sim;

import io.elanus.base.random.Rng;
import io.elanus.base.time.HybridTs;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.Iterator;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// An executable model of a PChannel whose owners stamp with their own hybrid logical clocks
/// instead of a timestamp oracle (rule R-33). It is a design study and shares no code with the
/// product; docs/internals/scalability.md describes the protocol.
///
/// Each step is one millisecond of true time, which only the checks can see. Appends take a random
/// time to become durable. Ownership moves at random, and deposed owners keep running and serving
/// reads, as if they had not noticed. Channels are independent, so one is enough.
///
/// Not thread-safe.
final class HybridClockModel {
  /// The bound that the protocol assumes on the difference between any two clocks.
  static final int UNCERTAINTY_MS = 20;

  /// How far ahead of its clock an owner sets its ceiling.
  private static final int CEILING_MS = 100;

  private static final int NODES = 4;
  static final int MAX_APPEND_MS = 5;
  private static final int DURATION_MS = 5_000;

  /// The parts of the protocol, which a test can leave out.
  enum Safeguard {
    /// Ticks stay below a ceiling that is durable in the log, and a new owner starts above it.
    CEILING,
    /// A new owner waits until its clock has reached its first tick.
    TAKEOVER_WAIT,
    /// A Strong read adds the uncertainty to its proxy's clock.
    READ_WAIT
  }

  enum Violation {
    /// Rule W-03: the ticks in the log do not increase.
    TICK_ORDER,
    /// Rule W-04: a message is durable at or below a tick that was already published.
    WATERMARK,
    /// A Strong read missed a write that was acknowledged before the read began.
    STALE_READ
  }

  /// The result of a run.
  ///
  /// @param maxWaitMs the longest wait of a Strong read that reached an owner after its takeover
  record Outcome(Set<Violation> violations, int writes, int reads, long maxWaitMs) {}

  /// A message, or a new ceiling, on its way to the log.
  private record Append(HybridTs tick, boolean isCeiling, long durableAtMs) {}

  /// A Strong read that must see the first `acknowledged` messages of the log.
  private record Read(HybridTs guarantee, int acknowledged, long startedMs) {}

  private final Rng rng;
  private final Set<Safeguard> safeguards;
  private final int skewMs;
  private final int[] offsetsMs = new int[NODES];
  private final List<Owner> owners = new ArrayList<>();
  private final List<HybridTs> log = new ArrayList<>();
  private final Set<Violation> violations = EnumSet.noneOf(Violation.class);
  private HybridTs durableCeiling = HybridTs.ZERO;
  private HybridTs highestPublished = HybridTs.ZERO;
  private long nowMs = 1_000_000;
  private int reads;
  private long maxWaitMs;

  private HybridClockModel(long seed, int skewMs, Set<Safeguard> safeguards) {
    this.rng = new Rng(seed);
    this.skewMs = skewMs;
    this.safeguards = safeguards;
  }

  /// Runs the model with clocks that really differ by up to `skewMs`.
  static Outcome run(long seed, int skewMs, Set<Safeguard> safeguards) {
    HybridClockModel model = new HybridClockModel(seed, skewMs, safeguards);
    for (int i = 0; i < DURATION_MS; i++) {
      model.step();
    }
    return new Outcome(model.violations, model.log.size(), model.reads, model.maxWaitMs);
  }

  private void step() {
    nowMs++;
    if (rng.nextInt(100) == 0) {
      // Clocks jump in both directions, and to the extremes, where the bound is tight.
      offsetsMs[rng.nextInt(NODES)] = rng.nextInt(2) * skewMs;
    }
    if (owners.isEmpty() || rng.nextInt(400) == 0) {
      owners.add(new Owner(rng.nextInt(NODES)));
    }
    // A proxy may still route to the previous owner.
    List<Owner> reachable = owners.subList(Math.max(0, owners.size() - 2), owners.size());
    if (rng.nextInt(2) == 0) {
      reachable.get(rng.nextInt(reachable.size())).write();
    }
    reachable.forEach(Owner::advance);
    long proxyMs = clockMs(rng.nextInt(NODES));
    long boundMs = safeguards.contains(Safeguard.READ_WAIT) ? UNCERTAINTY_MS : 0;
    HybridTs guarantee = HybridTs.of(proxyMs + boundMs, HybridTs.LOGICAL_MASK);
    reachable
        .get(rng.nextInt(reachable.size()))
        .waiting
        .add(new Read(guarantee, log.size(), nowMs));
  }

  private long clockMs(int node) {
    return nowMs + offsetsMs[node];
  }

  /// The sequencer and the delegator of one term.
  private final class Owner {
    final List<Read> waiting = new ArrayList<>();
    private final int node;
    private final Queue<Append> inFlight = new ArrayDeque<>();
    private HybridTs last;
    private HybridTs ceiling = HybridTs.ZERO;
    private HybridTs requestedCeiling = HybridTs.ZERO;
    private boolean started = !safeguards.contains(Safeguard.TAKEOVER_WAIT);

    /// The time of the first published tick.
    private long servingSinceMs = Long.MAX_VALUE;

    /// The number of messages of the log that this owner has applied.
    private int applied = log.size();

    /// Opens the log, which fences the previous owner's appends.
    Owner(int node) {
      this.node = node;
      this.last = HybridTs.max(durableCeiling, log.isEmpty() ? HybridTs.ZERO : log.getLast());
    }

    /// Returns the next tick of the hybrid logical clock, or null if it may not be used yet.
    private @Nullable HybridTs nextTick() {
      HybridTs physical = HybridTs.of(clockMs(node), 0);
      started |= physical.isAfter(last);
      HybridTs next = HybridTs.max(last.plus(1), physical);
      if (!started || (safeguards.contains(Safeguard.CEILING) && next.isAfter(ceiling))) {
        return null;
      }
      last = next;
      return next;
    }

    void write() {
      HybridTs tick = nextTick();
      if (tick != null) {
        append(tick, /* isCeiling= */ false);
      }
    }

    private void append(HybridTs tick, boolean isCeiling) {
      inFlight.add(new Append(tick, isCeiling, nowMs + rng.nextInt(MAX_APPEND_MS + 1)));
    }

    void advance() {
      long fromMs = Math.max(clockMs(node), last.physicalMs());
      if (safeguards.contains(Safeguard.CEILING)
          && requestedCeiling.physicalMs() - fromMs < CEILING_MS / 2) {
        requestedCeiling = HybridTs.of(fromMs + CEILING_MS, 0);
        append(requestedCeiling, /* isCeiling= */ true);
      }
      // A fenced append never completes here, which is the longest that an owner can be unaware.
      while (this == owners.getLast()
          && !inFlight.isEmpty()
          && inFlight.element().durableAtMs() <= nowMs) {
        confirm(inFlight.remove());
      }
      HybridTs tick = nextTick();
      if (tick != null) {
        publish(
            inFlight.stream()
                .filter(append -> !append.isCeiling())
                .map(append -> append.tick().plus(-1))
                .findFirst()
                .orElse(tick));
      }
    }

    private void confirm(Append append) {
      if (append.isCeiling()) {
        ceiling = append.tick();
        durableCeiling = HybridTs.max(durableCeiling, ceiling);
        return;
      }
      if (!log.isEmpty() && !append.tick().isAfter(log.getLast())) {
        violations.add(Violation.TICK_ORDER);
      }
      if (!append.tick().isAfter(highestPublished)) {
        violations.add(Violation.WATERMARK);
      }
      log.add(append.tick());
      applied = log.size();
    }

    /// Publishes a tick below all unconfirmed messages, and serves the reads that it satisfies.
    private void publish(HybridTs tick) {
      highestPublished = HybridTs.max(highestPublished, tick);
      for (Iterator<Read> each = waiting.iterator(); each.hasNext(); ) {
        Read read = each.next();
        if (!tick.isAtLeast(read.guarantee())) {
          continue;
        }
        each.remove();
        reads++;
        if (read.acknowledged() > applied
            || (read.acknowledged() > 0
                && log.get(read.acknowledged() - 1).isAfter(read.guarantee()))) {
          violations.add(Violation.STALE_READ);
        }
        if (servingSinceMs <= read.startedMs()) {
          maxWaitMs = Math.max(maxWaitMs, nowMs - read.startedMs());
        }
      }
      servingSinceMs = Math.min(servingSinceMs, nowMs);
    }
  }
}
