package io.elanus.common.inference;

import io.elanus.wire.service.CallContext;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// A text embedding model, either local or remote.
///
/// Thread-safe.
public interface Embedder {
  /// Returns the maximum number of texts in one client request.
  int maxTexts();

  /// Returns one vector per text, in input order. Fails with DEADLINE_EXCEEDED if the deadline
  /// passes before a batch starts, with the reason of a cancellation, or with the error of the
  /// model.
  ///
  /// @param areQueries true for search queries and false for documents, which asymmetric models
  ///   embed differently
  CompletableFuture<List<float[]>> embed(
      List<String> texts, boolean areQueries, CallContext context);
}
