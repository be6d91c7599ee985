package io.elanus.role.streaming;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Span;
import io.elanus.engine.log.WalErrors;
import io.elanus.role.streaming.tail.TailCursor;
import io.elanus.role.streaming.tail.UnitListener;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.ReplicateHeader;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.TailService;
import io.elanus.wire.service.WalTail;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The StreamingNode role. Opens the PChannels that the coordinator assigns to this process and
/// serves their appends, transactions and subscriptions.
///
/// Thread-safe: `lock` guards opening and closing; other calls are delegated to the channel.
public final class StreamingNode implements StreamingService, WalTail, TailService, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(StreamingNode.class);
  private static final long CLOSE_WAIT_S = 10;
  private static final long MAX_POLL_WAIT_MS = 10_000;
  private static final Duration WAL_CHECK_TIMEOUT = Duration.ofSeconds(3);

  /// How long a call waits for its channel to open before it is rejected.
  private static final Duration MAX_OPEN_WAIT = Duration.ofSeconds(1);

  private final ChannelDeps channelDeps;
  private final Object lock = new Object();

  /// The channels that have finished recovery and accept requests. Read without the lock.
  private final ConcurrentHashMap<PChannel, OwnedChannel> serving = new ConcurrentHashMap<>();

  /// Why the assigned channels with a damaged WAL cannot be opened. Their callers must not wait for
  /// them.
  private final Map<PChannel, DbException> unreadable = new ConcurrentSkipListMap<>();

  @GuardedBy("lock")
  private final TreeMap<PChannel, Slot> slots = new TreeMap<>();

  /// The highest term of each channel that the coordinator has closed. It may have assigned the
  /// channel to another node since, so a delayed call must not open it here.
  @GuardedBy("lock")
  private final TreeMap<PChannel, Long> revokedTerms = new TreeMap<>();

  @GuardedBy("lock")
  private boolean closed;

  /// An open or opening PChannel at the highest term that this node was assigned.
  private record Slot(long term, CompletableFuture<OwnedChannel> channel) {}

  /// Creates a node that owns no PChannel until the coordinator calls [#open].
  public StreamingNode(StreamingDeps deps) {
    this.channelDeps = ChannelDeps.of(deps);
  }

  /// Returns whether no channel is open, opening or closing.
  public boolean isIdle() {
    synchronized (lock) {
      return slots.isEmpty();
    }
  }

  /// Returns the recurring work of the open channels. Does not block.
  public List<Duty> duties() {
    return serving.values().stream().flatMap(channel -> channel.duties().stream()).toList();
  }

  /// Describes the channels whose WAL is damaged, and which therefore reject writes.
  public List<String> damage() {
    List<String> problems = new ArrayList<>();
    serving.forEach((pchannel, channel) -> {
      DbException damage = channel.damage();
      if (damage != null) {
        problems.add(pchannel + " rejects writes: " + damage.getMessage());
      }
    });
    unreadable.forEach(
        (pchannel, damage) -> problems.add(pchannel + " cannot be opened: " + damage.getMessage()));
    return problems;
  }

  /// Flushes the channels whose replay would take long, as before a handover. The future tells
  /// whether any of them has flushed by `deadline`.
  public CompletableFuture<Boolean> flushBacklogs(Deadline deadline) {
    List<CompletableFuture<Boolean>> flushes =
        serving.values().stream().map(channel -> channel.flushBacklog(deadline)).toList();
    return Futures.allOf(flushes)
        .thenApply(_ -> flushes.stream().anyMatch(CompletableFuture::join));
  }

  // ---- StreamingService

  @Override
  public CompletableFuture<ChannelOpened> open(CallContext context, OpenChannel request) {
    PChannel pchannel = request.pchannel();
    Slot previous;
    CompletableFuture<OwnedChannel> opening = new CompletableFuture<>();
    synchronized (lock) {
      previous = slots.get(pchannel);
      if (closed) {
        return CompletableFuture.failedFuture(notAvailable(pchannel, "the node is closing"));
      }
      if (isRevoked(request)) {
        return CompletableFuture.failedFuture(
            notAvailable(pchannel, "term " + request.term() + " was revoked"));
      }
      if (previous != null && previous.term() > request.term()) {
        return CompletableFuture.failedFuture(
            notAvailable(pchannel, "it is open at the later term " + previous.term()));
      }
      if (previous != null && previous.term() == request.term()) {
        return previous.channel().thenApply(channel -> opened(pchannel, channel));
      }
      slots.put(pchannel, new Slot(request.term(), opening));
    }
    Futures.onComplete(
        closeSlot(previous, "term " + request.term() + " takes over")
            .thenCompose(_ -> OwnedChannel.open(channelDeps, pchannel, request.term())),
        (channel, failure) -> finishOpening(request, opening, channel, failure));
    return opening.thenApply(channel -> opened(pchannel, channel));
  }

  @GuardedBy("lock")
  private boolean isRevoked(OpenChannel request) {
    Long revoked = revokedTerms.get(request.pchannel());
    return revoked != null && revoked >= request.term();
  }

  private static ChannelOpened opened(PChannel pchannel, OwnedChannel channel) {
    return new ChannelOpened(pchannel, channel.lastTick());
  }

  /// Starts serving a recovered channel, unless recovery failed or the assignment changed
  /// meanwhile, and completes `opening`.
  private void finishOpening(
      OpenChannel request,
      CompletableFuture<OwnedChannel> opening,
      @Nullable OwnedChannel channel,
      @Nullable Throwable failure) {
    PChannel pchannel = request.pchannel();
    if (channel == null) {
      Throwable cause =
          failure != null && failure.getCause() != null ? failure.getCause() : failure;
      if (cause instanceof DbException e && e.code() == ErrorCode.IO_KEY_NOT_FOUND) {
        cause = WalErrors.asDamage(e);
      }
      synchronized (lock) {
        removeSlot(pchannel, request.term());
        if (cause instanceof DbException e
            && e.code() == ErrorCode.DATA_INTEGRITY
            && !isRevoked(request)) {
          unreadable.put(pchannel, e);
        }
      }
      log.atWarn()
          .addKeyValue("pchannel", pchannel)
          .addKeyValue("term", request.term())
          .log("failed to open PChannel: {}", String.valueOf(cause));
      opening.completeExceptionally(
          cause == null ? notAvailable(pchannel, "opening failed") : cause);
      return;
    }
    boolean stillAssigned;
    synchronized (lock) {
      Slot current = slots.get(pchannel);
      stillAssigned =
          !closed && current != null && current.term() == request.term() && !isRevoked(request);
      if (stillAssigned) {
        serving.put(pchannel, channel);
        unreadable.remove(pchannel);
      }
    }
    if (!stillAssigned) {
      Futures.onComplete(
          channel.close("it is no longer assigned to this node"),
          (_, _) ->
              opening.completeExceptionally(notAvailable(pchannel, "it was closed while opening")));
      return;
    }
    Futures.onSuccess(
        channel.sequencer().closed(), reason -> onChannelClosed(request, channel, reason));
    opening.complete(channel);
  }

  /// Releases a channel whose sequencer has stopped, on request or after a failure.
  private void onChannelClosed(OpenChannel request, OwnedChannel channel, Throwable reason) {
    serving.remove(request.pchannel(), channel);
    log.atInfo()
        .addKeyValue("pchannel", request.pchannel())
        .addKeyValue("term", request.term())
        .log("PChannel is no longer served: {}", String.valueOf(reason.getMessage()));
    Futures.onComplete(
        channel.close("its sequencer stopped"),
        (_, _) -> {
          synchronized (lock) {
            removeSlot(request.pchannel(), request.term());
          }
        });
  }

  @GuardedBy("lock")
  private void removeSlot(PChannel pchannel, long term) {
    Slot slot = slots.get(pchannel);
    if (slot != null && slot.term() == term) {
      slots.remove(pchannel);
    }
  }

  /// Closes the slot's channel once it has finished opening, ignoring failures of either step.
  private CompletableFuture<?> closeSlot(@Nullable Slot slot, String reason) {
    if (slot == null) {
      return CompletableFuture.completedFuture(null);
    }
    return slot.channel()
        .handle((channel, _) -> channel)
        .thenCompose(channel ->
            channel == null
                ? CompletableFuture.completedFuture(null)
                : channel.close(reason).exceptionally(_ -> null));
  }

  @Override
  public CompletableFuture<Done> prepareHandover(CallContext context, PrepareHandover request) {
    return Futures.call(() ->
        require(request.pchannel()).flushBacklog(context.deadline()).thenApply(_ -> Done.INSTANCE));
  }

  @Override
  public CompletableFuture<Done> close(CallContext context, CloseChannel request) {
    Slot slot;
    synchronized (lock) {
      revokedTerms.merge(request.pchannel(), request.term(), Math::max);
      unreadable.remove(request.pchannel());
      slot = slots.get(request.pchannel());
      if (slot == null || slot.term() > request.term()) {
        return CompletableFuture.completedFuture(Done.INSTANCE);
      }
    }
    return closeSlot(slot, "requested by the coordinator")
        .thenApply(_ -> {
          synchronized (lock) {
            removeSlot(request.pchannel(), slot.term());
          }
          return Done.INSTANCE;
        });
  }

  @Override
  public CompletableFuture<OpenChannels> openChannels(
      CallContext context, FindOpenChannels request) {
    return request.checkWal()
        ? channelDeps.storage().wal().checkReachable(WAL_CHECK_TIMEOUT).thenApply(_ -> served())
        : CompletableFuture.completedFuture(served());
  }

  private OpenChannels served() {
    List<ServedChannel> open = new ArrayList<>();
    serving.forEach((pchannel, channel) ->
        open.add(
            new ServedChannel(
                new OpenChannel(pchannel, channel.term()),
                channel.sequencer().lastTick(),
                channel.sequencer().vchannelCount(),
                channel.sequencer().appendedBytes(),
                channel.isFlushing(),
                /* damaged= */ channel.damage() != null)));
    return new OpenChannels(open);
  }

  @Override
  public CompletableFuture<AppendResponse> append(CallContext context, AppendRequest request) {
    Span span =
        context.span().child("wal.append").with("message.vchannel", request.vchannel().name());
    CallContext traced = context.withSpan(span);
    return span.endAfter(
        onChannel(
            request.vchannel().pchannel(), channel -> channel.admission().append(traced, request)));
  }

  @Override
  public CompletableFuture<LogState> pollLog(CallContext context, PollLog request) {
    Duration wait = Duration.ofMillis(Math.min(request.waitMs(), MAX_POLL_WAIT_MS));
    return onChannel(
        request.pchannel(), channel -> channel.sequencer().watch().await(request.from(), wait));
  }

  @Override
  public CompletableFuture<LogBatch> readLog(CallContext context, ReadLog request) {
    return onChannel(
        request.pchannel(), channel -> channel.scanner().read(request.from(), request.maxBytes()));
  }

  @Override
  public CompletableFuture<Done> replicate(CallContext context, ReplicateEntries request) {
    List<AppendRequest> appends = new ArrayList<>();
    for (LogEntry entry : request.entries()) {
      VChannel vchannel = entry.head().vchannel();
      ReplicateHeader header = entry.head().header().replicate();
      if (header == null
          || !vchannel.pchannel().equals(request.pchannel())
          || !entry.messages().stream()
              .allMatch(each -> header.equals(each.header().replicate()))) {
        return CompletableFuture.failedFuture(
            DbException.invalid("expected replicated messages of " + request.pchannel()));
      }
      appends.add(new AppendRequest(vchannel, entry.messages(), /* atomic= */ true));
    }
    return onChannel(
        request.pchannel(), channel -> channel.admission().replicate(context, appends));
  }

  private <T> CompletableFuture<T> onChannel(
      PChannel pchannel, Function<OwnedChannel, CompletableFuture<T>> call) {
    OwnedChannel channel = serving.get(pchannel);
    return channel == null ? whenOpen(pchannel).thenCompose(call) : call.apply(channel);
  }

  /// Waits briefly for a channel that is opening, so that its writers resume without a backoff.
  private CompletableFuture<OwnedChannel> whenOpen(PChannel pchannel) {
    DbException damage = unreadable.get(pchannel);
    if (damage != null) {
      return CompletableFuture.failedFuture(damage.inContext(pchannel + " cannot be opened"));
    }
    Slot slot;
    synchronized (lock) {
      slot = slots.get(pchannel);
    }
    CompletableFuture<?> opening = slot == null ? Futures.done() : slot.channel();
    Threads threads = channelDeps.threads();
    return Scheduler.on(threads, Runnable::run)
        .withDeadline(Deadline.after(threads.clock(), MAX_OPEN_WAIT), opening)
        .handle((_, _) -> require(pchannel));
  }

  @Override
  public CompletableFuture<UnflushedSegments> unflushedSegments(
      CallContext context, FindUnflushedSegments request) {
    return onChannel(
        request.vchannel().pchannel(),
        channel -> channel.sequencer().unflushedSegments(request.vchannel()));
  }

  @Override
  public CompletableFuture<Receipts> receipts(CallContext context, FindReceipts request) {
    return onChannel(
        request.vchannel().pchannel(),
        channel ->
            CompletableFuture.completedFuture(new Receipts(channel.window().find(request.keys()))));
  }

  @Override
  public CompletableFuture<Done> unlockKeys(CallContext context, UnlockKeys request) {
    return onChannel(
        request.vchannel().pchannel(), channel -> channel.sequencer().unlockKeys(request.write()));
  }

  @Override
  public CompletableFuture<Done> forgetBroadcast(CallContext context, ForgetBroadcast request) {
    Map<PChannel, List<VChannel>> byPChannel = new LinkedHashMap<>();
    for (VChannel vchannel : request.vchannels()) {
      byPChannel.computeIfAbsent(vchannel.pchannel(), _ -> new ArrayList<>()).add(vchannel);
    }
    List<CompletableFuture<?>> forgotten = new ArrayList<>();
    byPChannel.forEach((pchannel, vchannels) ->
        forgotten.add(
            Futures.call(() ->
                require(pchannel).sequencer().forgetBroadcast(request.broadcastId(), vchannels))));
    return Futures.allOf(forgotten).thenApply(_ -> Done.INSTANCE);
  }

  // ---- TailService

  @Override
  public CompletableFuture<TailBatch> fetch(CallContext context, FetchTail request) {
    return onChannel(
        request.vchannel().pchannel(), channel -> channel.followers().fetch(context, request));
  }

  @Override
  public CompletableFuture<Watermark> watermark(CallContext context, FindWatermark request) {
    return onChannel(
        request.vchannel().pchannel(), channel -> channel.followers().watermark(context, request));
  }

  @Override
  public CompletableFuture<Watermarks> watermarks(CallContext context, FindWatermarks request) {
    return onChannel(
        request.pchannel(), channel -> channel.followers().watermarks(context, request));
  }

  // ---- WalTail

  @Override
  public Subscription subscribe(VChannel vchannel, MessageId from, Loop loop, Listener listener) {
    OwnedChannel channel = require(vchannel.pchannel());
    TailCursor cursor =
        channel.tail().openCursor(vchannel, from, loop, new FlatteningListener(listener));
    channel.sequencer().ensurePeriodicTicks();
    cursor.wake();
    return cursor;
  }

  /// Adapts a message listener to the units that a cursor delivers.
  private record FlatteningListener(Listener listener) implements UnitListener {
    @Override
    public void onUnits(List<WalUnit> units, HybridTs tick, MessageId position) {
      listener.onBatch(new TailBatch(WalUnit.messagesOf(units), tick, position));
    }

    @Override
    public void onClosed(Throwable reason) {
      listener.onClosed(reason);
    }
  }

  @Override
  public HybridTs lastTick(VChannel vchannel) {
    return require(vchannel.pchannel()).sequencer().lastTick();
  }

  /// Returns the term of a channel. Throws `CHANNEL_NOT_AVAILABLE` unless this node serves it.
  public long term(PChannel pchannel) {
    return require(pchannel).term();
  }

  private OwnedChannel require(PChannel pchannel) {
    OwnedChannel channel = serving.get(pchannel);
    if (channel == null) {
      throw notAvailable(pchannel, "this node does not own it");
    }
    return channel;
  }

  @Override
  public void demandTick(VChannel vchannel, HybridTs atLeast) {
    OwnedChannel channel = serving.get(vchannel.pchannel());
    if (channel != null) {
      channel.sequencer().demandTick(vchannel, atLeast);
    }
  }

  // ---- Lifecycle

  private static DbException notAvailable(PChannel pchannel, String reason) {
    return DbException.withMessageSuffix(ErrorCode.CHANNEL_NOT_AVAILABLE, pchannel + ": " + reason)
        .asRetriable();
  }

  /// Closes the channels that are open or opening. The node still accepts new assignments.
  ///
  /// @return completes when they are closed, and never fails
  public CompletableFuture<Void> closeChannels(String reason) {
    List<Slot> open;
    synchronized (lock) {
      open = List.copyOf(slots.values());
      unreadable.clear();
    }
    return Futures.allOf(open, slot -> closeSlot(slot, reason));
  }

  /// Closes all channels and waits up to ten seconds for them. Idempotent.
  @Override
  public void close() {
    synchronized (lock) {
      closed = true;
    }
    try {
      closeChannels("the node is closing").get(CLOSE_WAIT_S, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (ExecutionException | TimeoutException e) {
      log.atWarn().setCause(e).log("a PChannel did not close in time");
    }
  }
}
