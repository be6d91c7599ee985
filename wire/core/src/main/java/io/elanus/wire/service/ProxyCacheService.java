package io.elanus.wire.service;

import io.elanus.base.id.CollectionId;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// The endpoint through which the coordinator invalidates a proxy's metadata cache.
///
/// Thread-safe.
public interface ProxyCacheService {
  /// Evicts cache entries. Idempotent.
  ///
  /// @return completes once no new request can observe the stale entries (rule R-11)
  CompletableFuture<Done> invalidate(CallContext context, InvalidateCache request);

  /// The cache entries to evict.
  ///
  /// @param database the database of `names`
  /// @param names collection names and aliases
  /// @param collectionId the collection to evict under any name
  record InvalidateCache(String database, List<String> names, CollectionId collectionId) {
    /// Evicts all entries of all databases. Real ids are positive, so 0 is free to mark this
    /// request.
    public static final InvalidateCache EVERYTHING =
        new InvalidateCache("", List.of(), new CollectionId(0));

    /// Evicts the credentials and RBAC metadata. The id -1 only marks this request.
    public static final InvalidateCache ACCESS =
        new InvalidateCache("", List.of(), new CollectionId(-1));
  }
}
