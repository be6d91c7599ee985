package io.elanus.server.transport;

import static java.util.Objects.requireNonNull;

import io.elanus.base.error.DbException;
import io.elanus.base.loop.Futures;
import io.elanus.wire.status.WireStatus;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/// Receives the body of an HTTP request or a gRPC message into memory that was reserved for it.
///
/// The first bytes are staged in a network buffer. Then the whole body is reserved in one step, so
/// that concurrent uploads cannot each hold a part of what they need; the transport stops reading
/// while [#isWaiting]. A body of unknown length is staged entirely. The rest of a rejected body is
/// discarded, because clients read the response only once they have sent everything.
///
/// Confined to the connection's event loop.
final class InboundBody {
  static final int UNKNOWN_LENGTH = -1;

  /// A client must send this much before it can claim memory by declaring a length.
  private static final int STAGED_BYTES = 32 * 1024;

  /// The typical memory of a parsed request as a multiple of its body's size. A body is admitted
  /// only when that much is free.
  private static final int EXPANSION = 4;

  private final RequestScope scope;
  private final ByteBufAllocator allocator;
  private final Runnable resume;
  private int length;
  private int received;
  private long reservedBytes;
  private boolean waiting;
  private boolean closed;

  /// The bytes received before the body's memory was granted.
  private @Nullable ByteBuf staged;

  /// The buffer of the whole body; null before its memory is granted and after it is taken or
  /// discarded.
  private byte @Nullable [] bytes;

  private @Nullable DbException failure;

  /// Creates an empty body.
  ///
  /// @param length the declared length in bytes, or [#UNKNOWN_LENGTH]
  /// @param resume runs on the event loop when a wait for memory has ended
  InboundBody(RequestScope scope, ByteBufAllocator allocator, int length, Runnable resume) {
    this.scope = scope;
    this.allocator = allocator;
    this.length = length;
    this.resume = resume;
    scope.monitorTransfer(this::received);
  }

  int received() {
    return received;
  }

  boolean isWaiting() {
    return waiting;
  }

  /// Returns whether the body was admitted or rejected, so that the rest of it may arrive.
  boolean isDecided() {
    return bytes != null || closed;
  }

  /// Returns why the body was rejected, or null.
  @Nullable DbException failure() {
    return failure;
  }

  /// Copies the readable bytes of `data`, which must not exceed the declared length.
  void append(ByteBuf data) {
    int count = data.readableBytes();
    if (length != UNKNOWN_LENGTH && received + count >= Math.min(length, STAGED_BYTES)) {
      reserve();
    }
    if (bytes != null) {
      data.getBytes(data.readerIndex(), bytes, received, count);
    } else if (!closed && count > 0) {
      stage(data);
    }
    received += count;
  }

  /// Marks the end of the body. [#take] may be called once [#isWaiting] is false, unless there is a
  /// [#failure()].
  void finish() {
    length = received;
    reserve();
  }

  /// Returns the complete body and releases the extra memory reserved for parsing it. The body's
  /// own size stays reserved in the scope.
  byte[] take() {
    byte[] body = requireNonNull(bytes);
    bytes = null;
    scope.monitorTransfer(null);
    scope.heap().shrink(reservedBytes - length);
    return body;
  }

  /// Discards the received bytes and any that arrive later.
  void close() {
    closed = true;
    bytes = null;
    releaseStaged();
  }

  private void discard(DbException reason) {
    failure = failure == null ? reason : failure;
    close();
    scope.heap().stopWaiting();
  }

  /// Requests heap for the body and its parsed form, unless already requested. The expansion is
  /// capped at the pool's guaranteed share, so that the estimate alone never rejects a body.
  private void reserve() {
    if (waiting || isDecided()) {
      return;
    }
    reservedBytes =
        Math.max(
            length, Math.min((long) EXPANSION * length, scope.heap().pool().guaranteedBytes()));
    CompletableFuture<Void> granted = scope.reserve(reservedBytes);
    if (granted.state() == Future.State.SUCCESS) {
      allocate();
      return;
    }
    waiting = true;
    scope.monitorTransfer(null);
    Futures.onComplete(granted, (_, error) -> scope.execute(() -> waitEnded(error)));
  }

  private void waitEnded(@Nullable Throwable error) {
    waiting = false;
    if (closed) {
      return;
    }
    scope.monitorTransfer(this::received);
    if (error != null) {
      discard(WireStatus.classify(error));
    } else {
      allocate();
    }
    resume.run();
  }

  private void allocate() {
    bytes = new byte[length];
    if (staged != null) {
      staged.readBytes(bytes, 0, received);
      releaseStaged();
    }
  }

  private void stage(ByteBuf data) {
    // A composite buffer grows without copying.
    ByteBuf buffer = staged == null ? allocator.compositeDirectBuffer(Integer.MAX_VALUE) : staged;
    staged = buffer;
    int missing = data.readableBytes() - buffer.writableBytes();
    if (missing > 0) {
      int growth = Math.max(missing, Math.min(buffer.capacity(), STAGED_BYTES));
      try {
        scope.network().grow(growth);
      } catch (DbException e) {
        discard(e);
        return;
      }
      buffer.capacity(buffer.capacity() + growth);
    }
    buffer.writeBytes(data, data.readerIndex(), data.readableBytes());
  }

  private void releaseStaged() {
    ByteBuf buffer = staged;
    staged = null;
    if (buffer != null) {
      scope.network().shrink(buffer.capacity());
      buffer.release();
    }
  }
}
