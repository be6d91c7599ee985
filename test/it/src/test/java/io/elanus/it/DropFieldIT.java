package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.elanus.it.support.RestClient;
import io.elanus.it.support.ServerProcess;
import io.elanus.testkit.BackgroundWork;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Drops fields from a loaded collection and adds them again with the same names but different
/// types. The old values must not reappear after a crash, flush, compaction or reload.
@Timeout(value = 240, unit = TimeUnit.SECONDS)
@Tag("full")
class DropFieldIT {
  private static final String SCHEMA =
      """
      {'collectionName':'c','consistencyLevel':'Strong','schema':{'fields':[
        {'fieldName':'id','dataType':'Int64','isPrimary':true},
        {'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':2}},
        {'fieldName':'tag','dataType':'Int64'},
        {'fieldName':'w','dataType':'FloatVector','elementTypeParams':{'dim':2}}]},
       'indexParams':[{'fieldName':'v','metricType':'L2','indexType':'HNSW'},
        {'fieldName':'w','metricType':'L2','indexType':'HNSW'},
        {'fieldName':'tag','indexType':'INVERTED'}]}\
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

  private static JsonObject request(String members) {
    JsonObject body = JsonParser.parseString("{" + members + "}").getAsJsonObject();
    body.addProperty("collectionName", "c");
    return body;
  }

  private static void insert(RestClient rest, int id, String extraFields) {
    rest.postOk(
        "entities/insert",
        request("'data':[{'id':%d,'v':[%d,0]%s}]".formatted(id, id, extraFields)));
  }

  private static String tags(RestClient rest, String filter) {
    return fieldValues(
        rest, "query", "'filter':'" + filter + "','outputFields':['id','tag']", "tag");
  }

  private static String nearest(RestClient rest, String field, String vector) {
    return fieldValues(
        rest,
        "search",
        "'annsField':'%s','data':[%s],'limit':9,'outputFields':['id']".formatted(field, vector),
        "id");
  }

  /// Runs a read and returns the values of `field`, separated by spaces.
  private static String fieldValues(RestClient rest, String read, String members, String field) {
    List<String> values = new ArrayList<>();
    for (JsonElement row : rest.rows("entities/" + read, request(members))) {
      JsonElement value = row.getAsJsonObject().get(field);
      values.add(value.isJsonNull() ? "null" : value.getAsString());
    }
    return String.join(" ", values);
  }

  private static String errorMessage(RestClient rest, String route, JsonObject body) {
    JsonObject response = rest.post(route, body);
    assertThat(response.get("code").getAsInt()).as("%s %s: %s", route, body, response).isNotZero();
    return response.get("message").getAsString();
  }

  @Test
  void readdedFieldDoesNotExposeDroppedValues() throws Exception {
    try (ServerProcess server = start();
        RestClient rest = new RestClient(server.uri())) {
      rest.postOk("collections/create", SCHEMA);
      insert(rest, 1, ",'tag':10,'w':[1,1]");
      insert(rest, 2, ",'tag':20,'w':[2,2]");
      rest.postOk("collections/flush", request(""));
      insert(rest, 3, ",'tag':30,'w':[3,3]");

      rest.postOk("collections/fields/drop", request("'fieldName':'tag'"));
      rest.postOk("collections/fields/drop", request("'fieldName':'w'"));

      assertFieldsDropped(rest);
      rest.postOk(
          "collections/fields/add",
          request(
              "'schema':{'fieldName':'tag','dataType':'VarChar','nullable':true,"
                  + "'elementTypeParams':{'max_length':9}}"));
      rest.postOk(
          "collections/fields/add",
          request(
              "'schema':{'fieldName':'w','dataType':'FloatVector','nullable':true,"
                  + "'elementTypeParams':{'dim':3}}"));
      rest.postOk(
          "indexes/create",
          request("'indexParams':[{'fieldName':'w','metricType':'L2','indexType':'HNSW'}]"));
      insert(rest, 4, ",'tag':'new','w':[4,4,4]");
      assertOnlyNewValues(rest);
      server.kill();
    }
    try (ServerProcess server = start();
        RestClient rest = new RestClient(server.uri())) {
      assertOnlyNewValues(rest);
      rest.postOk("collections/flush", request(""));
      background.awaitIdle();
      assertOnlyNewValues(rest);
      rest.compact("c");
      background.awaitIdle();
      assertOnlyNewValues(rest);
      rest.postOk("collections/release", request(""));
      rest.postOk("collections/load", request(""));
      rest.awaitLoaded("c");
      assertOnlyNewValues(rest);
    }
  }

  private static void assertFieldsDropped(RestClient rest) {
    JsonObject described = rest.postOk("collections/describe", request("")).getAsJsonObject();
    assertThat(described.getAsJsonArray("fields")).hasSize(2);
    assertThat(described.getAsJsonArray("indexes")).hasSize(1);
    assertThat(errorMessage(rest, "entities/query", request("'filter':'tag == 10'")))
        .contains("tag");
    assertThat(errorMessage(rest, "entities/search", request("'annsField':'w','data':[[1,1]]")))
        .contains("w");
    assertThat(
            errorMessage(rest, "entities/insert", request("'data':[{'id':9,'v':[9,0],'tag':1}]")))
        .contains("more fields without dynamic schema");
    assertThat(nearest(rest, "v", "[0,0]")).isEqualTo("1 2 3");
  }

  /// Rows 1 to 3 predate the drop, so only row 4 has values for `tag` and `w`.
  private static void assertOnlyNewValues(RestClient rest) {
    assertThat(tags(rest, "id > 0")).isEqualTo("null null null new");
    assertThat(tags(rest, "tag is not null")).isEqualTo("new");
    assertThat(nearest(rest, "w", "[0,0,0]")).isEqualTo("4");
    assertThat(nearest(rest, "v", "[0,0]")).isEqualTo("1 2 3 4");
  }
}
