package io.elanus.sim;

import io.elanus.common.inference.Embedder;
import io.elanus.wire.service.CallContext;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// An embedding model whose vector is the length of the text and 0. It responds at once, because a
/// backfill waits for it on the simulation thread.
enum SimModel implements Embedder {
  INSTANCE;

  @Override
  public int maxTexts() {
    return Integer.MAX_VALUE;
  }

  @Override
  public CompletableFuture<List<float[]>> embed(
      List<String> texts, boolean areQueries, CallContext context) {
    return CompletableFuture.completedFuture(
        texts.stream().map(text -> new float[] {text.length(), 0}).toList());
  }
}
