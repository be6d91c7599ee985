package io.elanus.sim;

import io.elanus.base.random.Rng;
import io.elanus.server.node.ClusterProcess;
import java.time.Duration;
import java.util.List;
import java.util.Objects;

/// Subjects a cluster to one [GrayFailure]. Checks that the process at fault leaves service in
/// time, stays out while the failure lasts and returns afterwards, and that no other one withdraws
/// (rules ).
///
/// Confined to the simulation thread.
final class GrayFailureDrill {
  /// Longer than a new process ignores failures.
  private static final Duration STARTUP = Duration.ofSeconds(11);

  /// The time for which the failure outlasts its patience. It allows for a premature return.
  private static final Duration OBSERVATION = Duration.ofSeconds(12);

  private static final Duration RETURN_TIMEOUT = Duration.ofSeconds(45);

  private final SimScheduler scheduler;
  private final SimCluster cluster;
  private final Violations violations;
  private final Rng rng;
  private final boolean isShared;
  private final GrayFailure failure;
  private String victim = "";

  /// Creates the drill of the failure that `seed` selects.
  GrayFailureDrill(
      SimScheduler scheduler,
      SimCluster cluster,
      Violations violations,
      long seed,
      boolean isShared) {
    this.scheduler = scheduler;
    this.cluster = cluster;
    this.violations = violations;
    this.rng = new Rng(seed).split("gray failure");
    this.isShared = isShared;
    List<GrayFailure> all = isShared ? GrayFailure.SHARED : GrayFailure.ALL;
    this.failure = all.get(Math.floorMod(seed - 1, all.size()));
  }

  Duration remainingDelay() {
    return failure.remainingDelay();
  }

  void prepare() {
    cluster.makeRedundant();
    pass(STARTUP);
  }

  /// Injects the failure and leaves it in place.
  ///
  /// @param unnoticed the time for which the workload may leave the broken link unused
  /// @param requireProgress runs when the patience is over, unless the failure is shared
  void run(Duration unnoticed, Runnable requireProgress) {
    victim = failure.inject(cluster, rng).filter(_ -> !isShared).orElse("");
    pass(failure.patience().plus(unnoticed));
    if (!isShared) {
      ClusterProcess process = Objects.requireNonNull(cluster.processes().get(victim));
      if (process.isAlive() && process.detector().withdrawals() == 0) {
        report(Checker.AVAILABILITY, victim + " is still in service");
      }
      requireProgress.run();
    }
    pass(OBSERVATION);
    checkWithdrawals();
  }

  /// Ends the failure, and waits for every process to be in service.
  void finish() {
    cluster.heal();
    for (long waited = 0; violations.isEmpty() && !isWhole(); waited++) {
      if (waited == RETURN_TIMEOUT.toSeconds()) {
        report(Checker.LIVENESS, "a process did not return to service");
        return;
      }
      pass(Duration.ofSeconds(1));
    }
    checkWithdrawals();
  }

  private boolean isWhole() {
    return cluster.processes().values().stream().allMatch(SimCluster::isReady);
  }

  private void checkWithdrawals() {
    cluster.processes().forEach(this::checkWithdrawals);
  }

  private void checkWithdrawals(String address, ClusterProcess process) {
    int withdrawals = process.detector().withdrawals();
    if (withdrawals > (address.equals(victim) ? 1 : 0)) {
      report(
          Checker.EVICTIONS,
          address
              + " withdrew "
              + withdrawals
              + " times: "
              + process.detector().readinessProblems());
    }
  }

  private void report(Checker checker, String violation) {
    violations.report(checker, failure.name() + ": " + violation);
  }

  private void pass(Duration duration) {
    scheduler.run(duration, () -> !violations.isEmpty());
  }
}
