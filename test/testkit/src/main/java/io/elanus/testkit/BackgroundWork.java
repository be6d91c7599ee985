package io.elanus.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.elanus.base.time.Deadline;
import io.elanus.base.time.SystemClock;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.Proxy;
import java.net.URI;
import java.net.URLConnection;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;

/// Waits for the flushes, index builds, compactions, imports, loads and outgoing replication of a
/// server or cluster without authorization. See docs/internals/testing.md for what counts.
///
/// Thread-safe.
///
/// @param managementPort the management port of any of its processes
public record BackgroundWork(int managementPort) {
  private static final Duration TIMEOUT = Duration.ofMinutes(5);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);
  private static final int READ_TIMEOUT_MS = 30_000;

  /// Chooses a management port for a server that is yet to be started with [#settings].
  public static BackgroundWork onFreePort() {
    try {
      return new BackgroundWork(ServerProcesses.freePort());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /// Returns `others` and the setting that opens the management port.
  public Map<String, String> settings(Map<String, String> others) {
    Map<String, String> all = new HashMap<>(others);
    all.put("common.http.managementPort", Integer.toString(managementPort));
    return all;
  }

  /// Blocks until no background work is pending.
  ///
  /// @throws AssertionError with the pending work, after five minutes or when the test's timeout
  ///   interrupts the thread
  public void awaitIdle() {
    Deadline deadline = Deadline.after(SystemClock.INSTANCE, TIMEOUT);
    for (String work = pending(); !work.equals("[]"); work = pending()) {
      if (deadline.hasPassed(SystemClock.INSTANCE) || Thread.currentThread().isInterrupted()) {
        throw new AssertionError("background work is still pending: " + work);
      }
      LockSupport.parkNanos(POLL_INTERVAL.toNanos());
    }
  }

  /// Returns the pending work as a JSON array, or else the reason why it is unknown.
  public String pending() {
    URI uri =
        URI.create(
            "http://%s:%d/api/v1/_cluster/pending".formatted(ServerProcesses.HOST, managementPort));
    try {
      URLConnection connection = uri.toURL().openConnection(Proxy.NO_PROXY);
      connection.setReadTimeout(READ_TIMEOUT_MS);
      try (InputStream in = connection.getInputStream()) {
        return new String(in.readAllBytes(), UTF_8);
      }
    } catch (IOException e) {
      return e.toString();
    }
  }
}
