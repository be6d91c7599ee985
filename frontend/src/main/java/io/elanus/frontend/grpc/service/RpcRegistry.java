package io.elanus.frontend.grpc.service;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import io.elanus.frontend.grpc.convert.BulkMarshaller;
import io.elanus.frontend.grpc.convert.BulkRequest;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.common.ErrorCode;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import io.grpc.ServerCallHandler;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import io.grpc.ServiceDescriptor;
import io.grpc.stub.ServerCalls;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/// Collects the handlers of `MilvusService`. Registering a method twice throws
/// [IllegalArgumentException].
///
/// Not thread-safe.
@SuppressWarnings("deprecation") // Old SDKs read only the legacy error code.
final class RpcRegistry {
  private final ProxyApi proxy;
  private final Map<String, ServerMethodDefinition<?, ?>> methods = new LinkedHashMap<>();

  /// Starts a call in its gRPC context. Throwing is equivalent to failing the future.
  @FunctionalInterface
  interface Handler<Q, R> {
    CompletableFuture<R> handle(CallContext context, Q request);
  }

  RpcRegistry(ProxyApi proxy) {
    this.proxy = proxy;
  }

  /// Registers a handler. A method of a service that declares RPCs of later Milvus versions is
  /// renamed into `MilvusService`, where clients expect it.
  <Q, R> void add(MethodDescriptor<Q, R> method, ServerCallHandler<Q, R> handler) {
    String name = MilvusServiceGrpc.SERVICE_NAME + "/" + method.getBareMethodName();
    MethodDescriptor<Q, R> named =
        name.equals(method.getFullMethodName())
            ? method
            : method.toBuilder().setFullMethodName(name).build();
    if (methods.putIfAbsent(name, ServerMethodDefinition.create(named, handler)) != null) {
      throw new IllegalArgumentException(name + " already has a handler");
    }
  }

  /// Registers a method that completes its calls itself, through [GrpcResponses].
  <Q, R> void unary(MethodDescriptor<Q, R> method, ServerCalls.UnaryMethod<Q, R> handler) {
    add(method, ServerCalls.asyncUnaryCall(handler));
  }

  /// Registers a method that reports a failure as an otherwise empty response, which must be a
  /// [Status] or have a field named `status`.
  <Q, R extends Message> void call(MethodDescriptor<Q, R> method, Handler<Q, R> handler) {
    call(method, UnaryOperator.identity(), handler);
  }

  /// Registers a method whose failures carry `legacyCode`, which is all that old SDKs read.
  <Q, R extends Message> void call(
      MethodDescriptor<Q, R> method, ErrorCode legacyCode, Handler<Q, R> handler) {
    call(method, status -> WireStatus.withLegacyCode(status, legacyCode), handler);
  }

  private <Q, R extends Message> void call(
      MethodDescriptor<Q, R> method, UnaryOperator<Status> adjust, Handler<Q, R> handler) {
    unary(
        method,
        (request, observer) ->
            GrpcResponses.respond(
                observer,
                () -> handler.handle(CallContextInterceptor.current(), request),
                response -> response,
                status -> failure(method, adjust.apply(status))));
  }

  @SuppressWarnings("unchecked") // The result has the type of the method's prototype.
  static <R extends Message> R failure(MethodDescriptor<?, R> method, Status status) {
    R empty =
        requireNonNull(
            ((PrototypeMarshaller<R>) method.getResponseMarshaller()).getMessagePrototype());
    if (empty instanceof Status) {
      return (R) status;
    }
    FieldDescriptor field = empty.getDescriptorForType().findFieldByName("status");
    return (R) empty.toBuilder().setField(field, status).build();
  }

  /// Registers a method that runs one DDL request and responds with its status.
  <Q> void ddl(MethodDescriptor<Q, Status> method, Function<Q, DdlRequest> convert) {
    call(method, ddlHandler(convert));
  }

  <Q> void ddl(
      MethodDescriptor<Q, Status> method, ErrorCode legacyCode, Function<Q, DdlRequest> convert) {
    call(method, legacyCode, ddlHandler(convert));
  }

  private <Q> Handler<Q, Status> ddlHandler(Function<Q, DdlRequest> convert) {
    return (context, request) ->
        proxy.ddl(context, convert.apply(request)).thenApply(_ -> WireStatus.success());
  }

  /// Registers a write whose request is parsed by [BulkMarshaller], which does not copy vectors.
  <Q extends Message, R> void bulk(
      MethodDescriptor<Q, R> method,
      Parser<Q> parser,
      ServerCalls.UnaryMethod<BulkRequest<Q>, R> handler) {
    unary(
        method.toBuilder(new BulkMarshaller<>(parser), method.getResponseMarshaller()).build(),
        handler);
  }

  /// Returns the service. Its methods without a handler pass through the interceptors like any
  /// other, and then fail with the gRPC status UNIMPLEMENTED.
  ServerServiceDefinition build() {
    ServerServiceDefinition generated =
        MilvusServiceGrpc.bindService(new MilvusServiceGrpc.AsyncService() {});
    for (ServerMethodDefinition<?, ?> unimplemented : generated.getMethods()) {
      methods.putIfAbsent(unimplemented.getMethodDescriptor().getFullMethodName(), unimplemented);
    }
    ServiceDescriptor.Builder descriptor =
        ServiceDescriptor.newBuilder(MilvusServiceGrpc.SERVICE_NAME)
            .setSchemaDescriptor(generated.getServiceDescriptor().getSchemaDescriptor());
    methods.values().forEach(method -> descriptor.addMethod(method.getMethodDescriptor()));
    ServerServiceDefinition.Builder service = ServerServiceDefinition.builder(descriptor.build());
    methods.values().forEach(service::addMethod);
    return service.build();
  }
}
