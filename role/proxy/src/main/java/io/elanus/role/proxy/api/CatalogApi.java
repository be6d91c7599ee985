package io.elanus.role.proxy.api;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.MetadataRead;
import io.elanus.wire.status.WireStatus;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Changes and describes the catalog: databases, collections, aliases, indexes, snapshots and file
/// resources. See [ProxyApi] for the conventions and errors common to all methods.
///
/// Thread-safe. No method blocks the calling thread.
public interface CatalogApi {
  /// Validates a DDL request, fills in its defaults and runs it on the coordinator. If the context
  /// has an idempotency key of at most 256 characters, repeating the request returns the original
  /// response.
  ///
  /// @param request any DDL request. The `buildParams` of `CreateIndex` are derived here from its
  ///   `userParams`.
  /// @return the effective timestamp and, for imports and restores, the job id. Once the future
  ///   completes, no proxy uses the old metadata (rule R-11). Background work such as loading or
  ///   index building may still be running; see [JobApi].
  CompletableFuture<CatalogService.DdlResponse> ddl(CallContext context, DdlRequest request);

  /// Authorizes a read and forwards it to the coordinator. It fails like the service method that it
  /// calls.
  <R> CompletableFuture<R> read(CallContext context, MetadataRead<R> read);

  /// Returns all databases with their properties.
  CompletableFuture<CatalogService.DatabaseList> listDatabases(CallContext context);

  /// Returns one database. Fails with DATABASE_NOT_FOUND if it does not exist.
  CompletableFuture<DatabaseMeta> describeDatabase(CallContext context, String name);

  /// Returns the collections of a database, ordered by name.
  CompletableFuture<CatalogService.CollectionList> listCollections(
      CallContext context, String database);

  /// Returns the schema, partitions, properties and aliases of a collection from the proxy's cache.
  ///
  /// @param request a database and a name or alias, or a collection id
  CompletableFuture<CatalogService.CollectionView> describeCollection(
      CallContext context, CatalogService.FindCollection request);

  /// Returns whether a collection or alias exists. A collection that the caller may not see is
  /// reported as absent. Fails with DATABASE_NOT_FOUND if the database does not exist.
  default CompletableFuture<Boolean> hasCollection(
      CallContext context, String database, String name) {
    return describeCollection(context, CatalogService.FindCollection.byName(database, name))
        .thenApply(_ -> true)
        .exceptionally(failure -> {
          DbException error = WireStatus.classify(failure);
          if (error.code() != ErrorCode.COLLECTION_NOT_FOUND
              && !PermissionDenied.isCauseOf(error)) {
            throw error;
          }
          return false;
        });
  }

  /// Returns whether a collection has a partition. Fails if the collection does not exist or the
  /// partition name is invalid.
  default CompletableFuture<Boolean> hasPartition(
      CallContext context, String database, String collection, String partition) {
    try {
      NameValidator.checkPartition(partition, /* strict= */ true);
    } catch (DbException e) {
      return CompletableFuture.failedFuture(e);
    }
    return describeCollection(context, CatalogService.FindCollection.byName(database, collection))
        .thenApply(view -> view.meta().partition(partition) != null);
  }

  /// Returns the aliases of one collection, or of the whole database if the request names no
  /// collection.
  CompletableFuture<CatalogService.AliasList> listAliases(
      CallContext context, CatalogService.ListAliases request);

  /// Returns an alias and the name of its collection. Fails with ALIAS_NOT_FOUND if it does not
  /// exist.
  CompletableFuture<CatalogService.AliasView> describeAlias(
      CallContext context, String database, String alias);

  /// Returns index definitions with their build progress.
  ///
  /// @param indexName the index to describe; empty for all indexes of the collection
  /// @return at least one index. Fails with INDEX_NOT_FOUND if none matches.
  CompletableFuture<DataCoordService.IndexList> describeIndexes(
      CallContext context, String database, String collection, String indexName);

  /// Returns all indexes of a collection. Unlike [#describeIndexes], succeeds if there are none.
  default CompletableFuture<DataCoordService.IndexList> listIndexes(
      CallContext context, String database, String collection) {
    return describeIndexes(context, database, collection, "")
        .exceptionally(failure -> {
          DbException error = WireStatus.classify(failure);
          if (error.code() != ErrorCode.INDEX_NOT_FOUND) {
            throw error;
          }
          return new DataCoordService.IndexList(List.of());
        });
  }

  /// Returns the number of rows, flushed or not. Deleted rows count until they are compacted away;
  /// an exact count requires a `count(*)` query. Fails with PARTITION_NOT_FOUND for an unknown
  /// partition.
  CompletableFuture<DataCoordService.RowCount> countRows(
      CallContext context, CollectionTarget target);
}
