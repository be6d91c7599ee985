package io.elanus.sim;

import io.elanus.base.error.DbException;
import io.elanus.base.loop.Futures;
import io.elanus.base.random.Rng;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.FindStatus;
import io.elanus.wire.service.ReplicationRequest.Resync;
import io.elanus.wire.service.ReplicationRequest.Verify;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.LinkState;
import io.elanus.wire.service.ReplicationResponse.LinkStatus;
import io.elanus.wire.service.ReplicationResponse.ReplicationStatus;
import io.elanus.wire.service.ReplicationResponse.Verification;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Stream;

/// Runs two or three deployments with the real replication links between them, from one seed. Each
/// deployment suffers the faults of a [Simulation], and the network between them those of [SimWan].
///
/// 1. Secondaries are added to a primary that has data and keeps receiving writes.
/// 2. The primary role is switched over at random times. No acknowledged write may be lost.
/// 3. The primary is cut off amid DDL, and a secondary is force promoted.
/// 4. The former primary returns and must reject writes. Then it and all others are resynced.
///
/// After phases 1, 2 and 4 the faults end. Every link must then recover, verification must agree
/// while writes continue, and every site must match the model.
///
/// Confined to the calling thread.
final class ReplicationSimulation {
  private static final List<String> IDS = List.of("east", "west", "north");
  private static final Duration RECOVERY_TIMEOUT = Duration.ofSeconds(60);
  private static final Duration ADMIN_TIMEOUT = Duration.ofSeconds(20);

  private final Violations violations;
  private final Rng rng;
  private final SimScheduler scheduler;
  private final SimWan wan;
  private final List<SimSite> sites = new ArrayList<>();
  private final List<FaultInjector> injectors = new ArrayList<>();
  private final SimMachine client;
  private final ReplicatedWorkload workload;
  private final boolean hasFaults;
  private final int replicas;

  /// Most of a run is spent waiting for convergence, so most seeds have fewer writes meanwhile. So
  /// have all with the WAL in the object store: with a budget of five uploads per second, such a
  /// secondary applies broadcasts more slowly than the full workload makes them.
  private final boolean slowsBetweenFaults;

  private SimSite primary;
  private int switchovers;

  private ReplicationSimulation(
      long seed, Mutation mutation, Set<Checker> checkers, Scenario scenario) {
    this.violations = new Violations(checkers);
    this.hasFaults = scenario == Scenario.REPLICATION;
    this.slowsBetweenFaults =
        hasFaults && (seed % 11 != 0 || !SimObjectWal.settingsFor(seed).isEmpty());
    this.rng = new Rng(seed).split("replication");
    this.scheduler = new SimScheduler(rng.split("schedule"));
    this.wan = new SimWan(scheduler, rng.split("wan"), mutation);
    boolean isGray = scenario == Scenario.REPLICATED_GRAY_FAILURE;
    int count = !isGray && rng.nextInt(4) == 0 ? 3 : 2;
    IDS.subList(0, count).forEach(id -> addSite(id, seed, isGray));
    this.primary = sites.getFirst();
    this.replicas =
        hasFaults && seed % 4 == 0 && primary.deployment() instanceof SimCluster ? 2 : 1;
    this.client = new SimMachine(scheduler, rng.split("client"), "client", violations::reportFault);
    this.workload = new ReplicatedWorkload(client, rng.split("workload"), violations, sites);
  }

  private void addSite(String id, long seed, boolean isGray) {
    Map<String, String> settings = SimCluster.settingsFor(seed);
    if (hasFaults && SimCluster.closesIdleCollections(seed)) {
      settings.putAll(SimCluster.IDLE_SETTINGS);
    }
    settings.put("msgChannel.chanNamePrefix.cluster", id);
    // In turn the first primary and the first secondary.
    if (hasFaults && IDS.indexOf(id) == (seed & 1)) {
      settings.putAll(SimObjectWal.settingsFor(seed));
    }
    // Fewer segments and no index builds, which the single-cluster simulation covers.
    settings.put("dataCoord.segment.maxRows", "32");
    settings.put("indexCoord.segment.minSegmentNumRowsToEnableIndex", "1024");
    SimIdentity identity = new SimIdentity(settings, machine -> wan.connector(id, machine));
    SimNetwork network = new SimNetwork(scheduler, rng.split(id + "/network"), Mutation.NONE);
    if (isGray) {
      network.makeStoresReliable(); // The drill allows for no other fault.
    }
    Deployment deployment =
        isGray || settings.containsKey("mq.type") || rng.nextInt(8) == 0
            ? new SimCluster(scheduler, network, rng.split(id), violations, Mutation.NONE, identity)
            : new SimStandalone(
                scheduler, network, rng.split(id), violations, Mutation.NONE, identity);
    SimSite site = new SimSite(id, network, deployment);
    sites.add(site);
    wan.add(site);
  }

  /// Runs one seed. The outcome's `handovers` are the switchovers that took place.
  static Simulation.Outcome run(
      long seed, Scenario scenario, Mutation mutation, Set<Checker> checkers) {
    boolean isComplete = scenario == Scenario.REPLICATION;
    ReplicationSimulation simulation =
        new ReplicationSimulation(seed, mutation, checkers, scenario);
    simulation.addSecondaries();
    if (scenario == Scenario.REPLICATED_GRAY_FAILURE && simulation.violations.isEmpty()) {
      simulation.outlastGrayFailure(seed);
    }
    for (Runnable phase :
        List.<Runnable>of(simulation::switchOver, simulation::promote, simulation::resync)) {
      if (isComplete && simulation.violations.isEmpty()) {
        phase.run();
      }
    }
    return simulation.outcome(seed);
  }

  private Simulation.Outcome outcome(long seed) {
    Map<String, Integer> starts = new TreeMap<>();
    sites.forEach(site ->
        starts.put(
            site.id(),
            site.deployment().startCounts().values().stream().mapToInt(count -> count).sum()));
    return new Simulation.Outcome(
        seed,
        violations.all(),
        scheduler.traceHash(),
        scheduler.steps(),
        workload.operations(),
        workload.failures(),
        injectors.stream().mapToInt(FaultInjector::injected).sum(),
        switchovers,
        starts);
  }

  private void addSecondaries() {
    require("setup", () -> workload.setUp(replicas));
    workload.writeTo(primary, /* follow= */ false);
    workload.start();
    pass(1_500);
    link();
    if (!hasFaults) {
      awaitStreaming();
      workload.watchOrder(secondaries().getFirst());
      pass(3_000);
    }
    checkConverged();
    workload.forgetImports();
  }

  /// Replication must converge while a process of the primary or the secondary has the failure.
  private void outlastGrayFailure(long seed) {
    SimCluster cluster = (SimCluster) sites.get(rng.nextInt(sites.size())).deployment();
    GrayFailureDrill drill =
        new GrayFailureDrill(scheduler, cluster, violations, seed, /* isShared= */ false);
    drill.prepare();
    workload.start();
    // Some links carry no calls here, and a coordinator probes one of its eight peers per second.
    drill.run(/* unnoticed= */ Duration.ofSeconds(8), this::checkConverged);
    drill.finish();
    checkConverged();
  }

  private void switchOver() {
    RetriedWrites writes =
        new RetriedWrites(
            client,
            () -> workload.proxy(rng.nextInt(2) == 0 ? primary : pickSecondary()),
            violations,
            /* readsPast= */ false);
    CompletableFuture<?> created = writes.setUp();
    require("the setup of the retried writes", () -> created);
    CompletableFuture<?> retried =
        writes.runWhile(() -> switchovers < 2).thenCompose(_ -> writes.tearDown());
    workload.writeTo(primary, /* follow= */ true);
    workload.start();
    for (int round = 0; round < 2 && violations.isEmpty(); round++) {
      SimSite next = pickSecondary();
      workload.setSlow(false);
      // Faults that start earlier mostly just make the primary refuse.
      CompletableFuture<?> requested = alter(primary, star(next), /* forcePromote= */ false);
      pass(rng.nextInt(60));
      startFaults();
      pass(2_000);
      stopFaults();
      scheduler.run(ADMIN_TIMEOUT, requested::isDone);
      require(
          "the switchover to " + next.id(),
          () -> alter(primary, star(next), /* forcePromote= */ false));
      primary = next;
      switchovers++;
      awaitStreaming();
    }
    require("the retried writes", () -> retried);
    checkConverged();
  }

  private void promote() {
    SimSite former = primary;
    SimSite promoted = pickSecondary();
    workload.writeTo(former, /* follow= */ false);
    workload.start();
    wan.startFaults();
    pass(500 + rng.nextInt(1_500));
    wan.isolate(former);
    stopWorkload();
    // The promotion itself is interrupted, and the former primary keeps sending.
    Futures.detach(
        "the interrupted promotion",
        alter(promoted, ReplicateConfig.NONE, /* forcePromote= */ true));
    pass(rng.nextInt(40));
    startFaults();
    wan.reconnect(former);
    pass(rng.nextInt(1_000));
    stopFaults();
    require("the promotion", () -> alter(promoted, ReplicateConfig.NONE, /* forcePromote= */ true));
    primary = promoted;
    require("the order after the promotion", () -> workload.checkOrder(promoted));
    require("reading the promoted cluster", () -> workload.adopt(promoted));
    require("writing to every collection", () -> workload.checkUsable(promoted));
    require("retrying an import", () -> workload.checkImportRetry(promoted));
    require(
        "the former primary's report", () -> awaitState(former, promoted, LinkState.NEEDS_RESYNC));
    require(
        "writing to the former primary",
        () ->
            workload
                .writeUnreplicated(former)
                .handle((_, failure) -> {
                  if (failure == null) {
                    violations.report(Checker.REPLICATED_ROWS, "the former primary accepts writes");
                  }
                  return true;
                }));
    require("the promoted cluster's rows", () -> workload.checkRows(promoted));
  }

  private void resync() {
    workload.writeTo(primary, /* follow= */ false);
    workload.start();
    for (SimSite site : secondaries()) {
      require(
          "the resync of " + site.id(),
          () ->
              call(
                  primary,
                  new Resync(star(primary), site.id(), /* apply= */ true, /* force= */ false)));
    }
    link();
    checkConverged();
    // Recovery must not confuse a collection with the one that it replaced.
    secondaries().forEach(site -> site.deployment().hosts().forEach(site.deployment()::crash));
    checkConverged();
  }

  /// Links the secondaries, with faults during their initial copies.
  private void link() {
    CompletableFuture<?> linked = alter(primary, star(primary), /* forcePromote= */ false);
    pass(rng.nextInt(400));
    startFaults();
    pass(hasFaults ? 3_000 : 0);
    stopFaults();
    scheduler.run(ADMIN_TIMEOUT, linked::isDone);
    require(
        "linking the secondaries", () -> alter(primary, star(primary), /* forcePromote= */ false));
  }

  private void checkConverged() {
    awaitStreaming();
    verify();
    stopWorkload();
    verify();
    Stream.concat(Stream.of(primary), secondaries().stream())
        .forEach(site -> require("reading " + site.id(), () -> workload.checkRows(site)));
  }

  private void awaitStreaming() {
    secondaries()
        .forEach(site ->
            require(
                "streaming to " + site.id(), () -> awaitState(primary, site, LinkState.STREAMING)));
  }

  private void verify() {
    for (SimSite site : secondaries()) {
      require(
          "verifying " + site.id(),
          () ->
              call(primary, new Verify(site.id()))
                  .thenAccept(response ->
                      ((Verification) response)
                          .differences()
                          .forEach(difference ->
                              violations.report(Checker.REPLICA_VERIFICATION, difference))));
    }
  }

  private CompletableFuture<?> awaitState(SimSite source, SimSite target, LinkState expected) {
    return call(source, new FindStatus())
        .thenAccept(response -> {
          List<LinkStatus> links = ((ReplicationStatus) response).links();
          if (links.stream()
              .noneMatch(link -> link.target().equals(target.id()) && link.state() == expected)) {
            throw DbException.invalid("the links of " + source.id() + " are " + links);
          }
        });
  }

  private void stopWorkload() {
    workload.stop();
    scheduler.run(RECOVERY_TIMEOUT, workload::isIdle);
    pass(200);
  }

  private void startFaults() {
    if (!hasFaults) {
      return;
    }
    workload.setSlow(false);
    wan.startFaults();
    for (SimSite site : sites) {
      FaultInjector injector =
          new FaultInjector(scheduler, site.deployment(), rng.split("faults-" + injectors.size()));
      injectors.add(injector);
      injector.start();
    }
    SimSite isolated = sites.get(rng.nextInt(sites.size()));
    if (rng.nextInt(3) == 0) {
      wan.isolate(isolated);
      scheduler.after(rng.nextInt(1_000) * 1_000_000L, () -> wan.reconnect(isolated));
    }
  }

  private void stopFaults() {
    workload.setSlow(slowsBetweenFaults);
    injectors.forEach(FaultInjector::stop);
    wan.heal();
  }

  private List<SimSite> secondaries() {
    return sites.stream().filter(site -> !site.equals(primary)).toList();
  }

  private SimSite pickSecondary() {
    return secondaries().get(rng.nextInt(sites.size() - 1));
  }

  private ReplicateConfig star(SimSite source) {
    return new ReplicateConfig(
        sites.stream().map(SimSite::cluster).toList(),
        sites.stream()
            .filter(site -> !site.equals(source))
            .map(site -> new ReplicateConfig.Link(source.id(), site.id()))
            .toList());
  }

  private CompletableFuture<?> alter(SimSite site, ReplicateConfig topology, boolean forcePromote) {
    return workload
        .proxy(site)
        .ddl(
            workload.context(ADMIN_TIMEOUT, ""),
            new DdlRequest.AlterReplication(topology, forcePromote));
  }

  private CompletableFuture<ReplicationResponse> call(SimSite site, ReplicationRequest request) {
    return workload.proxy(site).replicate(workload.context(ADMIN_TIMEOUT, ""), request);
  }

  private void pass(int ms) {
    scheduler.run(Duration.ofMillis(ms), () -> !violations.isEmpty());
  }

  /// Repeats `step` until it succeeds, and reports a violation if it does not in time.
  private void require(String goal, Supplier<CompletableFuture<?>> step) {
    long until = scheduler.nowNanos() + RECOVERY_TIMEOUT.toNanos();
    Throwable lastFailure = null;
    while (violations.isEmpty() && scheduler.nowNanos() < until) {
      CompletableFuture<?> attempt = step.get();
      scheduler.run(ADMIN_TIMEOUT, () -> attempt.isDone() || !violations.isEmpty());
      if (attempt.isDone() && !attempt.isCompletedExceptionally()) {
        return;
      }
      lastFailure = attempt.isDone() ? attempt.exceptionNow() : lastFailure;
      if (until - scheduler.nowNanos() < RECOVERY_TIMEOUT.toNanos() / 2) {
        // Stalls of the stores outlast the other faults. They can depose a busy coordinator more
        // often than an initial copy, which then starts over, takes to complete.
        sites.forEach(site -> site.network().makeStoresReliable());
      }
      pass(200);
    }
    if (violations.isEmpty()) {
      violations.report(
          Checker.LIVENESS,
          goal
              + " did not succeed within "
              + RECOVERY_TIMEOUT.toSeconds()
              + " s without faults: "
              + lastFailure);
    }
  }
}
