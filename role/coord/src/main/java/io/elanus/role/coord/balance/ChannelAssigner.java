package io.elanus.role.coord.balance;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.RangeResult;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.LoopTimeouts;
import io.elanus.role.coord.tso.ChannelTerms;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.StreamingService.FindOpenChannels;
import io.elanus.wire.service.StreamingService.OpenChannel;
import io.elanus.wire.service.StreamingService.OpenChannels;
import io.elanus.wire.service.StreamingService.ServedChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Assigns each PChannel to the StreamingNode with the fewest channels (rules W-01, W-02).
///
/// A channel's *term* is the epoch of its assignment, like Kafka's leader epoch.
///
/// | from | to | when |
/// | --- | --- | --- |
/// | UNINITIALIZED | ASSIGNED | its owner under the previous coordinator still serves it |
/// | UNINITIALIZED, UNAVAILABLE | ASSIGNING | an owner and a higher term are chosen |
/// | ASSIGNING | ASSIGNED | the node confirms that the WAL is open |
/// | ASSIGNING | UNAVAILABLE | persisting fails, or the node rejects the term or leaves |
/// | ASSIGNED | UNAVAILABLE | the node leaves or stops serving the channel |
///
/// A new term is published to the TSO, then persisted, and only then sent to the node. The previous
/// owner therefore gets no more time ticks by the time the new owner can write.
///
/// Thread-safe: state is confined to the `coord/balance` event loop; other threads read only
/// `owners` and `ready`.
public final class ChannelAssigner implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ChannelAssigner.class);
  private static final int MAILBOX_CAPACITY = 65_536;
  private static final Duration OPEN_TIMEOUT = Duration.ofSeconds(60);
  private static final Duration POLL_TIMEOUT = Duration.ofMillis(500);
  private static final Duration NO_NODE_DELAY = Duration.ofMillis(50);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  /// Stays below etcd's limit of 128 operations per transaction.
  private static final int MAX_CHANNELS_PER_TXN = 100;

  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(20), Duration.ofSeconds(5));

  enum ChannelState {
    /// Not yet examined by this coordinator.
    UNINITIALIZED,
    /// The assignment is being persisted or the WAL is being opened.
    ASSIGNING,
    /// The owner serves the channel.
    ASSIGNED,
    /// The channel needs a new assignment.
    UNAVAILABLE;

    private boolean canTransitionTo(ChannelState next) {
      return switch (this) {
        case UNINITIALIZED -> next == ASSIGNING || next == ASSIGNED;
        case UNAVAILABLE -> next == ASSIGNING;
        case ASSIGNING -> next == ASSIGNED || next == UNAVAILABLE;
        case ASSIGNED -> next == UNAVAILABLE;
      };
    }
  }

  private static final class Channel {
    final PChannel pchannel;
    ChannelState state = ChannelState.UNINITIALIZED;
    @Nullable NodeId node;
    long term;
    int failedOpens;

    Channel(PChannel pchannel) {
      this.pchannel = pchannel;
    }

    OpenChannel openRequest() {
      return new OpenChannel(pchannel, term);
    }

    void transitionTo(ChannelState next) {
      Invariant.check(
          state.canTransitionTo(next),
          "illegal transition of channel %s from %s to %s",
          pchannel,
          state,
          next);
      state = next;
    }
  }

  private final CoordinatorDeps.Environment runtime;
  private final ServiceRegistry<StreamingService> nodes;
  private final FencedStore store;
  private final ChannelTerms terms;
  private final Loop loop;
  private final List<PChannel> pchannels;
  private final TreeMap<PChannel, Channel> channels = new TreeMap<>();
  private final ConcurrentSkipListMap<PChannel, NodeId> owners = new ConcurrentSkipListMap<>();
  private volatile CompletableFuture<Void> ready = new CompletableFuture<>();
  private volatile boolean closed;
  private Timers.@Nullable Cancellable checkTimer;
  private volatile Runnable ownersChanged = () -> {};

  public ChannelAssigner(CoordinatorDeps deps, FencedStore store, ChannelTerms terms) {
    this.runtime = deps.runtime();
    this.nodes = deps.nodes().streaming();
    this.store = store;
    this.terms = terms;
    this.loop = runtime.threads().loop("coord/balance", MAILBOX_CAPACITY);
    this.pchannels = new ArrayList<>();
    for (int i = 0; i < deps.config().channels().count(); i++) {
      pchannels.add(PChannel.of(deps.config().channels().prefix(), i));
    }
  }

  /// Returns all PChannels in index order. The first carries the control channel.
  public List<PChannel> pchannels() {
    return List.copyOf(pchannels);
  }

  /// Loads the stored assignments. Must complete before the TSO starts, so that it rejects stale
  /// terms.
  public CompletableFuture<Void> load() {
    return store.prefix(ChannelAssignment.PREFIX).thenAcceptAsync(this::load, loop);
  }

  /// Starts assigning in the background. Use [#whenReady] to wait for the result.
  public CompletableFuture<Void> start() {
    return CompletableFuture.runAsync(
        () -> {
          checkTimer =
              runtime
                  .threads()
                  .timers()
                  .every(CHECK_INTERVAL, LoopTimeouts.unlessClosed(loop), this::checkNodes);
          adoptServedChannels();
        },
        loop);
  }

  /// Keeps the owner and term of channels that are still served, and assigns the rest.
  private void adoptServedChannels() {
    pollNodes()
        .thenAcceptAsync(
            served -> {
              List<Channel> unassigned = new ArrayList<>();
              for (Channel channel : channels.values()) {
                NodeId node = channel.node;
                if (node != null && lastTick(served.get(node), channel.openRequest()) != null) {
                  onOpened(channel, node);
                } else {
                  unassigned.add(channel);
                }
              }
              assign(unassigned);
            },
            LoopTimeouts.unlessClosed(loop));
  }

  /// Returns the channels that each node serves, omitting nodes that do not respond in time.
  private CompletableFuture<Map<NodeId, List<ServedChannel>>> pollNodes() {
    Map<NodeId, List<ServedChannel>> served = new ConcurrentSkipListMap<>();
    List<CompletableFuture<?>> polls = new ArrayList<>();
    Deadline deadline = Deadline.after(runtime.clock(), POLL_TIMEOUT);
    CallContext context = new CallContext(deadline, "channels");
    for (NodeId node : nodes.nodes()) {
      CompletableFuture<OpenChannels> response;
      try {
        response = nodes.node(node).openChannels(context, new FindOpenChannels());
      } catch (RuntimeException e) {
        continue; // The node left after the list was read.
      }
      polls.add(
          LoopTimeouts.withDeadline(
                  deadline, runtime.threads(), LoopTimeouts.unlessClosed(loop), response)
              .handle(
                  (open, failure) -> failure == null ? served.put(node, open.channels()) : null));
    }
    return CompletableFuture.allOf(polls.toArray(CompletableFuture[]::new)).thenApply(_ -> served);
  }

  /// Returns the last time tick of `channel`, or null if it is not served under that term.
  private static @Nullable HybridTs lastTick(
      @Nullable List<ServedChannel> served, OpenChannel channel) {
    for (ServedChannel candidate : served == null ? List.<ServedChannel>of() : served) {
      if (candidate.channel().equals(channel)) {
        return candidate.lastTick();
      }
    }
    return null;
  }

  /// Polls the StreamingNodes and returns the status of every channel in name order.
  public CompletableFuture<List<ChannelView>> views() {
    return pollNodes()
        .thenApplyAsync(
            served -> channels.values().stream().map(channel -> view(channel, served)).toList(),
            loop);
  }

  private static ChannelView view(Channel channel, Map<NodeId, List<ServedChannel>> served) {
    NodeId node = channel.state == ChannelState.ASSIGNED ? channel.node : null;
    HybridTs tick = node == null ? null : lastTick(served.get(node), channel.openRequest());
    return new ChannelView(channel.pchannel, node, channel.term, tick);
  }

  private void load(RangeResult stored) {
    pchannels.forEach(pchannel -> channels.put(pchannel, new Channel(pchannel)));
    for (KeyValue entry : stored.entries()) {
      ChannelAssignment assignment = WireJson.read(entry.value(), ChannelAssignment.class);
      Channel channel = channels.computeIfAbsent(assignment.pchannel(), Channel::new);
      channel.term = assignment.term();
      channel.node = assignment.node();
      terms.raise(assignment.pchannel(), assignment.term());
    }
  }

  /// Returns a future that completes when every channel is assigned. After a channel loses its
  /// owner, later calls return a new, incomplete future.
  public CompletableFuture<Void> whenReady() {
    return ready;
  }

  /// Returns the node that serves `pchannel`, or null while it is unassigned.
  public @Nullable NodeId owner(PChannel pchannel) {
    return owners.get(pchannel);
  }

  /// Sets the listener that runs on this assigner's event loop whenever a channel gets an owner.
  public void onOwnersChanged(Runnable listener) {
    ownersChanged = listener;
  }

  /// Assigns the channels in batches, waiting for a StreamingNode if none is alive.
  private void assign(List<Channel> unassigned) {
    if (closed || unassigned.isEmpty()) {
      return;
    }
    List<NodeId> liveNodes = nodes.nodes();
    if (liveNodes.isEmpty()) {
      schedule(NO_NODE_DELAY, () -> assign(unassigned));
      return;
    }
    for (int from = 0; from < unassigned.size(); from += MAX_CHANNELS_PER_TXN) {
      assign(
          unassigned.subList(from, Math.min(unassigned.size(), from + MAX_CHANNELS_PER_TXN)),
          liveNodes);
    }
  }

  private void assign(List<Channel> unassigned, List<NodeId> liveNodes) {
    Txn.Builder txn = Txn.builder();
    for (Channel channel : unassigned) {
      channel.transitionTo(ChannelState.ASSIGNING);
      channel.node = chooseNode(channel, liveNodes);
      channel.term = Math.max(channel.term, terms.term(channel.pchannel)) + 1;
      terms.raise(channel.pchannel, channel.term);
      ChannelAssignment assignment =
          new ChannelAssignment(channel.pchannel, channel.node, channel.term);
      txn.put(ChannelAssignment.PREFIX + channel.pchannel.name(), WireJson.write(assignment));
    }
    store
        .commit(txn)
        .whenCompleteAsync(
            (_, failure) -> {
              if (failure == null) {
                unassigned.forEach(this::open);
                return;
              }
              unassigned.forEach(channel -> channel.transitionTo(ChannelState.UNAVAILABLE));
              if (!store.isDeposed()) {
                log.atWarn()
                    .setCause(failure)
                    .log("failed to persist channel assignment, retrying");
                schedule(BACKOFF.max(), () -> assign(unassigned));
              }
            },
            loop);
  }

  /// Returns the live node with the fewest other channels. The previous owner wins ties.
  private NodeId chooseNode(Channel channel, List<NodeId> liveNodes) {
    Map<NodeId, Integer> load = new TreeMap<>();
    liveNodes.forEach(node -> load.put(node, 0));
    for (Channel other : channels.values()) {
      NodeId node = other.node;
      if (other != channel && node != null) {
        load.computeIfPresent(node, (_, count) -> count + 1);
      }
    }
    NodeId best = liveNodes.getFirst();
    for (NodeId node : liveNodes) {
      if (load.getOrDefault(node, 0) < load.getOrDefault(best, 0)) {
        best = node;
      }
    }
    NodeId previous = channel.node;
    boolean keepsPrevious =
        previous != null
            && load.containsKey(previous)
            && load.getOrDefault(previous, 0) <= load.getOrDefault(best, 0);
    return keepsPrevious && previous != null ? previous : best;
  }

  /// Instructs the channel's owner to open the WAL. The assignment must be durable already.
  private void open(Channel channel) {
    NodeId node = channel.node;
    if (closed || node == null) {
      return;
    }
    Deadline deadline = Deadline.after(runtime.clock(), OPEN_TIMEOUT);
    CallContext context = new CallContext(deadline, "open-" + channel.pchannel);
    CompletableFuture<?> opened;
    try {
      opened = nodes.node(node).open(context, channel.openRequest());
    } catch (RuntimeException e) {
      opened = CompletableFuture.failedFuture(e);
    }
    LoopTimeouts.withDeadline(deadline, runtime.threads(), LoopTimeouts.unlessClosed(loop), opened)
        .whenCompleteAsync(
            (_, failure) -> {
              if (failure == null) {
                onOpened(channel, node);
              } else {
                onOpenFailed(channel, node, Futures.unwrap(failure));
              }
            },
            loop);
  }

  private void onOpened(Channel channel, NodeId node) {
    channel.transitionTo(ChannelState.ASSIGNED);
    channel.failedOpens = 0;
    owners.put(channel.pchannel, node);
    log.atDebug()
        .addKeyValue("pchannel", channel.pchannel)
        .addKeyValue("node", node)
        .addKeyValue("term", channel.term)
        .log("channel assigned");
    boolean allAssigned =
        channels.values().stream().allMatch(c -> c.state == ChannelState.ASSIGNED);
    if (allAssigned && !ready.isDone()) {
      log.atInfo().addKeyValue("channels", channels.size()).log("all channels are assigned");
      ready.complete(null);
    }
    ownersChanged.run();
  }

  /// Retries with the same term, or makes a new assignment if the node rejected the term or left.
  private void onOpenFailed(Channel channel, NodeId node, Throwable cause) {
    if (closed) {
      return;
    }
    log.atWarn()
        .addKeyValue("pchannel", channel.pchannel)
        .addKeyValue("node", node)
        .addKeyValue("term", channel.term)
        .setCause(cause)
        .log("failed to open channel, retrying");
    Duration delay = BACKOFF.jitteredDelay(channel.failedOpens++, runtime.rng());
    boolean rejected =
        cause instanceof DbException error && error.code() == ErrorCode.CHANNEL_NOT_AVAILABLE;
    if (rejected || !nodes.nodes().contains(node)) {
      channel.transitionTo(ChannelState.UNAVAILABLE);
      schedule(delay, () -> assign(List.of(channel)));
    } else {
      schedule(delay, () -> open(channel));
    }
  }

  /// Reassigns channels whose owner has left the cluster or no longer serves them.
  private void checkNodes() {
    List<NodeId> liveNodes = nodes.nodes();
    reassign(
        channels.values().stream()
            .filter(channel -> channel.state == ChannelState.ASSIGNED)
            .filter(channel -> channel.node != null && !liveNodes.contains(channel.node))
            .toList());
    Map<OpenChannel, Channel> assigned = new LinkedHashMap<>();
    for (Channel channel : channels.values()) {
      if (channel.state == ChannelState.ASSIGNED) {
        assigned.put(channel.openRequest(), channel);
      }
    }
    pollNodes()
        .thenAcceptAsync(
            served -> {
              List<Channel> lost = new ArrayList<>();
              assigned.forEach((open, channel) -> {
                NodeId node = channel.node;
                List<ServedChannel> reported = node == null ? null : served.get(node);
                // The response is stale for a channel that was reassigned during the poll.
                boolean unchanged =
                    channel.state == ChannelState.ASSIGNED && channel.openRequest().equals(open);
                if (unchanged && reported != null && lastTick(reported, open) == null) {
                  lost.add(channel);
                }
              });
              reassign(lost);
            },
            LoopTimeouts.unlessClosed(loop));
  }

  private void reassign(List<Channel> lost) {
    for (Channel channel : lost) {
      channel.transitionTo(ChannelState.UNAVAILABLE);
      owners.remove(channel.pchannel);
    }
    if (!lost.isEmpty()) {
      if (ready.isDone()) {
        ready = new CompletableFuture<>();
      }
      log.atInfo()
          .addKeyValue("channels", lost.size())
          .log("reassigning channels that lost their owner");
      assign(lost);
    }
  }

  private void schedule(Duration delay, Runnable step) {
    runtime.threads().timers().after(delay, LoopTimeouts.unlessClosed(loop), step);
  }

  @Override
  public void close() {
    closed = true;
    try {
      loop.execute(() -> {
        if (checkTimer != null) {
          checkTimer.cancel();
        }
        ready.completeExceptionally(
            DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "coordinator is closed"));
      });
    } catch (RejectedExecutionException e) {
      log.debug("already closed", e);
    }
    loop.close();
  }
}
