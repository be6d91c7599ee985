package io.elanus.it.security;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.server.embedded.Elanus;
import io.elanus.wire.access.Operation;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.ConnectRequest;
import io.elanus.wire.proto.milvus.CreateCredentialRequest;
import io.elanus.wire.proto.milvus.DeleteCredentialRequest;
import io.elanus.wire.proto.milvus.GetVersionRequest;
import io.elanus.wire.proto.milvus.ListCredUsersRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc.MilvusServiceBlockingStub;
import io.elanus.wire.proto.milvus.UpdateCredentialRequest;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests authentication and the required privilege of every RPC. The expected messages have
/// Milvus's wording.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class AuthenticationIT {
  // Milvus's error codes.
  private static final int NOT_AUTHENTICATED = 1400;
  private static final int NEED_AUTHENTICATE = 1800;

  /// The RPCs that do not deny an empty request from a user without grants.
  private static final List<String> UNPRIVILEGED_METHODS =
      List.of(
          """
          AllocTimestamp BatchDescribeCollection CalcDistance CheckHealth Connect DescribeCollection
          DescribeIndex DescribeSegmentIndexData Dummy GetCompactionState GetComponentStates
          GetCompactionStateWithPlans GetIndexBuildProgress GetIndexState GetIndexStatistics
          GetVersion HasCollection ListAliases ListDatabases ListImportTasks ListIndexedSegment
          RegisterLink ReplicateMessage RunAnalyzer ShowCollections
          """
              .split("\\s+"));

  private static final int LEGACY_UPDATE_CREDENTIAL_FAILURE = 30;

  private final Elanus db = Elanus.inMemory(Map.of("common.security.authorizationEnabled", "true"));
  private final ManagedChannel channel =
      ManagedChannelBuilder.forTarget(db.uri().substring("http://".length()))
          .usePlaintext()
          .build();

  @AfterEach
  void close() {
    channel.shutdownNow();
    db.close();
  }

  private static String base64(String text) {
    return Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8));
  }

  private static Metadata authorization(String value) {
    Metadata headers = new Metadata();
    headers.put(Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), value);
    return headers;
  }

  private MilvusServiceBlockingStub as(String credentials) {
    return MilvusServiceGrpc.newBlockingStub(channel)
        .withInterceptors(
            MetadataUtils.newAttachHeadersInterceptor(authorization(base64(credentials))));
  }

  /// Sends an empty request and returns the gRPC status of the call.
  private io.grpc.Status callWithEmptyRequest(MethodDescriptor<?, ?> method, Metadata headers) {
    MethodDescriptor.Marshaller<byte[]> bytes =
        new MethodDescriptor.Marshaller<>() {
          @Override
          public InputStream stream(byte[] value) {
            return new ByteArrayInputStream(value);
          }

          @Override
          public byte[] parse(InputStream stream) {
            return new byte[0];
          }
        };
    ClientCall<byte[], byte[]> call =
        channel.newCall(method.toBuilder(bytes, bytes).build(), CallOptions.DEFAULT);
    CompletableFuture<io.grpc.Status> result = new CompletableFuture<>();
    call.start(
        new ClientCall.Listener<>() {
          @Override
          public void onClose(io.grpc.Status status, Metadata trailers) {
            result.complete(status);
          }
        },
        headers);
    call.request(2);
    call.sendMessage(new byte[0]);
    call.halfClose();
    return result.join();
  }

  @Test
  void everyRpcRequiresAuthentication() {
    for (MethodDescriptor<?, ?> method : MilvusServiceGrpc.getServiceDescriptor().getMethods()) {
      assertUnauthenticated(method, new Metadata(), "missing authorization in header");
      assertUnauthenticated(method, authorization("?"), "invalid token format");
      assertUnauthenticated(method, authorization(base64("key")), "please check api key");
      if (!method.equals(MilvusServiceGrpc.getConnectMethod())) {
        assertUnauthenticated(
            method, authorization(base64("root:guess")), "please check username and password");
      }
    }
    Status connected = as("root:guess").connect(ConnectRequest.getDefaultInstance()).getStatus();
    assertThat(connected.getCode()).isEqualTo(NEED_AUTHENTICATE);
    assertThat(connected.getReason()).startsWith("auth check failure, please check username");
  }

  @Test
  void everyRpcRequiresItsDeclaredPrivilege() {
    assertSuccess(
        as("root:Milvus")
            .createCredential(
                CreateCredentialRequest.newBuilder()
                    .setUsername("ann")
                    .setPassword(base64("secret"))
                    .build()));
    Metadata ann = authorization(base64("ann:secret"));
    for (MethodDescriptor<?, ?> method : MilvusServiceGrpc.getServiceDescriptor().getMethods()) {
      String name = requireNonNull(method.getBareMethodName());

      io.grpc.Status result = callWithEmptyRequest(method, ann);
      if (UNPRIVILEGED_METHODS.contains(name)) {
        assertThat(result.getCode()).as(name).isNotEqualTo(io.grpc.Status.Code.PERMISSION_DENIED);
      } else {
        assertThat(result.getCode()).as(name).isEqualTo(io.grpc.Status.Code.PERMISSION_DENIED);
        assertThat(result.getDescription())
            .contains(
                "Privilege" + Operation.of(name).privilege() + ": permission deny to ann in the");
      }
    }
  }

  private void assertUnauthenticated(
      MethodDescriptor<?, ?> method, Metadata headers, String reason) {
    io.grpc.Status result = callWithEmptyRequest(method, headers);
    assertThat(result.getCode())
        .as(method.getFullMethodName())
        .isEqualTo(io.grpc.Status.Code.UNAUTHENTICATED);
    assertThat(result.getDescription()).contains(reason);
  }

  @Test
  @SuppressWarnings("deprecation") // Older SDKs read the legacy error code.
  void passwordChangeTakesEffectImmediately() {
    MilvusServiceBlockingStub root = as("root:Milvus");
    assertSuccess(
        root.createCredential(
            CreateCredentialRequest.newBuilder()
                .setUsername("ann")
                .setPassword(base64("secret:1"))
                .build()));
    assertThat(logIn(as("ann:secret:1"))).isEqualTo("authenticated");
    assertThat(users(root)).isEqualTo("[ann, root]");

    Status wrong = update(root, "guess");
    assertThat(wrong.getCode()).isEqualTo(NOT_AUTHENTICATED);
    assertThat(wrong.getErrorCodeValue()).isEqualTo(LEGACY_UPDATE_CREDENTIAL_FAILURE);
    assertSuccess(update(as("ann:secret:1"), "secret:1"));
    assertThat(logIn(as("ann:secret:1"))).contains("UNAUTHENTICATED");
    assertThat(logIn(as("ann:secret2"))).isEqualTo("authenticated");

    assertSuccess(
        root.deleteCredential(DeleteCredentialRequest.newBuilder().setUsername("ann").build()));
    assertThat(logIn(as("ann:secret2"))).contains("UNAUTHENTICATED");
    assertThat(users(root)).isEqualTo("[root]");
  }

  /// Changes the password of `ann` from `old` to `secret2`.
  private static Status update(MilvusServiceBlockingStub caller, String old) {
    return caller.updateCredential(
        UpdateCredentialRequest.newBuilder()
            .setUsername("ann")
            .setOldPassword(base64(old))
            .setNewPassword(base64("secret2"))
            .build());
  }

  private static void assertSuccess(Status status) {
    assertThat(status.getCode()).as(status.getReason()).isZero();
  }

  private static String users(MilvusServiceBlockingStub caller) {
    return caller
        .listCredUsers(ListCredUsersRequest.getDefaultInstance())
        .getUsernamesList()
        .toString();
  }

  private static String logIn(MilvusServiceBlockingStub caller) {
    try {
      caller.getVersion(GetVersionRequest.getDefaultInstance());
      return "authenticated";
    } catch (StatusRuntimeException e) {
      return e.getStatus().toString();
    }
  }
}
