package io.elanus.role.proxy.api;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.text.token.Token;
import io.elanus.wire.meta.AccessMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.status.WireStatus;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/// Every client operation, checked and carried out. Each future fails with a [DbException] only,
/// whose code and message are what the client sees.
///
/// Thread-safe. No method blocks the calling thread, which may be an event loop.
public interface ProxyApi {
  /// Authentication of clients.
  AccessApi access();

  /// Fails with [PermissionDenied] if the caller may run its operation on no object at all, so that
  /// an edge need not convert the request. Success authorizes nothing.
  ///
  /// @param database the database of the request, for the message
  default CompletableFuture<?> precheck(CallContext context, String database) {
    return CompletableFuture.completedFuture(true);
  }

  /// Creates a user. Error 1100 if it exists, or for an invalid name, password or description.
  CompletableFuture<CatalogService.DdlReply> createUser(
      CallContext context, Credentials user, String description);

  /// Changes a password or description. Error 1400 if the old password is wrong, unless the caller
  /// is a superuser.
  CompletableFuture<CatalogService.DdlReply> updateUser(
      CallContext context, AccessApi.UserUpdate update);

  /// Checks the form of a DDL and runs it. CreateIndex may come with empty `buildParams`: they are
  /// resolved here (AUTOINDEX, defaults, checks of indexes.md section 1).
  CompletableFuture<CatalogService.DdlReply> ddl(CallContext context, DdlRequest request);

  CompletableFuture<CatalogService.CollectionView> collection(
      CallContext context, CatalogService.FindCollection request);

  CompletableFuture<CatalogService.CollectionList> collections(
      CallContext context, String database);

  CompletableFuture<CatalogService.DatabaseList> databases(CallContext context);

  /// Returns one database; error 800 if it does not exist.
  default CompletableFuture<DatabaseMeta> database(CallContext context, String name) {
    return databases(context)
        .thenApply(list ->
            list.databases().stream()
                .filter(database -> database.name().equals(name))
                .findFirst()
                .orElseThrow(
                    () -> DbException.withFields(ErrorCode.DATABASE_NOT_FOUND, "database", name)));
  }

  /// Returns an identifier for a new connection; error 800 if the database does not exist.
  default CompletableFuture<HybridTs> connect(CallContext context, String database) {
    return database(context, database).thenCompose(_ -> allocTimestamp(context));
  }

  /// Returns whether a collection or alias exists; error 800 if the database does not.
  default CompletableFuture<Boolean> hasCollection(
      CallContext context, String database, String name) {
    return collection(context, CatalogService.FindCollection.byName(database, name))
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

  CompletableFuture<CatalogService.AliasView> alias(
      CallContext context, String database, String alias);

  CompletableFuture<CatalogService.AliasList> aliases(
      CallContext context, CatalogService.ListAliases request);

  /// Who may log in, and what each may do.
  CompletableFuture<AccessMeta> users(CallContext context);

  /// Returns one user, if it exists.
  default CompletableFuture<Optional<UserMeta>> user(CallContext context, String name) {
    return users(context).thenApply(access -> Optional.ofNullable(access.users().get(name)));
  }

  /// Returns one role, if it exists.
  default CompletableFuture<Optional<RoleMeta>> role(CallContext context, String name) {
    return users(context).thenApply(access -> Optional.ofNullable(access.roles().get(name)));
  }

  /// What a role may do, in a database (`*`: in all) and perhaps on one object: an empty type of
  /// `on` means all. Error 1100 when there is no such role.
  CompletableFuture<Collection<GrantMeta>> grants(
      CallContext context, String role, GrantMeta.Scope on);

  /// Which clusters copy whose log.
  CompletableFuture<ReplicateConfig> replication(CallContext context);

  /// One resource group, error 300 when it is missing, or all with an empty name.
  CompletableFuture<CatalogService.ResourceGroupList> resourceGroups(
      CallContext context, String name);

  /// Files that analyzers use, ordered by name.
  CompletableFuture<CatalogService.FileResourceList> fileResources(CallContext context);

  /// Import jobs of a collection, or of the whole database when its name is empty.
  CompletableFuture<CatalogService.ImportList> imports(
      CallContext context, String database, String collection);

  /// One import job; error 2101 when it is not known (any more).
  CompletableFuture<ImportStatus> importStatus(CallContext context, long jobId);

  /// The snapshots of a collection, or the one of a name: error 2600 without it.
  CompletableFuture<CatalogService.SnapshotList> snapshots(
      CallContext context, String database, String collection, String name);

  /// Copies a snapshot of `target` to a folder of the object store.
  CompletableFuture<CatalogService.SnapshotExported> exportSnapshot(
      CallContext context, CollectionTarget target, String name, String directory);

  /// Jobs that restored snapshots into a collection, or all when its name is empty.
  CompletableFuture<CatalogService.RestoreList> restores(
      CallContext context, String database, String collection);

  /// One such job; error 2101 when it is not known (any more).
  CompletableFuture<CatalogService.RestoreStatus> restoreStatus(CallContext context, long jobId);

  /// Error 700 when there is none (of that name, if one is given; pass an empty name for all).
  CompletableFuture<DataCoordService.IndexList> indexes(
      CallContext context, String database, String collection, String indexName);

  CompletableFuture<QueryCoordService.LoadStatus> loadStatus(
      CallContext context, CollectionTarget target);

  CompletableFuture<DataCoordService.RowCount> countRows(
      CallContext context, CollectionTarget target);

  CompletableFuture<DataCoordService.FlushReply> flush(
      CallContext context, String database, String collection);

  /// Flushes and answers when the rows are stored; error 10001 when the deadline comes before.
  CompletableFuture<Void> store(CallContext context, String database, String collection);

  CompletableFuture<DataCoordService.FlushState> flushState(
      CallContext context, DataCoordService.FindFlushState request);

  CompletableFuture<DataCoordService.SegmentList> segments(
      CallContext context, String database, String collection);

  CompletableFuture<QueryCoordService.LoadedSegmentList> loadedSegments(
      CallContext context, String database, String collection);

  CompletableFuture<QueryCoordService.ShardList> shards(
      CallContext context, String database, String collection);

  CompletableFuture<DataCoordService.CompactionStarted> compact(
      CallContext context, String database, String collection, boolean major);

  CompletableFuture<DataCoordService.CompactionStatus> compactionStatus(
      CallContext context, long compactionId);

  /// Bytes of stored segments by partition, of all collections.
  CompletableFuture<DataCoordService.StoredSizes> storedSizes(CallContext context);

  CompletableFuture<HybridTs> allocTimestamp(CallContext context);

  CompletableFuture<WriteReply> insert(CallContext context, WriteRequest.Insert request);

  CompletableFuture<WriteReply> upsert(CallContext context, WriteRequest.Upsert request);

  CompletableFuture<WriteReply> delete(CallContext context, WriteRequest.Delete request);

  CompletableFuture<SearchReply> search(CallContext context, SearchRequest request);

  CompletableFuture<SearchReply> hybridSearch(CallContext context, HybridSearchRequest request);

  CompletableFuture<QueryReply> query(CallContext context, QueryRequest request);

  /// The tokens of each text, with offsets in UTF-8 bytes.
  CompletableFuture<List<List<Token>>> runAnalyzer(CallContext context, AnalyzerRequest request);

  /// A collection by name, and partitions of it by name (empty = all).
  record CollectionTarget(String database, String collection, List<String> partitions) {}
}
