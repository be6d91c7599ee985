package io.elanus.adapter.etcd;

import io.elanus.base.loop.Futures;
import io.etcd.jetcd.api.LeaseGrpc;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// Sends the keepalives of one client over streams that stay open. jetcd opens a stream for each
/// and sends the request twice, which would be the largest cost of an idle cluster.
///
/// A stream has one request at a time and is reused only after its response, so a late response
/// never confirms a later keepalive.
///
/// Thread-safe.
final class KeepAliveInterceptor implements ClientInterceptor {
  /// One for each lease of a process.
  private static final int MAX_IDLE_STREAMS = 4;

  private final Queue<OpenStream<?, ?>> idle = new ArrayBlockingQueue<>(MAX_IDLE_STREAMS);

  @Override
  @SuppressWarnings("unchecked") // All streams belong to one method.
  public <Q, R> ClientCall<Q, R> interceptCall(
      MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
    if (!method
        .getFullMethodName()
        .equals(LeaseGrpc.getLeaseKeepAliveMethod().getFullMethodName())) {
      return next.newCall(method, options);
    }
    return new ClientCall<>() {
      private final CompletableFuture<Q> request = new CompletableFuture<>();

      @Override
      public void start(ClientCall.Listener<R> caller, Metadata headers) {
        Futures.onSuccess(
            request,
            message -> {
              OpenStream<Q, R> stream = (OpenStream<Q, R>) idle.poll();
              if (stream == null || !stream.trySend(message, caller)) {
                new OpenStream<>(next.newCall(method, options)).start(headers, message, caller);
              }
            });
      }

      @Override
      public void sendMessage(Q message) {
        request.complete(message);
      }

      @Override
      public void request(int messages) {}

      @Override
      public void halfClose() {}

      @Override
      public void cancel(@Nullable String message, @Nullable Throwable cause) {}
    };
  }

  private final class OpenStream<Q, R> extends ClientCall.Listener<R> {
    private final ClientCall<Q, R> call;
    private final AtomicReference<ClientCall.@Nullable Listener<R>> waiting =
        new AtomicReference<>();
    private boolean closed;

    OpenStream(ClientCall<Q, R> call) {
      this.call = call;
    }

    synchronized void start(Metadata headers, Q message, ClientCall.Listener<R> caller) {
      waiting.set(caller);
      call.start(this, headers);
      trySend(message, caller);
    }

    synchronized boolean trySend(Q message, ClientCall.Listener<R> caller) {
      if (closed) {
        return false;
      }
      waiting.set(caller);
      call.request(1);
      call.sendMessage(message);
      return true;
    }

    synchronized void end() {
      call.halfClose();
    }

    @Override
    public void onMessage(R response) {
      ClientCall.Listener<R> caller = Objects.requireNonNull(waiting.getAndSet(null));
      synchronized (this) {
        if (!idle.offer(this)) {
          call.halfClose();
        }
      }
      caller.onMessage(response);
      caller.onClose(Status.OK, new Metadata());
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      synchronized (this) {
        closed = true;
      }
      ClientCall.Listener<R> caller = waiting.getAndSet(null);
      if (caller != null) {
        // A stream keeps the token with which it was opened, so the others may be rejected too.
        for (OpenStream<?, ?> other = idle.poll(); other != null; other = idle.poll()) {
          other.end();
        }
        caller.onClose(status, trailers);
      }
    }
  }
}
