package io.elanus.server.management;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.service.CallContext;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests the requests that [ExplainPage] sends and the HTML that it renders.
class ExplainPageTest {
  private final List<HttpCall> reads = new ArrayList<>();

  /// Renders the page for the form values in `query`, with a REST handler that records the request
  /// in `reads` and returns `response`.
  private String page(String response, Map<String, String> query) {
    ExplainPage page =
        new ExplainPage(call -> {
          reads.add(call);
          byte[] body = response.getBytes(StandardCharsets.UTF_8);
          return CompletableFuture.completedFuture(HttpReply.json(200, body));
        });
    Map<String, String> headers = Map.of("authorization", "Bearer x");
    HttpCall call =
        new HttpCall(
            "GET", "/explain", query, headers, new byte[0], CallContext.background("test"));
    return new String(page.handle(call).join().body(), StandardCharsets.UTF_8);
  }

  private String requestBody(int read) {
    return new String(reads.get(read).body(), StandardCharsets.UTF_8);
  }

  @Test
  void sendsNoRequestWithoutCollection() {
    assertThat(page("", Map.of())).contains("<form").doesNotContain("<h2>");
    assertThat(reads).isEmpty();
  }

  @Test
  void rendersExecutionSteps() {
    String response =
        """
        {"code":0,"data":[{},{}],"explain":{"step":"Read","startUs":0,"us":2000,"steps":[
          {"step":"Segment-Search","startUs":500,"us":1000,"segment":7,"segment.state":"sealed",
           "rows":30,"rows.passed":3,"filter.plan":"a < 5","index":"HNSW"},
          {"step":"Delegator-Search","startUs":0,"us":1,"filter":"a < 5","segments.skipped":4},
          {"step":"other <b>","startUs":0,"us":1,"what":"it & that","failure":"broke"}]}}\
        """;

    assertThat(page(response, Map.of("collection", "c", "vector", "[0.5, 1]", "filter", "a < 5")))
        .contains("2 rows in 2.00 ms")
        .contains("sealed segment 7")
        .contains("filter a &lt; 5; pruned 4 more segments")
        .contains("3 of 30 rows passed; filter by a &lt; 5; vector index HNSW")
        .contains("margin-left:25%;width:50%")
        .contains("other &lt;b&gt;")
        .contains("what it &amp; that — failed: broke");
    assertThat(reads.getFirst().path()).isEqualTo("/v2/vectordb/entities/search");
    assertThat(reads.getFirst().header("authorization")).isEqualTo("Bearer x");
    assertThat(requestBody(0)).contains("\"data\":[[0.5,1]]").contains("\"explain\":true");
  }

  @Test
  void showsEscapedErrorOfRejectedRead() {
    assertThat(page("{\"code\":100,\"message\":\"no <i>\"}", Map.of("collection", "\"><i>")))
        .contains("no &lt;i&gt;")
        .contains("value=\"&quot;&gt;&lt;i&gt;\"")
        .doesNotContain("<i>");
    assertThat(reads.getFirst().path()).isEqualTo("/v2/vectordb/entities/query");
  }

  @Test
  void searchesByTextAndByPrimaryKey() {
    String response = "{\"code\":100,\"message\":\"\"}";
    page(response, Map.of("collection", "c", "vector", "red fox"));
    page(response, Map.of("collection", "c", "key", "7"));

    assertThat(requestBody(0)).contains("\"data\":[\"red fox\"]");
    assertThat(requestBody(1)).contains("\"ids\":[\"7\"]");
  }
}
