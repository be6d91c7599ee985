package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.engine.text.analyzer.TermId;
import io.elanus.engine.text.token.Token;
import io.elanus.frontend.rest.convert.JsonChunks;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.AnalyzerRequest;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// The route that runs a text analyzer.
///
/// Thread-safe.
final class AnalyzerRoutes {
  private final ProxyApi proxy;

  AnalyzerRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/common/run_analyzer", Operation.RUN_ANALYZER)
            .summary("Tokenizes text with an analyzer")
            .required("text")
            .optional(
                "analyzerParams",
                "withDetail",
                "withHash",
                "collectionName",
                "fieldName",
                "analyzerNames")
            .handler(this::run));
  }

  private CompletableFuture<ObjectNode> run(RestCall call) {
    call.requireNode("text");
    boolean detail = call.getBoolean("withDetail", false);
    boolean hash = call.getBoolean("withHash", false);
    AnalyzerRequest request =
        new AnalyzerRequest(
            call.getString("analyzerParams", ""),
            call.database(),
            call.getString("collectionName", ""),
            call.getString("fieldName", ""),
            call.getStrings("analyzerNames"),
            call.getStrings("text"));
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
