package io.elanus.server.transport;

import io.elanus.base.error.ErrorCode;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.http.HttpAdmission;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpHandler;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.http.OriginList;
import io.netty.util.NetUtil;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/// Protects a port against cross-site request forgery and DNS rebinding. It checks `Origin`,
/// `Sec-Fetch-Site` and `Host`, and adds the CORS headers for allowed origins. Clients other than
/// browsers send neither of the first two headers.
///
/// Thread-safe.
public final class BrowserGuard implements HttpHandler.Admitting {
  private final OriginList origins;
  private final Set<String> hosts = new HashSet<>();
  private final boolean checksHost;
  private final HttpHandler next;
  private volatile boolean acceptsOwnOrigin;

  /// Creates a guard that passes accepted requests to `next`.
  ///
  /// @param bind the name or address that the port listens on
  /// @param isLoopback whether `bind` is a loopback address
  public BrowserGuard(BrowserConfig config, String bind, boolean isLoopback, HttpHandler next) {
    this.origins = config.origins();
    this.next = next;
    Arrays.stream(config.allowedHosts().split(","))
        .filter(host -> !host.isBlank())
        .forEach(host -> hosts.add(hostName(host.strip())));
    this.checksHost = hosts.isEmpty() ? isLoopback : !hosts.contains("*");
    hosts.add("localhost");
    hosts.add(bind.toLowerCase(Locale.ROOT));
  }

  /// Also accepts requests from the port's own pages, if they were loaded from a trusted host name.
  public BrowserGuard acceptingOwnOrigin() {
    acceptsOwnOrigin = true;
    return this;
  }

  @Override
  public CompletableFuture<HttpAdmission> admit(HttpCall call) {
    String host = call.header("host");
    if (checksHost && host != null && !isAllowed(hostName(host))) {
      return reject("the Host header is not listed in the setting elanus.http.allowedHosts");
    }
    String origin = call.header("origin");
    if (origin == null) {
      return isCrossSite(call)
          ? reject("cross-site requests need an Origin listed in elanus.http.allowedOrigins")
          : next.admit(call);
    }
    // An origin equal to Host is also what a DNS rebinding attack looks like.
    if (acceptsOwnOrigin
        && host != null
        && (origin.equals("http://" + host) || origin.equals("https://" + host))) {
      return isAllowed(hostName(host))
          ? next.admit(call)
          : reject("the Host header is not listed in the setting elanus.http.allowedHosts");
    }
    if (!origins.contains(origin)) {
      return reject("the Origin header is not listed in the setting elanus.http.allowedOrigins");
    }
    CompletableFuture<HttpAdmission> admission =
        call.method().equals("OPTIONS")
            ? CompletableFuture.completedFuture(HttpAdmission.reply(preflight(call)))
            : next.admit(call);
    Map<String, String> cors = Map.of("Access-Control-Allow-Origin", origin, "Vary", "Origin");
    return admission.thenApply(admitted -> admitted.mapReply(reply -> reply.withHeaders(cors)));
  }

  private static HttpReply preflight(HttpCall call) {
    return HttpReply.text(204, "")
        .withHeaders(
            Map.of(
                "Access-Control-Allow-Methods",
                "POST, GET, OPTIONS",
                "Access-Control-Allow-Headers",
                call.headers().getOrDefault("access-control-request-headers", "")));
  }

  /// Returns whether another site triggered a request that has no `Origin`, as happens for images,
  /// scripts and frames. Following a plain link is harmless and does not count.
  private static boolean isCrossSite(HttpCall call) {
    String site = call.header("sec-fetch-site");
    if (site == null || site.equals("same-origin") || site.equals("none")) {
      return false;
    }
    boolean isLink =
        call.method().equals("GET")
            && call.query().isEmpty()
            && "document".equals(call.header("sec-fetch-dest"));
    return !isLink;
  }

  /// An IP address involves no DNS, so it cannot be rebound.
  private boolean isAllowed(String name) {
    return hosts.contains(name)
        || NetUtil.isValidIpV4Address(name)
        || NetUtil.isValidIpV6Address(name);
  }

  private static String hostName(String authority) {
    int colon = authority.lastIndexOf(':');
    String name = colon > authority.lastIndexOf(']') ? authority.substring(0, colon) : authority;
    return name.toLowerCase(Locale.ROOT);
  }

  private static CompletableFuture<HttpAdmission> reject(String message) {
    Map<String, Object> body =
        new TreeMap<>(
            Map.of("code", ErrorCode.PRIVILEGE_NOT_PERMITTED.number(), "message", message));
    return CompletableFuture.completedFuture(
        HttpAdmission.reply(HttpReply.json(403, WireJson.write(body))));
  }
}
