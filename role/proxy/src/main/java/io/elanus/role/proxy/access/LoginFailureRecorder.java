package io.elanus.role.proxy.access;

import io.elanus.base.time.Clock;
import io.elanus.role.proxy.api.Peer;
import io.elanus.wire.meta.UserMeta;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Counts failed logins and logs them, at most one line per second and reason.
///
/// Thread-safe.
final class LoginFailureRecorder {
  private static final Logger log = LoggerFactory.getLogger(LoginFailureRecorder.class);
  private static final long LOG_INTERVAL_NANOS = 1_000_000_000L;

  private final String reason;
  private final Counter counter;
  private final Clock clock;
  private final AtomicLong nextLogNanos;

  LoginFailureRecorder(String reason, MeterRegistry metrics, Clock clock) {
    this.reason = reason;
    this.counter = metrics.counter("elanus_login_failures", "reason", reason);
    this.clock = clock;
    this.nextLogNanos = new AtomicLong(clock.nanoTime());
  }

  /// Records a failure. `user` is null for an unknown name, which is not logged because it may be a
  /// password typed into the wrong field.
  void record(@Nullable UserMeta user, Peer peer) {
    counter.increment();
    long now = clock.nanoTime();
    long next = nextLogNanos.get();
    if (now - next >= 0 && nextLogNanos.compareAndSet(next, now + LOG_INTERVAL_NANOS)) {
      log.atWarn()
          .addKeyValue("reason", reason)
          .addKeyValue("user", user == null ? "(unknown)" : user.name())
          .addKeyValue("address", peer.address())
          .addKeyValue("total", (long) counter.count())
          .log("login failed");
    }
  }
}
