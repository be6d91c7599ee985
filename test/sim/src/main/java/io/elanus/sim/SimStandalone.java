package io.elanus.sim;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.log.embedded.EmbeddedWal;
import io.elanus.engine.log.embedded.EmbeddedWalOptions;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.usage.UsageLedger;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.node.Host;
import io.elanus.server.node.StandaloneRoles;
import io.elanus.server.storage.OpenStorageBackends;
import io.elanus.testkit.FaultyDirectory;
import io.elanus.testkit.FaultyDirectory.Crash;
import io.elanus.wire.status.WireStatus;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// A simulated standalone server whose embedded WAL runs on a faulty disk. A process crash or power
/// failure can occur between any two disk operations and may lose any part of the unsynced data. In
/// addition, fsync can fail and the disk can fill up temporarily.
///
/// Confined to the simulation thread.
final class SimStandalone implements Deployment {
  private static final String HOST = "standalone";
  private static final Duration RESTART_DELAY = Duration.ofMillis(100);

  /// Aborts the task that is running when the power fails.
  private static final class PowerCut extends Error {
    private static final long serialVersionUID = 1;
  }

  private final SimScheduler scheduler;
  private final SimNetwork network;
  private final Rng rng;
  private final Violations violations;
  private final Mutation mutation;
  private final MetaStore meta;
  private final SimObjects objects;
  private final FaultyDirectory disk = new FaultyDirectory();

  /// Uses log files of 2 to 64 KB, so that the WAL rolls often.
  private final EmbeddedWalOptions walOptions;

  private final SimIdentity identity;
  private final NodeSettings settings;
  private @Nullable SimMachine machine;
  private boolean serving;
  private int starts;
  private long clockOffsetMs;

  /// The number of disk operations that succeed before a scheduled crash, or -1 if none is
  /// scheduled.
  private int diskOperationsUntilCrash = -1;

  SimStandalone(
      SimScheduler scheduler,
      SimNetwork network,
      Rng rng,
      Violations violations,
      Mutation mutation,
      SimIdentity identity) {
    this.identity = identity;
    this.settings = identity.bind();
    this.scheduler = scheduler;
    this.network = network;
    this.rng = rng;
    this.violations = violations;
    this.mutation = mutation;
    this.objects = new SimObjects(mutation);
    SimMachine stores =
        new SimMachine(scheduler, rng.split("stores"), "stores", violations::reportFault);
    this.meta = new MemoryMetaStore(stores.clock(), stores.timers());
    this.walOptions =
        EmbeddedWalOptions.DEFAULT
            .withSegmentBytes(2_000L << rng.nextInt(6))
            .withUnsafeNoFsync(mutation == Mutation.WAL_ACKS_BEFORE_FSYNC);
    disk.beforeChange(this::beforeChange);
    start();
  }

  private void start() {
    starts++;
    String name = HOST + "-" + starts;
    SimMachine started = new SimMachine(scheduler, rng.split(name), name, violations::reportFault);
    started.jumpClock(clockOffsetMs);
    machine = started;
    StandaloneRoles roles =
        new StandaloneRoles(
            new Host(
                started,
                rng.split(name + "/roles"),
                (component, fault) -> violations.reportFault(name + " " + component, fault),
                new SimpleMeterRegistry(),
                Tracer.NONE,
                MemoryBudget.unlimited(),
                identity.peers().apply(started),
                _ -> SimModel.INSTANCE,
                new UsageLedger(started.clock())),
            new OpenStorageBackends(
                new SimMetaStore(storeOf(started), scheduler, network, started, mutation),
                new EmbeddedWal(disk, started, walOptions),
                objects.store()),
            settings);
    network.serve(started, Map.of(ProxyApi.class, roles.proxy().clientApi()));
    Futures.onComplete(roles.start(), (_, failure) -> onStarted(started, failure));
  }

  /// Handles the end of startup. Injected disk faults may fail it with `IO_FAILED`; any other error
  /// is a violation.
  private void onStarted(SimMachine process, @Nullable Throwable failure) {
    if (process.isDead()) {
      return;
    }
    if (failure == null) {
      serving = true;
      return;
    }
    DbException error = WireStatus.classify(failure);
    if (error.code() != ErrorCode.IO_FAILED) {
      violations.reportFault(process.name() + " startup", failure);
    }
    kill(process, Crash.PROCESS);
  }

  /// Models an in-process metadata store: requests that have not executed when the process dies are
  /// lost.
  private MetaStore storeOf(SimMachine process) {
    return Interceptors.wrap(
        MetaStore.class,
        meta,
        call -> process.isDead() ? new CompletableFuture<>() : call.invoke());
  }

  /// Runs before each disk operation and counts down to a scheduled crash.
  private void beforeChange() {
    SimMachine process = machine;
    if (diskOperationsUntilCrash < 0 || process == null || --diskOperationsUntilCrash >= 0) {
      return;
    }
    kill(process, randomCrash());
    throw new PowerCut();
  }

  private Crash randomCrash() {
    Crash[] kinds = Crash.values();
    return kinds[rng.nextInt(kinds.length)];
  }

  private void kill(SimMachine process, Crash crash) {
    if (process.isDead()) {
      return;
    }
    process.kill();
    network.onProcessExit(process);
    serving = false;
    diskOperationsUntilCrash = -1;
    disk.crash(crash, rng);
    scheduler.after(RESTART_DELAY.toNanos() + rng.nextInt(400) * 1_000_000L, this::start);
  }

  @Override
  public SimObjects objects() {
    return objects;
  }

  @Override
  public List<String> hosts() {
    return List.of(HOST);
  }

  @Override
  public @Nullable SimMachine machine(String host) {
    return machine == null || machine.isDead() ? null : machine;
  }

  @Override
  public void crash(String host) {
    SimMachine process = machine;
    if (process != null) {
      kill(process, randomCrash());
    }
  }

  /// Kills the process and discards all unsynced data.
  void cutPower() {
    if (machine != null) {
      kill(machine, Crash.LOSE_UNSYNCED);
    }
  }

  @Override
  public void jumpClock(String host, long deltaMs) {
    clockOffsetMs += deltaMs;
    if (machine != null) {
      machine.jumpClock(deltaMs);
    }
  }

  @Override
  public void injectFault(Rng faults) {
    switch (faults.nextInt(4)) {
      case 0 -> disk.failForces(1 + faults.nextInt(3));
      case 1 -> {
        disk.limitFreeSpace(faults.nextInt(3_000));
        scheduler.after(faults.nextInt(1_000) * 1_000_000L, disk::clearSpaceLimit);
      }
      default -> diskOperationsUntilCrash = faults.nextInt(60);
    }
  }

  @Override
  public void heal() {
    diskOperationsUntilCrash = -1;
    disk.failForces(0);
    disk.clearSpaceLimit();
  }

  @Override
  public List<String> proxies() {
    return serving && machine != null ? List.of(machine.name()) : List.of();
  }

  @Override
  public Map<String, Integer> startCounts() {
    return Map.of(HOST, starts);
  }
}
