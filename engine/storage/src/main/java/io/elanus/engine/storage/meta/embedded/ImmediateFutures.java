package io.elanus.engine.storage.meta.embedded;

import io.elanus.base.error.DbException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// Wraps the result or [DbException] of a synchronous call in a completed future.
final class ImmediateFutures {
  private ImmediateFutures() {}

  static <T> CompletableFuture<T> of(Supplier<T> call) {
    try {
      return CompletableFuture.completedFuture(call.get());
    } catch (DbException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  static CompletableFuture<Void> run(Runnable call) {
    try {
      call.run();
    } catch (DbException e) {
      return CompletableFuture.failedFuture(e);
    }
    return CompletableFuture.completedFuture(null);
  }
}
