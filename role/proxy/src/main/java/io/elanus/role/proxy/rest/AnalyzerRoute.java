package io.elanus.role.proxy.rest;

import static io.elanus.role.proxy.rest.RestJson.NODES;

import io.elanus.engine.text.analyzer.TermId;
import io.elanus.engine.text.token.Token;
import io.elanus.role.proxy.api.AnalyzerRequest;
import io.elanus.role.proxy.api.ProxyApi;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// `/common/run_analyzer` (rest-v2.md).
///
/// Thread-safe: stateless.
final class AnalyzerRoute {
  private final ProxyApi proxy;

  AnalyzerRoute(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(Map<String, RouteHandler> routes) {
    routes.put("/common/run_analyzer", this::run);
  }

  private CompletableFuture<ObjectNode> run(RestCall call) {
    call.requiredNode("text");
    boolean detail = call.flag("withDetail", false);
    boolean hash = call.flag("withHash", false);
    AnalyzerRequest request =
        new AnalyzerRequest(
            call.text("analyzerParams", ""),
            call.database(),
            call.text("collectionName", ""),
            call.text("fieldName", ""),
            call.texts("analyzerNames"),
            call.texts("text"));
    return proxy
        .runAnalyzer(call.context(), request)
        .thenApply(results -> {
          ObjectNode data = NODES.objectNode();
          data.set(
              "results",
              JsonChunks.lazyArray(results.size(), i -> result(results.get(i), detail, hash)));
          return RestJson.data(data);
        });
  }

  private static JsonNode result(List<Token> tokens, boolean detail, boolean hash) {
    return NODES
        .objectNode()
        .set(
            "tokens",
            JsonChunks.lazyArray(tokens.size(), i -> toJson(tokens.get(i), detail, hash)));
  }

  private static JsonNode toJson(Token token, boolean detail, boolean hash) {
    ObjectNode out = NODES.objectNode();
    out.put("token", token.term());
    if (detail) {
      out.put("startOffset", token.start());
      out.put("endOffset", token.end());
      out.put("position", token.position());
      out.put("positionLength", token.positionLength());
    }
    if (hash) {
      out.put("hash", TermId.of(token.term()));
    }
    return out;
  }
}
