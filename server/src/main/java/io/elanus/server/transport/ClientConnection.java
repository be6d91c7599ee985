package io.elanus.server.transport;

import static java.util.Objects.requireNonNull;

import io.elanus.base.loop.Futures;
import io.elanus.base.memory.Reservation;
import io.elanus.role.proxy.api.Peer;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.channel.RecvByteBufAllocator;
import io.netty.util.concurrent.ScheduledFuture;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/// Bounds what a connection takes apart from its requests, whatever protocol it speaks: its read
/// buffer, its share of the event loop, the output that its client does not read, and the time that
/// it stays open without an identity. It is the first handler of the pipeline, so it sees the bytes
/// after encryption.
///
/// Confined to its channel's event loop, except for the methods that [ConnectionLimiter] calls.
final class ClientConnection extends ChannelDuplexHandler {
  /// The time for the TLS handshake and the head of the first request.
  static final Duration FIRST_REQUEST_TIMEOUT = Duration.ofSeconds(30);

  /// The interval in which an anonymous connection must make a request. It is long enough for
  /// health checkers and metrics scrapers.
  static final Duration ANONYMOUS_IDLE_TIMEOUT = Duration.ofMinutes(5);

  /// The time for the client to react to HTTP/2's GOAWAY.
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(15);

  /// A decoder retains the whole read buffer while it waits for the rest of a frame.
  private static final int SMALL_READ_BYTES = 8 * 1024;

  /// The input of an anonymous connection that is processed in one turn. A whole read buffer can
  /// hold hundreds of calls, and a new client must wait for one turn of every other address.
  private static final int ANONYMOUS_TURN_BYTES = 1024;

  /// The objects that one queued write takes: its entry, buffer, promise and listeners.
  private static final int WRITE_BYTES = 384;

  /// The overhead of queued writes that needs no reservation. One large response stays below it.
  private static final int FREE_BACKLOG_BYTES = 8 * 1024;

  /// The free allowance that a new connection needs to start authentication. An address that holds
  /// less may overdraw the allowance, because a dozen others suffice to fill it.
  private static final int LOGIN_BYTES = 32 * 1024;

  /// The identity of clients that are not authenticated.
  ///
  /// @param network the IP address, or its /64 prefix for IPv6
  record Address(String network) {}

  /// The owner of an address's requests whose credentials are being checked. It is separate, so
  /// that the anonymous clients behind a load balancer cannot keep its users from logging in.
  record Login(Address address) {}

  private final Channel channel;
  private final ConnectionLimiter limiter;
  private final String host;
  private final Address address;
  private final LoopScheduler.Lane lane;
  private @Nullable ChannelHandlerContext context;
  private @Nullable ScheduledFuture<?> timer;

  /// The identity of the latest admitted request, or null if there has been none.
  private @Nullable Object identity;

  /// The pending checks of credentials for which the allowance had no room.
  private final AtomicInteger unreservedLogins = new AtomicInteger();

  private volatile boolean isProtected;
  private boolean hasLargeBuffer;
  private int pauses;
  private int openRequests;
  private boolean usedSinceCheck;

  /// The memory of the writes since the last flush, without their payload.
  private long unflushedBytes;

  /// The same for flushed writes that the socket has not accepted.
  private long backlogBytes;

  ClientConnection(Channel channel, ConnectionLimiter limiter) {
    this.channel = channel;
    this.limiter = limiter;
    this.host =
        channel.remoteAddress() instanceof InetSocketAddress remote
            ? remote.getAddress().getHostAddress()
            : "";
    this.address = new Address(new Peer(host, /* connection= */ null).network());
    this.lane = limiter.scheduler(channel.eventLoop()).open(address);
  }

  @Override
  public void handlerAdded(ChannelHandlerContext added) {
    context = added;
    limitReadSize();
    schedule(this::closeIfUnused, FIRST_REQUEST_TIMEOUT);
    channel
        .closeFuture()
        .addListener(_ -> {
          requireNonNull(timer).cancel(false);
          lane.close();
          if (hasLargeBuffer) {
            limiter.largeBuffers().release();
          }
        });
  }

  Channel channel() {
    return channel;
  }

  ConnectionLimiter limiter() {
    return limiter;
  }

  /// Returns the client's IP address.
  String host() {
    return host;
  }

  Address address() {
    return address;
  }

  Login login() {
    return new Login(address);
  }

  private Reservation openLogin() {
    Reservation memory = limiter.allowance().open("the login");
    memory.assignTo(login());
    return memory;
  }

  /// Returns whether a request with credentials may start. A check that has begun cannot be taken
  /// back, so this must be decided before it is known whether the check will have to wait.
  boolean mayLogIn() {
    if (identity != null) {
      return unreservedLogins.get() == 0;
    }
    try (Reservation probe = openLogin()) {
      return (probe.ownerBytes() < LOGIN_BYTES && !limiter.isOverdrawn())
          || probe.tryGrow(LOGIN_BYTES);
    }
  }

  /// Reserves the memory that a pending check of credentials retains, which can outlast both the
  /// request and the connection. May be called on any thread.
  void reserveLogin(long bytes, CompletableFuture<?> check) {
    Reservation memory = openLogin();
    int unreserved = memory.tryGrow(bytes) ? 0 : 1;
    memory.force(unreserved * bytes);
    unreservedLogins.addAndGet(unreserved);
    Futures.onComplete(
        check,
        (_, _) -> {
          memory.close();
          unreservedLogins.addAndGet(-unreserved);
        });
  }

  boolean isIdentified() {
    return identity != null;
  }

  /// Records that a request was admitted, and returns the identity to which it is charged.
  ///
  /// @param user empty if clients are not authenticated
  Object identify(String user) {
    Object admitted = user.isEmpty() ? address : user;
    identity = admitted;
    lane.assignTo(admitted);
    if (!isProtected && channel.isActive()) {
      limiter.protect(this, admitted);
    }
    return admitted;
  }

  void setProtected(boolean value) {
    isProtected = value;
  }

  void onRequestOpened() {
    openRequests++;
  }

  boolean hasSingleRequest() {
    return openRequests == 1;
  }

  void onRequestClosed() {
    openRequests--;
    usedSinceCheck = true;
  }

  /// Opens a reservation for buffers of the connection itself.
  Reservation openBuffers(String purpose) {
    Reservation buffers =
        (identity == null ? limiter.allowance() : limiter.identifiedBuffers()).open(purpose);
    buffers.assignTo(new Buffers(identity == null ? address : identity));
    return buffers;
  }

  /// Keeps an address's anonymous requests from taking the memory that its connections need.
  private record Buffers(Object owner) {}

  /// Closes the socket at once. Unlike [Channel#close], this does not wait for running requests.
  void abort() {
    NettyFutures.close(requireNonNull(context));
  }

  void evict() {
    channel.eventLoop().execute(this::abort);
  }

  /// Runs `task` when the socket has accepted everything written so far, or has closed.
  void afterDrain(Runnable task) {
    requireNonNull(context).writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(_ -> task.run());
  }

  /// Runs `task` within the client's share of the event loop, or when the connection has closed.
  void runInTurn(Runnable task) {
    lane.run(task);
  }

  /// Stops reading from the socket until each call has been matched by [#resumeReading].
  void pauseReading() {
    channel.config().setAutoRead(++pauses == 0);
  }

  void resumeReading() {
    channel.config().setAutoRead(--pauses == 0);
  }

  /// The HTTP/2 and TLS handlers request more input even while automatic reading is off.
  @Override
  public void read(ChannelHandlerContext ctx) {
    if (pauses == 0) {
      ctx.read();
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object data) {
    if (lane.mustWait()) {
      pauseReading();
      lane.run(() -> deliverQueued(ctx, (ByteBuf) data));
    } else {
      lane.run(() -> ctx.fireChannelRead(data));
    }
  }

  private void deliverQueued(ChannelHandlerContext ctx, ByteBuf data) {
    if (!channel.isActive()) {
      data.release();
    } else if (identity == null && data.readableBytes() > ANONYMOUS_TURN_BYTES) {
      ByteBuf part = data.readRetainedSlice(ANONYMOUS_TURN_BYTES);
      lane.continueWith(() -> deliverQueued(ctx, data));
      ctx.fireChannelRead(part).fireChannelReadComplete();
    } else {
      ctx.fireChannelRead(data).fireChannelReadComplete();
      resumeReading();
    }
  }

  @Override
  @SuppressWarnings("FutureReturnValueIgnored") // The caller has the promise.
  public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
    unflushedBytes +=
        WRITE_BYTES
            + (message instanceof ByteBuf data ? data.capacity() - data.readableBytes() : 0);
    ctx.write(message, promise);
  }

  /// Reserves the overhead of the writes that the socket does not accept. Requests reserve only the
  /// payload of their responses, but a client can elicit any number of tiny frames, such as
  /// acknowledgments, and each takes far more memory than its size.
  @Override
  public void flush(ChannelHandlerContext ctx) {
    long bytes = unflushedBytes;
    unflushedBytes = 0;
    ctx.flush();
    ChannelOutboundBuffer output = channel.unsafe().outboundBuffer();
    if (bytes == 0 || output == null || output.totalPendingWriteBytes() == 0) {
      return;
    }
    backlogBytes += bytes;
    Reservation backlog = openBuffers("the unread output");
    boolean granted = backlogBytes <= FREE_BACKLOG_BYTES || backlog.tryGrow(bytes + WRITE_BYTES);
    afterDrain(() -> {
      backlogBytes -= bytes;
      backlog.close();
    });
    if (!granted) {
      abort();
    }
  }

  /// Reads in small pieces, except on a limited number of identified connections.
  @SuppressWarnings("deprecation") // RecvByteBufAllocator.newHandle returns the deprecated type.
  private void limitReadSize() {
    RecvByteBufAllocator adaptive = channel.config().getRecvByteBufAllocator();
    channel
        .config()
        .setRecvByteBufAllocator(() ->
            new RecvByteBufAllocator.DelegatingHandle(adaptive.newHandle()) {
              @Override
              public ByteBuf allocate(ByteBufAllocator allocator) {
                int bytes = guess();
                return allocator.ioBuffer(
                    bytes <= SMALL_READ_BYTES || mayReadMore() ? bytes : SMALL_READ_BYTES);
              }
            });
  }

  private boolean mayReadMore() {
    if (!hasLargeBuffer && identity != null && channel.isOpen()) {
      hasLargeBuffer = limiter.largeBuffers().tryAcquire();
    }
    return hasLargeBuffer;
  }

  private void schedule(Runnable task, Duration delay) {
    timer = channel.eventLoop().schedule(task, delay.toNanos(), TimeUnit.NANOSECONDS);
  }

  /// The close is graceful, so that a client with an idle channel reconnects without an error.
  private void closeIfUnused() {
    if (identity != null) {
      return;
    }
    if (usedSinceCheck || openRequests > 0) {
      usedSinceCheck = false;
      schedule(this::closeIfUnused, ANONYMOUS_IDLE_TIMEOUT);
    } else {
      schedule(this::abortIfAnonymous, CLOSE_TIMEOUT);
      NettyFutures.close(channel);
    }
  }

  private void abortIfAnonymous() {
    if (identity == null) {
      abort();
    }
  }
}
