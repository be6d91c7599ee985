package io.elanus.role.coord.replication;

import io.elanus.base.time.Deadline;
import io.elanus.wire.service.ReplicationResponse.LinkState;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.Tags;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reports the state of a link in metrics and in the log, so that a stall is never silent (rule
///
///
/// Confined to the replication loop. Its gauges may be read from any thread.
final class LinkHealth {
  private static final Logger log = LoggerFactory.getLogger(LinkHealth.class);
  private static final Duration REMINDER_INTERVAL = Duration.ofMinutes(1);

  private final ReplicationDeps deps;
  private final String target;
  private final List<Meter> meters = new ArrayList<>();
  private final List<Meter> channelMeters = new ArrayList<>();
  private final LongAdder sentBytes = new LongAdder();
  private volatile LinkState state = LinkState.STALLED;
  private String detail = "connecting";
  private @Nullable LinkState loggedState;
  private Deadline nextReminder;

  LinkHealth(ReplicationDeps deps, String target) {
    this.deps = deps;
    this.target = target;
    this.nextReminder = Deadline.after(deps.clock(), REMINDER_INTERVAL);
    for (LinkState each : LinkState.values()) {
      meters.add(
          Gauge.builder("elanus_replication_link_state", () -> state == each ? 1 : 0)
              .description(
                  "1 for the current state of a replication link, and 0 for the other states.")
              .tags("target", target, "state", each.name().toLowerCase(Locale.ROOT))
              .register(deps.metrics()));
    }
    meters.add(
        FunctionCounter.builder("elanus_replication_sent_bytes", sentBytes, LongAdder::sum)
            .description("Bytes of the WAL that a secondary has confirmed.")
            .tags("target", target)
            .register(deps.metrics()));
  }

  LinkState state() {
    return state;
  }

  String detail() {
    return detail;
  }

  void recordSent(long bytes) {
    sentBytes.add(bytes);
  }

  /// Publishes the lag of `logs` in place of that of any earlier ones.
  void observe(List<LogFollower> logs) {
    channelMeters.forEach(deps.metrics()::remove);
    channelMeters.clear();
    for (LogFollower each : logs) {
      Tags tags = Tags.of("target", target, "channel_name", each.pchannel().name());
      channelMeters.add(
          Gauge.builder("elanus_replication_lag_seconds", () -> each.lagMs() / 1000.0)
              .description(
                  "Age in seconds of the oldest message of a PChannel that a secondary has not confirmed.")
              .tags(tags)
              .register(deps.metrics()));
      channelMeters.add(
          Gauge.builder("elanus_replication_lag_bytes", each::lagBytes)
              .description("Bytes of a PChannel that a secondary has not confirmed.")
              .tags(tags)
              .register(deps.metrics()));
    }
  }

  void set(LinkState next, String reason) {
    state = next;
    detail = reason;
    if (next != loggedState) {
      report();
    }
  }

  /// Repeats the warning about an unhealthy link if it is due.
  void remind() {
    if (isUnhealthy() && nextReminder.hasPassed(deps.clock())) {
      report();
    }
  }

  boolean isUnhealthy() {
    return state == LinkState.STALLED || state == LinkState.NEEDS_RESYNC;
  }

  private void report() {
    loggedState = state;
    nextReminder = Deadline.after(deps.clock(), REMINDER_INTERVAL);
    (state == LinkState.NEEDS_RESYNC ? log.atError() : isUnhealthy() ? log.atWarn() : log.atInfo())
        .addKeyValue("target", target)
        .addKeyValue("state", state)
        .log(
            "replication link {}", detail.isEmpty() ? "changed state" : "changed state: " + detail);
  }

  void close() {
    observe(List.of());
    meters.forEach(deps.metrics()::remove);
  }
}
