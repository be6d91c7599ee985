package io.elanus.role.proxy.task;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.work.FairPool;
import io.elanus.engine.text.file.FileResourceCache;
import io.elanus.role.proxy.access.UserAccess;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.cache.CollectionCache;
import io.elanus.role.proxy.cache.RouteCache;
import io.elanus.role.proxy.consistency.GuaranteeTs;
import io.elanus.role.proxy.model.Models;
import io.elanus.role.proxy.quota.Quotas;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.ProxyCacheService;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.concurrent.CompletableFuture;

/// The proxy of one process: checks requests, keeps what it knows of collections, and carries
/// operations out on the other roles. It holds no truth; any number of proxies serve a cluster.
///
/// Thread-safe: tasks share only caches, which guard themselves.
public final class ProxyNode implements ProxyCacheService, AutoCloseable {
  private static final int HEAVY_QUEUE = 1024;

  private final ProxyDeps parts;
  private final ReadSteps readSteps;
  private final UserAccess access;
  private final Quotas quotas;
  private final RequestDispatcher dispatcher;
  private final FileResourceCache.Registration fileReading;

  /// What a proxy takes from its process, which closes `models`.
  public record Surroundings(
      Threads threads, Rng rng, MeterRegistry metrics, Models models, MemoryBudget memory) {}

  public ProxyNode(ProxyServices services, Surroundings surroundings, ProxyConfig config) {
    Threads threads = surroundings.threads();
    ProxyMetrics metrics =
        new ProxyMetrics(surroundings.metrics(), threads.clock(), config.times().slowQuery());
    FairPool heavyWork = new FairPool(threads, "proxy/convert", 2, HEAVY_QUEUE);
    Retry retry = new Retry(threads, threads.blocking("proxy/retry"));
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
    this.quotas =
        new Quotas(
            config.quotas(),
            new Quotas.Sources(
                services.catalog(),
                services.data(),
                Quotas.segmentHeapShare(surroundings.memory())),
            threads,
            surroundings.metrics());
    RequestPipeline pipeline = new RequestPipeline(parts, metrics, quotas);
    DdlTask ddl = new DdlTask(parts);
    this.access =
        new UserAccess(
            services.catalog(),
            threads,
            surroundings.metrics(),
            config.access(),
            (context, request) -> pipeline.runDdl(context, request, ddl));
    var tasks =
        new RequestDispatcher.Tasks(
            new InsertTask(parts, writer),
            new UpsertTask(parts, writer, reads),
            new DeleteTask(parts, reads, writer),
            new SearchTask(parts, reads, plans),
            new HybridTask(parts, reads, plans),
            new QueryTask(parts, reads),
            new AnalyzerTask(parts, readSteps));
    this.dispatcher = new RequestDispatcher(parts, pipeline, metrics, tasks, ddl, access);
  }

  /// Returns the API to serve to clients, which authorizes every call if authorization is enabled.
  public ProxyApi clientApi() {
    return access.authorizing(dispatcher, parts.caches().collections());
  }

  /// Returns the authenticator, whose cache the coordinator invalidates through this node.
  public Authenticator access() {
    return access;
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
