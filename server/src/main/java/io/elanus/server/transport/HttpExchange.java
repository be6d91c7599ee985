package io.elanus.server.transport;

import static java.util.Objects.requireNonNull;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.Reservation;
import io.elanus.base.trace.Span;
import io.elanus.frontend.rest.RestHandler;
import io.elanus.wire.access.Caller;
import io.elanus.wire.http.HttpAdmission;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpHandler;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.service.CallContext;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFutureListener;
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
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One HTTP request and its response. The body is read only after the handler has admitted the
/// request. The response is written slice by slice, each after the socket has accepted the previous
/// one.
///
/// Confined to its channel's event loop.
final class HttpExchange implements RequestScope.Carrier {
  private static final Logger log = LoggerFactory.getLogger(HttpExchange.class);
  private static final int SLICE_BYTES = 128 * 1024;
  private static final Map<String, String> CLOSE = Map.of("connection", "close");
  private static final byte[] NO_BODY = {};

  /// A head or an anonymous response up to this size counts as part of its connection, so health
  /// checks need no free memory.
  private static final int UNRESERVED_BYTES = 8 * 1024;

  private static final int ANONYMOUS_BODY_BYTES = 16 * 1024;

  /// The objects of a closed connection and its exchange.
  private static final int PENDING_BYTES = 4096;

  private enum State {
    ADMITTING,
    RECEIVING,
    /// The body is complete but still waits for memory.
    RECEIVED,
    /// The body is being discarded before the response, which closes the connection.
    SKIPPING,
    HANDLING,
    RESPONDING,
    /// The rest of the body is being discarded after the response.
    DRAINING,
    DONE
  }

  private final ChannelHandlerContext channel;
  private final ClientConnection client;
  private final PortContext port;
  private final HttpRequest head;
  private final Runnable stateChanged;
  private final RequestScope scope;
  private final long declaredLength;
  private State state = State.ADMITTING;

  /// Produces the response from the body.
  private Function<byte[], CompletableFuture<HttpReply>> handler = _ -> new CompletableFuture<>();

  private @Nullable InboundBody body;
  private boolean requestEnded;
  private long discardedBytes;
  private long sentBytes;

  /// Creates an exchange for the request line and headers in `head`.
  ///
  /// @param stateChanged runs when the exchange accepts input again, or is done
  HttpExchange(
      ChannelHandlerContext channel,
      ClientConnection client,
      PortContext port,
      HttpRequest head,
      Runnable stateChanged) {
    this.channel = channel;
    this.client = client;
    this.port = port;
    this.head = head;
    this.stateChanged = stateChanged;
    declaredLength =
        head.decoderResult().isFailure() || HttpUtil.isTransferEncodingChunked(head)
            ? InboundBody.UNKNOWN_LENGTH
            : HttpUtil.getContentLength(head, 0L);
    scope = new RequestScope(client, port, timeoutOf(head, port.timeout()), this);
  }

  /// Returns whether the exchange takes parts of its request now.
  boolean isReceiving() {
    return !requestEnded && state != State.ADMITTING && state != State.DONE;
  }

  /// Returns whether the rest of the body should stay in the socket for now.
  boolean isPaused() {
    return state == State.ADMITTING
        || (state == State.RECEIVING && requireNonNull(body).isWaiting());
  }

  boolean isDone() {
    return state == State.DONE;
  }

  /// Validates the head and asks `router` to admit the request.
  void start(HttpHandler router) {
    Throwable malformed = head.decoderResult().cause();
    List<String> codings = head.headers().getAll(HttpHeaderNames.TRANSFER_ENCODING);
    if (malformed != null) {
      failFraming(malformed.getMessage());
    } else if (!codings.isEmpty() && !String.join(",", codings).equalsIgnoreCase("chunked")) {
      failFraming("the only supported Transfer-Encoding is chunked");
    } else if (!reserveHead()
        || (head.headers().contains(HttpHeaderNames.AUTHORIZATION) && !client.mayLogIn())) {
      replyWithoutBody(overloaded());
    } else {
      admit(router);
    }
  }

  private boolean reserveHead() {
    long bytes = HttpConnection.sizeOf(head);
    if (bytes <= UNRESERVED_BYTES) {
      return true;
    }
    scope.remainAnonymous(/* login= */ true);
    return scope.allowance().tryGrow(bytes);
  }

  private void admit(HttpHandler router) {
    HttpCall call;
    try {
      call = toCall();
    } catch (IllegalArgumentException e) { // A URI with invalid escapes.
      replyWithoutBody(badRequest(e.getMessage()));
      return;
    }
    CompletableFuture<HttpAdmission> decision =
        CompletableFuture.completedFuture(call)
            .thenCompose(router::admit)
            .exceptionally(failure -> HttpAdmission.reply(internalError(failure)));
    if (decision.isDone()) {
      onAdmission(call, decision.join());
    } else {
      client.reserveLogin(pendingBytes(), decision);
      Futures.onSuccess(
          decision,
          admission ->
              scope.execute(() -> {
                onAdmission(call, admission);
                stateChanged.run();
              }));
    }
  }

  /// A pending decision or handler retains the whole connection, even after it has been closed.
  private long pendingBytes() {
    return HttpConnection.sizeOf(head) + PENDING_BYTES;
  }

  private void onAdmission(HttpCall call, HttpAdmission admission) {
    if (state != State.ADMITTING) {
      return;
    }
    String user = admission.user();
    if (user == null) {
      scope.remainAnonymous(/* login= */ false);
    } else {
      scope.identify(user);
    }
    handler = content -> admission.handler().handle(withBody(call, content));
    if (declaredLength > port.maxBodyBytes()) {
      replyWithoutBody(tooLarge());
    } else if (user == null
        && admission.readsBody()
        && !scope.allowance().tryGrow(pendingBytes())) {
      replyWithoutBody(overloaded());
    } else if (!admission.readsBody() || declaredLength > maxBodyBytes()) {
      handleWithoutBody();
    } else {
      state = State.RECEIVING;
      body = new InboundBody(scope, channel.alloc(), (int) declaredLength, this::resume);
      if (HttpUtil.is100ContinueExpected(head)) {
        channel
            .writeAndFlush(
                new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE))
            .addListener(ChannelFutureListener.CLOSE_ON_FAILURE);
      }
    }
  }

  private int maxBodyBytes() {
    return scope.isIdentified() ? port.maxBodyBytes() : ANONYMOUS_BODY_BYTES;
  }

  /// Takes a chunk of the body. Does not retain `part`.
  void receive(HttpObject part) {
    Throwable malformed = part.decoderResult().cause();
    if (malformed != null) {
      failFraming(malformed.getMessage());
    } else if (part instanceof HttpContent chunk) {
      requestEnded = chunk instanceof LastHttpContent;
      if (state == State.RECEIVING) {
        append(requireNonNull(body), chunk.content());
      } else {
        discard(chunk.content());
      }
    }
  }

  private void append(InboundBody target, ByteBuf data) {
    if (data.readableBytes() <= maxBodyBytes() - target.received()) {
      target.append(data);
      if (requestEnded) {
        state = State.RECEIVED;
        target.finish();
        dispatchIfAdmitted();
      }
    } else if (scope.isIdentified()) {
      replyWithoutBody(tooLarge());
    } else {
      handleWithoutBody();
    }
  }

  private void discard(ByteBuf data) {
    discardedBytes += data.readableBytes();
    if (requestEnded && state == State.SKIPPING) {
      handle(NO_BODY);
    } else if (requestEnded && state == State.DRAINING) {
      finish();
    }
  }

  /// Responds and closes the connection, because the start of the next request cannot be found.
  private void failFraming(@Nullable String reason) {
    requestEnded = true;
    if (isResponseStarted()) {
      NettyFutures.close(channel);
    } else {
      replyWithoutBody(badRequest(reason).withHeaders(CLOSE));
    }
  }

  private boolean isResponseStarted() {
    return state.compareTo(State.HANDLING) >= 0;
  }

  private void replyWithoutBody(HttpReply reply) {
    handler = _ -> CompletableFuture.completedFuture(reply);
    handleWithoutBody();
  }

  /// Handles the request and discards its body. Many clients read the response only once they have
  /// sent everything, so a connection that will be closed is drained first.
  private void handleWithoutBody() {
    if (body != null) {
      body.close();
    }
    if (!requestEnded && state == State.ADMITTING && HttpUtil.is100ContinueExpected(head)) {
      requestEnded = true; // The client may or may not send the body.
      handler = handler.andThen(reply -> reply.thenApply(sent -> sent.withHeaders(CLOSE)));
    }
    if (requestEnded || HttpUtil.isKeepAlive(head)) {
      handle(NO_BODY);
    } else {
      state = State.SKIPPING;
      scope.monitorTransfer(() -> discardedBytes);
    }
  }

  /// Cancels the request. A running handler keeps its memory until it responds.
  void disconnected() {
    scope.disconnected();
    if (state != State.HANDLING) {
      finish();
    }
  }

  @Override
  public void onDeadline() {
    if (!isResponseStarted()) {
      DbException rejection = body == null ? null : body.failure();
      requestEnded = true;
      replyWithoutBody(
          RestHandler.rejection(
                  rejection != null
                      ? rejection
                      : DbException.withExactMessage(
                          ErrorCode.DEADLINE_EXCEEDED, "request timeout"))
              .withHeaders(CLOSE));
    }
  }

  @Override
  public void abort() {
    client.abort();
  }

  private void resume() {
    dispatchIfAdmitted();
    stateChanged.run();
  }

  /// Runs the handler, or sends the rejection, once the body is complete and no longer waits for
  /// memory.
  private void dispatchIfAdmitted() {
    InboundBody received = requireNonNull(body);
    if (state != State.RECEIVED || received.isWaiting()) {
      return;
    }
    DbException rejection = received.failure();
    if (rejection == null) {
      handle(received.take());
    } else {
      replyWithoutBody(RestHandler.rejection(rejection));
    }
  }

  private void handle(byte[] content) {
    state = State.HANDLING;
    scope.monitorTransfer(null);
    Futures.onSuccess(
        CompletableFuture.completedFuture(content)
            .thenCompose(handler)
            .exceptionally(HttpExchange::internalError),
        reply -> scope.execute(() -> respondInTurn(reserve(reply))));
  }

  private void respondInTurn(HttpReply reply) {
    client.runInTurn(() -> respond(reply));
  }

  private HttpCall toCall() {
    Map<String, String> headers = new TreeMap<>();
    head.headers().forEach(e -> headers.put(e.getKey().toLowerCase(Locale.ROOT), e.getValue()));
    headers.put(HttpCall.CLIENT, client.host());
    headers.put(HttpCall.CONNECTION, channel.channel().id().asShortText());
    QueryStringDecoder uri = new QueryStringDecoder(head.uri());
    Map<String, String> query = new TreeMap<>();
    uri.parameters().forEach((name, values) -> query.put(name, values.getLast()));
    String requestId = headers.getOrDefault("client-request-id", "");
    CallContext context =
        new CallContext(
            scope.deadline(),
            requestId.isEmpty() ? Long.toHexString(port.admission().rng().nextLong()) : requestId,
            /* isClientRequestId= */ false,
            headers.getOrDefault("idempotency-key", "").strip(),
            Span.NONE,
            scope.cancellation(),
            scope.heap(),
            Caller.NONE);
    return new HttpCall(head.method().name(), uri.path(), query, headers, NO_BODY, context);
  }

  private HttpCall withBody(HttpCall call, byte[] content) {
    CallContext context = call.context().withMemory(scope.heap());
    return new HttpCall(call.method(), call.path(), call.query(), call.headers(), content, context);
  }

  /// Reserves the memory of `reply` and returns it, or an error if an anonymous client has none
  /// left.
  private HttpReply reserve(HttpReply reply) {
    int bytes = reply.body().length;
    Reservation memory = scope.network();
    if (scope.isIdentified()) {
      memory.force(bytes); // The request may have taken effect, so it cannot be rejected.
    } else if (bytes > UNRESERVED_BYTES && !memory.tryGrow(bytes)) {
      // The metrics of a large catalog can exceed the allowance. One such response is sent at a
      // time.
      MemoryPool pool = memory.pool();
      if (bytes < pool.limitBytes() / 2 || pool.reservedBytes() > pool.limitBytes() / 2) {
        return overloaded();
      }
      memory.force(bytes);
    }
    return reply;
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
    scope.monitorTransfer(() -> sentBytes);
    channel.write(response).addListener(ChannelFutureListener.CLOSE_ON_FAILURE);
    write(() -> Unpooled.wrappedBuffer(reply.body()), reply.remainingChunks());
  }

  /// Writes one slice of a chunk, and continues when the socket has accepted it.
  private void write(Supplier<ByteBuf> unsent, Iterator<byte[]> remainingChunks) {
    ByteBuf chunk;
    try {
      chunk = unsent.get();
    } catch (RuntimeException e) {
      // The status is already sent. Omitting the last chunk tells the client that data is missing.
      log.atError().setCause(e).log("HTTP response failed");
      NettyFutures.close(channel);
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
            NettyFutures.close(channel);
            finish();
          } else if (last && !requestEnded && state == State.RESPONDING) {
            state = State.DRAINING;
            scope.heap().shrink(Long.MAX_VALUE);
            scope.network().shrink(Long.MAX_VALUE);
            scope.monitorTransfer(() -> discardedBytes);
          } else if (last) {
            finish();
          } else if (chunk.isReadable()) {
            writeInTurn(() -> chunk, remainingChunks).run();
          } else {
            writeNextChunk(remainingChunks);
          }
        });
  }

  /// A chunk ends only after the row that fills it, and one row of a large response can have
  /// millions of values. Such a response is therefore serialized off the event loop.
  private void writeNextChunk(Iterator<byte[]> chunks) {
    Supplier<ByteBuf> serialize = () -> Unpooled.wrappedBuffer(chunks.next());
    if (scope.heap().bytes() <= LoopThread.MAX_REQUEST_BYTES) {
      writeInTurn(serialize, chunks).run();
    } else {
      CompletableFuture<ByteBuf> chunk = Futures.submit(scope::offload, serialize);
      Runnable resume = writeInTurn(chunk::join, chunks);
      Futures.onComplete(chunk, (_, _) -> resume.run());
    }
  }

  /// Returns the action that schedules a [#write], which any thread may run. The time until then is
  /// not held against the client.
  private Runnable writeInTurn(Supplier<ByteBuf> unsent, Iterator<byte[]> remainingChunks) {
    Runnable next = scope.asServerDelay(() -> write(unsent, remainingChunks));
    return () -> NettyFutures.runAfterPoll(channel.executor(), () -> client.runInTurn(next));
  }

  private void finish() {
    if (state != State.DONE) {
      state = State.DONE;
      if (body != null) {
        body.close();
      }
      scope.close();
      stateChanged.run();
    }
  }

  private HttpReply tooLarge() {
    return HttpReply.text(413, "the request body exceeds " + port.maxBodyBytes() + " bytes");
  }

  private static HttpReply overloaded() {
    return HttpReply.text(503, "too many unauthenticated requests")
        .withHeaders(Map.of("Retry-After", "1"));
  }

  private static HttpReply badRequest(@Nullable String reason) {
    return HttpReply.text(400, "bad request: " + reason);
  }

  private static HttpReply internalError(Throwable cause) {
    log.atError().setCause(cause).log("HTTP handler failed");
    return HttpReply.text(500, "internal error");
  }
}
