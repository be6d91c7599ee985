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
import io.elanus.role.coord.context.Waits;
import io.elanus.role.coord.tso.ChannelTerms;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.NodeLinks;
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

/// Assigns every PChannel to a StreamingNode (rules W-01, W-02), to the one with the fewest
/// channels:
///
/// | from | to | when |
/// | --- | --- | --- |
/// | UNINITIALIZED | ASSIGNED | the node that it was given before serves it: only the coordinator is new |
/// | UNINITIALIZED, UNAVAILABLE | ASSIGNING | owner and raised term are being persisted, then opened |
/// | ASSIGNING | ASSIGNED | the node confirmed that the WAL is open |
/// | ASSIGNING | UNAVAILABLE | the node refused the term, or is gone |
/// | ASSIGNED | UNAVAILABLE | the node is gone, or serves it no more |
///
/// A higher term is known to the timestamp oracle before it is persisted, and persisted before any
/// node hears of it; so an older owner gets no more ticks once a newer one may write.
///
/// Thread-safe: state is owned by the loop `coord/balance`; `owners` and `ready` are for readers.
public final class ChannelAssigner implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ChannelAssigner.class);
  private static final Duration OPEN_TIMEOUT = Duration.ofSeconds(60);
  private static final Duration POLL_TIMEOUT = Duration.ofMillis(500);
  private static final Duration NO_NODE_DELAY = Duration.ofMillis(50);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  /// Channels assigned with one transaction; etcd takes 128 operations.
  private static final int MAX_CHANNELS_PER_TXN = 100;

  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(20), Duration.ofSeconds(5));

  enum ChannelState {
    /// Not looked at since the start.
    UNINITIALIZED,
    /// On its way to a node.
    ASSIGNING,
    /// Serves.
    ASSIGNED,
    /// Its node is gone or refused it.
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
    int attempts;

    Channel(PChannel pchannel) {
      this.pchannel = pchannel;
    }

    OpenChannel openRequest() {
      return new OpenChannel(pchannel, term);
    }

    void transitionTo(ChannelState next) {
      Invariant.check(
          state.canTransitionTo(next), "channel %s can't go from %s to %s", pchannel, state, next);
      state = next;
    }
  }

  private final CoordinatorDeps.Environment runtime;
  private final NodeLinks<StreamingService> nodes;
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
    this.loop = runtime.threads().loop("coord/balance", 65_536);
    this.pchannels = new ArrayList<>();
    for (int i = 0; i < deps.config().channels().count(); i++) {
      pchannels.add(PChannel.of(deps.config().channels().prefix(), i));
    }
  }

  /// All physical channels, in index order; the first carries the control channel.
  public List<PChannel> pchannels() {
    return List.copyOf(pchannels);
  }

  /// Reads earlier assignments. Before the timestamp oracle starts: it has to know their terms.
  public CompletableFuture<Void> load() {
    return store.prefix(ChannelAssignment.PREFIX).thenAcceptAsync(this::load, loop);
  }

  /// Starts assigning; completes when that has begun. [#whenReady] tells when it is done.
  public CompletableFuture<Void> start() {
    return CompletableFuture.runAsync(
        () -> {
          checkTimer =
              runtime
                  .threads()
                  .timers()
                  .every(CHECK_INTERVAL, Waits.unlessClosed(loop), this::checkNodes);
          adoptServedChannels();
        },
        loop);
  }

  /// Leaves channels where they are served, and assigns the others.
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
            Waits.unlessClosed(loop));
  }

  /// What each node serves; nothing of those that don't answer in time.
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
        continue; // Gone since the list was read.
      }
      polls.add(
          Waits.until(deadline, runtime.threads(), Waits.unlessClosed(loop), response)
              .handle(
                  (open, failure) -> failure == null ? served.put(node, open.channels()) : null));
    }
    return CompletableFuture.allOf(polls.toArray(CompletableFuture[]::new)).thenApply(_ -> served);
  }

  /// The last tick of a channel among those that a node serves; null when it is not among them.
  private static @Nullable HybridTs lastTick(
      @Nullable List<ServedChannel> served, OpenChannel channel) {
    for (ServedChannel candidate : served == null ? List.<ServedChannel>of() : served) {
      if (candidate.channel().equals(channel)) {
        return candidate.lastTick();
      }
    }
    return null;
  }

  /// Every channel as it is now, by name.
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

  /// Completes once every channel is assigned; a new future while one is not.
  public CompletableFuture<Void> whenReady() {
    return ready;
  }

  /// The node that serves `pchannel` now; null while there is none.
  public @Nullable NodeId owner(PChannel pchannel) {
    return owners.get(pchannel);
  }

  /// Runs `listener` on the loop of this object whenever a channel got an owner.
  public void onOwnersChanged(Runnable listener) {
    ownersChanged = listener;
  }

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
                log.atWarn().setCause(failure).log("assignment not persisted, retrying");
                schedule(BACKOFF.max(), () -> assign(unassigned));
              }
            },
            loop);
  }

  /// The node it had, when that is up and not busier than others by more than a channel; else the
  /// one with the fewest.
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
    Waits.until(deadline, runtime.threads(), Waits.unlessClosed(loop), opened)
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
    channel.attempts = 0;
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

  private void onOpenFailed(Channel channel, NodeId node, Throwable cause) {
    if (closed) {
      return;
    }
    log.atWarn()
        .addKeyValue("pchannel", channel.pchannel)
        .addKeyValue("node", node)
        .addKeyValue("term", channel.term)
        .setCause(cause)
        .log("channel not opened, retrying");
    Duration delay = BACKOFF.jitteredDelay(channel.attempts++, runtime.rng());
    boolean rejected =
        cause instanceof DbException error && error.code() == ErrorCode.CHANNEL_NOT_AVAILABLE;
    if (rejected || !nodes.nodes().contains(node)) {
      channel.transitionTo(ChannelState.UNAVAILABLE);
      schedule(delay, () -> assign(List.of(channel)));
    } else {
      schedule(delay, () -> open(channel));
    }
  }

  /// Moves the channels of nodes that are gone, and opens those anew that a node serves no more.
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
                // Only what was assigned when it was asked for, and still is.
                boolean unchanged =
                    channel.state == ChannelState.ASSIGNED && channel.openRequest().equals(open);
                if (unchanged && reported != null && lastTick(reported, open) == null) {
                  lost.add(channel);
                }
              });
              reassign(lost);
            },
            Waits.unlessClosed(loop));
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
      log.atInfo().addKeyValue("channels", lost.size()).log("channels lost their node");
      assign(lost);
    }
  }

  private void schedule(Duration delay, Runnable step) {
    runtime.threads().timers().after(delay, Waits.unlessClosed(loop), step);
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
            DbException.described(ErrorCode.SERVICE_UNAVAILABLE, "coordinator is closed"));
      });
    } catch (RejectedExecutionException e) {
      log.debug("closed before", e);
    }
    loop.close();
  }
}
