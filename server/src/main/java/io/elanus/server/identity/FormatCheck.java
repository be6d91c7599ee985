package io.elanus.server.identity;

import io.elanus.engine.storage.meta.MetaStore;
import java.util.concurrent.CompletableFuture;

/// Rejects the metadata of a cluster, with OPERATION_UNSUPPORTED, if this process cannot read its
/// format. It writes nothing.
public final class FormatCheck {
  private FormatCheck() {}

  /// Fails if the cluster version is below the minimum or exceeds `maxVersion`.
  public static CompletableFuture<Void> verifyVersion(MetaStore meta, int maxVersion) {
    return meta.get(IdentityRecord.KEY)
        .thenAccept(entry -> IdentityRecord.of(entry).requireSupported(maxVersion));
  }
}
