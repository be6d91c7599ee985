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
import io.elanus.wire.message.WriteReceipt;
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
import java.util.concurrent.atomic.AtomicBoolean;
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
    private final WriteProgress progress = new WriteProgress();
    private volatile @Nullable IdempotentWrite idempotency;

    /// The earlier generations of the running [#insert], newest first.
    private volatile List<Map<VChannel, List<Message>>> supersededRows = List.of();

    /// The start of the range of generated ids, or 0.
    private volatile long firstId;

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

    WriteProgress progress() {
      return progress;
    }

    boolean isIdempotent() {
      return idempotency != null;
    }

    void makeIdempotent(IdempotentWrite state) {
      idempotency = state;
    }

    /// Begins a further write of the same request.
    Write next() {
      Write next = new Write(context);
      IdempotentWrite keyed = idempotency;
      next.idempotency = keyed == null ? null : keyed.next();
      return next;
    }

    /// Returns the first of `count` auto ids. Every attempt receives the same range.
    CompletableFuture<Long> ids(int count) {
      return firstId != 0
          ? CompletableFuture.completedFuture(firstId)
          : context
              .after(tso.allocId(context, new TsoService.AllocId(count)))
              .thenApply(range -> firstId = range.first());
    }

    /// Runs `work`. Another request with the same idempotency key can make it fail in many ways, so
    /// after any failure it resumes from the receipts, if there are new ones.
    CompletableFuture<WriteResponse> resume(Supplier<CompletableFuture<WriteResponse>> work) {
      IdempotentWrite keyed = idempotency;
      if (keyed == null) {
        return work.get();
      }
      // A part can outlive the claim, for example in a force promotion, and its ids must be reused.
      return keyed.shards().size() == 1
          ? resume(keyed, work)
          : recover(keyed).thenCompose(_ -> resume(keyed, work));
    }

    private CompletableFuture<WriteResponse> resume(
        IdempotentWrite keyed, Supplier<CompletableFuture<WriteResponse>> work) {
      long before = context.memory().bytes();
      return Futures.call(work)
          .exceptionallyCompose(failure ->
              recover(keyed)
                  .thenCompose(hasProgressed -> {
                    context.memory().shrink(Math.max(0, context.memory().bytes() - before));
                    return hasProgressed
                        ? resume(keyed, work)
                        : CompletableFuture.failedFuture(failure);
                  }));
    }

    /// Looks up the receipts of all shards, and returns whether one was unknown.
    private CompletableFuture<Boolean> recover(IdempotentWrite keyed) {
      AtomicBoolean hasProgressed = new AtomicBoolean();
      return Futures.allOf(
              keyed.shards(),
              shard ->
                  retry
                      .onRoutingError(
                          context,
                          () -> context.after(streaming.receipts(context, keyed.lookupOn(shard))))
                      .thenAccept(found -> {
                        for (WriteReceipt receipt : found.receipts()) {
                          if (keyed.recover(shard, receipt, progress)) {
                            firstId = keyed.storedFirstId();
                            applied = true;
                            hasProgressed.set(true);
                          }
                        }
                      }))
          .thenApply(_ -> hasProgressed.get());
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
      Futures.onSuccess(
          Objects.requireNonNull(headers.get(channel)),
          writeHeader ->
              Futures.detach(
                  "unlocking keys",
                  streaming.unlockKeys(
                      detached, new StreamingService.UnlockKeys(channel, writeHeader))));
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

    /// Appends to the VChannels that have not committed, and completes once all messages are
    /// durable. A failure is reported only after every VChannel has responded.
    CompletableFuture<Void> append(
        Map<VChannel, List<Message>> messages, WriteProgress.Outcome outcome) {
      List<CompletableFuture<Void>> appends = new ArrayList<>(messages.size());
      messages.forEach((channel, bodies) -> {
        if (!progress.isCommitted(channel)) {
          appends.add(appendTo(channel, bodies, outcome, /* precondition= */ null));
        }
      });
      return appends.size() == 1 ? appends.getFirst() : Futures.allOf(appends);
    }

    /// Like [#append] for an insert, given the messages of its
    /// [generations][RowRouter#generations].
    CompletableFuture<Void> insert(List<Map<VChannel, List<Message>>> generations) {
      supersededRows = generations.subList(1, generations.size());
      return append(generations.getFirst(), WriteProgress.Outcome.COMPLETE)
          .whenComplete((_, _) -> supersededRows = List.of());
    }

    private List<WalMessage> messagesOf(
        MessageHeader header, List<Message> bodies, WriteProgress.Outcome outcome) {
      List<Message> all = new ArrayList<>();
      List<Integer> ages = new ArrayList<>();
      List<Map<VChannel, List<Message>>> superseded = supersededRows;
      for (int age = superseded.size(); age > 0; age--) {
        for (Message body : superseded.get(age - 1).getOrDefault(header.vchannel(), List.of())) {
          all.add(body);
          ages.add(age);
        }
      }
      all.addAll(bodies);
      IdempotentWrite keyed = idempotency;
      List<WalMessage> messages =
          new ArrayList<>(
              keyed == null
                  ? all.stream().map(body -> new WalMessage(header, body)).toList()
                  : keyed.messagesOf(header, all, outcome, firstId));
      for (int i = 0; i < ages.size(); i++) {
        WalMessage message = messages.get(i);
        messages.set(i, message.withHeader(message.header().asSuperseded(ages.get(i))));
      }
      return messages;
    }

    /// Appends one VChannel's part, which may be empty if the write is idempotent. All calls for a
    /// VChannel share one [WriteHeader], so at most one takes effect. Calls for different VChannels
    /// may overlap.
    CompletableFuture<Void> appendTo(
        VChannel channel,
        List<Message> bodies,
        WriteProgress.Outcome outcome,
        @Nullable Precondition precondition) {
      Span span =
          context
              .span()
              .child(bodies.size() > 1 ? "wal.txn" : "wal.autocommit")
              .with("message.vchannel", channel.name());
      CallContext traced = context.withSpan(span);
      return span.endAfter(
              headers
                  .computeIfAbsent(
                      channel, _ -> context.after(writeIds.begin(traced, channel.pchannel())))
                  .thenCompose(writeHeader -> {
                    MessageHeader header =
                        MessageHeader.of(channel).withTraceContext(span).withWrite(writeHeader);
                    IdempotentWrite keyed = idempotency;
                    List<WalMessage> messages = messagesOf(header, bodies, outcome);
                    var request =
                        new StreamingService.AppendRequest(
                            channel, messages, /* atomic= */ messages.size() > 1, precondition);
                    return keyed == null
                        ? sendWithRetries(traced, request)
                        : keyed
                            .claim(firstId, claim -> sendWithRetries(traced, claim))
                            .thenCompose(_ -> sendWithRetries(traced, request));
                  }))
          .thenAccept(response -> {
            applied = true;
            progress.commit(channel, lastTick(response), outcome);
          });
    }

    private CompletableFuture<StreamingService.AppendResponse> sendWithRetries(
        CallContext traced, StreamingService.AppendRequest request) {
      return retry.onError(traced, new AppendRetryPolicy(), () -> send(traced, request));
    }

    private CompletableFuture<StreamingService.AppendResponse> send(
        CallContext traced, StreamingService.AppendRequest request) {
      return context
          .after(streaming.append(traced, request))
          .whenComplete((_, failure) -> {
            if (failure != null && !NOT_APPLIED.contains(WireStatus.classify(failure).code())) {
              uncertain = true;
            }
          });
    }

    /// Marks the write as settled on all its channels.
    private void end() {
      headers.forEach((channel, writeHeader) ->
          Futures.onSuccess(writeHeader, header -> writeIds.end(channel.pchannel(), header)));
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

  private static HybridTs lastTick(StreamingService.AppendResponse response) {
    HybridTs last = HybridTs.ZERO;
    for (StreamingService.AppendResult result : response.results()) {
      last = HybridTs.max(last, result.timeTick());
    }
    return last;
  }
}
