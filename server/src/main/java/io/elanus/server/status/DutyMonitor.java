package io.elanus.server.status;

import io.elanus.base.error.HealthProblem;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Timers;
import io.elanus.server.cluster.FailureDetector;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.MultiGauge.Row;
import io.micrometer.core.instrument.Tags;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Turns the [duties][Duty] of a process and the space of its metadata store into health problems,
/// metrics and log messages.
///
/// These problems neither withdraw the process nor make it unready: their cause is usually a store
/// that all processes share, and requests may not need the duty for a long time.
///
/// Thread-safe: the state is confined to an event loop of its own.
public final class DutyMonitor implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(DutyMonitor.class);
  private static final Duration INTERVAL = Duration.ofSeconds(1);

  private final Supplier<List<Duty>> duties;
  private final MultiGauge problemGauge;
  private final MultiGauge successGauge;
  private final Loop loop;
  private final Timers.Cancellable timer;
  private final Map<Duty.Kind, Long> lastSuccessMs = new ConcurrentHashMap<>();

  /// By subject.
  private volatile Map<String, HealthProblem> problems = Map.of();

  private volatile List<HealthProblem> space = List.of();

  /// Starts to monitor.
  ///
  /// @param duties returns those that the process has now, of which several may be of one kind. It
  ///   must not block.
  public DutyMonitor(Supplier<List<Duty>> duties, Threads threads, MeterRegistry metrics) {
    this.duties = duties;
    this.problemGauge = FailureDetector.problemGauge(metrics);
    this.successGauge =
        MultiGauge.builder("elanus_duty_last_success_timestamp_seconds")
            .description("Time at which a recurring duty of the process last succeeded")
            .register(metrics);
    this.loop = threads.loop("server/duties", /* mailboxBound= */ 4);
    this.timer = threads.timers().every(INTERVAL, loop.unlessClosed(), this::check);
  }

  /// Sets the result of the latest [io.elanus.engine.storage.meta.MetaStore#checkSpace].
  public void setSpaceProblem(Optional<HealthProblem> problem) {
    space = problem.stream().toList();
  }

  private void check() {
    Map<String, HealthProblem> found = new TreeMap<>();
    Map<Duty.Kind, Long> successes = new EnumMap<>(Duty.Kind.class);
    space.forEach(problem -> found.put(problem.subject(), problem));
    for (Duty duty : duties.get()) {
      duty.problem().ifPresent(problem -> found.putIfAbsent(problem.subject(), problem));
      if (duty.lastSuccessMs() > 0) {
        successes.merge(duty.kind(), duty.lastSuccessMs(), Math::max);
      }
    }
    exportSuccesses(successes);
    logChanges(found);
    problemGauge.register(
        found.values().stream()
            .map(each ->
                Tags.of("subject", each.subject(), "state", each.state(), "cause", each.cause()))
            .map(tags -> Row.of(tags, 1))
            .toList());
    problems = found;
  }

  /// The rows read `lastSuccessMs`, because a scrape could miss one that is being replaced.
  private void exportSuccesses(Map<Duty.Kind, Long> successes) {
    lastSuccessMs.putAll(successes);
    successGauge.register(
        successes.keySet().stream()
            .map(kind ->
                Row.of(
                    Tags.of("duty", kind.name().toLowerCase(Locale.ROOT)),
                    lastSuccessMs,
                    times -> times.getOrDefault(kind, 0L) / 1000.0))
            .toList());
  }

  private void logChanges(Map<String, HealthProblem> found) {
    found.forEach((subject, problem) -> {
      HealthProblem known = problems.get(subject);
      if (known == null || !known.describe().equals(problem.describe())) {
        log.atError().addKeyValue("detail", problem.detail()).log(problem.describe());
      }
    });
    problems.keySet().stream()
        .filter(subject -> !found.containsKey(subject))
        .forEach(subject -> log.atWarn().log("the problem with {} has ended", subject));
  }

  /// Describes the problems as of the last second. Does not block.
  public List<String> problems() {
    return problems.values().stream().map(HealthProblem::describe).toList();
  }

  @Override
  public void close() {
    timer.cancel();
    loop.close();
  }
}
