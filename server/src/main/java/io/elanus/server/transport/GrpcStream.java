package io.elanus.server.transport;

import static java.util.Objects.requireNonNull;

import io.grpc.netty.GrpcHttp2ConnectionHandler;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2LocalFlowController;
import io.netty.handler.codec.http2.Http2Stream;
import org.jspecify.annotations.Nullable;

/// The HTTP/2 stream of one gRPC call, with manual inbound flow control.
///
/// Confined to its channel's event loop.
final class GrpcStream {
  /// The window of an admitted stream, large enough for links with a high latency.
  private static final int OPEN_WINDOW_BYTES = 8 << 20;

  /// Receives the stream's events instead of grpc-java.
  interface Receiver {
    /// Takes the payload of a DATA frame without retaining it.
    void onData(ByteBuf data);

    void onClosed();
  }

  private final ChannelHandlerContext context;
  private final GrpcHttp2ConnectionHandler handler;
  private final Http2Stream stream;
  private @Nullable Receiver receiver;
  private boolean windowOpen;

  /// Request bytes received before [#openWindow], which have not been credited back to the client.
  private int unconsumedBytes;

  /// The sum of the client's WINDOW_UPDATE increments for the response.
  private long grantedBytes;

  GrpcStream(
      ChannelHandlerContext context, GrpcHttp2ConnectionHandler handler, Http2Stream stream) {
    this.context = context;
    this.handler = handler;
    this.stream = stream;
  }

  Channel channel() {
    return context.channel();
  }

  void divertTo(Receiver target) {
    receiver = target;
  }

  boolean isDiverted() {
    return receiver != null;
  }

  /// Passes `data` to the receiver and returns the number of bytes to credit to the client's window
  /// now.
  int onData(ByteBuf data) {
    int count = data.readableBytes();
    requireNonNull(receiver).onData(data);
    if (windowOpen) {
      return count;
    }
    unconsumedBytes += count;
    return 0;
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
    return grantedBytes - handler.encoder().flowController().windowSize(stream);
  }

  /// Cancels the call and drops its pending frames.
  void reset() {
    if (!channel().isWritable()) {
      // The client does not read the socket, so a reset would only queue up behind the data.
      channel().pipeline().firstContext().close();
      return;
    }
    try {
      // Makes grpc-java release its state as if the client had cancelled.
      handler
          .decoder()
          .frameListener()
          .onRstStreamRead(context, stream.id(), Http2Error.CANCEL.code());
      handler.resetStream(context, stream.id(), Http2Error.CANCEL.code(), context.newPromise());
      context.flush();
    } catch (Http2Exception e) {
      handler.onError(context, /* outbound= */ false, e);
    }
  }

  /// Called when the stream has closed, normally or by a reset.
  void onClosed() {
    if (receiver != null) {
      receiver.onClosed();
    }
  }
}
