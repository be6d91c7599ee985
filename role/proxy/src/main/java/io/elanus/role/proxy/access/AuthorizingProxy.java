package io.elanus.role.proxy.access;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.text.token.Token;
import io.elanus.role.proxy.api.AnalyzerRequest;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.HybridSearchRequest;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.QueryReply;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.SearchReply;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.UserUpdate;
import io.elanus.role.proxy.api.WriteReply;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.wire.access.Operation;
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
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/// The only [ProxyApi] that the gRPC and REST edges reach when authorization is enabled. Each
/// method authorizes its objects for the caller's [Operation] before it delegates, or filters the
/// result. A denied request consumes no quota.
///
/// Thread-safe: stateless.
final class AuthorizingProxy implements ProxyApi {
  private final ProxyApi proxy;
  private final Authorizer authorizer;
  private final DdlAuthorizer ddl;

  AuthorizingProxy(ProxyApi proxy, Authorizer authorizer) {
    this.proxy = proxy;
    this.authorizer = authorizer;
    this.ddl = new DdlAuthorizer(authorizer, proxy);
  }

  @Override
  public Authenticator access() {
    return proxy.access();
  }

  @Override
  public CompletableFuture<?> precheck(CallContext context, String database) {
    return authorizer.require(context, database, rights -> rights.mayStart(operation(context)));
  }

  @Override
  public CompletableFuture<CatalogService.DdlReply> createUser(
      CallContext context, Credentials user, String description) {
    return authorizer
        .cluster(context)
        .thenCompose(_ -> proxy.createUser(context, user, description));
  }

  @Override
  public CompletableFuture<CatalogService.DdlReply> updateUser(
      CallContext context, UserUpdate update) {
    return authorizer
        .user(context, update.present().user().strip())
        .thenCompose(_ -> proxy.updateUser(context, update));
  }

  @Override
  public CompletableFuture<CatalogService.DdlReply> ddl(CallContext context, DdlRequest request) {
    return ddl.run(context, request);
  }

  @Override
  public CompletableFuture<CatalogService.CollectionView> collection(
      CallContext context, CatalogService.FindCollection request) {
    CollectionId id = request.id();
    if (id == null) {
      return authorizer
          .collection(context, request.database(), Objects.requireNonNullElse(request.name(), ""))
          .thenCompose(_ -> proxy.collection(context, request));
    }
    return authorizer
        .allows(context, id)
        .thenCompose(allowed -> {
          if (!allowed) {
            throw DbException.withFields(ErrorCode.COLLECTION_NOT_FOUND, "collection", id)
                .asInput();
          }
          return proxy.collection(context, request);
        });
  }

  @Override
  public CompletableFuture<CatalogService.CollectionList> collections(
      CallContext context, String database) {
    return authorizer
        .lookUp(context, () -> proxy.collections(context, database))
        .thenApply(lookup ->
            new CatalogService.CollectionList(
                lookup.found().collections().stream()
                    .filter(view -> Authorizer.discloses(context, lookup.rights(), view.meta()))
                    .toList()));
  }

  @Override
  public CompletableFuture<CatalogService.DatabaseList> databases(CallContext context) {
    return authorizer
        .lookUp(context, () -> proxy.databases(context))
        .thenApply(lookup ->
            new CatalogService.DatabaseList(
                lookup.found().databases().stream()
                    .filter(database -> allowsDatabase(context, lookup.rights(), database.name()))
                    .toList()));
  }

  @Override
  public CompletableFuture<DatabaseMeta> database(CallContext context, String name) {
    return authorizer
        .require(context, name, rights -> allowsDatabase(context, rights, name))
        .thenCompose(_ -> authorizer.lookUp(context, () -> proxy.database(context, name)))
        .thenApply(lookup -> {
          if (!lookup.rights().seesDatabase(name)) {
            throw DbException.of(
                ErrorCode.PRIVILEGE_NOT_PERMITTED,
                "not allowed to access database, db name: " + name);
          }
          return lookup.found();
        });
  }

  @Override
  public CompletableFuture<HybridTs> connect(CallContext context, String database) {
    return precheck(context, database).thenCompose(_ -> proxy.connect(context, database));
  }

  @Override
  public CompletableFuture<CatalogService.AliasView> alias(
      CallContext context, String database, String alias) {
    return authorizer
        .aliasTarget(context, database, alias)
        .thenCompose(_ -> proxy.alias(context, database, alias))
        .thenCompose(view ->
            authorizer.collectionById(context, view.alias().collectionId()).thenApply(_ -> view));
  }

  @Override
  public CompletableFuture<CatalogService.AliasList> aliases(
      CallContext context, CatalogService.ListAliases request) {
    String database = request.database();
    String collection = Objects.requireNonNullElse(request.collection(), "");
    Operation operation = operation(context);
    return ifNamed(context, database, collection)
        .thenCompose(_ -> authorizer.lookUp(context, () -> proxy.aliases(context, request)))
        .thenApply(lookup -> {
          EffectivePrivileges rights = lookup.rights();
          return new CatalogService.AliasList(
              lookup.found().aliases().stream()
                  .filter(view ->
                      collection.isEmpty()
                          ? rights.discloses(operation, database, view.collectionName())
                          : rights.allows(operation, database, view.collectionName()))
                  .toList());
        });
  }

  @Override
  public CompletableFuture<AccessMeta> users(CallContext context) {
    return authorizer.cluster(context).thenCompose(_ -> proxy.users(context));
  }

  @Override
  public CompletableFuture<Optional<UserMeta>> user(CallContext context, String name) {
    return authorizer.user(context, name).thenCompose(_ -> proxy.user(context, name));
  }

  @Override
  public CompletableFuture<Optional<RoleMeta>> role(CallContext context, String name) {
    return authorizer.role(context, name).thenCompose(_ -> proxy.role(context, name));
  }

  @Override
  public CompletableFuture<Collection<GrantMeta>> grants(
      CallContext context, String role, GrantMeta.Scope on) {
    return authorizer.role(context, role).thenCompose(_ -> proxy.grants(context, role, on));
  }

  @Override
  public CompletableFuture<ReplicateConfig> replication(CallContext context) {
    return authorizer.cluster(context).thenCompose(_ -> proxy.replication(context));
  }

  @Override
  public CompletableFuture<CatalogService.ResourceGroupList> resourceGroups(
      CallContext context, String name) {
    return authorizer.cluster(context).thenCompose(_ -> proxy.resourceGroups(context, name));
  }

  @Override
  public CompletableFuture<CatalogService.FileResourceList> fileResources(CallContext context) {
    return authorizer.cluster(context).thenCompose(_ -> proxy.fileResources(context));
  }

  @Override
  public CompletableFuture<CatalogService.ImportList> imports(
      CallContext context, String database, String collection) {
    return ifNamed(context, database, collection)
        .thenCompose(_ -> proxy.imports(context, database, collection))
        .thenCompose(list ->
            authorizer.filter(
                context, list.imports(), _ -> database, job -> job.target().collectionId()))
        .thenApply(CatalogService.ImportList::new);
  }

  @Override
  public CompletableFuture<ImportStatus> importStatus(CallContext context, long jobId) {
    return proxy
        .importStatus(context, jobId)
        .thenCompose(job ->
            authorizer.collectionById(context, job.target().collectionId()).thenApply(_ -> job));
  }

  @Override
  public CompletableFuture<CatalogService.SnapshotList> snapshots(
      CallContext context, String database, String collection, String name) {
    return authorizer
        .collection(context, database, collection)
        .thenCompose(_ -> proxy.snapshots(context, database, collection, name));
  }

  @Override
  public CompletableFuture<CatalogService.SnapshotExported> exportSnapshot(
      CallContext context, CollectionTarget target, String name, String directory) {
    return authorizer
        .collection(context, target.database(), target.collection())
        .thenCompose(_ -> proxy.exportSnapshot(context, target, name, directory));
  }

  @Override
  public CompletableFuture<CatalogService.RestoreList> restores(
      CallContext context, String database, String collection) {
    return ifNamed(context, database, collection)
        .thenCompose(_ -> proxy.restores(context, database, collection))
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
    return proxy
        .restoreStatus(context, jobId)
        .thenCompose(restore ->
            authorizer
                .collectionById(context, restore.job().target().collectionId())
                .thenApply(_ -> restore));
  }

  @Override
  public CompletableFuture<DataCoordService.IndexList> indexes(
      CallContext context, String database, String collection, String indexName) {
    return authorizer
        .collection(context, database, collection)
        .thenCompose(_ -> proxy.indexes(context, database, collection, indexName));
  }

  @Override
  public CompletableFuture<QueryCoordService.LoadStatus> loadStatus(
      CallContext context, CollectionTarget target) {
    return authorizer
        .collection(context, target.database(), target.collection())
        .thenCompose(_ -> proxy.loadStatus(context, target));
  }

  @Override
  public CompletableFuture<DataCoordService.RowCount> countRows(
      CallContext context, CollectionTarget target) {
    return authorizer
        .collection(context, target.database(), target.collection())
        .thenCompose(_ -> proxy.countRows(context, target));
  }

  @Override
  public CompletableFuture<DataCoordService.FlushReply> flush(
      CallContext context, String database, String collection) {
    return authorizer
        .collection(context, database, collection)
        .thenCompose(_ -> proxy.flush(context, database, collection));
  }

  @Override
  public CompletableFuture<Void> store(CallContext context, String database, String collection) {
    return authorizer
        .collection(context, database, collection)
        .thenCompose(_ -> proxy.store(context, database, collection));
  }

  @Override
  public CompletableFuture<DataCoordService.FlushState> flushState(
      CallContext context, DataCoordService.FindFlushState request) {
    String database = context.caller().database();
    // Old clients name segments only, and learn no more than whether they are flushed.
    CompletableFuture<Void> authorized =
        request.collectionId().value() == 0
            ? authorizer.require(
                context,
                database,
                rights -> rights.allows(operation(context), database, GrantMeta.ANY))
            : authorizer.collectionById(context, request.collectionId());
    return authorized.thenCompose(_ -> proxy.flushState(context, request));
  }

  @Override
  public CompletableFuture<DataCoordService.SegmentList> segments(
      CallContext context, String database, String collection) {
    return authorizer
        .collection(context, database, collection)
        .thenCompose(_ -> proxy.segments(context, database, collection));
  }

  @Override
  public CompletableFuture<QueryCoordService.LoadedSegmentList> loadedSegments(
      CallContext context, String database, String collection) {
    return authorizer
        .collection(context, database, collection)
        .thenCompose(_ -> proxy.loadedSegments(context, database, collection));
  }

  @Override
  public CompletableFuture<QueryCoordService.ShardList> shards(
      CallContext context, String database, String collection) {
    return authorizer
        .collection(context, database, collection)
        .thenCompose(_ -> proxy.shards(context, database, collection));
  }

  @Override
  public CompletableFuture<DataCoordService.CompactionStarted> compact(
      CallContext context, String database, String collection, boolean major) {
    return authorizer
        .collection(context, database, collection)
        .thenCompose(_ -> proxy.compact(context, database, collection, major));
  }

  @Override
  public CompletableFuture<DataCoordService.CompactionStatus> compactionStatus(
      CallContext context, long compactionId) {
    return proxy
        .compactionStatus(context, compactionId)
        .thenCompose(status -> {
          CollectionId id = status.collectionId();
          return id == null
              ? CompletableFuture.completedFuture(status)
              : authorizer.collectionById(context, id).thenApply(_ -> status);
        });
  }

  @Override
  public CompletableFuture<DataCoordService.StoredSizes> storedSizes(CallContext context) {
    return proxy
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
        .thenCompose(_ -> proxy.allocTimestamp(context));
  }

  @Override
  public CompletableFuture<WriteReply> insert(CallContext context, WriteRequest.Insert request) {
    return authorizer
        .collection(context, request.database(), request.collection())
        .thenCompose(_ -> proxy.insert(context, request));
  }

  @Override
  public CompletableFuture<WriteReply> upsert(CallContext context, WriteRequest.Upsert request) {
    return authorizer
        .collection(context, request.database(), request.collection())
        .thenCompose(_ -> proxy.upsert(context, request));
  }

  @Override
  public CompletableFuture<WriteReply> delete(CallContext context, WriteRequest.Delete request) {
    return authorizer
        .collection(context, request.database(), request.collection())
        .thenCompose(_ -> proxy.delete(context, request));
  }

  @Override
  public CompletableFuture<SearchReply> search(CallContext context, SearchRequest request) {
    return authorizer
        .collection(context, request.target().database(), request.target().collection())
        .thenCompose(_ -> proxy.search(context, request));
  }

  @Override
  public CompletableFuture<SearchReply> hybridSearch(
      CallContext context, HybridSearchRequest request) {
    return authorizer
        .collection(context, request.target().database(), request.target().collection())
        .thenCompose(_ -> proxy.hybridSearch(context, request));
  }

  @Override
  public CompletableFuture<QueryReply> query(CallContext context, QueryRequest request) {
    return authorizer
        .collection(context, request.target().database(), request.target().collection())
        .thenCompose(_ -> proxy.query(context, request));
  }

  @Override
  public CompletableFuture<List<List<Token>>> runAnalyzer(
      CallContext context, AnalyzerRequest request) {
    return ifNamed(context, request.database(), request.collection())
        .thenCompose(_ -> proxy.runAnalyzer(context, request));
  }

  private static Operation operation(CallContext context) {
    return context.caller().operation();
  }

  /// Authorizes an optional collection.
  private CompletableFuture<?> ifNamed(CallContext context, String database, String collection) {
    return collection.isEmpty()
        ? precheck(context, database)
        : authorizer.collection(context, database, collection);
  }

  /// Any grant in a database suffices: SDKs describe a database to switch to it.
  private static boolean allowsDatabase(
      CallContext context, EffectivePrivileges rights, String database) {
    return rights.seesDatabase(database)
        || rights.discloses(operation(context), database, GrantMeta.ANY);
  }
}
