package io.elanus.common.inference;

import io.elanus.base.time.Deadline;
import io.elanus.engine.model.LocalModels;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Embeds texts with an ONNX model from the server's model directory.
///
/// Thread-safe.
record LocalEmbedder(LocalModels models, EmbeddingParams params, int dim) implements Embedder {
  @Override
  public int maxTexts() {
    return Integer.MAX_VALUE; // Bounded only by the request's size and deadline.
  }

  @Override
  public CompletableFuture<List<float[]>> embed(
      List<String> texts, boolean areQueries, Deadline deadline) {
    return models.embed(
        params.required("model_name"),
        params.prompt(areQueries),
        texts,
        deadline,
        vector -> TextEmbeddings.checkDimension(vector, dim));
  }
}
