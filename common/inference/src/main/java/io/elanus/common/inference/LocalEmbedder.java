package io.elanus.common.inference;

import io.elanus.base.time.Deadline;
import io.elanus.engine.model.LocalModels;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Embeds texts with an ONNX model from the server's model directory.
///
/// Thread-safe.
record LocalEmbedder(LocalModels models, EmbeddingParams params) implements Embedder {
  @Override
  public int maxTexts() {
    return Integer.MAX_VALUE; // Bounded only by the request's size and deadline.
  }

  @Override
  public CompletableFuture<List<float[]>> embed(
      List<String> texts, boolean areQueries, Deadline deadline) {
    String prompt = params.prompt(areQueries);
    return models.embed(
        params.required("model_name"), texts.stream().map(prompt::concat).toList(), deadline);
  }
}
