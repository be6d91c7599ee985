package io.elanus.frontend.grpc.interceptor;

import io.elanus.frontend.grpc.CallGate;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.Status;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Defers the events of a call until an asynchronous check has produced its delegate, then delivers
/// them in order. If the delegate throws, the call is closed with UNKNOWN, as gRPC does for a
/// synchronous listener.
///
/// Not thread-safe; gRPC serializes the events of a call.
final class GuardedListener<Q> extends ServerCall.Listener<Q> {
  private static final Logger log = LoggerFactory.getLogger(GuardedListener.class);

  private final ServerCall<Q, ?> call;

  /// Completes with the delegate once all events so far are delivered. Each new event is chained to
  /// it.
  private CompletableFuture<ServerCall.Listener<Q>> tail;

  private boolean failed;

  private GuardedListener(
      ServerCall<Q, ?> call, CompletableFuture<ServerCall.Listener<Q>> delegate) {
    this.call = call;
    tail = delegate;
    setTail(delegate);
  }

  /// Returns the delegate itself if it is available already.
  static <Q> ServerCall.Listener<Q> of(
      ServerCall<Q, ?> call, CompletableFuture<ServerCall.Listener<Q>> delegate) {
    if (delegate.isDone()) {
      return delegate.join();
    }
    CallGate.current().reserveUntil(delegate);
    return new GuardedListener<>(call, delegate);
  }

  /// Closes the call and returns a listener that ignores all further events.
  static <Q> ServerCall.Listener<Q> close(ServerCall<Q, ?> call, Status status) {
    call.close(status, new Metadata());
    return new ServerCall.Listener<>() {};
  }

  private void enqueue(Consumer<ServerCall.Listener<Q>> event) {
    setTail(
        tail.thenApply(listener -> {
          event.accept(listener);
          return listener;
        }));
  }

  private void setTail(CompletableFuture<ServerCall.Listener<Q>> delivery) {
    tail =
        delivery.whenComplete((_, failure) -> {
          if (failure != null && !failed) {
            failed = true;
            log.atError()
                .setCause(failure)
                .addKeyValue("call", call.getMethodDescriptor().getFullMethodName())
                .log("call failed unexpectedly");
            call.close(Status.UNKNOWN.withDescription("the call failed"), new Metadata());
          }
        });
  }

  @Override
  public void onMessage(Q message) {
    enqueue(listener -> listener.onMessage(message));
  }

  @Override
  public void onHalfClose() {
    enqueue(ServerCall.Listener::onHalfClose);
  }

  @Override
  public void onCancel() {
    enqueue(ServerCall.Listener::onCancel);
  }

  @Override
  public void onComplete() {
    enqueue(ServerCall.Listener::onComplete);
  }

  @Override
  public void onReady() {
    enqueue(ServerCall.Listener::onReady);
  }
}
