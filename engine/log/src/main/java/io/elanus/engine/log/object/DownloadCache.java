package io.elanus.engine.log.object;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.loop.Scheduler;
import io.elanus.engine.log.WalRecord;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.SequencedMap;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;
import java.util.function.Supplier;

/// The running and recent downloads of a backend's readers. After a takeover, the flusher and the
/// delegators of all shards replay the same objects, each at its own pace.
///
/// Thread-safe.
final class DownloadCache {
  /// Long enough for the replays of one takeover.
  private static final Duration RETENTION = Duration.ofSeconds(30);

  /// The heap of a [WalRecord] and its id.
  private static final int RECORD_BYTES = 56;

  private record Retained(FutureTask<List<WalRecord>> task, long bytes) {}

  private final Scheduler scheduler;
  private final Executor blocking;
  private final long maxBytes;

  @GuardedBy("this")
  private final Map<String, FutureTask<List<WalRecord>>> running = new HashMap<>();

  /// Least recently used first.
  @GuardedBy("this")
  private final SequencedMap<String, Retained> retained = new LinkedHashMap<>();

  @GuardedBy("this")
  private long bytes;

  DownloadCache(Scheduler scheduler, Executor blocking, long maxBytes) {
    this.scheduler = scheduler;
    this.blocking = blocking;
    this.maxBytes = maxBytes;
  }

  /// Returns the heap size of the object `key` if it is cached.
  synchronized OptionalLong sizeOf(String key) {
    Retained known = retained.get(key);
    return known == null ? OptionalLong.empty() : OptionalLong.of(known.bytes);
  }

  /// Returns the task that yields the records of the object `key`, and starts `download` if there
  /// is none. A failure is not cached.
  FutureTask<List<WalRecord>> get(String key, Supplier<List<WalRecord>> download) {
    FutureTask<List<WalRecord>> task = new FutureTask<>(() -> run(key, download));
    synchronized (this) {
      Retained known = retained.get(key);
      if (known != null) {
        retained.putLast(key, known);
        return known.task;
      }
      FutureTask<List<WalRecord>> other = running.putIfAbsent(key, task);
      if (other != null) {
        return other;
      }
    }
    blocking.execute(task);
    return task;
  }

  /// Caches the records of an object that this process has uploaded.
  void put(String key, List<WalRecord> records) {
    FutureTask<List<WalRecord>> task = new FutureTask<>(() -> records);
    task.run();
    retain(key, task, records);
  }

  private List<WalRecord> run(String key, Supplier<List<WalRecord>> download) {
    List<WalRecord> records = List.of();
    try {
      records = download.get();
      return records;
    } finally {
      finish(key, records);
    }
  }

  private synchronized void finish(String key, List<WalRecord> records) {
    retain(key, Objects.requireNonNull(running.remove(key)), records);
  }

  /// Retains a task, unless it has failed and therefore has no records.
  private synchronized void retain(
      String key, FutureTask<List<WalRecord>> task, List<WalRecord> records) {
    long size = records.stream().mapToLong(each -> each.length() + RECORD_BYTES).sum();
    if (size > 0 && size <= maxBytes) {
      evict(key);
      retained.put(key, new Retained(task, size));
      bytes += size;
      while (bytes > maxBytes) {
        evict(retained.firstEntry().getKey());
      }
      scheduler.schedule(RETENTION, () -> evict(key));
    }
  }

  private synchronized void evict(String key) {
    Retained evicted = retained.remove(key);
    bytes -= evicted == null ? 0 : evicted.bytes;
  }
}
