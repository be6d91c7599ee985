package io.elanus.frontend.log;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.loop.Tasks;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// A bounded queue of log lines between their producers and a destination that may block.
///
/// A full queue drops its oldest lines, because the last messages before an exit explain it. The
/// number of lines that were dropped, or could not be written, is written in their place.
///
/// Thread-safe. No method blocks.
public final class LogQueue {
  /// Holds about 20,000 typical lines.
  public static final int DEFAULT_CAPACITY_BYTES = 4 << 20;

  private final Executor writer;
  private final int capacityBytes;
  private final Predicate<byte[]> destination;

  @GuardedBy("this")
  private final ArrayDeque<byte[]> lines = new ArrayDeque<>();

  @GuardedBy("this")
  private long sizeBytes;

  @GuardedBy("this")
  private long dropped;

  /// Completes when the current task of the writer ends; null if there is none.
  @GuardedBy("this")
  private @Nullable CompletableFuture<Void> draining;

  /// Creates an empty queue.
  ///
  /// @param writer calls `destination`, which may block
  /// @param destination writes bytes and returns whether it succeeded
  public LogQueue(Executor writer, int capacityBytes, Predicate<byte[]> destination) {
    this.writer = writer;
    this.capacityBytes = capacityBytes;
    this.destination = destination;
  }

  /// Queues a line, including its terminator, and takes ownership of the array.
  public void add(byte[] line) {
    synchronized (this) {
      sizeBytes += line.length;
      while (sizeBytes > capacityBytes && !lines.isEmpty()) {
        sizeBytes -= lines.remove().length;
        dropped++;
      }
      lines.add(line);
      if (draining != null) {
        return;
      }
      draining = new CompletableFuture<>();
    }
    if (!Tasks.tryExecute(writer, this::drain)) {
      synchronized (this) {
        endDrain(); // The log is closed.
      }
    }
  }

  private void drain() {
    while (true) {
      byte[] line;
      long missing;
      synchronized (this) {
        line = lines.poll();
        if (line == null) {
          endDrain();
          return;
        }
        sizeBytes -= line.length;
        missing = dropped;
        dropped = 0;
      }
      if (missing > 0 && !destination.test(dropNotice(missing))) {
        recordDropped(missing + 1);
      } else if (!destination.test(line)) {
        recordDropped(1);
      }
    }
  }

  private static byte[] dropNotice(long count) {
    return (count + " lines dropped\n").getBytes(StandardCharsets.UTF_8);
  }

  private synchronized void recordDropped(long count) {
    dropped += count;
  }

  @GuardedBy("this")
  private void endDrain() {
    if (draining != null) {
      draining.complete(null);
      draining = null;
    }
  }

  /// Returns a future that completes when the queue is empty and no write is in progress.
  public synchronized CompletableFuture<Void> flushed() {
    return draining == null ? CompletableFuture.completedFuture(null) : draining.copy();
  }
}
