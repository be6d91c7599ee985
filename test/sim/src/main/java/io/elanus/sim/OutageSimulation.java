package io.elanus.sim;

import static io.elanus.base.schema.ConsistencyLevel.BOUNDED;
import static io.elanus.base.schema.ConsistencyLevel.EVENTUALLY;
import static io.elanus.base.schema.ConsistencyLevel.STRONG;

import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.random.Rng;
import io.elanus.server.cluster.Failsafe;
import io.elanus.server.node.ClusterProcess;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.QueryCoordService.LoadState;
import io.elanus.wire.service.QueryCoordService.LoadStatus;
import io.elanus.wire.service.ReplicationConnector;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Takes the metadata store or the coordinators from a cluster with authorization. It checks that
/// reads continue while the outage is shared by all (rule C-09), and that no process serves what
/// others have changed without it (rule R-11).
///
/// Confined to the simulation thread.
final class OutageSimulation {
  private static final String DATABASE = SimClient.DATABASE;

  /// The proxy that takes all changes.
  private static final String WRITER = "proxy-b";

  /// The proxy that partitions cut off, and whose caches are empty when the first outage begins.
  private static final String VICTIM = "proxy-a";

  private static final List<String> COORDINATORS = List.of("coord-a", "coord-b");
  private static final Duration STEP_TIMEOUT = Duration.ofSeconds(60);

  /// Longer than any timeout of a request to the store, or of a cache's lookup.
  private static final Duration OUTAGE = Duration.ofSeconds(12);

  /// Ends a run after a violation.
  private static final class Abort extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  private final Rng rng;
  private final Violations violations;
  private final SimScheduler scheduler;
  private final SimNetwork network;
  private final SimCluster cluster;
  private final OutageClient client;
  private final int replicas;

  /// Whether the collection is closed when an outage begins.
  private final boolean closesIdle;

  /// The number of acknowledged rows in each collection.
  private final Map<String, Long> rows = new TreeMap<>();

  private boolean keepsLeases;
  private long operations;

  OutageSimulation(long seed, Mutation mutation, Set<Checker> checkers, boolean closesIdle) {
    this.closesIdle = closesIdle;
    this.rng = new Rng(seed);
    this.violations = new Violations(checkers);
    this.scheduler = new SimScheduler(rng.split("schedule"));
    this.network = new SimNetwork(scheduler, rng.split("network"), mutation);
    this.replicas = 1 + Math.floorMod(seed, 2);
    network.makeStoresReliable();
    Map<String, String> settings = new TreeMap<>(SimCluster.SETTINGS);
    settings.put("common.security.authorizationEnabled", "true");
    // A Bounded read must not need a time tick that is newer than the last periodic one.
    settings.put("common.gracefulTime", "1000");
    if (closesIdle) {
      settings.putAll(SimCluster.IDLE_SETTINGS);
      settings.put("elanus.idle.timeout", "1s");
    }
    var identity = new SimIdentity(settings, _ -> ReplicationConnector.NONE);
    this.cluster =
        new SimCluster(scheduler, network, rng.split("cluster"), violations, mutation, identity);
    var machine = new SimMachine(scheduler, rng.split("client"), "client", violations::reportFault);
    this.client = new OutageClient(cluster, network, machine);
  }

  static Simulation.Outcome run(
      long seed, Scenario scenario, Mutation mutation, Set<Checker> checkers) {
    OutageSimulation run = new OutageSimulation(seed, mutation, checkers, /* closesIdle= */ false);
    List<String> found =
        run.play(scenario == Scenario.PARTITIONED_READERS ? run::partitions : run::outages);
    return new Simulation.Outcome(
        seed,
        found,
        run.scheduler.traceHash(),
        run.scheduler.steps(),
        run.operations,
        /* failures= */ 0,
        /* faults= */ 0,
        /* handovers= */ 0,
        run.cluster.startCounts());
  }

  /// Sets the cluster up, runs one of the scripts below, and returns the violations.
  List<String> play(Runnable script) {
    try {
      ddl(new DdlRequest.CreateCredential(OutageClient.READER, "unused", ""));
      ddl(new DdlRequest.CreateRole(OutageClient.READER, ""));
      ddl(
          new DdlRequest.OperateUserRole(
              OutageClient.READER, OutageClient.READER, /* add= */ true));
      create("c");
      script.run();
    } catch (Abort e) {
      // The violation has been reported.
    }
    return violations.all();
  }

  // Outages that all processes share.

  void outages() {
    ddl(new DdlRequest.CreateAlias(DATABASE, "c", "alias"));
    ddl(DdlHistory.createRequest("unloaded"));
    // The routes that the proxies have seen must be out of date.
    cluster.crash("stream-a");
    pass(SimCluster.TTL.multipliedBy(4));
    List<Runnable> outages =
        new ArrayList<>(
            List.of(
                () -> cutFromStore(cluster.hosts()),
                () -> {
                  cutFromStore(cluster.hosts());
                  keepsLeases = true;
                },
                () -> COORDINATORS.forEach(host -> machine(host).pause()),
                () -> COORDINATORS.forEach(this::killForGood)));
    while (!outages.isEmpty()) {
      write("c");
      pass(SimCluster.TTL);
      if (closesIdle) {
        changeWhileClosed();
      }
      Map<String, NodeId> before = readerIds();
      outages.remove(rng.nextInt(outages.size())).run();
      // An earlier read would have the coordinator reopen the collection.
      pass(closesIdle ? SimCluster.TTL : Duration.ZERO);
      requireReadsFor(OUTAGE, /* isHealed= */ false);
      heal();
      requireReadsFor(SimCluster.TTL.multipliedBy(3), /* isHealed= */ true);
      require(
          readerIds().equals(before),
          Checker.AVAILABILITY,
          "a process that serves reads was fenced");
    }
    write("c");
  }

  /// Adds one row on balance, by writes that are flushed and by one that may be only in the WAL.
  private void changeWhileClosed() {
    pass(SimCluster.TTL);
    await("a write", () -> client.write(WRITER, "c", /* key= */ 1_000));
    await("a flush", () -> client.flush(WRITER, "c"));
    await("a delete", () -> client.delete(WRITER, "c", /* key= */ 1_000));
    pass(Duration.ofMillis(rng.nextInt(3_000)));
    write("c");
    CompletableFuture<LoadStatus> status = client.loadStatus(WRITER, "c");
    require(!fails(status) && status.join().closed(), Checker.LIVENESS, "the collection is open");
  }

  /// Checks that reads continue for two minutes, but not beyond their limit.
  void longOutage() {
    ddl(new DdlRequest.CreateAlias(DATABASE, "c", "alias"));
    ddl(DdlHistory.createRequest("unloaded"));
    pass(SimCluster.TTL);
    cutFromStore(cluster.hosts());
    pass(Duration.ofMinutes(2));
    requireReadsFor(SimCluster.TTL, /* isHealed= */ false);
    require(
        fails(client.write(WRITER, "c", /* key= */ 1)), Checker.AVAILABILITY, "a write succeeded");
    pass(Failsafe.MAX_DURATION.minusMinutes(2));
    require(
        fails(client.has(VICTIM, "c")) && !process(VICTIM).failsafe().isReady(),
        Checker.AVAILABILITY,
        "reads outlasted their limit");
    heal();
    write("c");
  }

  private Map<String, NodeId> readerIds() {
    Map<String, NodeId> ids = new TreeMap<>();
    cluster.hosts().stream()
        .filter(host -> !COORDINATORS.contains(host))
        .forEach(host -> ids.put(host, process(host).id()));
    return ids;
  }

  /// Starts requests through both proxies at short intervals, each of which must succeed.
  ///
  /// @param isHealed omits load states, which a new coordinator reports only after it has taken
  ///   over
  private void requireReadsFor(Duration duration, boolean isHealed) {
    List<CompletableFuture<?>> started = new ArrayList<>();
    long until = scheduler.nowNanos() + duration.toNanos();
    while (scheduler.nowNanos() < until) {
      for (String proxy : List.of(VICTIM, WRITER)) {
        require(process(proxy).failsafe().isReady(), Checker.AVAILABILITY, proxy + " is not ready");
        Long expected = rows.get("c");
        started.add(expect("a Bounded read", client.count(proxy, "c", BOUNDED), expected));
        started.add(
            switch (rng.nextInt(isHealed ? 3 : 5)) {
              case 0 ->
                  expect("an Eventually read", client.count(proxy, "alias", EVENTUALLY), expected);
              case 1 ->
                  expect("a connection", client.connect(proxy, "c"), List.of("c", "unloaded"));
              case 2 -> expect("a lookup", client.has(proxy, "absent"), false);
              case 3 ->
                  expect(
                      "a load state",
                      client.loadStatus(proxy, "c").thenApply(LoadStatus::state),
                      LoadState.LOADED);
              default ->
                  expect(
                      "a load state",
                      client.loadStatus(proxy, "unloaded").thenApply(LoadStatus::state),
                      LoadState.NOT_LOADED);
            });
      }
      pass(Duration.ofMillis(100 + rng.nextInt(300)));
    }
    await("the last reads", () -> Futures.allOf(started));
  }

  private CompletableFuture<?> expect(
      String what, CompletableFuture<?> call, @Nullable Object expected) {
    operations++;
    long startMs = scheduler.nowNanos() / 1_000_000;
    return call.handle((value, failure) -> {
      if (!Objects.equals(value, expected)) {
        violations.report(
            Checker.AVAILABILITY,
            what + " at " + startMs + " ms gave " + (failure == null ? value : failure));
      }
      return null;
    });
  }

  // Outages of some processes, while the others change the cluster.

  private void partitions() {
    // The others lose the store too, and the partition ends, but only after their changes.
    partition(
        "a",
        isolated -> {
          cutFromStore(isolated);
          pass(SimCluster.TTL.multipliedBy(2));
        },
        () -> {
          network.heal();
          cutFromStore(cluster.hosts());
        });
    // All lose the store, but it returns only to the others.
    partition(
        "b",
        isolated -> {
          cutFromStore(cluster.hosts());
          // Ends just before the watches retry, so that the others recover within the time of a
          // read lease.
          pass(Duration.ofMillis(5_600));
          network.heal();
          cutFromStore(isolated);
        },
        () -> {});
    // Every coordinator that the victim knows is on its side, and a new one starts on the other.
    partition(
        "d",
        isolated -> {
          cutFromStore(isolated);
          cutFromStore(COORDINATORS);
          pass(SimCluster.TTL.multipliedBy(2));
          COORDINATORS.forEach(cluster::crash);
        },
        () -> {});
  }

  /// Isolates the victim with some other processes, changes the cluster without them, and checks
  /// that no read ignores a change once it is acknowledged.
  private void partition(String prefix, Consumer<List<String>> isolate, Runnable afterChanges) {
    String dropped = prefix + "_dropped";
    String revoked = prefix + "_revoked";
    create(dropped);
    create(revoked);
    for (String name : List.of("c", dropped, revoked)) {
      await("a read", () -> client.count(VICTIM, name, STRONG));
    }
    List<String> isolated = new ArrayList<>(List.of(VICTIM));
    Stream.of("stream-a", "query-a", COORDINATORS.get(rng.nextInt(2)))
        .filter(_ -> rng.nextInt(2) == 0)
        .forEach(isolated::add);
    isolate.accept(isolated);
    if (rng.nextInt(2) == 0) {
      for (String host : cluster.hosts()) {
        SimMachine other = cluster.machine(host);
        if (other != null && !isolated.contains(host)) {
          isolated.stream()
              .map(cluster::machine)
              .filter(Objects::nonNull)
              .forEach(each -> network.partition(each.name(), other.name()));
        }
      }
    }
    ddl(OutageClient.grant(revoked, /* revoke= */ true));
    forbid("a revoked grant", client.count(VICTIM, revoked, EVENTUALLY), _ -> true);
    ddl(new DdlRequest.DropCollection(DATABASE, dropped));
    forbid("a dropped collection", client.has(VICTIM, dropped), exists -> exists);
    write("c");
    long written = rows.getOrDefault("c", 0L);
    pass(Duration.ofSeconds(1));
    for (Runnable next : List.of(() -> {}, afterChanges, this::heal)) {
      next.run();
      for (int i = 0; i < 8; i++) {
        for (String proxy : List.of(VICTIM, WRITER)) {
          forbid("a revoked grant", client.count(proxy, revoked, EVENTUALLY), _ -> true);
          forbid("a dropped collection", client.has(proxy, dropped), exists -> exists);
          forbid("stale rows", client.count(proxy, "c", BOUNDED), count -> count < written);
        }
        pass(SimCluster.TTL.dividedBy(4));
      }
    }
    await("a read after the partition", () -> client.count(VICTIM, "c", STRONG));
  }

  private <T> void forbid(String what, CompletableFuture<T> read, Predicate<T> isOutdated) {
    operations++;
    Futures.onSuccess(
        read,
        value -> {
          if (isOutdated.test(value)) {
            violations.report(
                Checker.DDL_HISTORY,
                "a proxy served " + what + " at " + scheduler.nowNanos() / 1_000_000 + " ms");
          }
        });
  }

  // Faults.

  private void cutFromStore(List<String> hosts) {
    hosts.forEach(host -> network.partition(machine(host).name(), SimMetaStore.HOST));
  }

  /// Kills a process, and keeps its successors from starting until [#heal].
  private void killForGood(String host) {
    cluster.crash(host);
    for (int start = 1; start < 100; start++) {
      network.partition(host + "-" + start, SimMetaStore.HOST);
    }
  }

  private void heal() {
    keepsLeases = false;
    network.heal();
    COORDINATORS.stream()
        .map(cluster::machine)
        .filter(each -> each != null && each.isPaused())
        .forEach(SimMachine::resume);
  }

  // Steps.

  private SimMachine machine(String host) {
    scheduler.run(STEP_TIMEOUT, () -> cluster.machine(host) != null);
    return Objects.requireNonNull(cluster.machine(host));
  }

  private ClusterProcess process(String host) {
    return Objects.requireNonNull(cluster.process(host));
  }

  /// Creates a loaded collection with sealed and growing rows, which the reader may query.
  private void create(String name) {
    ddl(DdlHistory.createRequest(name));
    Map<String, String> index = Map.of("index_type", "FLAT", "metric_type", "L2");
    ddl(new DdlRequest.CreateIndex(DATABASE, name, "v", "", index, Map.of()));
    ddl(new DdlRequest.Load(DATABASE, name, List.of(), replicas, List.of()));
    ddl(OutageClient.grant(name, /* revoke= */ false));
    for (int i = 0; i < 3; i++) {
      write(name);
    }
    await("a flush", () -> client.flush(WRITER, name));
    write(name);
    await("the load", () -> client.count(WRITER, name, STRONG));
  }

  private void write(String name) {
    long key = rows.getOrDefault(name, 0L) + 1;
    await("a write", () -> client.write(WRITER, name, key));
    rows.put(name, key);
  }

  private void ddl(DdlRequest request) {
    String key = "outage/" + ++operations;
    await(request.toString(), () -> client.ddl(WRITER, request, key));
  }

  private boolean fails(CompletableFuture<?> call) {
    scheduler.run(STEP_TIMEOUT, call::isDone);
    return call.isCompletedExceptionally();
  }

  private void await(String goal, Supplier<CompletableFuture<?>> step) {
    long until = scheduler.nowNanos() + STEP_TIMEOUT.toNanos();
    for (CompletableFuture<?> call = step.get(); fails(call) || !call.isDone(); call = step.get()) {
      require(scheduler.nowNanos() < until, Checker.LIVENESS, goal + " did not succeed: " + call);
      pass(Duration.ofMillis(100));
    }
  }

  private void pass(Duration duration) {
    if (keepsLeases) {
      cluster.extendLeases();
    }
    scheduler.run(duration, () -> !violations.isEmpty());
    if (!violations.isEmpty()) {
      throw new Abort();
    }
  }

  private void require(boolean condition, Checker checker, String violation) {
    if (!condition) {
      violations.report(checker, violation + " at " + scheduler.nowNanos() / 1_000_000 + " ms");
      throw new Abort();
    }
  }
}
