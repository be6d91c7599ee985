package io.elanus.frontend.grpc.client;

import com.google.protobuf.UnsafeByteOperations;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import io.elanus.wire.proto.milvus.GetVersionRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.replication.ManageRequest;
import io.elanus.wire.proto.replication.ReplicationGrpc;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationCodec;
import io.elanus.wire.service.ReplicationConnector;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.Replicate;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.Accepted;
import io.elanus.wire.status.WireStatus;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/// A gRPC client of another cluster's client port, for replication links. See
/// [ReplicationConnector#connect] for its errors.
///
/// Thread-safe. No method blocks.
public final class ReplicationClient implements ReplicationConnector.Peer {

  private static final Metadata.Key<String> AUTHORIZATION =
      Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);

  private final String uri;
  private final Clock clock;
  private final ManagedChannel channel;
  private final Channel authenticated;
  private final ReplicateStreams streams;

  /// Creates a client that owns `channel`, a channel to the URI of `connection`.
  public ReplicationClient(Connection connection, ManagedChannel channel, Clock clock) {
    this.uri = connection.uri();
    this.clock = clock;
    this.channel = channel;
    Metadata headers = new Metadata();
    if (!connection.token().isEmpty()) {
      headers.put(
          AUTHORIZATION,
          Base64.getEncoder().encodeToString(connection.token().getBytes(StandardCharsets.UTF_8)));
    }
    this.authenticated =
        ClientInterceptors.intercept(channel, MetadataUtils.newAttachHeadersInterceptor(headers));
    this.streams = new ReplicateStreams(MilvusServiceGrpc.newStub(authenticated), clock);
  }

  @Override
  public CompletableFuture<ReplicationResponse> call(
      CallContext context, ReplicationRequest request) {
    if (request instanceof Replicate(var batch)) {
      return translateErrors(streams.send(context, batch)).thenApply(_ -> Accepted.INSTANCE);
    }
    streams.closeIdle();
    ManageRequest message =
        ManageRequest.newBuilder()
            .setVersion(ReplicationCodec.VERSION)
            .setBody(UnsafeByteOperations.unsafeWrap(ReplicationCodec.encode(request)))
            .build();
    return translateErrors(unary(context, ReplicationGrpc.getManageReplicationMethod(), message))
        .thenApply(response -> {
          check(response.getStatus());
          return ReplicationCodec.decodeResponse(response.getBody().toByteArray());
        });
  }

  private static void check(io.elanus.wire.proto.common.Status status) {
    DbException error = WireStatus.toException(status);
    if (error != null) {
      throw error;
    }
  }

  private <Q, R> CompletableFuture<R> unary(
      CallContext context, MethodDescriptor<Q, R> method, Q request) {
    CallOptions options =
        context.deadline().isNone()
            ? CallOptions.DEFAULT
            : CallOptions.DEFAULT.withDeadlineAfter(context.deadline().remaining(clock));
    ClientCall<Q, R> call = authenticated.newCall(method, options);
    CompletableFuture<R> response = new CompletableFuture<>();
    ClientCalls.asyncUnaryCall(
        call,
        request,
        new StreamObserver<>() {
          @Override
          public void onNext(R value) {
            response.complete(value);
          }

          @Override
          public void onError(Throwable failure) {
            response.completeExceptionally(failure);
          }

          @Override
          public void onCompleted() {}
        });
    Cancellation.Registration registration =
        context.cancellation().onCancel(reason -> call.cancel(reason.getMessage(), null));
    return response.whenComplete((_, _) -> registration.close());
  }

  private <T> CompletableFuture<T> translateErrors(CompletableFuture<T> call) {
    return call.exceptionallyCompose(failure ->
        errorOf(Status.fromThrowable(failure))
            .thenApply(error -> {
              throw error;
            }));
  }

  private CompletableFuture<DbException> errorOf(Status status) {
    if (status.getCode() == Status.Code.UNIMPLEMENTED) {
      return describeForeignServer();
    }
    String reason = Objects.requireNonNullElse(status.getDescription(), status.getCode().name());
    DbException error =
        switch (status.getCode()) {
          case UNAUTHENTICATED, PERMISSION_DENIED ->
              DbException.withExactMessage(
                  ErrorCode.NOT_AUTHENTICATED,
                  uri + " requires the token of an administrator: " + reason);
          case DEADLINE_EXCEEDED ->
              DbException.withExactMessage(
                  ErrorCode.DEADLINE_EXCEEDED, uri + " did not respond in time");
          case FAILED_PRECONDITION, INVALID_ARGUMENT, RESOURCE_EXHAUSTED ->
              DbException.withExactMessage(
                  ErrorCode.SERVICE_UNAVAILABLE, uri + " rejected the request: " + reason);
          default -> {
            // The caller paces the retries; gRPC's own backoff grows to two minutes.
            channel.resetConnectBackoff();
            Throwable cause = status.getCause();
            yield unavailable(
                cause == null || cause.getMessage() == null ? reason : cause.getMessage());
          }
        };
    return CompletableFuture.completedFuture(error);
  }

  private DbException unavailable(String reason) {
    return DbException.withExactMessage(
        ErrorCode.SERVICE_UNAVAILABLE, "cannot reach " + uri + ": " + reason);
  }

  private CompletableFuture<DbException> describeForeignServer() {
    CallContext context = new CallContext(Deadline.after(clock, Duration.ofSeconds(2)), "version");
    return unary(
            context,
            MilvusServiceGrpc.getGetVersionMethod(),
            GetVersionRequest.getDefaultInstance())
        .handle((response, failure) ->
            DbException.withExactMessage(
                ErrorCode.OPERATION_UNSUPPORTED,
                "the server at %s is %s; Elanus replicates only to Elanus, not to Milvus"
                    .formatted(
                        uri,
                        failure == null
                            ? "Milvus "
                                + response.getVersion()
                                + ", or a release of Elanus without replication"
                            : "not Elanus")));
  }

  @Override
  public void close() {
    channel.shutdownNow();
  }
}
