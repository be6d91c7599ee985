package io.elanus.role.streaming;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.id.MessageId;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Timers;
import io.elanus.base.work.MemoryGate;
import io.elanus.engine.log.WalLog;
import io.elanus.role.streaming.pchannel.LogWatch;
import io.elanus.role.streaming.recovery.WalUnitReader;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.service.StreamingService.LogBatch;
import io.elanus.wire.service.StreamingService.LogEntry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/// Serves the positional reads of replication from the log of one PChannel. Opening a reader is
/// expensive on a remote WAL, so a few are kept for the reads that continue where they stopped.
///
/// Thread-safe: `lock` guards the idle readers, and a reader in use belongs to one read.
final class LogScanner {
  private static final int MAX_READ_BYTES = 4 << 20;
  private static final int MAX_IDLE_READERS = 8;

  /// An idle reader keeps a connection, or a file that truncation may have deleted.
  private static final Duration SWEEP_INTERVAL = Duration.ofSeconds(30);

  private record Idle(MessageId position, WalUnitReader reader, long sinceNanos) {}

  private final WalLog log;
  private final LogWatch watch;
  private final MemoryGate gate;
  private final Threads threads;
  private final Executor executor;
  private final Object lock = new Object();

  /// The oldest comes first.
  @GuardedBy("lock")
  private final List<Idle> idle = new ArrayList<>();

  @GuardedBy("lock")
  private Timers.@Nullable Cancellable sweep;

  @GuardedBy("lock")
  private boolean closed;

  LogScanner(WalLog log, LogWatch watch, MemoryGate gate, Threads threads) {
    this.log = log;
    this.watch = watch;
    this.gate = gate;
    this.threads = threads;
    this.executor = threads.blocking("streaming/scan/" + log.pchannel());
  }

  /// Implements [io.elanus.wire.service.StreamingService#readLog].
  CompletableFuture<LogBatch> read(MessageId from, int maxBytes) {
    MessageId end = watch.state().end();
    if (end.isNone() || from.isAfter(end)) {
      return CompletableFuture.completedFuture(new LogBatch(List.of(), from));
    }
    int bytes = Math.clamp(maxBytes, 1, MAX_READ_BYTES);
    return gate.run(bytes, executor, () -> read(from, bytes, end));
  }

  private LogBatch read(MessageId from, int maxBytes, MessageId end) {
    WalUnitReader reader = take(from);
    List<LogEntry> entries = new ArrayList<>();
    try {
      for (WalUnit unit : reader.next(maxBytes, end)) {
        if (unit.isReplicable()) {
          entries.add(new LogEntry(unit.first(), unit.last(), unit.messages()));
        }
      }
    } catch (RuntimeException e) {
      reader.close();
      throw e;
    }
    MessageId next = reader.position(end);
    keep(new Idle(next, reader, threads.clock().nanoTime()));
    return new LogBatch(entries, next);
  }

  private WalUnitReader take(MessageId from) {
    synchronized (lock) {
      for (int i = idle.size() - 1; i >= 0; i--) {
        if (idle.get(i).position().equals(from)) {
          return idle.remove(i).reader();
        }
      }
    }
    return WalUnitReader.open(log, from);
  }

  private void keep(Idle reader) {
    Idle surplus;
    synchronized (lock) {
      idle.add(reader);
      surplus = closed || idle.size() > MAX_IDLE_READERS ? idle.removeFirst() : null;
      if (sweep == null && !closed) {
        sweep = threads.timers().every(SWEEP_INTERVAL, executor, this::closeUnused);
      }
    }
    if (surplus != null) {
      surplus.reader().close();
    }
  }

  private void closeUnused() {
    long oldest = threads.clock().nanoTime() - SWEEP_INTERVAL.toNanos();
    List<Idle> unused = new ArrayList<>();
    synchronized (lock) {
      while (!idle.isEmpty() && (closed || idle.getFirst().sinceNanos() - oldest < 0)) {
        unused.add(idle.removeFirst());
      }
      if (idle.isEmpty() && sweep != null) {
        sweep.cancel();
        sweep = null;
      }
    }
    unused.forEach(each -> each.reader().close());
  }

  void close() {
    synchronized (lock) {
      closed = true;
    }
    closeUnused();
  }
}
