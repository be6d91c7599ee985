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

/// One deterministic run. It starts a cluster or a standalone server, runs clients while injecting
/// faults, heals the faults, and checks that the deployment recovers with every acknowledged
/// operation intact. See `docs/internals/testing.md` for how to replay a seed.
///
/// Thread-safe: runs share no state.
public final class Simulation {
  private static final int CLIENTS = 4;

  /// Seeds divisible by this number simulate a standalone server; all others simulate a cluster.
  private static final int STANDALONE_EVERY = 3;

  /// In a cluster, seeds divisible by this number load two replicas.
  private static final int TWO_REPLICAS_EVERY = 2;

  private static final Duration SETUP_TIMEOUT = Duration.ofSeconds(60);
  private static final Duration FAULT_DURATION = Duration.ofSeconds(15);
  private static final Duration MAX_HANDOVER_DELAY = Duration.ofMillis(1_500);
  private static final Duration RECOVERY_TIMEOUT = Duration.ofSeconds(90);

  /// The result of a run.
  ///
  /// @param violations the detected violations; empty if the run passed
  /// @param traceHash a hash of the schedule, equal for identical runs
  /// @param steps the number of scheduler steps
  /// @param operations the number of client operations
  /// @param failures the number of operations that returned an error, which is legal under faults
  /// @param faults the number of random faults, excluding thread stalls
  /// @param handovers the number of channels that were moved away from a node that served them
  /// @param startCounts the number of process starts by host
  public record Outcome(
      long seed,
      List<String> violations,
      long traceHash,
      long steps,
      long operations,
      long failures,
      int faults,
      int handovers,
      Map<String, Integer> startCounts) {
    public Outcome {
      violations = List.copyOf(violations);
      startCounts = Map.copyOf(startCounts);
    }
  }

  private final long seed;
  private final Violations violations = new Violations();
  private final SimScheduler scheduler;
  private final SimNetwork network;
  private final Deployment deployment;
  private final FaultInjector faults;
  private final List<SimClient> clients = new ArrayList<>();

  private Simulation(long seed, Mutation mutation) {
    this.seed = seed;
    Rng rng = new Rng(seed);
    this.scheduler = new SimScheduler(rng.split("schedule"));
    this.network = new SimNetwork(scheduler, rng.split("network"), mutation);
    Rng deploymentRng = rng.split("deployment");
    this.deployment =
        seed % STANDALONE_EVERY == 0
            ? new SimStandalone(
                scheduler, network, deploymentRng, violations, mutation, SimIdentity.ALONE)
            : new SimCluster(
                scheduler, network, deploymentRng, violations, mutation, SimIdentity.ALONE);
    this.faults = new FaultInjector(scheduler, deployment, rng.split("faults"));
    SimClient.Environment environment =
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
      clients.add(new SimClient(i, environment, machine, rng.split("client-" + i + "/choices")));
    }
  }

  /// Runs the simulation for `seed` on the calling thread.
  public static Outcome run(long seed) {
    return run(seed, Mutation.NONE);
  }

  /// Runs the simulation for `seed` with an injected bug.
  static Outcome run(long seed, Mutation mutation) {
    return mutation.affectsReplication()
        ? ReplicationSimulation.run(seed, mutation)
        : run(seed, mutation, scenarioFor(mutation));
  }

  private static Scenario scenarioFor(Mutation mutation) {
    return switch (mutation) {
      case OLD_OWNERS_ARE_NOT_FENCED -> Scenario.DEPOSED_OWNER;
      case STOPPING_IS_NOT_ANNOUNCED -> Scenario.ROLLING_RESTART;
      case EXPIRED_LEASES_ARE_RENEWED -> Scenario.METADATA_OUTAGE;
      case BROADCASTS_ARE_NOT_STORED_FIRST, TERM_IS_NOT_COMPARED -> Scenario.DEPOSED_COORDINATOR;
      default -> Scenario.RANDOM_FAULTS;
    };
  }

  /// The fault schedule of a cluster. A standalone server always gets random faults.
  enum Scenario {
    RANDOM_FAULTS,
    DEPOSED_OWNER,
    /// The metadata writes of a broadcast arrive after their coordinator has been deposed.
    DEPOSED_COORDINATOR,
    /// Every lease expires, and every process must rejoin.
    METADATA_OUTAGE,
    /// Each process is stopped gracefully in turn. No operation may fail or be held up for long.
    ROLLING_RESTART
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
        simulation.deployment instanceof SimCluster cluster ? cluster.channels().handovers() : 0,
        simulation.deployment.startCounts());
  }

  private void run(Scenario scenario) {
    if (scenario == Scenario.ROLLING_RESTART) {
      network.makeStoresReliable();
    }
    if (!retryUntilSuccess("setup", SETUP_TIMEOUT, this::setUp)) {
      return;
    }
    if (scenario == Scenario.ROLLING_RESTART && deployment instanceof SimCluster cluster) {
      runRollingRestart(cluster);
    } else {
      startFaults(scenario);
      long until = scheduler.nowNanos() + FAULT_DURATION.toNanos();
      clients.forEach(client -> client.runWhile(() -> scheduler.nowNanos() < until));
      scheduler.run(FAULT_DURATION, () -> !violations.isEmpty());
    }
    if (!violations.isEmpty()) {
      return;
    }
    faults.stop();
    // Drain the operations in flight so that they cannot race with the final checks.
    scheduler.run(Duration.ofSeconds(12), () -> !violations.isEmpty());
    for (SimClient client : clients) {
      if (!retryUntilSuccess(
          "the final check", RECOVERY_TIMEOUT, (_, _) -> client.checkFinalState())) {
        return;
      }
    }
    if (deployment instanceof SimCluster cluster) {
      retryUntilSuccess(
          "channel balancing", RECOVERY_TIMEOUT, (_, _) -> cluster.channels().checkBalance());
      retryUntilSuccess(
          "broadcast completion", RECOVERY_TIMEOUT, (_, _) -> cluster.checkBroadcasts());
    }
  }

  private void startFaults(Scenario scenario) {
    if (scenario == Scenario.RANDOM_FAULTS || !(deployment instanceof SimCluster cluster)) {
      faults.start();
    } else if (scenario == Scenario.DEPOSED_OWNER) {
      cluster.deposeOwnerWithAppendsInFlight();
    } else if (scenario == Scenario.DEPOSED_COORDINATOR) {
      scheduler.after(Duration.ofSeconds(1).toNanos(), () -> cluster.deposeCoordinators(3));
    } else {
      scheduler.after(
          Duration.ofSeconds(3).toNanos(),
          () -> cluster.interruptMetaStore(SimCluster.TTL.multipliedBy(3)));
    }
  }

  private void runRollingRestart(SimCluster cluster) {
    CompletableFuture<?> restarted = cluster.restartOneByOne();
    for (SimClient client : clients) {
      client.requireSuccessWithin(MAX_HANDOVER_DELAY);
      client.runWhile(() -> !restarted.isDone());
    }
    scheduler.run(RECOVERY_TIMEOUT, () -> restarted.isDone() || !violations.isEmpty());
    if (!restarted.isDone() && violations.isEmpty()) {
      violations.report("the rolling restart did not finish");
    }
  }

  /// Retries `step` and returns whether it succeeded without violations. A timeout is reported as a
  /// liveness violation.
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
          goal
              + " did not succeed within "
              + timeout.toSeconds()
              + " s without faults: "
              + lastFailure);
    }
    return false;
  }

  private CompletableFuture<?> setUp(SimClient client, ProxyApi proxy) {
    String database = SimClient.DATABASE;
    String name = SimClient.COLLECTION;
    int replicas = deployment instanceof SimCluster && seed % TWO_REPLICAS_EVERY == 0 ? 2 : 1;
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
                client.context(),
                new DdlRequest.Load(database, name, List.of(), replicas, List.of())))
        .thenCompose(_ -> client.readAll(KeyHistory.Level.STRONG));
  }

  @Override
  public String toString() {
    return "simulation of seed " + seed;
  }
}
