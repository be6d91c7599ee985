package io.elanus.cli.replication;

import com.google.protobuf.ByteString;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.SystemClock;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.frontend.grpc.convert.ReplicateConfigConverter;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import io.elanus.wire.meta.ReplicateConfig.Link;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.UpdateReplicateConfigurationRequest;
import io.elanus.wire.proto.replication.ManageRequest;
import io.elanus.wire.proto.replication.ReplicationGrpc;
import io.elanus.wire.service.ReplicationCodec;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.ChangeTopology;
import io.elanus.wire.service.ReplicationRequest.Describe;
import io.elanus.wire.service.ReplicationRequest.FindStatus;
import io.elanus.wire.service.ReplicationRequest.Resync;
import io.elanus.wire.service.ReplicationRequest.Verify;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.ClusterState;
import io.elanus.wire.service.ReplicationResponse.LinkState;
import io.elanus.wire.service.ReplicationResponse.LinkStatus;
import io.elanus.wire.service.ReplicationResponse.ReplicationStatus;
import io.elanus.wire.service.ReplicationResponse.ResyncPlan;
import io.elanus.wire.service.ReplicationResponse.Verification;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Manages the replication of a running cluster through its client port. Each operation returns
/// whether it succeeded, or throws [CommandException] with the reason.
///
/// Not thread-safe. Methods block.
public final class ReplicationAdmin {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final Duration CHANGE_TIMEOUT = Duration.ofMinutes(2);
  private static final Duration LONG_TIMEOUT = Duration.ofHours(6);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
  private static final Duration PROGRESS_INTERVAL = Duration.ofSeconds(2);

  /// A secondary hears from its primary every second.
  private static final long MAX_SILENCE_MS = 10_000;

  /// How a cluster joins the topology.
  ///
  /// @param targetToken the credentials for the joining cluster
  /// @param advertisedUri the primary's URI as other clusters see it, or null for the one in use
  /// @param awaitCopy whether to wait until the initial copy has finished
  public record Joining(String targetToken, @Nullable String advertisedUri, boolean awaitCopy) {}

  private final Clock clock = SystemClock.INSTANCE;
  private final ApiClient client;
  private final Consumer<String> out;
  private final Consumer<String> progress;

  /// Manages the cluster of `client`, passes results to `out` and reports long waits to `progress`.
  public ReplicationAdmin(ApiClient client, Consumer<String> out, Consumer<String> progress) {
    this.client = client;
    this.out = out;
    this.progress = progress;
  }

  /// Prints the status. Succeeds unless a link is unhealthy or a secondary has lost its primary.
  public boolean status(boolean json) {
    ReplicationStatus status = status(client);
    out.accept(
        json
            ? new String(WireJson.write(status), StandardCharsets.UTF_8)
            : ReplicationReport.status(status));
    return status.silenceMs() < MAX_SILENCE_MS
        && status.links().stream()
            .noneMatch(link ->
                link.state() == LinkState.STALLED || link.state() == LinkState.NEEDS_RESYNC);
  }

  /// Adds the cluster at `uri` as a secondary, or updates its connection.
  public boolean add(String uri, Joining joining) {
    Cluster target = describe(uri, joining);
    join(target, joining);
    return awaitLink(target.id(), joining);
  }

  /// Compares the primary with `target`, or with every secondary if that is empty.
  public boolean verify(String target) {
    ReplicationStatus status = requirePrimary();
    List<String> targets = target.isEmpty() ? secondaries(status) : List.of(target);
    boolean agree = true;
    for (String each : targets) {
      progress.accept("comparing " + status.id() + " with " + each);
      Verification result = call(client, LONG_TIMEOUT, new Verify(each), Verification.class);
      out.accept(ReplicationReport.verification(status.id(), each, result));
      agree &= result.differenceCount() == 0;
    }
    return agree;
  }

  /// Makes `target` the primary. It may be empty if there is only one secondary.
  public boolean switchover(String target) {
    ReplicationStatus status = requirePrimary();
    List<String> secondaries = secondaries(status);
    String next = target.isEmpty() && secondaries.size() == 1 ? secondaries.getFirst() : target;
    if (!secondaries.contains(next)) {
      throw new CommandException("choose one of the secondaries " + secondaries + " with --target");
    }
    ReplicateConfig topology = star(next, status.state().config().clusters());
    change(status, topology);
    Deadline deadline = Deadline.after(clock, CHANGE_TIMEOUT);
    for (LinkStatus link = link(next); link != null; link = link(next)) {
      if (deadline.hasPassed(clock)) {
        throw new CommandException(
            "%s is read-only, but %s has not received its last messages yet (%s). The switchover continues; see 'elanus replication status'"
                .formatted(status.id(), next, link.detail()));
      }
      ApiClient.pause(POLL_INTERVAL);
    }
    String uri = Objects.requireNonNull(topology.cluster(next)).connection().uri();
    deadline = Deadline.after(clock, TIMEOUT);
    try (ApiClient primary = client.connectTo(uri, client.token(), "--token")) {
      while (!isStreaming(status(primary), status.id()) && !deadline.hasPassed(clock)) {
        ApiClient.pause(POLL_INTERVAL);
      }
    } catch (CommandException | DbException e) {
      progress.accept("cannot confirm the state of " + next + " from here: " + e.getMessage());
    }
    out.accept(next + " is the primary; send writes to " + uri);
    return true;
  }

  private static boolean isStreaming(ReplicationStatus status, String target) {
    return status.links().stream()
        .anyMatch(link -> link.target().equals(target) && link.state() == LinkState.STREAMING);
  }

  /// Force promotes a secondary if `confirmed`, and otherwise only says what that means.
  public boolean promote(boolean confirmed) {
    ReplicationStatus status = status(client);
    status.state().requireNoRestore();
    String source = status.state().source();
    if (source == null
        && status.state().promotedFrom() == null
        && !status.state().hasSecondaries()) {
      throw new CommandException(
          "%s at %s is not a secondary; check --uri".formatted(status.id(), client.uri()));
    }
    if (source == null) {
      out.accept(status.id() + " is a primary already");
      return true;
    }
    out.accept(ReplicationReport.status(status));
    out.accept(
        "A force promotion LOSES the writes that "
            + source
            + " has acknowledged but not replicated. "
            + source
            + " accepts more until it reaches this cluster, and then REJECTS all writes. For a drill, use 'elanus replication remove' instead.");
    if (!confirmed) {
      out.accept(
          "If "
              + source
              + " is still running, 'elanus replication switchover' loses nothing. To promote "
              + status.id()
              + ", add --yes.");
      return false;
    }
    client.call(
        MilvusServiceGrpc.getUpdateReplicateConfigurationMethod(),
        UpdateReplicateConfigurationRequest.newBuilder()
            .setReplicateConfiguration(ReplicateConfigConverter.toProto(ReplicateConfig.NONE))
            .setForcePromote(true)
            .build(),
        CHANGE_TIMEOUT);
    Cluster former = Objects.requireNonNull(status.state().config().cluster(source));
    out.accept(
        "%s is the primary. When %s returns, keep clients away from it and run:\n  elanus replication resync --uri %s --target %s"
            .formatted(status.id(), source, client.uri(), former.connection().uri()));
    return true;
  }

  /// Prints what a resync of `target`, a cluster id or a URI, discards, and runs it if `confirmed`.
  public boolean resync(String target, Joining joining, boolean confirmed, boolean force) {
    ReplicationStatus status = requirePrimary();
    Cluster cluster =
        target.contains("://")
            ? describe(target, joining)
            : status.state().config().cluster(target);
    if (cluster == null) {
      throw new CommandException(
          status.id() + " has no secondary " + target + "; pass its URI with --target");
    }
    ReplicateConfig topology = topologyWith(status, cluster, joining);
    ResyncPlan plan =
        call(
            client,
            LONG_TIMEOUT,
            new Resync(topology, cluster.id(), /* apply= */ false, force),
            ResyncPlan.class);
    out.accept(ReplicationReport.plan(cluster.id(), plan));
    if (!confirmed) {
      out.accept(
          "Nothing was changed. "
              + (plan.warning() == null
                  ? "To resync, add --yes."
                  : "To keep its data, run the command on the other cluster. To discard it, add --yes --force."));
      return false;
    }
    call(
        client,
        LONG_TIMEOUT,
        new Resync(topology, cluster.id(), /* apply= */ true, force),
        ResyncPlan.class);
    join(cluster, joining);
    return awaitLink(cluster.id(), joining);
  }

  /// Removes the secondary `target` from the topology.
  public boolean remove(String target) {
    ReplicationStatus status = requirePrimary();
    if (!secondaries(status).contains(target)) {
      throw new CommandException(status.id() + " has no secondary " + target);
    }
    boolean wasStreaming = isStreaming(status, target);
    List<Cluster> others =
        status.state().config().clusters().stream()
            .filter(each -> !each.id().equals(target))
            .toList();
    change(status, star(status.id(), others));
    out.accept(
        wasStreaming && link(target) == null
            ? target + " is an independent cluster now"
            : target
                + " was removed, but has not learned of it; it stays read-only until it is promoted or, if its copy is incomplete, added again or emptied");
    return true;
  }

  private ReplicationStatus requirePrimary() {
    ReplicationStatus status = status(client);
    status.state().requireNoRestore();
    String source = status.state().source();
    if (source != null) {
      Cluster primary = Objects.requireNonNull(status.state().config().cluster(source));
      throw new CommandException(
          "%s is a secondary; run the command on its primary %s with --uri %s"
              .formatted(status.id(), source, primary.connection().uri()));
    }
    return status;
  }

  private static List<String> secondaries(ReplicationStatus status) {
    List<String> targets =
        status.state().config().links().stream()
            .filter(link -> link.source().equals(status.id()))
            .map(Link::target)
            .toList();
    if (targets.isEmpty()) {
      throw new CommandException(status.id() + " has no secondaries");
    }
    return targets;
  }

  private Cluster describe(String uri, Joining joining) {
    try (ApiClient other = client.connectTo(uri, joining.targetToken(), "--target-token")) {
      ClusterState state = stateOf(other);
      return new Cluster(state.id(), new Connection(uri, other.token()), state.pchannels());
    }
  }

  private void join(Cluster target, Joining joining) {
    ReplicationStatus status = requirePrimary();
    change(status, topologyWith(status, target, joining));
  }

  /// Applies `topology`, unless another client has changed the topology since `seen`.
  private void change(ReplicationStatus seen, ReplicateConfig topology) {
    call(
        client,
        CHANGE_TIMEOUT,
        new ChangeTopology(seen.state().config(), topology),
        ReplicationResponse.class);
  }

  /// Returns the topology of `status` with `target` as a secondary. The server keeps the omitted
  /// tokens.
  private ReplicateConfig topologyWith(ReplicationStatus status, Cluster target, Joining joining) {
    ReplicateConfig current = status.state().config();
    if (target.id().equals(status.id())) {
      throw new CommandException(
          "both clusters have the id "
              + target.id()
              + "; start the target with an empty data directory and --set msgChannel.chanNamePrefix.cluster=NAME");
    }
    Cluster known = current.cluster(status.id());
    String uri =
        joining.advertisedUri() != null
            ? joining.advertisedUri()
            : known != null ? known.connection().uri() : client.uri().toString();
    if (joining.advertisedUri() == null
        && isLoopback(uri)
        && !isLoopback(target.connection().uri())) {
      throw new CommandException(
          target.id()
              + " could not reach this cluster at "
              + uri
              + " after a switchover; pass its public URI with --advertise");
    }
    List<Cluster> clusters = new ArrayList<>();
    clusters.add(
        new Cluster(status.id(), new Connection(uri, client.token()), stateOf(client).pchannels()));
    current.clusters().stream()
        .filter(each ->
            status.id().equals(current.sourceOf(each.id())) && !each.id().equals(target.id()))
        .forEach(clusters::add);
    clusters.add(target);
    return star(status.id(), clusters);
  }

  private static boolean isLoopback(String uri) {
    return uri.matches("\\w+://(localhost|127\\.[0-9.]+|\\[::1\\])([:/].*)?");
  }

  private static ReplicateConfig star(String primary, List<Cluster> clusters) {
    return new ReplicateConfig(
        clusters,
        clusters.stream()
            .filter(each -> !each.id().equals(primary))
            .map(each -> new Link(primary, each.id()))
            .toList());
  }

  private boolean awaitLink(String target, Joining joining) {
    long startNanos = clock.nanoTime();
    Deadline nextReport = Deadline.after(clock, Duration.ZERO);
    Deadline patience = Deadline.after(clock, CHANGE_TIMEOUT);
    LinkStatus link = link(target);
    for (;
        joining.awaitCopy() && link != null && link.state() != LinkState.STREAMING;
        link = link(target)) {
      if (link.state() == LinkState.COPYING) {
        patience = Deadline.after(clock, CHANGE_TIMEOUT);
      } else if (link.state() == LinkState.NEEDS_RESYNC || patience.hasPassed(clock)) {
        throw new CommandException(
            "the link to " + target + " is " + link.state() + ": " + link.detail());
      }
      if (nextReport.hasPassed(clock)) {
        nextReport = Deadline.after(clock, PROGRESS_INTERVAL);
        long rate =
            link.copiedBytes() * 1000 / Math.max(1, (clock.nanoTime() - startNanos) / 1_000_000);
        progress.accept(
            link.state() == LinkState.COPYING
                ? "copying to "
                    + target
                    + ": "
                    + ReplicationReport.copied(link)
                    + (clock.nanoTime() - startNanos < PROGRESS_INTERVAL.toNanos()
                        ? ""
                        : ", " + ReplicationReport.bytes(rate) + "/s")
                : "waiting for " + target + ": " + link.detail());
      }
      ApiClient.pause(POLL_INTERVAL);
    }
    if (link != null && link.state() == LinkState.STREAMING) {
      out.accept(target + " has a complete copy and receives the log");
    }
    out.accept(ReplicationReport.status(status(client)));
    return link != null;
  }

  private @Nullable LinkStatus link(String target) {
    return status(client).links().stream()
        .filter(link -> link.target().equals(target))
        .findFirst()
        .orElse(null);
  }

  /// Returns the description that the server of `client` gives to other clusters.
  public static ClusterState stateOf(ApiClient client) {
    return call(client, TIMEOUT, new Describe(), ClusterState.class);
  }

  private static ReplicationStatus status(ApiClient of) {
    return call(of, TIMEOUT, new FindStatus(), ReplicationStatus.class);
  }

  /// Sends a request to the server of `to`, and returns its response of the given `type`.
  public static <R> R call(
      ApiClient to, Duration timeout, ReplicationRequest request, Class<R> type) {
    ManageRequest message =
        ManageRequest.newBuilder()
            .setVersion(ReplicationCodec.VERSION)
            .setBody(ByteString.copyFrom(ReplicationCodec.encode(request)))
            .build();
    try {
      ByteString body =
          to.call(ReplicationGrpc.getManageReplicationMethod(), message, timeout).getBody();
      return type.cast(ReplicationCodec.decodeResponse(body.toByteArray()));
    } catch (CommandException e) {
      if (String.valueOf(e.getMessage()).contains("Could not resolve type id")) {
        throw new CommandException(
            "the server is too old for this command; use the commands of its own release", e);
      }
      if (String.valueOf(e.getMessage()).startsWith("PrivilegeAll:")) {
        throw new CommandException(
            e.getMessage() + "; this command requires root or the admin role", e);
      }
      throw new CommandException(
          e.is(ErrorCode.UNIMPLEMENTED)
              ? e.getMessage() + "; Elanus replicates only to Elanus, not to Milvus"
              : String.valueOf(e.getMessage())
                  .replace(": " + ErrorCode.PARAMETER_INVALID.text(), ""),
          e);
    }
  }
}
