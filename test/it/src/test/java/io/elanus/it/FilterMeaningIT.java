package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import io.elanus.it.support.RestClient;
import io.elanus.server.embedded.ElanusExtension;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests that a filter and a score mean the same in every kind of request.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class FilterMeaningIT {
  /// Matches row 1 in the zone of [#OPTIONS], and rows 1 and 2 in UTC.
  private static final String FILTER =
      "'filter':'at < ISO \\u00272025-01-01T12:00:00\\u0027 and id < {bound}'";

  private static final String OPTIONS = "'timezone':'Asia/Shanghai','exprParams':{'bound':3}";
  private static final String BOOST =
      "'functionScore':{'functions':[{'name':'b','type':'Rerank',"
          + "'params':{'reranker':'boost','weight':%s,%s}}]}";
  private static final String VECTOR = "'annsField':'v','data':[[1,0]],'limit':9";
  private static final String RRF = "'rerank':{'strategy':'rrf','params':{'k':60}}";

  @RegisterExtension static final ElanusExtension db = new ElanusExtension();

  private final RestClient rest = new RestClient(db.uri());
  private String collection = "";

  @AfterEach
  void disconnect() {
    rest.close();
  }

  private JsonElement post(String route, String... members) {
    return rest.postOk(
        route, "{'collectionName':'" + collection + "'," + String.join(",", members) + "}");
  }

  private void create(String name, boolean hasPartitionKey) {
    collection = name;
    post(
        "collections/create",
        """
        'schema':{'fields':[
          {'fieldName':'id','dataType':'Int64','isPrimary':true},
          {'fieldName':'tenant','dataType':'Int64','isPartitionKey':%s},
          {'fieldName':'at','dataType':'Timestamptz','nullable':true},
          {'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':2}},
          {'fieldName':'text','dataType':'VarChar',
           'elementTypeParams':{'max_length':50,'enable_analyzer':true,'enable_match':true}},
          {'fieldName':'terms','dataType':'SparseFloatVector'}],
          'functions':[{'name':'f','type':'BM25','inputFieldNames':['text'],
           'outputFieldNames':['terms']}]},
         'indexParams':[{'fieldName':'v','indexType':'FLAT','metricType':'IP'},
          {'fieldName':'terms','indexType':'SPARSE_INVERTED_INDEX','metricType':'BM25'}],
         'params':{'consistencyLevel':'Strong'}
        """
            .formatted(hasPartitionKey));
  }

  private static String row(int id, String at, String vector, String text) {
    return "{'id':%d,'tenant':%d,'at':'%s:00:00Z','v':%s,'text':'%s'}"
        .formatted(id, id, at, vector, text);
  }

  private void insertThreeRows() {
    post(
        "entities/insert",
        "'data':[" + row(1, "2025-01-01T02", "[1,0]", "invoice"),
        row(2, "2025-01-01T08", "[2,0]", "invoice refund"),
        row(3, "2999-01-01T00", "[3,0]", "invoice paid late") + "]");
  }

  private List<Integer> ids(String route, String... members) {
    List<Integer> ids = new ArrayList<>();
    post(route, members)
        .getAsJsonArray()
        .forEach(hit -> ids.add(hit.getAsJsonObject().get("id").getAsInt()));
    return ids;
  }

  private Map<Integer, Float> scores(String route, String... members) {
    Map<Integer, Float> scores = new TreeMap<>();
    for (JsonElement hit : post(route, members).getAsJsonArray()) {
      scores.put(
          hit.getAsJsonObject().get("id").getAsInt(),
          hit.getAsJsonObject().get("distance").getAsFloat());
    }
    return scores;
  }

  private Map<Integer, Float> bm25(String option) {
    return scores("entities/search", "'annsField':'terms','data':['invoice']", option);
  }

  @Test
  void castFunctionAppliesToAllRowsWhileItsIndexExists() {
    collection = "casts";
    post(
        "collections/create",
        "'dimension':2,'vectorFieldName':'v','metricType':'IP','params':{'consistencyLevel':'Strong'}");
    String row = "{'id':%d,'v':[%<d,0],'box':{'a/b':%s}}";
    post(
        "entities/insert",
        "'data':[" + row.formatted(1, "'7.5'"),
        row.formatted(2, "'none'") + "]");
    rest.postOk("collections/flush", "{'collectionName':'casts'}");
    post("entities/insert", "'data':[" + row.formatted(3, "'12 kg'"), row.formatted(4, 9) + "]");
    String path = "box[\\u0027a/b\\u0027]";
    String heavy = "'filter':'" + path + " > 5'";
    String index =
        "'indexParams':[{'fieldName':'box','indexName':'kg','params':{'index_type':'AUTOINDEX',"
            + "'json_path':'"
            + path
            + "','json_cast_type':'double','json_cast_function':'STRING_TO_DOUBLE'}}]";
    assertThat(ids("entities/query", heavy)).containsExactly(4);

    post("indexes/create", index);
    assertThat(ids("entities/query", heavy)).containsExactly(1, 3, 4);
    assertThat(ids("entities/search", VECTOR, heavy)).containsExactly(4, 3, 1);

    post("indexes/drop", "'indexName':'kg'");
    assertThat(ids("entities/query", heavy)).containsExactly(4);

    post("indexes/create", index);
    post("entities/delete", "'filter':'" + path + " in {kg}','exprParams':{'kg':[7.5,12]}");
    assertThat(ids("entities/query", "'filter':'id > 0'")).containsExactly(2, 4);
  }

  @Test
  void requestOptionsApplyToEveryFilter() {
    create("options", /* hasPartitionKey= */ false);
    insertThreeRows();
    String boost = BOOST.formatted(10, FILTER);
    String hybrid = "entities/hybrid_search";

    assertThat(ids("entities/query", FILTER, "'exprParams':{'bound':3}")).containsExactly(1, 2);
    assertThat(ids("entities/query", FILTER, OPTIONS)).containsExactly(1);
    assertThat(ids("entities/search", VECTOR, FILTER, OPTIONS)).containsExactly(1);
    assertThat(
            ids(
                "entities/search",
                VECTOR,
                FILTER,
                "'exprParams':{'bound':3},'searchParams':{'params':{'timezone':'Asia/Shanghai'}}"))
        .containsExactly(1);
    assertThat(ids("entities/search", VECTOR, boost, OPTIONS)).containsExactly(1, 3, 2);
    assertThat(ids(hybrid, "'search':[{" + VECTOR, FILTER + "}]", RRF, OPTIONS)).containsExactly(1);
    assertThat(ids(hybrid, "'search':[{" + VECTOR, FILTER, "'timezone':'UTC'}]", RRF, OPTIONS))
        .containsExactly(2, 1);
    assertThat(ids(hybrid, "'search':[{" + VECTOR + "}]", boost, OPTIONS)).containsExactly(1, 3, 2);
    assertThat(ids(hybrid, "'search':[{" + VECTOR, OPTIONS + "}]", boost)).containsExactly(1, 3, 2);
    assertThat(
            ids(
                "entities/search",
                VECTOR,
                BOOST.formatted(10, "'filter':'text_match(text, {word})'"),
                "'exprParams':{'word':'REFUND'}"))
        .containsExactly(2, 3, 1);

    post("entities/delete", FILTER, OPTIONS);
    assertThat(ids("entities/query", "'filter':'id > 0'")).containsExactly(2, 3);
  }

  /// The longer insert has too many rows of its key to give each a timestamp of its own.
  @ParameterizedTest
  @ValueSource(ints = {30, 5000})
  void readsReturnTheLastMatchingRowOfAnInsertInAnyPartition(int rows) {
    create("repeated" + rows, /* hasPartitionKey= */ true);
    post("collections/alter_properties", "'properties':{'elanus.insert.onConflict':'allow'}");
    List<String> data = new ArrayList<>();
    for (int i = 0; i < rows; i++) {
      data.add("{'id':1,'tenant':" + i + ",'v':[1,0],'text':'a'}");
    }
    post("entities/insert", "'data':" + data);

    for (int last = rows - 30; last < rows; last++) {
      String filter = "'outputFields':['tenant'],'filter':'tenant <= " + last + "'";
      for (JsonElement found :
          List.of(post("entities/query", filter), post("entities/search", VECTOR, filter))) {
        assertThat(found.getAsJsonArray().asList())
            .extracting(each -> each.getAsJsonObject().get("tenant").getAsInt())
            .containsExactly(last);
      }
    }
  }

  @Test
  void partitionKeyPruningKeepsBm25Scores() {
    create("pruned", /* hasPartitionKey= */ true);
    insertThreeRows();

    assertThat(bm25("'filter':'tenant == 1'"))
        .hasSize(1)
        .isEqualTo(bm25("'filter':'1 <= tenant <= 1'"));
  }

  @Test
  void bm25StatisticsCoverExactlyTheLiveRows() {
    create("live", /* hasPartitionKey= */ false);
    insertThreeRows();
    post("collections/flush", "'dbName':'default'");
    post("partitions/create", "'partitionName':'other'");
    post("collections/release", "'dbName':'default'");
    post("collections/load", "'dbName':'default'");
    rest.awaitLoaded(collection);
    post(
        "entities/insert",
        "'partitionName':'other','data':[" + row(4, "2025-01-01T00", "[0,0]", "refund") + "]");

    Map<Integer, Float> all = bm25("'limit':9");
    assertThat(bm25("'partitionNames':['_default']")).hasSize(3).isEqualTo(all);
    assertThat(bm25("'searchParams':{'ignore_growing':true}")).isEqualTo(all);

    post("collections/alter_properties", "'properties':{'ttl_field':'at'}");
    Map<Integer, Float> expired = bm25("'limit':9");
    post("entities/delete", "'filter':'id in [1, 2, 4]'");
    assertThat(expired).containsOnlyKeys(3).isEqualTo(bm25("'limit':9"));
  }

  @Test
  void extremeVectorsHaveFiniteScores() {
    create("extreme", /* hasPartitionKey= */ false);
    post(
        "entities/insert",
        "'data':[" + row(1, "2025-01-01T00", "[3e38,3e38]", "a"),
        row(2, "2025-01-01T00", "[3e38,-3e38]", "a"),
        row(3, "2025-01-01T00", "[-3e38,0]", "a") + "]");
    String search = "'annsField':'v','data':[[2,2]],'limit':9";
    Map<Integer, Float> saturated = Map.of(1, Float.MAX_VALUE, 2, 0f, 3, -Float.MAX_VALUE);

    assertThat(scores("entities/search", search)).isEqualTo(saturated);
    assertThat(scores("entities/search", search, BOOST.formatted(10, "'filter':''")))
        .isEqualTo(saturated);
    assertThat(
            scores(
                "entities/hybrid_search",
                "'search':[{%1$s},{%1$s},{%1$s}]".formatted(search),
                "'rerank':{'strategy':'weighted','params':{'weights':[1,1,0],'norm_score':false}}"))
        .isEqualTo(saturated);
  }
}
