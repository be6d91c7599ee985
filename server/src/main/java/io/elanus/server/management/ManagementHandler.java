package io.elanus.server.management;

import io.elanus.server.management.NodeState.Broadcast;
import io.elanus.server.management.NodeState.Channel;
import io.elanus.server.management.NodeState.Lock;
import io.elanus.server.management.NodeState.Waiting;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpHandler;
import io.elanus.wire.http.HttpReply;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Answers of the management port (ops.md, section 1): `/healthz`, `/livez`, `/metrics`, the status
/// page at `/` and `/webui/`, its data at `/api/v1/_cluster/info`, and reads explained at
/// `/explain`. What a stuck schema change needs has paths of its own, which ask for nothing else:
/// `_cluster/broadcasts`, `locks` and `channels` (rule B-42).
///
/// Thread-safe: stateless but for what it asks.
public final class ManagementHandler implements HttpHandler {
  /// A role's health: `code` is `Healthy`, `StandBy`, `Initializing`, `Abnormal` or `Stopping`.
  public record ComponentHealth(String name, String code) {
    boolean isHealthy() {
      return code.equals("Healthy") || code.equals("StandBy");
    }
  }

  /// Where the answers come from.
  public interface Sources {
    List<ComponentHealth> health();

    CompletableFuture<NodeState> status();

    /// What only the active coordinator knows; null when that is not here.
    @Nullable Cluster cluster();
  }

  /// The cluster as its active coordinator sees it.
  public interface Cluster {
    CompletableFuture<Broadcasts> broadcasts();

    CompletableFuture<List<Lock>> locks();

    CompletableFuture<List<Channel>> channels();
  }

  /// Schema changes under way, and the requests that wait for their keys before they can begin.
  public record Broadcasts(List<Broadcast> broadcasts, List<Waiting> waiting) {}

  private final Sources sources;
  private final PrometheusMeterRegistry metrics;
  private final JvmMeters jvm;
  private final @Nullable ExplainPage explain;
  private final Executor blocking;

  /// `rest` is the edge for clients, null when this process has none; `blocking` renders metrics,
  /// which may be large.
  public ManagementHandler(
      Sources sources,
      @Nullable HttpHandler rest,
      PrometheusMeterRegistry metrics,
      Executor blocking) {
    this.sources = sources;
    this.explain = rest == null ? null : new ExplainPage(rest);
    this.metrics = metrics;
    this.jvm = new JvmMeters(metrics);
    this.blocking = blocking;
  }

  @Override
  public CompletableFuture<HttpReply> handle(HttpCall call) {
    if (!call.method().equals("GET") && !call.method().equals("HEAD")) {
      return completed(() -> HttpReply.text(405, "method not allowed"));
    }
    return switch (call.path()) {
      case "/healthz" -> completed(() -> health(call));
      case "/livez" -> completed(() -> HttpReply.text(200, "OK"));
      case "/metrics", "/metrics_default" -> CompletableFuture.supplyAsync(this::scrape, blocking);
      case "/", "/webui", "/webui/" -> status().thenApply(StatusPage::render);
      case "/explain" ->
          explain == null
              ? completed(() -> HttpReply.text(503, "this process serves no clients"))
              : explain.handle(call);
      case "/api/v1/_cluster/info" ->
          status().thenApply(state -> HttpReply.json(200, WireJson.write(state)));
      case "/api/v1/_cluster/broadcasts" -> cluster(Cluster::broadcasts);
      case "/api/v1/_cluster/locks" -> cluster(Cluster::locks);
      case "/api/v1/_cluster/channels" -> cluster(Cluster::channels);
      default -> completed(() -> HttpReply.text(404, "not found"));
    };
  }

  /// An empty answer of a process that doesn't know would say that all is well.
  private <T> CompletableFuture<HttpReply> cluster(Function<Cluster, CompletableFuture<T>> query) {
    Cluster cluster = sources.cluster();
    return cluster == null
        ? completed(() -> HttpReply.text(503, "only the active coordinator knows this"))
        : query.apply(cluster).thenApply(value -> HttpReply.json(200, WireJson.write(value)));
  }

  private static CompletableFuture<HttpReply> completed(Supplier<HttpReply> reply) {
    return CompletableFuture.completedFuture(reply.get());
  }

  private HttpReply health(HttpCall call) {
    List<ComponentHealth> components = sources.health();
    boolean healthy = components.stream().allMatch(ComponentHealth::isHealthy);
    int status = healthy ? 200 : 500;
    String type = call.header("content-type");
    if (type != null && type.startsWith("application/json")) {
      Map<String, Object> body = new TreeMap<>();
      body.put("state", healthy ? "OK" : "component unhealthy");
      body.put("detail", components);
      return HttpReply.json(status, WireJson.write(body));
    }
    return HttpReply.text(status, healthy ? "OK" : "component unhealthy: " + components);
  }

  private HttpReply scrape() {
    jvm.bindOnce();
    return new HttpReply(
        200,
        "text/plain; version=0.0.4; charset=utf-8",
        Map.of(),
        metrics.scrape().getBytes(StandardCharsets.UTF_8));
  }

  /// Off the event loop: it asks for every collection.
  private CompletableFuture<NodeState> status() {
    return CompletableFuture.supplyAsync(sources::status, blocking).thenCompose(state -> state);
  }
}
