package io.elanus.role.coord.load;

import io.elanus.base.error.DbException;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.task.CallOutcome;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.DelegatorService.FindShardStatus;
import io.elanus.wire.service.DelegatorService.ShardStatus;
import io.elanus.wire.service.DelegatorService.UnwatchShard;
import io.elanus.wire.service.DelegatorService.UpdateView;
import io.elanus.wire.service.DelegatorService.WatchShard;
import io.elanus.wire.service.ServiceRegistry;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Makes the calls to one shard's delegator and tracks the state that they leave it in.
///
/// To *watch* a shard is to make a delegator consume its VChannel and serve it. A *view* is a query
/// view: the sealed segments that the delegator reads, and their nodes.
///
/// At most one call is in flight. After a failure the caller must wait for [#backoffNanos].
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
  private final ExponentialBackoff backoff;
  private final VChannel vchannel;
  private final Runnable onCallFinished;

  private State state;
  private QueryViewState views = QueryViewState.EMPTY;

  /// The target of the last watch, whether or not it succeeded.
  private @Nullable NodeId node;

  private boolean callInFlight;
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
      boolean mayBeServing,
      Runnable onCallFinished) {
    this.loop = loop;
    this.delegators = delegators;
    this.timeout = config.channelTimeout();
    this.backoff = config.backoff();
    this.vchannel = vchannel;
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
    return callInFlight;
  }

  /// Returns the node that serves the shard, or null if the shard is not watched.
  @Nullable NodeId leader() {
    return isWatched() ? node : null;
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
    Invariant.check(!isWatched(), "cannot watch %s in state %s", vchannel, state);
    node = target;
    call(
        "watch " + vchannel,
        context -> delegators.node(target).watch(context, request),
        _ -> {
          transitionTo(state == State.UNKNOWN ? State.OUT_OF_SYNC : State.IN_SYNC);
          views = QueryViewState.of(view);
          log.atInfo()
              .addKeyValue("vchannel", vchannel)
              .addKeyValue("node", target)
              .addKeyValue("segments", view.segments().size())
              .log("shard is watched");
          onAcked.run();
        });
  }

  /// Replaces the view of a watched shard. Runs `onAcked` if the call succeeds.
  void updateView(UpdateView request, PlannedView view, Runnable onAcked) {
    NodeId leader = requireLeader();
    views = views.afterSending(view);
    call(
        "update view of " + vchannel,
        context -> delegators.node(leader).updateView(context, request),
        _ -> {
          transitionTo(State.IN_SYNC);
          views = QueryViewState.of(view);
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
  /// once per [#PROBE_INTERVAL].
  void probe() {
    long now = loop.nanoTime();
    if (isWatched() && !callInFlight && now - lastProbeNanos >= PROBE_INTERVAL.toNanos()) {
      lastProbeNanos = now;
      fetchStatus(status -> underMemoryPressure = status.shortOfMemory());
    }
  }

  private void fetchStatus(Consumer<ShardStatus> onStatus) {
    NodeId leader = requireLeader();
    call(
        "status of " + vchannel,
        context -> delegators.node(leader).status(context, new FindShardStatus(vchannel)),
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
    return state != State.UNWATCHED && target != null && delegators.nodes().contains(target)
        ? target
        : null;
  }

  void unwatch(NodeId target) {
    call(
        "unwatch " + vchannel,
        context -> delegators.node(target).unwatch(context, new UnwatchShard(vchannel)),
        _ -> markUnwatched());
  }

  void markUnwatched() {
    transitionTo(State.UNWATCHED);
    node = null;
    views = QueryViewState.EMPTY;
  }

  /// Discards the watch, so that the shard is watched again.
  void invalidateWatch(String reason) {
    log.atInfo()
        .addKeyValue("vchannel", vchannel)
        .addKeyValue("reason", reason)
        .log("shard must be watched again");
    transitionTo(State.UNKNOWN);
    views = QueryViewState.EMPTY;
    serviceTime = HybridTs.ZERO;
  }

  private void transitionTo(State next) {
    Invariant.check(
        state.canTransitionTo(next),
        "illegal transition of %s from %s to %s",
        vchannel,
        state,
        next);
    state = next;
  }

  private NodeId requireLeader() {
    Invariant.check(isWatched(), "%s has no leader in state %s", vchannel, state);
    return Objects.requireNonNull(node);
  }

  private <T> void call(
      String description, Function<CallContext, CompletableFuture<T>> call, Consumer<T> onSuccess) {
    Invariant.check(!callInFlight, "a call for %s is already in flight", vchannel);
    callInFlight = true;
    loop.call(
        description,
        timeout,
        call,
        (CallOutcome<T> outcome) -> {
          callInFlight = false;
          switch (outcome) {
            case CallOutcome.Success<T>(var value) -> {
              failures = 0;
              failureReason = null;
              onSuccess.accept(value);
            }
            case CallOutcome.Failure<T>(var error) -> onFailure(description, error);
          }
          onCallFinished.run();
        });
  }

  private void onFailure(String description, DbException error) {
    failures++;
    failureReason = String.valueOf(error.getMessage());
    notBeforeNanos = loop.nanoTime() + backoff.delayAfterFailures(failures).toNanos();
    if (Integer.bitCount(failures) == 1) { // Only at powers of two, to avoid flooding the log.
      log.atWarn()
          .addKeyValue("call", description)
          .addKeyValue("failures", failures)
          .addKeyValue("reason", failureReason)
          .log("delegator call failed; retrying");
    }
    if (!isWatched()) {
      transitionTo(State.UNKNOWN);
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
