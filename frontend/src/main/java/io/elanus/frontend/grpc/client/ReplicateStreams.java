package io.elanus.frontend.grpc.client;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.UnsafeByteOperations;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.id.PChannel;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.frontend.grpc.service.ReplicationStream;
import io.elanus.wire.proto.common.ImmutableMessage;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.ReplicateMessage;
import io.elanus.wire.proto.milvus.ReplicateRequest;
import io.elanus.wire.proto.milvus.ReplicateResponse;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationCodec;
import io.elanus.wire.service.StreamingService.ReplicateEntries;
import io.grpc.Status;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// The CreateReplicateStream calls to one cluster, one per PChannel. [ReplicationStream] describes
/// the protocol. Streams are replaced after a few seconds, so that they never delay the shutdown of
/// the other cluster's proxy.
///
/// Thread-safe: guarded by `this`. A stream in use belongs to the caller that took it.
final class ReplicateStreams {
  private static final Duration MAX_AGE = Duration.ofSeconds(2);

  private final MilvusServiceGrpc.MilvusServiceStub stub;
  private final Clock clock;

  @GuardedBy("this")
  private final Map<PChannel, Call> idle = new TreeMap<>();

  ReplicateStreams(MilvusServiceGrpc.MilvusServiceStub stub, Clock clock) {
    this.stub = stub;
    this.clock = clock;
  }

  /// Sends a batch. The future completes when the other cluster has confirmed it, or fails with the
  /// gRPC error of the stream.
  CompletableFuture<Void> send(CallContext context, ReplicateEntries batch) {
    Call call = take(batch.pchannel());
    CompletableFuture<Long> confirmed = call.send(batch);
    Cancellation.Registration registration =
        context.cancellation().onCancel(reason -> call.cancel());
    HybridTs last =
        Objects.requireNonNull(batch.entries().getLast().head().header().replicate()).timeTick();
    return confirmed
        .whenComplete((_, _) -> registration.close())
        .thenAccept(tick -> {
          if (tick != last.value()) {
            call.cancel();
            throw Status.INTERNAL
                .withDescription("it confirmed another batch")
                .asRuntimeException();
          }
          put(batch.pchannel(), call);
        });
  }

  private Call take(PChannel pchannel) {
    Call call;
    synchronized (this) {
      call = idle.remove(pchannel);
    }
    if (call != null && call.isUsable()) {
      return call;
    }
    if (call != null) {
      call.finish();
    }
    return new Call();
  }

  private void put(PChannel pchannel, Call call) {
    Call replaced;
    synchronized (this) {
      replaced = idle.put(pchannel, call);
    }
    if (replaced != null) {
      replaced.finish();
    }
  }

  /// Ends the idle streams that have reached their age.
  void closeIdle() {
    List<Call> expired = new ArrayList<>();
    synchronized (this) {
      idle.values().removeIf(call -> !call.isUsable() && expired.add(call));
    }
    expired.forEach(Call::finish);
  }

  private final class Call implements StreamObserver<ReplicateResponse> {
    private final Deadline expiry = Deadline.after(clock, MAX_AGE);
    private volatile CompletableFuture<Long> confirmation = new CompletableFuture<>();
    private volatile @Nullable Throwable ended;
    private final ClientCallStreamObserver<ReplicateRequest> requests =
        (ClientCallStreamObserver<ReplicateRequest>) stub.createReplicateStream(this);

    boolean isUsable() {
      return ended == null && !expiry.hasPassed(clock);
    }

    CompletableFuture<Long> send(ReplicateEntries batch) {
      CompletableFuture<Long> confirmed = new CompletableFuture<>();
      confirmation = confirmed;
      String source =
          Objects.requireNonNull(batch.entries().getFirst().head().header().replicate())
              .clusterId();
      ByteBuffer bytes = ReplicationCodec.encode(batch);
      for (int from = 0; from < bytes.limit(); from += ReplicationStream.CHUNK_BYTES) {
        ImmutableMessage.Builder chunk =
            ImmutableMessage.newBuilder()
                .setPayload(
                    UnsafeByteOperations.unsafeWrap(
                        bytes.slice(
                            from, Math.min(ReplicationStream.CHUNK_BYTES, bytes.limit() - from))));
        if (from == 0) {
          chunk
              .putProperties(ReplicationStream.PROTOCOL, Integer.toString(ReplicationCodec.VERSION))
              .putProperties(ReplicationStream.SIZE, Integer.toString(bytes.limit()));
        }
        requests.onNext(
            ReplicateRequest.newBuilder()
                .setReplicateMessage(
                    ReplicateMessage.newBuilder().setSourceClusterId(source).setMessage(chunk))
                .build());
      }
      Throwable failure = ended;
      if (failure != null) {
        confirmed.completeExceptionally(failure);
      }
      return confirmed;
    }

    void finish() {
      if (ended == null) {
        requests.onCompleted();
      }
    }

    void cancel() {
      ended = Status.CANCELLED.asRuntimeException();
      requests.cancel("the batch was abandoned", null);
    }

    @Override
    public void onNext(ReplicateResponse response) {
      confirmation.complete(response.getReplicateConfirmedMessageInfo().getConfirmedTimeTick());
    }

    @Override
    public void onError(Throwable failure) {
      ended = failure;
      confirmation.completeExceptionally(failure);
    }

    @Override
    public void onCompleted() {
      onError(Status.UNAVAILABLE.withDescription("it ended the stream").asRuntimeException());
    }
  }
}
