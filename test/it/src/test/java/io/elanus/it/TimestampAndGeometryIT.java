package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonParser;
import io.elanus.it.support.RestClient;
import io.elanus.server.embedded.Elanus;
import io.elanus.testkit.BackgroundWork;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests TIMESTAMPTZ and GEOMETRY fields, which clients exchange as ISO 8601 and WKT strings, in
/// growing and sealed segments.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class TimestampAndGeometryIT {
  private static final BackgroundWork background = BackgroundWork.onFreePort();

  @AutoClose private static final Elanus db = Elanus.inMemory(background.settings(Map.of()));

  private static RestClient rest;

  @BeforeAll
  static void connect() {
    rest = new RestClient(db.uri());
  }

  @AfterAll
  static void disconnect() {
    rest.close();
  }

  /// Creates a collection in the time zone Asia/Shanghai (UTC+8), which applies to results and to
  /// inputs without an offset.
  private static void create(String name) {
    rest.postOk(
        "collections/create",
        """
        {'collectionName':'%s','schema':{'fields':[
          {'fieldName':'id','dataType':'Int64','isPrimary':true},
          {'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':2}},
          {'fieldName':'at','dataType':'Timestamptz','defaultValue':'2000-01-01T00:00:00+01:00'},
          {'fieldName':'place','dataType':'Geometry','nullable':true}]},
         'indexParams':[{'fieldName':'v','indexType':'FLAT','metricType':'L2'},
          {'fieldName':'at','indexType':'STL_SORT'},{'fieldName':'place','indexType':'RTREE'}],
         'params':{'consistencyLevel':'Strong'}}\
        """
            .formatted(name));
    rest.postOk(
        "collections/alter_properties",
        "{'collectionName':'%s','properties':{'timezone':'Asia/Shanghai'}}".formatted(name));
  }

  private static void insert(String name) {
    rest.postOk(
        "entities/insert",
        """
        {'collectionName':'%s','data':[
         {'id':1,'v':[0,1],'at':'2025-03-20 10:30:00','place':'POINT (1 1)'},
         {'id':2,'v':[0,1],'at':'2025-03-20T10:30:00.5Z','place':'POLYGON ((0 0, 4 0, 4 4, 0 4, 0 0))'},
         {'id':3,'v':[0,1],'place':null}]}\
        """
            .formatted(name));
  }

  private static JsonArray query(String name, String filter) {
    String body =
        """
        {'collectionName':'%s','filter':'%s','outputFields':['at','place']}\
        """
            .formatted(name, filter.replace("'", "\\u0027"));
    return rest.postOk("entities/query", body).getAsJsonArray();
  }

  private static List<Integer> ids(String name, String filter) {
    List<Integer> ids = new ArrayList<>();
    query(name, filter).forEach(row -> ids.add(row.getAsJsonObject().get("id").getAsInt()));
    return ids;
  }

  private static void assertRows(String name) {
    JsonArray rows = query(name, "id > 0");
    assertThat(rows.toString())
        .isEqualTo(
            JsonParser.parseString(
                    """
                    [{'id':1,'at':'2025-03-20T10:30:00+08:00','place':'POINT (1 1)'},
                     {'id':2,'at':'2025-03-20T18:30:00.5+08:00','place':'POLYGON ((0 0, 4 0, 4 4, 0 4, 0 0))'},
                     {'id':3,'at':'2000-01-01T07:00:00+08:00','place':null}]\
                    """)
                .toString());
    assertThat(ids(name, "at < ISO '2025-03-20 18:30:00'")).containsExactly(1, 3);
    assertThat(ids(name, "at + INTERVAL 'PT8H' > ISO '2025-03-20T18:30:00+08:00'"))
        .containsExactly(2);
    assertThat(ids(name, "st_within(place, 'POLYGON ((0 0, 2 0, 2 2, 0 2, 0 0))')"))
        .containsExactly(1);
    assertThat(ids(name, "st_contains(place, 'POINT (3 3)')")).containsExactly(2);
    assertThat(ids(name, "place is null")).containsExactly(3);
  }

  @Test
  void roundTripsValuesInCollectionTimeZone() {
    create("times");
    insert("times");
    assertRows("times");

    rest.postOk("collections/flush", "{'collectionName':'times'}");
    background.awaitIdle();
    assertRows("times");
  }

  @Test
  void returnedTimestampsCanBeWrittenBack() {
    create("extremes");
    List<String> instants =
        List.of("1900-01-01T00:00:00Z", "9999-12-31T23:59:59Z", "9999-12-31T23:59:59-12:00");
    for (String instant : instants) {
      String write = "{'collectionName':'extremes','data':[{'id':1,'v':[0,1],'at':'%s'}]}";
      rest.postOk("entities/upsert", write.formatted(instant));
      String returned =
          query("extremes", "id == 1").get(0).getAsJsonObject().get("at").getAsString();

      rest.postOk("entities/upsert", write.formatted(returned));
      rest.postOk(
          "entities/upsert",
          "{'collectionName':'extremes','partialUpdate':true,'data':[{'id':1,'v':[1,1]}]}");

      assertThat(ids("extremes", "at == ISO '" + instant + "'")).as(instant).containsExactly(1);
    }
  }

  @Test
  void rejectsMalformedValues() {
    create("wrong");

    assertThat(
            rest.post(
                    "entities/insert",
                    "{'collectionName':'wrong','data':[{'id':1,'v':[0,1],'at':'soon'}]}")
                .toString())
        .contains("1100", "invalid timestamp string: 'soon'");
    assertThat(
            rest.post(
                    "entities/insert",
                    "{'collectionName':'wrong','data':[{'id':1,'v':[0,1],'place':'LINESTRING (0 0)'}]}")
                .toString())
        .contains("1100", "invalid Geometry data, transform to wkb failed");
  }
}
