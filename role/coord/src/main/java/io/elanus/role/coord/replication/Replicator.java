package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.role.coord.context.CoordinatorContext;
import io.elanus.role.coord.context.SubCoordinator;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.meta.ReplicationState.Target;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService.DamagedFile;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.AdmitProtected;
import io.elanus.wire.service.ReplicationRequest.AllocateIds;
import io.elanus.wire.service.ReplicationRequest.AwaitSyncPoint;
import io.elanus.wire.service.ReplicationRequest.BeginBackup;
import io.elanus.wire.service.ReplicationRequest.BeginCopy;
import io.elanus.wire.service.ReplicationRequest.BeginRestore;
import io.elanus.wire.service.ReplicationRequest.BeginStaging;
import io.elanus.wire.service.ReplicationRequest.BroadcastSyncPoint;
import io.elanus.wire.service.ReplicationRequest.ChangeTopology;
import io.elanus.wire.service.ReplicationRequest.ComputeChecksums;
import io.elanus.wire.service.ReplicationRequest.Describe;
import io.elanus.wire.service.ReplicationRequest.Dump;
import io.elanus.wire.service.ReplicationRequest.EndBackup;
import io.elanus.wire.service.ReplicationRequest.EndStaging;
import io.elanus.wire.service.ReplicationRequest.ExpectSyncPoint;
import io.elanus.wire.service.ReplicationRequest.FindStatus;
import io.elanus.wire.service.ReplicationRequest.FindUnreplicated;
import io.elanus.wire.service.ReplicationRequest.FinishCopy;
import io.elanus.wire.service.ReplicationRequest.FinishRestore;
import io.elanus.wire.service.ReplicationRequest.Heartbeat;
import io.elanus.wire.service.ReplicationRequest.ListBackup;
import io.elanus.wire.service.ReplicationRequest.PutObject;
import io.elanus.wire.service.ReplicationRequest.ReadBackup;
import io.elanus.wire.service.ReplicationRequest.Replicate;
import io.elanus.wire.service.ReplicationRequest.RestoreCatalog;
import io.elanus.wire.service.ReplicationRequest.RestoreSegmentAsOf;
import io.elanus.wire.service.ReplicationRequest.RestoreSegments;
import io.elanus.wire.service.ReplicationRequest.Resync;
import io.elanus.wire.service.ReplicationRequest.StageImport;
import io.elanus.wire.service.ReplicationRequest.Verify;
import io.elanus.wire.service.ReplicationRequest.VerifyUpload;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.Accepted;
import io.elanus.wire.service.ReplicationResponse.AllocatedIds;
import io.elanus.wire.service.ReplicationResponse.ClusterState;
import io.elanus.wire.service.ReplicationResponse.ReplicationStatus;
import io.elanus.wire.service.ReplicationResponse.ResyncPlan;
import io.elanus.wire.service.ReplicationResponse.Unreplicated;
import io.elanus.wire.service.ReplicationService;
import io.elanus.wire.service.TsoService.AllocId;
import io.elanus.wire.service.WalRetention;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Runs the replication links of the active coordinator and serves [ReplicationService].
///
/// Thread-safe. Its state is confined to its own loop, the *replication loop*.
public final class Replicator implements ReplicationService, WalRetention, SubCoordinator {
  private static final int MAILBOX_CAPACITY = 1 << 16;
  private static final int MAX_IDS = 1 << 16;
  private static final Duration MAX_VERIFICATION = Duration.ofHours(6);

  /// A secondary's timestamps follow its primary's and never go back, so a wrong clock must not
  /// spread.
  private static final Duration MAX_CLOCK_SKEW = Duration.ofHours(1);

  private final ReplicationDeps deps;
  private final DataLoop loop;
  private final Link.Shared shared;
  private final CopyReceiver receiver;
  private final Verifier verifier;
  private final BackupSource backups;
  private final RestoreReceiver restores;
  private final RestoreStaging staging;
  private final TopologyChecks checks;
  private final Map<String, Link> links = new ConcurrentSkipListMap<>();

  /// The targets whose links are stopped for a resync.
  private final Set<String> resyncing = new TreeSet<>();

  /// The first position of each PChannel that a link needs; empty until the links have started.
  private volatile Map<PChannel, MessageId> retention = Map.of();

  private volatile long lastContactNanos;
  private @Nullable Meter silenceGauge;
  private boolean running;

  /// Creates a replicator, which calls `invalidateProxies` to make all proxies see its [#fence].
  public Replicator(
      ReplicationDeps deps,
      ReplicationConfig config,
      Supplier<CompletableFuture<Void>> invalidateProxies) {
    this.deps = deps;
    this.loop = deps.loop();
    SyncPoints syncPoints = new SyncPoints(deps);
    this.shared =
        new Link.Shared(
            deps,
            syncPoints,
            new ProgressStore(deps.context().store()),
            config,
            this::updateRetention,
            invalidateProxies);
    this.receiver = new CopyReceiver(deps, new ResyncBackup(deps));
    this.backups = new BackupSource(deps, syncPoints);
    this.restores = new RestoreReceiver(deps, receiver, backups);
    this.staging = new RestoreStaging(deps);
    this.verifier = new Verifier(deps, syncPoints);
    this.checks = new TopologyChecks(deps, links::get);
  }

  /// Creates the loop for a [ReplicationDeps].
  public static DataLoop newLoop(CoordinatorContext context) {
    return DataLoop.of(
        context.deps().runtime().threads(),
        "coord/replication",
        MAILBOX_CAPACITY,
        context.store().invariants());
  }

  /// Registers the ack callback of the SyncPoint message.
  public void register(AckCallbacks registry) {
    registry.on(Message.SyncPoint.class, shared.syncPoints()::onAcked);
  }

  /// Returns why this cluster must reject writes although it has the primary role, or null: one of
  /// its secondaries has been force promoted in its place (rule X-04).
  public @Nullable String fence() {
    for (Target target : deps.state().targets()) {
      if (!target.draining() && shared.store().of(target).superseded()) {
        return "cluster is not primary, cannot write: %s was force promoted in its place; write to %1$s and resync this cluster from it, or separate them with 'elanus replication remove --target %1$s'"
            .formatted(target.cluster().id());
      }
    }
    return null;
  }

  public boolean isSecondaryShortOfSpace() {
    return links.values().stream().anyMatch(Link::isShortOfSpace);
  }

  /// Returns the Unix time at which the last backup was completed, or 0 if there was none.
  public long lastBackupMs() {
    return backups.completedMs;
  }

  public TopologyChecks checks() {
    return checks;
  }

  @Override
  public CompletableFuture<Void> start() {
    return shared
        .store()
        .load()
        .thenCompose(_ -> backups.load())
        .thenCompose(_ ->
            loop.submit(() -> {
              running = true;
              lastContactNanos = loop.nanoTime();
              silenceGauge =
                  Gauge.builder("elanus_replication_silence_seconds", () -> silenceMs() / 1000.0)
                      .description(
                          "Seconds since a secondary last heard from its primary; 0 on a primary.")
                      .register(deps.metrics());
              staging.sweepLater();
              reconcile();
              return Futures.done();
            }));
  }

  @Override
  public void close() {
    loop.post(() -> {
      running = false;
      links.values().forEach(Link::close);
      links.clear();
      if (silenceGauge != null) {
        deps.metrics().remove(silenceGauge);
      }
    });
    loop.close();
  }

  @Override
  public void replicationChanged() {
    lastContactNanos = loop.nanoTime();
    loop.post(this::reconcile);
  }

  /// Starts, updates and stops links to match the catalog.
  private void reconcile() {
    if (!running) {
      return;
    }
    Map<String, Target> wanted = new TreeMap<>();
    deps.state().targets().forEach(target -> wanted.put(target.cluster().id(), target));
    wanted.keySet().removeAll(resyncing);
    for (Link link : List.copyOf(links.values())) {
      Target target = wanted.get(link.id());
      if (target == null || target.id() != link.target().id()) {
        links.remove(link.id());
        link.close();
      } else {
        link.update(target);
      }
    }
    wanted.forEach((id, target) -> {
      if (!links.containsKey(id)) {
        Link link = new Link(shared, target);
        links.put(id, link);
        link.start();
      }
    });
    updateRetention();
  }

  private void updateRetention() {
    Map<PChannel, MessageId> updated = new TreeMap<>();
    for (int i = 0; running && i < deps.pchannels().size(); i++) {
      MessageId from = Retained.NOTHING.from();
      for (Link link : links.values()) {
        from = from.isAfter(link.retainedFrom(i)) ? link.retainedFrom(i) : from;
      }
      updated.put(deps.pchannels().get(i), from);
    }
    retention = updated;
  }

  /// Returns the first position of `pchannel` that a secondary may still need.
  public MessageId retainedFrom(PChannel pchannel) {
    return retention.getOrDefault(pchannel, Retained.EVERYTHING.from());
  }

  @Override
  public CompletableFuture<Retained> retained(CallContext context, FindRetained request) {
    return loop.supply(() -> {
      // A switchover starts links at its own message, of which the catalog learns only later.
      boolean changing = deps.broadcaster().isChangingTopology();
      reconcile();
      return changing ? Retained.EVERYTHING : new Retained(retainedFrom(request.pchannel()));
    });
  }

  @Override
  public CompletableFuture<ReplicationResponse> call(
      CallContext context, ReplicationRequest request) {
    // Composing turns any exception about a malformed request into an error response.
    return loop.submit(() -> Futures.done().thenCompose(_ -> serve(context, request)))
        .thenApply(result ->
            result instanceof ReplicationResponse response ? response : Accepted.INSTANCE);
  }

  private CompletableFuture<?> serve(CallContext context, ReplicationRequest request) {
    if (!running) {
      throw DbException.withMessageSuffix(
          ErrorCode.SERVICE_NOT_READY, "the coordinator is not serving");
    }
    return switch (request) {
      case FindStatus _ -> CompletableFuture.completedFuture(status());
      case Verify r -> verifier.verify(context, requireLink(r.target()));
      case Resync r -> resync(context, r);
      case BeginBackup _ -> backups.begin(context);
      case ListBackup r -> backups.list(r);
      case ReadBackup r -> backups.read(r);
      case EndBackup r -> r.complete() ? backups.complete(r.id()) : backups.end(r.id());
      case AdmitProtected _ -> restores.admitProtected(shared.config().protection());
      case BeginRestore r -> restores.begin(context, r);
      case VerifyUpload r -> onUpload(r.copyId(), r.path(), () -> receiver.verify(r.path()));
      case RestoreSegmentAsOf r -> restores.restore(context, r);
      case FinishRestore r -> restores.finish(r);
      case BeginStaging r -> {
        requirePrimary();
        yield staging.begin(context, r);
      }
      case EndStaging r -> staging.end(r.id());
      case Describe _ -> deps.logs(context).thenApply(this::describe);
      case Heartbeat r -> onLink(r.epoch(), () -> onHeartbeat(r));
      case BeginCopy r -> receiver.begin(r);
      case RestoreCatalog r -> onLink(r.copyId(), () -> receiver.restore(r));
      // The sender does not repeat what has been acknowledged.
      case RestoreSegments r ->
          onLink(r.copyId(), () -> receiver.restore(r).thenCompose(_ -> deps.checkpoint()));
      case FinishCopy r -> receiver.finish(r);
      case AllocateIds r -> onLink(r.epoch(), () -> allocateIds(context, r.count()));
      case PutObject r -> onUpload(r.epoch(), r.key(), () -> receiver.put(r));
      case StageImport r ->
          onLink(
              r.epoch(),
              () -> deps.imports().stage(r.job(), r.file()).thenCompose(_ -> deps.checkpoint()));
      case ExpectSyncPoint r ->
          onLink(
              r.epoch(),
              () -> {
                verifier.expect(r.id());
                return Futures.done();
              });
      case AwaitSyncPoint r -> shared.syncPoints().settled(r.id());
      case BroadcastSyncPoint r -> verifier.broadcastFor(context, requireLink(r.target()), r.id());
      case ComputeChecksums r -> verifier.checksums(context, r.id());
      case FindUnreplicated r ->
          new UnreplicatedWrites(deps, context).find(progressOf(r.target()), r.salvage());
      case ChangeTopology _ -> throw DbException.invalid("a topology is changed through DDL");
      case Replicate _, Dump _ -> throw DbException.invalid("a coordinator does not serve the log");
    };
  }

  private ClusterState describe(List<ReplicationResponse.ChannelLog> logs) {
    return new ClusterState(
        deps.clusterId(),
        publicState(),
        logs,
        deps.contents(),
        /* requiresLogin= */ false,
        deps.version());
  }

  /// Runs a request of the primary, provided that this cluster still follows it in `epoch`.
  private CompletableFuture<?> onLink(long epoch, Supplier<CompletableFuture<?>> request) {
    ReplicationState state = deps.state();
    if (epoch == 0 || (epoch != state.epoch() && epoch != state.copyId())) {
      throw DbException.invalid(
          "cluster " + deps.clusterId() + " does not follow the sender in epoch " + epoch);
    }
    lastContactNanos = loop.nanoTime();
    return request.get();
  }

  private CompletableFuture<?> onUpload(
      long epoch, String key, Supplier<CompletableFuture<?>> request) {
    if (!key.startsWith(RestoreStaging.ROOT)) {
      return onLink(epoch, request);
    }
    staging.renew(epoch, key);
    return request.get();
  }

  private CompletableFuture<Accepted> onHeartbeat(Heartbeat request) {
    return advanceClock(request.now())
        .thenCompose(_ -> request.advanceIds() ? deps.tso().advanceIdsToNow() : Futures.done())
        .thenApply(_ -> new Accepted(deps.objects().disk().isLow()));
  }

  private CompletableFuture<Void> advanceClock(HybridTs now) {
    long aheadMs = now.physicalMs() - loop.wallMs();
    if (aheadMs > MAX_CLOCK_SKEW.toMillis()) {
      throw DbException.invalid(
          "the primary's clock is %d s ahead of that of cluster %s"
              .formatted(aheadMs / 1000, deps.clusterId()));
    }
    return deps.tso().advanceTo(now);
  }

  private CompletableFuture<AllocatedIds> allocateIds(CallContext context, int count) {
    if (count < 1 || count > MAX_IDS) {
      throw DbException.outOfRange("id count", count, 1, MAX_IDS);
    }
    return deps.tso()
        .allocId(context, new AllocId(count))
        .thenApply(ids -> new AllocatedIds(ids.first()));
  }

  private long silenceMs() {
    return deps.state().source() == null ? 0 : (loop.nanoTime() - lastContactNanos) / 1_000_000;
  }

  private ReplicationState publicState() {
    ReplicationState state = deps.state();
    return new ReplicationState(
        state.config().withoutTokens(),
        state.source(),
        state.epoch(),
        state.copyId(),
        state.promotedFrom(),
        List.of(),
        state.restore());
  }

  private ReplicationStatus status() {
    reconcile();
    return new ReplicationStatus(
        deps.clusterId(),
        publicState(),
        silenceMs(),
        links.values().stream().filter(link -> !link.isGone()).map(Link::status).toList());
  }

  /// Describes the links whose secondary has not confirmed all writes that precede this call.
  public CompletableFuture<List<String>> pendingWork() {
    return loop.submit(() -> Futures.allOf(links.values(), Link::refresh))
        .thenCompose(_ -> loop.supply(this::laggingLinks));
  }

  private List<String> laggingLinks() {

    return links.values().stream()
        .filter(link -> !link.isGone() && !link.isCaughtUp())
        .map(Link::status)
        .map(link ->
            "replicate to %s: %s %s".formatted(link.target(), link.state(), link.detail()).strip())
        .toList();
  }

  private Link requireLink(String target) {
    requirePrimary();
    Link link = links.get(target);
    if (link == null || link.target().draining()) {
      throw DbException.invalid("cluster " + deps.clusterId() + " has no secondary " + target);
    }
    return link;
  }

  private void requirePrimary() {
    deps.state().requireNoRestore();
    if (!deps.state().isPrimary()) {
      throw DbException.invalid(
          "cluster "
              + deps.clusterId()
              + " is a secondary; send the request to its primary "
              + deps.state().source());
    }
  }

  private @Nullable LinkProgress progressOf(String target) {
    Link link = links.get(target);
    return link == null ? null : shared.store().of(link.target());
  }

  // Resync.

  /// Plans twice, because either cluster can change its role while this one's data is verified.
  private CompletableFuture<ResyncPlan> resync(CallContext caller, Resync request) {
    CompletableFuture<ResyncPlan> plan = resync(caller, request, /* discards= */ false);
    return request.apply()
        ? plan.thenCompose(_ -> verifySource(caller))
            .thenCompose(_ -> resync(caller, request, /* discards= */ true))
        : plan;
  }

  private CompletableFuture<ResyncPlan> resync(
      CallContext caller, Resync request, boolean discards) {
    requirePrimary();
    ReplicateConfig topology = request.topology().withTokensOf(deps.state().config());
    deps.rules().check(deps.state().config(), topology);
    Cluster target = topology.cluster(request.target());
    if (target == null || !deps.clusterId().equals(topology.sourceOf(target.id()))) {
      throw DbException.invalid(
          "the topology has no link from " + deps.clusterId() + " to " + request.target());
    }
    // Only a current member may see the other clusters' tokens before an operator has confirmed it.
    Cluster member = deps.state().config().cluster(target.id());
    boolean isMember =
        member != null && member.connection().uri().equals(target.connection().uri());
    PeerClient peer = new PeerClient(deps, target, isMember ? topology : ReplicateConfig.NONE);
    CompletableFuture<ResyncPlan> plan =
        checks
            .describe(caller, peer, target, topology)
            .thenCompose(remote -> plan(caller, peer, remote));
    return plan.thenAccept(found -> checkConfirmed(request, found))
        .thenCompose(_ -> discards ? discard(caller, peer, target.id(), topology) : Futures.done())
        .thenCompose(_ -> plan)
        .whenComplete((_, _) -> peer.close());
  }

  /// The target of a resync may have the only intact copy of what is damaged here.
  private CompletableFuture<Void> verifySource(CallContext caller) {
    return deps.call(caller, MAX_VERIFICATION, deps.scrubber()::verifyAll)
        .thenAccept(status -> {
          for (DamagedFile file : status.damaged()) {
            if (!file.rebuilt()) {
              throw DbException.withExactMessage(
                  ErrorCode.DATA_INTEGRITY,
                  "nothing was discarded, because the primary's data failed verification: "
                      + file.problem()
                      + "; if 'elanus verify' confirms damage, promote a secondary instead");
            }
          }
        });
  }

  private static void checkConfirmed(Resync request, ResyncPlan plan) {
    if (request.apply() && plan.warning() != null && !request.force()) {
      throw DbException.invalid(
          plan.warning()
              + ", so it probably has the newer data; to discard it anyway, add --force");
    }
  }

  private CompletableFuture<ResyncPlan> plan(
      CallContext caller, PeerClient peer, ClusterState remote) {
    String warning =
        TargetChecks.resyncWarning(deps.clusterId(), deps.state(), deps.contents(), remote);
    if (!remote.id().equals(deps.state().promotedFrom())
        || deps.clusterId().equals(remote.state().source())) {
      return CompletableFuture.completedFuture(new ResyncPlan(remote.contents(), warning, null));
    }
    return deps.retry(caller, deps::logs)
        .thenApply(logs ->
            logs.stream().map(each -> each.log().salvage()).filter(Objects::nonNull).toList())
        .thenCompose(salvage ->
            deps.call(
                caller,
                SyncPoints.MAX_WAIT,
                context ->
                    peer.call(
                        context,
                        new FindUnreplicated(deps.clusterId(), salvage),
                        Unreplicated.class)))
        .thenApply(writes -> new ResyncPlan(remote.contents(), warning, writes));
  }

  /// Empties the target. Its link then finds an incomplete copy and begins a new one.
  private CompletableFuture<Void> discard(
      CallContext caller, PeerClient peer, String target, ReplicateConfig topology) {
    Link link = links.get(target);
    if (!resyncing.add(target)) {
      throw DbException.invalid("cluster " + target + " is being resynced already");
    }
    reconcile();
    return deps.retry(
            caller,
            _ ->
                link == null
                    ? CompletableFuture.completedFuture(true)
                    : shared.store().save(target, LinkProgress.uncopied(link.target().id())))
        .thenCompose(_ -> deps.retry(caller, _ -> deps.timestamp(2)))
        .thenCompose(now ->
            deps.retry(
                caller,
                context ->
                    peer.send(context, new BeginCopy(topology, now.value(), /* discard= */ true))))
        .whenComplete((_, _) -> {
          resyncing.remove(target);
          reconcile();
        })
        .thenAccept(_ -> {});
  }
}
