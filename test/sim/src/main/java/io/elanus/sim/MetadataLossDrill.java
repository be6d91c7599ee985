package io.elanus.sim;

import io.elanus.base.random.Rng;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.balance.ChannelAssignment;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.tso.Tso;
import io.elanus.server.cluster.Session;
import io.elanus.server.identity.MetadataRecovery;
import io.elanus.wire.codec.WireJson;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/// Kills a cluster, replaces its metadata store with an empty one or an earlier copy, and recovers
/// it from the object store (rules S-09 to S-11). The clients' own checkers find what was lost.
///
/// Confined to the simulation thread.
final class MetadataLossDrill {
  private static final Duration ATTEMPT_TIMEOUT = Duration.ofSeconds(60);
  private static final int MAX_ATTEMPTS = 10;

  private final SimScheduler scheduler;
  private final SimCluster cluster;
  private final Violations violations;
  private final Rng rng;
  private final MetaStore replacement;
  private long clockOffsetMs;
  private int machines;

  MetadataLossDrill(SimScheduler scheduler, SimCluster cluster, Violations violations, Rng rng) {
    this.scheduler = scheduler;
    this.cluster = cluster;
    this.violations = violations;
    this.rng = rng;
    this.replacement = cluster.newMetaStore();
  }

  /// Requires that a recovery into an empty store notices the running cluster, which must have no
  /// faults.
  void tryWhileRunning() {
    // Until it is idle, so that no new checkpoint gives it away.
    scheduler.run(Duration.ofSeconds(5), () -> false);
    SimMachine machine = newMachine();
    CompletableFuture<?> plan = cluster.newRecovery(machine, cluster.newMetaStore()).plan();
    scheduler.run(ATTEMPT_TIMEOUT, plan::isDone);
    machine.kill();
    if (!plan.isCompletedExceptionally()) {
      violations.report(Checker.RECOVERY, "a recovery has not noticed the running cluster");
    }
  }

  private SimMachine newMachine() {
    String name = "operator-" + ++machines;
    SimMachine machine = new SimMachine(scheduler, rng.split(name), name, violations::reportFault);
    machine.jumpClock(clockOffsetMs);
    return machine;
  }

  /// Lets the cluster run for up to `limit`, in half of the runs with a snapshot of its metadata on
  /// the way.
  void runUntilLoss(Duration limit) {
    runForUpTo(limit.dividedBy(2));
    if (rng.nextInt(2) == 0) {
      cluster.metaStore().range(KeyRange.ALL).join().entries().stream()
          .filter(entry -> entry.lease().equals(LeaseId.NONE))
          .forEach(entry -> replacement.txn(Txn.put(entry.key(), entry.value())).join());
    }
    runForUpTo(limit.dividedBy(2));
  }

  private void runForUpTo(Duration limit) {
    scheduler.run(
        Duration.ofMillis(rng.nextInt((int) limit.toMillis())), () -> !violations.isEmpty());
  }

  /// Kills the cluster, recovers its metadata and lets it start again. In a third of the runs, all
  /// clocks are set back.
  void loseAndRecover() {
    MetaStore lost = cluster.metaStore();
    cluster.halt(replacement);
    if (rng.nextInt(3) == 0) {
      clockOffsetMs = -60_000;
      cluster.hosts().forEach(host -> cluster.jumpClock(host, clockOffsetMs));
    }
    CompletableFuture<Boolean> attempt = recover(/* isKilled= */ rng.nextInt(3) == 0);
    for (int i = 1; i < MAX_ATTEMPTS && attempt.state() != Future.State.SUCCESS; i++) {
      attempt = recover(/* isKilled= */ false);
    }
    if (attempt.state() != Future.State.SUCCESS) {
      violations.report(Checker.RECOVERY, "the recovery has not succeeded: " + attempt);
    } else if (attempt.resultNow()) {
      checkNothingGoesBack(lost);
    }
    cluster.resume();
  }

  /// Runs one attempt, whose result is whether it has replaced the metadata.
  private CompletableFuture<Boolean> recover(boolean isKilled) {
    SimMachine machine = newMachine();
    MetadataRecovery recovery = cluster.newRecovery(machine, replacement);
    CompletableFuture<Boolean> attempt =
        recovery
            .plan()
            .thenCompose(plan -> {
              if (plan.isEmpty()) {
                return CompletableFuture.completedFuture(false);
              }
              if (plan.get().mismatch() != null) {
                violations.report(
                    Checker.RECOVERY, "the checkpoint is not current: " + plan.get().mismatch());
              }
              if (isKilled) {
                scheduler.after(FaultInjector.randomDelayNanos(rng, 30), machine::kill);
              }
              return recovery.apply(plan.get()).thenApply(_ -> true);
            });
    scheduler.run(ATTEMPT_TIMEOUT, () -> attempt.isDone() || machine.isDead());
    machine.kill();
    // An operator's next attempt does not overlap with the requests of this one.
    scheduler.run(Duration.ofSeconds(5), () -> false);
    return attempt;
  }

  private void checkNothingGoesBack(MetaStore lost) {
    Map<String, Long> recovered = counters(replacement);
    counters(lost)
        .forEach((name, before) -> {
          if (recovered.getOrDefault(name, 0L) < before) {
            violations.report(
                Checker.RECOVERY,
                "%s went back from %d to %s".formatted(name, before, recovered.get(name)));
          }
        });
  }

  /// Leaves out the bound of the timestamps, which is ahead of the clock. Strong reads check those.
  private static Map<String, Long> counters(MetaStore meta) {
    Map<String, Long> counters = new TreeMap<>();
    for (String key : List.of(FencedStore.TERM_KEY, Tso.ID_KEY)) {
      meta.get(key)
          .join()
          .ifPresent(entry -> counters.put(key, WireJson.read(entry.value(), Long.class)));
    }
    for (KeyValue entry : meta.range(KeyRange.prefix(ChannelAssignment.PREFIX)).join().entries()) {
      counters.put(entry.key(), WireJson.read(entry.value(), ChannelAssignment.class).term());
    }
    counters.put("the node id", Session.newNodeId(meta).join().value());
    return counters;
  }
}
