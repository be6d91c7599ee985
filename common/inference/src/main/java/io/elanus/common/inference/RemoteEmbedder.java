package io.elanus.common.inference;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.wire.service.CallContext;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.JsonNode;

/// Embeds texts through a remote provider. Batches are sent sequentially to avoid bursts.
///
/// Thread-safe.
///
/// @param batchSize the function's limit on the texts per call, which applies if it is below the
///   provider's
record RemoteEmbedder(ModelHttpClient http, EmbeddingProvider provider, int batchSize)
    implements Embedder {
  /// A client request can have as many texts as this many calls of the provider.
  private static final int MAX_CALLS = 5;

  @Override
  public int maxTexts() {
    return provider.limit().texts() * MAX_CALLS;
  }

  @Override
  public CompletableFuture<List<float[]>> embed(
      List<String> texts, boolean areQueries, CallContext context) {
    List<float[]> out = new ArrayList<>(texts.size());
    BatchLimit limit =
        new BatchLimit(Math.min(batchSize, provider.limit().texts()), provider.limit().tokens());
    return Futures.forEach(
            limit.split(texts, /* query= */ ""),
            batch ->
                http.post(
                        provider.uri(),
                        provider.headers(),
                        provider.encoder().encode(batch, areQueries),
                        context)
                    .thenAccept(response -> read(response, batch.size(), out)))
        .thenApply(_ -> out);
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
        values[i] = finite(vector.path(i));
      }
      out.add(values);
    }
  }

  /// JSON has no NaN, so a model that overflows may return null, which must not become 0.
  private static float finite(JsonNode value) {
    float number = value.isNumber() ? (float) value.asDouble() : Float.NaN;
    if (!Float.isFinite(number)) {
      throw DbException.withMessagePrefix(
          ErrorCode.FUNCTION_FAILED,
          "get embedding failed, the model returned a value that is not a finite number");
    }
    return number;
  }
}
