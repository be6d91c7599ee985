package io.elanus.frontend.grpc.service;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.message.ReplicateHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.proto.common.ImmutableMessage;
import io.elanus.wire.proto.milvus.ReplicateConfirmedMessageInfo;
import io.elanus.wire.proto.milvus.ReplicateRequest;
import io.elanus.wire.proto.milvus.ReplicateResponse;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationCodec;
import io.elanus.wire.service.ReplicationRequest.Replicate;
import io.elanus.wire.service.StreamingService.ReplicateEntries;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.nio.ByteBuffer;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Serves one CreateReplicateStream call.
///
/// A batch of a log in the encoding of [ReplicationCodec] is cut into the payloads of consecutive
/// requests. The first has the properties [#PROTOCOL] and [#SIZE]. The sender waits for the
/// response, which has the source tick of the batch's last entry, before it sends the next batch.
/// Any error ends the call.
///
/// Thread-safe: guarded by `this`.
public final class ReplicationStream implements StreamObserver<ReplicateRequest> {
  /// The property with [ReplicationCodec#VERSION]. Milvus's messages do not have it.
  public static final String PROTOCOL = "elanus-protocol";

  /// The property with the size of the batch in bytes.
  public static final String SIZE = "elanus-batch-bytes";

  /// The maximum size of a payload.
  public static final int CHUNK_BYTES = 1 << 20;

  private static final int MAX_BATCH_BYTES = 1 << 30;
  private static final Duration APPEND_TIMEOUT = Duration.ofSeconds(15);

  private final ProxyApi proxy;
  private final Clock clock;
  private final CallContext context = CallContextInterceptor.current();
  private final ServerCallStreamObserver<ReplicateResponse> responses;

  @GuardedBy("this")
  private @Nullable ByteBuffer batch;

  @GuardedBy("this")
  private boolean appending;

  @GuardedBy("this")
  private boolean halfClosed;

  @GuardedBy("this")
  private boolean closed;

  ReplicationStream(ProxyApi proxy, Clock clock, StreamObserver<ReplicateResponse> responses) {
    this.proxy = proxy;
    this.clock = clock;
    this.responses = (ServerCallStreamObserver<ReplicateResponse>) responses;
    // Without a handler, responding to a cancelled call throws.
    this.responses.setOnCancelHandler(() -> {});
  }

  @Override
  public void onNext(ReplicateRequest request) {
    try {
      byte[] complete = receive(request.getReplicateMessage().getMessage());
      if (complete != null) {
        append(ReplicationCodec.decodeEntries(complete), complete.length);
      }
    } catch (DbException e) {
      fail(e);
    }
  }

  /// Adds a chunk, and returns the batch if that completes it.
  @SuppressWarnings("ByteBufferBackingArray") // The buffer is from ByteBuffer.allocate.
  private synchronized byte @Nullable [] receive(ImmutableMessage chunk) {
    if (closed) {
      return null;
    }
    if (appending) {
      throw DbException.invalid("a batch was sent before its predecessor was confirmed");
    }
    ByteBuffer buffer = batch == null ? allocate(chunk) : batch;
    if (chunk.getPayload().size() > buffer.remaining()) {
      throw DbException.invalid("a batch exceeds its declared size");
    }
    chunk.getPayload().copyTo(buffer);
    appending = !buffer.hasRemaining();
    batch = appending ? null : buffer;
    return appending ? buffer.array() : null;
  }

  private ByteBuffer allocate(ImmutableMessage first) {
    String protocol = first.getPropertiesOrDefault(PROTOCOL, "");
    if (protocol.isEmpty()) {
      throw DbException.invalid(
          "the sender is Milvus or another program; Elanus replicates only from Elanus");
    }
    ReplicationHandler.checkVersion(protocol);
    String declared = first.getPropertiesOrDefault(SIZE, "");
    long size = declared.matches("[0-9]{1,10}") ? Long.parseLong(declared) : 0;
    if (size < 1 || size > MAX_BATCH_BYTES) {
      throw DbException.invalid("batch size", "1 to " + MAX_BATCH_BYTES, declared);
    }
    context.memory().grow(size);
    return ByteBuffer.allocate((int) size);
  }

  private void append(ReplicateEntries entries, int bytes) {
    CallContext call =
        new CallContext(Deadline.after(clock, APPEND_TIMEOUT), context.requestId())
            .withCaller(context.caller())
            .withCancellation(context.cancellation());
    HybridTs last = sourceTick(entries.entries().getLast().head());
    Futures.onComplete(
        proxy.replicate(call, new Replicate(entries)),
        (_, failure) -> {
          context.memory().shrink(bytes);
          if (failure == null) {
            confirm(last);
          } else {
            fail(failure);
          }
        });
  }

  private static HybridTs sourceTick(WalMessage message) {
    ReplicateHeader header = message.header().replicate();
    if (header == null) {
      throw DbException.invalid("a message has no replicate header");
    }
    return header.timeTick();
  }

  private synchronized void confirm(HybridTs tick) {
    appending = false;
    if (!closed) {
      responses.onNext(
          ReplicateResponse.newBuilder()
              .setReplicateConfirmedMessageInfo(
                  ReplicateConfirmedMessageInfo.newBuilder().setConfirmedTimeTick(tick.value()))
              .build());
    }
    if (halfClosed) {
      onCompleted();
    }
  }

  private synchronized void fail(Throwable failure) {
    if (!closed) {
      closed = true;
      responses.onError(ReplicationCalls.toGrpcError(failure));
    }
  }

  @Override
  public synchronized void onError(Throwable cause) {
    closed = true;
  }

  @Override
  public synchronized void onCompleted() {
    halfClosed = true;
    if (batch != null) {
      fail(DbException.invalid("the stream ended within a batch"));
    } else if (!closed && !appending) {
      closed = true;
      responses.onCompleted();
    }
  }
}
