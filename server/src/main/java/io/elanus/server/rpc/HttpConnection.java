package io.elanus.server.rpc;

import io.elanus.base.random.Rng;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpHandler;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.service.CallContext;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.HttpServerKeepAliveHandler;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.QueryStringDecoder;
import io.netty.handler.timeout.IdleStateEvent;
import io.netty.handler.timeout.IdleStateHandler;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One HTTP/1.1 connection: reads whole requests, hands them to the handler, writes the answers in
/// the order of the requests even when several were sent at once.
///
/// Confined to its channel's event loop.
final class HttpConnection extends SimpleChannelInboundHandler<FullHttpRequest> {
  private static final Logger log = LoggerFactory.getLogger(HttpConnection.class);
  private static final int IDLE_S = 300;
  private static final int MAX_IN_FLIGHT = 128;

  /// What all connections of a port share.
  record Shared(
      HttpHandler handler, Clock clock, Rng rng, Duration timeout, BodyAggregator.Limits bodies) {}

  /// A request whose answer isn't written yet, and what its body holds of the port's room.
  private record Waiting(CompletableFuture<HttpReply> reply, int heldBytes) {}

  private final Shared shared;
  private final ArrayDeque<Waiting> waiting = new ArrayDeque<>();

  private HttpConnection(Shared shared) {
    this.shared = shared;
  }

  static void install(ChannelPipeline pipeline, Shared shared) {
    pipeline.addLast(new IdleStateHandler(0, 0, IDLE_S));
    pipeline.addLast(new HttpServerCodec());
    pipeline.addLast(new HttpServerKeepAliveHandler());
    pipeline.addLast(new BodyAggregator(shared.bodies()));
    pipeline.addLast(new HttpConnection(shared));
  }

  @Override
  protected void channelRead0(ChannelHandlerContext context, FullHttpRequest request) {
    int heldBytes = BodyAggregator.heldBytes(request.content().readableBytes());
    if (waiting.size() >= MAX_IN_FLIGHT) {
      shared.bodies().room().release(heldBytes);
      context.close();
      return;
    }
    CompletableFuture<HttpReply> reply = answer(request, context.channel());
    waiting.add(new Waiting(reply, heldBytes));
    reply.whenComplete((_, _) -> context.executor().execute(() -> writeReady(context)));
  }

  private CompletableFuture<HttpReply> answer(FullHttpRequest request, Channel client) {
    Throwable unread = request.decoderResult().cause();
    if (unread instanceof BodyAggregator.NoRoom) {
      return CompletableFuture.completedFuture(
          HttpReply.text(503, String.valueOf(unread.getMessage())));
    }
    if (unread != null) { // What follows can't be read any more.
      return refused(unread, Map.of("connection", "close"));
    }
    HttpCall call;
    try {
      call = callOf(request, client);
    } catch (IllegalArgumentException e) { // An address with broken escapes.
      return refused(e, Map.of());
    }
    try {
      return shared.handler().handle(call).exceptionally(HttpConnection::failed);
    } catch (RuntimeException e) {
      return CompletableFuture.completedFuture(failed(e));
    }
  }

  private static String addressOf(Channel channel) {
    return channel.remoteAddress() instanceof InetSocketAddress address
        ? address.getAddress().getHostAddress()
        : "";
  }

  private static CompletableFuture<HttpReply> refused(Throwable why, Map<String, String> headers) {
    HttpReply reply = HttpReply.text(400, "bad request: " + why.getMessage());
    return CompletableFuture.completedFuture(
        new HttpReply(reply.status(), reply.contentType(), headers, reply.body()));
  }

  private static HttpReply failed(Throwable fault) {
    log.atError().setCause(fault).log("HTTP handler failed");
    return HttpReply.text(500, "internal error");
  }

  private void writeReady(ChannelHandlerContext context) {
    boolean wrote = false;
    while (true) {
      Waiting head = waiting.peek();
      if (head == null || !head.reply().isDone()) {
        break;
      }
      waiting.remove();
      write(context, head.reply().join())
          .addListener(_ -> shared.bodies().room().release(head.heldBytes()));
      wrote = true;
    }
    if (wrote) {
      context.flush();
    }
  }

  private static ChannelFuture write(ChannelHandlerContext context, HttpReply reply) {
    DefaultFullHttpResponse response =
        new DefaultFullHttpResponse(
            HttpVersion.HTTP_1_1,
            HttpResponseStatus.valueOf(reply.status()),
            Unpooled.wrappedBuffer(reply.body()));
    response.headers().set(HttpHeaderNames.CONTENT_TYPE, reply.contentType());
    response.headers().set(HttpHeaderNames.CONTENT_LENGTH, reply.body().length);
    reply.headers().forEach((name, value) -> response.headers().set(name, value));
    return context.write(response).addListener(ChannelFutureListener.CLOSE_ON_FAILURE);
  }

  private HttpCall callOf(FullHttpRequest request, Channel client) {
    Map<String, String> headers = new TreeMap<>();
    request.headers().forEach(e -> headers.put(e.getKey().toLowerCase(Locale.ROOT), e.getValue()));
    headers.put(HttpCall.CLIENT, addressOf(client));
    headers.put(HttpCall.CONNECTION, client.id().asShortText());
    QueryStringDecoder uri = new QueryStringDecoder(request.uri());
    Map<String, String> query = new TreeMap<>();
    for (Map.Entry<String, List<String>> parameter : uri.parameters().entrySet()) {
      query.put(parameter.getKey(), parameter.getValue().getLast());
    }
    CallContext context =
        new CallContext(
            Deadline.after(shared.clock(), timeoutOf(headers.get("request-timeout"))),
            Long.toHexString(shared.rng().nextLong()),
            headers.getOrDefault("idempotency-key", "").strip());
    return new HttpCall(
        request.method().name(),
        uri.path(),
        query,
        headers,
        ByteBufUtil.getBytes(request.content()),
        context);
  }

  private Duration timeoutOf(@Nullable String seconds) {
    if (seconds == null) {
      return shared.timeout();
    }
    try {
      long value = Long.parseLong(seconds.strip());
      return value > 0 ? Duration.ofSeconds(value) : shared.timeout();
    } catch (NumberFormatException e) {
      return shared.timeout(); // The contract ignores what it can't read here.
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) throws Exception {
    if (event instanceof IdleStateEvent && waiting.isEmpty()) {
      context.close();
    } else {
      super.userEventTriggered(context, event);
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    log.atDebug().setCause(cause).log("HTTP connection failed");
    context.close();
  }
}
