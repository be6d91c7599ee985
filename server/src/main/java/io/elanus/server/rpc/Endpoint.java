package io.elanus.server.rpc;

import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.ReadResponse;
import io.grpc.MethodDescriptor;
import java.nio.ByteBuffer;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/// One internal RPC of service `S`, with request type `Q` and response type `R`.
record Endpoint<S, Q, R>(
    MethodDescriptor<ByteBuffer, ByteBuffer> descriptor,
    Class<Q> request,
    Class<R> response,
    Call<S, Q, R> call) {
  static final String PREFIX = "elanus.internal.";

  private static final Set<Class<?>> READ_RESPONSES =
      Set.of(
          ReadResponse.class,
          QueryNodeService.SegmentHits.class,
          QueryNodeService.SegmentRows.class,
          QueryNodeService.SegmentTerms.class,
          QueryNodeService.FetchedRows.class);

  /// Invokes the service method.
  @FunctionalInterface
  interface Call<S, Q, R> {
    CompletableFuture<R> invoke(S service, CallContext context, Q request);
  }

  /// Creates a unary endpoint.
  ///
  /// @param name the interface and method name, such as `TsoService/allocTimestamp`
  Endpoint(String name, Class<Q> request, Class<R> response, Call<S, Q, R> call) {
    this(
        MethodDescriptor.<ByteBuffer, ByteBuffer>newBuilder()
            .setType(MethodDescriptor.MethodType.UNARY)
            .setFullMethodName(PREFIX + name)
            .setRequestMarshaller(new FrameMarshaller())
            .setResponseMarshaller(new FrameMarshaller())
            .build(),
        request,
        response,
        call);
  }

  String name() {
    return descriptor.getFullMethodName().substring(PREFIX.length());
  }

  /// Returns whether the call reads rows for one client request.
  boolean isRead() {
    return READ_RESPONSES.contains(response);
  }

  /// Returns whether cancelling the caller's context cancels the call, which is true for reads and
  /// DataNode tasks. Other calls always run to completion, because several requests may share them
  /// or the caller must learn their outcome.
  boolean isCancellable() {
    return isRead() || name().startsWith(DataNodeService.class.getSimpleName() + "/");
  }
}
