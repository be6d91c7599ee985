package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import io.elanus.base.random.Rng;
import io.elanus.it.support.RestClient;
import io.elanus.it.support.TypoModel;
import io.elanus.server.embedded.Elanus;
import io.elanus.testkit.BackgroundWork;
import io.elanus.wire.service.TermExpansion;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests typos and prefixes in BM25 searches and in `text_match`.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class TyposIT {
  private static final String AUTO = "'elanus.fuzziness':'auto'";
  private static final String PREFIX = "'elanus.prefix':true";

  private static final BackgroundWork background = BackgroundWork.onFreePort();

  @AutoClose private static final Elanus db = Elanus.inMemory(background.settings(Map.of()));

  @AutoClose private final RestClient rest = new RestClient(db.uri());

  private String name = "";

  /// Creates a collection whose rows have `texts`, and their positions as keys.
  private void create(String collection, String... texts) {
    name = collection;
    post(
        "collections/create",
        """
        'params':{'consistencyLevel':'Strong'},
        'indexParams':[{'fieldName':'bm25','indexType':'SPARSE_INVERTED_INDEX','metricType':'BM25'},
         {'fieldName':'v','indexType':'FLAT','metricType':'L2'}],
        'schema':{'fields':[
         {'fieldName':'id','dataType':'Int64','isPrimary':true},
         {'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':2}},
         {'fieldName':'bm25','dataType':'SparseFloatVector'},
         {'fieldName':'text','dataType':'VarChar',
          'elementTypeParams':{'max_length':65535,'enable_analyzer':true,'enable_match':true}}],
         'functions':[{'name':'f','type':'BM25','inputFieldNames':['text'],'outputFieldNames':['bm25']}]}
        """);
    rest.awaitLoaded(name);
    String rows =
        IntStream.range(0, texts.length)
            .mapToObj(id -> "{'id':%d,'v':[0,0],'text':'%s'}".formatted(id, texts[id]))
            .collect(Collectors.joining(","));
    post("entities/insert", "'data':[" + rows + "]");
  }

  private String body(String members) {
    return "{'collectionName':'" + name + "'," + members + "}";
  }

  private JsonElement post(String route, String members) {
    return rest.postOk(route, body(members));
  }

  private static String searchOf(String text, String params) {
    return "'annsField':'bm25','data':['%s'],'searchParams':{'params':{%s}}"
        .formatted(text, params);
  }

  private List<Integer> search(String text, String params) {
    return ids(post("entities/search", searchOf(text, params)));
  }

  private static List<Integer> ids(JsonElement rows) {
    return rows.getAsJsonArray().asList().stream()
        .map(row -> row.getAsJsonObject().get("id").getAsInt())
        .toList();
  }

  @Test
  void matchesModel() {
    new TypoModel(new Rng(1), rest).run(background);
  }

  @Test
  void exactAndFrequentTermsRankFirst() {
    create(
        "ranks",
        "chest",
        "chess game",
        "chess clock",
        "chess for two players on one long board",
        "postal postgres postgis",
        "post office box");

    assertThat(search("chess", "")).containsExactly(1, 2, 3);
    assertThat(search("chess", AUTO)).containsExactly(1, 2, 3, 0);
    assertThat(search("chest", AUTO)).containsExactly(0, 1, 2, 3);
    assertThat(search("chesx", AUTO)).containsExactly(1, 2, 3, 0);
    assertThat(search("chses clokc", AUTO)).containsExactly(2, 1, 3);
    assertThat(search("chses clokc", AUTO + ",'drop_ratio_search':0.2")).containsExactly(2, 1, 3);
    assertThat(search("post", PREFIX)).containsExactly(5, 4);
    assertThat(search("post ", PREFIX)).containsExactly(5);
    assertThat(search("pos chess", PREFIX)).containsExactly(1, 2, 3);
  }

  @Test
  void propertiesApplyToSearchesOnly() {
    create("properties", "image editor", "postgres");
    post("collections/alter_properties", "'properties':{" + AUTO + "," + PREFIX + "}");

    assertThat(search("imgae pos", "")).containsExactlyInAnyOrder(0, 1);
    assertThat(search("imgae pos", "'elanus.fuzziness':0")).containsExactly(1);
    assertThat(search("imgae pos", "'elanus.prefix':false")).containsExactly(0);
    assertThat(ids(post("entities/query", "'filter':'text_match(text, \\'imgae pos\\')'")))
        .isEmpty();
    assertThat(ids(post("entities/search", "'annsField':'v','data':[[0,0]]"))).hasSize(2);
  }

  @Test
  void rejectsWhatHasNoEffect() {
    create("errors", "image editor");
    Map.of(
            searchOf("a", "'elanus.fuzziness':3"),
            "0, 1, 2 or auto",
            searchOf("a", "'elanus.prefix':'last'"),
            "true or false",
            "'annsField':'v','data':[[0,0]],'searchParams':{" + AUTO + "}",
            "only to a BM25 search")
        .forEach((search, message) ->
            assertThat(rest.post("entities/search", body(search)).toString()).contains(message));
    String property = body("'properties':{'elanus.fuzziness':3}");
    assertThat(rest.post("collections/alter_properties", property).toString())
        .contains("0, 1, 2 or auto");
    assertThat(
            rest.post("databases/alter", "{'dbName':'default','properties':{" + AUTO + "}}")
                .toString())
        .contains("property of a collection");
  }

  @Test
  void prefixKeepsTheMostFrequentTerms() {
    String many =
        IntStream.range(0, TermExpansion.MAX_TERMS)
            .mapToObj(i -> "a" + i)
            .collect(Collectors.joining(" "));
    create("bound", many, many, "also");

    assertThat(search("a", PREFIX)).containsExactly(0, 1);
    assertThat(search("al", PREFIX)).containsExactly(2);
    assertThat(ids(post("entities/search", searchOf("a", PREFIX) + ",'filter':'id == 2'")))
        .containsExactly(2);
  }

  @Test
  void explanationsDoNotDependOnTheWordsOfOtherRows() {
    create("secrets", "public notes", "secret plans");
    List<String> explained =
        List.of("sec", "xyz").stream()
            .map(start -> {
              String filter =
                  "'filter':'id < 1 and text_match(text, \\'%s\\', prefix=true)'".formatted(start);
              return rest.post("entities/query", body(filter + ",'explain':true"))
                  .getAsJsonObject("explain")
                  .get("filter.conditions")
                  .toString()
                  .replace(start, "");
            })
            .toList();

    assertThat(explained.getFirst()).contains("term index").isEqualTo(explained.getLast());
  }
}
