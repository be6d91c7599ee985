package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import io.elanus.base.config.Settings;
import io.elanus.it.support.RestClient;
import io.elanus.it.support.SdkCalls;
import io.elanus.server.node.StandaloneNode;
import io.milvus.orm.iterator.QueryIterator;
import io.milvus.v2.client.MilvusClientV2;
import io.milvus.v2.service.vector.request.QueryIteratorReq;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests that each kind of read reopens a closed collection and finds the writes made meanwhile.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class IdleCollectionIT {
  private static final Map<String, String> SETTINGS =
      Map.of(
          "proxy.port", "0",
          "common.http.managementPort", "0",
          "elanus.idle.timeout", "100ms",
          "elanus.streaming.sealCheckInterval", "50ms",
          "queryCoord.checkInterval", "20ms");

  private static JsonElement post(RestClient rest, String route, String members) {
    return rest.postOk(route, ("{'collectionName':'c'" + members + "}").replace('\'', '"'));
  }

  /// Waits for the collection to be closed, while polling it as a monitoring tool would.
  private static void awaitClosed(StandaloneNode node, RestClient rest) throws Exception {
    HttpRequest metrics =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + node.managementPort() + "/metrics"))
            .build();
    do {
      new CompletableFuture<Void>().completeOnTimeout(null, 50, TimeUnit.MILLISECONDS).join();
      assertThat(post(rest, "collections/get_load_state", "").toString())
          .contains("LoadStateLoaded");
      post(rest, "collections/describe", "");
      post(rest, "collections/get_stats", "");
    } while (!rest.http()
        .send(metrics, HttpResponse.BodyHandlers.ofString())
        .body()
        .contains("\nelanus_querycoord_closed_collections 1"));
    assertThat(post(rest, "collections/describe", "").toString()).contains("\"closed\":true");
  }

  private static String row(int id) {
    return "{'id':" + id + ",'vector':[" + id + ",1],'n':" + id + "}";
  }

  private static String rows(RestClient rest, String level) {
    String members = ",'filter':'id > 0','outputFields':['n'],'consistencyLevel':'" + level + "'";
    return post(rest, "entities/query", members).getAsJsonArray().asList().stream()
        .map(row -> row.getAsJsonObject().get("n").getAsInt())
        .toList()
        .toString();
  }

  @Test
  void readsReopenWithAllWrites() throws Exception {
    try (StandaloneNode node = StandaloneNode.startInMemory(Settings.of(SETTINGS));
        RestClient rest = new RestClient(node.uri())) {
      post(rest, "collections/create", ",'dimension':2");
      rest.awaitLoaded("c");
      post(rest, "entities/insert", ",'data':[" + row(1) + "," + row(2) + "," + row(3) + "]");
      MilvusClientV2 client = SdkCalls.connect(node.uri());
      try {
        QueryIterator pages =
            client.queryIterator(
                QueryIteratorReq.builder().collectionName("c").batchSize(2).build());
        assertThat(pages.next()).hasSize(2);

        awaitClosed(node, rest);
        post(rest, "entities/insert", ",'data':[" + row(4) + "]");
        post(rest, "entities/delete", ",'filter':'id in [3]'");
        assertThat(pages.next()).extracting(row -> row.get("id")).isEqualTo(List.of(3L));
      } finally {
        client.close();
      }

      awaitClosed(node, rest);
      post(rest, "entities/upsert", ",'partialUpdate':true,'data':[{'id':2,'n':20}]");
      awaitClosed(node, rest);
      post(rest, "entities/delete", ",'filter':'n == 1'");
      awaitClosed(node, rest);
      post(rest, "entities/insert", ",'data':[" + row(5) + "]");
      assertThat(rows(rest, "Eventually")).isEqualTo("[20, 4, 5]");
      awaitClosed(node, rest);
      assertThat(rows(rest, "Bounded")).isEqualTo("[20, 4, 5]");
      assertThat(node.activity().reads()).isPositive();
    }
  }
}
