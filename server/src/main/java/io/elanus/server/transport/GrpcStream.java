package io.elanus.server.transport;

import static java.util.Objects.requireNonNull;

import io.elanus.base.error.DbException;
import io.elanus.base.memory.Reservation;
import io.elanus.frontend.grpc.CallGate;
import io.elanus.frontend.grpc.CallResources;
import io.grpc.Context;
import io.grpc.netty.GrpcHttp2ConnectionHandler;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2LocalFlowController;
import io.netty.handler.codec.http2.Http2RemoteFlowController;
import io.netty.handler.codec.http2.Http2Stream;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// The HTTP/2 stream of one gRPC call, with manual inbound flow control. It keeps the request from
/// its [Receiver] while the caller is being identified, and keeps the call's memory reserved until
/// both the call and the stream's output have ended.
///
/// Confined to its channel's event loop, except for the methods of [CallGate].
final class GrpcStream implements CallGate, RequestScope.Carrier {
  /// The window of an admitted stream, large enough for links with a high latency.
  private static final int OPEN_WINDOW_BYTES = 8 << 20;

  /// How long a stream stays open for its client's half-close after the response.
  private static final long LINGER_MS = 1000;

  /// Receives the stream's events instead of grpc-java.
  interface Receiver {
    /// Takes the payload of a DATA frame without retaining it.
    void onData(ByteBuf data);

    /// Called when the stream is no longer [held][#isHeld], after the data that has arrived so far.
    void onResumed();

    /// Rejects the call of an identified client for lack of memory.
    void onOverload(DbException error);

    /// Ends the call if it is waiting for its client.
    void onDeadline();

    /// Called when the stream has closed. The receiver calls [#release] when its work has ended.
    void onClosed();
  }

  private final ChannelHandlerContext context;
  private final GrpcConnection connection;
  private final GrpcHttp2ConnectionHandler handler;
  private final Http2Stream stream;
  private @Nullable RequestScope scope;
  private @Nullable Receiver receiver;
  private boolean held;

  /// The data that arrived while the stream was held. The client sends it unasked.
  private @Nullable ByteBuf early;

  private @Nullable Future<?> lingerTimer;
  private boolean pausesConnection;
  private long overheadBytes;
  private boolean windowOpen;
  private boolean resetSent;
  private boolean cancelled;
  private boolean closed;
  private boolean drained;
  private boolean released;

  /// Request bytes received before [#openWindow], which have not been credited back to the client.
  private int unconsumedBytes;

  /// The sum of the client's WINDOW_UPDATE increments for the response.
  private long grantedBytes;

  GrpcStream(ChannelHandlerContext context, GrpcConnection connection, Http2Stream stream) {
    this.context = context;
    this.connection = connection;
    this.handler = connection.handler();
    this.stream = stream;
  }

  Channel channel() {
    return context.channel();
  }

  PortContext port() {
    return connection.port();
  }

  /// Starts the call's scope.
  RequestScope open(Duration timeout) {
    scope = new RequestScope(connection.client(), port(), timeout, this);
    return scope;
  }

  private RequestScope scope() {
    return requireNonNull(scope);
  }

  /// Takes over the stream's data and returns the gRPC context for its service.
  ///
  /// @param overheadBytes the heap that the call and its headers take
  Context divertTo(Receiver target, long overheadBytes) {
    this.receiver = target;
    this.overheadBytes = overheadBytes;
    scope().monitorTransfer(() -> 0);
    return new CallResources(
            scope().cancellation(),
            scope().identifiedHeap(),
            scope().identifiedNetwork(),
            scope()::offload)
        .bind()
        .withValue(KEY, this);
  }

  boolean isDiverted() {
    return receiver != null;
  }

  /// Returns whether the caller is being identified, or was rejected.
  boolean isHeld() {
    return held;
  }

  @Override
  public void hold() {
    held = true;
    scope().monitorTransfer(null);
  }

  @Override
  public void reserveUntil(CompletableFuture<?> check) {
    connection.client().reserveLogin(overheadBytes, check);
  }

  @Override
  public void admit(String user) {
    scope()
        .executeNow(() -> {
          if (closed || resetSent) {
            return;
          }
          scope().identify(user);
          if (scope().allowance().bytes() > 0 && scope().tryReserve(overheadBytes)) {
            scope().allowance().shrink(overheadBytes);
          }
          resume();
        });
  }

  private void resume() {
    if (!held || closed || resetSent) {
      return;
    }
    held = false;
    scope().monitorTransfer(() -> 0);
    if (early != null) {
      ByteBuf data = early.retain();
      discardEarlyData();
      try {
        requireNonNull(receiver).onData(data);
      } finally {
        data.release();
      }
    }
    discardEarlyData();
    requireNonNull(receiver).onResumed();
  }

  /// Reserves the stream's own memory. This follows the start of the call, so that a caller who is
  /// identified at once does not depend on the allowance.
  ///
  /// @param rejectedBytes the memory of a stream that grpc-java has rejected itself
  void reserveOverhead(long rejectedBytes) {
    if (scope == null) {
      open(RequestScope.STALL_CHECK_INTERVAL).monitorTransfer(this::sendPosition);
      overheadBytes = rejectedBytes;
      released = true;
    }
    if (!scope().isIdentified()) {
      scope().remainAnonymous(/* login= */ held);
    }
    if (scope().tryReserve(overheadBytes)) {
      pauseIfCrowded();
    } else if (scope().isIdentified()) {
      rejectForMemory();
    } else {
      connection.refuse(this, overheadBytes);
    }
  }

  /// Sends the retriable error, unless the allowance has no room for the stream either.
  private void rejectForMemory() {
    scope().remainAnonymous(/* login= */ false);
    if (!scope().allowance().tryGrow(overheadBytes)) {
      connection.refuse(this, overheadBytes);
      return;
    }
    try {
      scope().heap().grow(overheadBytes);
    } catch (DbException e) {
      requireNonNull(receiver).onOverload(e);
    }
  }

  /// Passes `data` to the receiver and returns the number of bytes to credit to the client's window
  /// now.
  int onData(ByteBuf data) {
    int count = data.readableBytes();
    if (!held) {
      requireNonNull(receiver).onData(data);
    } else if (count > 0 && !released && !resetSent) {
      stage(data);
    }
    if (windowOpen) {
      return count;
    }
    unconsumedBytes += count;
    return 0;
  }

  private void stage(ByteBuf data) {
    ByteBuf buffer = early == null ? context.alloc().directBuffer(0) : early;
    early = buffer;
    int needed = buffer.readableBytes() + data.readableBytes();
    if (needed > buffer.capacity()) {
      int capacity = context.alloc().calculateNewCapacity(needed, Integer.MAX_VALUE);
      if (!scope().tryReserve(capacity - buffer.capacity())) {
        connection.refuse(this, 0);
        return;
      }
      buffer.capacity(capacity);
    }
    buffer.writeBytes(data, data.readerIndex(), data.readableBytes());
    pauseIfCrowded();
  }

  /// A client that starts many calls before its password is verified is slowed down before the
  /// allowance would reject it.
  private void pauseIfCrowded() {
    Reservation allowance = scope().allowance();
    if (held
        && !released
        && !pausesConnection
        && allowance.ownerBytes() > allowance.pool().availableBytes()) {
      pausesConnection = true;
      connection.client().pauseReading();
    }
  }

  private void discardEarlyData() {
    if (early != null) {
      scope().allowance().shrink(early.capacity());
      early.release();
      early = null;
    }
    if (pausesConnection) {
      pausesConnection = false;
      connection.client().resumeReading();
    }
  }

  /// Lets the client send more than the initial window. Idempotent.
  void openWindow() {
    if (windowOpen || !stream.state().remoteSideOpen()) {
      return;
    }
    windowOpen = true;
    Http2LocalFlowController flow = handler.decoder().flowController();
    try {
      flow.consumeBytes(stream, unconsumedBytes);
      flow.incrementWindowSize(stream, OPEN_WINDOW_BYTES);
      context.flush();
    } catch (Http2Exception e) {
      handler.onError(context, /* outbound= */ false, e);
    }
  }

  void onWindowUpdate(int increment) {
    grantedBytes += increment;
  }

  /// Returns a counter that advances by the response bytes handed to the socket.
  long sendPosition() {
    Http2RemoteFlowController flow = handler.encoder().flowController();
    return flow.initialWindowSize() + grantedBytes - flow.windowSize(stream);
  }

  @Override
  public void onDeadline() {
    if (receiver != null) {
      receiver.onDeadline();
    }
  }

  @Override
  public void abort() {
    if (!closed && !resetSent && !stream.isResetSent()) {
      reset(Http2Error.CANCEL);
    } else if (!drained) {
      connection.client().abort(); // The client does not even read the reset.
    }
  }

  /// Cancels the call and drops its pending frames.
  @SuppressWarnings("FutureReturnValueIgnored") // Netty closes the connection if a reset fails.
  void reset(Http2Error error) {
    if (closed || resetSent) {
      return;
    }
    resetSent = true;
    try {
      // Makes grpc-java release its state as if the client had cancelled.
      handler.decoder().frameListener().onRstStreamRead(context, stream.id(), error.code());
      handler.resetStream(context, stream.id(), error.code(), context.newPromise());
      context.flush();
    } catch (Http2Exception e) {
      handler.onError(context, /* outbound= */ false, e);
    }
  }

  /// Called when the client or the server has cancelled the call. Its output may still be queued.
  void onCancelled() {
    cancelled = true;
    if (scope != null) {
      discardEarlyData();
      scope.disconnected();
      scope.monitorTransfer(drained ? null : () -> 0);
    }
  }

  /// Called when the response is complete but the request is not. Resets the stream, so that the
  /// client cannot keep it open.
  ///
  /// An identified client first gets time to end the stream itself. HAProxy forwards the reset as
  /// CANCEL, and grpc-js never completes a call that receives that together with its response.
  @SuppressWarnings("FutureReturnValueIgnored") // Netty closes the connection if a reset fails.
  void onResponseSent() {
    Runnable reset =
        () -> {
          if (!closed && !resetSent) {
            resetSent = true;
            long noError = Http2Error.NO_ERROR.code();
            handler.resetStream(context, stream.id(), noError, context.newPromise());
            context.flush();
          }
        };
    long delayMs = scope != null && scope.isIdentified() ? LINGER_MS : 0;
    lingerTimer = context.executor().schedule(reset, delayMs, TimeUnit.MILLISECONDS);
  }

  /// Called when the stream has closed, normally or by a reset.
  void onClosed() {
    closed = true;
    if (lingerTimer != null) {
      lingerTimer.cancel(/* mayInterruptIfRunning= */ false);
    }
    if (scope == null) {
      return;
    }
    discardEarlyData();
    if (receiver != null) {
      receiver.onClosed();
    }
    if (cancelled) {
      // grpc-java's write queue and the channel may still hold frames of the stream.
      scope.execute(() -> connection.client().afterDrain(this::onDrained));
    } else {
      onDrained();
    }
  }

  private void onDrained() {
    drained = true;
    scope().monitorTransfer(null);
    if (released) {
      scope().close();
    }
  }

  /// Called when the work of the call has ended. Its memory is released once the response is sent.
  void release() {
    released = true;
    discardEarlyData();
    if (drained) {
      scope().close();
    } else {
      scope().monitorTransfer(this::sendPosition);
    }
  }
}
