package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.elanus.it.support.RestClient;
import io.elanus.server.embedded.Elanus;
import io.elanus.testkit.BackgroundWork;
import io.elanus.testkit.HostileJson;
import io.elanus.testkit.Scale;
import io.elanus.testkit.Seeds;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests that JSON filters keep their results while rows move from the WAL to compacted segments
/// with shredded files.
@Timeout(value = 600, unit = TimeUnit.SECONDS)
class ShreddedJsonIT {
  private static final String COLLECTION = "{'collectionName':'docs'}";
  private static final int SHARDS = 3;
  private static final int ROWS_PER_FLUSH = 600;

  @TempDir Path directory = Path.of("unset");

  private final BackgroundWork background = BackgroundWork.onFreePort();

  private Elanus db;
  private RestClient rest;

  @BeforeEach
  void start() throws IOException {
    db =
        Elanus.start(
            directory,
            background.settings(
                Map.of(
                    "quotaAndLimits.flushRate.enabled", "false",
                    "indexCoord.segment.minSegmentNumRowsToEnableIndex", "64")));
    rest = new RestClient(db.uri());
  }

  @AfterEach
  void stop() {
    rest.close();
    db.close();
  }

  private void create() {
    rest.postOk(
        "collections/create",
        """
        {'collectionName':'docs','schema':{'enableDynamicField':true,'fields':[
          {'fieldName':'id','dataType':'Int64','isPrimary':true},
          {'fieldName':'meta','dataType':'JSON','nullable':true},
          {'fieldName':'vector','dataType':'FloatVector','elementTypeParams':{'dim':2}}]},
         'indexParams':[{'fieldName':'vector','indexType':'FLAT','metricType':'L2'}],
         'params':{'consistencyLevel':'Strong','shardsNum':%d}}\
        """
            .formatted(SHARDS));
    rest.awaitLoaded("docs");
  }

  /// Inserts rows that have the same document in the JSON field and in the dynamic field.
  private void insert(HostileJson json, int from) {
    JsonArray rows = new JsonArray();
    for (int id = from; id < from + ROWS_PER_FLUSH; id++) {
      JsonObject document = JsonParser.parseString(json.object()).getAsJsonObject();
      JsonObject row = document.deepCopy();
      row.addProperty("id", id);
      row.add("meta", document);
      row.add("vector", JsonParser.parseString("[0,1]"));
      rows.add(row);
    }
    JsonObject request = JsonParser.parseString(COLLECTION).getAsJsonObject();
    request.add("data", rows);
    rest.postOk("entities/insert", request);
  }

  /// Returns the keys of the matching rows, or the message if the filter is rejected.
  private JsonElement query(String filter) {
    JsonObject request =
        JsonParser.parseString("{'collectionName':'docs','outputFields':['id'],'limit':16384}")
            .getAsJsonObject();
    request.addProperty("filter", filter);
    JsonObject response = rest.post("entities/query", request);
    return response.get(response.get("code").getAsInt() == 0 ? "data" : "message");
  }

  private void assertResults(Map<String, JsonElement> expected, String stage) {
    expected.forEach(
        (filter, keys) -> assertThat(query(filter)).as("%s: %s", stage, filter).isEqualTo(keys));
  }

  /// A path that no filter has used yet is decided without parsing only if there is a file.
  private void assertDecidedByFiles() {
    JsonArray conditions =
        rest.post(
                "entities/query",
                "{'collectionName':'docs','filter':'unused > 1','outputFields':['count(*)'],"
                    + "'explain':true}")
            .getAsJsonObject("explain")
            .getAsJsonArray("filter.conditions");
    assertThat(conditions).hasSize(1);
    JsonObject condition = conditions.get(0).getAsJsonObject();
    assertThat(condition.get("method").getAsString()).isEqualTo("shredded JSON");
    assertThat(condition.get("rows").getAsInt()).isEqualTo(ROWS_PER_FLUSH);
  }

  /// Waits for at least `count` shredded files, and loads them. No other index has a file here.
  private void loadFiles(int count) {
    background.awaitIdle();
    assertThat(indexFiles()).isGreaterThanOrEqualTo(count);
    rest.postOk("collections/release", COLLECTION);
    rest.postOk("collections/load", COLLECTION);
    rest.awaitLoaded("docs");
  }

  private long indexFiles() {
    try (Stream<Path> files = Files.walk(directory.resolve("objects/indexes"))) {
      return files.filter(ShreddedJsonIT::isIndexFile).count();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void resultsSurviveFlushCompactionAndRestart() throws IOException {
    Map<String, JsonElement> expected = new LinkedHashMap<>();
    create();
    Seeds.forEach(
        "resultsSurviveFlushCompactionAndRestart",
        1,
        rng -> {
          HostileJson json = new HostileJson(rng);
          insert(json, 0);
          for (int i = 0; i < Scale.rounds(15, 250); i++) {
            for (String field : List.of("meta", "$meta")) {
              // With a list of keys, the rows are fetched and their documents are parsed.
              String filter = "id < %d and (%s)".formatted(ROWS_PER_FLUSH, json.filter(field));
              JsonElement keys = query("id in %s and %s".formatted(firstKeys(), filter));
              if (keys.isJsonArray()) {
                expected.put(filter, keys);
              }
            }
          }
          assertThat(expected.values().stream().distinct().count()).isGreaterThan(5);
          assertResults(expected, "unflushed");

          rest.postOk("collections/flush", COLLECTION);
          loadFiles(2 * SHARDS);
          assertDecidedByFiles();
          assertResults(expected, "flushed");
          insert(json, ROWS_PER_FLUSH);
        });

    rest.postOk("collections/flush", COLLECTION);
    rest.compact("docs");
    background.awaitIdle();
    assertResults(expected, "compacted");

    stop();
    start();
    rest.awaitLoaded("docs");
    assertResults(expected, "restarted");
    JsonArray indexes = rest.postOk("indexes/list", COLLECTION).getAsJsonArray();
    assertThat(indexes.asList()).extracting(JsonElement::getAsString).containsExactly("vector");
  }

  @Test
  void corruptFilesDoNotFailFilters() throws IOException {
    create();
    // Like large files, these are then verified only as they are read.
    rest.postOk("collections/release", COLLECTION);
    rest.postOk(
        "collections/alter_properties",
        "{'collectionName':'docs','properties':{'warmup.scalarField':'disable'}}");
    String rows =
        IntStream.range(0, ROWS_PER_FLUSH)
            .mapToObj(id -> "{'id':%d,'vector':[0,1],'meta':{'a':%d}}".formatted(id, id))
            .collect(Collectors.joining(","));
    rest.postOk("entities/insert", "{'collectionName':'docs','data':[" + rows + "]}");
    rest.postOk("collections/flush", COLLECTION);
    loadFiles(SHARDS);
    rest.postOk("collections/release", COLLECTION);
    try (Stream<Path> files = Files.walk(directory.resolve("objects/indexes"))) {
      for (Path file : files.filter(ShreddedJsonIT::isIndexFile).toList()) {
        byte[] bytes = Files.readAllBytes(file);
        bytes[bytes.length / 2] ^= 1;
        Files.delete(file); // A segment that is still being released keeps the intact one.
        Files.write(file, bytes);
      }
    }
    loadFiles(SHARDS);

    assertThat(query("meta['a'] == 7")).hasToString("[{\"id\":7}]");
  }

  private static boolean isIndexFile(Path file) {
    return file.toString().contains("/indexes/") && Files.isRegularFile(file);
  }

  private static List<Integer> firstKeys() {
    return Stream.iterate(0, key -> key + 1).limit(ROWS_PER_FLUSH).toList();
  }
}
