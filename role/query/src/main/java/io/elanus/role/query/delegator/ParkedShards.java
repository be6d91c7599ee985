package io.elanus.role.query.delegator;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService.ParkShard;
import io.elanus.wire.service.DelegatorService.WatchShard;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import io.elanus.wire.service.QueryNodeService.ReleaseSegments;
import io.elanus.wire.service.ReadRequest;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.ToLongFunction;

/// Serves the shards of closed collections while no coordinator can reopen them (rule C-09).
///
/// It keeps the coordinator's last description of each shard. A read then loads the segments into
/// this process and replays the WAL from their checkpoint. No QueryNode takes part, so the next
/// coordinator has nothing to reconcile: its first call for the shard discards the delegator.
///
/// Thread-safe.
public final class ParkedShards {
  private static final int MAX_SHARDS = 16_384;

  /// The time that a coordinator has to reopen a shard after a read was rejected.
  private static final Duration REOPEN_GRACE = Duration.ofSeconds(1);

  private static final class Parked {
    final ParkShard plan;
    final long term;
    Deadline grace = Deadline.NONE;

    /// Has failed unless the shard is open or opening.
    CompletableFuture<ShardDelegator> opened =
        CompletableFuture.failedFuture(DbException.of(ErrorCode.CHANNEL_NOT_AVAILABLE));

    Parked(ParkShard plan, long term) {
      this.plan = plan;
      this.term = term;
    }
  }

  private final DelegatorDeps deps;
  private final ToLongFunction<PChannel> terms;
  private final BooleanSupplier hasCoordinator;
  private final boolean isLatestUsual;

  @GuardedBy("this")
  private final Map<VChannel, Parked> shards = new HashMap<>();

  /// Creates an empty set.
  ///
  /// @param deps has a QueryNode of its own, under the id [ParkShard#NODE]
  /// @param terms returns the term of a channel, or throws if this node does not own it
  /// @param isLatestUsual whether proxies go without a timestamp even if they can get one (C-13)
  public ParkedShards(
      DelegatorDeps deps,
      ToLongFunction<PChannel> terms,
      BooleanSupplier hasCoordinator,
      boolean isLatestUsual) {
    this.isLatestUsual = isLatestUsual;
    this.deps = deps;
    this.terms = terms;
    this.hasCoordinator = hasCoordinator;
  }

  synchronized void park(VChannel vchannel, ParkShard plan) {
    long term = terms.applyAsLong(vchannel.pchannel());
    discard(vchannel, plan.version());
    // Loading another partition does not wait for the new plan, so the old one could lack its rows.
    if (plan.watch().load().wholeCollection() && shards.size() < MAX_SHARDS) {
      shards.putIfAbsent(vchannel, new Parked(plan, term));
      Objects.requireNonNull(deps.tail()).demandTick(vchannel, plan.watch().view().readableFrom());
    }
  }

  /// Forgets a shard and stops its delegator, unless it was parked after `version`.
  synchronized void discard(VChannel vchannel, long version) {
    Parked parked = shards.get(vchannel);
    if (parked != null && parked.plan.version() <= version) {
      shards.remove(vchannel);
      Futures.onSuccess(parked.opened, ShardDelegator::stop);
    }
  }

  /// Returns the delegator for a read, or fails with `CHANNEL_NOT_AVAILABLE` so that the proxy asks
  /// the coordinator.
  synchronized CompletableFuture<ShardDelegator> open(
      ReadRequest read, BiFunction<WatchShard, DelegatorDeps, ShardDelegator> start) {
    VChannel vchannel = read.scope().vchannel();
    Parked parked = shards.get(vchannel);
    // An owner in between may have been told of imported rows, which are not in the WAL.
    if (parked == null || parked.term != terms.applyAsLong(vchannel.pchannel())) {
      return CompletableFuture.failedFuture(ShardDelegator.unavailable(vchannel));
    }
    // A proxy that gets no timestamp knows of the outage before the leader's lease has expired. A
    // client's own timestamp looks the same, and only a rejection makes the coordinator reopen.
    Clock clock = deps.threads().clock();
    parked.grace = parked.grace.earlier(Deadline.after(clock, REOPEN_GRACE));
    boolean isOverdue =
        read.guarantee().latest() && !isLatestUsual && parked.grace.hasPassed(clock);
    if (parked.opened.isCompletedExceptionally() && (isOverdue || !hasCoordinator.getAsBoolean())) {
      parked.opened = open(parked.plan, deps, start);
    }
    return parked.opened.exceptionally(failure -> {
      throw ShardDelegator.unavailable(vchannel).causedBy(failure);
    });
  }

  /// Loads the segments of `plan` into the QueryNode of `deps`, and returns their delegator once it
  /// has caught up with the WAL.
  static CompletableFuture<ShardDelegator> open(
      ParkShard plan,
      DelegatorDeps deps,
      BiFunction<WatchShard, DelegatorDeps, ShardDelegator> start) {
    QueryNodeService node = deps.nodes().node(ParkShard.NODE);
    CallContext context =
        CallContext.background("open " + plan.watch().recovery().checkpoint().vchannel());
    List<LoadSegment> segments = plan.segments();
    var release =
        new ReleaseSegments(
            segments.stream().map(each -> each.segment().id()).toList(), /* epoch= */ 0);
    // The delegator has its own references to the segments, so they are freed when it stops.
    return Futures.allOf(segments, segment -> node.load(context, segment))
        .thenApply(_ -> start.apply(plan.watch(), deps))
        .thenCompose(shard -> shard.caughtUp().thenApply(_ -> shard))
        .whenComplete((_, _) ->
            Futures.detach(
                "releasing the segments of a parked shard", node.release(context, release)));
  }
}
