package io.elanus.sim;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.object.ObjectWal;
import io.elanus.engine.log.object.ObjectWalConfig;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.ObjectStore;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;

/// Runs the real [ObjectWal] for one process. Its requests take up to 30 ms and occasionally
/// seconds, and its uploads get lost, lose their response, or arrive late or twice, even after the
/// process has died.
///
/// Confined to the simulation thread.
record SimObjectWal(
    SimScheduler scheduler, SimNetwork network, SimMachine machine, Rng rng, Mutation mutation) {
  /// The value of `mq.type` in the settings of a [SimCluster] that selects this WAL.
  static final String TYPE = "object";

  /// Returns the settings that give three in seven runs with random faults this WAL, two of them
  /// with [three nodes][SimCluster#NODES]. With `-Delanus.sim.objectWal=true`, all have it.
  static Map<String, String> settingsFor(long seed) {
    int kind = Math.floorMod(seed, 7);
    if (kind >= 3 && !Boolean.getBoolean("elanus.sim.objectWal")) {
      return Map.of();
    }
    return kind % 3 == 1 ? Map.of("mq.type", TYPE) : Map.of("mq.type", TYPE, SimCluster.NODES, "3");
  }

  WalBackend open(SimObjects objects, MetaStore meta) {
    Threads threads =
        Interceptors.wrap(
            Threads.class,
            machine,
            call ->
                call.name().equals("blocking") ? slow((Executor) call.invoke()) : call.invoke());
    ObjectStore store =
        Interceptors.wrap(
            ObjectStore.class,
            objects.storeOf(machine, network),
            call ->
                switch (call.name()) {
                  case "put" -> upload(call, objects.store());
                  case "list" -> list(call);
                  default -> call.invoke();
                });
    // The logs of a process share uploads only when its budget is used up.
    int maxObjectsPerSecond = rng.split("budget").nextInt(2) == 0 ? 50 : 5;
    return new ObjectWal(store, meta, threads, new ObjectWalConfig(maxObjectsPerSecond));
  }

  private Executor slow(Executor executor) {
    return task ->
        scheduler.after(
            network.storeLatencyNanos(machine.name(), SimObjects.HOST) + rng.nextInt(30_000_000),
            () -> executor.execute(task));
  }

  private Object upload(Interceptors.Call call, ObjectStore bucket) throws Throwable {
    String key = (String) call.arguments()[0];
    if (!(call.arguments()[1] instanceof byte[] content)) {
      return call.invoke();
    }
    if (mutation == Mutation.WAL_UPLOADS_ARE_LOST
        && key.contains("/records/")
        && rng.nextInt(20) == 0) {
      return true;
    }
    int fault = network.areStoresReliable() ? -1 : rng.nextInt(300);
    if (fault == 0 || fault == 1) {
      scheduler.after(FaultInjector.randomDelayNanos(rng, 8_000), () -> bucket.put(key, content));
    }
    if (fault != 1 && fault != 2) {
      call.invoke();
    }
    if (fault >= 1 && fault <= 3) {
      throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, "simulated: the upload timed out");
    }
    return true;
  }

  private Object list(Interceptors.Call call) throws Throwable {
    List<?> listed = (List<?>) call.invoke();
    boolean isStale =
        mutation == Mutation.WAL_LISTINGS_ARE_STALE
            && ((String) call.arguments()[0]).contains("/records/");
    return isStale ? listed.subList(0, Math.max(0, listed.size() - 7)) : listed;
  }
}
