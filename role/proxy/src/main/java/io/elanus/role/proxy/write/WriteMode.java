package io.elanus.role.proxy.write;

import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.MigrationLock;

/// Tells which rules apply to the rows of a write.
enum WriteMode {
  /// A write of an application, to which all rules apply.
  NORMAL,

  /// A write of the migration that holds the collection's [MigrationLock]. Its rows are stored as
  /// their source has stored them.
  COPY;

  /// Returns the mode of a request, or throws QUOTA_EXCEEDED if a migration excludes it.
  static WriteMode of(CollectionMeta collection, String requestId) {
    MigrationLock.checkWrite(collection, requestId);
    return MigrationLock.isHolder(collection, requestId) ? COPY : NORMAL;
  }
}
