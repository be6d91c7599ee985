package io.elanus.adapter.etcd;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.support.CloseableClient;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// A fencing token for this client's own requests. It is the mod revision of a private, leased key
/// that every transaction compares. Rewriting the key prevents delayed requests from being applied.
///
/// Thread-safe: guarded by `lock`. Serves one request at a time.
final class ClientEpoch implements AutoCloseable {
  private static final long TTL_S = 60;
  private static final ByteSequence EMPTY_VALUE = EtcdKeys.bytes("");

  private final EtcdConnection connection;
  private final ByteSequence key;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private @Nullable ActiveLease activeLease;

  /// The key's mod revision, or 0 if the key must be written before the next request.
  @GuardedBy("lock")
  private long revision;

  private record ActiveLease(long lease, CloseableClient keepAlive) {}

  /// Creates an epoch that is written lazily to `key`, which must be unique to this client.
  ClientEpoch(EtcdConnection connection, ByteSequence key) {
    this.connection = connection;
    this.key = key;
  }

  ByteSequence key() {
    return key;
  }

  /// Forces the next call to [#revision()] to start a new epoch.
  void invalidate() {
    synchronized (lock) {
      revision = 0;
    }
  }

  /// Returns the revision that requests must compare, writing the key first if necessary.
  CompletableFuture<Long> revision() {
    ActiveLease lease;
    synchronized (lock) {
      if (revision > 0) {
        return CompletableFuture.completedFuture(revision);
      }
      lease = activeLease;
    }
    return lease == null
        ? grantAndWrite()
        : write(lease)
            .exceptionallyCompose(failure -> {
              if (!EtcdErrors.isLeaseNotFound(failure)) {
                return CompletableFuture.failedFuture(failure);
              }
              onLeaseLost(lease.lease); // The lease expired during a process pause.
              return grantAndWrite();
            });
  }

  private CompletableFuture<Long> grantAndWrite() {
    return connection
        .send(client -> client.getLeaseClient().grant(TTL_S))
        .thenCompose(grant -> write(startKeepAlive(grant.getID())));
  }

  private ActiveLease startKeepAlive(long lease) {
    StreamObserver<LeaseKeepAliveResponse> observer =
        new StreamObserver<>() {
          @Override
          public void onNext(LeaseKeepAliveResponse response) {}

          @Override
          public void onError(Throwable failure) {
            onLeaseLost(lease);
          }

          @Override
          public void onCompleted() {
            onLeaseLost(lease);
          }
        };
    ActiveLease current =
        new ActiveLease(lease, connection.client().getLeaseClient().keepAlive(lease, observer));
    synchronized (lock) {
      activeLease = current;
    }
    return current;
  }

  private void onLeaseLost(long lease) {
    synchronized (lock) {
      if (activeLease != null && activeLease.lease == lease) {
        activeLease = null;
        revision = 0;
      }
    }
  }

  private CompletableFuture<Long> write(ActiveLease lease) {
    PutOption option = PutOption.builder().withLeaseId(lease.lease).build();
    return connection
        .send(client -> client.getKVClient().put(key, EMPTY_VALUE, option))
        .thenApply(written -> {
          long current = written.getHeader().getRevision();
          synchronized (lock) {
            revision = current;
          }
          return current;
        });
  }

  /// Revokes the lease, and with it the key, on a best-effort basis.
  @Override
  public void close() {
    ActiveLease lease;
    synchronized (lock) {
      lease = activeLease;
      activeLease = null;
    }
    if (lease != null) {
      lease.keepAlive.close();
      // The client is about to close, so a failure is common. The lease then expires.
      connection.client().getLeaseClient().revoke(lease.lease).exceptionally(_ -> null);
    }
  }
}
