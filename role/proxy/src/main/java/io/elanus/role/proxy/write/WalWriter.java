package io.elanus.role.proxy.write;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Span;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.role.proxy.context.RequestRetrier;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.StreamingService.Precondition;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Appends the messages of a write to their VChannels, concurrently and atomically per VChannel,
/// and retries while a channel moves. Retries are idempotent: the channel recognizes the
/// [WriteHeader] of a write that it has applied and returns the original result (rule W-12).
///
/// Thread-safe.
public final class WalWriter {
  private static final Duration UNLOCK_TIMEOUT = Duration.ofSeconds(5);

  /// Transient errors with which a channel rejects an append before it has any effect.
  private static final Set<ErrorCode> NOT_APPLIED =
      Set.of(
          ErrorCode.INCONSISTENT_REQUERY,
          ErrorCode.COLLECTION_SCHEMA_MISMATCH,
          ErrorCode.TOO_MANY_REQUESTS,
          ErrorCode.RATE_LIMIT,
          ErrorCode.DISK_LIMIT_EXCEEDED);

  private final StreamingService streaming;
  private final TsoService tso;
  private final WriteIdAllocator writeIds;
  private final RequestRetrier retry;

  public WalWriter(StreamingService streaming, TsoService tso, RequestRetrier retry) {
    this.streaming = streaming;
    this.tso = tso;
    this.writeIds = new WriteIdAllocator(tso);
    this.retry = retry;
  }

  Write begin(CallContext context) {
    return new Write(context);
  }

  /// The state of one client write across its attempts. A retry has no effect on the VChannels that
  /// have applied their part, so every attempt must route each row to the same VChannel.
  ///
  /// Confined to its request; attempts do not overlap.
  final class Write {
    private final CallContext context;
    private final Map<VChannel, CompletableFuture<WriteHeader>> headers =
        new ConcurrentSkipListMap<>();
    private @Nullable CompletableFuture<TsoService.IdRange> ids;

    /// Whether an append failed in a way that leaves its outcome unknown.
    private volatile boolean uncertain;

    /// Whether any VChannel has acknowledged its part.
    private volatile boolean applied;

    private Write(CallContext context) {
      this.context = context;
    }

    CallContext context() {
      return context;
    }

    /// Returns the auto ids of the write. Every attempt receives the same range.
    CompletableFuture<TsoService.IdRange> ids(int count) {
      CompletableFuture<TsoService.IdRange> cached = ids;
      if (cached == null) {
        cached = tso.allocId(context, new TsoService.AllocId(count));
        ids = cached;
      }
      return cached;
    }

    /// Returns whether some VChannel has applied its part, or may have.
    boolean mayBeApplied() {
      return applied || uncertain;
    }

    /// Releases the keys that a failed precondition locked, without waiting: if the call is lost,
    /// the lease expires. It is sent even if the request was cancelled.
    void unlockKeys(VChannel channel) {
      CallContext detached =
          new CallContext(Deadline.after(retry.clock(), UNLOCK_TIMEOUT), context.requestId());
      Objects.requireNonNull(headers.get(channel))
          .thenAccept(writeHeader ->
              streaming.unlockKeys(
                  detached, new StreamingService.UnlockKeys(channel, writeHeader)));
    }

    /// Returns whether some VChannel has acknowledged its part, in which case the write must be
    /// completed.
    boolean isPartlyApplied() {
      return applied;
    }

    /// Runs `work`, retrying `retriable` errors within the deadline. The write is then *settled*:
    /// it will not be sent again, so the channels may forget it.
    CompletableFuture<WriteResponse> execute(
        Predicate<DbException> retriable, Supplier<CompletableFuture<WriteResponse>> work) {
      long before = context.memory().bytes();
      Supplier<CompletableFuture<WriteResponse>> attempt =
          () -> {
            // The previous attempt's rows are garbage by now.
            context.memory().shrink(Math.max(0, context.memory().bytes() - before));
            return work.get();
          };
      return retry.onError(context, retriable, attempt).whenComplete((_, _) -> end());
    }

    /// Returns the largest time tick once all messages are durable. A failure is reported only
    /// after every VChannel has responded.
    CompletableFuture<HybridTs> append(Map<VChannel, ? extends List<Message>> messages) {
      List<CompletableFuture<HybridTs>> appends = new ArrayList<>(messages.size());
      messages.forEach(
          (channel, bodies) -> appends.add(appendTo(channel, bodies, /* precondition= */ null)));
      if (appends.size() == 1) {
        return appends.get(0);
      }
      return Futures.allOf(appends)
          .thenApply(done -> {
            HybridTs last = HybridTs.ZERO;
            for (CompletableFuture<HybridTs> append : appends) {
              last = HybridTs.max(last, append.join());
            }
            return last;
          });
    }

    /// Appends one VChannel's part and returns its time tick. All calls for a VChannel share one
    /// [WriteHeader], so at most one takes effect. Calls for different VChannels may overlap.
    CompletableFuture<HybridTs> appendTo(
        VChannel channel, List<Message> bodies, @Nullable Precondition precondition) {
      Span span =
          context
              .span()
              .child(bodies.size() > 1 ? "wal.txn" : "wal.autocommit")
              .with("message.vchannel", channel.name());
      CallContext traced = context.withSpan(span);
      return span.endAfter(
              headers
                  .computeIfAbsent(channel, _ -> writeIds.begin(traced, channel.pchannel()))
                  .thenCompose(writeHeader -> {
                    MessageHeader header =
                        MessageHeader.of(channel).withTraceContext(span).withWrite(writeHeader);
                    StreamingService.AppendRequest request = request(header, bodies, precondition);
                    return retry.onError(
                        traced, new AppendRetryPolicy(), () -> send(traced, request));
                  }))
          .thenApply(response -> {
            applied = true;
            return lastTick(response);
          });
    }

    private CompletableFuture<StreamingService.AppendResponse> send(
        CallContext traced, StreamingService.AppendRequest request) {
      return streaming
          .append(traced, request)
          .whenComplete((_, failure) -> {
            if (failure != null && !NOT_APPLIED.contains(WireStatus.classify(failure).code())) {
              uncertain = true;
            }
          });
    }

    /// Marks the write as settled on all its channels.
    private void end() {
      headers.forEach((channel, writeHeader) ->
          writeHeader.thenAccept(header -> writeIds.end(channel.pchannel(), header)));
    }
  }

  /// Retries an append after routing errors. Backpressure is normally returned to the client, but
  /// is retried too if an earlier attempt may have been applied, because only the channel can
  /// report that outcome.
  ///
  /// Confined to one append.
  private static final class AppendRetryPolicy implements Predicate<DbException> {
    private boolean maybeApplied;

    @Override
    public boolean test(DbException error) {
      boolean routingError = RequestRetrier.isRoutingError(error);
      maybeApplied |= routingError;
      return routingError
          || (maybeApplied
              && (error.code() == ErrorCode.TOO_MANY_REQUESTS
                  || error.code() == ErrorCode.RATE_LIMIT));
    }
  }

  private static StreamingService.AppendRequest request(
      MessageHeader header, List<Message> bodies, @Nullable Precondition precondition) {
    List<WalMessage> messages = new ArrayList<>(bodies.size());
    for (Message body : bodies) {
      messages.add(new WalMessage(header, body));
    }
    return new StreamingService.AppendRequest(
        header.vchannel(), messages, /* atomic= */ messages.size() > 1, precondition);
  }

  private static HybridTs lastTick(StreamingService.AppendResponse response) {
    HybridTs last = HybridTs.ZERO;
    for (StreamingService.AppendResult result : response.results()) {
      last = HybridTs.max(last, result.timeTick());
    }
    return last;
  }
}
