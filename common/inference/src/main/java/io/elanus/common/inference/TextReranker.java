package io.elanus.common.inference;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Threads;
import io.elanus.base.schema.ModelId;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.engine.model.LocalModels;
import io.elanus.wire.service.CallContext;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/// Scores the relevance of documents to queries with remote providers or local cross-encoders.
///
/// Thread-safe.
public final class TextReranker implements AutoCloseable {
  /// Keeps the threads of a local model busy between two checks for cancellation.
  private final int localBatch;

  private final ModelConfig config;
  private final Clock clock;
  private final ModelHttpClient http;
  private final LocalModels local;

  /// Creates the service. The caller retains ownership of `local`.
  public TextReranker(ModelConfig config, Threads threads, LocalModels local) {
    this.config = config;
    this.clock = threads.clock();
    this.local = local;
    this.localBatch = 8 * threads.cores();
    this.http = new ModelHttpClient(threads);
  }

  /// Scores the documents of each query. Batches run sequentially to avoid bursts, and none starts
  /// after the deadline or a cancellation.
  ///
  /// @param params the parameters of the rerank function
  /// @param documentsByQuery one list of documents per query
  /// @return scores in the shape of `documentsByQuery`; larger is better. Fails with
  ///   SERVICE_UNAVAILABLE or FUNCTION_FAILED if the model does.
  /// @throws DbException PARAMETER_INVALID or PARAMETER_MISSING for invalid `params`
  public CompletableFuture<List<List<Float>>> scores(
      Map<String, String> params,
      List<String> queries,
      List<List<String>> documentsByQuery,
      CallContext context) {
    ModelParams modelParams = new ModelParams(params, config, config.rerank());
    if (!modelParams.isEnabled()) {
      throw DbException.invalid("rerank provider: [" + modelParams.provider() + "] is disabled");
    }
    Ranker ranker;
    BatchLimit limit;
    if (modelParams.isLocal()) {
      ModelId model = modelParams.localModel();
      ranker =
          (query, documents) ->
              local.scores(model, query, documents, LocalEmbedder.callOf(context));
      limit = new BatchLimit(localBatch);
    } else {
      RerankProvider provider = RerankProvider.of(modelParams);
      Duration timeout =
          Duration.ofMillis(Math.min(modelParams.getLong("timeout_ms", 0), Integer.MAX_VALUE));
      ranker =
          (query, documents) -> callProvider(provider, query, documents, limited(context, timeout));
      limit = provider.limit();
    }
    CompletableFuture<Void> done = CompletableFuture.completedFuture(null);
    List<List<Float>> scores = new ArrayList<>();
    for (int query = 0; query < queries.size(); query++) {
      String queryText = queries.get(query);
      List<String> candidates = documentsByQuery.get(query);
      List<Float> queryScores = new ArrayList<>(candidates.size());
      scores.add(queryScores);
      for (List<String> batch : limit.split(candidates, queryText)) {
        done =
            done.thenCompose(
                    _ -> {
                      context.cancellation().check();
                      return ranker.scores(queryText, batch);
                    })
                .thenAccept(queryScores::addAll);
      }
    }
    return done.thenApply(_ -> scores);
  }

  /// Limits one batch, with its retries, to `timeout` if that is positive.
  private CallContext limited(CallContext context, Duration timeout) {
    return timeout.isPositive()
        ? context.withDeadline(context.deadline().earlier(Deadline.after(clock, timeout)))
        : context;
  }

  /// A reranking model, either local or remote.
  private interface Ranker {
    CompletableFuture<List<Float>> scores(String query, List<String> documents);
  }

  private CompletableFuture<List<Float>> callProvider(
      RerankProvider provider, String query, List<String> documents, CallContext context) {
    return http.post(
            provider.uri(),
            provider.headers(),
            provider.encoder().encode(query, documents),
            context)
        .thenApply(response -> {
          List<Float> scores = provider.decoder().scores(response);
          if (scores.size() != documents.size()) {
            throw DbException.withMessagePrefix(
                ErrorCode.FUNCTION_FAILED,
                "call rerank service failed, %d docs but got %d scores: the number of docs and scores does not match"
                    .formatted(documents.size(), scores.size()));
          }
          return scores;
        });
  }

  @Override
  public void close() {
    http.close();
  }
}
