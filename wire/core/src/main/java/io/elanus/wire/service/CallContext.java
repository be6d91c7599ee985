package io.elanus.wire.service;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.Deadline;
import io.elanus.base.trace.Span;
import java.util.concurrent.CompletableFuture;

/// What accompanies every call between roles: by when it must be answered, the id of the client
/// request that it serves (in logs and on every error), the client's idempotency key, empty for
/// none, under which a DDL runs once (rule B-41), and the step of the request's trace that makes
/// the call, [Span#NONE] when it is not traced.
///
/// Thread-safe.
///
/// @param cancellation is cancelled when the deadline passes or the client disconnects
/// @param memory holds the memory that the request uses in this process. Whoever allocates grows it
///   first; the creator of the context closes it once the response is written.
public record CallContext(
    Deadline deadline,
    String requestId,
    String idempotencyKey,
    Span span,
    Cancellation cancellation,
    Reservation memory) {
  /// Creates a context that is never cancelled and whose memory is not counted.
  public CallContext(Deadline deadline, String requestId, String idempotencyKey, Span span) {
    this(deadline, requestId, idempotencyKey, span, Cancellation.NONE, Reservation.UNTRACKED);
  }

  /// Not traced.
  public CallContext(Deadline deadline, String requestId, String idempotencyKey) {
    this(deadline, requestId, idempotencyKey, Span.NONE);
  }

  /// Without an idempotency key, not traced.
  public CallContext(Deadline deadline, String requestId) {
    this(deadline, requestId, "", Span.NONE);
  }

  /// For work that no client waits for.
  public static CallContext background(String what) {
    return new CallContext(Deadline.NONE, what);
  }

  /// The same for calls that `step` makes.
  public CallContext within(Span step) {
    return step.equals(span)
        ? this
        : new CallContext(deadline, requestId, idempotencyKey, step, cancellation, memory);
  }

  /// Reserves `bytes` for the request, waiting for them while the request lives.
  ///
  /// @see Reservation#growWhenFree
  public CompletableFuture<Void> reserve(long bytes) {
    return memory.growWhenFree(bytes, cancellation);
  }
}
