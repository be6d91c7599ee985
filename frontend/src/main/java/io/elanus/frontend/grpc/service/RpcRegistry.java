package io.elanus.frontend.grpc.service;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import io.elanus.frontend.grpc.convert.BulkMarshaller;
import io.elanus.frontend.grpc.convert.BulkRequest;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.grpc.BindableService;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCallHandler;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import io.grpc.ServiceDescriptor;
import io.grpc.stub.ServerCalls;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;

/// Collects the handlers of `MilvusService`. Registering a method twice throws
/// [IllegalArgumentException].
///
/// Not thread-safe.
final class RpcRegistry {
  private final ProxyApi proxy;
  private final Map<String, ServerMethodDefinition<?, ?>> methods = new LinkedHashMap<>();

  RpcRegistry(ProxyApi proxy) {
    this.proxy = proxy;
  }

  <Q, R> void add(MethodDescriptor<Q, R> method, ServerCallHandler<Q, R> handler) {
    String name = method.getFullMethodName();
    if (methods.putIfAbsent(name, ServerMethodDefinition.create(method, handler)) != null) {
      throw new IllegalArgumentException(name + " already has a handler");
    }
  }

  <Q, R> void unary(MethodDescriptor<Q, R> method, ServerCalls.UnaryMethod<Q, R> handler) {
    add(method, ServerCalls.asyncUnaryCall(handler));
  }

  /// Registers a method that runs one DDL request and responds with its status.
  <Q> void ddl(MethodDescriptor<Q, Status> method, Function<Q, DdlRequest> convert) {
    unary(
        method,
        (request, observer) -> {
          DdlRequest ddl = convert.apply(request);
          CallContext context = CallContextInterceptor.current();
          GrpcResponses.respondWithStatus(observer, () -> proxy.ddl(context, ddl));
        });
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

  /// Registers the methods of a service that declares RPCs of later Milvus versions. They are
  /// renamed into `MilvusService`, where clients expect them.
  void extension(BindableService service) {
    service.bindService().getMethods().forEach(this::addRenamed);
  }

  private <Q, R> void addRenamed(ServerMethodDefinition<Q, R> definition) {
    MethodDescriptor<Q, R> method = definition.getMethodDescriptor();
    String name =
        MethodDescriptor.generateFullMethodName(
            MilvusServiceGrpc.SERVICE_NAME, String.valueOf(method.getBareMethodName()));
    add(method.toBuilder().setFullMethodName(name).build(), definition.getServerCallHandler());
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
