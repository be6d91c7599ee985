package io.elanus.cli;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.source.DerivedFields;
import io.elanus.cli.terminal.Terminal;
import io.elanus.common.ingest.ExactJson;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// `elanus search`: searches a collection by text or by vector.
final class SearchCommand implements Command {
  private static final int MAX_LIMIT = 16_384;

  /// The member of a REST hit that holds its score, even if a field has that name.
  private static final String SCORE = "distance";

  /// Each search of a hybrid search returns at least this many candidates for the fusion.
  private static final int MIN_CANDIDATES = 50;

  /// An equals sign that is neither part of an operator nor of a string.
  private static final Pattern SINGLE_EQUALS =
      Pattern.compile("(?:[^'\"=!<>]++|[=!<>][=~]|[!<>]|'[^']*+'|\"[^\"]*+\")*+=");

  private static final int TABLE_WIDTH = 120;
  private static final int MIN_TEXT_WIDTH = 50;
  private static final int MAX_VALUE_WIDTH = 24;

  @Override
  public String help() {
    return """
    Usage: elanus search COLLECTION QUERY [OPTIONS]

    Searches a collection. QUERY is text if the collection has an embedding or BM25 function; the hits of
    several such fields are merged by reciprocal rank fusion. Otherwise it is a vector, such as '[0.1, 0.2]'.

    Options:
      --limit N              The number of hits (default: 5).
      --filter EXPRESSION    Considers only the rows that match, such as 'year >= 2020'.
      --field NAME           Searches only this vector field.
      --output FIELD,...     The fields to print (default: all but vectors, as far as they fit).
    """;
  }

  @Override
  public List<String> parameters() {
    return List.of("COLLECTION", "QUERY");
  }

  @Override
  public List<String> options() {
    return List.of("db=", "json", "limit=", "filter=", "field=", "output=");
  }

  @Override
  public boolean run(Invocation invocation) {
    String limitText = invocation.option("limit", "5");
    int limit = limitText.matches("\\d{1,5}") ? Integer.parseInt(limitText) : 0;
    if (limit < 1 || limit > MAX_LIMIT) {
      throw new UsageException("--limit needs a number from 1 to " + MAX_LIMIT);
    }
    RemoteCollection collection = invocation.collection(invocation.argument(0));
    JsonNode described = collection.client().rest("collections/describe", collection.request());
    List<JsonNode> fields = described.path("fields").valueStream().toList();
    List<ObjectNode> searches = searches(invocation, fields);
    ObjectNode request = collection.request().put("limit", limit).put("consistencyLevel", "Strong");
    List<String> outputs = outputs(invocation, described);
    outputs.forEach(request.putArray("outputFields")::add);
    if (searches.size() == 1) {
      request.setAll(searches.getFirst());
    } else {
      searches.forEach(search -> search.put("limit", Math.max(limit, MIN_CANDIDATES)));
      request.putArray("search").addAll(searches);
      request.putObject("rerank").put("strategy", "rrf");
    }
    JsonNode hits;
    try {
      hits =
          collection
              .client()
              .rest(searches.size() == 1 ? "entities/search" : "entities/hybrid_search", request);
    } catch (CommandException e) {
      throw SINGLE_EQUALS.matcher(invocation.option("filter", "")).lookingAt()
              && String.valueOf(e.getMessage()).contains("expression")
          ? new CommandException(e.getMessage() + "; to compare, write == instead of =", e)
          : e;
    }
    ArrayNode json = JsonNodeFactory.instance.arrayNode();
    String key = keyField(fields);
    Map<String, JsonNode> shadowed =
        outputs.contains(SCORE) ? shadowedValues(collection, hits, key) : Map.of();
    for (JsonNode hit : hits) {
      ObjectNode row = (ObjectNode) hit;
      JsonNode score = Objects.requireNonNull(row.remove(SCORE));
      JsonNode own = shadowed.get(row.path(key).asString(""));
      if (own != null) {
        row.set(SCORE, own);
      }
      json.addObject().set("score", score).set("fields", simplify(row, fields));
    }
    Terminal terminal = invocation.terminal();
    terminal.result(
        json,
        json.isEmpty() || terminal.json()
            ? "No row matches."
            : format(invocation, json, textField(described)));
    return true;
  }

  private static boolean isVector(JsonNode field) {
    return field.path("type").asString().endsWith("Vector");
  }

  private static List<ObjectNode> searches(Invocation invocation, List<JsonNode> fields) {
    String chosen = invocation.option("field");
    List<JsonNode> vectors = fields.stream().filter(SearchCommand::isVector).toList();
    List<String> names = vectors.stream().map(field -> field.path("name").asString()).toList();
    List<JsonNode> candidates =
        chosen == null
            ? vectors
            : vectors.stream()
                .filter(field -> field.path("name").asString().equals(chosen))
                .toList();
    if (candidates.isEmpty()) {
      throw new CommandException("choose one of the vector fields " + names + " with --field");
    }
    List<JsonNode> byText =
        candidates.stream().filter(field -> field.path("isFunctionOutput").asBoolean()).toList();
    String query = invocation.argument(1);
    JsonNode data =
        byText.isEmpty() ? parseVector(query) : JsonNodeFactory.instance.stringNode(query);
    if (byText.isEmpty() && candidates.size() > 1) {
      throw new CommandException("choose one of the vector fields " + names + " with --field");
    }
    List<ObjectNode> searches = new ArrayList<>();
    for (JsonNode field : byText.isEmpty() ? candidates : byText) {
      ObjectNode search =
          JsonNodeFactory.instance
              .objectNode()
              .put("filter", invocation.option("filter", ""))
              .set("annsField", field.path("name"));
      search.putArray("data").add(data);
      searches.add(search);
    }
    return searches;
  }

  private static JsonNode parseVector(String query) {
    try {
      return ExactJson.DOUBLE.read(
          query.startsWith("[") || query.startsWith("{") ? query : "[" + query + "]");
    } catch (JacksonException e) {
      throw new CommandException(
          "the collection has no function that embeds text, so the query must be a vector such as '[0.1, 0.2]'; to search by text, import with --embed",
          e);
    }
  }

  private static List<String> outputs(Invocation invocation, JsonNode described) {
    String chosen = invocation.option("output");
    if (chosen != null) {
      return Stream.of(chosen.split(",")).map(String::strip).toList();
    }
    return Stream.concat(
            described
                .path("fields")
                .valueStream()
                .filter(field -> !isVector(field))
                .filter(field -> !DerivedFields.isChecksum(field.path("description").asString("")))
                .map(field -> field.path("name").asString()),
            described.path("enableDynamicField").asBoolean()
                ? Stream.of(CollectionSchema.DYNAMIC_FIELD)
                : Stream.empty())
        .toList();
  }

  private static String keyField(List<JsonNode> fields) {
    return fields.stream()
        .filter(field -> field.path("primaryKey").asBoolean())
        .findFirst()
        .orElseThrow()
        .path("name")
        .asString();
  }

  /// Reads the values of the field [#SCORE] by primary key.
  private static Map<String, JsonNode> shadowedValues(
      RemoteCollection collection, JsonNode hits, String key) {
    Map<String, JsonNode> values = new HashMap<>();
    if (!hits.isEmpty() && !key.equals(SCORE)) {
      ObjectNode request = collection.request().put("consistencyLevel", "Strong");
      request.putArray("id").addAll(hits.valueStream().map(hit -> hit.path(key)).toList());
      request.putArray("outputFields").add(SCORE);
      collection
          .client()
          .rest("entities/get", request)
          .forEach(row -> values.put(row.path(key).asString(), row.get(SCORE)));
    }
    return values;
  }

  /// Returns the fields of a hit in schema order, with plain arrays and JSON values.
  private static ObjectNode simplify(JsonNode hit, List<JsonNode> fields) {
    ObjectNode values = JsonNodeFactory.instance.objectNode();
    for (JsonNode field : fields) {
      String name = field.path("name").asString();
      JsonNode value = hit.get(name);
      if (value != null) {
        values.set(
            name,
            value.isNull()
                ? value
                : switch (field.path("type").asString()) {
                  case "JSON" -> ExactJson.VERBATIM.read(value.stringValue());
                  case "Array" -> value.findPath("data");
                  default -> value;
                });
      }
    }
    hit.properties().forEach(member -> values.putIfAbsent(member.getKey(), member.getValue()));
    return values;
  }

  private static String textField(JsonNode described) {
    return described.path("functions").path(0).path("inputFieldNames").path(0).asString("");
  }

  /// Formats a table. The searched text is its last column, where it has the most room. Unless the
  /// user has chosen the fields, those that would make it wider than a terminal are omitted.
  private static String format(Invocation invocation, ArrayNode hits, String textField) {
    Set<String> names = new LinkedHashSet<>();
    hits.forEach(hit -> names.addAll(hit.path("fields").propertyNames()));
    boolean hasText = names.remove(textField);
    boolean isChosen = invocation.has("output");
    List<List<String>> columns = new ArrayList<>();
    columns.add(
        Stream.concat(
                Stream.of("score"),
                hits.valueStream()
                    .map(hit -> String.format(Locale.ROOT, "%.4f", hit.path("score").asDouble())))
            .toList());
    int room = TABLE_WIDTH - widthOf(columns.getFirst());
    List<String> omitted = new ArrayList<>();
    for (String name : names) {
      List<String> column = column(hits, name, isChosen ? TABLE_WIDTH : MAX_VALUE_WIDTH);
      if (isChosen || room - widthOf(column) >= (hasText ? MIN_TEXT_WIDTH : 0)) {
        columns.add(column);
        room -= widthOf(column);
      } else {
        omitted.add(name);
      }
    }
    if (hasText) {
      columns.add(column(hits, textField, isChosen ? TABLE_WIDTH : room));
    }
    if (!omitted.isEmpty()) {
      invocation.terminal().note("no room for " + omitted + "; use --output or --json");
    }
    List<List<String>> lines =
        IntStream.rangeClosed(0, hits.size())
            .mapToObj(line -> columns.stream().map(column -> column.get(line)).toList())
            .toList();
    return Terminal.table(lines.getFirst(), lines.subList(1, lines.size()));
  }

  /// Returns the name of a field and its values, each shortened to `width`.
  private static List<String> column(ArrayNode hits, String name, int width) {
    return Stream.concat(
            Stream.of(name),
            hits.valueStream()
                .map(hit -> hit.path("fields").path(name))
                .map(value ->
                    value.isContainer()
                        ? value.toString()
                        : value.isNull() ? "" : value.asString("")))
        .map(value -> Terminal.cell(value, width))
        .toList();
  }

  /// Returns the width of a column with the gap that follows it.
  private static int widthOf(List<String> column) {
    return 2 + column.stream().mapToInt(String::length).max().orElseThrow();
  }
}
