package io.elanus.sim;

import io.elanus.base.random.Rng;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Injects faults at seeded random intervals: process crashes and pauses, thread stalls, clock
/// jumps, a full object store, corrupt indexes, and those of [Deployment#injectFault].
///
/// Confined to the simulation thread.
final class FaultInjector {
  private static final int MEAN_INTERVAL_MS = 900;
  private static final int MEAN_STALL_MS = 80;

  private final SimScheduler scheduler;
  private final Deployment deployment;
  private final Rng rng;
  private int injected;
  private boolean stopped;

  FaultInjector(SimScheduler scheduler, Deployment deployment, Rng rng) {
    this.scheduler = scheduler;
    this.deployment = deployment;
    this.rng = rng;
  }

  int injected() {
    return injected;
  }

  void start() {
    scheduler.after(randomDelayNanos(MEAN_INTERVAL_MS), this::injectNext);
    stallThread();
  }

  /// Periodically stalls a random thread to model CPU contention.
  private void stallThread() {
    if (stopped) {
      return;
    }
    SimMachine machine = randomMachine();
    if (machine != null) {
      machine.stallThread(rng, randomDelayNanos(MEAN_STALL_MS));
    }
    scheduler.after(randomDelayNanos(MEAN_STALL_MS / 2), this::stallThread);
  }

  /// Stops injecting faults, heals the deployment and resumes paused processes.
  void stop() {
    stopped = true;
    deployment.heal();
    deployment.objects().setFull(false);
    for (String host : deployment.hosts()) {
      SimMachine machine = deployment.machine(host);
      if (machine != null && machine.isPaused()) {
        machine.resume();
      }
    }
  }

  private long randomDelayNanos(int meanMs) {
    return randomDelayNanos(rng, meanMs);
  }

  /// Returns an exponentially distributed delay.
  static long randomDelayNanos(Rng rng, int meanMs) {
    return (long) (-Math.log(1 - rng.nextDouble()) * meanMs * 1_000_000);
  }

  /// Injects one fault and schedules the next.
  private void injectNext() {
    if (stopped) {
      return;
    }
    injected++;
    switch (rng.nextInt(13)) {
      case 0, 1, 2, 3 -> deployment.crash(randomHost());
      case 4, 5 -> pause();
      case 6 -> jumpClock();
      case 7 -> stepClockFarAhead();
      case 8 -> fillObjectStore();
      case 9 -> deployment.objects().corruptIndexes(rng);
      default -> deployment.injectFault(rng);
    }
    scheduler.after(randomDelayNanos(MEAN_INTERVAL_MS), this::injectNext);
  }

  private String randomHost() {
    List<String> hosts = deployment.hosts();
    return hosts.get(rng.nextInt(hosts.size()));
  }

  private @Nullable SimMachine randomMachine() {
    return deployment.machine(randomHost());
  }

  private void pause() {
    SimMachine machine = randomMachine();
    if (machine == null || machine.isPaused()) {
      return;
    }
    machine.pause();
    scheduler.after(randomDelayNanos(2_500), machine::resume);
  }

  /// Shifts a random host's wall clock by up to five seconds in either direction.
  private void jumpClock() {
    deployment.jumpClock(randomHost(), rng.nextInt(10_000) - 5_000L);
  }

  /// Sets the clock of a running process a year ahead for a few seconds.
  private void stepClockFarAhead() {
    SimMachine machine = randomMachine();
    if (machine != null) {
      long stepMs = Duration.ofDays(365).toMillis();
      machine.clock(); // A process trusts the clock at its start.
      machine.jumpClock(stepMs);
      scheduler.after(randomDelayNanos(3_000), () -> machine.jumpClock(-stepMs));
    }
  }

  private void fillObjectStore() {
    deployment.objects().setFull(true);
    scheduler.after(randomDelayNanos(1_500), () -> deployment.objects().setFull(false));
  }
}
