package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import com.google.gson.Gson;
import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.elanus.base.config.Settings;
import io.elanus.it.support.RestClient;
import io.elanus.server.node.StandaloneNode;
import io.elanus.testkit.BackgroundWork;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.CsvSource;

/// Compares the recall that the server reports for a poor index with one that the test computes.
/// Samples of the longer vectors scan their codes. The shorter ones have no codes, and enough
/// values that a sample needs more than one slice.
@ParameterizedClass
@CsvSource({"8000, 64, 10", "46000, 31, 12"})
@Timeout(300)
@Tag("simd")
@Tag("full")
class RecallIT {
  private static final Gson GSON = new Gson();

  /// The size of the first sample.
  private static final int QUERIES = 16;

  private static final int K = 10;

  private final Random random = new Random(1);
  private final int dim;
  private final int intrinsicDim;
  private final int[][] rows;
  private final int[][] queries;

  RecallIT(int rowCount, int dim, int intrinsicDim) {
    this.dim = dim;
    this.intrinsicDim = intrinsicDim;
    this.rows = vectors(rowCount);
    this.queries = vectors(QUERIES);
  }

  /// Most of the variance lies in `intrinsicDim` dimensions, as many as leave about half of the
  /// true hits in the nearest list. That share needs a margin on both sides: k-means is seeded with
  /// the segment id, so it varies between runs, with a standard deviation of 0.06.
  private int[][] vectors(int count) {
    int[][] vectors = new int[count][dim];
    for (int[] vector : vectors) {
      Arrays.setAll(vector, i -> random.nextInt(i < intrinsicDim ? 1000 : 10));
    }
    return vectors;
  }

  @Test
  void calculatedAndSampledRecallMatchTheTrueOne(@TempDir Path directory) throws Exception {
    Map<String, String> settings =
        Map.of(
            "proxy.port",
            "0",
            "common.http.managementPort",
            "0",
            "elanus.recall.timeShare",
            "1",
            "elanus.search.recall",
            "0");
    try (StandaloneNode node = StandaloneNode.start(directory, Settings.of(settings));
        RestClient rest = new RestClient(node.uri())) {
      fill(rest, new BackgroundWork(node.managementPort()));

      JsonObject calculated = search(rest, "'limit':10", ",'enable_recall_calculation':true");
      List<Double> expected = trueRecalls(calculated);
      double mean = mean(expected);
      assertThat(mean).isBetween(0.2, 0.8);
      assertThat(recallsOf(calculated)).isEqualTo(expected);
      assertThat(
              recallsOf(search(rest, "'limit':4,'offset':6", ",'enable_recall_calculation':true")))
          .isEqualTo(expected);

      JsonArray sampled = new JsonArray();
      while (sampled.isEmpty()) {
        assertThat(search(rest, "'limit':10", "").has("recalls")).isFalse();
        sampled =
            JsonParser.parseString(get(rest, node, "/api/v1/_cluster/recall")).getAsJsonArray();
      }
      JsonObject sample = sampled.get(0).getAsJsonObject();
      assertThat(sample.get("collection").getAsString()).isEqualTo("poor");
      assertThat(sample.get("recall").getAsDouble()).isCloseTo(mean, within(0.02));
      assertThat(get(rest, node, "/metrics?names=false"))
          .contains("elanus_proxy_sampled_recall{collection_id=\"" + sample.get("collectionId"))
          .doesNotContain("poor");

      // The target corrects the same nprobe, at once or through the effort.
      String target = ",'elanus.search.recall':0.97";
      while (mean(trueRecalls(search(rest, "'limit':10", target))) < 0.95) {
        assertThat(dim).as("only vectors without codes need a correction").isLessThan(32);
      }

      rest.postOk("collections/drop", "{'collectionName':'poor'}");
      assertThat(get(rest, node, "/metrics")).doesNotContain("elanus_proxy_sampled_recall");
    }
  }

  private static double mean(List<Double> values) {
    return values.stream().mapToDouble(Double::doubleValue).average().orElseThrow();
  }

  private void fill(RestClient rest, BackgroundWork background) {
    rest.postOk(
        "collections/create",
        """
        {'collectionName':'poor','schema':{'fields':[
          {'fieldName':'id','dataType':'Int64','isPrimary':true},
          {'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':%d}}]}}\
        """
            .formatted(dim));
    List<Map<String, Object>> data =
        IntStream.range(0, rows.length)
            .mapToObj(i -> Map.<String, Object>of("id", i, "v", rows[i]))
            .toList();
    rest.postOk("entities/insert", GSON.toJsonTree(Map.of("collectionName", "poor", "data", data)));
    rest.postOk("collections/flush", "{'collectionName':'poor'}");
    rest.postOk(
        "indexes/create",
        "{'collectionName':'poor','indexParams':[{'fieldName':'v','indexName':'v','metricType':'L2',"
            + "'indexType':'IVF_FLAT','params':{'nlist':24}}]}");
    rest.postOk("collections/load", "{'collectionName':'poor'}");
    background.awaitIdle();
    // An empty range, which does not count in the sampled recall.
    String explained =
        "{'collectionName':'poor','data':[%s],'explain':true,%s}"
            .formatted(
                GSON.toJson(queries[0]), "'searchParams':{'params':{'radius':1,'nprobe':2}}");
    assertThat(rest.post("entities/search", explained).toString())
        .contains("IVF_FLAT", "effort.requested", "effort.used", "nprobe=2")
        .doesNotContain("exact scan");
    String selective = explained.replace("'explain'", "'filter':'id < 3','explain'");
    assertThat(rest.post("entities/search", selective).toString()).contains("exact scan");
  }

  private JsonObject search(RestClient rest, String window, String params) {
    JsonObject response =
        rest.post(
            "entities/search",
            "{'collectionName':'poor','data':%s,%s,'searchParams':{'params':{'nprobe':1%s}}}"
                .formatted(GSON.toJson(queries), window, params));
    assertThat(response.get("code").getAsInt()).as("%s", response).isZero();
    return response;
  }

  private static List<Double> recallsOf(JsonObject response) {
    return response.getAsJsonArray("recalls").asList().stream().map(r -> r.getAsDouble()).toList();
  }

  private List<Double> trueRecalls(JsonObject response) {
    JsonArray hits = response.getAsJsonArray("data");
    List<Double> recalls = new ArrayList<>();
    for (int q = 0; q < QUERIES; q++) {
      int[] query = queries[q];
      int[] distances = Arrays.stream(rows).mapToInt(row -> distance(query, row)).toArray();
      int[] sorted = distances.clone();
      Arrays.sort(sorted);
      long trueHits =
          hits.asList().subList(q * K, q * K + K).stream()
              .filter(hit -> distances[hit.getAsJsonObject().get("id").getAsInt()] <= sorted[K - 1])
              .count();
      recalls.add((double) trueHits / K);
    }
    return recalls;
  }

  private static int distance(int[] a, int[] b) {
    int sum = 0;
    for (int i = 0; i < a.length; i++) {
      sum += (a[i] - b[i]) * (a[i] - b[i]);
    }
    return sum;
  }

  private static String get(RestClient rest, StandaloneNode node, String path) throws Exception {
    URI uri = URI.create("http://127.0.0.1:" + node.managementPort() + path);
    return rest.http()
        .send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString())
        .body();
  }
}
