package io.elanus.server.management;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.wire.http.HttpReply;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// A large response that concurrent requests share, so that their number does not multiply the
/// memory for rendering it.
///
/// Thread-safe.
final class SharedReply {
  private final Supplier<CompletableFuture<HttpReply>> render;

  @GuardedBy("this")
  private @Nullable CompletableFuture<HttpReply> running;

  /// Creates a response that `render` produces. Its body must not be streamed.
  SharedReply(Supplier<CompletableFuture<HttpReply>> render) {
    this.render = render;
  }

  /// Returns the response that is being rendered, or starts a new one.
  synchronized CompletableFuture<HttpReply> get() {
    if (running != null) {
      return running;
    }
    CompletableFuture<HttpReply> reply = render.get().whenComplete((_, _) -> forget());
    running = reply.isDone() ? null : reply;
    return reply;
  }

  private synchronized void forget() {
    running = null;
  }
}
