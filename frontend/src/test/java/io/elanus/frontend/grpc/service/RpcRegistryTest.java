package io.elanus.frontend.grpc.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.google.protobuf.Message;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.ListAliasesResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.newer.SchemasGrpc;
import io.elanus.wire.proto.newer.SnapshotsGrpc;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCallHandler;
import io.grpc.ServerServiceDefinition;
import io.grpc.stub.ServerCalls;
import java.lang.reflect.Proxy;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RpcRegistryTest {
  private static final ProxyApi UNUSED =
      (ProxyApi)
          Proxy.newProxyInstance(
              ProxyApi.class.getClassLoader(),
              new Class<?>[] {ProxyApi.class},
              (_, method, _) -> {
                throw new AssertionError(method);
              });

  private final RpcRegistry rpcs = new RpcRegistry(UNUSED);

  private <Q, R> ServerCallHandler<Q, R> register(MethodDescriptor<Q, R> method) {
    ServerCallHandler<Q, R> handler = ServerCalls.asyncUnaryCall((_, _) -> {});
    rpcs.add(method, handler);
    return handler;
  }

  @Test
  void bindsRegisteredHandlersAndKeepsTheOtherMethods() {
    var method = MilvusServiceGrpc.getConnectMethod();
    Object handler = register(method);

    ServerServiceDefinition service = rpcs.build();

    assertThat(service.getMethod(method.getFullMethodName()).getServerCallHandler())
        .isSameAs(handler);
    assertThat(service.getServiceDescriptor().getMethods())
        .containsExactlyInAnyOrderElementsOf(MilvusServiceGrpc.getServiceDescriptor().getMethods());
  }

  @Test
  void rejectsSecondHandler() {
    register(MilvusServiceGrpc.getConnectMethod());

    assertThatIllegalArgumentException()
        .isThrownBy(() -> register(MilvusServiceGrpc.getConnectMethod()));
  }

  @Test
  void renamesExtensionsIntoTheMilvusService() {
    new SnapshotCalls(UNUSED).register(rpcs);

    assertThat(rpcs.build().getMethod(MilvusServiceGrpc.SERVICE_NAME + "/CreateSnapshot"))
        .isNotNull();
  }

  @Test
  void reportsFailureInTheStatusOfAnEmptyResponse() {
    Status status = Status.newBuilder().setCode(100).build();

    assertThat(RpcRegistry.failure(MilvusServiceGrpc.getDropAliasMethod(), status))
        .isEqualTo(status);
    assertThat(RpcRegistry.failure(MilvusServiceGrpc.getListAliasesMethod(), status))
        .isEqualTo(ListAliasesResponse.newBuilder().setStatus(status).build());
  }

  /// The exceptions cannot be registered with `call`.
  @Test
  void responsesHaveAStatusField() {
    assertThat(
            Stream.of(
                    MilvusServiceGrpc.getServiceDescriptor(),
                    SchemasGrpc.getServiceDescriptor(),
                    SnapshotsGrpc.getServiceDescriptor())
                .flatMap(service -> service.getMethods().stream())
                .filter(method -> method.getType() == MethodDescriptor.MethodType.UNARY)
                .filter(method -> !hasStatus(method))
                .map(MethodDescriptor::getBareMethodName))
        .containsExactlyInAnyOrder("AlterCollectionSchema", "Dummy", "GetReplicateInfo");
  }

  private static boolean hasStatus(MethodDescriptor<?, ?> method) {
    var marshaller = (MethodDescriptor.PrototypeMarshaller<?>) method.getResponseMarshaller();
    Message empty = (Message) Objects.requireNonNull(marshaller.getMessagePrototype());
    return empty instanceof Status
        || empty.getDescriptorForType().findFieldByName("status") != null;
  }
}
