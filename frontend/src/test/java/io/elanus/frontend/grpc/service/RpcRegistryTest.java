package io.elanus.frontend.grpc.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCallHandler;
import io.grpc.ServerServiceDefinition;
import io.grpc.stub.ServerCalls;
import java.lang.reflect.Proxy;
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
    rpcs.extension(new SnapshotCalls(UNUSED));

    assertThat(rpcs.build().getMethod(MilvusServiceGrpc.SERVICE_NAME + "/CreateSnapshot"))
        .isNotNull();
  }
}
