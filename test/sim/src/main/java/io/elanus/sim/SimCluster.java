package io.elanus.sim;

import io.elanus.base.config.Settings;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.node.ProxyNode;
import io.elanus.role.proxy.usage.UsageLedger;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.Session;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.identity.MetadataRecovery;
import io.elanus.server.identity.StoreGuard;
import io.elanus.server.node.ClusterProcess;
import io.elanus.server.node.Host;
import io.elanus.server.storage.OpenStorageBackends;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.meta.WritePolicy;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// A simulated cluster with one role per process, or with [#NODES], over shared in-memory stores. A
/// process that stops or crashes is restarted with a new node ID.
///
/// Confined to the simulation thread.
final class SimCluster implements Deployment {
  /// The TTL of the session and leadership leases.
  static final Duration TTL = Duration.ofSeconds(2);

  /// A key among the settings that selects three processes with all roles.
  static final String NODES = "sim.nodes";

  /// The setting without which each replica would be on one node.
  static final String SMALL_COLLECTIONS = "elanus.queryCoord.smallCollectionMb";

  private static final Duration RESTART_DELAY = Duration.ofMillis(500);

  private static final Duration PROXY_DRAIN_DELAY = Duration.ofSeconds(1);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

  /// The maximum staleness of Bounded reads.
  static final int GRACEFUL_MS = 300;

  /// Tiny thresholds and short intervals, so that indexing, compaction and checkpoints happen often
  /// in a short run.
  static final Map<String, String> SETTINGS =
      Map.ofEntries(
          Map.entry("common.gracefulTime", Integer.toString(GRACEFUL_MS)),
          Map.entry("rootCoord.dmlChannelNum", "4"),
          Map.entry("streaming.walBalancer.triggerInterval", "300ms"),
          Map.entry("streaming.walBalancer.balancePolicy.minRebalanceIntervalThreshold", "1s"),
          Map.entry("indexCoord.segment.minSegmentNumRowsToEnableIndex", "4"),
          Map.entry("dataCoord.compaction.checkDelay", "50ms"),
          Map.entry("dataCoord.compaction.min.segment", "2"),
          Map.entry("dataCoord.segment.maxRows", "8"),
          Map.entry(SMALL_COLLECTIONS, "0"),
          Map.entry("elanus.compaction.retention", "0"),
          Map.entry("elanus.backfill.rowsPerSecond", "100000"),
          Map.entry("elanus.model.allowedEndpoints", "http://model"),
          Map.entry("dataCoord.gc.dropTolerance", "5s"),
          Map.entry("dataCoord.gc.interval", "20s"),
          Map.entry("streaming.walRecovery.persistInterval", "2s"),
          Map.entry("dataNode.channel.updateChannelCheckpointInterval", "2s"));

  /// An idle timeout so short that collections are flushed and closed amid requests. A new
  /// coordinator starts with all of them closed.
  static final Map<String, String> IDLE_SETTINGS =
      Map.of(
          "elanus.idle.timeout", "5ms",
          "elanus.idle.maxOpenedAtStart", "0",
          "elanus.streaming.sealCheckInterval", "700ms",
          "queryCoord.checkInterval", "150ms");

  /// Returns [#SETTINGS] with a rule for conflicts. Two in three runs allow duplicates, because
  /// replacing a row hides a write that is applied twice.
  static Map<String, String> settingsFor(long seed) {
    Map<String, String> settings = new TreeMap<>(SETTINGS);
    settings.put(WritePolicy.ON_CONFLICT, Math.floorMod(seed, 3) == 0 ? "replace" : "allow");
    return settings;
  }

  /// Returns whether a run with random faults uses [#IDLE_SETTINGS], as two in five do.
  static boolean closesIdleCollections(long seed) {
    return Math.floorMod(seed, 5) < 2;
  }

  /// A host, with its roles and its current process.
  private static final class Slot {
    final String name;
    final List<Role> roles;
    int starts;

    /// The starts that failed, for example on an injected fault of the metadata store.
    int failedStarts;

    long clockOffsetMs;

    /// Whether the next process supports the latest cluster version, whatever the settings say.
    boolean isUpgraded;

    @Nullable SimMachine machine;
    @Nullable ClusterProcess process;

    Slot(String name, Role... roles) {
      this.name = name;
      this.roles = List.of(roles);
    }
  }

  private final SimScheduler scheduler;
  private final SimNetwork network;
  private final Rng rng;
  private final Violations violations;
  private final SimMachine stores;
  private MetaStore meta;
  private final WalBackend wal;
  private final Mutation mutation;
  private final SimObjects objects;
  private final ChannelOwnership channels;
  private final SimIdentity identity;
  private final NodeSettings settings;
  private final Map<String, Slot> slots = new LinkedHashMap<>();
  private boolean followsReadiness;

  /// Whether the hosts are kept from starting their processes.
  private boolean isHalted;

  SimCluster(
      SimScheduler scheduler,
      SimNetwork network,
      Rng rng,
      Violations violations,
      Mutation mutation,
      SimIdentity identity) {
    this.identity = identity;
    this.settings = identity.bind();
    this.mutation = mutation;
    this.objects = new SimObjects(mutation);
    this.scheduler = scheduler;
    this.network = network;
    this.rng = rng;
    this.violations = violations;
    this.channels = new ChannelOwnership(violations);
    this.stores = new SimMachine(scheduler, rng.split("stores"), "stores", violations::reportFault);
    this.meta = newMetaStore();
    this.wal = MutatedStores.wal(mutation);
    if (identity.settings().containsKey(NODES)) {
      List.of("node-a", "node-b", "node-c").forEach(name -> add(new Slot(name, Role.values())));
      return;
    }
    add(new Slot("coord-a", Role.COORDINATOR));
    add(new Slot("coord-b", Role.COORDINATOR));
    add(new Slot("stream-a", Role.STREAMING_NODE));
    add(new Slot("stream-b", Role.STREAMING_NODE));
    add(new Slot("query-a", Role.QUERY_NODE));
    add(new Slot("query-b", Role.QUERY_NODE));
    add(new Slot("query-c", Role.QUERY_NODE));
    add(new Slot("data-a", Role.DATA_NODE));
    add(new Slot("proxy-a", Role.PROXY));
    add(new Slot("proxy-b", Role.PROXY));
  }

  /// Starts a host whose wall clock is off by up to 500 ms.
  private void add(Slot slot) {
    slot.clockOffsetMs = rng.nextInt(1_000) - 500L;
    slots.put(slot.name, slot);
    start(slot);
  }

  private void start(Slot slot) {
    if (isHalted) {
      scheduler.after(RESTART_DELAY.toNanos(), () -> start(slot));
      return;
    }
    slot.starts++;
    String name = slot.name + "-" + slot.starts;
    SimMachine machine = new SimMachine(scheduler, rng.split(name), name, violations::reportFault);
    machine.jumpClock(slot.clockOffsetMs);
    slot.machine = machine;
    SimMetaStore connection = new SimMetaStore(meta, scheduler, network, machine, mutation);
    Futures.onComplete(
        Session.newNodeId(connection),
        (id, failure) -> {
          if (failure == null) {
            run(slot, machine, connection, id);
          } else {
            slot.failedStarts++;
            kill(slot, machine);
          }
        });
  }

  private OpenStorageBackends storageOf(SimMachine machine, MetaStore connection) {
    Rng walRng = rng.split(machine.name() + "/wal");
    WalBackend log =
        SimObjectWal.TYPE.equals(identity.settings().get("mq.type"))
            ? new SimObjectWal(scheduler, network, machine, walRng, mutation)
                .open(objects, connection)
            : new SimWal(wal, scheduler, network, machine, walRng, mutation);
    return new OpenStorageBackends(connection, log, objects.storeOf(machine, network));
  }

  MetaStore newMetaStore() {
    return new MemoryMetaStore(stores.clock(), stores.timers());
  }

  /// Returns the metadata store, whose calls complete at once.
  MetaStore metaStore() {
    return meta;
  }

  /// Kills every process, and gives the cluster another metadata store. No process starts until
  /// [#resume].
  void halt(MetaStore replacement) {
    isHalted = true;
    hosts().forEach(this::crash);
    meta = replacement;
  }

  void resume() {
    isHalted = false;
  }

  /// Creates a recovery that runs on `machine` and writes to `target`.
  MetadataRecovery newRecovery(SimMachine machine, MetaStore target) {
    OpenStorageBackends storage =
        storageOf(machine, new SimMetaStore(target, scheduler, network, machine, mutation));
    return new MetadataRecovery(
        new StoreGuard.Stores(
            storage.meta(), storage.wal(), storage.objects(), /* standalone= */ false, _ -> {}),
        settings,
        machine,
        _ -> {});
  }

  private void run(Slot slot, SimMachine machine, MetaStore connection, NodeId id) {
    Rng rolesRng = rng.split(machine.name() + "/roles");
    OpenStorageBackends storage = storageOf(machine, connection);
    ClusterProcess process =
        new ClusterProcess(
            new Host(
                machine,
                rolesRng,
                (component, fault) ->
                    violations.reportFault(machine.name() + " " + component, fault),
                new SimpleMeterRegistry(),
                Tracer.NONE,
                MemoryBudget.unlimited(),
                identity.peers().apply(machine),
                _ -> SimModel.INSTANCE,
                new UsageLedger(machine.clock())),
            storage,
            slot.isUpgraded ? upgradedSettings() : settings,
            id,
            slot.roles,
            network.connectorOf(machine),
            TTL);
    slot.process = process;
    Map<Class<?>, Object> services = new LinkedHashMap<>(process.services());
    ProxyNode proxy = process.proxyNode();
    if (proxy != null) {
      services.put(
          ProxyApi.class,
          mutation == Mutation.EXPIRED_PROXIES_KEEP_SERVING
              ? proxy.clientApi()
              : process.clientApi());
    }
    channels.observe(machine, services);
    network.serve(machine, services, node -> node.equals(process.id()));
    Futures.onComplete(
        process.start(machine.name()),
        (_, failure) -> {
          if (failure != null) {
            slot.failedStarts++;
            kill(slot, machine);
          }
        });
  }

  /// Stops a process gracefully, like SIGTERM, and schedules its restart.
  ///
  /// @return completes when the process has exited, or immediately if it is not running
  private CompletableFuture<?> terminate(Slot slot) {
    ClusterProcess process = slot.process;
    SimMachine machine = slot.machine;
    if (process == null || machine == null || machine.isPaused() || process.isStopping()) {
      return CompletableFuture.completedFuture(null);
    }
    // Stands in for the client port, which finishes a proxy's requests.
    Duration delay = slot.roles.contains(Role.PROXY) ? PROXY_DRAIN_DELAY : Duration.ZERO;
    Futures.detach("announcing the drain", process.markStopping());
    CompletableFuture<Void> portClosed = new CompletableFuture<>();
    machine.timers().after(delay, machine.networkExecutor(), () -> portClosed.complete(null));
    return portClosed
        .thenCompose(_ -> process.drain(STOP_TIMEOUT))
        .thenCompose(_ -> process.leave())
        .thenRun(() -> kill(slot, machine));
  }

  /// Terminates and restarts one process after another. A drain that times out is a violation.
  CompletableFuture<?> restartOneByOne(List<String> hosts) {
    CompletableFuture<?> done = CompletableFuture.completedFuture(null);
    for (String host : hosts) {
      done = done.thenCompose(_ -> restart(slot(host)));
    }
    return done;
  }

  /// Restarts a process gracefully with support for the latest cluster version.
  CompletableFuture<?> upgrade(String host) {
    slot(host).isUpgraded = true;
    return restart(slot(host));
  }

  private static NodeSettings upgradedSettings() {
    Map<String, String> upgraded = new TreeMap<>(SETTINGS);
    upgraded.put("elanus.test.unreleasedClusterVersion", "true");
    return NodeSettings.bind(Settings.of(upgraded));
  }

  private CompletableFuture<Void> restart(Slot slot) {
    long startNanos = scheduler.nowNanos();
    CompletableFuture<Void> ready = new CompletableFuture<>();
    Futures.detach(
        "a restart",
        terminate(slot)
            .thenRun(() -> {
              if (scheduler.nowNanos() - startNanos >= STOP_TIMEOUT.toNanos()) {
                violations.report(Checker.AVAILABILITY, slot.name + " did not hand its work over");
              }
              awaitAlive(slot, ready);
            }));
    return ready;
  }

  private void awaitAlive(Slot slot, CompletableFuture<Void> ready) {
    boolean alive = slot.process != null && slot.process.isAlive();
    Runnable next = alive ? () -> ready.complete(null) : () -> awaitAlive(slot, ready);
    scheduler.after(Duration.ofMillis(200).toNanos(), next);
  }

  /// Kills a process, like SIGKILL, and schedules its restart.
  private void kill(Slot slot, SimMachine machine) {
    if (machine.isDead()) {
      return;
    }
    machine.kill();
    network.onProcessExit(machine);
    slot.process = null;
    scheduler.after(RESTART_DELAY.toNanos() + rng.nextInt(3_000) * 1_000_000L, () -> start(slot));
  }

  /// Returns a future that fails if a broadcast was started but has not completed.
  CompletableFuture<?> checkBroadcasts() {
    return BroadcastCompletion.check(meta, network.sentBroadcasts());
  }

  /// Returns the process on a host, or null while it awaits a restart.
  @Nullable ClusterProcess process(String host) {
    return slot(host).process;
  }

  /// Renews all leases, as a store does that restarts or elects a leader.
  void extendLeases() {
    for (String prefix : List.of("session/node/", "coord/leader")) {
      meta.range(KeyRange.prefix(prefix))
          .join()
          .entries()
          .forEach(it -> Futures.detach("a keepalive", meta.keepAlive(it.lease())));
    }
  }

  ChannelOwnership channels() {
    return channels;
  }

  @Override
  public SimObjects objects() {
    return objects;
  }

  @Override
  public List<String> hosts() {
    return List.copyOf(slots.keySet());
  }

  @Override
  public void crash(String host) {
    Slot slot = slot(host);
    if (slot.machine != null) {
      kill(slot, slot.machine);
    }
  }

  @Override
  public void jumpClock(String host, long deltaMs) {
    Slot slot = slot(host);
    slot.clockOffsetMs += deltaMs;
    if (slot.machine != null) {
      slot.machine.jumpClock(deltaMs);
    }
  }

  @Override
  public void injectFault(Rng faults) {
    switch (faults.nextInt(8)) {
      case 7 -> {
        GrayFailure.ALL.get(faults.nextInt(GrayFailure.ALL.size())).inject(this, faults);
        scheduler.after(FaultInjector.randomDelayNanos(faults, 8_000), this::repair);
      }
      case 4, 5 ->
          Futures.detach(
              "a graceful stop", terminate(slot(hosts().get(faults.nextInt(slots.size())))));
      case 6 -> interruptMetaStore(Duration.ofNanos(FaultInjector.randomDelayNanos(faults, 2_000)));
      case 0 -> partitionPeers(faults);
      case 1 -> partitionFromMetaStore(faults);
      case 2 -> {
        network.makeUnreliable();
        scheduler.after(FaultInjector.randomDelayNanos(faults, 2_000), network::heal);
      }
      default -> {
        network.slowDown();
        scheduler.after(FaultInjector.randomDelayNanos(faults, 800), network::heal);
      }
    }
  }

  private @Nullable SimMachine randomMachine(Rng faults) {
    List<String> hosts = hosts();
    return machine(hosts.get(faults.nextInt(hosts.size())));
  }

  private void partitionPeers(Rng faults) {
    SimMachine first = randomMachine(faults);
    SimMachine second = randomMachine(faults);
    if (first != null && second != null && first != second) {
      network.partition(first.name(), second.name());
      scheduler.after(FaultInjector.randomDelayNanos(faults, 2_000), network::heal);
    }
  }

  /// Makes a streaming node lose its channels while its appends are in flight, then forces a WAL
  /// replay after they have arrived. Random faults produce this sequence in only about one of 150
  /// seeds. Takes up to 7 seconds of virtual time.
  void deposeOwnerWithAppendsInFlight() {
    SimMachine owner = machine(rng.nextInt(2) == 0 ? "stream-a" : "stream-b");
    if (owner == null) {
      return;
    }
    network.partition(owner.name(), SimMetaStore.HOST);
    scheduler.after(TTL.toNanos() / 2, () -> network.stall(owner.name()));
    scheduler.after(
        Duration.ofMillis(5_000 + rng.nextInt(2_000)).toNanos(),
        () -> {
          network.heal();
          crash("stream-a");
          crash("stream-b");
        });
  }

  /// Holds back the store requests of the StreamingNode that gets the next append until another
  /// node has taken over its channels. Forces a WAL replay just after they have arrived.
  void delayNextAppendPastFailover() {
    Duration delay = TTL.multipliedBy(2);
    network.onNextAppend(owner -> {
      network.delayStoreRequests(owner, delay);
      scheduler.after(
          delay.plusMillis(200).toNanos(),
          () -> {
            crash("stream-a");
            crash("stream-b");
          });
    });
  }

  /// Holds back the appends of the StreamingNodes for 300 ms, and then kills every process. The
  /// clocks restart behind the timestamps that were allocated.
  void crashAllWithAppendsInFlight() {
    Duration delay = Duration.ofMillis(300);
    for (Slot slot : slots.values()) {
      if (slot.roles.contains(Role.STREAMING_NODE) && slot.machine != null) {
        network.delayStoreRequests(slot.machine.name(), delay.multipliedBy(2));
      }
    }
    scheduler.after(
        delay.toNanos(),
        () ->
            hosts()
                .forEach(host -> {
                  crash(host);
                  jumpClock(host, -60_000);
                }));
  }

  /// Returns what fails the health check of the active coordinator.
  List<String> damage() {
    return slots.values().stream()
        .map(slot -> slot.process == null ? null : slot.process.coordinatorOrNull())
        .filter(Objects::nonNull)
        .flatMap(coordinator -> coordinator.damage().stream())
        .toList();
  }

  void crashCoordinators() {
    crash("coord-a");
    crash("coord-b");
  }

  /// Cuts a proxy off from the metadata store until [#heal], while clients can still reach it.
  void isolateProxy() {
    network.partition(proxies().getFirst(), SimMetaStore.HOST);
  }

  /// Cuts all processes off from the metadata store for `duration`.
  void interruptMetaStore(Duration duration) {
    for (Slot slot : slots.values()) {
      if (slot.machine != null) {
        network.partition(slot.machine.name(), SimMetaStore.HOST);
      }
    }
    scheduler.after(duration.toNanos(), network::heal);
  }

  /// Deposes the active coordinator `rounds` times, each time during a matching broadcast, by
  /// delaying its metadata writes until its successor has started.
  void deposeCoordinators(int rounds, Predicate<MessageType> matches) {
    if (rounds == 0) {
      return;
    }
    Duration delay = TTL.multipliedBy(2);
    network.onNextBroadcast(
        matches,
        leader -> {
          network.delayStoreRequests(leader.name(), delay);
          scheduler.after(delay.toNanos(), () -> deposeCoordinators(rounds - 1, matches));
        });
  }

  private void partitionFromMetaStore(Rng faults) {
    SimMachine machine = randomMachine(faults);
    if (machine != null) {
      network.partition(machine.name(), SimMetaStore.HOST);
      if (faults.nextInt(2) == 0) {
        network.stall(machine.name());
      }
      scheduler.after(FaultInjector.randomDelayNanos(faults, 3_000), network::heal);
    }
  }

  @Override
  public void heal() {
    network.heal();
    repair();
  }

  /// Ends the [GrayFailure]s.
  private void repair() {
    network.repair();
    slots.values().stream()
        .map(slot -> slot.machine)
        .filter(Objects::nonNull)
        .forEach(SimMachine::unblockLoops);
  }

  SimNetwork network() {
    return network;
  }

  /// Adds a second DataNode, so that every role has a substitute, and has clients avoid the proxies
  /// that are not ready, as a load balancer does.
  void makeRedundant() {
    add(new Slot("data-b", Role.DATA_NODE));
    followsReadiness = true;
  }

  /// Returns the running processes of a role, with the active coordinator first.
  List<SimMachine> machines(Role role) {
    return slots.values().stream()
        .filter(slot -> slot.roles.contains(role) && slot.process != null)
        .sorted(Comparator.comparing(slot -> !Objects.requireNonNull(slot.process).isLeader()))
        .map(slot -> Objects.requireNonNull(slot.machine))
        .toList();
  }

  /// Returns the running processes by address.
  Map<String, ClusterProcess> processes() {
    Map<String, ClusterProcess> running = new TreeMap<>();
    for (Slot slot : slots.values()) {
      if (slot.process != null && slot.machine != null) {
        running.put(slot.machine.name(), slot.process);
      }
    }
    return running;
  }

  static boolean isReady(ClusterProcess process) {
    return process.failsafe().isReady() && process.detector().readinessProblems().isEmpty();
  }

  @Override
  public @Nullable SimMachine machine(String host) {
    SimMachine machine = slot(host).machine;
    return machine == null || machine.isDead() ? null : machine;
  }

  private Slot slot(String host) {
    Slot slot = slots.get(host);
    if (slot == null) {
      throw new IllegalArgumentException("unknown host " + host);
    }
    return slot;
  }

  @Override
  public List<String> proxies() {
    List<String> up = new ArrayList<>();
    for (Slot slot : slots.values()) {
      if (slot.roles.contains(Role.PROXY)
          && slot.process != null
          && !slot.process.isStopping()
          && (!followsReadiness || isReady(slot.process))
          && slot.machine != null) {
        up.add(slot.machine.name());
      }
    }
    return up;
  }

  @Override
  public Map<String, Integer> startCounts() {
    Map<String, Integer> starts = new TreeMap<>();
    slots.values().forEach(slot -> starts.put(slot.name, slot.starts - slot.failedStarts));
    return starts;
  }
}
