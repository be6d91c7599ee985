package io.elanus.engine.log;

import io.elanus.base.id.StoreIdentity;
import java.util.Optional;

/// The [StoreIdentity] that a [WalBackend] keeps next to the logs of one deployment.
///
/// Thread-safe. Calls block on I/O, and throw a [io.elanus.base.error.DbException] with IO_FAILED
/// if the disk or the remote service fails.
public interface WalIdentity {
  /// Returns the identity, if one has been written. Creates nothing.
  Optional<StoreIdentity> read();

  /// Durably replaces the identity with one of a higher generation. After a failure or a crash,
  /// either of the two is read. A write that arrives after one of a higher generation has no
  /// effect.
  void write(StoreIdentity identity);

  /// Returns whether the deployment's logs have been created.
  boolean hasLogs();
}
