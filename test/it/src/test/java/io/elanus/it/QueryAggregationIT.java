package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import io.elanus.base.random.Rng;
import io.elanus.it.support.FacetModel;
import io.elanus.it.support.RestClient;
import io.elanus.server.embedded.Elanus;
import io.elanus.testkit.BackgroundWork;
import io.elanus.testkit.Scale;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Compares sorting and aggregating queries on three shards with a list of rows.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class QueryAggregationIT {
  private static final Gson GSON = new Gson();
  private static final int KEYS = 6000;

  /// In ascending order.
  private static final List<Object> RANKS =
      List.of(false, true, -2.5, 0L, 7L, Long.MAX_VALUE - 1, Long.MAX_VALUE, "", "7", "é");

  private static final BackgroundWork background = BackgroundWork.onFreePort();

  @AutoClose private static final Elanus db = Elanus.inMemory(background.settings(Map.of()));

  private final RestClient rest = new RestClient(db.uri());
  private final Rng rng = new Rng(1);

  /// The live rows, oldest first.
  private final List<Row> rows = new ArrayList<>();

  /// The absolute values of `big` sum beyond INT64. `rank` is a dynamic key of mixed types.
  private record Row(
      String id,
      @Nullable String shop,
      double price,
      long big,
      @Nullable Object rank,
      List<Integer> v) {}

  @AfterEach
  void close() {
    rest.close();
  }

  private void create(String name) {
    rest.postOk(
        "collections/create",
        """
        {'collectionName':'%s','params':{'shardsNum':3,'consistencyLevel':'Strong'},
         'properties':{'elanus.insert.onConflict':'allow'},
         'indexParams':[{'fieldName':'v','metricType':'L2','indexType':'FLAT'}],
         'schema':{'enableDynamicField':true,'fields':[
          {'fieldName':'id','dataType':'VarChar','isPrimary':true,'elementTypeParams':{'max_length':20}},
          {'fieldName':'shop','dataType':'VarChar','nullable':true,'elementTypeParams':{'max_length':20}},
          {'fieldName':'price','dataType':'Double'},
          {'fieldName':'big','dataType':'Int64'},
          {'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':2}}]}}
        """
            .formatted(name));
    rest.awaitLoaded(name);
  }

  private void write(String route, String collection, List<Row> data) {
    rest.postOk(route, GSON.toJsonTree(Map.of("collectionName", collection, "data", data)));
  }

  private List<Row> randomRows(int count) {
    Map<String, Row> batch = new TreeMap<>();
    while (batch.size() < count) {
      String id = "k\"" + rng.nextInt(KEYS);
      String shop = rng.nextInt(10) == 0 ? null : "shop no. " + rng.nextInt(40);
      long big = rng.nextInt(2) == 0 ? 1L << 54 : -1L << 54;
      Object rank = rng.nextInt(10) == 0 ? null : RANKS.get(rng.nextInt(RANKS.size()));
      batch.put(id, new Row(id, shop, rng.nextInt(400) / 4.0, big, rank, List.of(0, 0)));
    }
    return List.copyOf(batch.values());
  }

  /// Inserts rows, many of which repeat a key, and then upserts and deletes some.
  private void change() {
    List<Row> inserted = randomRows(KEYS / 2);
    write("entities/insert", "c", inserted);
    rows.addAll(inserted);
    List<Row> upserted = randomRows(200);
    write("entities/upsert", "c", upserted);
    remove(upserted);
    rows.addAll(upserted);
    List<Row> deleted = randomRows(200);
    String filter = "id in " + GSON.toJson(deleted.stream().map(Row::id).toList());
    rest.postOk(
        "entities/delete", GSON.toJsonTree(Map.of("collectionName", "c", "filter", filter)));
    remove(deleted);
  }

  private void remove(List<Row> removed) {
    List<String> ids = removed.stream().map(Row::id).toList();
    rows.removeIf(row -> ids.contains(row.id));
  }

  @Test
  void resultsMatchModelInEverySegmentState() {
    create("c");
    compare("empty");
    change();
    change();
    compare("unflushed");
    rest.postOk("collections/flush", "{'collectionName':'c'}");
    change();
    background.awaitIdle();
    compare("partly flushed");
    rest.postOk("collections/flush", "{'collectionName':'c'}");
    background.awaitIdle();
    compare("flushed");
    rest.compact("c");
    background.awaitIdle();
    compare("compacted");
  }

  @Test
  void facetsMatchModel() {
    new FacetModel(rng, rest).run(background);

    // The filter of a bucket finds its rows, and buckets sort as numbers.
    String bucket = "bucket(weight, 0.1)";
    Map<String, Object> buckets =
        Map.of(
            "collectionName",
            FacetModel.NAME,
            "filter",
            "weight >= 0.7",
            "limit",
            1,
            "groupByFields",
            List.of(bucket));
    Map<String, Object> range =
        Map.of("collectionName", FacetModel.NAME, "filter", "0.7 <= weight < 0.8");
    assertThat(query(buckets, "orderByFields", List.of(bucket + ":asc"), bucket, "count(*)"))
        .containsExactly("0.7 " + query(range, "groupByFields", List.of(), "count(*)").getFirst());
    String two =
        "{'collectionName':'facets','groupByFields':['tags','sizes'],'outputFields':['count(*)']}";
    assertThat(rest.post("entities/query", two).toString()).contains("only one array");
  }

  private void compare(String state) {
    for (int i = 0; i < Scale.rounds(3, 25); i++) {
      int above = i == 0 ? -1 : i == 1 ? 100 : rng.nextInt(100);
      List<Row> matches =
          rows.stream()
              .filter(row -> row.price > above)
              .sorted(Comparator.comparing(Row::id))
              .toList();
      Map<String, Row> byKey = new TreeMap<>();
      matches.forEach(row -> byKey.put(row.id, row));
      List<Row> newest = List.copyOf(byKey.values());
      Map<String, Object> query = new HashMap<>();
      query.put("collectionName", "c");
      query.put("filter", "price > " + above);
      compareTotals(state, query, matches);
      int offset = rng.nextInt(5);
      int limit = 1 + rng.nextInt(30);
      query.putAll(Map.of("offset", offset, "limit", limit));
      assertThat(query(query, "orderByFields", List.of("shop:desc", "price"), "id", "price"))
          .as("%s: %s", state, query)
          .isEqualTo(sorted(newest).skip(offset).limit(limit).toList());
      compareRanks(state, query, matches, newest);
      query.put("groupByFields", List.of("shop"));
      String[] outputs = {"shop", "count(*)", "avg(price)", "max(id)"};
      for (List<String> order : List.of(List.<String>of(), List.of("count(*)"))) {
        assertThat(query(query, "orderByFields", order, outputs))
            .as("%s: %s by %s", state, query, order)
            .isEqualTo(grouped(matches, !order.isEmpty()).skip(offset).limit(limit).toList());
      }
    }
  }

  private void compareRanks(
      String state, Map<String, Object> page, List<Row> matches, List<Row> newest) {
    Comparator<Row> byRank =
        Comparator.comparingInt(row -> row.rank == null ? RANKS.size() : RANKS.indexOf(row.rank));
    assertThat(query(page, "orderByFields", List.of("rank", "price:desc"), "id"))
        .as("%s: %s", state, page)
        .isEqualTo(
            newest.stream()
                .sorted(byRank.thenComparingDouble(row -> -row.price))
                .skip((Integer) page.get("offset"))
                .limit((Integer) page.get("limit"))
                .map(Row::id)
                .toList());

    Map<Row, Integer> counts = new TreeMap<>(byRank);
    matches.forEach(row -> counts.merge(row, 1, Integer::sum));
    List<String> groups = new ArrayList<>();
    counts.forEach((row, count) ->
        groups.add(
            "%s %d %d %s".formatted(row.rank, count, row.rank == null ? 0 : count, row.rank)));
    Map<String, Object> grouping = new HashMap<>(page);
    grouping.putAll(Map.of("offset", 0, "limit", 100, "groupByFields", List.of("rank")));
    assertThat(
            query(
                grouping,
                "orderByFields",
                List.of("rank"),
                "rank",
                "count(*)",
                "count(rank)",
                "max(rank)"))
        .as("%s: %s", state, grouping)
        .isEqualTo(groups);
  }

  private void compareTotals(String state, Map<String, Object> query, List<Row> matches) {
    String sum = matches.isEmpty() ? "null" : "" + matches.stream().mapToLong(Row::big).sum();
    long shops = matches.stream().map(Row::shop).filter(Objects::nonNull).count();
    assertThat(query(query, "groupByFields", List.of(), "count(v)", "count(shop)", "sum(big)"))
        .as("%s: %s", state, query)
        .containsExactly(matches.size() + " " + shops + " " + sum);
  }

  private static Stream<String> sorted(List<Row> matches) {
    Comparator<String> descending = Comparator.nullsFirst(Comparator.reverseOrder());
    return matches.stream()
        .sorted(Comparator.comparing(Row::shop, descending).thenComparingDouble(Row::price))
        .map(row -> row.id + " " + row.price);
  }

  private static Stream<String> grouped(List<Row> matches, boolean byCount) {
    Map<String, List<Row>> groups = new LinkedHashMap<>();
    for (Row row : matches) {
      groups.computeIfAbsent(String.valueOf(row.shop), _ -> new ArrayList<>()).add(row);
    }
    return groups.values().stream()
        .sorted(
            Comparator.<List<Row>>comparingInt(group -> byCount ? group.size() : 0)
                .thenComparing(group -> group.getFirst().id)
                .thenComparing(
                    group -> group.getFirst().shop,
                    Comparator.nullsLast(Comparator.naturalOrder())))
        .map(group ->
            "%s %d %s %s"
                .formatted(
                    group.getFirst().shop,
                    group.size(),
                    group.stream().mapToDouble(Row::price).sum() / group.size(),
                    group.getLast().id));
  }

  /// Runs a query with one more member, and joins the `outputs` of each row.
  private List<String> query(
      Map<String, Object> query, String member, List<String> value, String... outputs) {
    JsonObject body = GSON.toJsonTree(query).getAsJsonObject();
    body.add(member, GSON.toJsonTree(value));
    body.add("outputFields", GSON.toJsonTree(outputs));
    List<String> found = new ArrayList<>();
    for (JsonElement row : rest.rows("entities/query", body)) {
      List<String> values = new ArrayList<>();
      for (String output : outputs) {
        JsonElement cell = row.getAsJsonObject().get(output);
        values.add(
            cell.isJsonNull()
                ? "null"
                : output.contains("price") ? "" + cell.getAsDouble() : cell.getAsString());
      }
      found.add(String.join(" ", values));
    }
    return found;
  }

  @Test
  void sumAndAverageOfADynamicKeySkipWhatIsNotANumber() {
    create("mixed");
    List<Object> ranks = List.of(1, 1.0, 2.5, "3", true, List.of(4));
    for (int i = 0; i < ranks.size(); i++) {
      write(
          "entities/insert",
          "mixed",
          List.of(new Row("k" + i, "s", i, i, ranks.get(i), List.of(0, 0))));
    }
    Map<String, Object> all = Map.of("collectionName", "mixed", "filter", "");

    assertThat(
            query(
                all,
                "groupByFields",
                List.of(),
                "sum(rank)",
                "avg(rank)",
                "count(rank)",
                "min(rank)"))
        .containsExactly("4.5 1.5 6 true");
    assertThat(
            query(
                all, "groupByFields", List.of(), "sum($meta[\"rank\"])", "count($meta[\"rank\"])"))
        .containsExactly("4.5 6");
    assertThat(
            query(
                Map.of("collectionName", "mixed", "filter", "", "limit", 2),
                "orderByFields",
                List.of("$meta[\"a,b\"]", "price:desc"),
                "id"))
        .containsExactly("k5", "k4");
  }

  @Test
  void sumOverflowsOnlyIfItsResultDoes() {
    create("sums");
    long[] values = {-5, Long.MAX_VALUE, 1, 5, -9};
    for (int i = 0; i < values.length; i++) {
      write(
          "entities/insert",
          "sums",
          List.of(new Row("k" + i, "s", i, values[i], /* rank= */ null, List.of(0, 0))));
    }

    Map<String, Object> query = Map.of("collectionName", "sums", "filter", "price != 3");
    assertThat(query(query, "groupByFields", List.of(), "sum(big)"))
        .containsExactly("" + (Long.MAX_VALUE - 13));
    Map<String, Object> all = Map.of("collectionName", "sums", "filter", "");
    assertThat(query(all, "groupByFields", List.of(), "sum(big)"))
        .containsExactly("" + (Long.MAX_VALUE - 8));
    String positive = "{'collectionName':'sums','filter':'big > 0','outputFields':['sum(big)']}";
    assertThat(rest.post("entities/query", positive).toString()).contains("sum overflows INT64");
  }

  @Test
  void bothZerosSortAsEqualAndKeepTheirSign() {
    create("zeros");
    List<Row> zeros = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      double zero = i % 2 == 0 ? 0.0 : -0.0;
      zeros.add(new Row("k" + i, "s" + i, zero, i, zero, List.of(i, 0)));
    }
    write("entities/insert", "zeros", zeros);
    Map<String, Object> page = Map.of("collectionName", "zeros", "filter", "", "limit", 4);
    Map<String, Object> groups = new HashMap<>(page);
    groups.put("groupByFields", List.of("shop"));

    for (String order : List.of("price", "price:desc", "rank", "rank:desc")) {
      assertThat(query(page, "orderByFields", List.of(order), "id", "price"))
          .as(order)
          .containsExactly("k0 0.0", "k1 -0.0", "k2 0.0", "k3 -0.0");
    }
    assertThat(query(groups, "orderByFields", List.of("min(price)"), "shop", "min(price)"))
        .containsExactly("s0 0.0", "s1 0.0", "s2 0.0", "s3 0.0");
  }
}
