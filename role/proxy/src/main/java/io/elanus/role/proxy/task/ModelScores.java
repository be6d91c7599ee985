package io.elanus.role.proxy.task;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.work.WorkScope;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.model.TextRanking;
import io.elanus.role.proxy.reduce.Fusion;
import io.elanus.role.proxy.reduce.Ranked;
import io.elanus.wire.service.CallContext;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Gives hits the scores of a model before they are ranked.
///
/// Thread-safe: stateless.
final class ModelScores {
  /// A hit's entries in the maps of strings and of scores.
  private static final long HIT_BYTES = 192;

  private final TextRanking ranking;
  private final ReadSteps steps;

  ModelScores(TextRanking ranking, ReadSteps steps) {
    this.ranking = ranking;
    this.steps = steps;
  }

  /// Returns `searches` with the model's scores if `scorer` is a model, and unchanged otherwise.
  /// The hits keep their order and must include the model's input field.
  CompletableFuture<List<MergedHits>> rescore(
      CallContext context,
      CachedCollection collection,
      Fusion.@Nullable Scorer scorer,
      List<MergedHits> searches) {
    if (!(scorer instanceof Fusion.Scorer.Model model)) {
      return CompletableFuture.completedFuture(searches);
    }
    return steps
        .rank(
            context,
            collection,
            searches.stream().map(MergedHits::hits).toList(),
            () -> texts(model, searches))
        .thenCompose(texts -> scored(model, texts, searches, context));
  }

  /// Returns the strings to score for each query by primary key: each once, however many searches
  /// found it.
  private static List<Map<Object, String>> texts(
      Fusion.Scorer.Model model, List<MergedHits> searches) {
    int nq = searches.getFirst().hits().counts().length;
    List<String> queries = model.queries();
    if (queries.size() != nq) {
      throw DbException.invalid(
          "nq must equal to queries size, but got nq [%d], queries size [%d], queries: [%s]"
              .formatted(nq, queries.size(), queries));
    }
    List<Map<Object, String>> texts = new ArrayList<>();
    for (int query = 0; query < nq; query++) {
      texts.add(new LinkedHashMap<>());
    }
    for (MergedHits search : searches) {
      Ranked hits = search.hits();
      Column values = hits.column(model.field());
      WorkScope.reserve(HIT_BYTES * values.rows() + 2 * values.sizeBytes());
      forEach(
          hits,
          (query, row) ->
              texts.get(query).putIfAbsent(hits.keys().keyAt(row), values.stringAt(row)));
    }
    return texts;
  }

  /// Returns the hits of `searches` with the model's scores of their `texts`.
  private CompletableFuture<List<MergedHits>> scored(
      Fusion.Scorer.Model model,
      List<Map<Object, String>> texts,
      List<MergedHits> searches,
      CallContext context) {
    List<String> queries = model.queries();
    int nq = queries.size();
    return ranking
        .scores(
            model.params(),
            queries,
            texts.stream().map(each -> List.copyOf(each.values())).toList(),
            context.deadline(),
            context.cancellation())
        .thenApply(scores -> {
          List<Map<Object, Float>> known = new ArrayList<>();
          for (int query = 0; query < nq; query++) {
            Map<Object, Float> ofKeys = new LinkedHashMap<>();
            for (Object key : texts.get(query).keySet()) {
              ofKeys.put(key, scores.get(query).get(ofKeys.size()));
            }
            known.add(ofKeys);
          }
          return searches.stream().map(search -> scored(search, known)).toList();
        });
  }

  private interface Hit {
    void at(int query, int row);
  }

  private static void forEach(Ranked hits, Hit hit) {
    int row = 0;
    for (int query = 0; query < hits.counts().length; query++) {
      for (int end = row + hits.counts()[query]; row < end; row++) {
        hit.at(query, row);
      }
    }
  }

  private static MergedHits scored(MergedHits search, List<Map<Object, Float>> known) {
    Ranked hits = search.hits();
    float[] scores = new float[hits.scores().length];
    forEach(
        hits,
        (query, row) -> scores[row] = known.get(query).getOrDefault(hits.keys().keyAt(row), 0f));
    return new MergedHits(
        hits.withScores(scores), search.metric(), search.effort(), search.readTs());
  }
}
