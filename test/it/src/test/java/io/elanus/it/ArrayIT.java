package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.elanus.it.support.RestClient;
import io.elanus.it.support.SdkCalls;
import io.elanus.server.embedded.Elanus;
import io.elanus.testkit.BackgroundWork;
import io.milvus.v2.client.MilvusClientV2;
import io.milvus.v2.common.CompactionState;
import io.milvus.v2.common.ConsistencyLevel;
import io.milvus.v2.common.DataType;
import io.milvus.v2.common.IndexParam;
import io.milvus.v2.service.collection.request.AddCollectionFieldReq;
import io.milvus.v2.service.collection.request.AddFieldReq;
import io.milvus.v2.service.collection.request.CreateCollectionReq;
import io.milvus.v2.service.collection.request.LoadCollectionReq;
import io.milvus.v2.service.utility.request.CompactReq;
import io.milvus.v2.service.utility.request.FlushReq;
import io.milvus.v2.service.utility.request.GetCompactionStateReq;
import io.milvus.v2.service.vector.request.InsertReq;
import io.milvus.v2.service.vector.request.QueryReq;
import io.milvus.v2.service.vector.request.UpsertReq;
import io.milvus.v2.service.vector.response.QueryResp;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests ARRAY fields through the Java SDK and REST, in growing, sealed and compacted segments.
@Timeout(value = 240, unit = TimeUnit.SECONDS)
class ArrayIT {
  private static final BackgroundWork background = BackgroundWork.onFreePort();

  @AutoClose private static final Elanus db = Elanus.inMemory(background.settings(Map.of()));

  /// The element type of each ARRAY field, by field name.
  private static final Map<String, DataType> ELEMENTS =
      new TreeMap<>(
          Map.of(
              "flags", DataType.Bool,
              "i8", DataType.Int8,
              "i16", DataType.Int16,
              "i32", DataType.Int32,
              "i64", DataType.Int64,
              "f", DataType.Float,
              "d", DataType.Double,
              "s", DataType.VarChar));

  private static MilvusClientV2 client;

  @BeforeAll
  static void connect() {
    client = SdkCalls.connect(db.uri());
  }

  @AfterAll
  static void disconnect() {
    client.close();
  }

  private static void create(String name) {
    var schema = CreateCollectionReq.CollectionSchema.builder().build();
    schema.addField(
        AddFieldReq.builder().fieldName("id").dataType(DataType.Int64).isPrimaryKey(true).build());
    schema.addField(
        AddFieldReq.builder().fieldName("v").dataType(DataType.FloatVector).dimension(2).build());
    ELEMENTS.forEach((field, element) ->
        schema.addField(
            AddFieldReq.builder()
                .fieldName(field)
                .dataType(DataType.Array)
                .elementType(element)
                .maxCapacity(4)
                .maxLength(8)
                .isNullable(element == DataType.VarChar)
                .build()));
    client.createCollection(
        CreateCollectionReq.builder()
            .collectionName(name)
            .collectionSchema(schema)
            .consistencyLevel(ConsistencyLevel.STRONG)
            .indexParams(
                List.of(
                    IndexParam.builder()
                        .fieldName("v")
                        .indexType(IndexParam.IndexType.FLAT)
                        .metricType(IndexParam.MetricType.L2)
                        .build()))
            .build());
    client.loadCollection(LoadCollectionReq.builder().collectionName(name).build());
  }

  /// Returns a row whose field `s` holds the JSON value `strings`. The other fields are constant or
  /// derived from `id`. 9007199254740993 is 2^53 + 1, which a conversion to double would change.
  private static JsonObject row(int id, String strings) {
    return JsonParser.parseString(
            """
            {"id":%1$d,"v":[%1$d,0],"flags":[true,false],"i8":[-%1$d,127],"i16":[%1$d],"i32":[],
             "i64":[%1$d,9007199254740993],"f":[0.5],"d":[%1$d.25,1e300],"s":%2$s}\
            """
                .formatted(id, strings))
        .getAsJsonObject();
  }

  private static void insert(String name, JsonObject... rows) {
    client.insert(InsertReq.builder().collectionName(name).data(List.of(rows)).build());
  }

  private static void flush(String name) {
    client.flush(FlushReq.builder().collectionNames(List.of(name)).build());
    background.awaitIdle();
  }

  private static List<Map<String, Object>> query(String name, String filter, String... fields) {
    return client
        .query(
            QueryReq.builder()
                .collectionName(name)
                .filter(filter)
                .outputFields(Arrays.asList(fields))
                .build())
        .getQueryResults()
        .stream()
        .map(QueryResp.QueryResult::getEntity)
        .toList();
  }

  private static List<@Nullable Object> ids(String name, String filter) {
    return query(name, filter, "id").stream().map(row -> row.get("id")).toList();
  }

  private static void assertRows(String name) {
    Map<String, Object> first = query(name, "id == 1", "*").getFirst();
    assertThat(first)
        .containsEntry("flags", List.of(true, false))
        .containsEntry("i8", List.of(-1, 127))
        .containsEntry("i16", List.of(1))
        .containsEntry("i32", List.of())
        .containsEntry("i64", List.of(1L, 9007199254740993L))
        .containsEntry("f", List.of(0.5f))
        .containsEntry("d", List.of(1.25, 1e300))
        .containsEntry("s", List.of("a", "ä"));
    assertThat(query(name, "id == 3", "s").getFirst().get("s")).isNull();

    assertThat(ids(name, "array_contains(s, 'ä')")).containsExactly(1L);
    assertThat(ids(name, "array_contains_any(i64, [2, 3])")).containsExactly(2L, 3L);
    assertThat(ids(name, "array_contains_all(s, ['b', 'a'])")).containsExactly(2L);
    assertThat(ids(name, "array_length(s) == 3")).containsExactly(2L);
    assertThat(ids(name, "i8[0] < -1")).containsExactly(2L, 3L);
    assertThat(ids(name, "s == ['a', 'ä']")).containsExactly(1L);
    assertThat(ids(name, "s is null")).containsExactly(3L);
    assertThat(ids(name, "i32[0] == 0")).isEmpty();
  }

  @Test
  void appendsAndRemovesElementsOverRest() {
    create("changed");
    insert("changed", row(1, "['a','b','a']"));
    String upsert =
        """
        {'collectionName':'changed','data':[{'id':1,'s':['a'],'i16':[7]}],
         'fieldOps':[{'fieldName':'s','op':'%s'},{'fieldName':'i16','op':'ARRAY_APPEND'}]}\
        """;

    try (RestClient rest = new RestClient(db.uri())) {
      rest.postOk("entities/upsert", upsert.formatted("ARRAY_REMOVE"));
      assertThat(rest.post("entities/upsert", upsert.formatted("ARRAY_TURN")).toString())
          .contains("1100", "unsupported partial update op: ARRAY_TURN");
    }

    assertThat(query("changed", "id == 1", "s", "i16", "i8").getFirst())
        .containsEntry("s", List.of("b"))
        .containsEntry("i16", List.of(1, 7))
        .containsEntry("i8", List.of(-1, 127));
  }

  @Test
  void storesAndFiltersArraysInEverySegmentState() {
    create("arrays");
    insert("arrays", row(1, "['a','ä']"), row(2, "['a','b','']"));
    flush("arrays");
    insert("arrays", row(3, "null"));
    assertRows("arrays");

    flush("arrays");
    assertRows("arrays");

    long job =
        client.compact(CompactReq.builder().collectionName("arrays").build()).getCompactionID();
    background.awaitIdle();
    assertThat(
            client
                .getCompactionState(GetCompactionStateReq.builder().compactionID(job).build())
                .getState())
        .isEqualTo(CompactionState.Completed);
    assertRows("arrays");
  }

  @Test
  void supportsFullAndPartialUpserts() {
    create("array_upserts");
    insert("array_upserts", row(1, "['a']"), row(2, "['b']"));

    client.upsert(
        UpsertReq.builder().collectionName("array_upserts").data(List.of(row(1, "[]"))).build());
    JsonObject part = JsonParser.parseString("{'id':2,'i8':[5]}").getAsJsonObject();
    client.upsert(
        UpsertReq.builder()
            .collectionName("array_upserts")
            .data(List.of(part))
            .partialUpdate(true)
            .build());

    assertThat(query("array_upserts", "id == 1", "s").getFirst()).containsEntry("s", List.of());
    assertThat(query("array_upserts", "id == 2", "s", "i8", "i64").getFirst())
        .containsEntry("s", List.of("b"))
        .containsEntry("i8", List.of(5))
        .containsEntry("i64", List.of(2L, 9007199254740993L));
  }

  @Test
  void addsArrayFieldsToCollectionsWithRows() {
    create("array_later");
    insert("array_later", row(1, "['a']"));
    flush("array_later");

    client.addCollectionField(
        AddCollectionFieldReq.builder()
            .collectionName("array_later")
            .fieldName("later")
            .dataType(DataType.Array)
            .elementType(DataType.Int32)
            .maxCapacity(2)
            .isNullable(true)
            .build());
    JsonObject second = row(2, "null");
    second.add("later", JsonParser.parseString("[7]"));
    insert("array_later", second);

    assertThat(query("array_later", "id == 1", "later").getFirst().get("later")).isNull();
    assertThat(query("array_later", "id == 2", "later").getFirst())
        .containsEntry("later", List.of(7));
    assertThat(ids("array_later", "array_length(later) > 0")).containsExactly(2L);
  }

  private static JsonObject post(String route, String body) throws Exception {
    try (HttpClient http = HttpClient.newHttpClient()) {
      HttpRequest request =
          HttpRequest.newBuilder(URI.create(db.uri() + "/v2/vectordb/" + route))
              .header("Content-Type", "application/json")
              .POST(HttpRequest.BodyPublishers.ofString(body.replace('\'', '"')))
              .build();
      String response = http.send(request, HttpResponse.BodyHandlers.ofString()).body();
      JsonObject json = JsonParser.parseString(response).getAsJsonObject();
      assertThat(json.get("code").getAsInt()).as(response).isZero();
      return json;
    }
  }

  @Test
  void roundTripsArraysOverRest() throws Exception {
    create("array_rest");

    post(
        "entities/insert",
        "{'collectionName':'array_rest','data':["
            + row(1, "[\"x\"]")
            + ","
            + row(2, "null")
            + "]}");
    var rows =
        post(
                "entities/query",
                "{'collectionName':'array_rest','filter':'id >"
                    + " 0','outputFields':['s','i64','i32']}")
            .getAsJsonArray("data");

    assertThat(rows.get(0).getAsJsonObject().get("s"))
        .isEqualTo(JsonParser.parseString("{'Data':{'StringData':{'data':['x']}}}"));
    assertThat(rows.get(0).getAsJsonObject().get("i64").toString())
        .isEqualTo("{\"Data\":{\"LongData\":{\"data\":[1,9007199254740993]}}}");
    assertThat(rows.get(1).getAsJsonObject().get("s").isJsonNull()).isTrue();
    assertThat(rows.get(1).getAsJsonObject().get("i32"))
        .isEqualTo(JsonParser.parseString("{'Data':{'IntData':{'data':[]}}}"));
  }
}
