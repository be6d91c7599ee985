package io.elanus.it.support;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import io.elanus.base.random.Rng;
import io.elanus.testkit.BackgroundWork;
import io.elanus.testkit.Seeds;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// A collection of three shards that is large enough for filters to earn indexes, and a model of
/// its rows. It has nulls, missing keys, deletes, keys that were inserted twice, and a field that
/// is added later. Compares queries, counts, sorts, groups and searches under selective filters
/// with the model.
///
/// Not thread-safe.
public final class SelectiveFilterModel {
  private static final Gson GSON = new Gson();
  private static final String NAME = "selective";
  private static final int ROWS_PER_WRITE = 5000;
  private static final int VALUES = 400;

  /// The smallest dimension for which AUTOINDEX has clustered codes.
  private static final int DIM = 32;

  private static final String PLAN = "\"filter.plan\":\"";
  private static final int LIMIT = 16_000;
  private static final String FOLDER = "https://files.example.com/" + "shared/".repeat(8);

  private final Rng rng;

  /// The stored rows, oldest first.
  private final List<Row> rows = new ArrayList<>();

  private boolean hasAddedField;
  private long nextKey;

  /// A row, whose values are all derived from `number`.
  ///
  /// @param number null if the values are null or missing
  /// @param added the value of the added field
  private record Row(long id, @Nullable Integer number, @Nullable Integer added, int[] vector) {
    Map<String, Object> toJson() {
      Map<String, Object> json = new HashMap<>(Map.of("id", id, "v", vector));
      if (added != null) {
        json.put("added", added);
      }
      if (number != null) {
        json.put("number", number);
        json.put("word", "w" + number);
        json.put("tags", List.of("all", "t" + number, "t" + (number + 1)));
        json.put("meta", Map.of("doc", Map.of("page", number), "pages", List.of(number, -1)));
        // The type of one key varies, and another is too long for a subcolumn.
        json.put("mixed", number % 2 == 0 ? number : "w" + number);
        json.put("url", FOLDER + number + "/" + "name".repeat(60) + id + ".pdf");
      }
      return json;
    }
  }

  private record Filter(String text, Predicate<Row> test) {
    static Filter onNumber(String text, IntPredicate test) {
      return new Filter(text, row -> row.number != null && test.test(row.number));
    }
  }

  public SelectiveFilterModel(Rng rng) {
    this.rng = rng;
  }

  /// Creates the collection, and compares it after each kind of change. Unflushed rows remain.
  ///
  /// @param background the server's, by which the handoff of flushed segments is awaited
  public void run(RestClient rest, BackgroundWork background) {
    rest.postOk(
        "collections/create",
        """
        {'collectionName':'%s','params':{'consistencyLevel':'Strong','shardsNum':3},
         'properties':{'elanus.insert.onConflict':'allow'},
         'indexParams':[{'fieldName':'v','indexType':'AUTOINDEX','metricType':'L2'}],
         'schema':{'enableDynamicField':true,'fields':[
          {'fieldName':'id','dataType':'Int64','isPrimary':true},
          {'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':%d}},
          {'fieldName':'number','dataType':'Int32','nullable':true},
          {'fieldName':'word','dataType':'VarChar','nullable':true,'elementTypeParams':{'max_length':9}},
          {'fieldName':'tags','dataType':'Array','elementDataType':'VarChar','nullable':true,
           'elementTypeParams':{'max_length':9,'max_capacity':3}},
          {'fieldName':'meta','dataType':'JSON','nullable':true}]}}\
        """
            .formatted(NAME, DIM));
    rest.awaitLoaded(NAME);
    write(rest);
    earnIndexes(rest);
    compare(rest, "growing");
    rest.postOk("collections/flush", request(Map.of()));
    background.awaitIdle();
    earnIndexes(rest);
    compare(rest, "sealed");
    Map<String, Object> field = Map.of("fieldName", "added", "dataType", "Int32", "nullable", true);
    rest.postOk("collections/fields/add", request(Map.of("schema", field)));
    hasAddedField = true;
    write(rest);
    compare(rest, "changed while indexed");
    earnIndexes(rest);
    deleteMatches(rest);
    compare(rest, "sealed and growing");
  }

  /// Inserts new keys and some existing ones, and deletes a few rows.
  private void write(RestClient rest) {
    for (int batch = 0; batch < 5; batch++) {
      Map<Long, Row> inserted = new LinkedHashMap<>();
      while (inserted.size() < ROWS_PER_WRITE / 5) {
        long id = !rows.isEmpty() && Seeds.oneIn(rng, 10) ? anyRow().id : nextKey++;
        Integer number = Seeds.oneIn(rng, 10) ? null : rng.nextInt(VALUES);
        Integer added = hasAddedField ? rng.nextInt(VALUES) : null;
        inserted.put(id, new Row(id, number, added, vector()));
      }
      rest.postOk(
          "entities/insert",
          request(Map.of("data", inserted.values().stream().map(Row::toJson).toList())));
      rows.addAll(inserted.values());
      deleteMatches(rest);
    }
  }

  private Row anyRow() {
    return rows.get(rng.nextInt(rows.size()));
  }

  /// Returns integers, whose distances are exact.
  private int[] vector() {
    return IntStream.range(0, DIM).map(_ -> rng.nextInt(100)).toArray();
  }

  /// Deletes by a filter, which also removes the other rows of the matching keys.
  private void deleteMatches(RestClient rest) {
    Filter filter = pick(conditions());
    Set<Long> keys = newestByKey(filter).keySet();
    rest.postOk("entities/delete", request(Map.of("filter", filter.text)));
    rows.removeIf(row -> keys.contains(row.id));
  }

  /// Returns one selective condition of each shape that an index serves, on a random value.
  private List<Filter> conditions() {
    int n = rng.nextInt(VALUES);
    String word = "w" + n;
    List<Filter> all =
        new ArrayList<>(
            List.of(
                Filter.onNumber("number == " + n, x -> x == n),
                Filter.onNumber(n + " < number <= " + (n + 3), x -> x > n && x <= n + 3),
                Filter.onNumber("word in ['" + word + "', 'w7']", x -> x == n || x == 7),
                Filter.onNumber("word like 'w1" + n + "%'", x -> ("w" + x).startsWith("w1" + n)),
                Filter.onNumber("array_contains(tags, 't" + n + "')", x -> x == n || x + 1 == n),
                Filter.onNumber("meta['doc']['page'] == " + n + ".0", x -> x == n),
                Filter.onNumber("json_contains_all(meta['pages'], [-1, " + n + "])", x -> x == n),
                Filter.onNumber("mixed in [" + n + ", '" + word + "']", x -> x == n),
                Filter.onNumber("url like '" + FOLDER + n + "/%'", x -> x == n)));
    if (hasAddedField) {
      all.add(new Filter("added == " + n, row -> Objects.equals(row.added, n)));
    }
    return all;
  }

  private Filter pick(List<Filter> filters) {
    return filters.get(rng.nextInt(filters.size()));
  }

  /// Repeats each shape until all segments serve it with an index.
  private void earnIndexes(RestClient rest) {
    for (int shape = 0; shape < conditions().size(); shape++) {
      boolean isIndexed = false;
      for (int scan = 0; scan < 1000 && !isIndexed; scan++) {
        Filter filter = conditions().get(shape);
        String plans =
            rest.post(
                    "entities/query",
                    request(Map.of("filter", filter.text, "limit", LIMIT, "explain", true)))
                .toString();
        // The segments that predate the added field have no column to index.
        isIndexed =
            filter.text.startsWith("added")
                ? plans.contains(PLAN + "indexes in memory")
                : plans.contains(PLAN) && !plans.contains(PLAN + "scan");
      }
      assertThat(isIndexed).as("an index for %s", conditions().get(shape).text).isTrue();
    }
  }

  /// Compares the results of random filters with the model. `state` only labels failures.
  public void compare(RestClient rest, String state) {
    for (Filter condition : conditions()) {
      compare(rest, state, condition);
      compare(rest, state, combine(condition));
    }
  }

  /// Adds an operand that has an index too, or one that must be tested on the candidates.
  private Filter combine(Filter first) {
    Filter other = pick(conditions());
    String text = "(" + first.text + ")";
    return switch (rng.nextInt(4)) {
      case 0 -> new Filter(text + " or (" + other.text + ")", first.test.or(other.test));
      case 1 -> new Filter("id % 3 != 0 and " + text, first.test.and(row -> row.id % 3 != 0));
      case 2 ->
          new Filter(
              text + " and url like '%1.pdf'",
              first.test.and(row -> row.number != null && row.id % 10 == 1));
      default ->
          new Filter(
              "not (number >= 200) and " + text,
              first.test.and(row -> row.number != null && row.number < 200));
    };
  }

  /// Returns the newest match of each key, which is what reads return.
  private SortedMap<Long, Row> newestByKey(Filter filter) {
    SortedMap<Long, Row> newest = new TreeMap<>();
    rows.stream().filter(filter.test).forEach(row -> newest.put(row.id, row));
    return newest;
  }

  private void compare(RestClient rest, String state, Filter filter) {
    String label = state + ": " + filter.text;
    List<Row> matches = List.copyOf(newestByKey(filter).values());
    for (int limit : List.of(2, LIMIT)) {
      assertThat(query(rest, filter, Map.of("limit", limit), "id", "number"))
          .as(label)
          .isEqualTo(matches.stream().limit(limit).map(row -> row.id + " " + row.number).toList());
    }
    List<Row> stored = rows.stream().filter(filter.test).toList();
    assertThat(query(rest, filter, Map.of(), "count(*)"))
        .as(label)
        .containsExactly("" + stored.size());
    Comparator<Row> byPage =
        Comparator.comparing(Row::number, Comparator.nullsLast(Comparator.naturalOrder()));
    assertThat(
            query(
                rest,
                filter,
                Map.of("limit", 5, "orderByFields", List.of("meta['doc']['page']")),
                "id"))
        .as(label)
        .isEqualTo(matches.stream().sorted(byPage).limit(5).map(row -> "" + row.id).toList());
    Map<String, Long> groups =
        stored.stream()
            .collect(
                Collectors.groupingBy(
                    row -> "" + row.toJson().get("mixed"), Collectors.counting()));
    assertThat(
            query(
                rest,
                filter,
                Map.of("limit", LIMIT, "groupByFields", List.of("mixed")),
                "mixed",
                "count(*)"))
        .as(label)
        .containsExactlyInAnyOrderElementsOf(
            groups.entrySet().stream()
                .map(group -> group.getKey() + " " + group.getValue())
                .toList());
    compareSearch(rest, label, filter, stored);
  }

  /// A search finds each key at the distance of its nearest match.
  private void compareSearch(RestClient rest, String label, Filter filter, List<Row> stored) {
    int[] query = vector();
    Map<Long, Integer> nearest = new HashMap<>();
    for (Row row : stored) {
      int distance =
          IntStream.range(0, DIM).map(i -> Math.powExact(query[i] - row.vector[i], 2)).sum();
      nearest.merge(row.id, distance, Math::min);
    }
    List<Integer> distances = new ArrayList<>();
    Map<String, Object> search = Map.of("filter", filter.text, "data", List.of(query), "limit", 5);
    for (JsonElement element : rest.rows("entities/search", request(search))) {
      JsonObject hit = element.getAsJsonObject();
      distances.add(hit.get("distance").getAsInt());
      assertThat(nearest).as(label).containsEntry(hit.get("id").getAsLong(), distances.getLast());
    }
    assertThat(distances).as(label).isEqualTo(nearest.values().stream().sorted().limit(5).toList());
  }

  /// Returns the `outputs` of each row, joined by spaces.
  private static List<String> query(
      RestClient rest, Filter filter, Map<String, Object> options, String... outputs) {
    JsonObject body = request(options);
    body.addProperty("filter", filter.text);
    body.add("outputFields", GSON.toJsonTree(outputs));
    List<String> found = new ArrayList<>();
    for (JsonElement row : rest.rows("entities/query", body)) {
      found.add(
          Arrays.stream(outputs)
              .map(row.getAsJsonObject()::get)
              .map(cell -> cell.isJsonNull() ? "null" : cell.getAsString())
              .collect(Collectors.joining(" ")));
    }
    return found;
  }

  private static JsonObject request(Map<String, Object> members) {
    JsonObject body = GSON.toJsonTree(members).getAsJsonObject();
    body.addProperty("collectionName", NAME);
    return body;
  }
}
