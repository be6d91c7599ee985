package io.elanus.adapter.etcd;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.KV;
import io.etcd.jetcd.Lease;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.support.CloseableClient;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// A key of this process's own, under a lease, whose revision each request compares: writing it
/// again keeps requests that were sent before from being applied.
///
/// Thread-safe: guarded by `lock`; used for one request at a time.
final class ClientEpoch implements AutoCloseable {
  private static final long TTL_S = 60;
  private static final ByteSequence NOTHING = EtcdKeys.bytes("");

  private final KV kv;
  private final Lease leases;
  private final ByteSequence key;
  private final TxnPipeline.Timed timed;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private @Nullable Held held;

  @GuardedBy("lock")
  private long revision;

  private record Held(long lease, CloseableClient keeper) {}

  /// @param key nobody else's
  ClientEpoch(KV kv, Lease leases, ByteSequence key, TxnPipeline.Timed timed) {
    this.kv = kv;
    this.leases = leases;
    this.key = key;
    this.timed = timed;
  }

  ByteSequence key() {
    return key;
  }

  /// The next request writes the key first.
  void renew() {
    synchronized (lock) {
      revision = 0;
    }
  }

  /// What requests compare now.
  CompletableFuture<Long> revision() {
    Held lease;
    synchronized (lock) {
      if (revision > 0) {
        return CompletableFuture.completedFuture(revision);
      }
      lease = held;
    }
    return lease == null
        ? begin()
        : write(lease)
            .exceptionallyCompose(failure -> {
              if (!EtcdErrors.isNoLease(failure)) {
                return CompletableFuture.failedFuture(failure);
              }
              forget(lease.lease); // It ran out while this process stood still.
              return begin();
            });
  }

  private CompletableFuture<Long> begin() {
    return timed.within(() -> leases.grant(TTL_S)).thenCompose(grant -> write(keep(grant.getID())));
  }

  private Held keep(long lease) {
    StreamObserver<LeaseKeepAliveResponse> observer =
        new StreamObserver<>() {
          @Override
          public void onNext(LeaseKeepAliveResponse response) {}

          @Override
          public void onError(Throwable failure) {
            forget(lease);
          }

          @Override
          public void onCompleted() {
            forget(lease);
          }
        };
    Held now = new Held(lease, leases.keepAlive(lease, observer));
    synchronized (lock) {
      held = now;
    }
    return now;
  }

  private void forget(long lease) {
    synchronized (lock) {
      if (held != null && held.lease == lease) {
        held = null;
        revision = 0;
      }
    }
  }

  private CompletableFuture<Long> write(Held lease) {
    PutOption option = PutOption.builder().withLeaseId(lease.lease).build();
    return timed
        .within(() -> kv.put(key, NOTHING, option))
        .thenApply(written -> {
          long now = written.getHeader().getRevision();
          synchronized (lock) {
            revision = now;
          }
          return now;
        });
  }

  /// Removes the key, as far as etcd can be reached.
  @Override
  public void close() {
    Held lease;
    synchronized (lock) {
      lease = held;
      held = null;
    }
    if (lease != null) {
      lease.keeper.close();
      leases.revoke(lease.lease);
    }
  }
}
