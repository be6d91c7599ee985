package io.elanus.common.inference;

import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.engine.model.LocalModels;
import java.util.function.UnaryOperator;

/// The embedding and reranking services of a process, and the local models that they share.
///
/// Thread-safe.
public record InferenceRuntime(
    TextEmbeddings embeddings, TextReranker reranker, LocalModels local, ModelInstaller installer)
    implements AutoCloseable {
  /// Creates the runtime, which the caller must close. Models and HTTP clients are initialized
  /// lazily.
  public static InferenceRuntime create(
      ModelConfig config, MemoryBudget budget, Threads threads, UnaryOperator<Embedder> embedders) {
    LocalModels local =
        new LocalModels(config.localDirectory(), config.localLimits(), budget, threads);
    return new InferenceRuntime(
        new TextEmbeddings(config, threads, local, embedders),
        new TextReranker(config, threads, local),
        local,
        new ModelInstaller(config, local, threads));
  }

  @Override
  public void close() {
    installer.close();
    embeddings.close();
    reranker.close();
    local.close();
  }
}
