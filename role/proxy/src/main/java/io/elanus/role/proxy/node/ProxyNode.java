package io.elanus.role.proxy.node;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Clock;
import io.elanus.base.work.FairKey;
import io.elanus.base.work.FairPool;
import io.elanus.common.inference.InferenceRuntime;
import io.elanus.engine.text.file.FileResourceCache;
import io.elanus.role.proxy.access.AccessManager;
import io.elanus.role.proxy.access.Authorizer;
import io.elanus.role.proxy.access.RowPolicyEnforcer;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.SampledRecall;
import io.elanus.role.proxy.api.SlowQuery;
import io.elanus.role.proxy.cache.ClusterVersionCache;
import io.elanus.role.proxy.cache.CollectionCache;
import io.elanus.role.proxy.cache.LookupLimiter;
import io.elanus.role.proxy.cache.RouteCache;
import io.elanus.role.proxy.consistency.GuaranteeTs;
import io.elanus.role.proxy.context.AnalyzerFiles;
import io.elanus.role.proxy.context.ModelPins;
import io.elanus.role.proxy.context.ProxyConfig;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.context.ProxyServices;
import io.elanus.role.proxy.context.RequestRetrier;
import io.elanus.role.proxy.context.TimestampBatcher;
import io.elanus.role.proxy.ddl.DdlTask;
import io.elanus.role.proxy.query.QueryTask;
import io.elanus.role.proxy.quota.QuotaManager;
import io.elanus.role.proxy.quota.QuotaPeers;
import io.elanus.role.proxy.read.AnalyzerTask;
import io.elanus.role.proxy.read.ReadStepRunner;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.running.RequestSurvey;
import io.elanus.role.proxy.running.RunningRequests;
import io.elanus.role.proxy.search.HybridSearchTask;
import io.elanus.role.proxy.search.RecallSampler;
import io.elanus.role.proxy.search.SearchPlanner;
import io.elanus.role.proxy.search.SearchTask;
import io.elanus.role.proxy.usage.UsageLedger;
import io.elanus.role.proxy.write.DeleteTask;
import io.elanus.role.proxy.write.InsertTask;
import io.elanus.role.proxy.write.UpdateTask;
import io.elanus.role.proxy.write.UpsertTask;
import io.elanus.role.proxy.write.WalWriter;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.ProxyCacheService.InvalidateCache;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.RequestService;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Assembles the proxy role and owns its caches and thread pools. A proxy has no persistent state,
/// so any number of them can serve a cluster.
///
/// Thread-safe.
public final class ProxyNode implements ProxyCacheService, AutoCloseable {
  private static final int MIN_CONVERSION_THREADS = 2;
  private static final int CONVERSION_QUEUE_CAPACITY = 1024;
  private static final FairKey FILES_KEY = FairKey.of(AnalyzerFiles.class);

  private final LookupLimiter lookups;
  private final ProxyMetrics metrics;
  private final ProxyDeps deps;
  private final ReadStepRunner readSteps;
  private final RecallSampler recall;
  private final AccessManager access;
  private final QuotaManager quotas;
  private final DdlTask ddl;
  private final RequestPipeline pipeline;
  private final RequestDispatcher dispatcher;
  private final FileResourceCache.Registration fileSourceRegistration;

  /// The resources that the host process provides. The process, not the proxy, closes them.
  ///
  /// @param hasSlowWal whether reads should avoid waiting for other clients' appends (rule C-13)
  public record Environment(
      Threads threads,
      Rng rng,
      MeterRegistry metrics,
      InferenceRuntime models,
      MemoryBudget memory,
      UsageLedger usage,
      QuotaPeers quotaPeers,
      RequestSurvey requests,
      boolean hasSlowWal) {
    /// Creates the environment of the proxy of a standalone server.
    public Environment(
        Threads threads,
        Rng rng,
        MeterRegistry metrics,
        InferenceRuntime models,
        MemoryBudget memory,
        UsageLedger usage) {
      this(
          threads,
          rng,
          metrics,
          models,
          memory,
          usage,
          QuotaPeers.NONE,
          new RequestSurvey(
              new RunningRequests(threads, rng.split("requests").nextLong()), threads.clock()),
          /* hasSlowWal= */ false);
    }
  }

  /// Creates a proxy that is ready to serve. Its caches are filled on demand.
  public ProxyNode(ProxyServices services, Environment environment, ProxyConfig config) {
    Threads threads = environment.threads();
    UsageLedger usage = environment.usage();
    this.metrics =
        new ProxyMetrics(environment.metrics(), threads, usage, config.timing().slowQuery());
    FairPool conversionPool = newConversionPool(threads).metered(usage::recordTask);
    RequestRetrier retry = new RequestRetrier(threads, threads.blocking("proxy/retry"));
    this.lookups =
        new LookupLimiter(
            config.timing().maxLookupRate(),
            environment.quotaPeers().proxies(),
            threads,
            environment.metrics());
    MemoryBudget memory = environment.memory();
    ProxyDeps.Caches caches =
        createCaches(services, lookups, threads.clock(), metrics, memory.requestCache());
    this.access =
        new AccessManager(
            services.catalog(),
            threads,
            environment.metrics(),
            config.access(),
            this::runAuthorizedDdl);
    Authorizer authorizer = access.authorizer(caches.collections());
    this.deps =
        new ProxyDeps(
            services,
            caches,
            new TimestampBatcher(services.tso(), threads, metrics.timestampBatches()),
            retry,
            new GuaranteeTs(config.timing().gracefulTime(), environment.hasSlowWal()),
            config,
            environment.models(),
            new ModelPins(services.catalog(), environment.models(), retry),
            new AnalyzerFiles(
                services.catalog(),
                threads.clock(),
                task -> conversionPool.execute(FILES_KEY, Cancellation.NONE, task)),
            conversionPool,
            new RowPolicyEnforcer(
                authorizer, caches.collections(), services.catalog(), memory.requestCache()));
    this.fileSourceRegistration = FileResourceCache.register(deps.files());
    this.readSteps =
        new ReadStepRunner(threads, usage, config.requests().maxOutputBytes(), caches.version());
    ShardReader shardReader = new ShardReader(deps, readSteps);
    this.recall =
        new RecallSampler(
            shardReader, config.recall(), threads.clock(), memory, environment.metrics());
    this.quotas = newQuotaManager(deps, environment);
    this.ddl = new DdlTask(deps);

    this.pipeline =
        new RequestPipeline(deps, authorizer, metrics, quotas, environment.requests().local());
    var tasks = newTasks(environment, authorizer, shardReader);
    this.dispatcher = new RequestDispatcher(deps, pipeline, tasks, ddl, access, authorizer);
    deps.modelPins().adoptAll();
  }

  private RequestDispatcher.Tasks newTasks(
      Environment environment, Authorizer authorizer, ShardReader shardReader) {
    WalWriter writer =
        new WalWriter(deps.services().streaming(), deps.services().tso(), deps.retry());
    Rng iteratorRng = environment.rng().split("proxy/search-iterator");
    SearchPlanner planner =
        new SearchPlanner(deps.config(), iteratorRng, environment.memory().requestCache());
    // Any user can start a survey, which calls every process.
    RequestService survey = lookups.limit(RequestService.class, environment.requests());
    return new RequestDispatcher.Tasks(
        new InsertTask(deps, writer, shardReader, authorizer::mayUpsert),
        new UpsertTask(deps, writer, shardReader),
        new UpdateTask(deps, shardReader, writer),
        new DeleteTask(deps, shardReader, writer),
        new SearchTask(deps, shardReader, planner, recall),
        new HybridSearchTask(deps, shardReader, planner, recall),
        new QueryTask(deps, shardReader),
        new AnalyzerTask(deps, readSteps),
        new RequestControl(pipeline, authorizer, deps.caches().version(), survey));
  }

  private static QuotaManager newQuotaManager(ProxyDeps deps, Environment environment) {
    return new QuotaManager(
        deps.config().quotas(),
        new QuotaManager.Sources(
            deps.services().catalog(),
            deps.services().data(),
            QuotaManager.segmentHeapUsage(environment.memory()),
            environment.quotaPeers(),
            deps.policies()::tagsOf),
        environment.threads(),
        environment.metrics());
  }

  private static FairPool newConversionPool(Threads threads) {
    int size = Math.max(MIN_CONVERSION_THREADS, threads.cores());
    return new FairPool(threads, "proxy/convert", size, CONVERSION_QUEUE_CAPACITY);
  }

  private CompletableFuture<CatalogService.DdlResponse> runAuthorizedDdl(
      CallContext context, DdlRequest request) {
    return pipeline.runAuthorizedDdl(context, request, ddl);
  }

  private static ProxyDeps.Caches createCaches(
      ProxyServices services,
      LookupLimiter lookups,
      Clock clock,
      ProxyMetrics metrics,
      SharedCache cache) {
    return new ProxyDeps.Caches(
        new CollectionCache(
            lookups.limit(CatalogService.class, services.catalog()),
            clock,
            metrics::recordCacheLookup,
            cache),
        new RouteCache(
            lookups.limit(QueryCoordService.class, services.query()),
            lookups.limit(DataCoordService.class, services.data()),
            clock,
            metrics.staleRoutes()::increment),
        new ClusterVersionCache(lookups.limit(CatalogService.class, services.catalog())));
  }

  /// Returns the API to serve to clients, which authorizes every call if authorization is enabled.
  public ProxyApi clientApi() {
    return dispatcher;
  }

  /// Returns the authenticator, whose cache the coordinator invalidates through this node.
  public Authenticator authenticator() {
    return access;
  }

  /// Returns the most recent slow requests of this proxy, newest first.
  public List<SlowQuery> slowQueries() {
    return metrics.slowQueries();
  }

  /// Returns the number of searches and queries that have succeeded.
  public long successfulReads() {
    return metrics.successfulReads();
  }

  /// Returns the recall that this proxy has measured for each collection.
  public List<SampledRecall> sampledRecalls() {
    return recall.results();
  }

  @Override
  public CompletableFuture<Done> invalidate(CallContext context, InvalidateCache request) {
    CollectionCache collections = deps.caches().collections();
    RouteCache routes = deps.caches().routes();
    if (request.equals(InvalidateCache.EVERYTHING)) {
      collections.clear();
      routes.clear();
      recall.forgetAll();
      access.invalidate();
    } else if (request.equals(InvalidateCache.ACCESS)) {
      access.invalidate();
    } else {
      // Without collection names, the database's properties may have changed.
      if (request.names().isEmpty()) {
        collections.invalidateDatabase(request.database());
      }
      collections.invalidate(request.database(), request.names(), request.collectionId());
      routes.invalidate(request.collectionId());
      recall.forget(request.collectionId());
    }
    return CompletableFuture.completedFuture(Done.INSTANCE);
  }

  @Override
  public void close() {
    recall.forgetAll();
    quotas.close();
    fileSourceRegistration.close();
    deps.conversionPool().close();
    readSteps.close();
    lookups.close();
    access.close();
  }
}
