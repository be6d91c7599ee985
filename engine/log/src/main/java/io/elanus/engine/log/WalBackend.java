package io.elanus.engine.log;

import io.elanus.base.id.PChannel;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/// The service provider interface of the write-ahead log (WAL). A backend stores one ordered,
/// durable log of opaque records per PChannel and admits one writer per log.
///
/// Writers are identified by a *term*, which the coordinator increases whenever it reassigns a
/// PChannel. Opening a log fences its previous writer, so a node that has lost the channel cannot
/// append even if it is unaware of the loss (rule W-01).
///
/// ```java
/// WalLog log = backend.open(pchannel, term, WalOpenOptions.DEFAULT).join();
/// MessageId id = log.appendBytes(List.of(payload)).join().getFirst();
/// try (WalReader reader = log.read(id)) {
///   List<WalRecord> records = reader.readBatch(1 << 20);
/// }
/// ```
///
/// Failures are [io.elanus.base.error.DbException]s, usually created by [WalErrors].
/// Implementations must pass `WalBackendContract`, and `PersistentWalBackendContract` if they are
/// durable.
///
/// Thread-safe.
public interface WalBackend extends AutoCloseable {
  /// How long a writer may acknowledge appends after [#revokeLeases].
  Duration MAX_LEASE = Duration.ofSeconds(10);

  /// Opens the log of a PChannel for writing, creating or recovering it as needed. Once the future
  /// completes, no new append through an earlier handle succeeds, even if it has the same term.
  ///
  /// The future fails with:
  ///
  /// - CHANNEL_NOT_AVAILABLE if a higher term has opened the log or the backend is closed;
  /// - DATA_INTEGRITY if durable records are corrupt or missing; the message states the location
  ///   and a remedy;
  /// - OPERATION_UNSUPPORTED if a newer version wrote the log;
  /// - IO_FAILED if the disk or the remote service fails.
  ///
  /// @param term the caller's ownership term; at least that of every previous writer
  /// @param options the caller's knowledge of the log, which is used to detect data loss
  /// @return the writer's handle, which the caller must close
  CompletableFuture<WalLog> open(PChannel pchannel, long term, WalOpenOptions options);

  /// Makes the writers of terms below `term` stop acknowledging appends within [#MAX_LEASE], even
  /// if they use another metadata store, and keeps them from opening the log. It does not end the
  /// log, so what they acknowledge until then is kept. A backend whose [#open] fences such writers
  /// at once needs to do nothing.
  ///
  /// @param term replaces that of the previous call; 0 admits all writers again
  default CompletableFuture<Void> revokeLeases(PChannel pchannel, long term) {
    return CompletableFuture.completedFuture(null);
  }

  /// Returns the identity of the logs. Does not block.
  ///
  /// @param channelPrefix the common prefix of the PChannel names, which separates the deployments
  ///   that share a remote service
  WalIdentity identity(String channelPrefix);

  /// Fails with OPERATION_UNSUPPORTED if a remote service is configured to expire the records of
  /// the deployment with `channelPrefix`, or with IO_FAILED if it does not respond.
  default CompletableFuture<Void> checkRetention(String channelPrefix) {
    return CompletableFuture.completedFuture(null);
  }

  /// Checks that the service that stores the logs is reachable. In-process backends succeed
  /// immediately.
  ///
  /// @param timeout the maximum time to wait for a response
  /// @return a future that fails with a retriable IO_FAILED if the service does not respond
  default CompletableFuture<Void> checkReachable(Duration timeout) {
    return CompletableFuture.completedFuture(null);
  }

  /// Blocks until accepted appends have completed, then closes all logs. Idempotent.
  @Override
  void close();
}
