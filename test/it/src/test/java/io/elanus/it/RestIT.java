package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.elanus.base.time.HybridTs;
import io.elanus.it.support.RestClient;
import io.elanus.it.support.SdkCalls;
import io.elanus.server.embedded.ElanusExtension;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/// Tests REST v2 with a plain HTTP client. The tests share one server and use separate collections.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class RestIT {
  // Milvus's error codes.
  private static final int COLLECTION_NOT_FOUND = 100;
  private static final int PARAMETER_INVALID = 1100;
  private static final int INCORRECT_PARAMETER_FORMAT = 1801;
  private static final int MISSING_REQUIRED_PARAMETERS = 1802;

  @RegisterExtension static final ElanusExtension db = new ElanusExtension();

  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  @Test
  void collectionsAreCreatedDescribedAndDropped() throws Exception {
    create("rest_ddl");
    assertThat(strings(ok("collections/list", "{}"))).contains("rest_ddl");
    assertThat(
            ok("collections/has", requestFor("rest_ddl"))
                .getAsJsonObject()
                .get("has")
                .getAsBoolean())
        .isTrue();
    JsonObject described = ok("collections/describe", requestFor("rest_ddl")).getAsJsonObject();
    assertThat(described.get("collectionName").getAsString()).isEqualTo("rest_ddl");
    assertThat(described.get("enableDynamicField").getAsBoolean()).isTrue();
    assertThat(described.getAsJsonArray("fields")).hasSize(2);
    assertThat(described.get("load").getAsString()).isIn("LoadStateLoaded", "LoadStateLoading");
    ok("collections/rename", "{'collectionName':'rest_ddl','newCollectionName':'rest_ddl2'}");
    ok("collections/drop", requestFor("rest_ddl2"));
    assertThat(
            ok("collections/has", requestFor("rest_ddl2"))
                .getAsJsonObject()
                .get("has")
                .getAsBoolean())
        .isFalse();
  }

  @Test
  void guaranteeTimestampIsLowerBound() throws Exception {
    create("rest_guarantee");
    ok("entities/insert", rows("rest_guarantee", 1, 2));
    String query = "{'collectionName':'rest_guarantee','filter':'id > 0','explain':true,%s}";
    JsonObject session = post("entities/query", query.formatted("'consistencyLevel':'Session'"));
    assertThat(session.getAsJsonArray("data")).hasSize(2);
    assertThat(
            ok(
                    "entities/query",
                    query.formatted("'consistencyLevel':'Customized','guaranteeTimestamp':100"))
                .getAsJsonArray())
        .hasSize(2);

    long ahead = guaranteeOf(session) + (100L << HybridTs.LOGICAL_BITS); // 100 ms later.
    assertThat(
            guaranteeOf(post("entities/query", query.formatted("'guaranteeTimestamp':" + ahead))))
        .isGreaterThanOrEqualTo(ahead);
    assertThat(
            post("entities/query", query.formatted("'guaranteeTimestamp':-1"))
                .get("code")
                .getAsInt())
        .isEqualTo(PARAMETER_INVALID);
  }

  private static long guaranteeOf(JsonObject response) {
    return step(response.getAsJsonObject("explain"), "Delegator-Query")
        .get("guarantee.timetick")
        .getAsLong();
  }

  @Test
  void explainReportsExecutionSteps() throws Exception {
    create("rest_explain");
    ok("entities/insert", rows("rest_explain", 1, 2, 3));
    JsonObject response =
        post(
            "entities/search",
            "{'collectionName':'rest_explain','data':[[2,0]],'filter':'id > 1','explain':true,"
                + "'consistencyLevel':'Strong'}");
    assertThat(response.getAsJsonArray("data")).hasSize(2);

    JsonObject shard = step(response.getAsJsonObject("explain"), "Delegator-Search");
    assertThat(shard.get("filter").getAsString()).isEqualTo("id > 1");
    assertThat(shard.get("us").getAsLong()).isPositive();
    JsonObject segment = step(shard, "Segment-Search");
    assertThat(segment.get("segment.state").getAsString()).isEqualTo("growing");
    assertThat(segment.get("rows").getAsInt()).isEqualTo(3);
    assertThat(segment.get("rows.passed").getAsInt()).isEqualTo(2);
    assertThat(segment.get("rows.indexed").getAsInt()).isZero();
    for (JsonObject step : List.of(response.getAsJsonObject("explain"), shard)) {
      assertThat(step.get("rows.rescored").getAsInt()).isEqualTo(2);
      assertThat(step.get("candidates.scanned").getAsInt()).isZero();
      assertThat(step.get("bytes.read").getAsLong()).isNotNegative();
    }
  }

  @Test
  void explainReportsConditionsOnJson() throws Exception {
    create("rest_conditions");
    ok(
        "entities/insert",
        "{'collectionName':'rest_conditions','data':[{'id':1,'vector':[1,0],'k':7}]}");
    JsonObject response =
        post(
            "entities/query",
            "{'collectionName':'rest_conditions','filter':'k > 1','explain':true,"
                + "'consistencyLevel':'Strong'}");
    JsonArray conditions = response.getAsJsonObject("explain").getAsJsonArray("filter.conditions");
    assertThat(conditions).hasSize(1);
    JsonObject condition = conditions.get(0).getAsJsonObject();
    assertThat(condition.get("condition").getAsString()).isEqualTo("$meta[\"k\"] > 1");
    assertThat(condition.get("method").getAsString()).isEqualTo("JSON documents");
    assertThat(condition.get("rows").getAsInt()).isEqualTo(1);
    assertThat(condition.get("bytes").getAsInt()).isPositive();
  }

  /// Returns the child of an explain step that has the given name.
  private static JsonObject step(JsonObject within, String name) {
    for (JsonElement step : within.getAsJsonArray("steps")) {
      if (step.getAsJsonObject().get("step").getAsString().equals(name)) {
        return step.getAsJsonObject();
      }
    }
    throw new AssertionError("no " + name + " in " + within);
  }

  @Test
  void rowsAreWrittenReadAndDeleted() throws Exception {
    create("rest_rows");
    JsonObject inserted = ok("entities/insert", rows("rest_rows", 1, 2, 3)).getAsJsonObject();
    assertThat(inserted.get("insertCount").getAsInt()).isEqualTo(3);
    ok(
        "entities/upsert",
        "{'collectionName':'rest_rows','data':[{'id':2,'vector':[20,0],'tag':'new'}]}");

    JsonArray found =
        ok(
                "entities/search",
                "{'collectionName':'rest_rows','data':[[20,0.1]],'limit':1,'outputFields':['tag'],"
                    + "'consistencyLevel':'Strong'}")
            .getAsJsonArray();
    assertThat(found).hasSize(1);
    assertThat(found.get(0).getAsJsonObject().get("tag").getAsString()).isEqualTo("new");
    assertThat(found.get(0).getAsJsonObject().has("distance")).isTrue();

    ok("entities/delete", "{'collectionName':'rest_rows','filter':'id in [1]'}");
    JsonArray remaining =
        ok(
                "entities/query",
                "{'collectionName':'rest_rows','filter':'id > 0','outputFields':['id'],"
                    + "'consistencyLevel':'Strong'}")
            .getAsJsonArray();
    assertThat(remaining).hasSize(2);
    assertThat(
            ok("entities/get", "{'collectionName':'rest_rows','id':[3],'outputFields':['tag']}")
                .getAsJsonArray())
        .hasSize(1);
    ok("collections/drop", requestFor("rest_rows"));
  }

  @Test
  void encodesInt64AsNumberByDefault() throws Exception {
    create("rest_int64");
    ok("entities/insert", rows("rest_int64", 7));
    String query =
        "{'collectionName':'rest_int64','filter':'id == 7','outputFields':['id'],"
            + "'consistencyLevel':'Strong'}";
    JsonElement text =
        post("entities/query", query, "Accept-Type-Allow-Int64", "false")
            .getAsJsonArray("data")
            .get(0);
    assertThat(text.getAsJsonObject().get("id").getAsJsonPrimitive().isString()).isTrue();

    JsonObject response = post("entities/query", query);
    JsonElement number = response.getAsJsonArray("data").get(0).getAsJsonObject().get("id");
    assertThat(number.getAsJsonPrimitive().isNumber()).isTrue();
    assertThat(number.getAsLong()).isEqualTo(7);
    ok("collections/drop", requestFor("rest_int64"));
  }

  @Test
  void rejectsEmptyPartitionListInsteadOfActingOnTheCollection() throws Exception {
    create("rest_no_partitions");
    for (String route : List.of("partitions/release", "partitions/load")) {
      assertThat(
              post(route, "{'collectionName':'rest_no_partitions','partitionNames':[]}").toString())
          .contains("1100", "no partition specified");
    }
    ok("collections/drop", requestFor("rest_no_partitions"));
  }

  @Test
  void managesPartitionsAliasesAndIndexes() throws Exception {
    create("rest_groups");
    ok("partitions/create", "{'collectionName':'rest_groups','partitionName':'p1'}");
    assertThat(strings(ok("partitions/list", requestFor("rest_groups"))))
        .containsExactlyInAnyOrder("_default", "p1");
    ok("aliases/create", "{'collectionName':'rest_groups','aliasName':'rest_alias'}");
    assertThat(
            ok("aliases/describe", "{'aliasName':'rest_alias'}")
                .getAsJsonObject()
                .get("collectionName")
                .getAsString())
        .isEqualTo("rest_groups");
    assertThat(strings(ok("aliases/list", requestFor("rest_groups"))))
        .containsExactly("rest_alias");
    ok("aliases/drop", "{'aliasName':'rest_alias'}");
    assertThat(strings(ok("indexes/list", requestFor("rest_groups")))).containsExactly("vector");
    assertThat(
            ok("indexes/describe", "{'collectionName':'rest_groups','indexName':'vector'}")
                .getAsJsonArray()
                .get(0)
                .getAsJsonObject()
                .get("metricType")
                .getAsString())
        .isEqualTo("COSINE");
    assertThat(strings(ok("databases/list", "{}"))).contains("default");
    ok("collections/drop", requestFor("rest_groups"));
  }

  @Test
  void querySupportsOrderBy() throws Exception {
    create("rest_order");
    ok("entities/insert", rows("rest_order", 1, 2, 3));

    String query =
        "{'collectionName':'rest_order','filter':'id > 0','limit':2,'outputFields':['id'],"
            + "'orderByFields':['id:desc'],'consistencyLevel':'Strong'}";
    assertThat(ok("entities/query", query)).hasToString("[{\"id\":3},{\"id\":2}]");
    ok("collections/drop", requestFor("rest_order"));
  }

  @Test
  void orderByReturnsTheMatchingRowOfRepeatedKey() throws Exception {
    create("rest_repeated");
    ok(
        "collections/alter_properties",
        "{'collectionName':'rest_repeated','properties':{'elanus.insert.onConflict':'allow'}}");
    ok("entities/insert", rows("rest_repeated", 1, 2));
    ok(
        "entities/insert",
        "{'collectionName':'rest_repeated','data':[{'id':2,'vector':[0,1],'tag':'newer'}]}");

    String query =
        "{'collectionName':'rest_repeated','filter':'tag like \\'t%\\'','limit':1,"
            + "'outputFields':['tag'],'orderByFields':['id:desc'],'consistencyLevel':'Strong'}";
    assertThat(ok("entities/query", query).toString()).contains("\"tag\":\"t2\"");
    ok("collections/drop", requestFor("rest_repeated"));
  }

  @Test
  void addedStructFieldIsNullInExistingRows() throws Exception {
    create("rest_structs");
    ok("entities/insert", rows("rest_structs", 1));
    ok(
        "collections/struct_fields/add",
        "{'collectionName':'rest_structs','schema':{'fieldName':'s','dataType':'ArrayOfStruct',"
            + "'nullable':true,'typeParams':{'max_capacity':4},'fields':["
            + "{'fieldName':'n','dataType':'Array','elementDataType':'Int32'},"
            + "{'fieldName':'v','dataType':'ArrayOfVector','elementDataType':'FloatVector',"
            + "'elementTypeParams':{'dim':2}}]}}");
    ok(
        "entities/insert",
        "{'collectionName':'rest_structs','data':[{'id':2,'vector':[2,0]},"
            + "{'id':3,'vector':[3,0],'s':null},{'id':4,'vector':[4,0],'s':[]},"
            + "{'id':5,'vector':[5,0],'s':[{'n':7,'v':[1,0]},{'n':8,'v':[0,1]}]}]}");

    for (boolean sealed : List.of(false, true)) {
      if (sealed) {
        ok("collections/flush", requestFor("rest_structs"));
        ok(
            "indexes/create",
            "{'collectionName':'rest_structs','indexParams':[{'fieldName':'s[v]',"
                + "'indexName':'lists','metricType':'MAX_SIM_COSINE'}]}");
        ok("collections/release", requestFor("rest_structs"));
        ok("collections/load", requestFor("rest_structs")); // Reads wait for the load.
      }
      assertThat(ids("rest_structs", "s is null")).containsExactly("1", "2", "3");
      assertThat(ids("rest_structs", "match_any(s, $[n] == 8)")).containsExactly("5");
      JsonArray rows =
          ok(
                  "entities/query",
                  "{'collectionName':'rest_structs','filter':'id > 2','outputFields':['s'],"
                      + "'consistencyLevel':'Strong'}")
              .getAsJsonArray();
      assertThat(rows)
          .extracting(row -> row.getAsJsonObject().get("s").toString())
          .containsExactly("null", "[]", "[{\"n\":7,\"v\":[1.0,0.0]},{\"n\":8,\"v\":[0.0,1.0]}]");
    }
    ok("collections/drop", requestFor("rest_structs"));
  }

  private List<String> ids(String collection, String filter) throws Exception {
    List<String> ids = new ArrayList<>();
    ok(
            "entities/query",
            "{'collectionName':'%s','filter':'%s','outputFields':['id'],'consistencyLevel':'Strong'}"
                .formatted(collection, filter))
        .getAsJsonArray()
        .forEach(row -> ids.add(row.getAsJsonObject().get("id").getAsString()));
    return ids;
  }

  @Test
  void describesIndexParamsAsJsonString() throws Exception {
    String schema =
        "{'fields':[{'fieldName':'id','dataType':'Int64','isPrimary':true},"
            + "{'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':'2'}}]}";
    String index =
        "{'fieldName':'v','indexName':'v','metricType':'L2','indexType':'HNSW',"
            + "'params':{'M':16,'efConstruction':100}}";
    ok(
        "collections/create",
        "{'collectionName':'rest_index','schema':" + schema + ",'indexParams':[" + index + "]}");

    assertThat(ok("indexes/describe", "{'collectionName':'rest_index','indexName':'v'}"))
        .asString()
        .contains("{\\\"M\\\":16,\\\"efConstruction\\\":100}");
    ok("collections/drop", requestFor("rest_index"));
  }

  @Test
  void returnsMilvusErrorCodes() throws Exception {
    assertThat(code("collections/describe", "not json")).isEqualTo(INCORRECT_PARAMETER_FORMAT);
    assertThat(code("collections/describe", "")).isEqualTo(INCORRECT_PARAMETER_FORMAT);
    assertThat(code("collections/describe", "{}")).isEqualTo(MISSING_REQUIRED_PARAMETERS);
    assertThat(code("collections/describe", requestFor("nowhere"))).isEqualTo(COLLECTION_NOT_FOUND);
    assertThat(code("entities/insert", rows("nowhere", 1))).isEqualTo(COLLECTION_NOT_FOUND);
    assertThat(code("collections/create", requestFor("no_dimension"))).isEqualTo(PARAMETER_INVALID);
    assertThat(code("collections/alter_properties", "{'collectionName':'x','properties':5}"))
        .isEqualTo(INCORRECT_PARAMETER_FORMAT);
    String grouped =
        "{'collectionName':'x','search':[{'data':[[1,2]],'groupingField':'f'}],"
            + "'rerank':{'strategy':'rrf'}}";
    assertThat(code("entities/hybrid_search", grouped)).isEqualTo(PARAMETER_INVALID);
  }

  @Test
  void unknownRoutesAre404AndTheRootExplainsThePort() throws Exception {
    assertThat(send("nothing/here", "{}").statusCode()).isEqualTo(404);
    HttpResponse<String> root =
        http.send(
            HttpRequest.newBuilder(URI.create(db.uri() + "/"))
                .timeout(Duration.ofMinutes(1))
                .build(),
            HttpResponse.BodyHandlers.ofString());
    assertThat(root.body()).contains("/openapi.json", "management port");
  }

  @Test
  void grpcAndRestShareOnePort() throws Exception {
    create("rest_shared");
    ok("entities/insert", rows("rest_shared", 1, 2));
    try (SdkCalls.CloseableClient client = SdkCalls.open(db.uri())) {
      assertThat(SdkCalls.count(client.client(), "rest_shared", "")).isEqualTo(2);
    }
    ok("collections/drop", requestFor("rest_shared"));
  }

  @Test
  void respondsToPipelinedRequestsInOrder() throws Exception {
    URI uri = URI.create(db.uri());
    StringBuilder requests = new StringBuilder();
    for (int i = 0; i < 5; i++) {
      // Odd requests fail validation immediately, while even ones need a catalog lookup. The
      // responses must still arrive in request order.
      String body = i % 2 == 0 ? "{\"collectionName\":\"none_" + i + "\"}" : "{}";
      requests
          .append("POST /v2/vectordb/collections/describe HTTP/1.1\r\nHost: localhost\r\n")
          .append("Content-Type: application/json\r\nContent-Length: ")
          .append(body.length())
          .append("\r\n\r\n")
          .append(body);
    }
    try (Socket socket = new Socket(uri.getHost(), uri.getPort())) {
      socket.setSoTimeout(20_000);
      socket.getOutputStream().write(requests.toString().getBytes(StandardCharsets.US_ASCII));
      socket.getOutputStream().flush();
      BufferedReader in =
          new BufferedReader(
              new InputStreamReader(socket.getInputStream(), StandardCharsets.US_ASCII));
      List<Integer> codes = new ArrayList<>();
      for (int i = 0; i < 5; i++) {
        String response = readResponse(in);
        codes.add(JsonParser.parseString(response).getAsJsonObject().get("code").getAsInt());
        if (i % 2 == 0) {
          assertThat(response).contains("none_" + i);
        }
      }
      assertThat(codes)
          .containsExactly(
              COLLECTION_NOT_FOUND,
              MISSING_REQUIRED_PARAMETERS,
              COLLECTION_NOT_FOUND,
              MISSING_REQUIRED_PARAMETERS,
              COLLECTION_NOT_FOUND);
    }
  }

  private static String readResponse(BufferedReader in) throws IOException {
    assertThat(in.readLine()).startsWith("HTTP/1.1 200");
    int length = -1;
    for (String line = in.readLine(); !line.isEmpty(); line = in.readLine()) {
      if (line.regionMatches(true, 0, "content-length:", 0, "content-length:".length())) {
        length = Integer.parseInt(line.substring("content-length:".length()).strip());
      }
    }
    assertThat(length).isPositive();
    char[] body = new char[length];
    for (int read = 0; read < length; ) {
      int more = in.read(body, read, length - read);
      assertThat(more).isPositive();
      read += more;
    }
    return new String(body);
  }

  // Helpers. Request bodies use single quotes for readability.

  private void create(String name) throws Exception {
    ok("collections/create", "{'collectionName':'" + name + "','dimension':2}");
    ok("collections/load", requestFor(name));
    new RestClient(http, db.uri()).awaitLoaded(name);
  }

  private static String requestFor(String collection) {
    return "{'collectionName':'" + collection + "'}";
  }

  private static String rows(String collection, int... ids) {
    StringBuilder rows = new StringBuilder();
    for (int id : ids) {
      rows.append(rows.isEmpty() ? "" : ",");
      rows.append("{'id':" + id + ",'vector':[" + id + ",1],'tag':'t" + id + "'}");
    }
    return "{'collectionName':'" + collection + "','data':[" + rows + "]}";
  }

  private JsonElement ok(String route, String body) throws Exception {
    JsonObject response = post(route, body);
    assertThat(response.get("code").getAsInt()).as("%s: %s", route, response).isZero();
    return response.get("data");
  }

  private int code(String route, String body) throws Exception {
    return post(route, body).get("code").getAsInt();
  }

  private JsonObject post(String route, String body, String... headers) throws Exception {
    HttpResponse<String> response = send(route, body, headers);
    assertThat(response.statusCode()).as("%s: %s", route, response.body()).isEqualTo(200);
    return JsonParser.parseString(response.body()).getAsJsonObject();
  }

  private HttpResponse<String> send(String route, String body, String... headers) throws Exception {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create(db.uri() + "/v2/vectordb/" + route))
            .timeout(Duration.ofSeconds(30))
            .header("Content-Type", "application/json")
            .POST(HttpRequest.BodyPublishers.ofString(body.replace('\'', '"')));
    for (int i = 0; i < headers.length; i += 2) {
      request.header(headers[i], headers[i + 1]);
    }
    return http.send(request.build(), HttpResponse.BodyHandlers.ofString());
  }

  private static List<String> strings(JsonElement array) {
    return array.getAsJsonArray().asList().stream().map(JsonElement::getAsString).toList();
  }
}
