package io.elanus.frontend.grpc.service;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import io.elanus.base.time.Clock;
import io.elanus.frontend.grpc.ProxyInfo;
import io.elanus.frontend.grpc.convert.BulkMarshaller;
import io.elanus.frontend.grpc.convert.BulkRequest;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.MutationResult;
import io.elanus.wire.proto.milvus.UpsertRequest;
import io.grpc.BindableService;
import io.grpc.MethodDescriptor;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import io.grpc.ServiceDescriptor;
import io.grpc.stub.ServerCalls;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/// The bindable Milvus gRPC service. It consists of the generated 2.6 service, with
/// [BulkMarshaller] for Insert and Upsert, and the RPCs that later Milvus versions added. Must be
/// bound behind [io.elanus.frontend.grpc.interceptor.CallContextInterceptor].
///
/// Thread-safe. Runs on event loops and never blocks.
public final class MilvusServiceHandler implements BindableService {
  private final MilvusCalls calls;
  private final List<BindableService> extensions;
  private final DataCalls data;
  private final ProxyApi proxy;
  private final Clock clock;

  public MilvusServiceHandler(ProxyApi proxy, ProxyInfo localNode, Clock clock) {
    this.proxy = proxy;
    this.clock = clock;
    this.data = new DataCalls(proxy);
    this.calls = new MilvusCalls(proxy, data, localNode);
    this.extensions = List.of(new SchemaCalls(proxy), new SnapshotCalls(proxy));
  }

  @Override
  public ServerServiceDefinition bindService() {
    ServerServiceDefinition generated = calls.bindService();
    List<ServerMethodDefinition<?, ?>> methods = new ArrayList<>();
    for (ServerMethodDefinition<?, ?> method : generated.getMethods()) {
      String name = method.getMethodDescriptor().getFullMethodName();
      if (name.equals(MilvusServiceGrpc.getInsertMethod().getFullMethodName())) {
        methods.add(
            withBulkMarshaller(
                MilvusServiceGrpc.getInsertMethod(), InsertRequest.parser(), data::insert));
      } else if (name.equals(MilvusServiceGrpc.getUpsertMethod().getFullMethodName())) {
        methods.add(
            withBulkMarshaller(
                MilvusServiceGrpc.getUpsertMethod(), UpsertRequest.parser(), data::upsert));
      } else {
        methods.add(replicationMethod(name).orElse(method));
      }
    }
    for (BindableService service : extensions) {
      service.bindService().getMethods().forEach(method -> methods.add(inMilvusService(method)));
    }
    ServiceDescriptor.Builder descriptor =
        ServiceDescriptor.newBuilder(generated.getServiceDescriptor().getName())
            .setSchemaDescriptor(generated.getServiceDescriptor().getSchemaDescriptor());

    methods.forEach(method -> descriptor.addMethod(method.getMethodDescriptor()));
    ServerServiceDefinition.Builder definition =
        ServerServiceDefinition.builder(descriptor.build());
    methods.forEach(definition::addMethod);
    return definition.build();
  }

  /// Renames an extension method into `MilvusService`, where clients expect it.
  private static <Q, R> ServerMethodDefinition<Q, R> inMilvusService(
      ServerMethodDefinition<Q, R> method) {
    MethodDescriptor<Q, R> descriptor = method.getMethodDescriptor();
    return ServerMethodDefinition.create(
        descriptor.toBuilder()
            .setFullMethodName(
                MethodDescriptor.generateFullMethodName(
                    MilvusServiceGrpc.SERVICE_NAME, String.valueOf(descriptor.getBareMethodName())))
            .build(),
        method.getServerCallHandler());
  }

  private static <T extends Message>
      ServerMethodDefinition<BulkRequest<T>, MutationResult> withBulkMarshaller(
          MethodDescriptor<T, MutationResult> generated,
          Parser<T> parser,
          ServerCalls.UnaryMethod<BulkRequest<T>, MutationResult> call) {
    return ServerMethodDefinition.create(
        generated.toBuilder(new BulkMarshaller<>(parser), generated.getResponseMarshaller())
            .build(),
        ServerCalls.asyncUnaryCall(call));
  }

  /// Returns the implementation of a method through which clusters exchange their logs.
  private Optional<ServerMethodDefinition<?, ?>> replicationMethod(String name) {
    return Stream.<ServerMethodDefinition<?, ?>>of(
            ServerMethodDefinition.create(
                MilvusServiceGrpc.getGetReplicateInfoMethod(),
                ServerCalls.asyncUnaryCall(new ReplicationCalls(proxy)::info)),
            ServerMethodDefinition.create(
                MilvusServiceGrpc.getCreateReplicateStreamMethod(),
                ServerCalls.asyncBidiStreamingCall(
                    responses -> new ReplicationStream(proxy, clock, responses))),
            ServerMethodDefinition.create(
                MilvusServiceGrpc.getDumpMessagesMethod(),
                ServerCalls.asyncServerStreamingCall((request, responses) ->
                    new MessageDump(proxy, clock, request, responses).start())))
        .filter(method -> method.getMethodDescriptor().getFullMethodName().equals(name))
        .findFirst();
  }
}
