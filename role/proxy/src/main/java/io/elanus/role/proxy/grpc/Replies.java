package io.elanus.role.proxy.grpc;

import com.google.protobuf.MessageLite;
import io.elanus.role.proxy.api.PermissionDenied;
import io.elanus.wire.proto.common.Status;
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

/// Turns the outcome of a call into exactly one message: the answer, or the same message type
/// holding the failure's status. Only denials are gRPC errors (errors.md, section 1).
///
/// Thread-safe: stateless.
final class Replies {
  private static final Logger log = LoggerFactory.getLogger(Replies.class);

  private static final int SMALL_BYTES = 4096;

  private Replies() {}

  /// Answers `observer` when the work ends. `work` itself may throw.
  static <R, T> void answer(
      StreamObserver<T> observer,
      Supplier<CompletableFuture<R>> work,
      Function<R, T> answered,
      Function<Status, T> failed) {
    CallContext context = CallContextInterceptor.call();
    CallResources resources = CallResources.current();
    CompletableFuture<R> future;
    try {
      future = work.get();
    } catch (RuntimeException e) {
      future = CompletableFuture.failedFuture(e);
    }
    future.whenComplete((result, fault) -> {
      if (fault != null && PermissionDenied.isCauseOf(fault)) {
        observer.onError(CallerInterceptor.status(fault).asRuntimeException());
        return;
      }
      T message;
      if (fault == null) {
        try {
          message = answered.apply(result);
          reserveIfLarge(resources, message);
        } catch (RuntimeException e) {
          message = failed.apply(failure(e, context));
        }
      } else {
        message = failed.apply(failure(fault, context));
      }
      if (message instanceof MessageLite sized) {
        // Forced, because the call may have had its effect: it is too late to reject it.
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

  /// Responds to a read, whose response can be large: memory is reserved first for the message,
  /// then for its serialized form.
  ///
  /// @param weight estimates the heap that `answered` allocates, in bytes
  static <R, T extends MessageLite> void answer(
      StreamObserver<T> observer,
      Supplier<CompletableFuture<R>> work,
      ToLongFunction<R> weight,
      Function<R, T> answered,
      Function<Status, T> failed) {
    CallResources resources = CallResources.current();
    answer(
        observer,
        () ->
            work.get()
                .thenCompose(result ->
                    resources.reserveThen(
                        resources.heap(), weight.applyAsLong(result), () -> answered.apply(result)))
                .thenCompose(message ->
                    resources.reserveThen(
                        resources.network(), message.getSerializedSize(), () -> message)),
        message -> message,
        failed);
  }

  /// The same for calls that answer a bare status.
  static <R> void status(StreamObserver<Status> observer, Supplier<CompletableFuture<R>> work) {
    answer(observer, work, _ -> WireStatus.success(), status -> status);
  }

  /// The same with an old code of the call's own (errors.md, section 4): old SDKs read nothing
  /// else.
  @SuppressWarnings("deprecation")
  static <R> void status(
      StreamObserver<Status> observer,
      io.elanus.wire.proto.common.ErrorCode oldCode,
      Supplier<CompletableFuture<R>> work) {
    answer(
        observer,
        work,
        _ -> WireStatus.success(),
        status -> WireStatus.withOldCode(status, oldCode));
  }

  private static Status failure(Throwable fault, CallContext context) {
    Status status = WireStatus.of(fault, context.requestId());
    if (WireStatus.classify(fault).isBug()) {
      log.atError()
          .setCause(fault)
          .addKeyValue("request", context.requestId())
          .log("call failed unexpectedly");
    } else {
      log.atDebug()
          .addKeyValue("request", context.requestId())
          .addKeyValue("code", status.getCode())
          .log(status.getReason());
    }
    return status;
  }

  /// Answers at once.
  static <T> void send(StreamObserver<T> observer, T message) {
    observer.onNext(message);
    observer.onCompleted();
  }
}
