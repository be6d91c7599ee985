package io.elanus.wire.service;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.Deadline;
import io.elanus.base.trace.Span;
import io.elanus.base.work.Execution;
import io.elanus.base.work.FairKey;
import io.elanus.base.work.FairPool;
import io.elanus.wire.access.Caller;
import java.util.concurrent.CompletableFuture;

/// The per-request state that accompanies every call between roles.
///
/// Thread-safe.
///
/// @param deadline the time by which the call must complete
/// @param requestId identifies the client request in logs and error responses
/// @param isClientRequestId whether the client chose `requestId`
/// @param idempotencyKey the client's key under which a DDL (rule B-41) or a write (rule W-17) runs
///   at most once; empty if there is none
/// @param span the calling span, or [Span#NONE] if the request is not traced
/// @param cancellation cancelled when the deadline passes or the client disconnects
/// @param memory the request's memory in this process. Code grows it before allocating, and the
///   creator of the context closes it once the response is written.
/// @param caller [Caller#NONE] in a new context. A derived context must keep its caller, which
///   binds the request's names to the ids that were authorized.
public record CallContext(
    Deadline deadline,
    String requestId,
    boolean isClientRequestId,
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
        /* isClientRequestId= */ false,
        idempotencyKey,
        span,
        Cancellation.NONE,
        Reservation.UNTRACKED,
        Caller.NONE);
  }

  /// Creates an untraced context.
  public CallContext(Deadline deadline, String requestId, String idempotencyKey) {
    this(deadline, requestId, idempotencyKey, Span.NONE);
  }

  /// Creates an untraced context without an idempotency key.
  public CallContext(Deadline deadline, String requestId) {
    this(deadline, requestId, "", Span.NONE);
  }

  /// Creates a context without a deadline for internal work; `taskName` serves as the request id.
  public static CallContext background(String taskName) {
    return new CallContext(Deadline.NONE, taskName);
  }

  /// Returns this context with another current span.
  public CallContext withSpan(Span newSpan) {
    return newSpan.equals(span)
        ? this
        : new CallContext(
            deadline,
            requestId,
            isClientRequestId,
            idempotencyKey,
            newSpan,
            cancellation,
            memory,
            caller);
  }

  /// Returns a copy with another deadline.
  public CallContext withDeadline(Deadline other) {
    return new CallContext(
        other, requestId, isClientRequestId, idempotencyKey, span, cancellation, memory, caller);
  }

  /// Returns a context for work that this request starts but may share with others. It keeps only
  /// the request id and the user.
  public CallContext detached(Deadline other) {
    return new CallContext(other, requestId).withCaller(caller.unbound());
  }

  /// Returns this context with another caller.
  public CallContext withCaller(Caller other) {
    return new CallContext(
        deadline, requestId, isClientRequestId, idempotencyKey, span, cancellation, memory, other);
  }

  /// Returns this context with another cancellation.
  public CallContext withCancellation(Cancellation other) {
    return new CallContext(
        deadline, requestId, isClientRequestId, idempotencyKey, span, other, memory, caller);
  }

  /// Returns this context with another reservation.
  public CallContext withMemory(Reservation other) {
    return new CallContext(
        deadline, requestId, isClientRequestId, idempotencyKey, span, cancellation, other, caller);
  }

  /// Returns the key under which this request shares a queue: its user, and then `lane`, which is
  /// usually a collection id, together with the principal that it names.
  public FairKey fairKey(Object lane) {
    return FairKey.of(caller.user(), lane, caller.claim().principal());
  }

  /// Starts an execution of this request in its [lane][#fairKey] of `pool`.
  public Execution execution(FairPool pool, Object lane) {
    return new Execution(pool, fairKey(lane), cancellation, memory).metered(caller.account().cpu());
  }

  /// Runs the continuation of an asynchronous step, but not on an event loop if this request is
  /// large.
  public void resume(Runnable continuation) {
    LoopThread.offloadIfLarge(LoopThread.isCurrent() ? memory.bytes() : 0, continuation);
  }

  /// Returns a future that mirrors `step`, and [resumes][#resume] this request when it completes.
  public <T> CompletableFuture<T> after(CompletableFuture<T> step) {
    return step.isDone() ? step : step.whenCompleteAsync((_, _) -> {}, this::resume);
  }

  /// Reserves `bytes` for the request, waiting until they are free or the request is cancelled.
  ///
  /// @see Reservation#growWhenFree
  public CompletableFuture<Void> reserve(long bytes) {
    return memory.growWhenFree(bytes, cancellation);
  }
}
