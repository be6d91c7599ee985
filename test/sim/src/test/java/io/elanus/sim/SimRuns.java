package io.elanus.sim;

import io.elanus.base.random.Rng;
import io.elanus.testkit.Scale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.LongStream;

/// Chooses the seeds of the simulation tests, and shares the runs that several of them need.
///
/// Thread-safe.
final class SimRuns {
  private record Key(long seed, Scenario scenario) {}

  private static final Map<Key, CompletableFuture<Simulation.Outcome>> outcomes =
      new ConcurrentHashMap<>();

  private SimRuns() {}

  /// Returns `small` seeds from 1, or in a long run `full` seeds derived from `elanus.seed`. They
  /// are consecutive, so that they alternate between the deployments. `-Delanus.sim.seed=N` selects
  /// one seed instead, and `-Delanus.sim.seeds=N` overrides the count.
  static LongStream seeds(int small, int full) {
    Long replayed = Long.getLong("elanus.sim.seed");
    if (replayed != null) {
      return LongStream.of(replayed);
    }
    long first = firstSeed();
    return LongStream.range(
        first, first + Integer.getInteger("elanus.sim.seeds", Scale.of(small, full)));
  }

  /// Like [#seeds], for a search of any length: `-Delanus.roundFactor` multiplies `full`.
  static LongStream randomSeeds(int small, int full) {
    return seeds(small, Scale.rounds(small, full));
  }

  static long firstSeed() {
    Long seed = Long.getLong("elanus.seed");
    return Scale.isLong() && seed != null ? 1 + new Rng(seed).nextInt(1_000_000_000) : 1;
  }

  /// Returns the outcome of a run without a mutation, which is executed only once.
  static Simulation.Outcome outcome(long seed, Scenario scenario) {
    CompletableFuture<Simulation.Outcome> own = new CompletableFuture<>();
    CompletableFuture<Simulation.Outcome> shared =
        outcomes.putIfAbsent(new Key(seed, scenario), own);
    return (shared == null
            ? own.completeAsync(() -> Simulation.run(seed, scenario), Runnable::run)
            : shared)
        .join();
  }
}
