package io.elanus.it.support;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import io.elanus.base.random.Rng;
import io.elanus.testkit.BackgroundWork;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Compares groups of array elements, booleans and buckets on three shards with a list of rows.
///
/// Not thread-safe.
public final class FacetModel {
  public static final String NAME = "facets";

  private static final Gson GSON = new GsonBuilder().serializeNulls().create();
  private static final int KEYS = 3000;
  private static final String NULL = "null";

  /// Each facet is a list of keys. A key is a field, with the width of its buckets if it has any.
  private static final List<String> FACETS =
      List.of(
          "tags",
          "sizes",
          "flags",
          "sale",
          "price/10",
          "price/0.1",
          "weight/0.1",
          "stock/50",
          "rank/2.5",
          "sizes/7",
          "sale tags price/25",
          "stock/3 stock",
          "added");

  private final Rng rng;
  private final RestClient rest;
  private final Map<Integer, Map<String, @Nullable Object>> rows = new TreeMap<>();
  private boolean hasAddedField;

  public FacetModel(Rng rng, RestClient rest) {
    this.rng = rng;
    this.rest = rest;
  }

  /// Creates the collection, and compares it with unflushed, flushed and deleted rows.
  public void run(BackgroundWork background) {
    rest.postOk(
        "collections/create",
        """
        {'collectionName':'%s','params':{'consistencyLevel':'Strong','shardsNum':3},
         'indexParams':[{'fieldName':'v','indexType':'FLAT','metricType':'L2'}],
         'schema':{'enableDynamicField':true,'fields':[
          {'fieldName':'id','dataType':'Int64','isPrimary':true},
          {'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':2}},
          {'fieldName':'sale','dataType':'Bool','nullable':true},
          {'fieldName':'price','dataType':'Double','nullable':true},
          {'fieldName':'weight','dataType':'Float'},
          {'fieldName':'stock','dataType':'Int8'},
          {'fieldName':'tags','dataType':'Array','elementDataType':'VarChar','nullable':true,
           'elementTypeParams':{'max_length':40,'max_capacity':4096}},
          {'fieldName':'sizes','dataType':'Array','elementDataType':'Int16',
           'elementTypeParams':{'max_capacity':4096}},
          {'fieldName':'flags','dataType':'Array','elementDataType':'Bool',
           'elementTypeParams':{'max_capacity':4096}}]}}
        """
            .formatted(NAME));
    rest.awaitLoaded(NAME);
    compare("empty");
    change();
    compare("unflushed");
    post("collections/flush", Map.of());
    background.awaitIdle();
    rest.postOk(
        "collections/fields/add",
        """
        {'collectionName':'%s','schema':{'fieldName':'added','dataType':'Array','nullable':true,
         'elementDataType':'Double','elementTypeParams':{'max_capacity':4096}}}
        """
            .formatted(NAME));
    hasAddedField = true;
    change();
    compare("flushed and unflushed");
  }

  private JsonElement post(String route, Map<String, ?> members) {
    JsonObject body = GSON.toJsonTree(members).getAsJsonObject();
    body.addProperty("collectionName", NAME);
    return rest.postOk(route, body);
  }

  private void change() {
    Map<Integer, Map<String, @Nullable Object>> written = new TreeMap<>();
    while (written.size() < KEYS / 2) {
      int id = rng.nextInt(KEYS);
      written.put(id, randomRow(id));
    }
    post("entities/upsert", Map.of("data", written.values()));
    rows.putAll(written);
    int remainder = rng.nextInt(11);
    post("entities/delete", Map.of("filter", "id % 11 == " + remainder));
    rows.keySet().removeIf(id -> id % 11 == remainder);
  }

  private Map<String, @Nullable Object> randomRow(int id) {
    Map<String, @Nullable Object> row = new HashMap<>();
    row.put("id", id);
    row.put("v", List.of(0, 0));
    row.put("sale", orNull(rng.nextInt(2) == 0));
    row.put("price", orNull(BigDecimal.valueOf(rng.nextInt(6000) - 2000, 2)));
    row.put("weight", BigDecimal.valueOf(rng.nextInt(400) - 100, 1));
    row.put("stock", rng.nextInt(256) - 128);
    row.put("rank", orNull(rng.nextInt(9) == 0 ? "high" : rng.nextInt(40) - 20));
    // Some tags are empty, and some differ only after their first eight bytes.
    row.put("tags", orNull(array(n -> n == 0 ? "" : "tag é ".repeat(n % 3) + n)));
    row.put("sizes", array(n -> n - 20));
    row.put("flags", array(n -> n % 2 == 0));
    if (hasAddedField) {
      row.put("added", orNull(array(n -> n / 4.0)));
    }
    return row;
  }

  private @Nullable Object orNull(Object value) {
    return rng.nextInt(10) == 0 ? null : value;
  }

  /// Returns an array that may repeat elements. A few are longer than a block of the reducer.
  private List<Object> array(IntFunction<Object> element) {
    int length = rng.nextInt(500) == 0 ? 4096 : rng.nextInt(6);
    return IntStream.range(0, length).mapToObj(_ -> element.apply(rng.nextInt(40))).toList();
  }

  private void compare(String state) {
    for (String facet : hasAddedField ? FACETS : FACETS.subList(0, FACETS.size() - 1)) {
      List<String> keys = List.of(facet.split(" "));
      int above = rng.nextInt(2) == 0 ? -129 : rng.nextInt(256) - 128;
      assertThat(query(keys, "stock > " + above))
          .as("%s: %s above %d", state, facet, above)
          .isEqualTo(expected(keys, above));
    }
  }

  /// Returns the number of rows and the sum of their ids for each group.
  private Map<String, List<Long>> query(List<String> keys, String filter) {
    List<String> names =
        keys.stream().map(key -> key.replaceFirst("(.*)/(.*)", "bucket($1, $2)")).toList();
    List<String> outputs = new ArrayList<>(names);
    outputs.addAll(List.of("count(*)", "sum(id)"));
    Map<String, ?> query =
        Map.of("filter", filter, "groupByFields", names, "outputFields", outputs, "limit", 16_384);
    Map<String, List<Long>> groups = new TreeMap<>();
    for (JsonElement element : post("entities/query", query).getAsJsonArray()) {
      JsonObject group = element.getAsJsonObject();
      StringBuilder key = new StringBuilder();
      names.forEach(name -> key.append('|').append(textOf(group.get(name))));
      List<Long> totals =
          List.of(group.get("count(*)").getAsLong(), group.get("sum(id)").getAsLong());
      assertThat(groups.put(key.toString(), totals)).as("another group %s", key).isNull();
    }
    return groups;
  }

  private static String textOf(JsonElement value) {
    return value.isJsonPrimitive() && value.getAsJsonPrimitive().isNumber()
        ? value.getAsBigDecimal().stripTrailingZeros().toPlainString()
        : value.toString();
  }

  private Map<String, List<Long>> expected(List<String> keys, int above) {
    Map<String, List<Long>> groups = new TreeMap<>();
    rows.forEach((id, row) -> {
      List<String> own =
          row.get("stock") instanceof Integer n && n > above ? List.of("") : List.of();
      for (String key : keys) {
        List<String> values = valuesOf(row, key);
        own = own.stream().flatMap(head -> values.stream().map(last -> head + "|" + last)).toList();
      }
      for (String group : own) {
        groups.merge(
            group,
            List.of(1L, (long) id),
            (a, b) -> List.of(a.getFirst() + b.getFirst(), a.getLast() + b.getLast()));
      }
    });
    return groups;
  }

  private static List<String> valuesOf(Map<String, ?> row, String key) {
    String[] parts = key.split("/", -1);
    Object value = row.get(parts[0]);
    if (value == null) {
      return parts[0].equals("tags") || parts[0].equals("added") ? List.of() : List.of(NULL);
    }
    List<?> values = value instanceof List<?> list ? list : List.of(value);
    return values.stream()
        .distinct()
        .map(each -> parts.length == 1 ? textOf(GSON.toJsonTree(each)) : bucketOf(each, parts[1]))
        .distinct()
        .toList();
  }

  private static String bucketOf(Object value, String width) {
    if (!(value instanceof Number)) {
      return NULL;
    }
    BigDecimal step = new BigDecimal(width);
    BigDecimal index = new BigDecimal(value.toString()).divide(step, 0, RoundingMode.FLOOR);
    return index.multiply(step).stripTrailingZeros().toPlainString();
  }
}
