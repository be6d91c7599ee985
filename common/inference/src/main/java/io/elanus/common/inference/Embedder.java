package io.elanus.common.inference;

import io.elanus.base.time.Deadline;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// A model that embeds texts, wherever it runs.
///
/// Thread-safe.
interface Embedder {
  /// Texts that one request may have.
  int maxTexts();

  /// A vector for each text; `areQueries` when they are searched by and not stored.
  CompletableFuture<List<float[]>> embed(List<String> texts, boolean areQueries, Deadline deadline);
}
