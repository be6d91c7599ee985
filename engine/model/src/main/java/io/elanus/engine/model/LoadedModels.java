package io.elanus.engine.model;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.schema.ModelId;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.Timers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Owns the processes of the loaded models and reserves their memory in [MemoryUse#MODELS].
///
/// A call reserves the memory of its batch and, unless it is loaded, of its model. If that is not
/// free, idle models are unloaded, least recently used first, and then the call waits for running
/// ones. Idle models are also unloaded when another off-heap pool needs the memory.
///
/// Thread-safe: guarded by `this`.
final class LoadedModels implements AutoCloseable {
  private static final int MAX_MODELS = 32;
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  /// The part of a JVM's address space that counts toward its limit but is mostly untouched, such
  /// as thread stacks.
  private static final long UNTOUCHED_BYTES = 64 << 20;

  private static final class Entry {
    final ModelProcess process;
    int calls;

    Entry(ModelProcess process) {
      this.process = process;
    }
  }

  private final MemoryBudget budget;
  private final Reservation memory;
  private final long minBytes;
  private final int concurrency;
  private final Threads threads;
  private final WorkPool readers;
  private final ModelProcess.Context context;

  /// By configuration, least recently used first.
  private final SequencedMap<ModelDirectory, Entry> entries = new LinkedHashMap<>();

  private Timers.@Nullable Cancellable checks;
  private long rejectionsAtLastCheck;
  private int runningCalls;
  private boolean isClosed;

  /// Creates an empty set.
  ///
  /// @param concurrency the number of calls that one model runs at a time
  LoadedModels(LocalModels.Limits limits, int concurrency, MemoryBudget budget, Threads threads) {
    this.budget = budget;
    this.memory = budget.pool(MemoryUse.MODELS).open("a local model");
    this.minBytes = limits.minMemoryBytes();
    this.concurrency = concurrency;
    this.threads = threads;
    this.readers = threads.pool("models/reader", 2 * MAX_MODELS, 2 * MAX_MODELS);
    this.context = new ModelProcess.Context(readers, threads.timers(), limits.minLoadTimeout());
  }

  /// Returns the configuration with which a model is loaded, or null if it is not.
  synchronized @Nullable ModelDirectory filesOf(Path directory, ModelId model) {
    for (Entry entry : entries.values()) {
      ModelDirectory files = entry.process.files();
      if (files.directory().equals(directory) && files.serves(model) && !entry.process.hasEnded()) {
        return files;
      }
    }
    return null;
  }

  /// Makes a [call][ModelProcess#call] once there is memory for it. Blocks.
  ///
  /// @throws DbException MEMORY_LIMIT_EXCEEDED if the model can never fit, RATE_LIMIT if other
  ///   pools hold the memory, DEADLINE_EXCEEDED if the deadline passes before the call starts
  List<float[]> call(
      String name,
      ModelDirectory files,
      @Nullable String query,
      List<String> texts,
      Deadline deadline,
      Duration minTimeout) {
    int longest = texts.stream().mapToInt(String::length).max().orElse(0);
    long bytes =
        ModelDirectory.batchBytes(texts.size(), longest + (query == null ? 0 : query.length()));
    Entry entry = acquire(name, files, bytes, deadline);
    try {
      return entry.process.call(query, texts, minTimeout);
    } finally {
      release(entry, bytes);
    }
  }

  private synchronized Entry acquire(
      String name, ModelDirectory files, long bytes, Deadline deadline) {
    long limitBytes = processLimitBytes(name, files);
    while (true) {
      if (isClosed) {
        throw shuttingDown();
      }
      if (deadline.hasPassed(threads.clock())) {
        throw DbException.of(ErrorCode.DEADLINE_EXCEEDED);
      }
      unloadIf(each -> each.process.hasEnded() || files.replaces(each.process.files()));
      Entry entry = entries.get(files);
      if (entry == null
          && entries.size() < MAX_MODELS
          && tryReserve(files.residentBytes() + bytes)) {
        return use(new Entry(new ModelProcess(name, files, limitBytes, context)));
      }
      if (entry != null && tryReserve(bytes)) {
        return use(entry);
      }
      if (!unloadIdleExcept(entry)) {
        awaitRunningCall(name);
      }
    }
  }

  /// Returns the memory at which a model's process fails. It is more than the estimate that is
  /// reserved, because loading copies the weights and may convert them to a wider type.
  private long processLimitBytes(String name, ModelDirectory files) {
    long capacity = Math.max(minBytes, memory.pool().limitBytes());
    long batch = ModelDirectory.batchBytes(Integer.MAX_VALUE, Integer.MAX_VALUE);
    if (files.residentBytes() + batch > capacity) {
      throw DbException.withMessageSuffix(
          ErrorCode.MEMORY_LIMIT_EXCEEDED,
          "model [%s] needs %d MB, but models are limited to %d MB; raise %s or %s"
              .formatted(
                  name,
                  (files.residentBytes() + batch) >> 20,
                  capacity >> 20,
                  MemoryBudget.SETTING,
                  LocalModels.MIN_MEMORY_SETTING));
    }
    return Math.min(capacity, 2 * files.residentBytes() + concurrency * batch) + UNTOUCHED_BYTES;
  }

  private boolean tryReserve(long bytes) {
    if (memory.bytes() + bytes <= minBytes) {
      memory.force(bytes);
      return true;
    }
    return memory.tryGrow(bytes);
  }

  private Entry use(Entry entry) {
    entries.putLast(entry.process.files(), entry);
    entry.calls++;
    runningCalls++;
    if (checks == null) {
      checks = threads.timers().every(CHECK_INTERVAL, Runnable::run, this::check);
    }
    return entry;
  }

  @SuppressWarnings("WaitNotInLoop") // The caller loops.
  private void awaitRunningCall(String name) {
    if (runningCalls == 0) {
      throw DbException.withMessageSuffix(
          ErrorCode.RATE_LIMIT,
          "the memory for model [%s] is in use; retry later or raise %s"
              .formatted(name, MemoryBudget.SETTING));
    }
    try {
      wait(CHECK_INTERVAL.toMillis());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw shuttingDown().causedBy(e);
    }
  }

  private synchronized void release(Entry entry, long bytes) {
    entry.calls--;
    runningCalls--;
    memory.shrink(bytes);
    unloadIf(each -> each.process.hasEnded());
    notifyAll();
  }

  private boolean unloadIdleExcept(@Nullable Entry needed) {
    Entry idle =
        entries.values().stream()
            .filter(each -> each.calls == 0 && each != needed)
            .findFirst()
            .orElse(null);
    unloadIf(each -> each == idle);
    return idle != null;
  }

  private synchronized void check() {
    List<MemoryPool> others =
        List.of(budget.pool(MemoryUse.NETWORK), budget.pool(MemoryUse.SEGMENTS));
    long rejections = others.stream().mapToLong(MemoryPool::rejections).sum();
    boolean isNeeded =
        rejections > rejectionsAtLastCheck || others.stream().anyMatch(pool -> pool.waiters() > 0);
    rejectionsAtLastCheck = rejections;
    unloadIf(each -> each.process.hasEnded() || (isNeeded && each.calls == 0));
  }

  synchronized void unload(Path directory) {
    unloadIf(each -> each.process.files().directory().equals(directory));
  }

  private void unloadIf(Predicate<Entry> condition) {
    for (Entry entry : entries.values().stream().filter(condition).toList()) {
      entries.remove(entry.process.files());
      entry.process.end(
          isClosed
              ? shuttingDown()
              : DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "the model is idle"));
      memory.shrink(entry.process.files().residentBytes());
    }
  }

  static DbException shuttingDown() {
    return DbException.withMessageSuffix(
        ErrorCode.SERVICE_UNAVAILABLE, "the server is shutting down");
  }

  /// Kills the processes, which fails their calls.
  @Override
  public void close() {
    synchronized (this) {
      isClosed = true;
      if (checks != null) {
        checks.cancel();
      }
      unloadIf(_ -> true);
      notifyAll();
    }
    readers.close();
    memory.close();
  }
}
