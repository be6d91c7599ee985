package io.elanus.server.cluster;

import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.server.cluster.HealthReport.State;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The state of the path from this process to a peer or a store, derived from the responses to its
/// calls and probes.
///
/// Waiting is counted in the rounds of the [FailureDetector] instead of by the clock, so a pause of
/// this process counts as one round, however long it is.
///
/// Confined to the detector's event loop, except for [#observe].
final class Link {
  private static final int UNREACHABLE_ROUNDS = 4;
  private static final int SLOW_ROUNDS = 40;

  /// Health checks wait longer than reports, which are harmless unless others confirm them.
  private static final int LASTING_ROUNDS = 8;

  /// How long a link that has recovered does not testify against those that have not. After a fault
  /// that all share, some clients take that much longer to reconnect.
  private static final int DOUBT_ROUNDS = 60;

  static final int MAX_PROBES = 4;

  private static final long PROMPT_NANOS = Duration.ofMillis(300).toNanos();
  private static final long FAST_NANOS = PROMPT_NANOS / 4;

  /// Shorter than it takes to become unreachable, so that a link with a shared fault no longer
  /// counts as working by the time that anybody reports the fault.
  private static final long EVIDENCE_NANOS = Duration.ofMillis(1_500).toNanos();

  private final Clock clock;
  private final Supplier<CompletableFuture<?>> probe;
  private final boolean isTimed;
  private final AtomicInteger probes = new AtomicInteger();

  /// 0 if no call was sent after the last response, and otherwise 1 plus the rounds since then.
  private final AtomicInteger silence = new AtomicInteger();

  /// Like `silence`, but only a prompt response counts.
  private final AtomicInteger delay = new AtomicInteger();

  private volatile long promptAtNanos;
  private volatile long fastAtNanos;
  private volatile String error = "";
  private int doubt;

  /// Creates a link whose `probe` succeeds if the other end works.
  Link(Clock clock, Supplier<CompletableFuture<?>> probe) {
    this(clock, probe, /* isTimed= */ true);
  }

  /// Creates a link on which every response counts as prompt unless it `isTimed`.
  Link(Clock clock, Supplier<CompletableFuture<?>> probe, boolean isTimed) {
    this.isTimed = isTimed;
    this.clock = clock;
    this.probe = probe;
    this.promptAtNanos = clock.nanoTime() - EVIDENCE_NANOS;
    this.fastAtNanos = promptAtNanos;
  }

  /// Records a call that has just been sent, and returns it. Only a success counts as a response.
  CompletableFuture<?> observe(CompletableFuture<?> call) {
    long sentNanos = clock.nanoTime();
    silence.compareAndSet(0, 1);
    delay.compareAndSet(0, 1);
    Futures.onSuccess(
        call,
        _ -> {
          long now = clock.nanoTime();
          silence.set(0);
          if (!isTimed || now - sentNanos < PROMPT_NANOS) {
            delay.set(0);
            promptAtNanos = now;
          }
          if (now - sentNanos < FAST_NANOS) {
            fastAtNanos = now;
          }
        });
    return call;
  }

  /// Sends a probe, unless too many are unanswered.
  void probe() {
    if (probes.get() < MAX_PROBES) {
      probes.incrementAndGet();
      Futures.onComplete(
          observe(Futures.call(() -> probe.get().thenApply(_ -> true))),
          (_, failure) -> {
            error = failure == null ? "" : ": " + Futures.unwrap(failure).getMessage();
            probes.decrementAndGet();
          });
    } else {
      silence.compareAndSet(0, 1);
    }
  }

  /// Counts a round, and probes the link if a call is waiting or it is disputed.
  ///
  /// @param isDisputed whether a report can be judged only with this link's state
  /// @return the state to report, or null
  @Nullable State check(boolean isDisputed) {
    int silentRounds = silence.getAndUpdate(Link::countRound);
    int delayedRounds = delay.getAndUpdate(Link::countRound);
    if (isDisputed || delayedRounds > 0) {
      probe();
    }
    if (silentRounds >= UNREACHABLE_ROUNDS || delayedRounds >= SLOW_ROUNDS) {
      doubt = DOUBT_ROUNDS;
      return silentRounds >= UNREACHABLE_ROUNDS ? State.UNREACHABLE : State.SLOW;
    }
    doubt = isDisputed ? Math.max(0, doubt - 1) : 0;
    if (!isDisputed || doubt > 0 || idleNanos() >= EVIDENCE_NANOS) {
      return null;
    }
    return clock.nanoTime() - fastAtNanos < EVIDENCE_NANOS ? State.FAST : State.REACHABLE;
  }

  private static int countRound(int rounds) {
    return rounds == 0 ? 0 : Math.min(rounds + 1, SLOW_ROUNDS);
  }

  /// Returns the time since the last prompt response, or 0 if one is due, since the link is probed
  /// anyway then.
  long unprobedNanos() {
    return delay.get() > 0 ? 0 : idleNanos();
  }

  private long idleNanos() {
    return clock.nanoTime() - promptAtNanos;
  }

  boolean isDown() {
    return silence.get() > LASTING_ROUNDS;
  }

  /// Describes a lasting problem for the health checks.
  Optional<String> problem(String subject) {
    if (isDown()) {
      return Optional.of(State.UNREACHABLE.describe(subject) + error);
    }
    return delay.get() >= SLOW_ROUNDS
        ? Optional.of(State.SLOW.describe(subject))
        : Optional.empty();
  }
}
