package io.elanus.frontend.grpc.service;

import com.google.protobuf.UnsafeByteOperations;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.PermissionDenied;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.proto.common.ImmutableMessage;
import io.elanus.wire.proto.milvus.DumpMessagesRequest;
import io.elanus.wire.proto.milvus.DumpMessagesResponse;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationRequest.Describe;
import io.elanus.wire.service.ReplicationRequest.Dump;
import io.elanus.wire.service.ReplicationResponse.ClusterState;
import io.elanus.wire.service.ReplicationResponse.Dumped;
import io.elanus.wire.service.StreamingService.LogBatch;
import io.elanus.wire.service.StreamingService.LogEntry;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// Serves one DumpMessages call: streams the replicable messages of a PChannel after a position, as
/// fast as the client reads them. A payload is a message in the encoding of [MessageCodec], and the
/// properties repeat its type, VChannel and time tick. Without an end tick, the call follows the
/// log until it is cancelled.
///
/// Thread-safe: one step runs at a time, and `ready` hands over between steps and gRPC's callbacks.
final class MessageDump {
  /// The field `include_start_message`, which newer clients send.
  private static final int INCLUDE_START_FIELD = 5;

  private static final Duration STEP_TIMEOUT = Duration.ofSeconds(30);

  private final ProxyApi proxy;
  private final Clock clock;
  private final DumpMessagesRequest request;
  private final CallContext context = CallContextInterceptor.current();
  private final ServerCallStreamObserver<DumpMessagesResponse> responses;
  private final AtomicReference<CompletableFuture<Void>> ready =
      new AtomicReference<>(new CompletableFuture<>());
  private final HybridTs start;
  private final HybridTs end;

  MessageDump(
      ProxyApi proxy,
      Clock clock,
      DumpMessagesRequest request,
      StreamObserver<DumpMessagesResponse> responses) {
    this.proxy = proxy;
    this.clock = clock;
    this.request = request;
    this.responses = (ServerCallStreamObserver<DumpMessagesResponse>) responses;
    this.start = new HybridTs(request.getStartTimetick());
    this.end =
        request.getEndTimetick() == 0 ? HybridTs.MAX : new HybridTs(request.getEndTimetick());
  }

  void start() {
    responses.setOnReadyHandler(this::wake);
    responses.setOnCancelHandler(this::wake);
    Futures.onComplete(
        proxy
            .replicate(context, new Describe())
            .thenAccept(cluster -> {
              ReplicationCalls.indexOf(request.getPchannel(), (ClusterState) cluster);
              read(startPosition());
            }),
        this::endIfFailed);
  }

  private void wake() {
    ready.getAndSet(new CompletableFuture<>()).complete(null);
  }

  private MessageId startPosition() {
    String id = request.getStartMessageId().getId();
    if (id.isEmpty()) {
      throw DbException.withFields(
          ErrorCode.PARAMETER_MISSING, "missing_param", "start_message_id");
    }
    if (!id.matches("-1|[0-9]{1,18}")) {
      throw DbException.invalid(
          "start_message_id", "a position from GetReplicateInfo, or -1 for the oldest", id);
    }
    if (start.isAfter(end)) {
      throw DbException.invalid("end_timetick", "at least start_timetick", end);
    }
    MessageId position = new MessageId(Long.parseLong(id));
    boolean inclusive =
        request.getUnknownFields().getField(INCLUDE_START_FIELD).getVarintList().contains(1L);
    return inclusive || position.isNone() ? position : position.next();
  }

  private void read(MessageId from) {
    if (responses.isCancelled()) {
      return;
    }
    CallContext step =
        new CallContext(Deadline.after(clock, STEP_TIMEOUT), context.requestId())
            .withCaller(context.caller());
    // A read that finds nothing after a timestamp beyond the end shows that no message is missing.
    Futures.onComplete(
        proxy
            .allocTimestamp(step)
            .thenCompose(now ->
                proxy
                    .replicate(step, new Dump(new PChannel(request.getPchannel()), from))
                    .thenAccept(response -> {
                      LogBatch batch = ((Dumped) response).batch();
                      if (!send(batch) || (batch.next().equals(from) && now.isAfter(end))) {
                        responses.onCompleted();
                      } else {
                        continueWhenReady(batch.next());
                      }
                    })),
        this::endIfFailed);
  }

  /// Returns false if the batch reaches beyond the end tick.
  private boolean send(LogBatch batch) {
    for (LogEntry entry : batch.entries()) {
      if (entry.tick().isAfter(end)) {
        return false;
      }
      if (entry.tick().isAtLeast(start)) {
        entry.messages().forEach(message -> responses.onNext(toProto(entry, message)));
      }
    }
    return true;
  }

  /// All messages of a transaction have the position of its commit, after which a dump can resume.
  private static DumpMessagesResponse toProto(LogEntry entry, WalMessage message) {
    return DumpMessagesResponse.newBuilder()
        .setMessage(
            ImmutableMessage.newBuilder()
                .setId(ReplicationCalls.toProto(entry.last()))
                .setPayload(UnsafeByteOperations.unsafeWrap(MessageCodec.encode(message)))
                .putProperties("type", message.type().name())
                .putProperties("vchannel", message.vchannel().name())
                .putProperties("timetick", message.timeTick().toString()))
        .build();
  }

  private void continueWhenReady(MessageId from) {
    CompletableFuture<Void> woken = Objects.requireNonNull(ready.get());
    if (responses.isReady() || responses.isCancelled()) {
      read(from);
    } else {
      Futures.onComplete(woken.thenRun(() -> continueWhenReady(from)), this::endIfFailed);
    }
  }

  private void endIfFailed(@Nullable Object result, @Nullable Throwable failure) {
    if (failure == null || responses.isCancelled()) {
      return;
    }
    if (PermissionDenied.isCauseOf(failure)) {
      responses.onError(ReplicationCalls.toGrpcError(failure));
    } else {
      GrpcResponses.send(
          responses,
          DumpMessagesResponse.newBuilder()
              .setStatus(WireStatus.of(failure, context.requestId()))
              .build());
    }
  }
}
