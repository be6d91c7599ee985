package io.elanus.adapter.etcd;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnResult;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.kv.TxnResponse;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Sends transactions to etcd in submission order. One request is in flight at a time, and it
/// carries a [TxnBatch] of queued transactions so that callers share the round trip.
///
/// A request that timed out may still reach etcd after newer ones. Every request therefore compares
/// the [ClientEpoch], which is advanced after a lost response. As a result, a failed transaction
/// can never be applied after a later one.
///
/// Thread-safe: guarded by `lock`. Transaction futures complete outside the lock.
final class TxnPipeline {
  private static final int MAX_WAITING = 65_536;

  private final EtcdConnection connection;
  private final EtcdKeys keys;
  private final ClientEpoch epoch;
  private final Object lock = new Object();
  private final CompletableFuture<Void> drained = new CompletableFuture<>();

  @GuardedBy("lock")
  private final ArrayDeque<PendingTxn> waiting = new ArrayDeque<>();

  @GuardedBy("lock")
  private boolean inFlight;

  @GuardedBy("lock")
  private boolean closed;

  /// The number of queued transactions to send individually, to isolate the one that caused their
  /// batch to be rejected.
  @GuardedBy("lock")
  private int unbatchedCount;

  private record PendingTxn(Txn txn, CompletableFuture<TxnResult> result) {}

  TxnPipeline(EtcdConnection connection, EtcdKeys keys, ClientEpoch epoch) {
    this.connection = connection;
    this.keys = keys;
    this.epoch = epoch;
  }

  CompletableFuture<TxnResult> submit(Txn txn) {
    PendingTxn call = new PendingTxn(txn, new CompletableFuture<>());
    synchronized (lock) {
      if (closed) {
        return CompletableFuture.failedFuture(EtcdErrors.closed());
      }
      if (waiting.size() >= MAX_WAITING) {
        return CompletableFuture.failedFuture(
            DbException.withFields(ErrorCode.TOO_MANY_REQUESTS, "limit", MAX_WAITING));
      }
      waiting.add(call);
    }
    sendNext();
    return call.result;
  }

  /// Sends the next batch of queued transactions, unless a request is in flight.
  private void sendNext() {
    List<PendingTxn> calls = new ArrayList<>();
    TxnBatch batch = new TxnBatch(keys);
    synchronized (lock) {
      if (inFlight) {
        return;
      }
      int max = unbatchedCount > 0 ? 1 : Integer.MAX_VALUE;
      for (PendingTxn next = waiting.peek();
          next != null && calls.size() < max && batch.tryAdd(next.txn);
          next = waiting.peek()) {
        calls.add(waiting.remove());
      }
      if (calls.isEmpty()) {
        if (closed) {
          drained.complete(null);
        }
        return;
      }
      unbatchedCount = Math.max(0, unbatchedCount - 1);
      inFlight = true;
    }
    Futures.onComplete(
        epoch.revision().thenCompose(revision -> send(batch, revision)),
        (response, failure) -> {
          Runnable completions = handleResponse(calls, response, failure);
          synchronized (lock) {
            inFlight = false;
          }
          sendNext();
          completions.run();
        });
  }

  private CompletableFuture<TxnResponse> send(TxnBatch batch, long revision) {
    ByteSequence key = epoch.key();
    return connection.sendOnce(client ->
        client
            .getKVClient()
            .txn()
            .If(new Cmp(key, Cmp.Op.EQUAL, CmpTarget.modRevision(revision)))
            .Then(batch.operations())
            .commit());
  }

  /// Requeues the transactions if they must be resent; otherwise returns a task that completes
  /// their futures.
  private Runnable handleResponse(
      List<PendingTxn> calls, @Nullable TxnResponse response, @Nullable Throwable failure) {
    if (response != null && response.isSucceeded()) {
      long revision = response.getHeader().getRevision();
      List<TxnResponse> responses = response.getTxnResponses();
      return () -> {
        for (int i = 0; i < calls.size(); i++) {
          calls.get(i).result.complete(new TxnResult(responses.get(i).isSucceeded(), revision));
        }
      };
    }
    if (response != null) {
      // The epoch's lease expired, so nothing was applied.
      epoch.invalidate();
      requeue(calls, /* unbatched= */ 0);
      return () -> {};
    }
    Throwable cause = failure == null ? EtcdErrors.closed() : failure;
    boolean rejected = EtcdErrors.isRejected(cause);
    if (!rejected) {
      epoch.invalidate();
    } else if (calls.size() > 1) {
      requeue(calls, calls.size());
      return () -> {};
    }
    DbException error = EtcdErrors.translate(cause);
    return () -> calls.forEach(call -> call.result.completeExceptionally(error));
  }

  private void requeue(List<PendingTxn> calls, int unbatched) {
    synchronized (lock) {
      calls.reversed().forEach(waiting::addFirst);
      unbatchedCount = unbatched;
    }
  }

  /// Rejects new transactions and returns a future that completes when the queue has drained.
  CompletableFuture<Void> close() {
    synchronized (lock) {
      closed = true;
    }
    sendNext();
    return drained;
  }
}
