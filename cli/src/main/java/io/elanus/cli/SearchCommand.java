package io.elanus.cli;

import io.elanus.base.schema.PropertyKeys;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.source.DerivedFields;
import io.elanus.common.ingest.ExactJson;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// `elanus search`: searches a collection by text or by vector.
final class SearchCommand implements RowCommand {

  /// The member of a REST hit that holds its score, even if a field has that name.
  private static final String SCORE = "distance";

  /// The type of a BM25 function in the description of a collection.
  private static final int BM25 = 1;

  /// Each search of a hybrid search returns at least this many candidates for the fusion.
  private static final int MIN_CANDIDATES = 50;

  /// With the usual 60, every mediocre hit of both searches would outrank an exact match of one.
  private static final int RRF_K = 1;

  /// More than for ranks, because a row that a search omits loses all of that search's score.
  private static final int MIN_WEIGHTED_CANDIDATES = 200;

  /// The further weight of the BM25 score in a passage that contains the query as a phrase. An
  /// identifier or a quoted sentence often means little to the model. It comes from `questions.py`.
  private static final double PHRASE_WEIGHT = 0.3;

  /// The description of the console's sample. Its keywords only stand in for a missing model: they
  /// are too few to rank such short texts.
  private static final String SAMPLE =
      "Definitions from WordNet, © Princeton University, embedded by all-MiniLM-L6-v2.";

  @Override
  public String help() {
    return """
    Usage: elanus search COLLECTION QUERY [OPTIONS]

    Searches a collection. QUERY is text if the collection has an embedding or BM25 function; the hits of
    several such fields are merged. Otherwise it is a vector, such as '[0.1, 0.2]'.

    Options:
      --limit N              The number of hits (default: 5).
      --filter EXPRESSION    Considers only the rows that match, such as 'year >= 2020'.
      --field NAME           Searches only this vector field.
      --fuzziness EDITS      The typos that a keyword may have: 0, 1, 2 or auto (default: the collection's
                             property elanus.fuzziness, or else auto).
      --output FIELD,...     The fields to print (default: all but vectors, as far as they fit).
    """;
  }

  @Override
  public List<String> parameters() {
    return List.of("COLLECTION", "QUERY");
  }

  @Override
  public boolean run(Invocation invocation) {
    int limit = invocation.number("limit", 5, ResultRows.MAX_LIMIT);
    RemoteCollection collection = invocation.collection(invocation.argument(0));
    JsonNode described = collection.client().rest("collections/describe", collection.request());
    List<JsonNode> fields = described.path("fields").valueStream().toList();
    String field = invocation.option("field");
    if (field == null && described.path("description").asString().equals(SAMPLE)) {
      field = "embedding";
    }
    List<ObjectNode> searches = searches(invocation, fields, field);
    tolerateTypos(searches, described, invocation.option("fuzziness"));
    ObjectNode request = collection.request().put("limit", limit);
    ResultRows results = new ResultRows(invocation, collection, described);
    Optional<DefaultModel> model =
        described.path("functions").findValuesAsString("value").stream()
            .flatMap(name -> DefaultModel.named(name).stream())
            .findFirst();
    if (searches.size() == 1) {
      request.setAll(searches.getFirst());
    } else if (model.isPresent() && fusesScores(described, searches)) {
      searches.add(phraseSearch(searches.getLast(), invocation.argument(1)));
      searches.forEach(search -> search.put("limit", Math.max(limit, MIN_WEIGHTED_CANDIDATES)));
      request.putArray("search").addAll(searches);
      ObjectNode rerank = request.putObject("rerank").put("strategy", "weighted");
      // The weights suit the raw scores.
      ArrayNode weights = rerank.putObject("params").put("norm_score", false).putArray("weights");
      weights.add(1.0).add(model.get().keywordWeight).add(PHRASE_WEIGHT);
    } else {
      searches.forEach(search -> search.put("limit", Math.max(limit, MIN_CANDIDATES)));
      request.putArray("search").addAll(searches);
      request.putObject("rerank").put("strategy", "rrf").putObject("params").put("k", RRF_K);
    }
    JsonNode hits = search(invocation, results, request);
    ArrayNode json = JsonNodeFactory.instance.arrayNode();
    String key = keyField(fields);
    Map<String, JsonNode> shadowed =
        results.outputs().contains(SCORE) ? shadowedValues(collection, hits, key) : Map.of();
    for (JsonNode hit : hits) {
      ObjectNode row = (ObjectNode) hit;
      JsonNode score = Objects.requireNonNull(row.remove(SCORE));
      JsonNode own = shadowed.get(row.path(key).asString(""));
      if (own != null) {
        row.set(SCORE, own);
      }
      json.addObject().set("score", score).set("fields", results.simplify(row));
    }
    results.print(json, json, invocation.argument(1));
    return true;
  }

  /// Sends the request, and repeats it without the default fuzziness if the server refuses that, as
  /// it does below cluster version 13. Only an administrator may ask for the version.
  private static JsonNode search(Invocation invocation, ResultRows results, ObjectNode request) {
    String route = request.has("search") ? "entities/hybrid_search" : "entities/search";
    String filter = invocation.option("filter", "");
    try {
      return results.read(route, request, filter);
    } catch (CommandException e) {
      if (invocation.option("fuzziness") != null
          || !String.valueOf(e.getMessage()).contains(PropertyKeys.FUZZINESS)) {
        throw e;
      }
      request
          .findParents("searchParams")
          .forEach(each -> ((ObjectNode) each).remove("searchParams"));
      return results.read(route, request, filter);
    }
  }

  /// Sets the fuzziness of the BM25 searches: the `chosen` one, or else that of the collection, or
  /// else `auto`.
  private static void tolerateTypos(
      List<ObjectNode> searches, JsonNode described, @Nullable String chosen) {
    if (chosen == null
        && described
            .path("properties")
            .findValuesAsString("key")
            .contains(PropertyKeys.FUZZINESS)) {
      return;
    }
    List<JsonNode> outputs =
        described
            .path("functions")
            .valueStream()
            .filter(function -> function.path("type").asInt(0) == BM25)
            .map(function -> function.path("outputFieldNames").path(0))
            .toList();
    List<ObjectNode> byKeywords =
        searches.stream().filter(search -> outputs.contains(search.path("annsField"))).toList();
    if (chosen != null && byKeywords.isEmpty()) {
      throw new CommandException("--fuzziness needs a search of a field with a BM25 function");
    }
    for (ObjectNode search : byKeywords) {
      search
          .putObject("searchParams")
          .put(PropertyKeys.FUZZINESS, chosen == null ? "auto" : chosen);
    }
  }

  /// Returns whether the weights apply. Scores tell a weak keyword match from a strong one, which
  /// ranks do not, but their scale depends on the model and the texts. The console's `search.js`
  /// makes the same choice.
  private static boolean fusesScores(JsonNode described, List<ObjectNode> searches) {
    // A sample must be the last term of a filter, so it cannot be combined with a phrase.
    boolean samples =
        searches
            .getFirst()
            .path("filter")
            .asString()
            .toLowerCase(Locale.ROOT)
            .contains("random_sample");
    return !samples
        && described.findValuesAsString("description").contains(DerivedFields.HEADINGS)
        && described.path("indexes").findValuesAsString("metricType").contains("COSINE")
        && searches.stream()
            .map(search -> search.path("annsField").asString())
            .toList()
            .equals(List.of("text_dense", "text_bm25"));
  }

  /// Returns a copy of `search` for the passages that contain the words of `query` in their order.
  private static ObjectNode phraseSearch(ObjectNode search, String query) {
    String phrase = "phrase_match(text, " + JsonNodeFactory.instance.stringNode(query) + ")";
    String filter = search.path("filter").asString();
    return search
        .deepCopy()
        .put("filter", filter.isBlank() ? phrase : "(" + filter + ") and " + phrase);
  }

  static boolean isVector(JsonNode field) {
    return field.path("type").asString().endsWith("Vector");
  }

  private static List<ObjectNode> searches(
      Invocation invocation, List<JsonNode> fields, @Nullable String chosen) {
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
    if (byText.size() < candidates.size()
        && query.matches("\\[[-+.\\deE\\s]++,[-+.,\\deE\\s]++]")) {
      // The query is a vector for a field that the user has filled.
      candidates = candidates.stream().filter(Predicate.not(byText::contains)).toList();
      byText = List.of();
    }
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
}
