package io.elanus.role.coord.replication;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.DiskBudget;
import io.elanus.base.id.MessageId;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.segment.ImportHolds.Jobs;
import io.elanus.role.coord.task.Repeat;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicationState.Target;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationRequest.Heartbeat;
import io.elanus.wire.service.ReplicationResponse.ChannelLag;
import io.elanus.wire.service.ReplicationResponse.ClusterState;
import io.elanus.wire.service.ReplicationResponse.LinkState;
import io.elanus.wire.service.ReplicationResponse.LinkStatus;
import io.elanus.wire.service.StreamingService.LogEntry;
import io.elanus.wire.service.WalRetention;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Keeps one secondary up to date. Every connection begins by asking the secondary for its state:
///
/// | The secondary | The link |
/// | --- | --- |
/// | follows this cluster in the link's epoch | starts a [LogSession] |
/// | has no data, or an incomplete copy | runs an [InitialCopy] |
/// | is unreachable or is not the configured cluster | is STALLED and asks again |
/// | was promoted in its place | fences this cluster and reports NEEDS_RESYNC |
/// | has other data | reports NEEDS_RESYNC and asks again |
///
/// The link *ends*, and stops retaining the log, when it exceeds the retention limit (rule X-05) or
/// has drained after leaving the topology.
///
/// Confined to the replication loop.
final class Link implements LogSession.Owner {
  private static final Duration HEARTBEAT_INTERVAL = Duration.ofSeconds(1);
  private static final Duration HEARTBEAT_TIMEOUT = Duration.ofSeconds(5);
  private static final Duration LOGIN_RETRY_DELAY = Duration.ofSeconds(5);

  /// How long a cluster that was removed from the topology has to receive its last messages.
  private static final Duration MAX_DRAIN = Duration.ofMinutes(1);

  private static final ExponentialBackoff RECONNECT =
      new ExponentialBackoff(Duration.ofMillis(25), Duration.ofSeconds(1));

  /// Each copy flushes the whole cluster, so it is repeated more slowly.
  private static final ExponentialBackoff RECOPY =
      new ExponentialBackoff(Duration.ofSeconds(1), Duration.ofMinutes(1));

  /// How long the log that is retained for a stuck secondary may keep inserts from the disk.
  private static final Duration MAX_DISK_EXHAUSTION = Duration.ofSeconds(10);

  private static final Duration PROMOTION_CHECK_INTERVAL = Duration.ofSeconds(10);

  private static final String DRAINED = "the link has left the topology";

  /// The services that all links share. `onRetentionChanged` runs when [#retainedFrom] has changed.
  /// `announceFence` completes when no proxy accepts writes any more.
  record Shared(
      ReplicationDeps deps,
      SyncPoints syncPoints,
      ProgressStore store,
      ReplicationConfig config,
      Runnable onRetentionChanged,
      Supplier<CompletableFuture<Void>> announceFence) {}

  private final Shared shared;
  private final ReplicationDeps deps;
  private final PeerClient peer;
  private final LinkHealth health;
  private final CallContext lifetime = newActivity();

  /// When the link ends if it stays stuck on a disk that its log has filled.
  private Deadline diskDeadline;

  private Target target;
  private Deadline drainDeadline = Deadline.NONE;
  private long epoch;
  private @Nullable String ended;

  /// The activity of the current epoch: following the logs, and copying files.
  private CallContext epochWork = newActivity();

  private List<LogFollower> logs = List.of();
  private @Nullable BroadcastGate gate;
  private @Nullable InitialCopy copy;
  private @Nullable LogSession session;

  /// While a copy runs, the positions that it retains.
  private @Nullable List<MessageId> copyStarts;

  private @Nullable DbException transferError;
  private int failures;
  private int failedCopies;
  private boolean saving;
  private boolean beating;
  private volatile boolean isShortOfSpace;

  /// Whether the secondary was force promoted in place of this cluster.
  private boolean superseded;

  private boolean isFenceAnnounced;

  Link(Shared shared, Target target) {
    this.shared = shared;
    this.deps = shared.deps();
    this.target = target;
    this.peer = new PeerClient(deps, target.cluster(), deps.state().config());
    this.health = new LinkHealth(deps, id());

    this.diskDeadline = Deadline.after(deps.clock(), MAX_DISK_EXHAUSTION);
  }

  /// Returns the context of calls that continue until [#cancel].
  static CallContext newActivity() {
    return CallContext.background("replication").withCancellation(new Cancellation());
  }

  static void cancel(CallContext activity) {
    activity.cancellation().cancel(DbException.of(ErrorCode.CANCELED));
  }

  /// Returns whether the link has neither ended nor been closed.
  private boolean isActive() {
    return ended == null && !lifetime.cancellation().isCancelled();
  }

  /// Repeats `step` until it is done or the link is closed.
  private void repeat(
      String description, Duration interval, Supplier<CompletableFuture<Boolean>> step) {
    CompletableFuture<Void> repeating =
        Repeat.untilDone(deps.loop().scheduler(), description + " " + id(), interval, step);
    lifetime.cancellation().onCancel(repeating::completeExceptionally);
  }

  void start() {
    LinkProgress progress = shared.store().of(target);
    ended = progress.ended();
    superseded = progress.superseded();
    if (ended != null) {
      reportEnd(ended);
    } else if (progress.epoch() != 0 && progress.channels().size() != deps.pchannels().size()) {
      end("the number of pchannels has changed");
    } else {
      restoreEpoch();
      connect();
    }
    repeat(
        "checking the link to",
        HEARTBEAT_INTERVAL,
        () -> {
          if (!isGone()) {
            tick();
          }
          return CompletableFuture.completedFuture(isGone());
        });
  }

  String id() {
    return target.cluster().id();
  }

  Target target() {
    return target;
  }

  /// Returns what the last heartbeat has reported. Thread-safe.
  boolean isShortOfSpace() {
    return isShortOfSpace;
  }

  long epoch() {
    return epoch;
  }

  PeerClient peer() {
    return peer;
  }

  ChannelMapping mapping() {
    return new ChannelMapping(deps.pchannels(), target.cluster().pchannels());
  }

  BroadcastGate gate() {
    return Objects.requireNonNull(gate);
  }

  /// Returns whether the link has left the topology and has nothing more to send.
  boolean isGone() {
    return target.draining() && ended != null;
  }

  /// Applies a topology change that keeps the link's id.
  void update(Target updated) {
    target = updated;
    peer.update(target.cluster(), deps.state().config());
    if (target.draining() && ended != null) {
      reportEnd(ended);
    } else if (target.draining() && copy != null) {
      end(DRAINED);
    }
  }

  void close() {
    cancel(lifetime);
    stop();
    health.close();
  }

  private void stop() {
    closeSession();
    cancel(epochWork);
    peer.close();
  }

  /// Returns the first position of the PChannel `index` that the link needs.
  MessageId retainedFrom(int index) {
    if (copyStarts != null) {
      return copyStarts.get(index);
    }
    LinkProgress durable = shared.store().of(target);
    return durable.ended() != null || index >= durable.channels().size()
        ? WalRetention.Retained.NOTHING.from()
        : durable.channels().get(index).next();
  }

  LinkStatus status() {
    return new LinkStatus(
        id(),
        health.state(),
        health.detail(),
        copy == null ? 0 : copy.copiedBytes(),
        copy == null ? 0 : copy.totalBytes(),
        logs.stream()
            .map(log -> new ChannelLag(log.pchannel(), log.lagMs(), log.lagBytes()))
            .toList());
  }

  /// Learns of every append that has been acknowledged so far.
  CompletableFuture<Void> refresh() {
    return isActive() ? Futures.allOf(logs, LogFollower::refresh) : Futures.done();
  }

  /// Returns whether the secondary has confirmed the logs as far as they are known.
  boolean isCaughtUp() {
    return health.state() == LinkState.STREAMING && logs.stream().allMatch(LogFollower::isAtEnd);
  }

  private void restoreEpoch() {
    LinkProgress durable = shared.store().of(target);
    beginEpoch(durable.epoch());
    follow(durable.channels());
  }

  private FileShipper beginEpoch(long next) {
    cancel(epochWork);
    epochWork = newActivity();
    epoch = next;
    transferError = null;
    follow(List.of());
    FileShipper shipper =
        new FileShipper(deps, epochWork, peer, mapping(), epoch, this::onTransferRetried);
    gate = new BroadcastGate(shipper, this::stepAfter);
    return shipper;
  }

  private void onTransferRetried(@Nullable DbException error) {
    transferError = error;
    reportProgress();
  }

  private void follow(List<LinkProgress.Position> positions) {
    logs =
        IntStream.range(0, positions.size())
            .mapToObj(i ->
                new LogFollower(
                    deps, epochWork, deps.pchannels().get(i), positions.get(i), this::step))
            .toList();
    health.observe(logs);
  }

  private void step() {
    if (session != null) {
      session.step();
    }
  }

  // Connecting.

  private void connect() {
    if (!isActive()) {
      return;
    }
    if (target.draining() && epoch == 0) {
      end(DRAINED);
      return;
    }
    Futures.onComplete(
        deps.call(lifetime, HEARTBEAT_TIMEOUT, peer::describe).thenAccept(this::onDescribed),
        (_, failure) -> {
          if (failure != null) {
            onFailed(Futures.errorOf(failure));
          }
        });
  }

  private void onDescribed(ClusterState remote) {
    if (ended != null) {
      return;
    }
    String mismatch =
        TargetChecks.mismatch(
            target.cluster(), remote, target.draining() ? ClusterVersion.MINIMUM : deps.version());
    String obstacle =
        TargetChecks.copyObstacle(deps.state().config(), id(), remote.state(), remote.contents());
    String exposure = TargetChecks.exposure(remote, deps.requiresLogin());
    if (mismatch != null) {
      reconnect(LinkState.STALLED, mismatch);
    } else if (exposure != null && !needsFence(remote)) {
      reconnect(LinkState.STALLED, exposure);
    } else if (remote.channels().size() != deps.pchannels().size()) {
      reconnect(LinkState.STALLED, "the clusters have different numbers of pchannels");
    } else if (epoch != 0 && (target.draining() || follows(remote))) {
      resume(remote);
    } else if (target.draining()) {
      end(DRAINED);
    } else if (needsFence(remote)) {
      fence();
    } else if (isSwitchingOver(remote)) {
      reconnect(
          LinkState.STALLED,
          "cluster "
              + id()
              + " is still applying a switchover; resync it if the former primary is lost");
    } else if (isBeingPromoted(remote)) {
      reconnect(LinkState.STALLED, "cluster " + id() + " is being force promoted");
    } else if (obstacle == null) {
      startCopy();
    } else {
      reconnect(LinkState.NEEDS_RESYNC, obstacle);
    }
  }

  /// A secondary that never had a complete copy cannot take this cluster's place.
  private boolean needsFence(ClusterState remote) {
    return !isFenceAnnounced
        && shared.store().of(target).epoch() != 0
        && remote.id().equals(id())
        && deps.clusterId().equals(remote.state().promotedFrom());
  }

  /// Keeps asking the secondary of an ended link, which may have been promoted during the outage
  /// that ended it.
  private void watchForPromotion() {
    repeat(
        "asking for a promotion of",
        PROMOTION_CHECK_INTERVAL,
        () ->
            target.draining() || superseded
                ? CompletableFuture.completedFuture(true)
                : fenceIfPromoted());
  }

  private CompletableFuture<Boolean> fenceIfPromoted() {
    PeerClient probe = new PeerClient(deps, target.cluster(), deps.state().config());
    return deps.call(lifetime, HEARTBEAT_TIMEOUT, probe::describe)
        .whenComplete((_, _) -> probe.close())
        .thenApply(remote -> {
          if (needsFence(remote)) {
            fence();
          }
          return superseded;
        });
  }

  /// Makes this cluster reject writes, also after a restart, before the link reports the promotion.
  private void fence() {
    superseded = true;
    LinkProgress stored = shared.store().of(target);
    LinkProgress fenced =
        new LinkProgress(stored.linkId(), stored.epoch(), stored.channels(), ended, superseded);
    Futures.detach(
        "fencing the superseded primary",
        deps.retry(lifetime, _ -> shared.store().save(id(), fenced))
            .thenCompose(_ -> deps.retry(lifetime, _ -> shared.announceFence().get()))
            .thenRun(() -> {
              isFenceAnnounced = true;
              connect();
            }));
  }

  private void resume(ClusterState remote) {
    LogSession started =
        new LogSession(deps, new LogSession.Destination(id(), peer, mapping(), epoch), this);
    session = started;
    started.start(logs, remote.channels());
    // Ends a link that has drained already, whose heartbeat the secondary would reject.
    step();
    heartbeat();
  }

  private boolean follows(ClusterState remote) {
    return remote.state().epoch() == epoch
        && remote.channels().stream()
            .map(channel -> channel.log().checkpoint())
            .allMatch(
                checkpoint -> checkpoint != null && checkpoint.follows(deps.clusterId(), epoch));
  }

  /// The channels of a secondary become primary before its catalog does.
  private boolean isBeingPromoted(ClusterState remote) {
    return epoch != 0
        && remote.state().epoch() == epoch
        && remote.channels().stream().anyMatch(channel -> channel.log().checkpoint() == null);
  }

  /// Returns whether one of the two coordinators has yet to learn of a switchover.
  private boolean isSwitchingOver(ClusterState remote) {
    ReplicateConfig topology = remote.state().config();
    return deps.broadcaster().isChangingTopology()
        || !deps.state().targets().contains(target)
        || (epoch == target.id()
            && topology.sourceOf(deps.clusterId()) != null
            && logs.stream().allMatch(log -> log.tick().equals(HybridTs.ZERO)));
  }

  private void reconnect(LinkState state, String reason) {
    reconnect(state, reason, RECONNECT.delay(failures));
  }

  private void reconnect(LinkState state, String reason, Duration delay) {
    closeSession();
    if (isActive()) {
      health.set(state, reason);
      failures++;
      deps.loop().schedule(delay, this::connect);
    }
  }

  private void closeSession() {
    isShortOfSpace = false;
    if (session != null) {
      session.close();
      session = null;
    }
    beating = false;
  }

  /// Reports the state of a link that is connected.
  private void reportProgress() {
    if (copy == null && (session == null || !session.isResumed())) {
      return;
    }
    if (transferError != null) {
      health.set(LinkState.STALLED, String.valueOf(transferError.getMessage()));
    } else {
      health.set(
          copy != null
              ? LinkState.COPYING
              : target.draining() ? LinkState.DRAINING : LinkState.STREAMING,
          "");
    }
  }

  // The initial copy.

  private void startCopy() {
    superseded = false;
    isFenceAnnounced = false;
    Futures.onComplete(
        deps.retry(lifetime, _ -> deps.timestamp(2))
            .thenCompose(now -> ended == null ? copy(now.value()) : Futures.done()),
        (_, failure) -> {
          copy = null;
          retain(null);
          if (!isActive()) {
            return;
          }
          if (failure == null) {
            connect();
            return;
          }
          restoreEpoch();
          health.set(
              LinkState.STALLED,
              "the initial copy failed: " + Futures.errorOf(failure).getMessage());
          deps.loop().schedule(RECOPY.delay(failedCopies++), this::connect);
        });
  }

  private CompletableFuture<Void> copy(long copyId) {
    InitialCopy running = new InitialCopy(beginEpoch(copyId), mapping(), copyId);
    CallContext caller = epochWork;
    copy = running;
    reportProgress();
    return running
        .begin(deps.state().config())
        // Not earlier: the secondary may still finish the previous copy, and then refuses this one.
        .thenCompose(_ ->
            deps.retry(caller, _ -> shared.store().save(id(), LinkProgress.uncopied(target.id()))))
        .thenCompose(_ -> copyFromSyncPoint(running, caller, copyId))
        .thenRun(() -> failedCopies = 0);
  }

  private CompletableFuture<?> copyFromSyncPoint(
      InitialCopy running, CallContext caller, long copyId) {
    retain(Collections.nCopies(deps.pchannels().size(), WalRetention.Retained.EVERYTHING.from()));
    // The rows of an import follow in the log. So would those of a restore, but without the deletes
    // that apply to them.
    SyncPoints.Expectation point =
        shared.syncPoints().expect(copyId, /* withRetained= */ true, Jobs.RESTORES);
    return deps.call(caller, SyncPoints.MAX_WAIT, point::broadcast)
        .thenCompose(capture -> transfer(running, caller, capture))
        .whenComplete((_, _) -> point.close());
  }

  /// Starts following the logs after the sync point, and sends what precedes it.
  private CompletableFuture<?> transfer(
      InitialCopy running, CallContext caller, SyncPoints.Capture capture) {
    List<MessageId> starts =
        deps.pchannels().stream().map(each -> capture.copyOn(each).position().next()).toList();
    retain(starts);
    follow(starts.stream().map(LinkProgress.Position::startingAt).toList());
    return running
        .transfer(capture)
        .thenCompose(_ -> deps.retry(caller, _ -> shared.store().save(id(), progress())))
        .thenCompose(_ -> deps.checkpoint())
        .thenCompose(_ -> running.finish(capture.image()));
  }

  private void retain(@Nullable List<MessageId> starts) {
    copyStarts = starts;
    shared.onRetentionChanged().run();
  }

  // Periodic work.

  private void tick() {
    if (target.draining()
        && drainDeadline.isNone()
        && deps.state().config().cluster(id()) == null) {
      drainDeadline = Deadline.after(deps.clock(), MAX_DRAIN);
    }
    long limitMb = shared.config().maxRetainedMb();
    long lagBytes = logs.stream().mapToLong(LogFollower::lagBytes).sum();
    if (ended == null && lagBytes >> 20 >= limitMb) {
      end(
          "the secondary is more than "
              + limitMb
              + " MB behind (elanus.replication.maxRetainedSize), so its WAL is no longer retained");
    } else if (ended == null && keepsDiskFull(lagBytes)) {
      end(
          "the WAL that was retained for the secondary has filled the disk ("
              + DiskBudget.SETTING
              + ")");
    } else if (drainDeadline.hasPassed(deps.clock())) {
      end(DRAINED);
    }
    if (ended == null
        && copy == null
        && epoch != 0
        && !saving
        && !progress().equals(shared.store().of(target))) {
      saving = true;
      Futures.onComplete(
          deps.call(lifetime, _ -> shared.store().save(id(), progress())),
          (_, _) -> {
            saving = false;
            shared.onRetentionChanged().run();
          });
    }
    heartbeat();
    health.remind();
  }

  /// A draining or superseded link is spared, because its log has writes that the new primary
  /// lacks.
  private boolean keepsDiskFull(long lagBytes) {
    if (!health.isUnhealthy()
        || target.draining()
        || superseded
        || !deps.objects().disk().isExhaustedBy(lagBytes)) {
      diskDeadline = Deadline.after(deps.clock(), MAX_DISK_EXHAUSTION);
    }
    return diskDeadline.hasPassed(deps.clock());
  }

  private LinkProgress progress() {
    return new LinkProgress(
        target.id(), epoch, logs.stream().map(LogFollower::position).toList(), ended, superseded);
  }

  private void heartbeat() {
    LogSession current = session;
    if (current == null || beating) {
      return;
    }
    beating = true;
    Futures.onComplete(
        current.call(
            HEARTBEAT_TIMEOUT,
            context ->
                deps.timestamp(1)
                    .thenCompose(now ->
                        peer.send(context, new Heartbeat(epoch, now, /* advanceIds= */ false)))),
        (response, failure) -> {
          isShortOfSpace = failure == null && response.shortOfSpace();
          if (!current.equals(session)) {
            return;
          }
          beating = false;
          if (failure == null) {
            // A link that fails right after every reconnect must not appear healthy in between.
            if (failures == 0
                || logs.stream().allMatch(LogFollower::isAtEnd)
                || gate().isPreparing()) {
              onSent(0);
            }
          } else if (Futures.errorOf(failure).code() == ErrorCode.DEADLINE_EXCEEDED) {
            // On a slow network the heartbeat queues behind batches, which must not be abandoned.
            health.set(LinkState.STALLED, "cluster " + id() + " does not respond");
          } else {
            onFailed(Futures.errorOf(failure));
          }
        });
  }

  private void end(String reason) {
    ended = reason;
    LinkProgress last = progress();
    stop();
    reportEnd(reason);
    Futures.detach(
        "storing the end of a link",
        deps.retry(lifetime, _ -> shared.store().save(id(), last))
            .thenRun(shared.onRetentionChanged()));
  }

  private void reportEnd(String reason) {
    if (target.draining()) {
      health.close();
    } else {
      health.set(reason.equals(DRAINED) ? LinkState.DRAINING : LinkState.NEEDS_RESYNC, reason);
      watchForPromotion();
    }
  }

  private void stepAfter(CompletableFuture<?> preparation) {
    Futures.onComplete(
        preparation,
        (_, failure) -> {
          if (failure == null) {
            step();
          } else if (session != null) {
            onFailed(Futures.errorOf(failure));
          }
        });
  }

  // Events of the session.

  @Override
  public boolean admits(LogEntry broadcastCopy) {
    return gate().admits(broadcastCopy);
  }

  @Override
  public void onSent(long bytes) {
    failures = 0;
    health.recordSent(bytes);
    diskDeadline = Deadline.after(deps.clock(), MAX_DISK_EXHAUSTION);
    reportProgress();
  }

  @Override
  public void onDrained() {
    end(DRAINED);
  }

  @Override
  public void onFailed(DbException error) {
    if (error.code() == ErrorCode.IO_KEY_NOT_FOUND) {
      end("data that the secondary needs no longer exists: " + error.getMessage());
    } else if (error.code() == ErrorCode.NOT_AUTHENTICATED) {
      // Slowly, because the secondary logs and throttles failed logins.
      reconnect(
          LinkState.STALLED,
          error.getMessage()
              + "; if the password has changed, run `elanus replication add` with the new token",
          LOGIN_RETRY_DELAY);
    } else {
      reconnect(LinkState.STALLED, String.valueOf(error.getMessage()));
    }
  }

  @Override
  public void onDiverged(String reason) {
    reconnect(LinkState.NEEDS_RESYNC, reason);
  }
}
