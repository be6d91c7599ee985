package io.elanus.common.inference;

import io.elanus.base.loop.Threads;
import io.elanus.engine.model.LocalModels;

/// What models do for a process: services of others that it asks, and models that run in it.
///
/// Thread-safe.
public record InferenceRuntime(TextEmbeddings embeddings, TextReranker reranker, LocalModels local)
    implements AutoCloseable {
  public static InferenceRuntime create(ModelConfig config, Threads threads) {
    LocalModels local = new LocalModels(config.localDirectory(), config.localThreads(), threads);
    return new InferenceRuntime(
        new TextEmbeddings(config, threads, local),
        new TextReranker(config, threads, local),
        local);
  }

  @Override
  public void close() {
    embeddings.close();
    reranker.close();
    local.close();
  }
}
