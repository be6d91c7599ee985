package io.elanus.it.replication;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests that reads keep returning the same of the duplicates that one write has stored. The field
/// `tag` tells these rows apart, and is the partition key.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class RepeatedKeysIT {
  private static final int KEYS = 12;

  private final Path files;
  private final Site east;
  private final SoftAssertions softly = new SoftAssertions();

  RepeatedKeysIT(@TempDir Path files, @TempDir Path data) {
    this.files = files;
    this.east = new Site("east", data, Map.of("elanus.import.folder", files.toString()));
  }

  @BeforeEach
  void create() {
    east.rest()
        .postOk(
            "collections/create",
            """
            {'collectionName':'a','params':{'partitionsNum':4},
             'properties':{'elanus.insert.onConflict':'allow'},
             'indexParams':[{'fieldName':'vector','metricType':'L2','indexType':'FLAT'}],
             'schema':{'fields':[
               {'fieldName':'id','dataType':'Int64','isPrimary':true},
               {'fieldName':'tag','dataType':'Int64','isPartitionKey':true},
               {'fieldName':'vector','dataType':'FloatVector','elementTypeParams':{'dim':2}}]}}
            """);
  }

  @AfterEach
  void close() {
    east.close();
  }

  private static List<String> rows(IntUnaryOperator tagOfKey) {
    return IntStream.range(0, KEYS)
        .mapToObj(key ->
            "{\"id\":%d,\"tag\":%d,\"vector\":[%d,1]}"
                .formatted(key, tagOfKey.applyAsInt(key), key))
        .toList();
  }

  private void insert(List<String> rows) {
    east.rest().postOk("entities/insert", "{'collectionName':'a','data':%s}".formatted(rows));
  }

  private static List<Integer> tagsOf(JsonElement rows) {
    return rows.getAsJsonArray().asList().stream()
        .map(JsonElement::getAsJsonObject)
        .filter(row -> row.get("id").getAsInt() < KEYS)
        .map(row -> row.get("tag").getAsInt())
        .toList();
  }

  private void check(String when, Site site, String collection, List<Integer> tags) {
    softly.assertThat(tagsOf(site.query(collection, ""))).as("query %s", when).isEqualTo(tags);
    JsonElement hits =
        site.rest()
            .postOk(
                "entities/search",
                "{'collectionName':'%s','data':[[0,1]],'limit':%d,'outputFields':['tag']}"
                    .formatted(collection, KEYS));
    softly.assertThat(tagsOf(hits)).as("search %s", when).isEqualTo(tags);
  }

  private void checkAfterRewrites(List<Integer> tags) {
    east.flush("a");
    east.background.awaitIdle();
    check("after a flush", east, "a", tags);
    // Gives one partition a second segment, so that the compaction changes the order of segments.
    insert(List.of("{'id':100,'tag':0,'vector':[100,1]}"));
    east.flush("a");
    east.rest().compact("a");
    east.restart();
    check("after a compaction and a restart", east, "a", tags);
    east.snapshot("a", "all");
    east.restore("a", "all", "restored");
    check("after a restore", east, "restored", tags);
    softly.assertAll();
  }

  @Test
  void insertWithDifferentPartitionKeys() {
    List<String> rows = new ArrayList<>(rows(key -> key));
    rows.addAll(rows(key -> key + 1));
    insert(rows);
    List<Integer> tags = tagsOf(east.query("a", ""));

    assertThat(tags).hasSize(KEYS);
    check("before a flush", east, "a", tags);
    checkAfterRewrites(tags);
  }

  @Test
  void lastMatchingRowOfAnInsertWinsOnBothClusters() {
    // More rows of each key than the insert can give timestamps of their own.
    List<String> rows =
        IntStream.range(0, 1100).boxed().flatMap(tag -> rows(_ -> tag).stream()).toList();
    try (Site west = Site.inMemory("west")) {
      east.add(west);
      insert(rows);
      east.assertAgreesWith(west);
      checkLastMatches(west);
      east.flush("a");
      east.rest().compact("a");
      east.restart();
      checkLastMatches(east);
    }
  }

  private static void checkLastMatches(Site site) {
    for (int last = 1090; last < 1100; last++) {
      assertThat(tagsOf(site.query("a", "tag <= " + last))).hasSize(KEYS).containsOnly(last);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void lastFileOfAnImportWins(boolean isReplicated) throws IOException {
    // The earlier rows of a key are in the same partition as the last, or in another one.
    Files.write(files.resolve("1.jsonl"), rows(key -> 1 + key));
    Files.write(files.resolve("2.jsonl"), rows(key -> 20 + key));
    Files.write(files.resolve("3.jsonl"), rows(_ -> 0));
    List<Integer> tags = Collections.nCopies(KEYS, 0);
    if (isReplicated) {
      try (Site west = Site.inMemory("west")) {
        east.add(west);
        String job = importFiles();
        assertThat(east.assertAgreesWith(west).rows()).isEqualTo(3 * KEYS);
        west.rest().await("jobs/import/describe", job, "state", "Completed");
        check("on the primary", east, "a", tags);
        check("on the secondary", west, "a", tags);
        softly.assertAll();
      }
    } else {
      importFiles();
      check("after the import", east, "a", tags);
      checkAfterRewrites(tags);
    }
  }

  /// Waits for the import, and returns the request that names its job.
  private String importFiles() {
    JsonObject created =
        east.rest()
            .postOk(
                "jobs/import/create",
                "{'collectionName':'a','files':[['1.jsonl'],['2.jsonl'],['3.jsonl']]}")
            .getAsJsonObject();
    String job = "{'jobId':'%s'}".formatted(created.get("jobId").getAsString());
    east.rest().await("jobs/import/describe", job, "state", "Completed");
    return job;
  }
}
