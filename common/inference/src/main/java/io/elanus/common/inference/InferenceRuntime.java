package io.elanus.common.inference;

import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.engine.model.LocalModels;
import java.util.concurrent.Executor;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// The embedding and reranking services of a process, and the local models that they share.
///
/// Thread-safe.
public record InferenceRuntime(
    TextEmbeddings embeddings, TextReranker reranker, LocalModels local, ModelInstaller installer)
    implements AutoCloseable {
  /// Creates the runtime, which the caller must close. Models and HTTP clients are initialized
  /// lazily.
  ///
  /// @param cluster holds the models unless `config` names a directory
  public static InferenceRuntime create(
      ModelConfig config,
      @Nullable SharedModels cluster,
      MemoryBudget budget,
      Threads threads,
      UnaryOperator<Embedder> embedders) {
    SharedModels shared = config.localDirectory().isEmpty() ? cluster : null;
    String directory = shared == null ? config.localDirectory() : shared.directory().toString();
    Executor blocking = threads.blocking("models/fetch");
    LocalModels local =
        new LocalModels(
            directory,
            name -> ModelInstaller.fetch(shared, name, blocking),
            config.localLimits(),
            budget,
            threads);
    return new InferenceRuntime(
        new TextEmbeddings(config, threads, local, embedders),
        new TextReranker(config, threads, local),
        local,
        new ModelInstaller(config, local, shared, threads));
  }

  @Override
  public void close() {
    installer.close();
    embeddings.close();
    reranker.close();
    local.close();
  }
}
