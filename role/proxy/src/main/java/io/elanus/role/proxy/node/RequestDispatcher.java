package io.elanus.role.proxy.node;

import io.elanus.base.error.DbException;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.common.inference.ModelStatus;
import io.elanus.engine.text.token.Token;
import io.elanus.role.proxy.access.AccessManager;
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
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.context.ProxyServices;
import io.elanus.role.proxy.ddl.DdlTask;
import io.elanus.role.proxy.query.QueryTask;
import io.elanus.role.proxy.quota.QuotaRequest;
import io.elanus.role.proxy.read.AnalyzerTask;
import io.elanus.role.proxy.search.HybridSearchTask;
import io.elanus.role.proxy.search.SearchTask;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.role.proxy.write.DeleteTask;
import io.elanus.role.proxy.write.InsertTask;
import io.elanus.role.proxy.write.UpsertTask;
import io.elanus.role.proxy.write.WriteSteps;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationResponse;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Implements [ProxyApi] by sending each call through the [RequestPipeline] to the task or the
/// coordinator service that handles it. It performs no authorization.
///
/// Thread-safe.
final class RequestDispatcher implements ProxyApi {
  /// The tasks that implement [io.elanus.role.proxy.api.DataApi].
  record Tasks(
      InsertTask insert,
      UpsertTask upsert,
      DeleteTask delete,
      SearchTask search,
      HybridSearchTask hybridSearch,
      QueryTask query,
      AnalyzerTask analyzer) {}

  private final ProxyDeps deps;
  private final ProxyServices services;
  private final RequestPipeline pipeline;
  private final ProxyMetrics metrics;
  private final Tasks tasks;
  private final DdlTask ddl;
  private final AccessManager access;
  private final CollectionLookup collectionLookup;
  private final GrantLookup grantLookup;

  RequestDispatcher(
      ProxyDeps deps,
      RequestPipeline pipeline,
      ProxyMetrics metrics,
      Tasks tasks,
      DdlTask ddl,
      AccessManager access) {
    this.deps = deps;
    this.services = deps.services();
    this.pipeline = pipeline;
    this.metrics = metrics;
    this.tasks = tasks;
    this.ddl = ddl;
    this.access = access;
    this.collectionLookup = new CollectionLookup(deps);
    this.grantLookup = new GrantLookup(deps);
  }

  @Override
  public CompletableFuture<CatalogService.DdlResponse> ddl(
      CallContext context, DdlRequest request) {
    return pipeline.runDdl(context, request, ddl);
  }

  @Override
  public CompletableFuture<CatalogService.CollectionView> describeCollection(
      CallContext context, CatalogService.FindCollection request) {
    return pipeline.run(
        Operation.DESCRIBE_COLLECTION,
        context,
        () -> collectionLookup.collection(context, request));
  }

  @Override
  public CompletableFuture<CatalogService.CollectionList> listCollections(
      CallContext context, String database) {
    return pipeline.run(
        Operation.SHOW_COLLECTIONS,
        context,
        () ->
            collectionLookup.markUnknownNamesAsInput(
                services
                    .catalog()
                    .collections(context, new CatalogService.ListCollections(database))));
  }

  @Override
  public CompletableFuture<CatalogService.DatabaseList> listDatabases(CallContext context) {
    return pipeline.run(
        Operation.LIST_DATABASES,
        context,
        () -> services.catalog().databases(context, new CatalogService.ListDatabases()));
  }

  @Override
  public CompletableFuture<CatalogService.AliasView> describeAlias(
      CallContext context, String database, String alias) {
    return pipeline.run(
        Operation.DESCRIBE_ALIAS,
        context,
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
        () ->
            collectionLookup.markUnknownNamesAsInput(services.catalog().aliases(context, request)));
  }

  @Override
  public Authenticator authenticator() {
    return access;
  }

  @Override
  public CompletableFuture<CatalogService.DdlResponse> createUser(
      CallContext context, Credentials user, String description) {
    // AccessManager sends the resulting DDL through the pipeline.
    return access.createUser(context, user, description);
  }

  @Override
  public CompletableFuture<CatalogService.DdlResponse> updateUser(
      CallContext context, UserUpdate update) {
    return access.updateUser(context, update);
  }

  @Override
  public CompletableFuture<RbacMeta> describeRbac(CallContext context) {
    return pipeline.run(
        Operation.LIST_CRED_USERS,
        context,
        () -> services.catalog().access(context, new CatalogService.FindAccess()));
  }

  @Override
  public CompletableFuture<Collection<GrantMeta>> listGrants(
      CallContext context, String role, GrantMeta.Scope scope) {
    return pipeline.run(
        Operation.SELECT_GRANT, context, () -> grantLookup.find(context, role, scope));
  }

  @Override
  public CompletableFuture<ReplicateConfig> describeReplication(CallContext context) {
    return pipeline.run(
        Operation.GET_REPLICATE_CONFIGURATION,
        context,
        () -> services.catalog().replication(context, new CatalogService.FindReplication()));
  }

  @Override
  public CompletableFuture<ReplicationResponse> replicate(
      CallContext context, ReplicationRequest request) {
    return pipeline.run(
        ReplicationRouter.operationOf(request),
        context,
        () -> ReplicationRouter.call(services, context, request));
  }

  @Override
  public CompletableFuture<CatalogService.ResourceGroupList> listResourceGroups(
      CallContext context, String name) {
    return pipeline.run(
        name.isEmpty() ? Operation.LIST_RESOURCE_GROUPS : Operation.DESCRIBE_RESOURCE_GROUP,
        context,
        () ->
            services
                .catalog()
                .resourceGroups(context, new CatalogService.FindResourceGroups(name)));
  }

  @Override
  public CompletableFuture<LocalModel> describeModel(CallContext context, String name) {
    return pipeline
        .run(
            Operation.DESCRIBE_MODEL,
            context,
            () -> deps.models().installer().describe(name, context.deadline()))
        .thenApply(RequestDispatcher::toLocalModel);
  }

  @Override
  public CompletableFuture<LocalModel> installModel(CallContext context, String name) {
    return pipeline
        .run(
            Operation.INSTALL_MODEL,
            context,
            () -> deps.models().installer().install(name, context.deadline()))
        .thenApply(RequestDispatcher::toLocalModel);
  }

  private static LocalModel toLocalModel(ModelStatus status) {
    String state =
        switch (status.state()) {
          case NOT_INSTALLED -> "NotInstalled";
          case DOWNLOADING -> "Downloading";
          case READY -> "Ready";
        };
    return new LocalModel(state, status.downloadedBytes(), status.totalBytes(), status.dimension());
  }

  @Override
  public CompletableFuture<CatalogService.FileResourceList> listFileResources(CallContext context) {
    return pipeline.run(
        Operation.LIST_FILE_RESOURCES,
        context,
        () -> services.catalog().fileResources(context, new CatalogService.ListFileResources()));
  }

  @Override
  public CompletableFuture<CatalogService.ImportList> listImports(
      CallContext context, String database, String collection) {
    return pipeline.run(
        Operation.LIST_IMPORT_TASKS,
        context,
        () ->
            collection.isEmpty()
                ? services
                    .catalog()
                    .imports(
                        context,
                        new CatalogService.FindImports(
                            /* jobId= */ 0, /* collectionId= */ null, database))
                : collectionLookup.withCollection(
                    context,
                    database,
                    collection,
                    cached -> listImports(context, /* jobId= */ 0, cached.id())));
  }

  /// Lists import jobs. A `jobId` of 0 and a null `collection` each match any job.
  private CompletableFuture<CatalogService.ImportList> listImports(
      CallContext context, long jobId, @Nullable CollectionId collection) {
    return services.catalog().imports(context, new CatalogService.FindImports(jobId, collection));
  }

  @Override
  public CompletableFuture<ImportStatus> importStatus(CallContext context, long jobId) {
    return pipeline.run(
        Operation.GET_IMPORT_STATE,
        context,
        () -> {
          if (jobId <= 0) {
            throw DbException.invalid("import job id", "above 0", jobId);
          }
          return listImports(context, jobId, /* collection= */ null)
              .thenApply(found -> found.imports().getFirst());
        });
  }

  @Override
  public CompletableFuture<CatalogService.SnapshotExported> exportSnapshot(
      CallContext context, CollectionTarget target, String name, String directory) {
    return pipeline.run(
        Operation.EXPORT_SNAPSHOT,
        context,
        () ->
            collectionLookup.withCollection(
                context,
                target.database(),
                target.collection(),
                cached ->
                    services
                        .catalog()
                        .exportSnapshot(
                            context,
                            new CatalogService.ExportSnapshot(cached.id(), name, directory))));
  }

  @Override
  public CompletableFuture<CatalogService.RestoreList> listRestores(
      CallContext context, String database, String collection) {
    return pipeline.run(
        Operation.LIST_RESTORE_SNAPSHOT_JOBS,
        context,
        () ->
            collection.isEmpty()
                ? listRestores(context, /* jobId= */ 0, /* collection= */ null)
                : collectionLookup.withCollection(
                    context,
                    database,
                    collection,
                    cached -> listRestores(context, /* jobId= */ 0, cached.id())));
  }

  /// Lists restore jobs. A `jobId` of 0 and a null `collection` each match any job.
  private CompletableFuture<CatalogService.RestoreList> listRestores(
      CallContext context, long jobId, @Nullable CollectionId collection) {
    return services.catalog().restores(context, new CatalogService.FindImports(jobId, collection));
  }

  @Override
  public CompletableFuture<CatalogService.RestoreStatus> restoreStatus(
      CallContext context, long jobId) {
    return pipeline.run(
        Operation.GET_RESTORE_SNAPSHOT_STATE,
        context,
        () -> {
          if (jobId <= 0) {
            throw DbException.invalid("restore job id", "above 0", jobId);
          }
          return listRestores(context, jobId, /* collection= */ null)
              .thenApply(found -> found.restores().getFirst());
        });
  }

  @Override
  public CompletableFuture<CatalogService.SnapshotList> listSnapshots(
      CallContext context, String database, String collection, String name) {
    return pipeline.run(
        name.isEmpty() ? Operation.LIST_SNAPSHOTS : Operation.DESCRIBE_SNAPSHOT,
        context,
        () ->
            collectionLookup.withCollection(
                context,
                database,
                collection,
                cached ->
                    services
                        .catalog()
                        .snapshots(context, new CatalogService.FindSnapshots(cached.id(), name))));
  }

  @Override
  public CompletableFuture<DataCoordService.IndexList> describeIndexes(
      CallContext context, String database, String collection, String indexName) {
    return pipeline.run(
        Operation.DESCRIBE_INDEX,
        context,
        () -> collectionLookup.indexes(context, database, collection, indexName));
  }

  @Override
  public CompletableFuture<QueryCoordService.LoadStatus> loadStatus(
      CallContext context, CollectionTarget target) {
    return pipeline.run(
        Operation.GET_LOAD_STATE,
        context,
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
    return flush(context, database, collection)
        .thenCombine(
            collectionLookup.withCollection(
                context,
                database,
                collection,
                cached -> CompletableFuture.completedFuture(cached.id())),
            (flushed, id) ->
                new DataCoordService.FindFlushState(id, flushed.sealed(), flushed.flushTs()))
        .thenCompose(state ->
            deps.retry()
                .pollUntil(
                    context,
                    () ->
                        flushState(context, state)
                            .thenApply(DataCoordService.FlushState::flushed)));
  }

  @Override
  public CompletableFuture<DataCoordService.FlushState> flushState(
      CallContext context, DataCoordService.FindFlushState request) {
    return pipeline.run(
        Operation.GET_FLUSH_STATE, context, () -> services.data().flushState(context, request));
  }

  @Override
  public CompletableFuture<DataCoordService.SegmentList> listSegments(
      CallContext context, String database, String collection) {
    return onCollection(
        Operation.GET_PERSISTENT_SEGMENT_INFO,
        context,
        database,
        collection,
        id -> services.data().segments(context, new DataCoordService.ListSegments(id)));
  }

  @Override
  public CompletableFuture<QueryCoordService.LoadedSegmentList> listLoadedSegments(
      CallContext context, String database, String collection) {
    return onCollection(
        Operation.GET_QUERY_SEGMENT_INFO,
        context,
        database,
        collection,
        id ->
            services.query().loadedSegments(context, new QueryCoordService.ListLoadedSegments(id)));
  }

  @Override
  public CompletableFuture<QueryCoordService.ShardList> listShards(
      CallContext context, String database, String collection) {
    return onCollection(
        Operation.GET_REPLICAS,
        context,
        database,
        collection,
        id ->
            services
                .query()
                .shards(context, new QueryCoordService.FindShards(id, /* withPlacement= */ true)));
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
        () ->
            services
                .data()
                .compactionStatus(context, new DataCoordService.FindCompaction(compactionId)));
  }

  @Override
  public CompletableFuture<DataCoordService.StoredSizes> storedSizes(CallContext context) {
    return pipeline.run(
        Operation.GET_QUOTA_METRICS,
        context,
        () -> services.data().storedSizes(context, new DataCoordService.ListStoredSizes()));
  }

  @Override
  public CompletableFuture<HybridTs> allocTimestamp(CallContext context) {
    return pipeline.run(Operation.ALLOC_TIMESTAMP, context, () -> deps.timestamps().next(context));
  }

  @Override
  public CompletableFuture<WriteResponse> insert(CallContext context, WriteRequest.Insert request) {
    long bytes = WriteSteps.sizeBytes(request.columns());
    return pipeline
        .runWrite(
            Operation.INSERT, context, request, bytes, () -> tasks.insert().run(context, request))
        .thenApply(response -> recordRows("insert_vectors_count", response.inserted(), response));
  }

  @Override
  public CompletableFuture<WriteResponse> upsert(CallContext context, WriteRequest.Upsert request) {
    long bytes = WriteSteps.sizeBytes(request.columns());
    return pipeline
        .runWrite(
            Operation.UPSERT, context, request, bytes, () -> tasks.upsert().run(context, request))
        .thenApply(response -> recordRows("upsert_vectors_count", response.upserted(), response));
  }

  @Override
  public CompletableFuture<WriteResponse> delete(CallContext context, WriteRequest.Delete request) {
    long bytes = request.expression().length();
    return pipeline
        .runWrite(
            Operation.DELETE, context, request, bytes, () -> tasks.delete().run(context, request))
        .thenApply(response -> recordRows("delete_vectors_count", response.deleted(), response));
  }

  @Override
  public CompletableFuture<SearchResponse> search(CallContext context, SearchRequest request) {
    metrics.recordRows("search_vectors_count", request.queries().values().size());
    return pipeline.runRead(
        Operation.SEARCH,
        context,
        request.target(),
        quotaCost(request),
        response -> response.stats().longestWait(),
        () -> tasks.search().run(context, request));
  }

  @Override
  public CompletableFuture<SearchResponse> hybridSearch(
      CallContext context, HybridSearchRequest request) {
    return pipeline.runRead(
        Operation.HYBRID_SEARCH,
        context,
        request.target(),
        request.searches().stream().mapToInt(RequestDispatcher::quotaCost).sum(),
        response -> response.stats().longestWait(),
        () -> tasks.hybridSearch().run(context, request));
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
        Operation.RUN_ANALYZER, context, () -> tasks.analyzer().run(context, request));
  }

  /// Runs an operation that needs only the id of the named collection.
  private <T> CompletableFuture<T> onCollection(
      Operation operation,
      CallContext context,
      String database,
      String collection,
      Function<CollectionId, CompletableFuture<T>> call) {
    return pipeline.run(
        operation,
        context,
        () ->
            collectionLookup.withCollection(
                context, database, collection, cached -> call.apply(cached.id())));
  }

  /// Returns the number of queries. A search by primary keys has none yet and costs 1.
  private static int quotaCost(SearchRequest request) {
    return Math.max(1, request.queries().values().size());
  }

  private WriteResponse recordRows(String meter, long rows, WriteResponse response) {
    metrics.recordRows(meter, rows);
    return response;
  }
}
