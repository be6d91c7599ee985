package io.elanus.sim;

import io.elanus.base.loop.Futures;
import io.elanus.base.random.Rng;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ReplicationConnector;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiFunction;

/// One deterministic run. It starts a cluster or a standalone server, runs clients while injecting
/// faults, heals the faults, and checks that the deployment recovers with every acknowledged
/// operation intact. See `docs/internals/testing.md` for how to replay a seed.
///
/// Thread-safe: runs share no state.
public final class Simulation {
  private static final int CLIENTS = 4;

  /// Under random faults, seeds divisible by this number simulate a standalone server.
  private static final int STANDALONE_EVERY = 3;

  /// In a cluster, seeds divisible by this number load two replicas.
  private static final int TWO_REPLICAS_EVERY = 2;

  private static final Duration SETUP_TIMEOUT = Duration.ofSeconds(60);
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
  private final Scenario scenario;
  private final Violations violations;
  private final SimScheduler scheduler;
  private final SimNetwork network;
  private final Deployment deployment;
  private final FaultInjector faults;
  private final List<SimClient> clients = new ArrayList<>();

  private Simulation(long seed, Scenario scenario, Mutation mutation, Set<Checker> checkers) {
    this.scenario = scenario;
    this.violations = new Violations(checkers);
    this.seed = seed;
    Rng rng = new Rng(seed);
    this.scheduler = new SimScheduler(rng.split("schedule"));
    this.network = new SimNetwork(scheduler, rng.split("network"), mutation);
    Rng deploymentRng = rng.split("deployment");
    Map<String, String> settings = SimCluster.settingsFor(seed);
    if (Math.floorMod(seed, 11) > 6) {
      settings.remove(SimCluster.SMALL_COLLECTIONS);
    }
    if (!scenario.compacts()) {
      settings.put("dataCoord.compaction.enableAutoCompaction", "false");
    }
    if (scenario == Scenario.IDLE_CLOSING
        || (scenario == Scenario.RANDOM_FAULTS && SimCluster.closesIdleCollections(seed))) {
      settings.putAll(SimCluster.IDLE_SETTINGS);
    }
    if (scenario == Scenario.OBJECT_WAL_CRASH) {
      settings.put("mq.type", SimObjectWal.TYPE);
    } else if (scenario == Scenario.RANDOM_FAULTS || scenario == Scenario.METADATA_LOSS) {
      settings.putAll(SimObjectWal.settingsFor(seed));
    }
    if (scenario == Scenario.METADATA_LOSS) {
      // Files and WAL records are then deleted as soon as the checkpoint allows it.
      settings.put("dataCoord.gc.dropTolerance", "200ms");
      settings.put("streaming.walRecovery.persistInterval", "300ms");
    }
    SimIdentity identity = new SimIdentity(settings, _ -> ReplicationConnector.NONE);
    this.deployment =
        scenario == Scenario.POWER_FAILURE
                || (scenario == Scenario.RANDOM_FAULTS && seed % STANDALONE_EVERY == 0)
            ? new SimStandalone(scheduler, network, deploymentRng, violations, mutation, identity)
            : new SimCluster(scheduler, network, deploymentRng, violations, mutation, identity);
    this.faults = new FaultInjector(scheduler, deployment, rng.split("faults"));
    SimClient.Environment environment =
        new SimClient.Environment(
            scenario,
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
    return run(seed, Scenario.RANDOM_FAULTS);
  }

  static Outcome run(long seed, Scenario scenario) {
    return run(seed, scenario, Mutation.NONE, EnumSet.allOf(Checker.class));
  }

  /// Runs a scenario with an injected bug, and reports only the violations of `checkers`.
  static Outcome run(long seed, Scenario scenario, Mutation mutation, Set<Checker> checkers) {
    if (scenario == Scenario.REPLICATION
        || scenario == Scenario.STEADY_REPLICATION
        || scenario == Scenario.REPLICATED_GRAY_FAILURE) {
      return ReplicationSimulation.run(seed, scenario, mutation, checkers);
    }
    if (scenario == Scenario.CONTROL_PLANE_OUTAGE || scenario == Scenario.PARTITIONED_READERS) {
      return OutageSimulation.run(seed, scenario, mutation, checkers);
    }
    Simulation simulation = new Simulation(seed, scenario, mutation, checkers);
    simulation.execute();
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

  private void execute() {
    if (!scenario.hasStoreFaults()) {
      network.makeStoresReliable();
    }
    if (!retryUntilSuccess(Checker.LIVENESS, "setup", SETUP_TIMEOUT, this::setUp)) {
      return;
    }
    CompletableFuture<?> retried = startRetriedWrites();
    if (scenario.restartsGracefully()) {
      runRollingRestart(cluster());
    } else if (scenario == Scenario.GRAY_FAILURE || scenario == Scenario.SHARED_FAILURE) {
      runGrayFailure();
    } else if (scenario == Scenario.METADATA_LOSS) {
      runMetadataLoss();
    } else {
      startFaults();
      long until = scheduler.nowNanos() + scenario.duration().toNanos();
      clients.forEach(client -> client.runWhile(() -> scheduler.nowNanos() < until));
      if (scenario == Scenario.RANDOM_FAULTS) {
        scheduler.after(scenario.duration().toNanos(), faults::stop); // A drill may outlast them.
      }
      if (new RecoveryDrills(scheduler, deployment, violations, clients.getFirst())
          .run(scenario, until)) {
        scheduler.run(
            Duration.ofNanos(Math.max(0, until - scheduler.nowNanos())),
            () -> !violations.isEmpty());
      }
    }
    if (!violations.isEmpty()) {
      return;
    }
    faults.stop();
    // Drain the operations in flight so that they cannot race with the final checks.
    scheduler.run(Duration.ofSeconds(12), () -> !violations.isEmpty());
    for (SimClient client : clients) {
      if (!retryUntilSuccess(
          Checker.LIVENESS,
          "the final check",
          RECOVERY_TIMEOUT,
          (_, _) -> client.checkFinalState())) {
        return;
      }
    }
    retryUntilSuccess(Checker.LIVENESS, "the retried writes", RECOVERY_TIMEOUT, (_, _) -> retried);
    if (deployment instanceof SimCluster cluster) {
      retryUntilSuccess(
          Checker.CHANNEL_OWNERSHIP,
          "channel balancing",
          RECOVERY_TIMEOUT,
          (_, _) -> cluster.channels().checkBalance());
      retryUntilSuccess(
          Checker.BROADCAST_COMPLETION,
          "broadcast completion",
          RECOVERY_TIMEOUT,
          (_, _) -> cluster.checkBroadcasts());
    }
  }

  private CompletableFuture<?> startRetriedWrites() {
    if (scenario != Scenario.RANDOM_FAULTS && scenario != Scenario.RETRIED_WRITES) {
      return CompletableFuture.completedFuture(null);
    }
    RetriedWrites writes = clients.getLast().retriedWrites();
    CompletableFuture<?> created = writes.setUp();
    scheduler.run(SETUP_TIMEOUT, created::isDone);
    long until = scheduler.nowNanos() + scenario.duration().toNanos();
    return created.thenCompose(_ -> writes.runWhile(() -> scheduler.nowNanos() < until));
  }

  private void startFaults() {
    switch (scenario) {
      case RANDOM_FAULTS -> {
        faults.start();
        changeReplicas();
      }
      case LOST_RESPONSES, RETRIED_WRITES, INDEX_REPLACEMENT, BACKFILL ->
          network.loseWriteResponses();
      case POWER_FAILURE ->
          List.of(900, 1_900, 2_950)
              .forEach(ms -> afterMs(ms, ((SimStandalone) deployment)::cutPower));
      case CLUSTER_CRASH, OBJECT_WAL_CRASH ->
          afterMs(2_500, cluster()::crashAllWithAppendsInFlight);
      case COORDINATOR_CRASH -> afterMs(1_000, cluster()::crashCoordinators);
      case ISOLATED_PROXY -> cluster().isolateProxy();
      case DEPOSED_OWNER -> cluster().deposeOwnerWithAppendsInFlight();
      case LATE_APPEND -> afterMs(300, cluster()::delayNextAppendPastFailover);
      case DEPOSED_COORDINATOR -> afterMs(1_000, () -> cluster().deposeCoordinators(3, _ -> true));
      case DEPOSED_COORDINATOR_AMID_DDL ->
          afterMs(
              1_000, () -> cluster().deposeCoordinators(3, MessageType.CREATE_COLLECTION::equals));
      case METADATA_OUTAGE ->
          afterMs(3_000, () -> cluster().interruptMetaStore(SimCluster.TTL.multipliedBy(3)));
      case STEADY_LOAD,
          CONTROL_PLANE_OUTAGE,
          PARTITIONED_READERS,
          METADATA_LOSS,
          UNDROP,
          QUARANTINE,
          UPGRADE,
          IDLE_CLOSING,
          ROLLING_RESTART,
          STREAMING_NODE_RESTART,
          GRAY_FAILURE,
          SHARED_FAILURE,
          REPLICATED_GRAY_FAILURE,
          REPLICATION,
          STEADY_REPLICATION -> {}
    }
  }

  /// Makes the delegators move between the owners of their channels and the QueryNodes.
  private void changeReplicas() {
    Rng rng = new Rng(seed).split("replicas");
    SimClient client = clients.getFirst();
    for (int i = deployment instanceof SimCluster ? rng.nextInt(4) : 0; i > 0; i--) {
      var load =
          new DdlRequest.Load(
              SimClient.DATABASE, SimClient.COLLECTION, List.of(), 1 + rng.nextInt(3), List.of());
      afterMs(
          rng.nextInt(14_000),
          () -> Futures.detach("a load", client.proxy().ddl(client.context(), load)));
    }
  }

  private SimCluster cluster() {
    return (SimCluster) deployment;
  }

  private void afterMs(int delayMs, Runnable fault) {
    scheduler.after(Duration.ofMillis(delayMs).toNanos(), fault);
  }

  private void runRollingRestart(SimCluster cluster) {
    CompletableFuture<?> restarted =
        cluster.restartOneByOne(
            scenario == Scenario.ROLLING_RESTART ? cluster.hosts() : List.of("stream-a"));
    for (SimClient client : clients) {
      client.requireSuccessWithin(MAX_HANDOVER_DELAY);
      client.runWhile(() -> !restarted.isDone());
    }
    scheduler.run(scenario.duration(), () -> restarted.isDone() || !violations.isEmpty());
    if (!restarted.isDone() && violations.isEmpty()) {
      violations.report(Checker.AVAILABILITY, "the rolling restart did not finish");
    }
  }

  private void runMetadataLoss() {
    Rng rng = new Rng(seed).split("loss");
    MetadataLossDrill drill = new MetadataLossDrill(scheduler, cluster(), violations, rng);
    drill.tryWhileRunning();
    if (rng.nextInt(2) == 0) {
      faults.start();
    }
    AtomicBoolean isRunning = new AtomicBoolean(true);
    clients.forEach(client -> client.runWhile(isRunning::get));
    drill.runUntilLoss(scenario.duration());
    isRunning.set(false);
    faults.stop();
    drill.loseAndRecover();
    // Wrong ids or timestamps show only in new writes.
    if (retryUntilSuccess(
        Checker.LIVENESS,
        "the restart",
        RECOVERY_TIMEOUT,
        (client, _) -> client.readAll(KeyHistory.Level.STRONG))) {
      long until = scheduler.nowNanos() + Duration.ofSeconds(1).toNanos();
      clients.forEach(client -> client.runWhile(() -> scheduler.nowNanos() < until));
    }
  }

  private void runGrayFailure() {
    boolean isShared = scenario == Scenario.SHARED_FAILURE;
    GrayFailureDrill drill = new GrayFailureDrill(scheduler, cluster(), violations, seed, isShared);
    drill.prepare();
    // One client, because the run is long. It also creates the segments that a failure affects.
    SimClient client = clients.getFirst();
    AtomicBoolean isRunning = new AtomicBoolean(true);
    client.runWhile(isRunning::get);
    scheduler.run(Duration.ofSeconds(2), () -> !violations.isEmpty());
    drill.run(
        /* unnoticed= */ Duration.ZERO,
        () -> {
          Duration limit = MAX_HANDOVER_DELAY.plus(drill.remainingDelay());
          client.requireSuccessWithin(limit);
          long until = scheduler.nowNanos() + MAX_HANDOVER_DELAY.toNanos();
          for (SimClient other : clients.subList(1, CLIENTS)) {
            other.requireSuccessWithin(limit);
            other.runWhile(() -> scheduler.nowNanos() < until);
          }
        });
    isRunning.set(false);
    scheduler.run(MAX_HANDOVER_DELAY, () -> !violations.isEmpty());
    drill.finish();
  }

  /// Retries `step` and returns whether it succeeded without violations. A timeout is reported as a
  /// violation of `checker`.
  private boolean retryUntilSuccess(
      Checker checker,
      String goal,
      Duration timeout,
      BiFunction<SimClient, ProxyApi, CompletableFuture<?>> step) {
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
          checker,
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
    boolean isReplicated = scenario == Scenario.STEADY_LOAD || seed % TWO_REPLICAS_EVERY == 0;
    int replicas = deployment instanceof SimCluster && isReplicated ? 2 : 1;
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
