package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationResponse.ClusterState;
import io.elanus.wire.service.ReplicationResponse.LinkState;
import io.elanus.wire.service.ReplicationResponse.LinkStatus;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The preconditions of topology changes, and the waits that follow them. A rejected change throws
/// PARAMETER_INVALID, or the error of the cluster that could not be asked.
///
/// Thread-safe. Its futures run on the replication loop.
public final class TopologyChecks {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(10);
  private static final Duration DESCRIBE_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration MAX_CATCH_UP_WAIT = Duration.ofSeconds(30);
  private static final Duration MAX_ARRIVAL_WAIT = Duration.ofMinutes(2);
  private static final Duration MAX_COPY_WAIT = Duration.ofSeconds(10);

  /// Writes pause until the new primary has caught up, so a switchover starts only below this lag.
  private static final long MAX_SWITCHOVER_LAG_MS = 1_000;

  private final ReplicationDeps deps;
  private final Function<String, @Nullable Link> links;

  TopologyChecks(ReplicationDeps deps, Function<String, @Nullable Link> links) {
    this.deps = deps;
    this.links = links;
  }

  /// Performs the checks that need other clusters, before a primary takes the cluster lock.
  public CompletableFuture<Void> prepare(CallContext context, ReplicateConfig after) {
    return deps.loop()
        .submit(() -> {
          ReplicateConfig before = deps.state().config();
          deps.rules().check(before, after);
          if (isSwitchover(after)) {
            return awaitCatchUp(context, Objects.requireNonNull(after.primary()));
          }
          List<Cluster> targets =
              after.clusters().stream()
                  .filter(each -> deps.clusterId().equals(after.sourceOf(each.id())))
                  .toList();
          return Futures.forEach(
              targets,
              target ->
                  isTarget(target.id()) && target.equals(before.cluster(target.id()))
                      ? Futures.done()
                      : checkTarget(context, target, after));
        });
  }

  /// Describes the secondaries that are not known to have the cluster version `version`.
  public CompletableFuture<List<String>> outdatedSecondaries(int version) {
    return deps.loop()
        .submit(() ->
            Futures.allAsList(
                deps.state().targets().stream()
                    .filter(target -> !target.draining())
                    .map(target -> versionObstacle(target.cluster(), version))
                    .toList()))
        .thenApply(found -> found.stream().flatMap(Optional::stream).toList());
  }

  private CompletableFuture<Optional<String>> versionObstacle(Cluster target, int version) {
    PeerClient peer = new PeerClient(deps, target, deps.state().config());
    return deps.loop()
        .rpc("a replication call", DESCRIBE_TIMEOUT, peer::describe)
        .handle((remote, failure) -> {
          peer.close();
          return Optional.ofNullable(
              failure == null
                  ? TargetChecks.mismatch(target, remote, version)
                  : "the version of the secondary "
                      + target.id()
                      + " is unknown: "
                      + Futures.errorOf(failure).getMessage());
        });
  }

  private boolean isTarget(String id) {
    return deps.clusterId().equals(deps.state().config().sourceOf(id));
  }

  private boolean isSwitchover(ReplicateConfig after) {
    String source = after.sourceOf(deps.clusterId());
    return source != null && isTarget(source);
  }

  private CompletableFuture<?> checkTarget(
      CallContext caller, Cluster target, ReplicateConfig after) {
    PeerClient peer = new PeerClient(deps, target, ReplicateConfig.NONE);
    return describe(caller, peer, target, after)
        .whenComplete((_, _) -> peer.close())
        .thenAccept(remote -> {
          String obstacle =
              TargetChecks.copyObstacle(after, target.id(), remote.state(), remote.contents());
          if (obstacle != null && !isTarget(target.id())) {
            throw DbException.invalid(
                obstacle + ". Only `elanus replication resync` replaces the data of a cluster");
          }
        });
  }

  /// Returns the state of `target` after checking that it is that cluster and would stay
  /// accessible.
  CompletableFuture<ClusterState> describe(
      CallContext caller, PeerClient peer, Cluster target, ReplicateConfig topology) {
    return deps.call(caller, DESCRIBE_TIMEOUT, peer::describe)
        .exceptionallyCompose(failure ->
            CompletableFuture.failedFuture(
                DbException.invalid(
                    "cannot replicate to cluster "
                        + target.id()
                        + ": "
                        + Futures.errorOf(failure).getMessage())))
        .thenCompose(remote ->
            deps.call(
                caller,
                _ ->
                    deps.loop()
                        .blocking(() -> {
                          TargetChecks.require(
                              TargetChecks.mismatch(target, remote, deps.version()));
                          TargetChecks.require(TargetChecks.exposure(remote, deps.requiresLogin()));
                          TargetChecks.require(
                              TargetChecks.lockout(
                                  remote, topology, deps.catalog().rbac().current()));
                          return remote;
                        })));
  }

  private CompletableFuture<Void> awaitCatchUp(CallContext context, String target) {
    return deps.loop()
        .poll(
            POLL_INTERVAL,
            patience(context, MAX_CATCH_UP_WAIT),
            () -> switchoverObstacle(target) == null)
        .thenRun(() -> TargetChecks.require(switchoverObstacle(target)));
  }

  private @Nullable String switchoverObstacle(String target) {
    Link link = links.apply(target);
    LinkStatus status = link == null ? null : link.status();
    if (status == null || status.state() != LinkState.STREAMING) {
      return "cannot switch over to "
          + target
          + ": its link is "
          + (status == null
              ? "not running"
              : status.state() + (status.detail().isEmpty() ? "" : " (" + status.detail() + ")"));
    }
    if (status.lagMs() > MAX_SWITCHOVER_LAG_MS) {
      return "cannot switch over to %s: it is %d ms behind".formatted(target, status.lagMs());
    }
    return importObstacle();
  }

  private @Nullable String importObstacle() {
    List<Long> jobs = deps.imports().undecidedJobs();
    return jobs.isEmpty()
        ? null
        : "cannot switch over while import job "
            + jobs.getFirst()
            + " is running; wait for it, or commit or abort it";
  }

  /// Returns how long a request may wait, leaving time for its remaining steps.
  private Duration patience(CallContext context, Duration max) {
    Duration half = context.deadline().remaining(deps.clock()).dividedBy(2);
    return half.compareTo(max) < 0 ? half : max;
  }

  /// Validates a change while the primary holds the cluster lock, and returns its message.
  ///
  /// @param now a recent timestamp, which becomes the epoch of the links that a switchover starts
  public Message.AlterReplicateConfig change(ReplicateConfig after, HybridTs now) {
    ReplicationState state = deps.state();
    deps.rules().check(state.config(), after);
    String source = after.sourceOf(deps.clusterId());
    if (isSwitchover(after)) {
      TargetChecks.require(importObstacle());
      if (after.clusters().stream().anyMatch(each -> state.config().cluster(each.id()) == null)) {
        throw DbException.invalid("a switchover cannot add a cluster; add it afterwards");
      }
    } else if (source != null) {
      if (state.hasSecondaries() || !deps.contents().isEmpty()) {
        throw DbException.invalid(
            "cluster %s cannot become a secondary of %s: it has %s; use `elanus replication resync` on %s to replace its data"
                .formatted(
                    deps.clusterId(),
                    source,
                    deps.contents().isEmpty() ? "secondaries" : deps.contents(),
                    source));
      }
      return new Message.AlterReplicateConfig(after, /* forcePromote= */ false);
    }
    return new Message.AlterReplicateConfig(
        after, /* forcePromote= */ false, now.value(), /* copyId= */ 0);
  }

  /// Validates a force promotion while the secondary holds the cluster lock, and returns its
  /// message.
  public Message.AlterReplicateConfig promotion(ReplicateConfig requested) {
    deps.state().requireNoRestore();
    ReplicateConfig promoted = deps.rules().promote(deps.state().config(), requested);
    if (deps.state().copyId() != 0
        && !(deps.contents().isEmpty() && deps.catalog().retentions().isEmpty())) {
      throw DbException.invalid(
          "cluster "
              + deps.clusterId()
              + " cannot be promoted: its initial copy is incomplete, so collections may lack rows; add it to its primary again, resync it, or delete its data");
    }
    return new Message.AlterReplicateConfig(promoted, /* forcePromote= */ true);
  }

  /// Returns whether the cluster has the topology `requested`, or, for a promotion, stands alone.
  public boolean isApplied(ReplicateConfig requested, boolean forcePromote) {
    ReplicateConfig current = deps.state().config();
    return forcePromote
        ? current.links().isEmpty() && current.cluster(deps.clusterId()) != null
        : !requested.clusters().isEmpty() && current.isEquivalent(requested.withTokensOf(current));
  }

  /// Waits until a secondary has received the topology `requested` from its primary.
  public CompletableFuture<Void> awaitArrival(CallContext context, ReplicateConfig requested) {
    return deps.loop()
        .submit(() -> {
          deps.state().requireNoRestore();
          deps.rules().check(deps.state().config(), requested);
          return deps.loop()
              .poll(
                  POLL_INTERVAL,
                  patience(context, MAX_ARRIVAL_WAIT),
                  () -> isApplied(requested, false) || context.cancellation().isCancelled());
        })
        .thenAccept(_ -> {
          if (!isApplied(requested, false)) {
            throw DbException.withExactMessage(
                ErrorCode.UNEXPECTED,
                "cluster is not primary, and its primary "
                    + deps.state().source()
                    + " has not sent this topology; send the request to the primary, or force promote this cluster");
          }
        });
  }

  /// Waits briefly for the links of a new topology, so that a small secondary is usable on return.
  public CompletableFuture<?> awaitLinks(CallContext context) {
    return deps.loop()
        .poll(
            POLL_INTERVAL,
            patience(context, MAX_COPY_WAIT),
            () ->
                deps.state().targets().stream()
                    .allMatch(target -> {
                      Link link = links.apply(target.cluster().id());
                      return link != null
                          && (link.isGone()
                              || link.status().state() == LinkState.NEEDS_RESYNC
                              || (!target.draining()
                                  && link.status().state() == LinkState.STREAMING));
                    }));
  }
}
