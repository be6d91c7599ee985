package io.elanus.role.proxy.node;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.schema.ModelId;
import io.elanus.base.time.HybridTs;
import io.elanus.common.inference.ModelStatus;
import io.elanus.engine.text.token.Token;
import io.elanus.role.proxy.access.AccessManager;
import io.elanus.role.proxy.access.AccessRule;
import io.elanus.role.proxy.access.Authorizer;
import io.elanus.role.proxy.access.DdlAuthorizer;
import io.elanus.role.proxy.access.StoredError;
import io.elanus.role.proxy.api.AnalyzerRequest;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.FunctionScore;
import io.elanus.role.proxy.api.HybridSearchRequest;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.QueryResponse;
import io.elanus.role.proxy.api.RequestApi;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.SearchResponse;
import io.elanus.role.proxy.api.UserUpdate;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.context.ProxyServices;
import io.elanus.role.proxy.ddl.DdlTask;
import io.elanus.role.proxy.query.QueryTask;
import io.elanus.role.proxy.quota.QuotaRequest;
import io.elanus.role.proxy.read.AnalyzerTask;
import io.elanus.role.proxy.search.HybridSearchTask;
import io.elanus.role.proxy.search.SearchTask;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.role.proxy.validation.UnknownOptions;
import io.elanus.role.proxy.write.DeleteTask;
import io.elanus.role.proxy.write.InsertTask;
import io.elanus.role.proxy.write.UpdateTask;
import io.elanus.role.proxy.write.UpsertTask;
import io.elanus.role.proxy.write.WriteSteps;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.OptionKeys;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.FindImports;
import io.elanus.wire.service.CatalogService.RestoreStatus;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataCoordService.StoredSize;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.MetadataRead;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationResponse;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Implements [ProxyApi] by sending each call through the [RequestPipeline] to the task or the
/// coordinator service that handles it. Each method states its [AccessRule], without which the
/// pipeline runs nothing; a write or a read of rows is authorized on its collection.
///
/// Thread-safe.
final class RequestDispatcher implements ProxyApi {
  /// The tasks that implement [io.elanus.role.proxy.api.DataApi], and their control.
  record Tasks(
      InsertTask insert,
      UpsertTask upsert,
      UpdateTask update,
      DeleteTask delete,
      SearchTask search,
      HybridSearchTask hybridSearch,
      QueryTask query,
      AnalyzerTask analyzer,
      RequestApi requests) {}

  private final ProxyDeps deps;
  private final ProxyServices services;
  private final MetadataRead.Services coordinator;
  private final RequestPipeline pipeline;
  private final Tasks tasks;
  private final DdlAuthorizer ddl;
  private final AccessManager access;
  private final CollectionLookup collectionLookup;
  private final GrantLookup grantLookup;

  RequestDispatcher(
      ProxyDeps deps,
      RequestPipeline pipeline,
      Tasks tasks,
      DdlTask ddl,
      AccessManager access,
      Authorizer authorizer) {
    this.deps = deps;
    this.services = deps.services();
    this.coordinator =
        new MetadataRead.Services(services.catalog(), services.data(), services.query());
    this.pipeline = pipeline;
    this.tasks = tasks;
    this.ddl =
        new DdlAuthorizer(
            authorizer,
            (context, request) -> pipeline.runAuthorizedDdl(context, request, ddl),
            (context, jobId) -> importStatus(context, AccessRule.none(), jobId));
    this.access = access;
    this.collectionLookup = new CollectionLookup(deps);
    this.grantLookup = new GrantLookup(deps);
  }

  @Override
  public CompletableFuture<CatalogService.DdlResponse> ddl(
      CallContext context, DdlRequest request) {
    return ddl.run(context, request);
  }

  @Override
  public <R> CompletableFuture<R> read(CallContext context, MetadataRead<R> read) {
    Operation operation = context.caller().operation();
    return switch (read) {
      case MetadataRead.OfCluster<R>(var call) ->
          pipeline.run(
              operation, context, AccessRule.cluster(), () -> call.apply(coordinator, context));
      case MetadataRead.OfCollection<R>(var database, var collection, var call) ->
          onCollection(
              operation, context, database, collection, id -> call.apply(coordinator, context, id));
    };
  }

  @Override
  public CompletableFuture<?> precheck(CallContext context, String database) {
    return check(context, AccessRule.anyObject(database));
  }

  @Override
  public CompletableFuture<Void> authorizeMonitoring(CallContext context) {
    return check(context, AccessRule.cluster());
  }

  private CompletableFuture<Void> check(CallContext context, AccessRule<Void> rule) {
    return pipeline.authorize(context, rule, () -> CompletableFuture.completedFuture(null));
  }

  @Override
  public CompletableFuture<HybridTs> connect(CallContext context, String database) {
    return pipeline.authorize(
        context,
        AccessRule.anyObject(database),
        () ->
            findDatabase(context, database)
                .thenCompose(_ -> deps.timestamps().tryNext(context))
                .thenApply(ts -> ts.orElse(HybridTs.of(deps.retry().clock().wallMs(), 0))));
  }

  @Override
  public CompletableFuture<CatalogService.CollectionView> describeCollection(
      CallContext context, CatalogService.FindCollection request) {
    return pipeline.run(
        Operation.DESCRIBE_COLLECTION,
        context,
        AccessRule.collection(request),
        () -> collectionLookup.collection(context, request));
  }

  @Override
  public CompletableFuture<CatalogService.CollectionList> listCollections(
      CallContext context, String database) {
    return pipeline.run(
        Operation.SHOW_COLLECTIONS,
        context,
        AccessRule.visibleCollections(),
        () ->
            collectionLookup.markUnknownNamesAsInput(
                services
                    .catalog()
                    .collections(context, new CatalogService.ListCollections(database))));
  }

  @Override
  public CompletableFuture<CatalogService.DatabaseList> listDatabases(CallContext context) {
    return listDatabases(context, AccessRule.visibleDatabases());
  }

  private CompletableFuture<CatalogService.DatabaseList> listDatabases(
      CallContext context, AccessRule<CatalogService.DatabaseList> rule) {
    return pipeline.run(
        Operation.LIST_DATABASES,
        context,
        rule,
        () -> services.catalog().databases(context, new CatalogService.ListDatabases()));
  }

  @Override
  public CompletableFuture<DatabaseMeta> describeDatabase(CallContext context, String name) {
    return pipeline.authorize(
        context, AccessRule.database(name), () -> findDatabase(context, name));
  }

  private CompletableFuture<DatabaseMeta> findDatabase(CallContext context, String name) {
    return listDatabases(context, AccessRule.none())
        .thenApply(list ->
            list.databases().stream()
                .filter(database -> database.name().equals(name))
                .findFirst()
                .orElseThrow(
                    () -> DbException.withFields(ErrorCode.DATABASE_NOT_FOUND, "database", name)));
  }

  @Override
  public CompletableFuture<CatalogService.AliasView> describeAlias(
      CallContext context, String database, String alias) {
    return pipeline.run(
        Operation.DESCRIBE_ALIAS,
        context,
        AccessRule.alias(database, alias),
        () -> {
          NameValidator.checkAlias(alias);
          return collectionLookup.markUnknownNamesAsInput(
              services.catalog().alias(context, new CatalogService.FindAlias(database, alias)));
        });
  }

  @Override
  public CompletableFuture<CatalogService.AliasList> listAliases(
      CallContext context, CatalogService.ListAliases request) {
    return pipeline.run(
        Operation.LIST_ALIASES,
        context,
        AccessRule.visibleAliases(request),
        () ->
            collectionLookup.markUnknownNamesAsInput(services.catalog().aliases(context, request)));
  }

  @Override
  public Authenticator authenticator() {
    return access;
  }

  @Override
  public RequestApi requests() {
    return tasks.requests();
  }

  @Override
  public CompletableFuture<CatalogService.DdlResponse> createUser(
      CallContext context, Credentials user, String description) {
    // AccessManager sends the resulting DDL through the remaining stages of the pipeline.
    return pipeline.authorize(
        context, AccessRule.cluster(), () -> access.createUser(context, user, description));
  }

  @Override
  public CompletableFuture<CatalogService.DdlResponse> updateUser(
      CallContext context, UserUpdate update) {
    return pipeline.authorize(
        context,
        AccessRule.user(update.current().user().strip()),
        () -> access.updateUser(context, update));
  }

  @Override
  public CompletableFuture<Optional<UserMeta>> findUser(CallContext context, String name) {
    return pipeline.run(
        Operation.SELECT_USER,
        context,
        AccessRule.user(name),
        () -> rbac(context).thenApply(all -> Optional.ofNullable(all.users().get(name))));
  }

  @Override
  public CompletableFuture<Optional<RoleMeta>> findRole(CallContext context, String name) {
    return pipeline.run(
        Operation.SELECT_ROLE,
        context,
        AccessRule.role(name),
        () -> rbac(context).thenApply(all -> Optional.ofNullable(all.roles().get(name))));
  }

  private CompletableFuture<RbacMeta> rbac(CallContext context) {
    return services.catalog().access(context, new CatalogService.FindAccess());
  }

  @Override
  public CompletableFuture<Collection<GrantMeta>> listGrants(
      CallContext context, String role, GrantMeta.Scope scope) {
    return pipeline.run(
        Operation.SELECT_GRANT,
        context,
        AccessRule.role(role),
        () -> grantLookup.find(context, role, scope));
  }

  @Override
  public CompletableFuture<ReplicationResponse> replicate(
      CallContext context, ReplicationRequest request) {
    return pipeline.run(
        ReplicationRouter.operationOf(request),
        context,
        AccessRule.replication(),
        () -> ReplicationRouter.call(services, context, request));
  }

  @Override
  public CompletableFuture<LocalModel> describeModel(CallContext context, ModelId model) {
    return pipeline
        .run(
            Operation.DESCRIBE_MODEL,
            context,
            AccessRule.none(),
            () -> deps.models().installer().describe(model, context))
        .thenApply(RequestDispatcher::toLocalModel);
  }

  @Override
  public CompletableFuture<List<String>> listModels(CallContext context) {
    return pipeline.run(
        Operation.DESCRIBE_MODEL, context, AccessRule.none(), deps.models().installer()::list);
  }

  @Override
  public CompletableFuture<LocalModel> installModel(CallContext context, ModelId model) {
    return pipeline
        .run(
            Operation.INSTALL_MODEL,
            context,
            AccessRule.admin(),
            () -> deps.models().installer().install(model, context))
        .thenApply(RequestDispatcher::toLocalModel);
  }

  @Override
  public CompletableFuture<LocalModel> cancelModelInstall(CallContext context, ModelId model) {
    return pipeline
        .run(
            Operation.INSTALL_MODEL,
            context,
            AccessRule.admin(),
            () -> deps.models().installer().cancel(model, context))
        .thenApply(RequestDispatcher::toLocalModel);
  }

  private static LocalModel toLocalModel(ModelStatus status) {
    String state =
        switch (status.state()) {
          case NOT_INSTALLED -> "NotInstalled";
          case DOWNLOADING -> "Downloading";
          case FAILED -> "Failed";
          case READY -> "Ready";
        };
    return new LocalModel(
        state,
        status.downloadedBytes(),
        status.totalBytes(),
        status.dimension(),
        status.failReason(),
        status.notice());
  }

  @Override
  public CompletableFuture<CatalogService.ImportList> listImports(
      CallContext context, String database, String collection) {
    AccessRule<List<ImportStatus>> named = AccessRule.collectionIfNamed(database, collection);
    return pipeline
        .run(
            Operation.LIST_IMPORT_TASKS,
            context,
            StoredError.IMPORT.withheldFromAll(
                named.and(
                    AccessRule.visibleItems(_ -> database, job -> job.target().collectionId()))),
            () ->
                collection.isEmpty()
                    ? imports(
                        context,
                        new FindImports(/* jobId= */ 0, /* collectionId= */ null, database))
                    : collectionLookup.withCollection(
                        context,
                        database,
                        collection,
                        cached -> imports(context, new FindImports(/* jobId= */ 0, cached.id()))))
        .thenApply(CatalogService.ImportList::new);
  }

  private CompletableFuture<List<ImportStatus>> imports(CallContext context, FindImports request) {
    return services
        .catalog()
        .imports(context, request)
        .thenApply(CatalogService.ImportList::imports);
  }

  @Override
  public CompletableFuture<ImportStatus> importStatus(CallContext context, long jobId) {
    return importStatus(
        context,
        StoredError.IMPORT.withheldFrom(AccessRule.owner(job -> job.target().collectionId())),
        jobId);
  }

  private CompletableFuture<ImportStatus> importStatus(
      CallContext context, AccessRule<ImportStatus> rule, long jobId) {
    return pipeline.run(
        Operation.GET_IMPORT_STATE,
        context,
        rule,
        () -> {
          if (jobId <= 0) {
            throw DbException.invalid("import job id", "above 0", jobId);
          }
          return imports(context, new FindImports(jobId, /* collectionId= */ null))
              .thenApply(List::getFirst);
        });
  }

  @Override
  public CompletableFuture<CatalogService.SnapshotExported> exportSnapshot(
      CallContext context, CollectionTarget target, String name, String directory) {
    return pipeline.run(
        Operation.EXPORT_SNAPSHOT,
        context,
        AccessRule.allRows(target.database(), target.collection()),
        () ->
            collectionLookup.withCollection(
                context,
                target.database(),
                target.collection(),
                found ->
                    services
                        .catalog()
                        .exportSnapshot(
                            context,
                            new CatalogService.ExportSnapshot(found.id(), name, directory))));
  }

  @Override
  public CompletableFuture<CatalogService.RestoreList> listRestores(
      CallContext context, String database, String collection) {
    AccessRule<List<RestoreStatus>> named = AccessRule.collectionIfNamed(database, collection);
    return pipeline
        .run(
            Operation.LIST_RESTORE_SNAPSHOT_JOBS,
            context,
            StoredError.RESTORE.withheldFromAll(
                named.and(
                    AccessRule.visibleItems(
                        RestoreStatus::database,
                        restore -> restore.job().target().collectionId()))),
            () ->
                collection.isEmpty()
                    ? restores(context, /* jobId= */ 0, /* collection= */ null)
                    : collectionLookup.withCollection(
                        context,
                        database,
                        collection,
                        cached -> restores(context, /* jobId= */ 0, cached.id())))
        .thenApply(CatalogService.RestoreList::new);
  }

  /// Lists restore jobs. A `jobId` of 0 and a null `collection` each match any job.
  private CompletableFuture<List<RestoreStatus>> restores(
      CallContext context, long jobId, @Nullable CollectionId collection) {
    return services
        .catalog()
        .restores(context, new FindImports(jobId, collection))
        .thenApply(CatalogService.RestoreList::restores);
  }

  @Override
  public CompletableFuture<RestoreStatus> restoreStatus(CallContext context, long jobId) {
    return pipeline.run(
        Operation.GET_RESTORE_SNAPSHOT_STATE,
        context,
        StoredError.RESTORE.withheldFrom(
            AccessRule.owner(restore -> restore.job().target().collectionId())),
        () -> {
          if (jobId <= 0) {
            throw DbException.invalid("restore job id", "above 0", jobId);
          }
          return restores(context, jobId, /* collection= */ null).thenApply(List::getFirst);
        });
  }

  @Override
  public CompletableFuture<DataCoordService.IndexList> describeIndexes(
      CallContext context, String database, String collection, String indexName) {
    return pipeline
        .run(
            Operation.DESCRIBE_INDEX,
            context,
            StoredError.INDEX.withheldFromAll(AccessRule.collection(database, collection)),
            () ->
                collectionLookup
                    .indexes(context, database, collection, indexName)
                    .thenApply(DataCoordService.IndexList::indexes))
        .thenApply(DataCoordService.IndexList::new);
  }

  @Override
  public CompletableFuture<QueryCoordService.LoadStatus> loadStatus(
      CallContext context, CollectionTarget target) {
    return pipeline.run(
        Operation.GET_LOAD_STATE,
        context,
        AccessRule.collection(target.database(), target.collection()),
        () ->
            collectionLookup.withPartitions(
                context,
                target,
                (collection, partitions) ->
                    services
                        .query()
                        .loadStatus(
                            context, new QueryCoordService.FindLoad(collection.id(), partitions))));
  }

  @Override
  public CompletableFuture<DataCoordService.RowCount> countRows(
      CallContext context, CollectionTarget target) {
    return pipeline.run(
        Operation.GET_COLLECTION_STATISTICS,
        context,
        AccessRule.collection(target.database(), target.collection()),
        () -> collectionLookup.countRows(context, target));
  }

  @Override
  public CompletableFuture<DataCoordService.FlushResponse> flush(
      CallContext context, String database, String collection) {
    return onCollection(
        Operation.FLUSH,
        context,
        database,
        collection,
        id ->
            pipeline.admit(
                context,
                QuotaRequest.of(Operation.FLUSH, database, collection),
                () -> seal(context, new DataCoordService.FlushCollection(id))));
  }

  /// Retries while a channel of the collection moves. Sealing twice is harmless.
  private CompletableFuture<DataCoordService.FlushResponse> seal(
      CallContext context, DataCoordService.FlushCollection request) {
    return deps.retry().onRoutingError(context, () -> services.data().flush(context, request));
  }

  @Override
  public CompletableFuture<Void> flushAndWait(
      CallContext context, String database, String collection) {
    return pipeline.authorize(
        context,
        AccessRule.collection(database, collection),
        () ->
            flush(context, database, collection)
                .thenCombine(
                    collectionLookup.withCollection(
                        context,
                        database,
                        collection,
                        cached -> CompletableFuture.completedFuture(cached.id())),
                    (flushed, id) ->
                        new DataCoordService.FindFlushState(
                            id, flushed.sealed(), flushed.flushTs()))
                .thenCompose(state -> awaitFlushed(context, state)));
  }

  private CompletableFuture<Void> awaitFlushed(
      CallContext context, DataCoordService.FindFlushState state) {
    return deps.retry()
        .pollUntil(
            context,
            () ->
                flushState(context, AccessRule.none(), state)
                    .thenApply(DataCoordService.FlushState::flushed));
  }

  @Override
  public CompletableFuture<DataCoordService.FlushState> flushState(
      CallContext context, DataCoordService.FindFlushState request) {
    // Legacy clients send only segment ids, which leaves the collection id 0. The response reveals
    // no more than whether those segments are flushed.
    return flushState(context, AccessRule.collectionOrDatabase(request.collectionId()), request);
  }

  private CompletableFuture<DataCoordService.FlushState> flushState(
      CallContext context,
      AccessRule<DataCoordService.FlushState> rule,
      DataCoordService.FindFlushState request) {
    return pipeline.run(
        Operation.GET_FLUSH_STATE,
        context,
        rule,
        () -> services.data().flushState(context, request));
  }

  @Override
  public CompletableFuture<Done> balanceSegments(
      CallContext context,
      String database,
      String collection,
      NodeId source,
      List<NodeId> targets,
      List<SegmentId> segments) {
    return onCollection(
        Operation.LOAD_BALANCE,
        context,
        database,
        collection,
        id ->
            services
                .query()
                .balance(
                    context, new QueryCoordService.BalanceSegments(id, source, targets, segments)));
  }

  @Override
  public CompletableFuture<DataCoordService.CompactionStarted> compact(
      CallContext context,
      String database,
      String collection,
      DataCoordService.CompactionOptions options) {
    return onCollection(
        Operation.MANUAL_COMPACTION,
        context,
        database,
        collection,
        id ->
            pipeline.admit(
                context,
                QuotaRequest.of(Operation.MANUAL_COMPACTION, database, ""),
                () ->
                    services
                        .data()
                        .compact(context, new DataCoordService.CompactCollection(id, options))));
  }

  @Override
  public CompletableFuture<DataCoordService.CompactionStatus> compactionStatus(
      CallContext context, long compactionId) {
    return pipeline.run(
        Operation.GET_COMPACTION_STATE,
        context,
        StoredError.COMPACTION.withheldFrom(
            AccessRule.owner(DataCoordService.CompactionStatus::collectionId)),
        () ->
            services
                .data()
                .compactionStatus(context, new DataCoordService.FindCompaction(compactionId)));
  }

  @Override
  public CompletableFuture<DataCoordService.StoredSizes> storedSizes(CallContext context) {
    return pipeline
        .run(
            Operation.GET_QUOTA_METRICS,
            context,
            AccessRule.visibleItems(StoredSize::database, StoredSize::collectionId),
            () ->
                services
                    .data()
                    .storedSizes(context, new DataCoordService.ListStoredSizes())
                    .thenApply(DataCoordService.StoredSizes::sizes))
        .thenApply(DataCoordService.StoredSizes::new);
  }

  @Override
  public CompletableFuture<HybridTs> allocTimestamp(CallContext context) {
    return allocTimestamp(context, AccessRule.anyObject(context.caller().database()));
  }

  private CompletableFuture<HybridTs> allocTimestamp(
      CallContext context, AccessRule<HybridTs> rule) {
    return pipeline.run(
        Operation.ALLOC_TIMESTAMP, context, rule, () -> deps.timestamps().next(context));
  }

  @Override
  public CompletableFuture<WriteResponse> insert(CallContext context, WriteRequest.Insert request) {
    long bytes = WriteSteps.sizeBytes(request.columns());
    return pipeline.runWrite(
        Operation.INSERT, context, request, bytes, () -> tasks.insert().run(context, request));
  }

  @Override
  public CompletableFuture<WriteResponse> upsert(CallContext context, WriteRequest.Upsert request) {
    long bytes = WriteSteps.sizeBytes(request.columns());
    return pipeline.runWrite(
        Operation.UPSERT, context, request, bytes, () -> tasks.upsert().run(context, request));
  }

  @Override
  public CompletableFuture<WriteResponse> update(CallContext context, WriteRequest.Update request) {
    return pipeline.runUpdate(context, request, tasks.update());
  }

  @Override
  public CompletableFuture<WriteResponse> delete(CallContext context, WriteRequest.Delete request) {
    long bytes = request.expression().length();
    return pipeline.runWrite(
        Operation.DELETE, context, request, bytes, () -> tasks.delete().run(context, request));
  }

  @Override
  public CompletableFuture<SearchResponse> search(CallContext context, SearchRequest request) {
    return pipeline.runRead(
        Operation.SEARCH,
        context,
        request.target(),
        quotaCost(request),
        response -> response.stats().longestWait(),
        () -> {
          checkOptions(request);
          return tasks.search().run(context, request);
        });
  }

  @Override
  public CompletableFuture<SearchResponse> hybridSearch(
      CallContext context, HybridSearchRequest request) {
    return pipeline.runRead(
        Operation.HYBRID_SEARCH,
        context,
        request.targetWithFirstFilter(),
        request.searches().stream().mapToInt(RequestDispatcher::quotaCost).sum(),
        response -> response.stats().longestWait(),
        () -> {
          checkOptions(request.functionScore());
          request.searches().forEach(RequestDispatcher::checkOptions);
          return tasks.hybridSearch().run(context, request);
        });
  }

  private static void checkOptions(SearchRequest request) {
    checkOptions(request.functionScore());
    UnknownOptions.check(
        OptionKeys.Place.OTHER, Objects.requireNonNullElse(request.highlighter(), Map.of()));
  }

  private static void checkOptions(FunctionScore score) {
    UnknownOptions.check(OptionKeys.Place.OTHER, score.params());
    score.functions().forEach(f -> UnknownOptions.check(OptionKeys.Place.OTHER, f.params()));
  }

  @Override
  public CompletableFuture<QueryResponse> query(CallContext context, QueryRequest request) {
    return pipeline.runRead(
        Operation.QUERY,
        context,
        request.target(),
        /* cost= */ 1,
        QueryResponse::longestWait,
        () -> tasks.query().run(context, request));
  }

  @Override
  public CompletableFuture<List<List<Token>>> runAnalyzer(
      CallContext context, AnalyzerRequest request) {
    return pipeline.run(
        Operation.RUN_ANALYZER,
        context,
        AccessRule.collectionIfNamed(request.database(), request.collection()),
        () -> tasks.analyzer().run(context, request));
  }

  /// Authorizes the named collection, and runs an operation that needs only its id.
  private <T> CompletableFuture<T> onCollection(
      Operation operation,
      CallContext context,
      String database,
      String collection,
      Function<CollectionId, CompletableFuture<T>> call) {
    return pipeline.run(
        operation,
        context,
        AccessRule.collection(database, collection),
        () ->
            collectionLookup.withCollection(
                context, database, collection, cached -> call.apply(cached.id())));
  }

  /// Returns the number of queries. A search by primary keys has none yet and costs 1.
  private static int quotaCost(SearchRequest request) {
    return Math.max(1, request.queries().values().size());
  }
}
