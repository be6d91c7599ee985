package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.TestTable;
import io.elanus.engine.expr.eval.NaiveEvaluator;
import io.elanus.engine.expr.eval.RandomFilters;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.it.support.RestClient;
import io.elanus.it.support.SelectiveFilterModel;
import io.elanus.server.embedded.Elanus;
import io.elanus.testkit.BackgroundWork;
import io.elanus.testkit.Seeds;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Compares random filters and exact searches on a server with a row-by-row reference model. The
/// results must match for growing, sealed, mixed, indexed and compacted segments, and after a
/// restart.
@Timeout(value = 600, unit = TimeUnit.SECONDS)
@Tag("full")
@Tag("simd")
class DifferentialIT {
  private static final int ROUNDS = 4;
  private static final int FILTERS = 30;
  private static final int MAX_ROWS = 250;
  private static final String[] METRICS = {"L2", "IP", "COSINE"};

  @TempDir Path directory;

  private static final BackgroundWork background = BackgroundWork.onFreePort();

  /// A stored row: its index in the generated table and its nullable vector.
  private record Row(int index, double @Nullable [] vector) {}

  @Test
  void resultsMatchModelInEverySegmentState() {
    Seeds.forEach("differential", ROUNDS, this::run);
  }

  @Test
  void selectiveFiltersMatchModelWithAutomaticIndexes() {
    Seeds.forEach(
        "selective",
        /* rounds= */ 1,
        rng -> {
          Path data = directory.resolve(Long.toHexString(rng.nextLong()));
          SelectiveFilterModel model = new SelectiveFilterModel(rng);
          try (Elanus db = start(data);
              RestClient rest = new RestClient(db.uri())) {
            model.run(rest, background);
          }
          try (Elanus db = start(data);
              RestClient rest = new RestClient(db.uri())) {
            rest.awaitLoaded("selective");
            model.compare(rest, "reopened");
          }
        });
  }

  private void run(Rng rng) {
    Path data = directory.resolve(Long.toHexString(rng.nextLong()));
    Fixture fixture;
    try (Elanus db = start(data);
        RestClient rest = new RestClient(db.uri())) {
      fixture = new Fixture(rng, rest);
      fixture.create();
      fixture.write();
      fixture.compare("as written");
      rest.postOk("collections/flush", "{'collectionName':'c'}");
      background.awaitIdle();
      fixture.compare("flushed");
      fixture.index();
      fixture.compare("indexed");
      rest.compact("c");
      background.awaitIdle();
      fixture.compare("compacted");
    }
    try (Elanus db = start(data);
        RestClient rest = new RestClient(db.uri())) {
      fixture.rest = rest;
      rest.awaitLoaded("c");
      fixture.compare("reopened");
    }
  }

  private static Elanus start(Path data) {
    try {
      return Elanus.start(
          data,
          background.settings(
              Map.of(
                  "indexCoord.segment.minSegmentNumRowsToEnableIndex",
                  "0",
                  "quotaAndLimits.flushRate.enabled",
                  "false")));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /// One round's collection `c`, with the columns of a random `table`, and the model of its live
  /// rows by primary key in `stored`.
  private static final class Fixture {
    final Rng rng;
    final RandomFilters filters;
    final TestTable table;
    final String metric;
    final TreeMap<Long, Row> stored = new TreeMap<>();
    RestClient rest;

    Fixture(Rng rng, RestClient rest) {
      this.rng = rng;
      this.rest = rest;
      this.filters = new RandomFilters(rng);
      this.table = filters.table(40 + rng.nextInt(MAX_ROWS));
      this.metric = METRICS[rng.nextInt(METRICS.length)];
      for (@Nullable Object[] row : table.rows()) {
        for (int i = 0; i < row.length; i++) {
          row[i] = storable(table.schema().fields().get(i), row[i]);
        }
      }
    }

    /// Normalizes a generated value for insertion. NaN is replaced, and a JSON null in a nullable
    /// field becomes a null value.
    private static @Nullable Object storable(FieldSchema field, @Nullable Object value) {
      if (value instanceof Float f && f.isNaN()) {
        return 0.1f;
      }
      if (value instanceof Double d && d.isNaN()) {
        return 0.1;
      }
      if (value instanceof List<?> list) { // A struct sub-field has one value per array element.
        return list.stream().map(item -> storable(field, item)).toList();
      }
      boolean isJsonNull = field.type() == DataType.JSON && "null".equals(value);
      return isJsonNull && field.isNullable() ? null : value;
    }

    void create() {
      JsonArray fields = new JsonArray();
      fields.add(JsonParser.parseString("{'fieldName':'id','dataType':'Int64','isPrimary':true}"));
      fields.add(
          JsonParser.parseString(
              "{'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':3},'nullable':true}"));
      JsonObject struct = JsonParser.parseString("{'fieldName':'s'}").getAsJsonObject();
      struct.add("typeParams", JsonParser.parseString("{'max_capacity':10}"));
      struct.add("fields", new JsonArray());
      for (FieldSchema field : table.schema().fields()) {
        boolean isSubField = table.schema().structOf(field) != null;
        JsonObject item = new JsonObject();
        item.addProperty("fieldName", isSubField ? subFieldName(field) : field.name());
        item.addProperty("dataType", field.type().wireName());
        item.addProperty("nullable", field.isNullable());
        if (isSubField) {
          item.addProperty("elementDataType", field.arrayElement().wireName());
        }
        if ((isSubField ? field.arrayElement() : field.type()) == DataType.VARCHAR) {
          item.add("elementTypeParams", JsonParser.parseString("{'max_length':100}"));
        }
        (isSubField ? struct.getAsJsonArray("fields") : fields).add(item);
      }
      JsonArray structs = new JsonArray();
      structs.add(struct);
      JsonObject schema = new JsonObject();
      schema.add("fields", fields);
      schema.add("structFields", structs);
      JsonObject body =
          JsonParser.parseString(
                  """
                  {'collectionName':'c','params':{'consistencyLevel':'Strong','shardsNum':%d},
                   'indexParams':[{'fieldName':'v','indexType':'FLAT','metricType':'%s'}]}\
                  """
                      .formatted(1 + rng.nextInt(3), metric))
              .getAsJsonObject();
      body.add("schema", schema);
      rest.postOk("collections/create", body);
    }

    /// Returns `x` for the struct sub-field `s[x]`.
    private static String subFieldName(FieldSchema field) {
      return field.name().substring(2, field.name().length() - 1);
    }

    /// Writes all rows in batches, interleaved with random overwrites, deletes and flushes. New
    /// keys have gaps and start below zero.
    void write() {
      int next = 0;
      while (next < table.rows().size()) {
        int count = Math.min(table.rows().size() - next, 1 + rng.nextInt(60));
        JsonArray rows = new JsonArray();
        for (int i = 0; i < count; i++) {
          long id = rng.nextInt(4) == 0 && !stored.isEmpty() ? anyKey() : next * 3L - 100;
          if (!containsId(rows, id)) {
            rows.add(row(id, next));
          }
          next++;
        }
        rest.postOk("entities/upsert", requestWith("data", rows));
        if (rng.nextInt(3) == 0) {
          long deletedKey = anyKey();
          stored.remove(deletedKey);
          rest.postOk(
              "entities/delete",
              "{'collectionName':'c','filter':'id in [%d]'}".formatted(deletedKey));
        }
        if (rng.nextInt(4) == 0) {
          rest.postOk("collections/flush", "{'collectionName':'c'}");
        }
      }
    }

    private long anyKey() {
      List<Long> keys = new ArrayList<>(stored.keySet());
      return keys.get(rng.nextInt(keys.size()));
    }

    private static boolean containsId(JsonArray rows, long id) {
      for (JsonElement row : rows) {
        if (row.getAsJsonObject().get("id").getAsLong() == id) {
          return true;
        }
      }
      return false;
    }

    private JsonObject row(long id, int index) {
      double @Nullable [] vector = rng.nextInt(4) == 0 ? null : vector();
      stored.put(id, new Row(index, vector));
      JsonObject out = new JsonObject();
      out.addProperty("id", id);
      out.add("v", vector == null ? JsonNull.INSTANCE : array(vector));
      @Nullable Object[] values = table.rows().get(index);
      for (int i = 0; i < values.length; i++) {
        FieldSchema field = table.schema().fields().get(i);
        if (table.schema().structOf(field) == null) {
          out.add(field.name(), json(field, values[i]));
        } else {
          putSubField(out, subFieldName(field), (List<?>) Objects.requireNonNull(values[i]));
        }
      }
      return out;
    }

    /// Sets one sub-field in each element of the row's struct array.
    private static void putSubField(JsonObject row, String subField, List<?> values) {
      if (!row.has("s")) {
        row.add("s", new JsonArray());
        values.forEach(_ -> row.getAsJsonArray("s").add(new JsonObject()));
      }
      for (int i = 0; i < values.size(); i++) {
        JsonElement value =
            switch (values.get(i)) {
              case Boolean b -> new JsonPrimitive(b);
              case Number n -> new JsonPrimitive(n);
              default -> new JsonPrimitive(values.get(i).toString());
            };
        row.getAsJsonArray("s").get(i).getAsJsonObject().add(subField, value);
      }
    }

    private static JsonElement json(FieldSchema field, @Nullable Object value) {
      return switch (value) {
        case null -> JsonNull.INSTANCE;
        case Boolean b -> new JsonPrimitive(b);
        case Number n -> new JsonPrimitive(n);
        default ->
            field.type() == DataType.JSON
                ? JsonParser.parseString(value.toString())
                : new JsonPrimitive(value.toString());
      };
    }

    /// Returns a vector with few distinct coordinates, to provoke ties. It is never zero, for which
    /// cosine similarity is undefined.
    private double[] vector() {
      return new double[] {1 + rng.nextInt(3), rng.nextInt(3) - 1, rng.nextInt(3) - 1};
    }

    private static JsonArray array(double[] vector) {
      JsonArray out = new JsonArray();
      for (double value : vector) {
        out.add(value);
      }
      return out;
    }

    private static JsonObject requestWith(String key, JsonElement value) {
      JsonObject body = new JsonObject();
      body.addProperty("collectionName", "c");
      body.add(key, value);
      return body;
    }

    /// Indexes every scalar field and waits until filters on the integer fields use their indexes.
    void index() {
      for (FieldSchema field : table.schema().fields()) {
        JsonObject params = new JsonObject();
        String type = rng.nextInt(2) == 0 ? "INVERTED" : "AUTOINDEX";
        if (field.type() == DataType.JSON) {
          params.addProperty("json_cast_type", "JSON");
          params.addProperty("json_path", field.name());
        } else if (field.type() == DataType.VARCHAR && rng.nextInt(2) == 0) {
          type = "NGRAM";
          params.addProperty("min_gram", 1);
          params.addProperty("max_gram", 3);
        }
        JsonObject index = new JsonObject();
        index.addProperty("fieldName", field.name());
        index.addProperty("indexName", "i" + field.id().value());
        index.addProperty("indexType", type);
        index.add("params", params);
        JsonArray indexes = new JsonArray();
        indexes.add(index);
        rest.postOk("indexes/create", requestWith("indexParams", indexes));
      }
      background.awaitIdle();
      for (FieldSchema field : table.schema().fields()) {
        if (field.type().isInteger()) {
          assertUsesIndex(field.name());
        }
      }
    }

    private void assertUsesIndex(String field) {
      JsonObject query = requestWith("filter", new JsonPrimitive(field + " == 100"));
      query.addProperty("explain", true);
      String plan = "\"filter.plan\":\"" + field + ":";
      assertThat(rest.post("entities/query", query).toString()).contains(plan);
    }

    /// Compares queries and searches under random filters with the model. `state` only labels
    /// failures.
    void compare(String state) {
      NaiveEvaluator model = new NaiveEvaluator(table.schema());
      for (int i = 0; i < FILTERS; i++) {
        String filter = filters.filter(2);
        Expr expr = table.parse(filter);
        List<Long> expected =
            stored.entrySet().stream()
                .filter(e ->
                    Objects.equals(model.eval(expr, table.rows().get(e.getValue().index())), true))
                .map(Map.Entry::getKey)
                .toList();
        JsonObject query = requestWith("filter", new JsonPrimitive(filter));
        query.addProperty("limit", 1000);
        assertThat(ids(rest.rows("entities/query", query)))
            .as("%s: %s", state, filter)
            .isEqualTo(expected);
        compareSearch(state, filter, expected);
      }
    }

    private static List<Long> ids(JsonArray rows) {
      List<Long> ids = new ArrayList<>();
      rows.forEach(row -> ids.add(row.getAsJsonObject().get("id").getAsLong()));
      return ids;
    }

    private void compareSearch(String state, String filter, List<Long> matching) {
      List<Long> passing = matching.stream().filter(id -> vectorOf(id) != null).toList();
      double[] query = vector();
      int limit = 1 + rng.nextInt(20);
      JsonArray queries = new JsonArray();
      queries.add(array(query));
      JsonObject search = requestWith("data", queries);
      search.addProperty("filter", filter);
      search.addProperty("limit", limit);

      JsonArray topHits = rest.rows("entities/search", search);
      search.addProperty("limit", 1000);
      JsonArray all = rest.rows("entities/search", search);

      String description = "%s, search by %s: %s".formatted(state, metric, filter);
      assertThat(ids(all)).as(description).containsExactlyInAnyOrderElementsOf(passing);
      assertThat(all.asList()).as(description).isSortedAccordingTo(this::compareHits);
      for (JsonElement hit : all) {
        long id = hit.getAsJsonObject().get("id").getAsLong();
        assertThat(distance(hit)).as(description).isCloseTo(score(query, id), within(1e-5));
      }
      assertThat(ids(topHits))
          .as(description)
          .isEqualTo(ids(all).subList(0, Math.min(limit, all.size())));
    }

    private static double distance(JsonElement hit) {
      return hit.getAsJsonObject().get("distance").getAsDouble();
    }

    /// Orders hits by best score first, then by primary key.
    private int compareHits(JsonElement a, JsonElement b) {
      int byScore = Double.compare(distance(a), distance(b));
      return byScore != 0
          ? (metric.equals("L2") ? byScore : -byScore)
          : Long.compare(
              a.getAsJsonObject().get("id").getAsLong(), b.getAsJsonObject().get("id").getAsLong());
    }

    private double @Nullable [] vectorOf(long id) {
      return Objects.requireNonNull(stored.get(id)).vector();
    }

    private double score(double[] query, long id) {
      double[] vector = Objects.requireNonNull(vectorOf(id));
      double squares = 0;
      double dot = 0;
      double norms = norm(query) * norm(vector);
      for (int i = 0; i < query.length; i++) {
        squares += (query[i] - vector[i]) * (query[i] - vector[i]);
        dot += query[i] * vector[i];
      }
      return switch (metric) {
        case "L2" -> squares;
        case "IP" -> dot;
        default -> dot / norms;
      };
    }

    private static double norm(double[] vector) {
      double sum = 0;
      for (double value : vector) {
        sum += value * value;
      }
      return Math.sqrt(sum);
    }
  }
}
