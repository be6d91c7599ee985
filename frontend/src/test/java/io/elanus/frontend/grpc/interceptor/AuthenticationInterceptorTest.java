package io.elanus.frontend.grpc.interceptor;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.random.Rng;
import io.elanus.base.trace.Tracer;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.ManagementAccess;
import io.elanus.role.proxy.api.Peer;
import io.elanus.role.proxy.api.Visibility;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.proto.milvus.ListCredUsersRequest;
import io.elanus.wire.proto.milvus.ListCredUsersResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.service.CallContext;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.Status;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests gRPC calls whose authentication completes asynchronously.
///
/// The test completes `authentication` with the verdict. `events` records the events that reach the
/// service, and `closed` the statuses with which the call is closed.
class AuthenticationInterceptorTest {
  private final CompletableFuture<Boolean> authentication = new CompletableFuture<>();
  private final List<Status.Code> closed = new ArrayList<>();
  private final List<String> events = new ArrayList<>();

  private final Authenticator authenticator =
      new Authenticator() {
        @Override
        public boolean isAuthenticationRequired() {
          return true;
        }

        @Override
        public CompletableFuture<Boolean> authenticate(
            CallContext context, Credentials credentials, Peer peer) {
          return authentication;
        }

        @Override
        public CompletableFuture<ManagementAccess> managementAccess(
            CallContext context, String user) {
          throw new AssertionError();
        }

        @Override
        public CompletableFuture<Visibility> visibility(CallContext context, String user) {
          throw new AssertionError();
        }

        @Override
        public CompletableFuture<Boolean> acceptsPublicPassword(CallContext context) {
          throw new AssertionError();
        }
      };

  private final class Call extends ServerCall<ListCredUsersRequest, ListCredUsersResponse> {
    @Override
    public void request(int messages) {}

    @Override
    public void sendHeaders(Metadata headers) {}

    @Override
    public void sendMessage(ListCredUsersResponse message) {}

    @Override
    public void close(Status status, Metadata trailers) {
      closed.add(status.getCode());
    }

    @Override
    public boolean isCancelled() {
      return false;
    }

    @Override
    public MethodDescriptor<ListCredUsersRequest, ListCredUsersResponse> getMethodDescriptor() {
      return MilvusServiceGrpc.getListCredUsersMethod();
    }
  }

  private ServerCall.Listener<ListCredUsersRequest> startCall(boolean failOnHalfClose) {
    TestThreads threads = new TestThreads();
    Metadata headers = new Metadata();
    headers.put(
        Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER),
        Base64.getEncoder().encodeToString("root:Milvus".getBytes(StandardCharsets.UTF_8)));
    AuthenticationInterceptor interceptor = new AuthenticationInterceptor(authenticator);
    return new CallContextInterceptor(
            threads.clock(), new Rng(1), Tracer.NONE, Duration.ofSeconds(1))
        .interceptCall(
            new Call(),
            headers,
            (call, h) ->
                interceptor.interceptCall(
                    call,
                    h,
                    (c, m) ->
                        new ServerCall.Listener<>() {
                          @Override
                          public void onMessage(ListCredUsersRequest message) {
                            events.add("message");
                          }

                          @Override
                          public void onHalfClose() {
                            events.add("end");
                            if (failOnHalfClose) {
                              throw new IllegalStateException("broken");
                            }
                          }
                        }));
  }

  @Test
  void defersEventsUntilAuthenticated() {
    ServerCall.Listener<ListCredUsersRequest> listener = startCall(/* failOnHalfClose= */ false);
    listener.onMessage(ListCredUsersRequest.getDefaultInstance());
    listener.onHalfClose();
    assertThat(events).isEmpty();
    authentication.complete(true);
    assertThat(events).containsExactly("message", "end");
    assertThat(closed).isEmpty();
  }

  @Test
  void closesCallWhenDeferredEventThrows() {
    ServerCall.Listener<ListCredUsersRequest> listener = startCall(/* failOnHalfClose= */ true);
    listener.onHalfClose();
    authentication.complete(true);
    listener.onCancel();
    assertThat(closed).containsExactly(Status.Code.UNKNOWN);
  }

  @Test
  void closesCallAndDropsEventsOnWrongPassword() {
    ServerCall.Listener<ListCredUsersRequest> listener = startCall(/* failOnHalfClose= */ false);
    authentication.complete(false);
    listener.onHalfClose();
    assertThat(events).isEmpty();
    assertThat(closed).containsExactly(Status.Code.UNAUTHENTICATED);
  }
}
