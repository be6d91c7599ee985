package io.elanus.frontend.grpc;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.memory.Reservation;
import io.grpc.Context;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/// The cancellation and the reservations that the transport owns for one call.
///
/// Thread-safe.
///
/// @param heap covers the request, its processing and the response message
/// @param network covers the serialized response until the client has received it
/// @param offloadExecutor builds and serializes responses that are too large for an event loop
public record CallResources(
    Cancellation cancellation, Reservation heap, Reservation network, Executor offloadExecutor) {
  /// The largest reservation whose task may run on the calling thread, which may be an event loop.
  private static final int INLINE_BYTES = 512 * 1024;

  private static final int LOOKUP_BYTES = 8 * 1024;
  private static final Context.Key<CallResources> KEY =
      Context.keyWithDefault(
          "elanus-resources",
          new CallResources(
              Cancellation.NONE, Reservation.UNTRACKED, Reservation.UNTRACKED, Runnable::run));

  /// Returns the current gRPC context with these resources added.
  public Context bind() {
    return Context.current().withValue(KEY, this);
  }

  /// Reserves `bytes`, waiting for memory if necessary, and then runs `task`. The task runs on the
  /// calling thread if the reservation is small and granted immediately, otherwise on
  /// `offloadExecutor`.
  public <T> CompletableFuture<T> reserveThen(
      Reservation reservation, long bytes, Supplier<T> task) {
    CompletableFuture<Void> granted = reservation.growWhenFree(bytes, cancellation);
    return granted.isDone() && bytes <= INLINE_BYTES
        ? granted.thenApply(_ -> task.get())
        : granted.thenApplyAsync(_ -> task.get(), offloadExecutor);
  }

  /// Reserves heap for the futures and errors of `count` concurrent catalog lookups. Throws if the
  /// memory budget is exhausted.
  public void reserveLookups(long count) {
    heap.grow(LOOKUP_BYTES * count);
  }

  /// Returns the resources of the current call, or untracked ones outside a call.
  public static CallResources current() {
    return KEY.get();
  }
}
