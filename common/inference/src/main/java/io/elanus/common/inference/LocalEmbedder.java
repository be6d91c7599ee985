package io.elanus.common.inference;

import io.elanus.engine.model.LocalModels;
import io.elanus.wire.service.CallContext;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Embeds texts with an ONNX model from the server's model directory.
///
/// Thread-safe.
record LocalEmbedder(LocalModels models, EmbeddingParams params, int dim) implements Embedder {
  static LocalModels.Call callOf(CallContext context) {
    return new LocalModels.Call(
        context.caller().user(), context.deadline(), context.cancellation());
  }

  @Override
  public int maxTexts() {
    return Integer.MAX_VALUE; // Bounded only by the request's size and deadline.
  }

  @Override
  public CompletableFuture<List<float[]>> embed(
      List<String> texts, boolean areQueries, CallContext context) {
    return models.embed(
        params.localModel(),
        params.prompt(areQueries),
        texts,
        callOf(context),
        vector -> TextEmbeddings.checkDimension(vector, dim));
  }
}
