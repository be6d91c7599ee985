package io.elanus.server.transport;

import io.elanus.base.error.DbException;
import io.elanus.base.trace.Span;
import io.elanus.frontend.rest.RestHandler;
import io.elanus.wire.access.Caller;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.service.CallContext;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.DefaultLastHttpContent;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Iterator;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One HTTP request and its response. The response is written slice by slice, each after the socket
/// has accepted the previous one.
///
/// Confined to its channel's event loop.
final class HttpExchange {
  private static final Logger log = LoggerFactory.getLogger(HttpExchange.class);
  private static final int SLICE_BYTES = 128 * 1024;
  private static final Map<String, String> CLOSE = Map.of("connection", "close");

  private enum State {
    RECEIVING,
    /// The body is complete but still waits for memory.
    RECEIVED,
    HANDLING,
    RESPONDING,
    DONE
  }

  private final ChannelHandlerContext channel;
  private final HttpConnection.Shared shared;
  private final HttpRequest head;
  private final Runnable stateChanged;
  private final RequestScope scope;
  private final long declaredLength;
  private final InboundBody body;
  private State state = State.RECEIVING;
  private long sentBytes;

  /// Starts an exchange for the request line and headers in `head`.
  ///
  /// @param stateChanged runs when the exchange is no longer paused, or is done
  HttpExchange(
      ChannelHandlerContext channel,
      HttpConnection.Shared shared,
      HttpRequest head,
      Runnable stateChanged) {
    this.channel = channel;
    this.shared = shared;
    this.head = head;
    this.stateChanged = stateChanged;
    declaredLength =
        head.decoderResult().isFailure() || HttpUtil.isTransferEncodingChunked(head)
            ? InboundBody.UNKNOWN_LENGTH
            : HttpUtil.getContentLength(head, (long) InboundBody.UNKNOWN_LENGTH);
    scope =
        new RequestScope(
            channel.channel().eventLoop(),
            shared.admission(),
            timeoutOf(head, shared.timeout()),
            channel::close);
    body =
        new InboundBody(
            scope,
            channel.alloc(),
            (int) Math.min(declaredLength, shared.maxBodyBytes()),
            this::resume);
  }

  boolean isReceiving() {
    return state == State.RECEIVING;
  }

  /// Returns whether the rest of the body should stay in the socket for now.
  boolean isPaused() {
    return isReceiving() && body.isWaiting();
  }

  boolean isDone() {
    return state == State.DONE;
  }

  /// Takes the head, then each chunk of the body. Does not retain `part`.
  void receive(HttpObject part) {
    Throwable malformed = part.decoderResult().cause();
    if (malformed != null) { // The start of the next request cannot be found.
      respond(badRequest(malformed).withHeaders(CLOSE));
    } else if (part instanceof HttpContent chunk) {
      receiveChunk(chunk);
    } else if (declaredLength > shared.maxBodyBytes()) {
      respond(HttpUtil.is100ContinueExpected(head) ? tooLarge().withHeaders(CLOSE) : tooLarge());
    } else if (HttpUtil.is100ContinueExpected(head)) {
      channel.writeAndFlush(
          new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE));
    }
  }

  private void receiveChunk(HttpContent chunk) {
    if (chunk.content().readableBytes() > shared.maxBodyBytes() - body.received()) {
      respond(tooLarge());
      return;
    }
    body.append(chunk.content());
    if (chunk instanceof LastHttpContent) {
      state = State.RECEIVED;
      body.finish();
      dispatchIfAdmitted();
    }
  }

  /// Cancels the request. A running handler keeps its memory until it responds.
  void disconnected() {
    scope.disconnected();
    if (state != State.HANDLING) {
      finish();
    }
  }

  private void resume() {
    dispatchIfAdmitted();
    stateChanged.run();
  }

  /// Runs the handler, or sends the rejection, once the body is complete and no longer waits for
  /// memory.
  private void dispatchIfAdmitted() {
    if (state != State.RECEIVED || body.isWaiting()) {
      return;
    }
    state = State.HANDLING;
    DbException rejection = body.failure();
    (rejection == null
            ? handle()
            : CompletableFuture.completedFuture(RestHandler.rejection(rejection)))
        .exceptionally(HttpExchange::internalError)
        .thenAccept(reply -> scope.execute(() -> respond(reply)));
  }

  private CompletableFuture<HttpReply> handle() {
    HttpCall call;
    try {
      call = toCall(body.take());
    } catch (IllegalArgumentException e) { // A URI with invalid escapes.
      return CompletableFuture.completedFuture(badRequest(e));
    }
    try {
      return shared.handler().handle(call);
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private HttpCall toCall(byte[] content) {
    Map<String, String> headers = new TreeMap<>();
    head.headers().forEach(e -> headers.put(e.getKey().toLowerCase(Locale.ROOT), e.getValue()));
    headers.put(
        HttpCall.CLIENT,
        channel.channel().remoteAddress() instanceof InetSocketAddress address
            ? address.getAddress().getHostAddress()
            : "");
    headers.put(HttpCall.CONNECTION, channel.channel().id().asShortText());
    QueryStringDecoder uri = new QueryStringDecoder(head.uri());
    Map<String, String> query = new TreeMap<>();
    uri.parameters().forEach((name, values) -> query.put(name, values.getLast()));
    CallContext context =
        new CallContext(
            scope.deadline(),
            Long.toHexString(shared.admission().rng().nextLong()),
            headers.getOrDefault("idempotency-key", "").strip(),
            Span.NONE,
            scope.cancellation(),
            scope.heap(),
            Caller.NONE);
    return new HttpCall(head.method().name(), uri.path(), query, headers, content, context);
  }

  private static Duration timeoutOf(HttpRequest head, Duration defaultTimeout) {
    try {
      long seconds = Long.parseLong(head.headers().get("request-timeout", "0").strip());
      return seconds > 0 ? Duration.ofSeconds(seconds) : defaultTimeout;
    } catch (NumberFormatException e) {
      return defaultTimeout; // Milvus ignores a malformed value too.
    }
  }

  private void respond(HttpReply reply) {
    state = State.RESPONDING;
    HttpResponse response =
        new DefaultHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.valueOf(reply.status()));
    response.headers().set(HttpHeaderNames.CONTENT_TYPE, reply.contentType());
    reply.headers().forEach(response.headers()::set);
    if (!reply.remainingChunks().hasNext()) {
      HttpUtil.setContentLength(response, reply.body().length);
    } else if (!head.protocolVersion().equals(HttpVersion.HTTP_1_0)) {
      HttpUtil.setTransferEncodingChunked(response, true);
    }
    scope.network().force(reply.body().length);
    scope.monitorTransfer(() -> sentBytes);
    channel.write(response);
    write(Unpooled.wrappedBuffer(reply.body()), reply.remainingChunks());
  }

  /// Writes one slice of `remainder`, or of the next chunk if it is exhausted, and continues when
  /// the socket has accepted it.
  private void write(ByteBuf remainder, Iterator<byte[]> remainingChunks) {
    ByteBuf chunk;
    try {
      chunk =
          remainder.isReadable() || !remainingChunks.hasNext()
              ? remainder
              : Unpooled.wrappedBuffer(remainingChunks.next());
    } catch (RuntimeException e) {
      // The status is already sent. Omitting the last chunk tells the client that data is missing.
      log.atError().setCause(e).log("HTTP response failed");
      channel.close();
      finish();
      return;
    }
    ByteBuf slice = chunk.readRetainedSlice(Math.min(SLICE_BYTES, chunk.readableBytes()));
    sentBytes += slice.readableBytes();
    boolean last = !chunk.isReadable() && !remainingChunks.hasNext();
    channel
        .writeAndFlush(last ? new DefaultLastHttpContent(slice) : new DefaultHttpContent(slice))
        .addListener(written -> {
          if (!written.isSuccess()) {
            channel.close();
            finish();
          } else if (last) {
            finish();
          } else {
            // Unlike execute(), schedule() lets the loop poll its other connections first.
            channel
                .executor()
                .schedule(() -> write(chunk, remainingChunks), 0, TimeUnit.NANOSECONDS);
          }
        });
  }

  private void finish() {
    if (state != State.DONE) {
      state = State.DONE;
      body.close();
      scope.close();
      stateChanged.run();
    }
  }

  private HttpReply tooLarge() {
    return HttpReply.text(413, "the request body exceeds " + shared.maxBodyBytes() + " bytes");
  }

  private static HttpReply badRequest(Throwable cause) {
    return HttpReply.text(400, "bad request: " + cause.getMessage());
  }

  private static HttpReply internalError(Throwable cause) {
    log.atError().setCause(cause).log("HTTP handler failed");
    return HttpReply.text(500, "internal error");
  }
}
