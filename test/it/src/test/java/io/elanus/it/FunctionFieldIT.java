package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.elanus.it.support.RestClient;
import io.elanus.it.support.ServerProcess;
import io.elanus.testkit.BackgroundWork;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Adds functions and their output fields to a loaded collection (`late`) and compares it with one
/// that was created with them (`early`), also after a crash, flush, compaction and reload.
@Timeout(value = 240, unit = TimeUnit.SECONDS)
@Tag("full")
class FunctionFieldIT {
  private static final List<String> NAMES = List.of("late", "early");
  private static final String TERMS = "{'fieldName':'terms','dataType':'SparseFloatVector'}";
  private static final String SIGNATURE =
      "{'fieldName':'signature','dataType':'BinaryVector','elementTypeParams':{'dim':512}}";
  private static final String BM25 =
      "{'name':'f','type':'BM25','inputFieldNames':['text'],'outputFieldNames':['terms']}";
  private static final String MIN_HASH =
      "{'name':'g','type':'MinHash','inputFieldNames':['text'],'outputFieldNames':['signature'],"
          + "'params':{'num_hashes':16}}";
  private static final String SCHEMA =
      """
      {'collectionName':'%s','consistencyLevel':'Strong','schema':{'fields':[
        {'fieldName':'id','dataType':'Int64','isPrimary':true},
        {'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':2}},
        {'fieldName':'text','dataType':'VarChar',
         'elementTypeParams':{'max_length':99,'enable_analyzer':true}}%s],'functions':[%s]},
       'indexParams':[{'fieldName':'v','metricType':'L2','indexType':'HNSW'}%s]}\
      """;

  @TempDir Path directory = Path.of("unset");

  private final BackgroundWork background = BackgroundWork.onFreePort();

  private ServerProcess start() throws Exception {
    return ServerProcess.start(
        directory,
        List.of(
            "--enable-native-access=ALL-UNNAMED",
            "-Dset.common.http.managementPort=" + background.managementPort()));
  }

  private static JsonObject request(String collection, String members) {
    JsonObject body = JsonParser.parseString("{" + members + "}").getAsJsonObject();
    body.addProperty("collectionName", collection);
    return body;
  }

  private static void forBoth(RestClient rest, String route, String members) {
    NAMES.forEach(name -> rest.postOk(route, request(name, members)));
  }

  private static void insert(RestClient rest, int from, String... texts) {
    JsonArray rows = new JsonArray();
    for (int i = 0; i < texts.length; i++) {
      rows.add(
          JsonParser.parseString(
              "{'id':%d,'v':[%d,0],'text':'%s'}".formatted(from + i, from + i, texts[i])));
    }
    forBoth(rest, "entities/insert", "'data':" + rows);
  }

  private static JsonArray search(RestClient rest, String collection, String field, String text) {
    return rest.rows(
        "entities/search",
        request(
            collection,
            "'annsField':'%s','data':['%s'],'limit':20,'outputFields':['id','text']"
                .formatted(field, text)));
  }

  private static void assertSameResults(RestClient rest, int rowsWithAlpha) {
    for (String text : List.of("alpha", "beta gamma", "new words")) {
      for (String field : List.of("terms", "signature")) {
        JsonArray late = search(rest, "late", field, text);
        assertThat(late).as(field + " near " + text).isEqualTo(search(rest, "early", field, text));
      }
    }
    assertThat(search(rest, "late", "terms", "alpha")).hasSize(rowsWithAlpha);
  }

  @Test
  void addedFunctionAppliesToExistingAndNewRows() throws Exception {
    try (ServerProcess server = start();
        RestClient rest = new RestClient(server.uri())) {
      rest.postOk("collections/create", SCHEMA.formatted("late", "", "", ""));
      rest.postOk(
          "collections/create",
          SCHEMA.formatted(
              "early",
              "," + TERMS + "," + SIGNATURE,
              BM25 + "," + MIN_HASH,
              ",{'fieldName':'terms','metricType':'BM25'},"
                  + "{'fieldName':'signature','metricType':'MHJACCARD','indexType':'MINHASH_LSH'}"));
      insert(rest, 1, "alpha beta", "gamma alpha alpha", "beta");
      forBoth(rest, "collections/flush", "");
      insert(rest, 10, "alpha growing", "gamma");
      forBoth(rest, "entities/delete", "'filter':'id == 1'");

      String longShingles = MIN_HASH.replace("'num_hashes':16", "'shingle_size':257");
      JsonObject rejected =
          rest.post(
              "collections/add_function_field",
              request("late", "'function':" + longShingles + ",'outputField':" + SIGNATURE));
      assertThat(rejected.get("message").getAsString()).contains("at most 256");

      addFunctionField(rest, BM25, TERMS, "");
      addFunctionField(
          rest,
          MIN_HASH,
          SIGNATURE,
          ",'indexParams':{'fieldName':'signature','metricType':'MHJACCARD',"
              + "'indexType':'MINHASH_LSH','indexName':'near'}");

      assertSameResults(rest, 2);
      JsonObject described =
          rest.postOk("collections/describe", request("late", "")).getAsJsonObject();
      assertThat(described.getAsJsonArray("indexes")).hasSize(3);
      insert(rest, 20, "new words", "alpha");
      assertSameResults(rest, 3);
      server.kill();
    }
    try (ServerProcess server = start();
        RestClient rest = new RestClient(server.uri())) {
      assertSameResults(rest, 3);
      forBoth(rest, "collections/flush", "");
      background.awaitIdle();
      assertSameResults(rest, 3);
      NAMES.forEach(rest::compact);
      background.awaitIdle();
      assertSameResults(rest, 3);
      forBoth(rest, "collections/release", "");
      forBoth(rest, "collections/load", "");
      NAMES.forEach(rest::awaitLoaded);
      assertSameResults(rest, 3);

      rest.postOk("collections/drop_function_field", request("late", "'functionName':'f'"));
      assertThat(
              rest.post("entities/search", request("late", "'annsField':'terms','data':['alpha']")))
          .matches(response -> response.get("code").getAsInt() != 0);
    }
  }

  private static void addFunctionField(
      RestClient rest, String function, String field, String more) {
    rest.postOk(
        "collections/add_function_field",
        request("late", "'function':" + function + ",'outputField':" + field + more));
  }
}
