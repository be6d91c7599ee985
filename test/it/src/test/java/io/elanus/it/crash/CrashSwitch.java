package io.elanus.it.crash;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalIdentity;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.RangeResult;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnResult;
import io.elanus.engine.storage.meta.Watch;
import io.elanus.engine.storage.meta.WatchListener;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Simulates a crash by disconnecting a server from its metadata store and WAL.
///
/// After [#arm], every metadata write, WAL append and WAL truncation passes one step before it
/// executes and one after. From the chosen step on, storage calls neither execute nor complete.
///
/// Thread-safe: guarded by `this`.
final class CrashSwitch {
  private final List<String> passed = new ArrayList<>();
  private final ConcurrentHashMap<Long, CompletableFuture<?>> pendingCalls =
      new ConcurrentHashMap<>();
  private final AtomicLong lastCall = new AtomicLong();
  private final Set<LeaseId> leases = ConcurrentHashMap.newKeySet();
  private @Nullable Step crashStep;
  private boolean counting;
  private boolean dead;
  private volatile boolean aborted;

  /// A crash point, identified by its name and its 1-based occurrence.
  record Step(String name, int occurrence) {
    /// Converts a sequence of names to steps by numbering the occurrences of each name.
    static List<Step> numbered(List<String> names) {
      List<Step> steps = new ArrayList<>();
      for (String name : names) {
        int before = (int) steps.stream().filter(step -> step.name.equals(name)).count();
        steps.add(new Step(name, before + 1));
      }
      return steps;
    }
  }

  /// Starts recording steps, and crashes at `step` unless it is null.
  synchronized void arm(@Nullable Step step) {
    counting = true;
    crashStep = step;
  }

  /// Crashes immediately.
  synchronized void kill() {
    dead = true;
  }

  /// Crashes and fails all pending and future calls, so that the server's threads can terminate.
  void abortPendingCalls() {
    kill();
    aborted = true;
    pendingCalls.values().forEach(response -> response.completeExceptionally(crashedError()));
  }

  /// Returns the leases granted to the server.
  Set<LeaseId> leases() {
    return leases;
  }

  synchronized boolean isDead() {
    return dead;
  }

  /// Returns the names of the steps passed since [#arm].
  synchronized List<String> passed() {
    return List.copyOf(passed);
  }

  /// Records a step, crashes if it is the chosen one, and returns whether the server is still
  /// alive.
  private synchronized boolean pass(String name) {
    if (counting && !dead) {
      passed.add(name);
      dead = Step.numbered(passed).getLast().equals(crashStep);
    }
    return !dead;
  }

  private <T> CompletableFuture<T> newPendingCall() {
    CompletableFuture<T> response = new CompletableFuture<>();
    long call = lastCall.incrementAndGet();
    pendingCalls.put(call, response);
    response.whenComplete((_, _) -> pendingCalls.remove(call));
    if (aborted) {
      response.completeExceptionally(crashedError());
    }
    return response;
  }

  private static DbException crashedError() {
    return DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "the process is dead");
  }

  private <T> CompletableFuture<T> write(String operation, Supplier<CompletableFuture<T>> write) {
    CompletableFuture<T> response = newPendingCall();
    if (!pass("before " + operation)) {
      return response;
    }
    write
        .get()
        .whenComplete((result, failure) -> {
          if (!pass("after " + operation)) {
            return;
          }
          if (failure != null) {
            response.completeExceptionally(failure);
          } else {
            response.complete(result);
          }
        });
    return response;
  }

  /// Runs a call that is not a crash point. After the crash, it neither executes nor completes.
  private <T> CompletableFuture<T> read(Supplier<CompletableFuture<T>> read) {
    CompletableFuture<T> response = newPendingCall();
    if (isDead()) {
      return response;
    }
    read.get()
        .whenComplete((result, failure) -> {
          if (isDead()) {
            return;
          }
          if (failure != null) {
            response.completeExceptionally(failure);
          } else {
            response.complete(result);
          }
        });
    return response;
  }

  /// Returns a view of `store` controlled by this switch. Closing the view leaves the store open.
  MetaStore wrap(MetaStore store) {
    return new Meta(store);
  }

  /// Returns a view of `wal` controlled by this switch. Closing the view leaves the WAL open.
  WalBackend wrap(WalBackend wal) {
    return new Wal(wal);
  }

  private final class Meta implements MetaStore {
    private final MetaStore store;

    Meta(MetaStore store) {
      this.store = store;
    }

    @Override
    public CompletableFuture<Optional<KeyValue>> get(String key) {
      return read(() -> store.get(key));
    }

    @Override
    public CompletableFuture<RangeResult> range(KeyRange range, int limit) {
      return read(() -> store.range(range, limit));
    }

    @Override
    public CompletableFuture<TxnResult> txn(Txn txn) {
      if (txn.puts().isEmpty() && txn.deletes().isEmpty()) {
        return read(() -> store.txn(txn)); // A compare-only transaction is a read.
      }
      return write("write of " + nameOf(txn), () -> store.txn(txn));
    }

    /// Names a transaction after its first key, truncated at the first digit so that names are
    /// stable across runs.
    private static String nameOf(Txn txn) {
      String key =
          txn.puts().isEmpty()
              ? "no " + txn.deletes().getFirst().range().from()
              : txn.puts().getFirst().key();
      String kind = key.replaceAll("[0-9]+.*", "");
      return txn.deletes().isEmpty() || txn.puts().isEmpty() ? kind : kind + " and a removal";
    }

    @Override
    public CompletableFuture<Watch> watch(
        String prefix, Executor executor, WatchListener listener) {
      return read(() -> store.watch(prefix, executor, listener));
    }

    @Override
    public CompletableFuture<LeaseId> grantLease(Duration ttl) {
      return read(() -> store.grantLease(ttl))
          .whenComplete((lease, failure) -> {
            if (failure == null) {
              leases.add(lease);
            }
          });
    }

    @Override
    public CompletableFuture<Void> keepAlive(LeaseId lease) {
      return read(() -> store.keepAlive(lease));
    }

    @Override
    public CompletableFuture<Void> revokeLease(LeaseId lease) {
      return read(() -> store.revokeLease(lease));
    }

    @Override
    public void close() {}
  }

  private final class Wal implements WalBackend {
    private final WalBackend wal;

    Wal(WalBackend wal) {
      this.wal = wal;
    }

    @Override
    public WalIdentity identity(String channelPrefix) {
      return wal.identity(channelPrefix);
    }

    @Override
    public CompletableFuture<WalLog> open(PChannel pchannel, long term, WalOpenOptions options) {
      return read(() -> wal.open(pchannel, term, options)).thenApply(Log::new);
    }

    @Override
    public void close() {}
  }

  private final class Log implements WalLog {
    private final WalLog log;

    Log(WalLog log) {
      this.log = log;
    }

    @Override
    public PChannel pchannel() {
      return log.pchannel();
    }

    @Override
    public long term() {
      return log.term();
    }

    @Override
    public CompletableFuture<List<MessageId>> append(List<ByteBuffer> records) {
      return write("append", () -> log.append(records));
    }

    @Override
    public WalReader read(MessageId from) {
      return log.read(from);
    }

    @Override
    public CompletableFuture<Void> truncate(MessageId before) {
      return write("truncation", () -> log.truncate(before));
    }

    @Override
    public CompletableFuture<MessageId> persistHighWater() {
      return CrashSwitch.this.read(log::persistHighWater);
    }

    @Override
    public MessageId firstId() {
      return log.firstId();
    }

    @Override
    public MessageId lastId() {
      return log.lastId();
    }

    @Override
    public void close() {
      log.close();
    }
  }
}
