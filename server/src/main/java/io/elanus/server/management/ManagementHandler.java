package io.elanus.server.management;

import io.elanus.base.error.DbException;
import io.elanus.base.loop.Futures;
import io.elanus.role.proxy.api.SampledRecall;
import io.elanus.role.proxy.api.SlowQuery;
import io.elanus.role.proxy.api.Visibility;
import io.elanus.server.management.NodeState.Broadcast;
import io.elanus.server.management.NodeState.Channel;
import io.elanus.server.management.NodeState.Lock;
import io.elanus.server.management.NodeState.Waiting;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpHandler;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.service.NodeService.NodeReport;
import io.elanus.wire.status.WireStatus;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Serves the management port.
///
/// | Path | Content |
/// | --- | --- |
/// | `/livez` | whether the process can continue without a restart |
/// | `/readyz` | whether it should receive requests |
/// | `/healthz` | whether it is ready, and the stores and roles that it depends on work |
/// | `/metrics` | Prometheus metrics, with names only through [#metricsWithNames] |
/// | `/log/level` | the log level, which PUT changes |
/// | `/api/v1/_cluster/slow_query` | the recent slow requests of this proxy |
/// | `/api/v1/_cluster/usage` | the busiest collections and users of all processes |
/// | `/api/v1/_cluster/recall` | the recall that this proxy has sampled |
/// | `/api/v1/_console/views/*` | cluster-wide state for the [Console] |
/// | `/api/v1/_cluster/info` | [NodeState] as JSON |
/// | `/api/v1/_cluster/nodes` | every process, with its problems (rule R-24) |
/// | `/api/v1/_cluster/pending` | the background work that is running or due |
/// | `/api/v1/_cluster/{broadcasts,locks,channels}` | DDL diagnostics (rule B-42) |
///
/// The diagnostic paths do not depend on collection state, so they respond even when a DDL
/// operation is stuck.
///
/// Thread-safe.
public final class ManagementHandler implements HttpHandler {
  /// A role's health. `code` is one of Milvus's state codes: `Healthy`, `StandBy`, `Stopping` or
  /// `Abnormal`.
  public record ComponentHealth(String name, String code) {
    boolean isHealthy() {
      return code.equals("Healthy") || code.equals("StandBy");
    }
  }

  /// Supplies the state that the port reports. Implementations are thread-safe.
  public interface Sources {
    /// Returns the health of each role of this process without blocking.
    List<ComponentHealth> health();

    /// Returns the reasons for which the process should not receive requests, without blocking.
    List<String> readinessProblems();

    /// Returns the failures that a restart would fix, without blocking.
    List<String> livenessProblems();

    /// Returns [#readinessProblems] and the outages of stores and other roles, without blocking.
    List<String> healthProblems();

    /// Collects the full node state. May block, so it is called off the event loop.
    CompletableFuture<NodeState> status();

    /// Asks every process of the deployment for its report, without blocking.
    CompletableFuture<List<NodeReport>> nodes();

    /// Returns the log level, or null if the server is embedded.
    @Nullable LogLevel logLevel();

    /// Returns the current node id.
    long nodeId();

    /// Returns the recent slow requests of this process's proxy, newest first.
    List<SlowQuery> slowQueries();

    /// Returns the reports of the usage by collection and user.
    UsageReports usage();

    /// Returns the recall that this process's proxy has measured for each collection.
    List<SampledRecall> sampledRecalls();

    /// Asks the active coordinator, in whichever process, for the JSON of a console view.
    CompletableFuture<String> inspect(String view);

    /// Returns the cluster-wide state, or null unless this process is the active coordinator.
    @Nullable Cluster cluster();
  }

  /// Cluster-wide state from the active coordinator. Implementations are thread-safe.
  public interface Cluster {
    /// Returns the unfinished broadcasts and the requests that wait for locks.
    CompletableFuture<Broadcasts> broadcasts();

    /// Returns the resource locks that are currently held.
    CompletableFuture<List<Lock>> locks();

    /// Returns the owner and progress of every PChannel.
    CompletableFuture<List<Channel>> channels();
  }

  /// Broadcasts in progress, and DDL requests that are still acquiring their resource locks.
  public record Broadcasts(List<Broadcast> broadcasts, List<Waiting> waiting) {}

  private static final String NOT_LEADER =
      "available only on the active coordinator, which is the leader in /api/v1/_cluster/nodes";

  private static final String VIEWS = "/api/v1/_console/views/";

  static final String USAGE = "/api/v1/_cluster/usage";

  static final int MAX_RENDERED_PAGES = 16;

  private final Semaphore renderPermits = new Semaphore(MAX_RENDERED_PAGES);

  /// Separate, because any user can ask for the usage, and must not lock operators out.
  private final Semaphore usagePermits = new Semaphore(MAX_RENDERED_PAGES);

  private final Sources sources;
  private final MetricsExporter metrics;
  private final Executor blocking;
  private final SharedReply metricsPage;
  private final SharedReply namedMetricsPage;
  private final SharedReply infoPage;

  /// Creates the handler.
  ///
  /// @param blocking renders metrics and collects state off the event loop
  public ManagementHandler(Sources sources, MetricsExporter metrics, Executor blocking) {
    this.sources = sources;
    this.metrics = metrics;
    this.blocking = blocking;
    this.metricsPage = new SharedReply(() -> scrape().thenApply(ManagementHandler::metricsReply));
    this.namedMetricsPage = new SharedReply(this::scrapeWithNames);
    this.infoPage =
        new SharedReply(
            () -> status().thenApply(state -> HttpReply.json(200, WireJson.write(state))));
  }

  /// Serves a caller who may see no user and no collection's usage.
  @Override
  public CompletableFuture<HttpReply> handle(HttpCall call) {
    return handle(call, new Visibility((_, _) -> false, _ -> false));
  }

  /// Serves a caller who may open the path, and omits the names that are not `visible`.
  CompletableFuture<HttpReply> handle(HttpCall call, Visibility visible) {
    if (call.path().equals("/log/level")) {
      return completed(() -> logLevel(call));
    }
    if (!call.method().equals("GET") && !call.method().equals("HEAD")) {
      return completed(() -> HttpReply.text(405, "method not allowed"));
    }
    if (call.path().startsWith(VIEWS)) {
      return limited(() -> view(call.path().substring(VIEWS.length()), Console::error));
    }
    return switch (call.path()) {
      case "/healthz" -> completed(() -> health(call));
      case "/readyz", "/management/check/ready" -> completed(this::readiness);
      case "/api/v1/health" -> completed(this::apiHealth);
      case "/livez" -> completed(this::liveness);
      case "/metrics", "/metrics_default" -> metricsPage.get();
      case "/api/v1/_cluster/slow_query" -> completed(() -> slowQueries(visible));
      case USAGE -> limited(usagePermits, () -> usage(visible));
      case "/api/v1/_cluster/recall" ->
          completed(() -> HttpReply.json(200, WireJson.write(sources.sampledRecalls())));
      case "/api/v1/_cluster/info" -> infoPage.get();
      case "/api/v1/_cluster/nodes" -> json(sources::nodes);
      case "/api/v1/_cluster/pending" ->
          limited(() ->
              view("pending", error -> HttpReply.text(503, String.valueOf(error.getMessage()))));
      case "/api/v1/_cluster/broadcasts" -> cluster(Cluster::broadcasts);
      case "/api/v1/_cluster/locks" -> cluster(Cluster::locks);
      case "/api/v1/_cluster/channels" -> cluster(Cluster::channels);
      default -> completed(() -> HttpReply.text(404, "not found"));
    };
  }

  /// Returns the metrics with the series that name collections and users.
  CompletableFuture<HttpReply> metricsWithNames() {
    return namedMetricsPage.get();
  }

  private HttpReply slowQueries(Visibility visible) {
    return HttpReply.json(
        200,
        WireJson.write(
            sources.slowQueries().stream().map(each -> each.visibleTo(visible)).toList()));
  }

  private CompletableFuture<HttpReply> usage(Visibility visible) {
    return sources
        .usage()
        .report()
        .handleAsync(
            (report, failure) ->
                failure == null
                    ? HttpReply.json(200, WireJson.write(report.visibleTo(visible)))
                    : HttpReply.text(
                        503,
                        "the usage needs an active coordinator: "
                            + WireStatus.classify(failure).getMessage()),
            blocking);
  }

  /// Responds with the result of `query` on the active coordinator. Other processes return 503,
  /// because an empty list would wrongly suggest that nothing is pending.
  private <T> CompletableFuture<HttpReply> cluster(Function<Cluster, CompletableFuture<T>> query) {
    Cluster cluster = sources.cluster();
    return cluster == null
        ? completed(() -> HttpReply.text(503, NOT_LEADER))
        : json(() -> query.apply(cluster));
  }

  private CompletableFuture<HttpReply> view(String name, Function<DbException, HttpReply> onError) {
    return sources
        .inspect(name)
        .handle((json, failure) ->
            failure == null
                ? HttpReply.json(200, json.getBytes(StandardCharsets.UTF_8))
                : onError.apply(WireStatus.classify(failure)));
  }

  private <T> CompletableFuture<HttpReply> json(Supplier<CompletableFuture<T>> query) {
    return limited(
        () -> query.get().thenApply(value -> HttpReply.json(200, WireJson.write(value))));
  }

  /// Renders a page unless too many are in progress. Each takes memory in proportion to the catalog
  /// and a place in the coordinator's mailbox.
  private CompletableFuture<HttpReply> limited(Supplier<CompletableFuture<HttpReply>> page) {
    return limited(renderPermits, page);
  }

  private static CompletableFuture<HttpReply> limited(
      Semaphore permits, Supplier<CompletableFuture<HttpReply>> page) {
    if (!permits.tryAcquire()) {
      return completed(() ->
          HttpReply.text(503, "too many concurrent requests for the cluster's state")
              .withHeaders(Map.of("Retry-After", "1")));
    }
    return CompletableFuture.completedFuture(page)
        .thenCompose(Supplier::get)
        .whenComplete((_, _) -> permits.release());
  }

  private static CompletableFuture<HttpReply> completed(Supplier<HttpReply> response) {
    return CompletableFuture.completedFuture(response.get());
  }

  private HttpReply liveness() {
    List<String> problems = sources.livenessProblems();
    return problems.isEmpty()
        ? HttpReply.text(200, "OK")
        : HttpReply.text(500, "restart required: " + String.join("; ", problems));
  }

  private HttpReply readiness() {
    List<String> problems = sources.readinessProblems();
    return problems.isEmpty()
        ? HttpReply.text(200, "OK")
        : HttpReply.text(503, "not ready: " + String.join("; ", problems));
  }

  private record Level(@Nullable String level) {}

  private HttpReply logLevel(HttpCall call) {
    LogLevel level = sources.logLevel();
    if (level == null) {
      return HttpReply.text(404, "the application that embeds the server controls the log level");
    }
    if (call.method().equals("PUT")) {
      if (!level.set(requestedLevel(call))) {
        return HttpReply.text(400, "expected {\"level\": LEVEL} with debug, info, warn or error");
      }
    } else if (!call.method().equals("GET")) {
      return HttpReply.text(405, "method not allowed");
    }
    return HttpReply.json(200, WireJson.write(new Level(level.get())));
  }

  /// Like Milvus, accepts JSON and the form `level=LEVEL`.
  private static String requestedLevel(HttpCall call) {
    String body = new String(call.body(), StandardCharsets.UTF_8).strip();
    try {
      return body.startsWith("level=")
          ? body.substring("level=".length())
          : String.valueOf(WireJson.read(call.body(), Level.class).level());
    } catch (RuntimeException e) {
      return "";
    }
  }

  /// Milvus's health check for REST clients.
  private HttpReply apiHealth() {
    boolean ready = sources.readinessProblems().isEmpty();
    return HttpReply.json(
        ready ? 200 : 503, WireJson.write(Map.of("status", ready ? "ok" : "not ready")));
  }

  private HttpReply health(HttpCall call) {
    List<ComponentHealth> components = sources.health();
    boolean healthy = components.stream().allMatch(ComponentHealth::isHealthy);
    int status = healthy ? 200 : 500;
    String state =
        healthy ? "OK" : "component unhealthy: " + String.join("; ", sources.healthProblems());
    String type = call.header("content-type");
    if (type != null && type.startsWith("application/json")) {
      Map<String, Object> body = new TreeMap<>();
      body.put("state", state);
      body.put("detail", components);
      return HttpReply.json(status, WireJson.write(body));
    }
    return HttpReply.text(status, state);
  }

  private CompletableFuture<String> scrape() {
    return CompletableFuture.supplyAsync(() -> metrics.scrape(sources.nodeId()), blocking);
  }

  private CompletableFuture<HttpReply> scrapeWithNames() {
    return sources
        .usage()
        .series(sources.nodeId(), /* withSizes= */ sources.cluster() != null)
        .thenCombine(scrape(), (series, page) -> metricsReply(series.mergeInto(page)));
  }

  private static HttpReply metricsReply(String page) {
    return new HttpReply(
        200,
        "text/plain; version=0.0.4; charset=utf-8",
        Map.of(),
        page.getBytes(StandardCharsets.UTF_8));
  }

  /// Runs off the event loop because it visits every collection.
  private CompletableFuture<NodeState> status() {
    return Futures.done().thenComposeAsync(_ -> sources.status(), blocking);
  }
}
