package io.elanus.role.proxy.write;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Span;
import io.elanus.role.proxy.api.WriteReply;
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

/// Appends writes to their VChannels, each atomically, all at once; repeats while a channel moves.
/// A try whose answer was lost may have been carried out: the write's name tells the channel, which
/// then answers the first result (rule W-12).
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
          ErrorCode.RATE_LIMIT);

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

  /// One write of a client. Made again, for the schema was another one on some VChannel, it leaves
  /// the others as they are; so its rows must go to the same ones.
  ///
  /// Confined to its request: made again after the try before has ended.
  final class Write {
    private final CallContext context;
    private final Map<VChannel, CompletableFuture<WriteHeader>> headers =
        new ConcurrentSkipListMap<>();
    private @Nullable CompletableFuture<TsoService.IdRange> ids;
    private volatile boolean uncertain;
    private volatile boolean applied;

    private Write(CallContext context) {
      this.context = context;
    }

    CallContext context() {
      return context;
    }

    /// Ids for the write's rows, the same ones each time.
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

    /// Whether some VChannel has its part: what is missing has to follow.
    boolean isPartlyApplied() {
      return applied;
    }

    /// Makes the write until it ends with something else than a `retriable` error, or time is up.
    CompletableFuture<WriteReply> execute(
        Predicate<DbException> retriable, Supplier<CompletableFuture<WriteReply>> work) {
      long before = context.memory().bytes();
      Supplier<CompletableFuture<WriteReply>> attempt =
          () -> {
            // The previous attempt's rows are garbage by now.
            context.memory().shrink(Math.max(0, context.memory().bytes() - before));
            return work.get();
          };
      return retry.onError(context, retriable, attempt).whenComplete((_, _) -> end());
    }

    /// Answers the largest tick when everything is durable, or the first error when all have
    /// answered.
    CompletableFuture<HybridTs> append(Map<VChannel, ? extends List<Message>> messages) {
      List<CompletableFuture<HybridTs>> appends = new ArrayList<>(messages.size());
      messages.forEach((channel, bodies) -> appends.add(appendTo(channel, bodies, null)));
      if (appends.size() == 1) {
        return appends.get(0);
      }
      return CompletableFuture.allOf(appends.toArray(CompletableFuture[]::new))
          .thenApply(done -> {
            HybridTs last = HybridTs.ZERO;
            for (CompletableFuture<HybridTs> append : appends) {
              last = HybridTs.max(last, append.join());
            }
            return last;
          });
    }

    /// Appends one VChannel's part and returns its tick. All calls for a VChannel share one
    /// [io.elanus.wire.message.WriteHeader], so at most one takes effect. Calls for different
    /// VChannels may overlap.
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
          .thenApply(reply -> {
            applied = true;
            return lastTick(reply);
          });
    }

    private CompletableFuture<StreamingService.AppendReply> send(
        CallContext traced, StreamingService.AppendRequest request) {
      return streaming
          .append(traced, request)
          .whenComplete((_, failure) -> {
            if (failure != null && !NOT_APPLIED.contains(WireStatus.classify(failure).code())) {
              uncertain = true;
            }
          });
    }

    /// Nothing of it will be tried again.
    private void end() {
      headers.forEach((channel, writeHeader) ->
          writeHeader.thenAccept(header -> writeIds.end(channel.pchannel(), header)));
    }
  }

  /// Errors after which an append is tried again. A full queue refuses for good, unless the append
  /// may have been carried out before: then only the channel knows.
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
        header.vchannel(), messages, messages.size() > 1, precondition);
  }

  private static HybridTs lastTick(StreamingService.AppendReply reply) {
    HybridTs last = HybridTs.ZERO;
    for (StreamingService.AppendResult result : reply.results()) {
      last = HybridTs.max(last, result.timeTick());
    }
    return last;
  }
}
