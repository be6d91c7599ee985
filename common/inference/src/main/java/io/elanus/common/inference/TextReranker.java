package io.elanus.common.inference;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.engine.model.LocalModels;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/// Asks services of models, or models that run here, how well texts answer queries.
///
/// Thread-safe.
public final class TextReranker implements AutoCloseable {
  /// Keeps the threads of a local model busy between two checks for cancellation.
  private static final int LOCAL_BATCH = 8 * Runtime.getRuntime().availableProcessors();

  private final ModelConfig config;
  private final ModelHttpClient http;
  private final LocalModels local;

  /// `local` is closed by whoever made it.
  public TextReranker(ModelConfig config, Threads threads, LocalModels local) {
    this.config = config;
    this.local = local;
    this.http = new ModelHttpClient(threads);
  }

  /// The scores of the texts of each query, larger is better; `params` are those of the rerank
  /// function. One call after another, so that services see no bursts; none once `deadline` has
  /// passed or the request is cancelled.
  public CompletableFuture<List<List<Float>>> scores(
      Map<String, String> params,
      List<String> queries,
      List<List<String>> texts,
      Deadline deadline,
      Cancellation cancellation) {
    ModelParams modelParams = new ModelParams(params, config, config.ranking());
    if (!modelParams.isEnabled()) {
      throw DbException.invalid("rerank provider: [" + modelParams.provider() + "] is disabled");
    }
    Ranker ranker;
    int batchSize;
    if (modelParams.isLocal()) {
      String model = modelParams.required("model_name");
      ranker = (query, documents) -> local.scores(model, query, documents, deadline);
      batchSize = LOCAL_BATCH;
    } else {
      RerankProvider provider = RerankProvider.of(modelParams);
      ranker = (query, documents) -> callProvider(provider, query, documents, deadline);
      batchSize = provider.batchSize();
    }
    CompletableFuture<Void> done = CompletableFuture.completedFuture(null);
    List<List<Float>> scores = new ArrayList<>();
    for (int query = 0; query < queries.size(); query++) {
      String text = queries.get(query);
      List<String> all = texts.get(query);
      List<Float> found = new ArrayList<>(all.size());
      scores.add(found);
      for (int from = 0; from < all.size(); from += batchSize) {
        List<String> part = all.subList(from, Math.min(all.size(), from + batchSize));
        done =
            done.thenCompose(
                    _ -> {
                      cancellation.check();
                      return ranker.scores(text, part);
                    })
                .thenAccept(found::addAll);
      }
    }
    return done.thenApply(_ -> scores);
  }

  /// A model that ranks, wherever it runs.
  private interface Ranker {
    CompletableFuture<List<Float>> scores(String query, List<String> texts);
  }

  private CompletableFuture<List<Float>> callProvider(
      RerankProvider provider, String query, List<String> texts, Deadline deadline) {
    return http.post(
            provider.uri(), provider.headers(), provider.encoder().encode(query, texts), deadline)
        .thenApply(response -> {
          List<Float> scores = provider.decoder().scores(response);
          if (scores.size() != texts.size()) {
            throw DbException.of(
                ErrorCode.FUNCTION_FAILED,
                "call rerank service failed, %d docs but got %d scores"
                    .formatted(texts.size(), scores.size()));
          }
          return scores;
        });
  }

  @Override
  public void close() {
    http.close();
  }
}
