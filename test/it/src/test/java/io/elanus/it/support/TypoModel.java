package io.elanus.it.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import io.elanus.base.random.Rng;
import io.elanus.testkit.BackgroundWork;
import io.elanus.testkit.EditDistance;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.CRC32;

/// Compares the scores of BM25 searches with typos and prefixes, and the rows of `text_match`, on
/// three shards with a list of rows. The model expands a word only to the terms of the rows that
/// pass the filter, so equal scores also show that the words of other rows have no effect.
///
/// Not thread-safe.
public final class TypoModel {
  public static final String NAME = "typos";

  private static final Gson GSON = new Gson();
  private static final int KEYS = 4500;
  private static final int QUERIES = 12;
  private static final int TENANTS = 5;

  private final Rng rng;
  private final RestClient rest;
  private final Map<Integer, List<String>> rows = new TreeMap<>();

  /// A term of a word. `match` is 0 for the word, 1 for a completion, and otherwise its edits plus
  /// 1.
  private record Term(String text, int match, int docFreq) {
    long hash() {
      CRC32 crc = new CRC32();
      crc.update(text.getBytes(StandardCharsets.UTF_8));
      return crc.getValue();
    }
  }

  private record Weight(String word, double value) {}

  public TypoModel(Rng rng, RestClient rest) {
    this.rng = rng;
    this.rest = rest;
  }

  /// Creates the collection, and compares it with unflushed, flushed and deleted rows.
  public void run(BackgroundWork background) {
    rest.postOk(
        "collections/create",
        """
        {'collectionName':'%s','params':{'consistencyLevel':'Strong','shardsNum':3},
         'indexParams':[{'fieldName':'bm25','indexType':'SPARSE_INVERTED_INDEX','metricType':'BM25'}],
         'schema':{'fields':[
          {'fieldName':'id','dataType':'Int64','isPrimary':true},
          {'fieldName':'bm25','dataType':'SparseFloatVector'},
          {'fieldName':'text','dataType':'VarChar',
           'elementTypeParams':{'max_length':99,'enable_analyzer':true,'enable_match':true}}],
          'functions':[{'name':'f','type':'BM25','inputFieldNames':['text'],'outputFieldNames':['bm25']}]}}
        """
            .formatted(NAME));
    rest.awaitLoaded(NAME);
    change(50);
    compare();
    change(KEYS - 500);
    compare();
    post("collections/flush", Map.of());
    background.awaitIdle();
    change(400);
    compare();
    post("collections/drop", Map.of());
  }

  private JsonElement post(String route, Map<String, ?> members) {
    JsonObject body = GSON.toJsonTree(members).getAsJsonObject();
    body.addProperty("collectionName", NAME);
    return rest.postOk(route, body);
  }

  /// Short words are frequent and long ones rare, and all have neighbors.
  private String word() {
    return Stream.generate(() -> String.valueOf("aaabbcd".charAt(rng.nextInt(7))))
        .limit(2 + rng.nextInt(6))
        .collect(Collectors.joining());
  }

  private List<String> words(int max) {
    return Stream.generate(this::word).limit(1 + rng.nextInt(max)).toList();
  }

  private void change(int count) {
    Map<Integer, Map<String, Object>> written = new TreeMap<>();
    while (written.size() < count) {
      int id = rng.nextInt(KEYS);
      rows.put(id, words(5));
      written.put(id, Map.of("id", id, "text", String.join(" ", rows.get(id))));
    }
    post("entities/upsert", Map.of("data", written.values()));
    int remainder = rng.nextInt(11);
    post("entities/delete", Map.of("filter", "id % 11 == " + remainder));
    rows.keySet().removeIf(id -> id % 11 == remainder);
  }

  private void compare() {
    for (int i = 0; i < QUERIES; i++) {
      List<String> words = words(3);
      String text = String.join(" ", words);
      String fuzziness = List.of("auto", "1", "2", "0").get(i % 4);
      boolean prefix = fuzziness.equals("0") || i % 3 == 0;
      int tenants = i % 5 < 2 ? 1 : TENANTS;
      String filter = "id % " + tenants + " == 0";
      Map<Integer, Double> expected = scores(words, fuzziness, prefix, id -> id % tenants == 0);

      int limit = i % 2 == 0 ? 10 : KEYS;
      Map<String, Object> params = Map.of("elanus.fuzziness", fuzziness, "elanus.prefix", prefix);
      List<JsonElement> hits =
          post(
                  "entities/search",
                  Map.of(
                      "data",
                      List.of(text),
                      "filter",
                      tenants == 1 ? "" : filter,
                      "limit",
                      limit,
                      "searchParams",
                      Map.of("params", params)))
              .getAsJsonArray()
              .asList();
      List<Double> best = expected.values().stream().sorted(Comparator.reverseOrder()).toList();
      assertThat(hits.size()).as("%s %s", text, params).isEqualTo(Math.min(limit, best.size()));
      for (int rank = 0; rank < hits.size(); rank++) {
        double score = hits.get(rank).getAsJsonObject().get("distance").getAsDouble();
        assertThat(score)
            .as("%s %s", text, params)
            .isCloseTo(best.get(rank), within(1e-4 * score))
            .isCloseTo(expected.get(idOf(hits.get(rank))), within(1e-4 * score));
      }

      String match =
          "%s and text_match(text, \"%s\", fuzziness=%s, prefix=%s)"
              .formatted(filter, text, fuzziness, prefix);
      JsonElement matches =
          post(
              "entities/query",
              Map.of("filter", match, "limit", KEYS, "outputFields", List.of("id")));
      assertThat(matches.getAsJsonArray().asList().stream().map(TypoModel::idOf).toList())
          .as(match)
          .isEqualTo(List.copyOf(expected.keySet()));
    }
  }

  private static int idOf(JsonElement row) {
    return row.getAsJsonObject().get("id").getAsInt();
  }

  private Map<String, Integer> docFreqs(IntPredicate filter) {
    Map<String, Integer> counts = new HashMap<>();
    rows.forEach((id, terms) ->
        terms.stream()
            .distinct()
            .filter(_ -> filter.test(id))
            .forEach(term -> counts.merge(term, 1, Integer::sum)));
    return counts;
  }

  private Map<Integer, Double> scores(
      List<String> words, String fuzziness, boolean prefix, IntPredicate filter) {
    Map<String, Integer> readable = docFreqs(filter);
    Map<String, Integer> all = docFreqs(_ -> true);
    Map<String, Weight> weights = new HashMap<>();
    for (String word : words.reversed().stream().distinct().toList()) {
      int maxEdits =
          fuzziness.equals("auto") ? Math.min(2, word.length() / 3) : Integer.parseInt(fuzziness);
      List<Term> terms = new ArrayList<>();
      readable.forEach((term, docFreq) -> {
        int edits = EditDistance.between(word, term);
        boolean completes = prefix && word.equals(words.getLast()) && term.startsWith(word);
        if (completes || edits <= maxEdits) {
          terms.add(new Term(term, edits == 0 ? 0 : completes ? 1 : edits + 1, docFreq));
        }
      });
      weigh(terms, all)
          .forEach((term, value) ->
              weights.merge(
                  term,
                  new Weight(word, (float) (value * Collections.frequency(words, word))),
                  (a, b) -> b.value > a.value ? b : a));
    }
    double averageLength = rows.values().stream().mapToInt(List::size).average().orElseThrow();
    Map<Integer, Double> scores = new TreeMap<>();
    rows.forEach((id, terms) -> {
      Map<String, Double> byWord = new HashMap<>();
      for (String term : terms) {
        Weight weight = weights.get(term);
        if (weight != null && filter.test(id)) {
          int count = Collections.frequency(terms, term);
          double impact =
              count * 2.2 / (count + 1.2 * (0.25 + 0.75 * terms.size() / averageLength));
          byWord.merge(weight.word, weight.value * impact, Math::max);
        }
      }
      byWord.values().forEach(score -> scores.merge(id, score, Double::sum));
    });
    return scores;
  }

  /// The weights of decision 0011.
  private Map<String, Double> weigh(List<Term> terms, Map<String, Integer> all) {
    terms.sort(
        Comparator.comparingInt(Term::match)
            .thenComparingInt(term -> -term.docFreq)
            .thenComparingLong(Term::hash));
    int maxDocFreq = terms.stream().mapToInt(Term::docFreq).max().orElse(0);
    Map<String, Double> weights = new LinkedHashMap<>();
    for (Term term : terms) {
      Term lead = terms.getFirst();
      int docFreq =
          Math.max(
              all.getOrDefault(lead.text, 0),
              term.docFreq > lead.docFreq ? all.getOrDefault(term.text, 0) : 0);
      double idf = Math.log1p((rows.size() - docFreq + 0.5) / (docFreq + 0.5));
      double odds = (double) term.docFreq / lead.docFreq;
      int moreEdits = Math.max(1, term.match) - Math.max(1, lead.match);
      double factor = moreEdits == 0 ? odds : Math.min(0.25, odds * Math.pow(0.001, moreEdits));
      if (term.match == 1) {
        factor =
            Math.log1p(term.docFreq)
                / (lead.match == 0 ? 2 * Math.log1p(maxDocFreq) : Math.log1p(lead.docFreq));
      }
      weights.put(term.text, idf * factor * List.of(1.0, 0.99, 0.99, 0.98).get(lead.match));
    }
    return weights;
  }
}
