package io.elanus.role.coord.balance;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.RetryPolicy;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.Timers;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.RangeResult;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.balance.BalancePolicy.ChannelLoad;
import io.elanus.role.coord.balance.Channel.State;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.Invariants;
import io.elanus.role.coord.tso.ChannelTerms;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.StreamingService.CloseChannel;
import io.elanus.wire.service.StreamingService.FindOpenChannels;
import io.elanus.wire.service.StreamingService.OpenChannel;
import io.elanus.wire.service.StreamingService.OpenChannels;
import io.elanus.wire.service.StreamingService.PrepareHandover;
import io.elanus.wire.service.StreamingService.ServedChannel;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps every PChannel assigned to one StreamingNode (rules W-01, W-02, W-15). The protocol is
/// described in docs/internals/channel-assignment.md.
///
/// A channel's *term* is the epoch of its assignment, like Kafka's leader epoch.
///
/// | from | to | when |
/// | --- | --- | --- |
/// | UNAVAILABLE | PERSISTING | an owner and a higher term are chosen |
/// | PERSISTING | OPENING | they are durable |
/// | OPENING | ASSIGNED | the owner confirms that the WAL is open |
/// | UNINITIALIZED | ASSIGNED | the stored owner serves the channel, or is live but silent |
/// | ASSIGNED | FLUSHING | a move is planned |
/// | FLUSHING | RELEASING | the owner has flushed its backlog, or has failed to in time |
/// | UNINITIALIZED, OPENING, ASSIGNED | RELEASING | the owner cannot or should not serve it |
/// | RELEASING | UNAVAILABLE | the owner confirms that it has closed the channel |
/// | all but PERSISTING | UNAVAILABLE | the owner's session has ended |
///
/// A new term is published to the TSO, then persisted, and only then sent to the node. The previous
/// owner therefore gets no more time ticks by the time the new owner can write.
///
/// Thread-safe: state is confined to the `coord/balance` event loop; other threads read only
/// `owners`, `damaged` and the futures.
public final class ChannelAssigner implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ChannelAssigner.class);
  private static final int MAILBOX_CAPACITY = 65_536;
  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(60);

  /// The limit for one move, and for all moves of a stopping node, whose drain must not run out.
  private static final Duration FLUSH_TIMEOUT = Duration.ofSeconds(10);

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  /// How long adoption and [#views] wait for a node to report its channels.
  private static final Duration REPORT_WAIT = Duration.ofMillis(500);

  /// Lets nodes that start together be balanced in one round.
  private static final Duration MAX_SETTLE_TIME = Duration.ofSeconds(1);

  /// Stays below etcd's limit of 128 operations per transaction.
  private static final int MAX_CHANNELS_PER_TXN = 100;

  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(20), Duration.ofMillis(500));

  /// The delay before reopening a WAL that is corrupt or has a newer format.
  private static final Duration UNREADABLE_DELAY = Duration.ofSeconds(5);

  /// A WAL with a missing or corrupt record.
  ///
  /// @param isOpen whether the channel could be opened, so that it still accepts broadcasts
  public record Damage(String problem, boolean isOpen) {}

  private final CoordinatorDeps.Environment runtime;
  private final CoordConfig.Channels config;
  private final ServiceRegistry<StreamingService> registry;
  private final FencedStore store;
  private final Invariants invariants;
  private final ChannelTerms terms;
  private final Loop loop;
  private final Executor onLoop;
  private final Scheduler scheduler;
  private final Duration settleTime;
  private final StreamingNodes nodes;
  private final ChannelBalancer balancer;
  private final List<PChannel> pchannels = new ArrayList<>();
  private final TreeMap<PChannel, Channel> channels = new TreeMap<>();
  private final ConcurrentSkipListMap<PChannel, NodeId> owners = new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<PChannel, Damage> damaged = new ConcurrentSkipListMap<>();
  private final AtomicBoolean reconcileQueued = new AtomicBoolean();
  private final List<Timers.Cancellable> timers = new ArrayList<>();
  private final Map<NodeId, Deadline> drainFlushEnds = new HashMap<>();
  private boolean ownersDirty;
  private volatile CompletableFuture<Void> ready = new CompletableFuture<>();

  /// Complete while a damaged channel cannot be opened.
  private volatile CompletableFuture<Void> stuck = new CompletableFuture<>();

  private volatile boolean closed;
  private volatile Runnable ownersChanged = () -> {};

  public ChannelAssigner(CoordinatorDeps deps, FencedStore store, ChannelTerms terms) {
    this.runtime = deps.runtime();
    this.config = deps.config().channels();
    this.registry = deps.nodes().streaming();
    this.store = store;
    this.invariants = store.invariants();
    this.terms = terms;
    this.loop = runtime.threads().loop("coord/balance", MAILBOX_CAPACITY);
    this.onLoop = loop.unlessClosed();
    this.scheduler = Scheduler.onLoop(runtime.threads(), loop);
    Duration interval = config.balanceInterval();
    this.settleTime = interval.compareTo(MAX_SETTLE_TIME) < 0 ? interval : MAX_SETTLE_TIME;
    this.nodes = new StreamingNodes(registry, runtime.threads(), loop, settleTime);
    this.balancer =
        new ChannelBalancer(
            config, channels, nodes, store, runtime.threads().clock(), onLoop, this::handOver);
    for (int i = 0; i < config.count(); i++) {
      pchannels.add(PChannel.of(config.prefix(), i));
    }
  }

  /// Returns all PChannels in index order. The first carries the control channel.
  public List<PChannel> pchannels() {
    return List.copyOf(pchannels);
  }

  /// Loads the stored assignments. Must complete before the TSO starts, so that it rejects stale
  /// terms.
  public CompletableFuture<Void> load() {
    // A stored owner had joined before it was stored, so members that are read afterwards lack it
    // only if it has left. With older ones, a live owner would lose its channel without closing it.
    return store
        .prefix(ChannelAssignment.PREFIX)
        .thenAcceptAsync(this::load, loop)
        .thenCompose(_ -> registry.refresh());
  }

  private void load(RangeResult stored) {
    pchannels.forEach(pchannel -> channels.put(pchannel, new Channel(pchannel)));
    for (KeyValue entry : stored.entries()) {
      ChannelAssignment assignment = WireJson.read(entry.value(), ChannelAssignment.class);
      Channel channel = channels.computeIfAbsent(assignment.pchannel(), Channel::new);
      channel.term = assignment.term();
      channel.storedTerm = assignment.term();
      channel.node = assignment.node();
      terms.raise(assignment.pchannel(), assignment.term());
    }
  }

  /// Starts assigning in the background. Use [#whenReady] to wait for the result.
  public CompletableFuture<Void> start() {
    return CompletableFuture.runAsync(
        () -> {
          registry.onChange(this::requestReconcile);
          timers.add(scheduler.every(POLL_INTERVAL, this::poll));
          timers.add(scheduler.every(config.balanceInterval(), balancer::balance));
          timers.add(scheduler.schedule(REPORT_WAIT, this::adoptFromSilentOwners));
          poll();
        },
        loop);
  }

  /// Returns a future that completes when every channel is assigned. After a channel loses its
  /// owner other than by a handover, later calls return a new, incomplete future.
  public CompletableFuture<Void> whenReady() {
    return ready;
  }

  /// Like [#whenReady], but also completes if a damaged channel cannot be opened, which may last.
  public CompletableFuture<?> whenReadyOrStuck() {
    CompletableFuture<Void> current = ready;
    return current.isDone() ? current : CompletableFuture.anyOf(current, stuck);
  }

  /// Returns a live view of the channels whose WAL is known to be damaged.
  public Map<PChannel, Damage> damaged() {
    return Collections.unmodifiableMap(damaged);
  }

  private static Damage damageOfOpen(Channel channel) {
    return new Damage(
        "the WAL of %s has a missing or corrupt record, which /healthz of node %s names"
            .formatted(channel.pchannel, channel.node),
        /* isOpen= */ true);
  }

  private void setDamage(PChannel pchannel, @Nullable Damage damage) {
    damaged.compute(pchannel, (_, _) -> damage);
    if (!damaged.values().stream().allMatch(Damage::isOpen)) {
      stuck.complete(null);
    } else if (stuck.isDone()) {
      stuck = new CompletableFuture<>();
    }
  }

  /// Returns the node that serves `pchannel`, or null while it is changing owners.
  public @Nullable NodeId owner(PChannel pchannel) {
    return owners.get(pchannel);
  }

  /// Sets the listener that runs on this assigner's event loop, without delay, after [#owner] has
  /// changed for any channel.
  public void onOwnersChanged(Runnable listener) {
    ownersChanged = listener;
  }

  /// Polls the owners and returns the status of every channel in name order.
  public CompletableFuture<List<ChannelView>> views() {
    Map<OpenChannel, ServedChannel> reports = new ConcurrentHashMap<>();
    List<CompletableFuture<?>> polls = new ArrayList<>();
    for (NodeId node : new TreeSet<>(owners.values())) {
      polls.add(
          nodes
              .call(
                  node,
                  REPORT_WAIT,
                  (client, context) -> client.openChannels(context, FindOpenChannels.ALL))
              .thenAccept(
                  open -> open.channels().forEach(each -> reports.put(each.channel(), each))));
    }
    return Futures.allOf(polls)
        .handleAsync(
            (_, _) -> channels.values().stream().map(channel -> view(channel, reports)).toList(),
            loop);
  }

  private ChannelView view(Channel channel, Map<OpenChannel, ServedChannel> reports) {
    ServedChannel report = reports.get(channel.openRequest());
    return new ChannelView(
        channel.pchannel,
        owner(channel.pchannel),
        channel.term,
        report == null ? null : report.lastTick(),
        report != null && report.flushing());
  }

  // ---- Following the members

  private void requestReconcile() {
    if (reconcileQueued.compareAndSet(false, true)) {
      loop.post(
          () -> {
            reconcileQueued.set(false);
            reconcile();
          },
          runtime.threads().timers());
    }
  }

  /// Takes channels from nodes that have left or are stopping, and assigns those without an owner.
  private void reconcile() {
    if (closed) {
      return;
    }
    if (nodes.update()) {
      scheduler.schedule(settleTime, balancer::balance);
    }
    List<NodeId> candidates = nodes.candidates();
    for (Channel channel : channels.values()) {
      State state = channel.state();
      // An assignment that is being persisted is left alone even if its node is gone. Its write is
      // retried, and could overwrite that of the next assignment with a lower term.
      if (state != State.UNAVAILABLE && state != State.PERSISTING && !nodes.isLive(channel.node)) {
        transition(channel, State.UNAVAILABLE);
        markUnready();
      }
    }
    if (!candidates.isEmpty()) {
      if (!nodes.isStopping(candidates.getFirst())) {
        drain();
      }
      assignUnavailable(candidates);
    }
    if (ownersDirty) {
      ownersDirty = false;
      ownersChanged.run();
    }
  }

  /// Hands over the channels of each stopping node, a few at a time and those with the fewest
  /// VChannels first.
  private void drain() {
    drainFlushEnds.keySet().removeIf(node -> !nodes.isLive(node));
    Map<NodeId, Integer> moving = new HashMap<>();
    List<Channel> waiting = new ArrayList<>();
    for (Channel channel : channels.values()) {
      if (channel.source != null) {
        moving.merge(channel.source, 1, Integer::sum);
      }
      if (channel.state() == State.OPENING && nodes.isStopping(channel.owner())) {
        release(channel);
      } else if (channel.state() == State.ASSIGNED && nodes.isStopping(channel.owner())) {
        waiting.add(channel);
      }
    }
    waiting.sort(Comparator.comparingDouble(Channel::vchannels));
    int limit = BalancePolicy.maxConcurrentMoves(channels.size());
    for (Channel channel : waiting) {
      if (moving.merge(channel.owner(), 1, Integer::sum) <= limit) {
        handOver(channel);
      }
    }
  }

  /// Changes the state of a channel, and keeps `owners` and `ready` consistent with it.
  private void transition(Channel channel, State next) {
    // An owner that is merely slow or unreachable still serves reads, which would miss the writes
    // of the next one (rule W-15).
    invariants.check(
        next != State.UNAVAILABLE
            || channel.state() == State.RELEASING
            || !nodes.isLive(channel.node),
        "channel %s is taken from its live owner without being closed",
        channel.pchannel);
    channel.transitionTo(next, invariants);
    if (next == State.ASSIGNED) {
      channel.source = null;
      owners.put(channel.pchannel, channel.owner());
      if (owners.size() == channels.size()) {
        log.atInfo().addKeyValue("channels", channels.size()).log("all channels are assigned");
        ready.complete(null);
      }
    } else if (next == State.FLUSHING || owners.remove(channel.pchannel) == null) {
      return;
    } else if (channel.source == null) {
      markUnready();
    }
    ownersDirty = true;
    requestReconcile();
  }

  private void markUnready() {
    if (ready.isDone()) {
      ready = new CompletableFuture<>();
    }
  }

  // ---- Polling the owners

  /// Asks each node that has channels what it serves. Other nodes are not polled, so the cost does
  /// not grow with the cluster.
  private void poll() {
    reconcile();
    Map<NodeId, Map<Channel, Long>> versions = new TreeMap<>();
    for (Channel channel : channels.values()) {
      if (channel.state() != State.UNAVAILABLE) {
        versions
            .computeIfAbsent(channel.owner(), _ -> new LinkedHashMap<>())
            .put(channel, channel.version());
      }
    }
    versions.forEach((node, polled) -> nodes.poll(node, response -> onReport(polled, response)));
    balancer.resume();
  }

  /// Handles a node's report on the channels that have not changed since it was polled.
  private void onReport(Map<Channel, Long> polled, OpenChannels response) {
    Map<OpenChannel, ServedChannel> served = new HashMap<>();
    response.channels().forEach(each -> served.put(each.channel(), each));
    polled.forEach((channel, version) -> {
      State state = channel.state();
      if (!isCurrent(channel, version)
          || (state != State.ASSIGNED && state != State.UNINITIALIZED)) {
        return;
      }
      ServedChannel report = served.get(channel.openRequest());
      if (report == null) {
        if (state == State.ASSIGNED) {
          nodes.penalties.recordFailure(channel.owner()); // Its log has failed there.
        }
        release(channel);
        return;
      }
      channel.record(report, runtime.threads().clock().nanoTime());
      setDamage(channel.pchannel, report.damaged() ? damageOfOpen(channel) : null);
      if (state == State.UNINITIALIZED) {
        transition(channel, State.ASSIGNED);
      }
    });
  }

  /// Presumes that a live owner serves its channels, as no other node may. A later poll corrects
  /// that if necessary.
  private void adoptFromSilentOwners() {
    for (Channel channel : channels.values()) {
      if (channel.state() == State.UNINITIALIZED) {
        transition(channel, State.ASSIGNED);
      }
    }
  }

  // ---- Assigning

  private void assignUnavailable(List<NodeId> candidates) {
    List<Channel> unavailable =
        channels.values().stream().filter(each -> each.state() == State.UNAVAILABLE).toList();
    if (unavailable.isEmpty()) {
      return;
    }
    List<ChannelLoad> placed = new ArrayList<>();
    List<ChannelLoad> unplaced = new ArrayList<>();
    for (Channel channel : channels.values()) {
      if (channel.target != null && !candidates.contains(channel.target)) {
        channel.target = null;
      }
      boolean needsNode = channel.state() == State.UNAVAILABLE && channel.target == null;
      (needsNode ? unplaced : placed).add(channel.load(runtime.threads().clock()));
    }
    Map<PChannel, NodeId> chosen = BalancePolicy.place(candidates, placed, unplaced);
    for (Channel channel : unavailable) {
      transition(channel, State.PERSISTING);
      channel.node = channel.target == null ? chosen.get(channel.pchannel) : channel.target;
      channel.target = null;
      channel.term = Math.max(channel.term, terms.term(channel.pchannel)) + 1;
      terms.raise(channel.pchannel, channel.term);
    }
    log.atInfo().addKeyValue("channels", unavailable.size()).log("assigning channels");
    for (int from = 0; from < unavailable.size(); from += MAX_CHANNELS_PER_TXN) {
      int to = Math.min(unavailable.size(), from + MAX_CHANNELS_PER_TXN);
      persist(unavailable.subList(from, to));
    }
  }

  /// Stores the assignments and then opens the channels. A retry writes the same values, because a
  /// failed attempt may still take effect.
  private void persist(List<Channel> batch) {
    Txn.Builder txn = Txn.builder();
    for (Channel channel : batch) {
      checkAssignment(channel);
      txn.put(
          ChannelAssignment.PREFIX + channel.pchannel.name(),
          WireJson.write(new ChannelAssignment(channel.pchannel, channel.owner(), channel.term)));
    }
    Futures.detach(
        "storing the channel assignments",
        scheduler
            .retryWhile(() -> !closed, () -> store.commit(txn), this::onPersistFailed)
            .thenRun(() -> {
              for (Channel channel : batch) {
                channel.storedTerm = channel.term;
                transition(channel, State.OPENING);
              }
              batch.forEach(this::open);
              requestReconcile(); // An owner may have left or started to stop meanwhile.
            }));
  }

  private void checkAssignment(Channel channel) {
    // The log and the checkpoints tell owners apart only by their terms (rule W-01).
    invariants.check(
        channel.term > channel.storedTerm,
        "channel %s is assigned with term %d after term %d",
        channel.pchannel,
        channel.term,
        channel.storedTerm);
    // Delegators follow the published owner, and would stay on a node that has closed the channel.
    invariants.check(
        !owners.containsKey(channel.pchannel),
        "channel %s is assigned while its previous owner is published",
        channel.pchannel);
  }

  private @Nullable Duration onPersistFailed(Throwable cause, int retries) {
    if (store.isDeposed()) {
      return null;
    }
    if (RetryPolicy.isWorthLogging(retries + 1)) {
      log.atWarn().setCause(cause).log("failed to persist assignments, retrying");
    }
    return backoff(retries);
  }

  private void open(Channel channel) {
    // If the term were not durable, a successor could give it to another node (rule W-02).
    invariants.check(
        channel.term == channel.storedTerm,
        "channel %s is opened with term %d, but term %d is stored",
        channel.pchannel,
        channel.term,
        channel.storedTerm);
    // The log does not fence a tick that is published without an append. Only the TSO keeps the
    // previous owner from announcing that nothing was written while this one writes (rule W-04).
    invariants.check(
        channel.term == terms.term(channel.pchannel),
        "channel %s is opened with term %d, but the TSO accepts term %d",
        channel.pchannel,
        channel.term,
        terms.term(channel.pchannel));
    long version = channel.version();
    OpenChannel request = channel.openRequest();
    Futures.onComplete(
        nodes.call(
            channel.owner(), CALL_TIMEOUT, (client, context) -> client.open(context, request)),
        (_, failure) -> {
          if (!isCurrent(channel, version)) {
            return;
          }
          if (failure == null) {
            channel.failedOpens = 0;
            setDamage(channel.pchannel, null);
            nodes.penalties.recordSuccess(channel.owner());
            transition(channel, State.ASSIGNED);
          } else {
            onOpenFailed(channel, WireStatus.classify(failure));
          }
        },
        onLoop);
  }

  /// Repeats the call, unless the term is stale or another node may succeed.
  private void onOpenFailed(Channel channel, DbException error) {
    // A handover that fails is no longer brief, so new DDL waits instead of holding its locks.
    channel.source = null;
    markUnready();
    int retries = channel.failedOpens++;
    logFailure("open", channel, retries, error);
    if (error.code() == ErrorCode.DATA_INTEGRITY) {
      setDamage(
          channel.pchannel, new Damage(String.valueOf(error.getMessage()), /* isOpen= */ false));
    }
    switch (error.code()) {
      case DATA_INTEGRITY, OPERATION_UNSUPPORTED ->
          retry(channel, UNREADABLE_DELAY, () -> open(channel));
      case CHANNEL_NOT_AVAILABLE -> retry(channel, backoff(retries), () -> release(channel));
      // The node may still be replaying the WAL, which a repeated call waits for.
      case DEADLINE_EXCEEDED, NODE_NOT_AVAILABLE ->
          retry(channel, backoff(retries), () -> open(channel));
      default -> {
        nodes.penalties.recordFailure(channel.owner());
        boolean hasAlternative = !nodes.candidates().contains(channel.owner());
        retry(
            channel,
            backoff(retries),
            hasAlternative ? () -> release(channel) : () -> open(channel));
      }
    }
  }

  // ---- Releasing

  /// Starts a planned move. It is brief, so new DDL does not wait for it.
  private void handOver(Channel channel) {
    channel.source = channel.owner();
    Clock clock = runtime.threads().clock();
    Deadline own = Deadline.after(clock, FLUSH_TIMEOUT);
    Deadline end =
        nodes.isStopping(channel.owner())
            ? drainFlushEnds.computeIfAbsent(channel.owner(), _ -> own)
            : own;
    if (end.hasPassed(clock)) {
      release(channel);
      return;
    }
    transition(channel, State.FLUSHING);
    long version = channel.version();
    PrepareHandover request = new PrepareHandover(channel.pchannel);
    // After a failure, the next owner only replays more.
    Futures.onComplete(
        nodes.call(
            channel.owner(),
            end.remaining(clock),
            (client, context) -> client.prepareHandover(context, request)),
        (_, _) -> {
          if (isCurrent(channel, version)) {
            release(channel);
          }
        },
        onLoop);
  }

  /// Asks the owner to close the channel, until it confirms or its session ends. Even an owner that
  /// does not serve the channel must confirm, since a delayed call could still open it there.
  private void release(Channel channel) {
    transition(channel, State.RELEASING);
    long version = channel.version();
    Futures.detach(
        "releasing a channel",
        scheduler
            .retryWhile(
                () -> isCurrent(channel, version),
                () -> sendClose(channel),
                (cause, retries) -> {
                  logFailure("close", channel, retries, WireStatus.classify(cause));
                  return backoff(retries);
                })
            .thenRun(() -> {
              transition(channel, State.UNAVAILABLE);
              requestReconcile();
            }));
  }

  private CompletableFuture<Done> sendClose(Channel channel) {
    CloseChannel request = new CloseChannel(channel.pchannel, channel.term);
    return nodes.call(
        channel.owner(), CALL_TIMEOUT, (client, context) -> client.close(context, request));
  }

  // ---- Retrying

  private boolean isCurrent(Channel channel, long version) {
    return !closed && !store.isDeposed() && channel.version() == version;
  }

  private Duration backoff(int retries) {
    return BACKOFF.jitteredDelay(retries, runtime.rng());
  }

  /// Runs `step` after `delay`, unless the channel has changed its state by then.
  private void retry(Channel channel, Duration delay, Runnable step) {
    long version = channel.version();
    scheduler.schedule(
        delay,
        () -> {
          if (isCurrent(channel, version)) {
            step.run();
          }
        });
  }

  private static void logFailure(String call, Channel channel, int retries, DbException error) {
    if (RetryPolicy.isWorthLogging(retries + 1)) {
      log.atWarn()
          .addKeyValue("pchannel", channel.pchannel)
          .addKeyValue("node", channel.node)
          .addKeyValue("term", channel.term)
          .log("failed to {} channel, retrying: {}", call, error.getMessage());
    }
  }

  @Override
  public void close() {
    closed = true;
    loop.closeAfter(() -> {
      timers.forEach(Timers.Cancellable::cancel);
      ready.completeExceptionally(
          DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "coordinator is closed"));
    });
  }
}
