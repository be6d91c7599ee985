package io.elanus.common.inference;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.service.CallContext;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.JsonNode;

/// Embeds texts through a remote provider. Batches are sent sequentially to avoid bursts.
///
/// Thread-safe.
record RemoteEmbedder(ModelHttpClient http, EmbeddingProvider provider) implements Embedder {
  /// Maximum number of provider calls per client request.
  private static final int MAX_CALLS = 5;

  @Override
  public int maxTexts() {
    return provider.batchSize() * MAX_CALLS;
  }

  @Override
  public CompletableFuture<List<float[]>> embed(
      List<String> texts, boolean areQueries, CallContext context) {
    return embedBatches(new ArrayList<>(texts.size()), texts, areQueries, context);
  }

  /// Appends the vectors of the first batch of `remaining` to `out`, and then continues with the
  /// rest.
  private CompletableFuture<List<float[]>> embedBatches(
      List<float[]> out, List<String> remaining, boolean areQueries, CallContext context) {
    if (remaining.isEmpty()) {
      return CompletableFuture.completedFuture(out);
    }
    List<String> batch = remaining.subList(0, Math.min(remaining.size(), provider.batchSize()));
    return http.post(
            provider.uri(),
            provider.headers(),
            provider.encoder().encode(batch, areQueries),
            context)
        .thenCompose(response -> {
          read(response, batch.size(), out);
          return embedBatches(
              out, remaining.subList(batch.size(), remaining.size()), areQueries, context);
        });
  }

  private void read(JsonNode response, int expectedCount, List<float[]> out) {
    List<JsonNode> vectors = provider.decoder().vectors(response);
    if (vectors.size() != expectedCount) {
      throw DbException.withMessagePrefix(
          ErrorCode.FUNCTION_FAILED,
          "get embedding failed, the number of texts and embeddings does not match text:[%d], embedding:[%d]"
              .formatted(expectedCount, vectors.size()));
    }
    for (JsonNode vector : vectors) {
      float[] values = new float[vector.size()];
      for (int i = 0; i < values.length; i++) {
        values[i] = (float) vector.path(i).asDouble();
      }
      out.add(values);
    }
  }
}
