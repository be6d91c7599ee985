package io.elanus.wire.service;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.Deadline;
import io.elanus.base.trace.Span;
import io.elanus.base.work.Execution;
import io.elanus.base.work.FairPool;
import io.elanus.wire.access.Caller;
import java.util.concurrent.CompletableFuture;

/// What accompanies every call between roles: by when it must be answered, the id of the client
/// request that it serves (in logs and on every error), the client's idempotency key, empty for
/// none, under which a DDL runs once (rule B-41), and the step of the request's trace that makes
/// the call, [io.elanus.base.trace.Span#NONE] when it is not traced.
///
/// Thread-safe.
///
/// @param cancellation is cancelled when the deadline passes or the client disconnects
/// @param memory holds the memory that the request uses in this process. Whoever allocates grows it
///   first; the creator of the context closes it once the response is written.
/// @param caller is [io.elanus.wire.access.Caller#NONE] in a new context. A context derived from
///   another must keep its caller, which binds the request's names to the ids that were authorized.
public record CallContext(
    Deadline deadline,
    String requestId,
    String idempotencyKey,
    Span span,
    Cancellation cancellation,
    Reservation memory,
    Caller caller) {
  /// Creates a context that is never cancelled and whose memory is not counted.
  public CallContext(Deadline deadline, String requestId, String idempotencyKey, Span span) {
    this(
        deadline,
        requestId,
        idempotencyKey,
        span,
        Cancellation.NONE,
        Reservation.UNTRACKED,
        Caller.NONE);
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
  public static CallContext background(String taskName) {
    return new CallContext(Deadline.NONE, taskName);
  }

  /// The same for calls that `newSpan` makes.
  public CallContext withSpan(Span newSpan) {
    return newSpan.equals(span)
        ? this
        : new CallContext(
            deadline, requestId, idempotencyKey, newSpan, cancellation, memory, caller);
  }

  /// Returns the same context with another caller.
  public CallContext withCaller(Caller other) {
    return new CallContext(deadline, requestId, idempotencyKey, span, cancellation, memory, other);
  }

  /// Returns this context with another cancellation.
  public CallContext withCancellation(Cancellation other) {
    return new CallContext(deadline, requestId, idempotencyKey, span, other, memory, caller);
  }

  /// Returns this context with another reservation.
  public CallContext withMemory(Reservation other) {
    return new CallContext(deadline, requestId, idempotencyKey, span, cancellation, other, caller);
  }

  /// Starts an execution of this request that shares `pool` fairly with those of other keys.
  public Execution execution(FairPool pool, Object key) {
    return new Execution(pool, key, cancellation, memory);
  }

  /// Reserves `bytes` for the request, waiting for them while the request lives.
  ///
  /// @see Reservation#growWhenFree
  public CompletableFuture<Void> reserve(long bytes) {
    return memory.growWhenFree(bytes, cancellation);
  }
}
