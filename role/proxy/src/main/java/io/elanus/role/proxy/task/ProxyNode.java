package io.elanus.role.proxy.task;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.FairPool;
import io.elanus.engine.text.file.FileResourceCache;
import io.elanus.engine.text.token.Token;
import io.elanus.role.proxy.access.UserAccess;
import io.elanus.role.proxy.api.AccessApi;
import io.elanus.role.proxy.api.AnalyzerRequest;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.HybridSearchRequest;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.QueryReply;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchReply;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.WriteReply;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.cache.CollectionCache;
import io.elanus.role.proxy.cache.RouteCache;
import io.elanus.role.proxy.check.Names;
import io.elanus.role.proxy.consistency.GuaranteeTs;
import io.elanus.role.proxy.model.Models;
import io.elanus.role.proxy.quota.QuotaRequest;
import io.elanus.role.proxy.quota.Quotas;
import io.elanus.role.proxy.quota.RateClass;
import io.elanus.wire.meta.AccessMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.QueryCoordService;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The proxy of one process: checks requests, keeps what it knows of collections, and carries
/// operations out on the other roles. It holds no truth; any number of proxies serve a cluster.
///
/// Thread-safe: tasks share only caches, which guard themselves.
public final class ProxyNode implements ProxyApi, ProxyCacheService, AutoCloseable {
  private static final int HEAVY_QUEUE = 1024;

  private final ProxyServices services;
  private final ProxyDeps parts;
  private final ReadSteps readSteps;
  private final Retry retry;
  private final ProxyMetrics metrics;
  private final UserAccess access;
  private final DdlTask ddl;
  private final InsertTask insert;
  private final UpsertTask upsert;
  private final DeleteTask delete;
  private final SearchTask search;
  private final HybridTask hybrid;
  private final QueryTask query;
  private final AnalyzerTask analyzers;
  private final LookUps lookUps;
  private final Quotas quotas;
  private final GrantLookUp grants;
  private final FileResourceCache.Registration fileReading;

  /// What a proxy takes from its process, which closes `models`.
  public record Surroundings(
      Threads threads, Rng rng, MeterRegistry metrics, Models models, MemoryBudget memory) {}

  public ProxyNode(ProxyServices services, Surroundings surroundings, ProxyConfig config) {
    Threads threads = surroundings.threads();
    this.services = services;
    this.metrics =
        new ProxyMetrics(surroundings.metrics(), threads.clock(), config.times().slowQuery());
    FairPool heavyWork = new FairPool(threads, "proxy/convert", 2, HEAVY_QUEUE);
    this.retry = new Retry(threads, threads.blocking("proxy/retry"));
    this.parts =
        new ProxyDeps(
            services,
            new ProxyDeps.Caches(
                new CollectionCache(services.catalog(), threads.clock(), metrics::cacheLooked),
                new RouteCache(services.query(), services.data(), threads.clock())),
            new TimestampBatcher(services.tso(), metrics.timestampBatches()),
            retry,
            new GuaranteeTs(config.times().gracefulTime()),
            config,
            surroundings.models(),
            new AnalyzerFiles(
                services.catalog(),
                threads.clock(),
                task -> heavyWork.execute(AnalyzerFiles.class, Cancellation.NONE, task)),
            heavyWork);
    this.fileReading = FileResourceCache.register(parts.files());
    WalWriter writer = new WalWriter(services.streaming(), services.tso(), retry);
    this.readSteps = new ReadSteps(threads, config.requests().maxOutputBytes());
    ShardReads reads = new ShardReads(parts, readSteps);
    SearchPlanner plans =
        new SearchPlanner(config, surroundings.rng().split("proxy/search-iterator"));
    this.access =
        new UserAccess(
            services.catalog(), threads, surroundings.metrics(), config.access(), this::ddl);
    this.ddl = new DdlTask(parts);
    this.insert = new InsertTask(parts, writer);
    this.upsert = new UpsertTask(parts, writer, reads);
    this.delete = new DeleteTask(parts, reads, writer);
    this.search = new SearchTask(parts, reads, plans);
    this.hybrid = new HybridTask(parts, reads, plans);
    this.query = new QueryTask(parts, reads);
    this.analyzers = new AnalyzerTask(parts, readSteps);
    this.lookUps = new LookUps(parts);
    this.grants = new GrantLookUp(parts);
    this.quotas =
        new Quotas(
            config.quotas(),
            new Quotas.Sources(
                services.catalog(),
                services.data(),
                Quotas.segmentHeapShare(surroundings.memory())),
            threads,
            surroundings.metrics());
  }

  /// Runs `work` when `demand` fits its quotas; null stands for a request without one.
  private <T> CompletableFuture<T> admitted(
      CallContext context, @Nullable QuotaRequest demand, Supplier<CompletableFuture<T>> work) {
    return demand == null
        ? work.get()
        : quotas.admitted(
            demand,
            () ->
                parts
                    .collection(context, demand.database(), demand.collection())
                    .thenApply(CachedCollection::meta),
            work);
  }

  /// Measures a question about one collection, which the client names.
  private <T> CompletableFuture<T> ask(
      String operation,
      CallContext context,
      String database,
      String collection,
      Function<CollectionId, CompletableFuture<T>> question) {
    return metrics.measure(
        operation,
        context,
        () -> lookUps.on(context, database, collection, cached -> question.apply(cached.id())));
  }

  @Override
  public CompletableFuture<CatalogService.DdlReply> ddl(CallContext context, DdlRequest request) {
    return metrics.measure(
        DdlTask.operation(request),
        context,
        () -> admitted(context, QuotaRequest.of(request), () -> ddl.run(context, request)));
  }

  @Override
  public CompletableFuture<CatalogService.CollectionView> collection(
      CallContext context, CatalogService.FindCollection request) {
    return metrics.measure(
        "DescribeCollection", context, () -> lookUps.collection(context, request));
  }

  @Override
  public CompletableFuture<CatalogService.CollectionList> collections(
      CallContext context, String database) {
    return metrics.measure(
        "ShowCollections",
        context,
        () ->
            lookUps.named(
                services
                    .catalog()
                    .collections(context, new CatalogService.ListCollections(database))));
  }

  @Override
  public CompletableFuture<CatalogService.DatabaseList> databases(CallContext context) {
    return metrics.measure(
        "ListDatabases",
        context,
        () -> services.catalog().databases(context, new CatalogService.ListDatabases()));
  }

  @Override
  public CompletableFuture<CatalogService.AliasView> alias(
      CallContext context, String database, String alias) {
    return metrics.measure(
        "DescribeAlias",
        context,
        () -> {
          Names.alias(alias);
          return lookUps.named(
              services.catalog().alias(context, new CatalogService.FindAlias(database, alias)));
        });
  }

  @Override
  public CompletableFuture<CatalogService.AliasList> aliases(
      CallContext context, CatalogService.ListAliases request) {
    return metrics.measure(
        "ListAliases", context, () -> lookUps.named(services.catalog().aliases(context, request)));
  }

  @Override
  public AccessApi access() {
    return access;
  }

  /// Returns the API to serve to clients. The methods of this class authorize nothing.
  public ProxyApi clientApi() {
    return access.authorizing(this, parts.caches().collections());
  }

  @Override
  public CompletableFuture<CatalogService.DdlReply> createUser(
      CallContext context, Credentials user, String description) {
    return access.createUser(context, user, description);
  }

  @Override
  public CompletableFuture<CatalogService.DdlReply> updateUser(
      CallContext context, AccessApi.UserUpdate update) {
    return access.updateUser(context, update);
  }

  @Override
  public CompletableFuture<AccessMeta> users(CallContext context) {
    return metrics.measure(
        "ListCredUsers",
        context,
        () -> services.catalog().access(context, new CatalogService.FindAccess()));
  }

  @Override
  public CompletableFuture<Collection<GrantMeta>> grants(
      CallContext context, String role, GrantMeta.Scope on) {
    return metrics.measure("SelectGrant", context, () -> grants.of(context, role, on));
  }

  @Override
  public CompletableFuture<ReplicateConfig> replication(CallContext context) {
    return metrics.measure(
        "GetReplicateConfiguration",
        context,
        () -> services.catalog().replication(context, new CatalogService.FindReplication()));
  }

  @Override
  public CompletableFuture<CatalogService.ResourceGroupList> resourceGroups(
      CallContext context, String name) {
    return metrics.measure(
        name.isEmpty() ? "ListResourceGroups" : "DescribeResourceGroup",
        context,
        () ->
            services
                .catalog()
                .resourceGroups(context, new CatalogService.FindResourceGroups(name)));
  }

  @Override
  public CompletableFuture<CatalogService.FileResourceList> fileResources(CallContext context) {
    return metrics.measure(
        "ListFileResources",
        context,
        () -> services.catalog().fileResources(context, new CatalogService.ListFileResources()));
  }

  @Override
  public CompletableFuture<CatalogService.ImportList> imports(
      CallContext context, String database, String collection) {
    return metrics.measure(
        "ListImportTasks",
        context,
        () ->
            collection.isEmpty()
                ? services
                    .catalog()
                    .imports(context, new CatalogService.FindImports(0, null, database))
                : lookUps.on(
                    context, database, collection, cached -> imports(context, 0, cached.id())));
  }

  private CompletableFuture<CatalogService.ImportList> imports(
      CallContext context, long jobId, @Nullable CollectionId collection) {
    return services.catalog().imports(context, new CatalogService.FindImports(jobId, collection));
  }

  @Override
  public CompletableFuture<ImportStatus> importStatus(CallContext context, long jobId) {
    return metrics.measure(
        "GetImportState",
        context,
        () -> {
          if (jobId <= 0) {
            throw DbException.invalid("import job id", "above 0", jobId);
          }
          return imports(context, jobId, null).thenApply(found -> found.imports().getFirst());
        });
  }

  @Override
  public CompletableFuture<CatalogService.SnapshotExported> exportSnapshot(
      CallContext context, CollectionTarget target, String name, String directory) {
    return metrics.measure(
        "ExportSnapshot",
        context,
        () ->
            lookUps.on(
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
  public CompletableFuture<CatalogService.RestoreList> restores(
      CallContext context, String database, String collection) {
    return metrics.measure(
        "ListRestoreSnapshotJobs",
        context,
        () ->
            collection.isEmpty()
                ? restores(context, 0, null)
                : lookUps.on(
                    context, database, collection, cached -> restores(context, 0, cached.id())));
  }

  private CompletableFuture<CatalogService.RestoreList> restores(
      CallContext context, long jobId, @Nullable CollectionId collection) {
    return services.catalog().restores(context, new CatalogService.FindImports(jobId, collection));
  }

  @Override
  public CompletableFuture<CatalogService.RestoreStatus> restoreStatus(
      CallContext context, long jobId) {
    return metrics.measure(
        "GetRestoreSnapshotState",
        context,
        () -> {
          if (jobId <= 0) {
            throw DbException.invalid("restore job id", "above 0", jobId);
          }
          return restores(context, jobId, null).thenApply(found -> found.restores().getFirst());
        });
  }

  @Override
  public CompletableFuture<CatalogService.SnapshotList> snapshots(
      CallContext context, String database, String collection, String name) {
    return metrics.measure(
        name.isEmpty() ? "ListSnapshots" : "DescribeSnapshot",
        context,
        () ->
            lookUps.on(
                context,
                database,
                collection,
                cached ->
                    services
                        .catalog()
                        .snapshots(context, new CatalogService.FindSnapshots(cached.id(), name))));
  }

  @Override
  public CompletableFuture<DataCoordService.IndexList> indexes(
      CallContext context, String database, String collection, String indexName) {
    return metrics.measure(
        "DescribeIndex", context, () -> lookUps.indexes(context, database, collection, indexName));
  }

  @Override
  public CompletableFuture<QueryCoordService.LoadStatus> loadStatus(
      CallContext context, CollectionTarget target) {
    return metrics.measure(
        "GetLoadState",
        context,
        () ->
            lookUps.withPartitions(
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
    return metrics.measure(
        "GetCollectionStatistics", context, () -> lookUps.countRows(context, target));
  }

  @Override
  public CompletableFuture<DataCoordService.FlushReply> flush(
      CallContext context, String database, String collection) {
    return ask(
        "Flush",
        context,
        database,
        collection,
        id ->
            admitted(
                context,
                QuotaRequest.one(RateClass.DDL_FLUSH, database, collection),
                () -> services.data().flush(context, new DataCoordService.FlushCollection(id))));
  }

  @Override
  public CompletableFuture<Void> store(CallContext context, String database, String collection) {
    return flush(context, database, collection)
        .thenCombine(
            lookUps.on(
                context,
                database,
                collection,
                cached -> CompletableFuture.completedFuture(cached.id())),
            (flushed, id) ->
                new DataCoordService.FindFlushState(id, flushed.sealed(), flushed.flushTs()))
        .thenCompose(state ->
            retry.untilTrue(
                context,
                () -> flushState(context, state).thenApply(DataCoordService.FlushState::flushed)));
  }

  @Override
  public CompletableFuture<DataCoordService.FlushState> flushState(
      CallContext context, DataCoordService.FindFlushState request) {
    return metrics.measure(
        "GetFlushState", context, () -> services.data().flushState(context, request));
  }

  @Override
  public CompletableFuture<DataCoordService.SegmentList> segments(
      CallContext context, String database, String collection) {
    return ask(
        "GetPersistentSegmentInfo",
        context,
        database,
        collection,
        id -> services.data().segments(context, new DataCoordService.ListSegments(id)));
  }

  @Override
  public CompletableFuture<QueryCoordService.LoadedSegmentList> loadedSegments(
      CallContext context, String database, String collection) {
    return ask(
        "GetQuerySegmentInfo",
        context,
        database,
        collection,
        id ->
            services.query().loadedSegments(context, new QueryCoordService.ListLoadedSegments(id)));
  }

  @Override
  public CompletableFuture<QueryCoordService.ShardList> shards(
      CallContext context, String database, String collection) {
    return ask(
        "GetReplicas",
        context,
        database,
        collection,
        id -> services.query().shards(context, new QueryCoordService.FindShards(id)));
  }

  @Override
  public CompletableFuture<DataCoordService.CompactionStarted> compact(
      CallContext context, String database, String collection, boolean major) {
    return ask(
        "ManualCompaction",
        context,
        database,
        collection,
        id ->
            admitted(
                context,
                QuotaRequest.one(RateClass.DDL_COMPACTION, database, ""),
                () ->
                    services
                        .data()
                        .compact(context, new DataCoordService.CompactCollection(id, major))));
  }

  @Override
  public CompletableFuture<DataCoordService.CompactionStatus> compactionStatus(
      CallContext context, long compactionId) {
    return metrics.measure(
        "GetCompactionState",
        context,
        () ->
            services
                .data()
                .compactionStatus(context, new DataCoordService.FindCompaction(compactionId)));
  }

  @Override
  public CompletableFuture<DataCoordService.StoredSizes> storedSizes(CallContext context) {
    return metrics.measure(
        "GetQuotaMetrics",
        context,
        () -> services.data().storedSizes(context, new DataCoordService.ListStoredSizes()));
  }

  @Override
  public CompletableFuture<HybridTs> allocTimestamp(CallContext context) {
    return metrics.measure("AllocTimestamp", context, () -> parts.timestamps().next(context));
  }

  @Override
  public CompletableFuture<WriteReply> insert(CallContext context, WriteRequest.Insert request) {
    return metrics
        .measure(
            "Insert",
            context,
            () ->
                admitted(
                    context,
                    write(RateClass.DML_INSERT, request, WriteSteps.sizeBytes(request.columns())),
                    () -> insert.run(context, request)))
        .thenApply(reply -> counted("insert_vectors_count", reply.inserted(), reply));
  }

  @Override
  public CompletableFuture<WriteReply> upsert(CallContext context, WriteRequest.Upsert request) {
    return metrics
        .measure(
            "Upsert",
            context,
            () ->
                admitted(
                    context,
                    write(RateClass.DML_INSERT, request, WriteSteps.sizeBytes(request.columns())),
                    () -> upsert.run(context, request)))
        .thenApply(reply -> counted("upsert_vectors_count", reply.upserted(), reply));
  }

  @Override
  public CompletableFuture<WriteReply> delete(CallContext context, WriteRequest.Delete request) {
    return metrics
        .measure(
            "Delete",
            context,
            () ->
                admitted(
                    context,
                    write(RateClass.DML_DELETE, request, request.expression().length()),
                    () -> delete.run(context, request)))
        .thenApply(reply -> counted("delete_vectors_count", reply.deleted(), reply));
  }

  private static QuotaRequest write(RateClass type, WriteRequest request, long bytes) {
    List<String> partitions =
        request.partition().isEmpty() ? List.of() : List.of(request.partition());
    return new QuotaRequest(type, request.database(), request.collection(), partitions, bytes);
  }

  private static QuotaRequest read(RateClass type, ReadTarget target, int cost) {
    return new QuotaRequest(
        type, target.database(), target.collection(), target.partitions(), cost);
  }

  private static int queries(SearchRequest request) {
    return Math.max(1, request.queries().values().size());
  }

  private <T> T counted(String meter, long rows, T reply) {
    metrics.rows(meter, rows);
    return reply;
  }

  @Override
  public CompletableFuture<SearchReply> search(CallContext context, SearchRequest request) {
    metrics.rows("search_vectors_count", request.queries().values().size());
    return metrics.measureRead(
        "Search",
        context,
        reply -> reply.effort().waited(),
        () ->
            admitted(
                context,
                read(RateClass.DQL_SEARCH, request.target(), queries(request)),
                () -> retry.read(context, () -> search.run(context, request))));
  }

  @Override
  public CompletableFuture<SearchReply> hybridSearch(
      CallContext context, HybridSearchRequest request) {
    return metrics.measureRead(
        "HybridSearch",
        context,
        reply -> reply.effort().waited(),
        () ->
            admitted(
                context,
                read(
                    RateClass.DQL_SEARCH,
                    request.target(),
                    request.searches().stream().mapToInt(ProxyNode::queries).sum()),
                () -> retry.read(context, () -> hybrid.run(context, request))));
  }

  @Override
  public CompletableFuture<QueryReply> query(CallContext context, QueryRequest request) {
    return metrics.measureRead(
        "Query",
        context,
        QueryReply::waited,
        () ->
            admitted(
                context,
                read(RateClass.DQL_QUERY, request.target(), 1),
                () -> retry.read(context, () -> query.run(context, request))));
  }

  @Override
  public CompletableFuture<List<List<Token>>> runAnalyzer(
      CallContext context, AnalyzerRequest request) {
    return metrics.measure("RunAnalyzer", context, () -> analyzers.run(context, request));
  }

  @Override
  public CompletableFuture<Done> invalidate(CallContext context, InvalidateCache request) {
    CollectionCache collections = parts.caches().collections();
    RouteCache routes = parts.caches().routes();
    if (request.equals(InvalidateCache.EVERYTHING)) {
      collections.clear();
      routes.clear();
      access.forget();
    } else if (request.equals(InvalidateCache.ACCESS)) {
      access.forget();
    } else {
      if (request.names().isEmpty() && quotas.isEnabled()) {
        quotas.look(); // A database has other properties.
      }
      collections.invalidate(request.database(), request.names(), request.collectionId());
      routes.invalidate(request.collectionId());
    }
    return CompletableFuture.completedFuture(Done.INSTANCE);
  }

  @Override
  public void close() {
    quotas.close();
    fileReading.close();
    parts.heavyWork().close();
    readSteps.close();
    access.close();
  }
}
