package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import io.elanus.it.support.RestClient;
import io.elanus.server.embedded.Elanus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests that a delete does what it says or nothing, and that no request is accepted and ignored.
@Timeout(value = 120, unit = TimeUnit.SECONDS)
@SuppressWarnings("NullAway.Init") // The static fields are set in start().
class SafeDefaultsIT {
  @TempDir private static Path directory;
  private static Elanus db;
  private static RestClient rest;

  @BeforeAll
  static void start() throws IOException {
    db = Elanus.start(directory, Map.of("dataCoord.gc.dropTolerance", "1"));
    rest = new RestClient(db.uri());
  }

  @AfterAll
  static void stop() {
    rest.close();
    db.close();
  }

  @BeforeEach
  void createCollection() {
    ok("collections/create", "'dimension':2,'consistencyLevel':'Strong','params':{'shardsNum':2}");
    rest.awaitLoaded("c");
  }

  @AfterEach
  void dropCollection() {
    ok("collections/drop", "");
  }

  private static String body(String members) {
    return "{'collectionName':'c'" + (members.isEmpty() ? "" : ",") + members + "}";
  }

  private static JsonElement ok(String route, String members) {
    return rest.postOk(route, body(members));
  }

  private static String error(String route, String members) {
    JsonObject response = rest.post(route, body(members));
    assertThat(response.get("code").getAsInt()).as("%s %s", route, members).isNotZero();
    return response.get("message").getAsString();
  }

  private static String filter(String filter) {
    return "'filter':" + new JsonPrimitive(filter);
  }

  /// Inserts the ids `[from, to)`, each with `members`, in which `#` stands for the id.
  private static void insert(int from, int to, String members) {
    ok(
        "entities/insert",
        IntStream.range(from, to)
            .mapToObj(id -> ("{'id':#,'vector':[1,#]," + members + "}").replace("#", "" + id))
            .collect(Collectors.joining(",", "'data':[", "]")));
  }

  private static List<Integer> idsOf(String members) {
    return ok("entities/query", members).getAsJsonArray().asList().stream()
        .map(row -> row.getAsJsonObject().get("id").getAsInt())
        .toList();
  }

  private static List<Integer> ids(String filter) {
    return idsOf(filter(filter) + ",'limit':0");
  }

  private static void reload() {
    ok("collections/release", "");
    ok("collections/load", "");
    rest.awaitLoaded("c");
  }

  private static List<Path> files(String folder) throws IOException {
    String id = ok("collections/describe", "").getAsJsonObject().get("collectionID").getAsString();
    try (Stream<Path> all = Files.walk(directory.resolve("objects").resolve(folder).resolve(id))) {
      return all.filter(Files::isRegularFile).toList();
    }
  }

  private static String field(String name, String type, String more) {
    return "'schema':{'fieldName':'%s','dataType':'%s','nullable':true%s}"
        .formatted(name, type, more);
  }

  @Test
  void deleteByFilterFailsWhileAPartitionInItsScopeIsReleased() {
    ok("partitions/create", "'partitionName':'archive'");
    ok("entities/insert", "'partitionName':'archive','data':[{'id':9,'vector':[1,0],'n':1}]");
    insert(0, 2, "'n':#");
    ok("partitions/release", "'partitionNames':['archive']");

    assertThat(error("entities/delete", filter("n == 1")))
        .contains("archive", "load the collection");
    assertThat(ok("collections/describe", "").getAsJsonObject().has("partlyLoaded")).isTrue();
    ok("entities/delete", filter("n == 0") + ",'partitionName':'_default'");
    reload();

    assertThat(ok("collections/describe", "").getAsJsonObject().has("partlyLoaded")).isFalse();
    assertThat(ids("id >= 0")).containsExactly(1, 9);
    ok("entities/delete", filter("n == 1"));
    assertThat(ids("id >= 0")).isEmpty();
  }

  @Test
  void rejectsDeleteOfRowsThatOnlyLackAKeyThatNoRowHas() {
    insert(0, 4, "'status':'keep','info':{'a':1},'tags':[]");

    for (String typo :
        List.of(
            "Status != 'keep'",
            "not (Status == 'keep')",
            "Status not in ['keep']",
            "Status is null",
            "not exists Status",
            "id == 1 or Status != 'keep'",
            "id > 1 and $meta['Status'] != 'keep'",
            "not (id == 1 or Status like 'k%')",
            "info['A'] != 1")) {
      assertThat(error("entities/delete", filter(typo))).as(typo).contains("no row has");
    }
    assertThat(ids("id >= 0")).hasSize(4);

    ok("entities/delete", filter("Status == 'keep'"));
    ok("entities/delete", filter("id < 0 and Status != 'keep'"));
    ok("entities/delete", filter("id == 0 or Status == 'keep'"));
    ok("entities/delete", filter("id == 1 and (status == 'keep' or Status != 'keep')"));
    ok("entities/delete", filter("id == 2 and tags != 1"));
    insert(4, 8, "'other':1");
    ok("entities/delete", filter("status != 'keep'"));
    assertThat(ids("id >= 0")).containsExactly(3);
  }

  @Test
  void deleteThatIsRepeatedAfterARepairLasts() throws IOException {
    insert(0, 100, "'n':#");
    ok("collections/flush", "");
    ok("entities/delete", filter("n < 3"));
    ok("collections/flush", "");
    while (!Files.exists(directory.resolve("objects/deltas")) || files("deltas").isEmpty()) {
      pause();
    }
    reload();
    List<Path> logs = files("deltas");
    for (Path log : logs) {
      Files.delete(log);
    }
    rest.postOk("storage/verify", "{'start':true}");
    rest.await("storage/verify", "{}", "running", "false");

    for (JsonElement file :
        rest.postOk("storage/verify", "{}").getAsJsonObject().getAsJsonArray("damaged")) {
      rest.postOk("storage/repair", "{'path':%s}".formatted(file.getAsJsonObject().get("path")));
    }
    rest.awaitLoaded("c");
    ok("entities/delete", filter("n < 3"));
    reload();

    assertThat(ids("n < 4")).containsExactly(3);
  }

  private static void pause() {
    new CompletableFuture<Void>().completeOnTimeout(null, 20, TimeUnit.MILLISECONDS).join();
  }

  @Test
  void droppedOrRejectedSnapshotKeepsNoFiles() throws IOException {
    insert(0, 100, "'n':#");
    ok("jobs/snapshot/create", "'snapshotName':'s'");
    error("jobs/snapshot/create", "'snapshotName':'s'");
    ok("jobs/snapshot/drop", "'snapshotName':'s'");
    List<Path> captured = files("segments");

    ok("collections/truncate", "");

    assertThat(captured).isNotEmpty();
    while (captured.stream().anyMatch(Files::exists)) {
      pause(); // Bounded by the test's timeout.
    }
  }

  @Test
  void rejectsNearSpellingsOfMembers() {
    for (String member :
        List.of("db_name", "database", "databaseName", "db", "dbNmae", "db-name")) {
      assertThat(error("collections/drop", "'" + member + "':'staging'")).contains("dbName");
    }
    for (String member :
        List.of("filters", "fitler", "output_fields", "partition", "consistency")) {
      assertThat(error("entities/search", "'data':[[1,0]],'" + member + "':'x'")).contains(member);
    }
    assertThat(error("collections/rename", "'newCollectionName':'d','new_db_name':'x'"))
        .contains("newDbName");
    ok("collections/has", "'dbName':'default','db_name':'default','comment':'x','database':''");
  }

  @Test
  void rejectsOptionsWithoutEffect() {
    String typo = "'elanus.typo':'1'";
    Map<String, List<String>> requests =
        Map.of(
            "collections/alter_properties",
            List.of("'properties':{" + typo + "}", "'properties':{'num_shards':'4'}"),
            "collections/create",
            List.of(
                "'dimension':2,'params':{" + typo + "}", "'dimension':2,'params':{'num_shards':4}"),
            "databases/create",
            List.of("'dbName':'d','properties':{" + typo + "}"),
            "collections/fields/add",
            List.of(field("f", "Int64", ",'elementTypeParams':{'elanus.search.recall':'0.9'}")),
            "indexes/create",
            List.of(
                "'indexParams':[{'fieldName':'id','indexType':'INVERTED','params':{"
                    + typo
                    + "}}]"),
            "entities/search",
            List.of(
                "'data':[[1,0]]," + typo,
                "'data':[[1,0]],'params':{" + typo + "}",
                "'data':[[1,0]],'searchParams':{" + typo + "}",
                "'data':[[1,0]],'searchParams':{'params':{" + typo + "}}"));

    requests.forEach((route, bodies) ->
        bodies.forEach(
            each -> assertThat(error(route, each)).containsAnyOf("elanus.", "num_shards")));
    ok(
        "collections/alter_properties",
        "'properties':{'collection.insertRate.min.mb':'1','team':'a'}");
  }

  @Test
  void queryByIdsReturnsAllAndAnOffsetNeedsNoLimit() {
    insert(0, 150, "'n':#");

    assertThat(idsOf("'id':" + IntStream.range(0, 150).boxed().toList())).hasSize(150);
    assertThat(idsOf(filter("id >= 0") + ",'limit':0,'offset':148")).containsExactly(148, 149);
  }

  @Test
  void newFieldShowsTheValuesOfItsDynamicKey() {
    String values =
        "'n':#,'s':'w #','j':{'a':[#]},'q':'x','a':[#,1],'t':'2024-01-01T00:00:00Z','g':'POINT (# 1)'";
    insert(0, 3, values);
    ok("collections/flush", "");
    insert(3, 6, values);
    insert(6, 7, "'n':null");

    ok("collections/fields/add", field("n", "Int32", ""));
    ok(
        "collections/fields/add",
        field(
            "s",
            "VarChar",
            ",'elementTypeParams':{'max_length':9,'enable_analyzer':true,'enable_match':true}"));
    ok("collections/fields/add", field("j", "JSON", ""));
    ok("collections/fields/add", field("q", "JSON", ""));
    ok(
        "collections/fields/add",
        field("a", "Array", ",'elementDataType':'Int64','elementTypeParams':{'max_capacity':2}"));
    ok("collections/fields/add", field("t", "Timestamptz", ""));
    ok("collections/fields/add", field("g", "Geometry", ""));
    ok("entities/upsert", "'partialUpdate':true,'data':[{'id':0,'n':null}]");

    for (int round = 0; round < 2; round++) {
      assertThat(ids("n is null")).containsExactly(0, 6);
      assertThat(ids("n > 3 and q == 'x' and t is not null")).containsExactly(4, 5);
      assertThat(ids("text_match(s, '1') or j['a'][0] == 2 or a[0] == 3")).containsExactly(1, 2, 3);
      assertThat(ids("st_equals(g, 'POINT (4 1)')")).containsExactly(4);
      JsonObject row = ok("entities/get", "'id':[5]").getAsJsonArray().get(0).getAsJsonObject();
      assertThat(row.get("n").getAsInt()).isEqualTo(5);
      assertThat(row.get("j").getAsString()).isEqualTo("{\"a\":[5]}");
      ok("collections/flush", "");
      ok("collections/compact", "");
      reload();
    }
  }

  @Test
  void rejectsFieldThatWouldHideValuesEvenIfReleased() {
    insert(0, 2, "'n':300,'s':'long text','mixed':#");
    insert(2, 3, "'mixed':'two'");
    ok("collections/release", "");

    for (String field :
        List.of(
            field("n", "Int8", ""),
            field("n", "Bool", ""),
            field("n", "FloatVector", ",'elementTypeParams':{'dim':2}"),
            field("s", "VarChar", ",'elementTypeParams':{'max_length':4}"),
            field("mixed", "Int64", ""))) {
      assertThat(error("collections/fields/add", field)).contains("rows have a dynamic key");
    }
    ok("entities/delete", filter("id == 2"));
    ok("collections/fields/add", field("mixed", "Int64", ""));
    ok("collections/fields/add", field("s", "Int64", ",'defaultValue':7"));
    reload();

    assertThat(ids("mixed == 1 and s == 7")).containsExactly(1);
  }
}
