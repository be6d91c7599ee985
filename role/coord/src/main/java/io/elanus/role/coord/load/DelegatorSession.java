package io.elanus.role.coord.load;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorText;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.RetryPolicy;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.DelegatorService.FindShardStatus;
import io.elanus.wire.service.DelegatorService.ParkShard;
import io.elanus.wire.service.DelegatorService.ShardStatus;
import io.elanus.wire.service.DelegatorService.UnwatchShard;
import io.elanus.wire.service.DelegatorService.UpdateView;
import io.elanus.wire.service.DelegatorService.WatchShard;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.ServiceRegistry;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Makes the calls to the delegator of one replica of a shard, and tracks the state that they leave
/// it in.
///
/// To *watch* a shard is to make a delegator consume its VChannel and serve it. A *view* is a query
/// view: the sealed segments that the delegator reads, and their nodes.
///
/// At most one call is in flight. After a failure the caller must wait for [#backoffNanos].
///
/// In UNKNOWN, a new coordinator first [discovers][#discover] whether a delegator still serves its
/// predecessor's view. Reads are routed to such an *inherited* delegator until it is watched.
///
/// | state | event | next state |
/// | --- | --- | --- |
/// | UNWATCHED | watch succeeds | IN_SYNC |
/// | UNKNOWN | watch succeeds | OUT_OF_SYNC |
/// | UNWATCHED, UNKNOWN | a call fails | UNKNOWN |
/// | IN_SYNC, OUT_OF_SYNC | view update succeeds | IN_SYNC |
/// | IN_SYNC, OUT_OF_SYNC | the channel moves, or the delegator lost the shard | UNKNOWN |
/// | IN_SYNC, OUT_OF_SYNC | a call fails for another reason | OUT_OF_SYNC |
/// | any | unwatch succeeds or is unnecessary | UNWATCHED |
///
/// Confined to the coordinator's data loop.
final class DelegatorSession {
  private static final Logger log = LoggerFactory.getLogger(DelegatorSession.class);
  private static final Duration SERVICE_TIME_POLL_INTERVAL = Duration.ofMillis(200);
  private static final int TOLERATED_FAILURES = 3;
  static final Duration PROBE_INTERVAL = Duration.ofSeconds(1);

  enum State {
    /// No delegator serves the shard.
    UNWATCHED,
    /// A delegator may serve an older view, which a watch would not replace.
    UNKNOWN,
    /// The shard is watched, but the delegator's view is uncertain and must be sent again.
    OUT_OF_SYNC,
    /// The shard is watched with the last acknowledged view.
    IN_SYNC;

    boolean canTransitionTo(State next) {
      return switch (this) {
        case UNWATCHED -> next != OUT_OF_SYNC;
        case UNKNOWN -> next != IN_SYNC;
        case OUT_OF_SYNC, IN_SYNC -> true;
      };
    }
  }

  private final DataLoop loop;
  private final ServiceRegistry<DelegatorService> delegators;
  private final Duration timeout;
  private final VChannel vchannel;
  private final int replica;
  private final Runnable onCallFinished;

  private State state;
  private QueryViewState views = QueryViewState.EMPTY;

  /// The QueryNodes of the acknowledged or inherited view.
  private Set<NodeId> viewNodes = new TreeSet<>();

  /// While the shard is not watched: what a delegator serves for certain if there is one, or null
  /// if there is none.
  private @Nullable PlannedView unconfirmed;

  private record Parked(PlannedView view, List<DeltaLogMeta> deltas) {}

  /// What the owner of the channel knows of the closed shard, or null.
  private @Nullable Parked parked;

  private boolean needsDiscovery;
  private boolean inherited;

  /// The target of the last watch, park or discovery, whether or not it succeeded.
  private @Nullable NodeId node;

  /// Whether the delegator on `node` is a follower, which does not move with the channel.
  private boolean follows;

  /// The version of the first view that was sent to the follower, or 0 if it is inherited.
  private long followsSince;

  /// Identifies the call in flight, or is null.
  private @Nullable Object callInFlight;

  private int failures;
  private @Nullable String failureReason;
  private long notBeforeNanos;
  private long lastProbeNanos;
  private HybridTs serviceTime = HybridTs.ZERO;
  private boolean underMemoryPressure;

  /// Creates a session for a shard that this coordinator has not watched yet.
  ///
  /// @param mayBeServing whether a delegator may still serve a previous coordinator's view
  /// @param onCallFinished runs after every call, once the state reflects its outcome
  DelegatorSession(
      DataLoop loop,
      ServiceRegistry<DelegatorService> delegators,
      LoadConfig config,
      VChannel vchannel,
      int replica,
      boolean mayBeServing,
      Runnable onCallFinished) {
    this.loop = loop;
    this.delegators = delegators;
    this.timeout = config.channelTimeout();
    this.vchannel = vchannel;
    this.replica = replica;
    this.needsDiscovery = mayBeServing;
    this.unconfirmed = mayBeServing ? PlannedView.EMPTY : null;
    this.onCallFinished = onCallFinished;
    this.state = mayBeServing ? State.UNKNOWN : State.UNWATCHED;
    this.notBeforeNanos = loop.nanoTime();
    this.lastProbeNanos = notBeforeNanos;
  }

  State state() {
    return state;
  }

  QueryViewState views() {
    return views;
  }

  boolean isWatched() {
    return state == State.IN_SYNC || state == State.OUT_OF_SYNC;
  }

  boolean isCallInFlight() {
    return callInFlight != null;
  }

  /// Returns the node that serves the shard, or null if it is neither watched nor inherited.
  @Nullable NodeId leader() {
    return isWatched() || inherited ? node : null;
  }

  boolean needsDiscovery() {
    return needsDiscovery;
  }

  boolean isInherited() {
    return inherited;
  }

  @Nullable PlannedView unconfirmedView() {
    return unconfirmed;
  }

  /// Returns the QueryNodes that the leader reads from.
  Set<NodeId> viewNodes() {
    return viewNodes;
  }

  /// Returns whether a delegator is known to serve the partition.
  boolean serves(PartitionId partition) {
    return leader() != null && !mayServeWithout(partition);
  }

  /// Returns whether a delegator may be answering reads with a view that lacks the partition.
  boolean mayServeWithout(PartitionId partition) {
    return isWatched()
        ? !views.serves(partition)
        : unconfirmed != null && !unconfirmed.serves(partition);
  }

  /// Returns the node on which this replica may have a follower, or null.
  @Nullable NodeId followerNode() {
    return follows ? node : null;
  }

  /// Returns whether a follower has failed to start several times in a row.
  boolean isFollowerFailing() {
    return follows && leader() == null && failures >= TOLERATED_FAILURES;
  }

  /// Returns whether a follower on `host` is this replica's, or becomes so with the discovery.
  boolean claimFollower(NodeId host) {
    if (needsDiscovery && node == null && !isCallInFlight()) {
      node = host;
      follows = true;
    }
    return host.equals(followerNode());
  }

  /// Returns whether a delegator may exist elsewhere than as a follower on `host`, or than on the
  /// owner of the channel if that is null.
  boolean mayServeOutside(@Nullable NodeId host) {
    return !Objects.equals(host, followerNode()) && (follows || isWatched() || unconfirmed != null);
  }

  /// Starts afresh if the channel has moved to `owner`, or a follower's node has left, without
  /// waiting for a call to the previous node or for its backoff.
  void followChannel(@Nullable NodeId owner) {
    if (node != null
        && (follows ? !delegators.contains(node) : owner != null && !owner.equals(node))) {
      callInFlight = null;
      node = null;
      invalidateWatch(follows ? "its node left" : "its channel moved");
      follows = false;
      resetBackoff();
    }
  }

  /// Makes the next call due now, because the cause of earlier failures may be gone.
  void resetBackoff() {
    failures = 0;
    notBeforeNanos = loop.nanoTime();
  }

  /// Asks `host` whether it has a delegator from a previous coordinator.
  void discover(NodeId host) {
    node = host;
    call(
        "status of " + vchannel,
        context ->
            delegators
                .node(host)
                .status(context, new FindShardStatus(vchannel, replica))
                .thenApply(Optional::of)
                .exceptionallyCompose(failure ->
                    isShardLost(Futures.errorOf(failure))
                        ? CompletableFuture.completedFuture(Optional.empty())
                        : CompletableFuture.failedFuture(failure)),
        (Optional<ShardStatus> status) -> {
          needsDiscovery = false;
          if (status.isEmpty()) {
            unconfirmed = null;
          }
          status.map(ShardStatus::serving).ifPresent(this::inherit);
        });
  }

  /// A delegator that is catching up gets no reads, and does not allow another replica to move.
  private void inherit(DelegatorService.Serving serving) {
    inherited = !serving.catchingUp();
    unconfirmed = PlannedView.ofPartitions(serving.load());
    viewNodes = new TreeSet<>(serving.nodes());
  }

  private void onAcked(PlannedView view) {
    forgetDelegator();
    views = QueryViewState.of(view);
    view.segments().values().forEach(viewNodes::addAll);
  }

  private void forgetDelegator() {
    views = QueryViewState.EMPTY;
    viewNodes = new TreeSet<>();
    unconfirmed = null;
    inherited = false;
    parked = null;
  }

  /// Returns the tick up to which the delegator had consumed the WAL when it was last polled.
  HybridTs serviceTime() {
    return serviceTime;
  }

  boolean isUnderMemoryPressure() {
    return underMemoryPressure;
  }

  /// Returns the time until the next call is due; zero or negative if it is due now.
  long backoffNanos() {
    return notBeforeNanos - loop.nanoTime();
  }

  /// Returns why the last call failed or could not be made, or null after a success.
  @Nullable String failureReason() {
    return failureReason;
  }

  /// Records why the shard cannot be watched yet.
  void deferWatch(@Nullable String reason) {
    failureReason = reason;
  }

  /// Starts serving `view` on `target`. Runs `onAcked` if the call succeeds.
  void watch(NodeId target, WatchShard request, PlannedView view, Runnable onAcked) {
    watch(target, context -> delegators.node(target).watch(context, request), view, onAcked);
  }

  /// Like [#watch], for a follower. The channel's `owner` first discards what it knows of the
  /// closed shard, which would become stale.
  void follow(NodeId target, NodeId owner, WatchShard request, PlannedView view, Runnable onAcked) {
    long version = request.view().version();
    followsSince = unconfirmed == null ? version : followsSince;
    follows = true;
    WatchShard watch = request.asFollower(followsSince);
    UnwatchShard unpark = new UnwatchShard(vchannel, replica, version);
    boolean unparks = !inherited && !owner.equals(target);
    watch(
        target,
        context ->
            (unparks ? delegators.node(owner).unwatch(context, unpark) : Futures.done())
                .thenCompose(_ -> delegators.node(target).watch(context, watch)),
        view,
        onAcked);
  }

  private void watch(
      NodeId target,
      Function<CallContext, CompletableFuture<Done>> send,
      PlannedView view,
      Runnable onAcked) {
    loop.invariants().check(!isWatched(), "cannot watch %s in state %s", vchannel, state);
    node = target;
    unconfirmed = unconfirmed == null ? view : view.mergedWith(unconfirmed);
    call(
        "watch " + vchannel,
        send,
        _ -> {
          transitionTo(state == State.UNKNOWN ? State.OUT_OF_SYNC : State.IN_SYNC);
          onAcked(view);
          log.atInfo()
              .addKeyValue("vchannel", vchannel)
              .addKeyValue("replica", replica)
              .addKeyValue("node", target)
              .addKeyValue("segments", view.segments().size())
              .log("shard is watched");
          onAcked.run();
        });
  }

  /// Records that the watch of another replica has discarded the description of the closed shard.
  void forgetParked() {
    parked = null;
  }

  /// Returns whether a closed shard has not been described to `owner` yet.
  boolean needsPark(@Nullable NodeId owner) {
    return owner != null && !owner.equals(node);
  }

  /// Returns whether the owner of the channel can read `segment` while the shard is closed.
  boolean hasParked(SegmentId segment) {
    return parked != null && parked.view.segments().containsKey(segment);
  }

  /// Describes a closed shard to `target`, unless that already has `view` and the delta logs.
  void park(NodeId target, ParkShard request, PlannedView view, Runnable onAcked) {
    Parked next = new Parked(view, request.watch().recovery().deltas());
    if (next.equals(parked)) {
      return;
    }
    node = target;
    call(
        "park " + vchannel,
        context -> delegators.node(target).park(context, request),
        _ -> {
          parked = next;
          onAcked.run();
        });
  }

  /// Replaces the view of a watched shard. Runs `onAcked` if the call succeeds.
  void updateView(UpdateView request, PlannedView view, Runnable onAcked) {
    NodeId leader = requireLeader();
    // Recorded before the call, because the delegator may install the view and lose the response.
    views = views.afterSending(view);
    call(
        "update view of " + vchannel,
        context -> delegators.node(leader).updateView(context, request),
        _ -> {
          transitionTo(State.IN_SYNC);
          onAcked(view);
          onAcked.run();
        });
  }

  /// Refreshes [#serviceTime], and delays the next call if it is still below `required`.
  void pollServiceTime(HybridTs required) {
    fetchStatus(_ -> {
      if (required.isAfter(serviceTime)) {
        notBeforeNanos = loop.nanoTime() + SERVICE_TIME_POLL_INTERVAL.toNanos();
      }
    });
  }

  /// Checks that the delegator still serves the shard and refreshes its memory pressure, at most
  /// once per `interval`.
  void probe(Duration interval) {
    long now = loop.nanoTime();
    if (isWatched() && !isCallInFlight() && now - lastProbeNanos >= interval.toNanos()) {
      lastProbeNanos = now;
      fetchStatus(status -> underMemoryPressure = status.shortOfMemory());
    }
  }

  private void fetchStatus(Consumer<ShardStatus> onStatus) {
    NodeId leader = requireLeader();
    call(
        "status of " + vchannel,
        context -> delegators.node(leader).status(context, new FindShardStatus(vchannel, replica)),
        (ShardStatus status) -> {
          serviceTime = status.serviceTime();
          onStatus.accept(status);
        });
  }

  /// Returns the live node that may be serving the shard, or null if no unwatch is necessary.
  ///
  /// @param channelOwner the node to assume if this session has never sent a watch
  @Nullable NodeId nodeToUnwatch(@Nullable NodeId channelOwner) {
    NodeId target = node == null ? channelOwner : node;
    return (state != State.UNWATCHED || parked != null)
            && target != null
            && delegators.contains(target)
        ? target
        : null;
  }

  /// Stops this replica's delegator, or those of all replicas, on `target`.
  ///
  /// @param version above that of all views sent so far
  void unwatch(NodeId target, boolean allReplicas, long version) {
    UnwatchShard request =
        new UnwatchShard(vchannel, allReplicas ? DelegatorService.ALL_REPLICAS : replica, version);
    // The delegator may be gone even if the call fails, so it must get no more reads. It may as
    // well still serve, so the segments of its views stay protected as unconfirmed.
    if (isWatched()) {
      transitionTo(State.UNKNOWN);
      unconfirmed =
          views.unacked() == null ? views.acked() : views.unacked().mergedWith(views.acked());
      views = QueryViewState.EMPTY;
    }
    inherited = false;
    call(
        "unwatch " + vchannel,
        context -> delegators.node(target).unwatch(context, request),
        _ -> markUnwatched());
  }

  void markUnwatched() {
    transitionTo(State.UNWATCHED);
    node = null;
    follows = false;
    needsDiscovery = false;
    serviceTime = HybridTs.ZERO;
    underMemoryPressure = false;
    forgetDelegator();
  }

  /// Discards the watch, so that the shard is watched again.
  private void invalidateWatch(String reason) {
    log.atInfo()
        .addKeyValue("vchannel", vchannel)
        .addKeyValue("replica", replica)
        .addKeyValue("reason", reason)
        .log("shard must be watched again");
    transitionTo(State.UNKNOWN);
    needsDiscovery = false;
    serviceTime = HybridTs.ZERO;
    forgetDelegator();
  }

  private void transitionTo(State next) {
    loop.invariants()
        .check(
            state.canTransitionTo(next),
            "illegal transition of %s from %s to %s",
            vchannel,
            state,
            next);
    state = next;
  }

  private NodeId requireLeader() {
    loop.invariants().check(isWatched(), "%s has no leader in state %s", vchannel, state);
    return Objects.requireNonNull(node);
  }

  private <T> void call(
      String description, Function<CallContext, CompletableFuture<T>> call, Consumer<T> onSuccess) {
    loop.invariants().check(!isCallInFlight(), "a call for %s is already in flight", vchannel);
    Object token = new Object();
    callInFlight = token;
    loop.finish(
        loop.rpc(description, timeout, call),
        (value, error) -> {
          if (!token.equals(callInFlight)) {
            return; // The channel has moved since.
          }
          callInFlight = null;
          if (error == null) {
            failures = 0;
            failureReason = null;
            onSuccess.accept(value);
          } else {
            onFailure(description, error);
          }
          onCallFinished.run();
        });
  }

  private void onFailure(String description, DbException error) {
    failures++;
    failureReason = ErrorText.ofLoad(error);
    notBeforeNanos = loop.nanoTime() + LoadContext.BACKOFF.delayAfterFailures(failures).toNanos();
    if (RetryPolicy.isWorthLogging(failures)) {
      log.atWarn()
          .addKeyValue("call", description)
          .addKeyValue("failures", failures)
          .addKeyValue("reason", error.getMessage())
          .log("delegator call failed; retrying");
    }
    if (!isWatched()) {
      transitionTo(State.UNKNOWN);
      inherited &= !isShardLost(error);
    } else if (isShardLost(error)) {
      invalidateWatch("the delegator no longer serves it");
    } else {
      transitionTo(State.OUT_OF_SYNC);
    }
  }

  private static boolean isShardLost(DbException error) {
    return switch (error.code()) {
      case CHANNEL_NOT_AVAILABLE, CHANNEL_NOT_FOUND, NODE_NOT_FOUND, NODE_OFFLINE -> true;
      default -> false;
    };
  }
}
