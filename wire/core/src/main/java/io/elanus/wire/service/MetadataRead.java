package io.elanus.wire.service;

import io.elanus.base.id.CollectionId;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;

/// A read that a proxy forwards to the coordinator for a client, and whose response of type `R` it
/// returns unfiltered. Each is declared by a static method next to the service method that it
/// calls, such as [DataCoordService#listSegments].
///
/// The variant names the object that the proxy authorizes. The privilege and the name in metrics
/// are those of the caller's [io.elanus.wire.access.Operation].
public sealed interface MetadataRead<R> {
  /// The services of the coordinator.
  record Services(CatalogService catalog, DataCoordService data, QueryCoordService query) {}

  /// A read that requires a cluster-wide privilege.
  record OfCluster<R>(BiFunction<Services, CallContext, CompletableFuture<R>> call)
      implements MetadataRead<R> {}

  /// A read that requires a privilege on one collection.
  ///
  /// @param collection a name or alias
  record OfCollection<R>(String database, String collection, CollectionCall<R> call)
      implements MetadataRead<R> {}

  /// Calls the coordinator with the id of the collection that was authorized.
  @FunctionalInterface
  interface CollectionCall<R> {
    CompletableFuture<R> apply(Services services, CallContext context, CollectionId id);
  }
}
