package io.elanus.role.proxy.access;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.text.token.Token;
import io.elanus.role.proxy.api.AnalyzerRequest;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.HybridSearchRequest;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.QueryResponse;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.SearchResponse;
import io.elanus.role.proxy.api.UserUpdate;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.ClusterState;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/// The [ProxyApi] decorator through which the gRPC and REST frontends call when authorization is
/// enabled. Each method either authorizes its objects for the caller's [Operation] before
/// delegating, or filters the result. A denied request consumes no quota.
final class AuthorizingProxy implements ProxyApi {
  private final ProxyApi delegate;
  private final Authorizer authorizer;
  private final DdlAuthorizer ddl;

  AuthorizingProxy(ProxyApi delegate, Authorizer authorizer) {
    this.delegate = delegate;
    this.authorizer = authorizer;
    this.ddl = new DdlAuthorizer(authorizer, delegate);
  }

  @Override
  public Authenticator authenticator() {
    return delegate.authenticator();
  }

  @Override
  public CompletableFuture<?> precheck(CallContext context, String database) {
    return authorizer.require(
        context, database, privileges -> privileges.mayStart(operation(context)));
  }

  @Override
  public CompletableFuture<CatalogService.DdlResponse> createUser(
      CallContext context, Credentials user, String description) {
    return authorizer
        .requireCluster(context)
        .thenCompose(_ -> delegate.createUser(context, user, description));
  }

  @Override
  public CompletableFuture<CatalogService.DdlResponse> updateUser(
      CallContext context, UserUpdate update) {
    return authorizer
        .requireUser(context, update.current().user().strip())
        .thenCompose(_ -> delegate.updateUser(context, update));
  }

  @Override
  public CompletableFuture<CatalogService.DdlResponse> ddl(
      CallContext context, DdlRequest request) {
    return ddl.run(context, request);
  }

  @Override
  public CompletableFuture<CatalogService.CollectionView> describeCollection(
      CallContext context, CatalogService.FindCollection request) {
    CollectionId id = request.id();
    if (id == null) {
      return authorizer
          .requireCollection(
              context, request.database(), Objects.requireNonNullElse(request.name(), ""))
          .thenCompose(_ -> delegate.describeCollection(context, request));
    }
    return authorizer
        .allows(context, id)
        .thenCompose(allowed -> {
          // Ids are guessable, so a denial must not reveal that the collection exists.
          if (!allowed) {
            throw DbException.withFields(ErrorCode.COLLECTION_NOT_FOUND, "collection", id)
                .asInput();
          }
          return delegate.describeCollection(context, request);
        });
  }

  @Override
  public CompletableFuture<CatalogService.CollectionList> listCollections(
      CallContext context, String database) {
    return authorizer
        .lookUp(context, () -> delegate.listCollections(context, database))
        .thenApply(lookup ->
            new CatalogService.CollectionList(
                lookup.found().collections().stream()
                    .filter(view -> Authorizer.discloses(context, lookup.privileges(), view.meta()))
                    .toList()));
  }

  @Override
  public CompletableFuture<CatalogService.DatabaseList> listDatabases(CallContext context) {
    return authorizer
        .lookUp(context, () -> delegate.listDatabases(context))
        .thenApply(lookup ->
            new CatalogService.DatabaseList(
                lookup.found().databases().stream()
                    .filter(
                        database -> allowsDatabase(context, lookup.privileges(), database.name()))
                    .toList()));
  }

  @Override
  public CompletableFuture<DatabaseMeta> describeDatabase(CallContext context, String name) {
    return authorizer
        .require(context, name, privileges -> allowsDatabase(context, privileges, name))
        .thenCompose(
            _ -> authorizer.lookUp(context, () -> delegate.describeDatabase(context, name)))
        .thenApply(lookup -> {
          if (!lookup.privileges().canSeeDatabase(name)) {
            throw DbException.withMessagePrefix(
                ErrorCode.PRIVILEGE_NOT_PERMITTED,
                "not allowed to access database, db name: " + name);
          }
          return lookup.found();
        });
  }

  @Override
  public CompletableFuture<HybridTs> connect(CallContext context, String database) {
    return precheck(context, database).thenCompose(_ -> delegate.connect(context, database));
  }

  @Override
  public CompletableFuture<CatalogService.AliasView> describeAlias(
      CallContext context, String database, String alias) {
    return authorizer
        .requireAliasTarget(context, database, alias)
        .thenCompose(_ -> delegate.describeAlias(context, database, alias))
        .thenCompose(view ->
            authorizer
                .requireCollectionById(context, view.alias().collectionId())
                .thenApply(_ -> view));
  }

  @Override
  public CompletableFuture<CatalogService.AliasList> listAliases(
      CallContext context, CatalogService.ListAliases request) {
    String database = request.database();
    String collection = Objects.requireNonNullElse(request.collection(), "");
    Operation operation = operation(context);
    return authorizeIfNamed(context, database, collection)
        .thenCompose(_ -> authorizer.lookUp(context, () -> delegate.listAliases(context, request)))
        .thenApply(lookup -> {
          EffectivePrivileges privileges = lookup.privileges();
          return new CatalogService.AliasList(
              lookup.found().aliases().stream()
                  .filter(view ->
                      collection.isEmpty()
                          ? privileges.discloses(operation, database, view.collectionName())
                          : privileges.allows(operation, database, view.collectionName()))
                  .toList());
        });
  }

  @Override
  public CompletableFuture<RbacMeta> describeRbac(CallContext context) {
    return authorizer.requireCluster(context).thenCompose(_ -> delegate.describeRbac(context));
  }

  @Override
  public CompletableFuture<Optional<UserMeta>> findUser(CallContext context, String name) {
    return authorizer.requireUser(context, name).thenCompose(_ -> delegate.findUser(context, name));
  }

  @Override
  public CompletableFuture<Optional<RoleMeta>> findRole(CallContext context, String name) {
    return authorizer.requireRole(context, name).thenCompose(_ -> delegate.findRole(context, name));
  }

  @Override
  public CompletableFuture<Collection<GrantMeta>> listGrants(
      CallContext context, String role, GrantMeta.Scope scope) {
    return authorizer
        .requireRole(context, role)
        .thenCompose(_ -> delegate.listGrants(context, role, scope));
  }

  @Override
  public CompletableFuture<ReplicateConfig> describeReplication(CallContext context) {
    return authorizer
        .requireCluster(context)
        .thenCompose(_ -> delegate.describeReplication(context));
  }

  @Override
  public CompletableFuture<ReplicationResponse> replicate(
      CallContext context, ReplicationRequest request) {
    return authorizer
        .requireAdmin(context)
        .thenCompose(_ -> delegate.replicate(context, request))
        .thenApply(
            response -> response instanceof ClusterState state ? state.withLogin() : response);
  }

  @Override
  public CompletableFuture<CatalogService.ResourceGroupList> listResourceGroups(
      CallContext context, String name) {
    return authorizer
        .requireCluster(context)
        .thenCompose(_ -> delegate.listResourceGroups(context, name));
  }

  @Override
  public CompletableFuture<Void> authorizeMonitoring(CallContext context) {
    return authorizer.requireCluster(context);
  }

  @Override
  public CompletableFuture<LocalModel> describeModel(CallContext context, String name) {
    return delegate.describeModel(context, name);
  }

  @Override
  public CompletableFuture<LocalModel> installModel(CallContext context, String name) {
    return authorizer.requireAdmin(context).thenCompose(_ -> delegate.installModel(context, name));
  }

  @Override
  public CompletableFuture<CatalogService.FileResourceList> listFileResources(CallContext context) {
    return authorizer.requireCluster(context).thenCompose(_ -> delegate.listFileResources(context));
  }

  @Override
  public CompletableFuture<CatalogService.ImportList> listImports(
      CallContext context, String database, String collection) {
    return authorizeIfNamed(context, database, collection)
        .thenCompose(_ -> delegate.listImports(context, database, collection))
        .thenCompose(list ->
            authorizer.filter(
                context, list.imports(), _ -> database, job -> job.target().collectionId()))
        .thenApply(CatalogService.ImportList::new);
  }

  @Override
  public CompletableFuture<ImportStatus> importStatus(CallContext context, long jobId) {
    return delegate
        .importStatus(context, jobId)
        .thenCompose(job ->
            authorizer
                .requireCollectionById(context, job.target().collectionId())
                .thenApply(_ -> job));
  }

  @Override
  public CompletableFuture<CatalogService.SnapshotList> listSnapshots(
      CallContext context, String database, String collection, String name) {
    return authorizer
        .requireCollection(context, database, collection)
        .thenCompose(_ -> delegate.listSnapshots(context, database, collection, name));
  }

  @Override
  public CompletableFuture<CatalogService.SnapshotExported> exportSnapshot(
      CallContext context, CollectionTarget target, String name, String directory) {
    return authorizer
        .requireCollection(context, target.database(), target.collection())
        .thenCompose(_ -> delegate.exportSnapshot(context, target, name, directory));
  }

  @Override
  public CompletableFuture<CatalogService.RestoreList> listRestores(
      CallContext context, String database, String collection) {
    return authorizeIfNamed(context, database, collection)
        .thenCompose(_ -> delegate.listRestores(context, database, collection))
        .thenCompose(list ->
            authorizer.filter(
                context,
                list.restores(),
                CatalogService.RestoreStatus::database,
                restore -> restore.job().target().collectionId()))
        .thenApply(CatalogService.RestoreList::new);
  }

  @Override
  public CompletableFuture<CatalogService.RestoreStatus> restoreStatus(
      CallContext context, long jobId) {
    return delegate
        .restoreStatus(context, jobId)
        .thenCompose(restore ->
            authorizer
                .requireCollectionById(context, restore.job().target().collectionId())
                .thenApply(_ -> restore));
  }

  @Override
  public CompletableFuture<DataCoordService.IndexList> describeIndexes(
      CallContext context, String database, String collection, String indexName) {
    return authorizer
        .requireCollection(context, database, collection)
        .thenCompose(_ -> delegate.describeIndexes(context, database, collection, indexName));
  }

  @Override
  public CompletableFuture<QueryCoordService.LoadStatus> loadStatus(
      CallContext context, CollectionTarget target) {
    return authorizer
        .requireCollection(context, target.database(), target.collection())
        .thenCompose(_ -> delegate.loadStatus(context, target));
  }

  @Override
  public CompletableFuture<DataCoordService.RowCount> countRows(
      CallContext context, CollectionTarget target) {
    return authorizer
        .requireCollection(context, target.database(), target.collection())
        .thenCompose(_ -> delegate.countRows(context, target));
  }

  @Override
  public CompletableFuture<DataCoordService.FlushResponse> flush(
      CallContext context, String database, String collection) {
    return authorizer
        .requireCollection(context, database, collection)
        .thenCompose(_ -> delegate.flush(context, database, collection));
  }

  @Override
  public CompletableFuture<Void> flushAndWait(
      CallContext context, String database, String collection) {
    return authorizer
        .requireCollection(context, database, collection)
        .thenCompose(_ -> delegate.flushAndWait(context, database, collection));
  }

  @Override
  public CompletableFuture<DataCoordService.FlushState> flushState(
      CallContext context, DataCoordService.FindFlushState request) {
    String database = context.caller().database();
    // Legacy clients send only segment ids, which leaves the collection id 0. The response reveals
    // no more than whether those segments are flushed.
    CompletableFuture<Void> authorized =
        request.collectionId().value() == 0
            ? authorizer.require(
                context,
                database,
                privileges -> privileges.allows(operation(context), database, GrantMeta.ANY))
            : authorizer.requireCollectionById(context, request.collectionId());
    return authorized.thenCompose(_ -> delegate.flushState(context, request));
  }

  @Override
  public CompletableFuture<DataCoordService.SegmentList> listSegments(
      CallContext context, String database, String collection) {
    return authorizer
        .requireCollection(context, database, collection)
        .thenCompose(_ -> delegate.listSegments(context, database, collection));
  }

  @Override
  public CompletableFuture<QueryCoordService.LoadedSegmentList> listLoadedSegments(
      CallContext context, String database, String collection) {
    return authorizer
        .requireCollection(context, database, collection)
        .thenCompose(_ -> delegate.listLoadedSegments(context, database, collection));
  }

  @Override
  public CompletableFuture<QueryCoordService.ShardList> listShards(
      CallContext context, String database, String collection) {
    return authorizer
        .requireCollection(context, database, collection)
        .thenCompose(_ -> delegate.listShards(context, database, collection));
  }

  @Override
  public CompletableFuture<Done> balanceSegments(
      CallContext context,
      String database,
      String collection,
      NodeId source,
      List<NodeId> targets,
      List<SegmentId> segments) {
    return authorizer
        .requireCollection(context, database, collection)
        .thenCompose(_ ->
            delegate.balanceSegments(context, database, collection, source, targets, segments));
  }

  @Override
  public CompletableFuture<DataCoordService.CompactionStarted> compact(
      CallContext context,
      String database,
      String collection,
      DataCoordService.CompactionOptions options) {
    return authorizer
        .requireCollection(context, database, collection)
        .thenCompose(_ -> delegate.compact(context, database, collection, options));
  }

  @Override
  public CompletableFuture<DataCoordService.CompactionStatus> compactionStatus(
      CallContext context, long compactionId) {
    return delegate
        .compactionStatus(context, compactionId)
        .thenCompose(status -> {
          // Null for an unknown compaction, whose status reveals nothing.
          CollectionId id = status.collectionId();
          return id == null
              ? CompletableFuture.completedFuture(status)
              : authorizer.requireCollectionById(context, id).thenApply(_ -> status);
        });
  }

  @Override
  public CompletableFuture<DataCoordService.StoredSizes> storedSizes(CallContext context) {
    return delegate
        .storedSizes(context)
        .thenCompose(all ->
            authorizer.filter(
                context,
                all.sizes(),
                DataCoordService.StoredSize::database,
                DataCoordService.StoredSize::collectionId))
        .thenApply(DataCoordService.StoredSizes::new);
  }

  @Override
  public CompletableFuture<HybridTs> allocTimestamp(CallContext context) {
    return precheck(context, context.caller().database())
        .thenCompose(_ -> delegate.allocTimestamp(context));
  }

  @Override
  public CompletableFuture<WriteResponse> insert(CallContext context, WriteRequest.Insert request) {
    return authorizer
        .requireCollection(context, request.database(), request.collection())
        .thenCompose(_ -> delegate.insert(context, request));
  }

  @Override
  public CompletableFuture<WriteResponse> upsert(CallContext context, WriteRequest.Upsert request) {
    return authorizer
        .requireCollection(context, request.database(), request.collection())
        .thenCompose(_ -> delegate.upsert(context, request));
  }

  @Override
  public CompletableFuture<WriteResponse> delete(CallContext context, WriteRequest.Delete request) {
    return authorizer
        .requireCollection(context, request.database(), request.collection())
        .thenCompose(_ -> delegate.delete(context, request));
  }

  @Override
  public CompletableFuture<SearchResponse> search(CallContext context, SearchRequest request) {
    return authorizer
        .requireCollection(context, request.target().database(), request.target().collection())
        .thenCompose(_ -> delegate.search(context, request));
  }

  @Override
  public CompletableFuture<SearchResponse> hybridSearch(
      CallContext context, HybridSearchRequest request) {
    return authorizer
        .requireCollection(context, request.target().database(), request.target().collection())
        .thenCompose(_ -> delegate.hybridSearch(context, request));
  }

  @Override
  public CompletableFuture<QueryResponse> query(CallContext context, QueryRequest request) {
    return authorizer
        .requireCollection(context, request.target().database(), request.target().collection())
        .thenCompose(_ -> delegate.query(context, request));
  }

  @Override
  public CompletableFuture<List<List<Token>>> runAnalyzer(
      CallContext context, AnalyzerRequest request) {
    return authorizeIfNamed(context, request.database(), request.collection())
        .thenCompose(_ -> delegate.runAnalyzer(context, request));
  }

  private static Operation operation(CallContext context) {
    return context.caller().operation();
  }

  /// Authorizes `collection`. If it is empty, only requires the privilege on some object.
  private CompletableFuture<?> authorizeIfNamed(
      CallContext context, String database, String collection) {
    return collection.isEmpty()
        ? precheck(context, database)
        : authorizer.requireCollection(context, database, collection);
  }

  /// Any grant in a database suffices: SDKs describe a database to switch to it.
  private static boolean allowsDatabase(
      CallContext context, EffectivePrivileges privileges, String database) {
    return privileges.canSeeDatabase(database)
        || privileges.discloses(operation(context), database, GrantMeta.ANY);
  }
}
