package io.elanus.role.coord.broadcast;

import io.elanus.base.trace.Span;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.ResourceKey;
import io.elanus.wire.service.CallContext;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/// A single-use handle on acquired resource locks (rule B-03). [#broadcast] takes ownership of the
/// locks whether or not it succeeds; otherwise [#close] releases them.
///
/// Thread-safe: the first call of `broadcast` or `close` wins.
public final class BroadcastHandle implements AutoCloseable {
  private final Broadcaster broadcaster;

  /// The resource locks that this handle holds.
  private final ResourceLockTable.Request guard;

  private final CallContext context;
  private final AtomicBoolean used = new AtomicBoolean();

  BroadcastHandle(Broadcaster broadcaster, ResourceLockTable.Request guard, CallContext context) {
    this.broadcaster = broadcaster;
    this.guard = guard;
    this.context = context;
  }

  /// Returns the locked keys.
  public List<ResourceKey> keys() {
    return guard.keys();
  }

  /// Broadcasts `message`. Once its task is persisted, the broadcast runs to completion regardless
  /// of the returned future.
  ///
  /// If the message's idempotency key is known, nothing is broadcast and the call waits for the
  /// original, up to the deadline with which the handle was requested (rule B-22).
  ///
  /// @return completes after the ack callback, just before the locks are released. Fails with
  ///   PARAMETER_TOO_LARGE if the task exceeds the store's value limit, or as [#findOriginal] does.
  public CompletableFuture<BroadcastResult> broadcast(BroadcastMessage message) {
    if (!used.compareAndSet(false, true)) {
      return CompletableFuture.failedFuture(
          new IllegalStateException("broadcast handle was already used or closed"));
    }
    Span span = context.span().child("wal.broadcast");
    span.with("message.type", message.body().type().name());
    return span.endAfter(broadcaster.broadcast(guard, context, message.withTraceContext(span)));
  }

  /// Looks up an earlier broadcast with the idempotency key in `properties`, and closes this handle
  /// on a hit. Call this on the broadcaster's event loop before validating a request, because the
  /// original's effect may make its retry look invalid.
  ///
  /// @return the original's result once it has finished, or null if there is no original. Fails
  ///   with PARAMETER_INVALID if the key belongs to a different request, or with DEADLINE_EXCEEDED
  ///   if the original does not finish in time.
  public @Nullable CompletableFuture<BroadcastResult> findOriginal(
      MessageType type, Map<String, String> properties) {
    CompletableFuture<BroadcastResult> original =
        broadcaster.findOriginal(type, properties, context.deadline());
    if (original != null) {
      close();
    }
    return original;
  }

  @Override
  public void close() {
    if (used.compareAndSet(false, true)) {
      broadcaster.release(guard, context);
    }
  }
}
