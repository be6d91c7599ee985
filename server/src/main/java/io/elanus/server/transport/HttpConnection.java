package io.elanus.server.transport;

import io.elanus.base.memory.Reservation;
import io.elanus.wire.http.HttpHandler;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.HttpServerKeepAliveHandler;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.timeout.IdleStateEvent;
import io.netty.handler.timeout.IdleStateHandler;
import io.netty.util.ReferenceCountUtil;
import java.util.ArrayDeque;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One HTTP/1.1 connection. It serves one [HttpExchange] at a time and stops reading while a
/// pipelined request waits, so a client that does not read its responses cannot make them pile up.
/// Otherwise it keeps reading, which is how a disconnect is noticed.
///
/// Confined to its channel's event loop.
final class HttpConnection extends ChannelDuplexHandler {
  private static final Logger log = LoggerFactory.getLogger(HttpConnection.class);
  private static final int IDLE_TIMEOUT_SECONDS = 300;

  /// The estimated size of a decoded request head or body chunk, without its content.
  private static final long PART_BYTES = 1024;

  /// The objects of one header or query parameter, in the decoder's form and the handler's.
  private static final long ENTRY_BYTES = 256;

  /// The start of a body that arrives with its head needs no reservation while the head is being
  /// authenticated. It is part of the connection's read buffer.
  private static final long UNRESERVED_PIPELINED_BYTES = 10 * 1024;

  private final ClientConnection client;
  private final PortContext port;
  private final HttpHandler handler;

  /// Parts that were decoded before their exchange could take them.
  private final ArrayDeque<HttpObject> pipelined = new ArrayDeque<>();

  /// The size of the parts that were queued since the queue was last empty.
  private long pipelinedBytes;

  private @Nullable Reservation pipelinedMemory;

  private @Nullable HttpExchange current;
  private boolean closesAfterExchange;
  private boolean isPaused;

  private HttpConnection(ClientConnection client, PortContext port, HttpHandler handler) {
    this.client = client;
    this.port = port;
    this.handler = handler;
  }

  static void install(ClientConnection client, PortContext port, HttpHandler handler) {
    ChannelPipeline pipeline = client.channel().pipeline();
    pipeline.addLast(new IdleStateHandler(0, 0, IDLE_TIMEOUT_SECONDS));
    pipeline.addLast(
        new HttpServerCodec(
            new HttpDecoderConfig()
                .setHeadersFactory(new BoundedHeaders())
                .setTrailersFactory(new BoundedHeaders())));
    pipeline.addLast(new HttpServerKeepAliveHandler());
    pipeline.addLast(new HttpConnection(client, port, handler));
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    if (!(message instanceof HttpObject part) || !context.channel().isActive()) {
      ReferenceCountUtil.release(message);
      return;
    }
    if (pipelined.isEmpty() && acceptsInput()) {
      consume(context, part);
    } else if (reservePipelined(sizeOf(part))) {
      pipelined.add(part);
    } else {
      ReferenceCountUtil.release(part);
      NettyFutures.close(context);
    }
    advance(context);
  }

  private boolean reservePipelined(long bytes) {
    pipelinedBytes += bytes;
    if (pipelinedBytes <= UNRESERVED_PIPELINED_BYTES) {
      return true;
    }
    if (pipelinedMemory == null) {
      pipelinedMemory = client.openBuffers("pipelining");
    }
    return pipelinedMemory.tryGrow(bytes);
  }

  private void releasePipelinedMemory() {
    pipelinedBytes = 0;
    if (pipelinedMemory != null) {
      pipelinedMemory.close();
      pipelinedMemory = null;
    }
  }

  /// Estimates the memory of a decoded part, which for a head can be fifty times its size.
  static long sizeOf(HttpObject part) {
    long bytes = PART_BYTES;
    if (part instanceof HttpRequest head) {
      String uri = head.uri();
      bytes += 3L * uri.length() + sizeOf(head.headers());
      if (uri.indexOf('?') >= 0) {
        bytes += ENTRY_BYTES * uri.chars().filter(c -> c == '&' || c == ';').count();
      }
    }
    if (part instanceof HttpContent chunk) {
      bytes += chunk.content().readableBytes();
    }
    return part instanceof LastHttpContent last ? bytes + sizeOf(last.trailingHeaders()) : bytes;
  }

  private static long sizeOf(HttpHeaders headers) {
    long bytes = 0;
    for (var entries = headers.iteratorCharSequence(); entries.hasNext(); ) {
      Map.Entry<CharSequence, CharSequence> header = entries.next();
      bytes += ENTRY_BYTES + 2L * header.getKey().length() + header.getValue().length();
    }
    return bytes;
  }

  private boolean acceptsInput() {
    return current == null || current.isReceiving();
  }

  private void consume(ChannelHandlerContext context, HttpObject part) {
    try {
      if (part instanceof HttpRequest head && current == null) {
        current = new HttpExchange(context, client, port, head, () -> advance(context));
        current.start(handler);
      } else if (current != null) {
        current.receive(part);
      }
    } finally {
      ReferenceCountUtil.release(part);
    }
  }

  /// Drops a finished exchange, feeds queued parts to the next one, and pauses or resumes reading
  /// from the socket.
  private void advance(ChannelHandlerContext context) {
    if (current != null && current.isDone()) {
      current = null;
      if (closesAfterExchange) {
        NettyFutures.close(context);
      }
    }
    while (!pipelined.isEmpty() && acceptsInput() && context.channel().isActive()) {
      consume(context, pipelined.remove());
    }
    if (pipelined.isEmpty()) {
      releasePipelinedMemory();
    }
    boolean pause = !pipelined.isEmpty() || (current != null && current.isPaused());
    if (pause != isPaused) {
      isPaused = pause;
      if (pause) {
        client.pauseReading();
      } else {
        client.resumeReading();
      }
    }
  }

  /// Lets the running exchange finish when the port shuts down. Handlers close the connection
  /// through their own context, which bypasses this method.
  @Override
  @SuppressWarnings("FutureReturnValueIgnored") // The caller has the promise.
  public void close(ChannelHandlerContext context, ChannelPromise promise) {
    if (current == null) {
      context.close(promise);
    } else {
      closesAfterExchange = true;
      context.channel().closeFuture().addListener(_ -> promise.trySuccess());
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    pipelined.forEach(ReferenceCountUtil::release);
    pipelined.clear();
    releasePipelinedMemory();
    if (current != null) {
      current.disconnected();
    }
    context.fireChannelInactive();
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (event instanceof IdleStateEvent && current == null) {
      NettyFutures.close(context);
    } else {
      context.fireUserEventTriggered(event);
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    (cause instanceof Error ? log.atError() : log.atDebug())
        .setCause(cause)
        .log("HTTP connection failed");
    NettyFutures.close(context);
  }
}
