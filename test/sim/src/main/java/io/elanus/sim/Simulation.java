package io.elanus.sim;

import io.elanus.base.random.Rng;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.service.DdlRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;

/// One run of one seed: a cluster or a single process starts, clients work while things go wrong,
/// things are mended, and everything must be as it was acknowledged and work again.
///
/// ```sh
/// mvn -q -pl test/sim test -Dtest=SimulationTest -Delanus.sim.seed=42
/// ```
///
/// Thread-safe: each call has a world of its own.
public final class Simulation {
  private static final int CLIENTS = 4;

  /// So many seeds, one of them runs a single process over the embedded log, the others a cluster.
  private static final int STANDALONE_EVERY = 3;

  private static final Duration SETUP_TIMEOUT = Duration.ofSeconds(60);
  private static final Duration FAULT_DURATION = Duration.ofSeconds(15);
  private static final Duration RECOVERY_TIMEOUT = Duration.ofSeconds(90);

  /// What a run showed.
  ///
  /// @param violations empty when all rules held
  /// @param traceHash equal for equal runs
  public record Outcome(
      long seed,
      List<String> violations,
      long traceHash,
      long steps,
      long operations,
      long failures,
      int faults,
      Map<String, Integer> startCounts) {
    public Outcome {
      violations = List.copyOf(violations);
      startCounts = Map.copyOf(startCounts);
    }
  }

  private final long seed;
  private final Violations violations = new Violations();
  private final SimScheduler scheduler;
  private final Deployment deployment;
  private final FaultInjector faults;
  private final List<SimClient> clients = new ArrayList<>();

  private Simulation(long seed, Mutation mutation) {
    this.seed = seed;
    Rng rng = new Rng(seed);
    this.scheduler = new SimScheduler(rng.split("schedule"));
    SimNetwork network = new SimNetwork(scheduler, rng.split("network"), mutation);
    Rng deploymentRng = rng.split("deployment");
    this.deployment =
        seed % STANDALONE_EVERY == 0
            ? new SimStandalone(scheduler, network, deploymentRng, violations, mutation)
            : new SimCluster(scheduler, network, deploymentRng, violations, mutation);
    this.faults = new FaultInjector(scheduler, deployment, rng.split("faults"));
    SimClient.Environment world =
        new SimClient.Environment(
            scheduler,
            network,
            deployment,
            violations,
            clients,
            new ArrayList<>(),
            new SharedRows(scheduler, violations));
    for (int i = 0; i < CLIENTS; i++) {
      SimMachine machine =
          new SimMachine(
              scheduler, rng.split("client-" + i), "client-" + i, violations::reportFault);
      clients.add(new SimClient(i, world, machine, rng.split("client-" + i + "/choices")));
    }
  }

  /// Runs `seed` to its end.
  public static Outcome run(long seed) {
    return run(seed, Mutation.NONE);
  }

  /// The same with a rule broken on purpose.
  static Outcome run(long seed, Mutation mutation) {
    return run(
        seed,
        mutation,
        mutation == Mutation.OLD_OWNERS_ARE_NOT_FENCED
            ? Scenario.DEPOSED_OWNER
            : Scenario.RANDOM_FAULTS);
  }

  /// The faults that a cluster is exposed to; a single process always gets random ones.
  enum Scenario {
    RANDOM_FAULTS,
    DEPOSED_OWNER
  }

  static Outcome run(long seed, Mutation mutation, Scenario scenario) {
    Simulation simulation = new Simulation(seed, mutation);
    simulation.run(scenario);
    long operations = simulation.clients.stream().mapToLong(SimClient::operations).sum();
    long failures = simulation.clients.stream().mapToLong(SimClient::failures).sum();
    return new Outcome(
        seed,
        simulation.violations.all(),
        simulation.scheduler.traceHash(),
        simulation.scheduler.steps(),
        operations,
        failures,
        simulation.faults.injected(),
        simulation.deployment.startCounts());
  }

  private void run(Scenario scenario) {
    if (!retryUntilSuccess("the start", SETUP_TIMEOUT, this::setUp)) {
      return;
    }
    if (scenario == Scenario.DEPOSED_OWNER && deployment instanceof SimCluster cluster) {
      cluster.deposeOwnerWithAppendsInFlight();
    } else {
      faults.start();
    }
    long until = scheduler.nowNanos() + FAULT_DURATION.toNanos();
    clients.forEach(client -> client.runUntil(until));
    scheduler.run(FAULT_DURATION, () -> !violations.isEmpty());
    if (!violations.isEmpty()) {
      return;
    }
    faults.stop();
    // What was under way ends first: a client judges only what it knows the end of.
    scheduler.run(Duration.ofSeconds(12), () -> !violations.isEmpty());
    for (SimClient client : clients) {
      if (!retryUntilSuccess("the end", RECOVERY_TIMEOUT, (_, _) -> client.checkFinalState())) {
        return;
      }
    }
  }

  /// Tries `step` until it succeeds; a violation when it doesn't in time.
  private boolean retryUntilSuccess(
      String goal, Duration timeout, BiFunction<SimClient, ProxyApi, CompletableFuture<?>> step) {
    long until = scheduler.nowNanos() + timeout.toNanos();
    Throwable lastFailure = null;
    while (violations.isEmpty() && scheduler.nowNanos() < until) {
      SimClient client = clients.getFirst();
      CompletableFuture<?> attempt = step.apply(client, client.proxy());
      scheduler.run(Duration.ofSeconds(10), () -> attempt.isDone() || !violations.isEmpty());
      if (attempt.isDone() && !attempt.isCompletedExceptionally()) {
        return violations.isEmpty();
      }
      if (attempt.isDone()) {
        lastFailure = attempt.exceptionNow();
      }
      scheduler.run(Duration.ofMillis(200), () -> !violations.isEmpty());
    }
    if (violations.isEmpty()) {
      violations.report(
          goal + " was not reached within " + timeout.toSeconds() + " s of calm: " + lastFailure);
    }
    return false;
  }

  private CompletableFuture<?> setUp(SimClient client, ProxyApi proxy) {
    String database = SimClient.DATABASE;
    String name = SimClient.COLLECTION;
    Map<String, String> index =
        Map.of("index_type", "HNSW", "metric_type", "L2", "M", "8", "efConstruction", "40");
    return proxy
        .ddl(client.context(), DdlHistory.createRequest(name))
        .thenCompose(_ ->
            proxy.ddl(
                client.context(),
                new DdlRequest.CreateIndex(database, name, "v", "", index, Map.of())))
        .thenCompose(_ ->
            proxy.ddl(
                client.context(), new DdlRequest.Load(database, name, List.of(), 0, List.of())))
        .thenCompose(_ -> client.readAll(KeyHistory.Level.STRONG));
  }

  @Override
  public String toString() {
    return "simulation of seed " + seed;
  }
}
