package io.elanus.server.rpc;

import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.StreamingService;
import io.grpc.MethodDescriptor;
import java.lang.reflect.Method;
import java.lang.reflect.ParameterizedType;
import java.nio.ByteBuffer;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/// One internal RPC with request type `Q` and response type `R`.
record Endpoint<Q, R>(
    MethodDescriptor<ByteBuffer, ByteBuffer> descriptor,
    Class<Q> request,
    Class<R> response,
    Method method) {
  static final String PREFIX = "elanus.internal.";

  private static final Set<Class<?>> READ_RESPONSES =
      Set.of(
          ReadResponse.class,
          QueryNodeService.SegmentHits.class,
          QueryNodeService.SegmentRows.class,
          QueryNodeService.SegmentTerms.class,
          QueryNodeService.FetchedRows.class);

  /// Returns the unary RPC for `method`, named like `TsoService/allocTimestamp`.
  ///
  /// @throws IllegalArgumentException unless the method has the form `CompletableFuture<R>
  ///   name(CallContext, Q)`
  static Endpoint<?, ?> of(Class<?> service, Method method) {
    Class<?>[] parameters = method.getParameterTypes();
    if (parameters.length != 2
        || parameters[0] != CallContext.class
        || !(method.getGenericReturnType() instanceof ParameterizedType future)
        || future.getRawType() != CompletableFuture.class
        || !(future.getActualTypeArguments()[0] instanceof Class<?> response)) {
      throw new IllegalArgumentException(method + " does not have the signature of an RPC");
    }
    return new Endpoint<>(
        MethodDescriptor.<ByteBuffer, ByteBuffer>newBuilder()
            .setType(MethodDescriptor.MethodType.UNARY)
            .setFullMethodName(PREFIX + service.getSimpleName() + "/" + method.getName())
            .setRequestMarshaller(new FrameMarshaller())
            .setResponseMarshaller(new FrameMarshaller())
            .build(),
        parameters[1],
        response,
        method);
  }

  /// Calls the method on `service`. What the method throws is rethrown unwrapped.
  @SuppressWarnings("unchecked") // R is taken from the method's return type.
  CompletableFuture<R> invoke(Object service, CallContext context, Q body) {
    try {
      return (CompletableFuture<R>) method.invoke(service, context, body);
    } catch (ReflectiveOperationException e) {
      switch (e.getCause()) {
        case RuntimeException thrown -> throw thrown;
        case Error thrown -> throw thrown;
        case null, default -> throw new IllegalStateException("cannot call " + name(), e);
      }
    }
  }

  String name() {
    return descriptor.getFullMethodName().substring(PREFIX.length());
  }

  /// Returns whether the call reads rows for one client request.
  boolean isRead() {
    return READ_RESPONSES.contains(response);
  }

  /// Returns whether cancelling the caller's context cancels the call, which is true for reads,
  /// appends and DataNode tasks. Other calls always run to completion, because several requests may
  /// share them or the caller must learn their outcome.
  boolean isCancellable() {
    return isRead()
        || name().equals(StreamingService.class.getSimpleName() + "/append")
        || name().startsWith(DataNodeService.class.getSimpleName() + "/");
  }
}
