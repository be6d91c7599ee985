package io.elanus.role.proxy.rerank;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.work.WorkScope;
import io.elanus.common.inference.TextReranker;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.read.ReadStepRunner;
import io.elanus.role.proxy.read.ReducedHits;
import io.elanus.role.proxy.reduce.Fusion;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.wire.service.CallContext;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Replaces the scores of hits with the relevance scores of a reranking model, ahead of fusion.
///
/// Thread-safe.
public final class ModelReranker {
  /// Estimated heap per hit for its entries in the document and score maps.
  private static final long HIT_BYTES = 192;

  private final TextReranker reranker;
  private final ReadStepRunner steps;

  public ModelReranker(TextReranker reranker, ReadStepRunner steps) {
    this.reranker = reranker;
    this.steps = steps;
  }

  /// Returns `searches` with the model's scores if `scorer` is a model, and unchanged otherwise.
  /// The hits keep their order and must include the model's input field.
  public CompletableFuture<List<ReducedHits>> rescore(
      CallContext context,
      CachedCollection collection,
      Fusion.@Nullable Scorer scorer,
      List<ReducedHits> searches) {
    if (!(scorer instanceof Fusion.Scorer.Model model)) {
      return CompletableFuture.completedFuture(searches);
    }
    return steps
        .rank(
            context,
            collection,
            searches.stream().map(ReducedHits::hits).toList(),
            () -> collectDocuments(model, searches))
        .thenCompose(documents -> applyScores(model, documents, searches, context));
  }

  /// Returns the documents to score for each query, by primary key. A row found by several searches
  /// is scored once.
  private static List<Map<Object, String>> collectDocuments(
      Fusion.Scorer.Model model, List<ReducedHits> searches) {
    int nq = searches.getFirst().hits().counts().length;
    List<String> queries = model.queries();
    if (queries.size() != nq) {
      throw DbException.invalid(
          "nq must equal to queries size, but got nq [%d], queries size [%d], queries: [%s]"
              .formatted(nq, queries.size(), queries));
    }
    List<Map<Object, String>> documents = new ArrayList<>();
    for (int query = 0; query < nq; query++) {
      documents.add(new LinkedHashMap<>());
    }
    for (ReducedHits search : searches) {
      RankedRows hits = search.hits();
      Column values = hits.column(model.field());
      // The documents become Java strings, which take up to two bytes per UTF-8 byte.
      WorkScope.reserve(HIT_BYTES * values.rows() + 2 * values.sizeBytes());
      forEach(
          hits,
          (query, row) ->
              documents.get(query).putIfAbsent(hits.keys().keyAt(row), values.stringAt(row)));
    }
    return documents;
  }

  /// Scores the documents and assigns the results to the hits of `searches`.
  private CompletableFuture<List<ReducedHits>> applyScores(
      Fusion.Scorer.Model model,
      List<Map<Object, String>> documents,
      List<ReducedHits> searches,
      CallContext context) {
    List<String> queries = model.queries();
    int nq = queries.size();
    return reranker
        .scores(
            model.params(),
            queries,
            documents.stream().map(each -> List.copyOf(each.values())).toList(),
            context)
        .thenApply(scores -> {
          List<Map<Object, Float>> scoresByQuery = new ArrayList<>();
          for (int query = 0; query < nq; query++) {
            Map<Object, Float> scoreByKey = new LinkedHashMap<>();
            for (Object key : documents.get(query).keySet()) {
              // Scores are in document order, so the map's size is the index of this document.
              scoreByKey.put(key, scores.get(query).get(scoreByKey.size()));
            }
            scoresByQuery.add(scoreByKey);
          }
          return searches.stream().map(search -> applyScores(search, scoresByQuery)).toList();
        });
  }

  private interface HitVisitor {
    void visit(int query, int row);
  }

  private static void forEach(RankedRows hits, HitVisitor visitor) {
    int row = 0;
    for (int query = 0; query < hits.counts().length; query++) {
      for (int end = row + hits.counts()[query]; row < end; row++) {
        visitor.visit(query, row);
      }
    }
  }

  private static ReducedHits applyScores(
      ReducedHits search, List<Map<Object, Float>> scoresByQuery) {
    RankedRows hits = search.hits();
    float[] scores = new float[hits.scores().length];
    forEach(
        hits,
        (query, row) ->
            scores[row] = scoresByQuery.get(query).getOrDefault(hits.keys().keyAt(row), 0f));
    return search.withRows(hits.withScores(scores));
  }
}
