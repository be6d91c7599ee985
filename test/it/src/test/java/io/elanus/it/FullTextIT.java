package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import io.elanus.it.support.RestClient;
import io.elanus.server.embedded.Elanus;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Compares BM25 search with a brute-force scorer. Scores must be exact across shards and segments,
/// and after deletes and a restart.
@Timeout(value = 240, unit = TimeUnit.SECONDS)
class FullTextIT {
  private static final Map<String, String> SETTINGS =
      Map.of("quotaAndLimits.flushRate.enabled", "false");

  private static final double K1 = 1.5;
  private static final double B = 0.6;
  private static final List<String> QUERIES =
      List.of("w3 w7", "w0 w0 w20", "w49", "nowhere", "w5 w6 w8 w40 w41");

  @TempDir Path directory;

  /// The text of every live row, by id.
  private final Map<Integer, String> documents = new TreeMap<>();

  private final Random random = new Random(5);

  private static void create(RestClient rest, int shards) {
    rest.postOk(
        "collections/create",
        """
        {'collectionName':'texts','schema':{'fields':[
          {'fieldName':'id','dataType':'Int64','isPrimary':true},
          {'fieldName':'text','dataType':'VarChar',
           'elementTypeParams':{'max_length':500,'enable_analyzer':true,'enable_match':true}},
          {'fieldName':'terms','dataType':'SparseFloatVector'}],
          'functions':[{'name':'f','type':'BM25','inputFieldNames':['text'],
           'outputFieldNames':['terms']}]},
         'indexParams':[{'fieldName':'terms','indexType':'SPARSE_INVERTED_INDEX',
           'metricType':'BM25','params':{'bm25_k1':1.5,'bm25_b':0.6}}],
         'params':{'consistencyLevel':'Strong','shardsNum':%d}}\
        """
            .formatted(shards));
  }

  /// Returns a document with a skewed term distribution: `w0` is the most frequent term.
  private String randomText() {
    StringBuilder text = new StringBuilder();
    for (int length = 1 + random.nextInt(20); length > 0; length--) {
      text.append('w').append((int) (50 * Math.pow(random.nextDouble(), 3))).append(' ');
    }
    return text.toString();
  }

  private void write(RestClient rest, String route, int from, int to) {
    JsonArray rows = new JsonArray();
    for (int id = from; id < to; id++) {
      documents.put(id, randomText());
      JsonObject row = new JsonObject();
      row.addProperty("id", id);
      row.addProperty("text", documents.get(id));
      rows.add(row);
    }
    JsonObject body = new JsonObject();
    body.addProperty("collectionName", "texts");
    body.add("data", rows);
    rest.postOk(route, body);
  }

  /// Returns the exact BM25 score of every matching document, by id. Documents end with a space, so
  /// splitting one yields an extra empty part.
  private Map<Integer, Double> scores(String query) {
    double length = 0;
    for (String text : documents.values()) {
      length += text.split(" ", -1).length - 1;
    }
    double average = length / documents.size();
    Map<Integer, Double> scores = new TreeMap<>();
    for (String term : query.split(" ", -1)) {
      double docFreq =
          documents.values().stream().filter(t -> new HashSet<>(words(t)).contains(term)).count();
      double idf = Math.log(1 + (documents.size() - docFreq + 0.5) / (docFreq + 0.5));
      documents.forEach((id, text) -> {
        List<String> words = words(text);
        double termFreq = words.stream().filter(term::equals).count();
        if (termFreq > 0) {
          double saturated = termFreq + K1 * (1 - B + B * words.size() / average);
          scores.merge(id, idf * termFreq * (K1 + 1) / saturated, Double::sum);
        }
      });
    }
    return scores;
  }

  private static List<String> words(String text) {
    return List.of(text.strip().split(" ", -1));
  }

  private void check(RestClient rest) {
    for (String query : QUERIES) {
      Map<Integer, Double> expected = scores(query);
      List<Double> best =
          expected.values().stream().sorted(Comparator.reverseOrder()).limit(10).toList();
      JsonArray hits =
          rest.postOk(
                  "entities/search",
                  "{'collectionName':'texts','data':['%s'],'annsField':'terms','limit':10}"
                      .formatted(query))
              .getAsJsonArray();

      List<Double> found = new ArrayList<>();
      for (JsonElement hit : hits) {
        double score = hit.getAsJsonObject().get("distance").getAsDouble();
        int id = hit.getAsJsonObject().get("id").getAsInt();
        assertThat(score).as("%s in %s", query, id).isCloseTo(expected.get(id), within(1e-4));
        found.add(score);
      }
      assertThat(found).as(query).hasSameSizeAs(best);
      for (int i = 0; i < best.size(); i++) {
        assertThat(found.get(i)).as(query).isCloseTo(best.get(i), within(1e-4));
      }
    }
  }

  /// The analyzer needs minutes for these rows.
  @Test
  void slowAnalyzerDelaysNeitherFlushesNorOtherTermFiles() throws IOException {
    try (Elanus db = Elanus.start(directory, SETTINGS);
        RestClient rest = new RestClient(db.uri())) {
      rest.postOk(
          "collections/create",
          """
          {'collectionName':'slow','schema':{'fields':[
            {'fieldName':'id','dataType':'Int64','isPrimary':true},
            {'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':2}},
            {'fieldName':'text','dataType':'VarChar','elementTypeParams':{'max_length':65535,
             'enable_analyzer':true,'enable_match':true,'analyzer_params':{'tokenizer':'whitespace',
             'filter':[{'type':'regex','expr':'(?:[a-y]?){1000}(?:[a-x]?){1000}z'}]}}}]}}\
          """);
      String row = "{'id':1,'v':[1,2],'text':'" + "a".repeat(65_000) + "z'}";
      rest.postOk(
          "entities/insert",
          "{'collectionName':'slow','data':" + Collections.nCopies(50, row) + "}");
      rest.postOk("collections/flush", "{'collectionName':'slow'}");

      create(rest, 1);
      write(rest, "entities/insert", 0, 1100);
      rest.postOk("collections/flush", "{'collectionName':'texts'}");
      checkMatches(rest);
      while (!hasTermFile() && !Thread.currentThread().isInterrupted()) {
        new CompletableFuture<Void>().completeOnTimeout(null, 20, TimeUnit.MILLISECONDS).join();
      }
      checkMatches(rest);
      rest.postOk("collections/drop", "{'collectionName':'slow'}");
    }
    try (Elanus db = Elanus.start(directory, SETTINGS);
        RestClient rest = new RestClient(db.uri())) {
      rest.postOk("collections/load", "{'collectionName':'texts'}");
      checkMatches(rest);
    }
  }

  private boolean hasTermFile() {
    try (Stream<Path> files = Files.walk(directory.resolve("objects/indexes"))) {
      return files.anyMatch(file -> file.getFileName().toString().matches("-\\d+-\\d+"));
    } catch (IOException | UncheckedIOException e) {
      return false; // The directory does not exist yet, or is changing.
    }
  }

  private void checkMatches(RestClient rest) {
    JsonArray rows =
        rest.postOk(
                "entities/query",
                "{'collectionName':'texts','filter':'text_match(text, \\'w49\\')','outputFields':['id'],'limit':2000}")
            .getAsJsonArray();
    assertThat(rows.asList())
        .extracting(row -> row.getAsJsonObject().get("id").getAsInt())
        .containsExactlyInAnyOrderElementsOf(scores("w49").keySet());
  }

  @Test
  void scoresUseCollectionWideStatistics() throws IOException {
    String flush = "{'collectionName':'texts'}";
    try (Elanus db = Elanus.start(directory, SETTINGS);
        RestClient rest = new RestClient(db.uri())) {
      create(rest, 2);
      write(rest, "entities/insert", 0, 400);
      check(rest);
      rest.postOk("collections/flush", flush);
      write(rest, "entities/insert", 400, 700);
      check(rest);
      rest.postOk("collections/flush", flush);
      rest.postOk("entities/delete", "{'collectionName':'texts','filter':'id < 100'}");
      documents.keySet().removeIf(id -> id < 100);
      write(rest, "entities/upsert", 350, 450);
      check(rest);
    }
    try (Elanus db = Elanus.start(directory, SETTINGS);
        RestClient rest = new RestClient(db.uri())) {
      check(rest);
    }
  }
}
