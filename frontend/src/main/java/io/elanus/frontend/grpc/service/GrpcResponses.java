package io.elanus.frontend.grpc.service;

import com.google.protobuf.MessageLite;
import io.elanus.base.error.ErrorText;
import io.elanus.base.loop.Futures;
import io.elanus.frontend.grpc.CallResources;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.frontend.grpc.interceptor.CallerInterceptor;
import io.elanus.role.proxy.api.PermissionDenied;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.BoolResponse;
import io.elanus.wire.proto.milvus.MutationResult;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Completes unary calls. As in Milvus, an error is returned in the `status` field of a regular
/// response; only a permission denial becomes a gRPC error. All methods must be called in the gRPC
/// context of the call.
///
/// Thread-safe.
final class GrpcResponses {
  private static final Logger log = LoggerFactory.getLogger(GrpcResponses.class);

  /// Up to this serialized size, [#reserveIfLarge] never rejects a response.
  private static final int SMALL_BYTES = 4096;

  private GrpcResponses() {}

  /// Starts `operation` and sends exactly one response when it completes.
  ///
  /// @param operation runs on the calling thread; throwing is equivalent to failing its future
  /// @param onSuccess converts the result to the response
  /// @param onFailure builds the response that carries an error status
  static <R, T> void respond(
      StreamObserver<T> observer,
      Supplier<CompletableFuture<R>> operation,
      Function<R, T> onSuccess,
      Function<Status, T> onFailure) {
    CallContext context = CallContextInterceptor.current();
    CallResources resources = CallResources.current();
    CompletableFuture<R> future = Futures.call(operation);
    Futures.onComplete(
        future,
        (result, failure) -> {
          if (failure != null) {
            context.caller().account().failed(failure);
          }
          if (failure != null && PermissionDenied.isCauseOf(failure)) {
            observer.onError(CallerInterceptor.toGrpcStatus(failure).asRuntimeException());
            return;
          }
          T message;
          if (failure == null) {
            try {
              message = onSuccess.apply(result);
              reserveIfLarge(resources, message);
            } catch (RuntimeException e) {
              message = onFailure.apply(toLoggedStatus(e, context));
            }
          } else {
            message = onFailure.apply(toLoggedStatus(failure, context));
          }
          if (message instanceof MessageLite sized) {
            // Reserve even beyond the budget: the call may have taken effect, so it cannot be
            // rejected.
            resources
                .network()
                .force(Math.max(0, sized.getSerializedSize() - resources.network().bytes()));
          }
          send(observer, message);
        });
  }

  /// Descriptions and listings can be far larger than their requests. Unlike a write, they can be
  /// rejected and retried.
  private static void reserveIfLarge(CallResources resources, Object message) {
    if (message instanceof MessageLite sized
        && !(message instanceof MutationResult)
        && sized.getSerializedSize() > SMALL_BYTES) {
      resources
          .network()
          .grow(Math.max(0, sized.getSerializedSize() - resources.network().bytes()));
    }
  }

  /// Responds to a read whose response can be large. Memory is reserved first for the message, then
  /// for its serialized form.
  ///
  /// @param heapEstimate estimates the heap that `onSuccess` allocates, in bytes
  static <R, T extends MessageLite> void respond(
      StreamObserver<T> observer,
      Supplier<CompletableFuture<R>> operation,
      ToLongFunction<R> heapEstimate,
      Function<R, T> onSuccess,
      Function<Status, T> onFailure) {
    CallResources resources = CallResources.current();
    respond(
        observer,
        () ->
            operation
                .get()
                .thenCompose(result ->
                    resources.reserveThen(
                        resources.heap(),
                        heapEstimate.applyAsLong(result),
                        () -> onSuccess.apply(result)))
                .thenCompose(message ->
                    resources.reserveThen(
                        resources.network(), message.getSerializedSize(), () -> message)),
        message -> message,
        onFailure);
  }

  private static Status toLoggedStatus(Throwable failure, CallContext context) {
    Status status = WireStatus.of(failure, context.requestId());
    if (WireStatus.classify(failure).isBug()) {
      log.atError()
          .setCause(failure)
          .addKeyValue("request", context.requestId())
          .log("call failed unexpectedly");
    } else if (log.isDebugEnabled()) {
      // Escaped here too, because an embedding application has its own log layout.
      log.atDebug()
          .addKeyValue("request", context.requestId())
          .addKeyValue("code", status.getCode())
          .log(ErrorText.singleLine(status.getReason()));
    }
    return status;
  }

  /// Sends `message` and completes the call.
  static <T> void send(StreamObserver<T> observer, T message) {
    observer.onNext(message);
    observer.onCompleted();
  }

  /// Returns a successful response that carries `value`.
  static BoolResponse bool(boolean value) {
    return BoolResponse.newBuilder().setStatus(WireStatus.success()).setValue(value).build();
  }
}
