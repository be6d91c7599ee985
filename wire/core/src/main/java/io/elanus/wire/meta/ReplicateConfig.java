package io.elanus.wire.meta;

import io.elanus.base.error.DbException;
import io.elanus.base.id.PChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The topology of cross-cluster WAL replication. A cluster is primary unless it is the target of a
/// link.
///
/// @param clusters the participating clusters
/// @param links the directed replication edges between them
public record ReplicateConfig(List<Cluster> clusters, List<Link> links) {
  /// The topology of a cluster without replication.
  public static final ReplicateConfig NONE = new ReplicateConfig(List.of(), List.of());

  private static final int MAX_CLUSTERS = 32;

  /// Throws PARAMETER_INVALID if a topology cannot have that many clusters.
  public static void checkSize(int clusters) {
    if (clusters > MAX_CLUSTERS) {
      throw DbException.invalid("a topology has at most " + MAX_CLUSTERS + " clusters");
    }
  }

  public ReplicateConfig {
    clusters = List.copyOf(clusters);
    links = List.copyOf(links);
  }

  /// A participating cluster.
  ///
  /// @param id the name that links refer to
  /// @param connection the cluster's client endpoint
  /// @param pchannels a target's `i`-th channel replicates its source's `i`-th channel
  public record Cluster(String id, Connection connection, List<PChannel> pchannels) {
    public Cluster {
      pchannels = List.copyOf(pchannels);
    }
  }

  /// The client endpoint `uri` of a cluster and the authentication `token` for it.
  public record Connection(String uri, String token) {
    @Override
    public String toString() {
      return uri; // Keeps the token out of logs.
    }
  }

  /// An edge along which the cluster `target` replicates the WAL of the cluster `source`.
  public record Link(String source, String target) {}

  /// Returns the cluster with this id, or null.
  public @Nullable Cluster cluster(String id) {
    for (Cluster cluster : clusters) {
      if (cluster.id().equals(id)) {
        return cluster;
      }
    }
    return null;
  }

  /// Returns the source of the cluster `id`, or null if that cluster is primary.
  public @Nullable String sourceOf(String id) {
    for (Link link : links) {
      if (link.target().equals(id)) {
        return link.source();
      }
    }
    return null;
  }

  /// Returns the source of the cluster that owns `pchannel`, or null if that cluster is primary.
  public @Nullable String sourceOf(PChannel pchannel) {
    for (Cluster cluster : clusters) {
      if (cluster.pchannels().contains(pchannel)) {
        return sourceOf(cluster.id());
      }
    }
    return null;
  }

  /// Returns the name of the PChannel of the cluster `id` that has the same index as `pchannel`, or
  /// an empty string if there is none.
  public String counterpart(PChannel pchannel, String id) {
    Cluster other = cluster(id);
    int index =
        clusters.stream().mapToInt(each -> each.pchannels().indexOf(pchannel)).max().orElse(-1);
    return other == null || index < 0 || index >= other.pchannels().size()
        ? ""
        : other.pchannels().get(index).name();
  }

  /// Returns the cluster that replicates to all others, or null if there are no links.
  public @Nullable String primary() {
    return links.isEmpty() ? null : links.getFirst().source();
  }

  /// Returns a copy in which each empty token is replaced by that cluster's token in `known`. A
  /// client can thus send back a topology that it received without credentials.
  public ReplicateConfig withTokensOf(ReplicateConfig known) {
    List<Cluster> completed = new ArrayList<>();
    for (Cluster cluster : clusters) {
      Cluster before = known.cluster(cluster.id());
      completed.add(
          before != null
                  && cluster.connection().token().isEmpty()
                  && cluster.connection().uri().equals(before.connection().uri())
              ? new Cluster(cluster.id(), before.connection(), cluster.pchannels())
              : cluster);
    }
    return new ReplicateConfig(completed, links);
  }

  /// Returns whether `other` has the same clusters and links, in any order.
  public boolean isEquivalent(ReplicateConfig other) {
    return clusters.size() == other.clusters.size()
        && links.size() == other.links.size()
        && Set.copyOf(clusters).equals(Set.copyOf(other.clusters))
        && Set.copyOf(links).equals(Set.copyOf(other.links));
  }

  /// Returns a copy with the credentials removed.
  public ReplicateConfig withoutTokens() {
    return new ReplicateConfig(
        clusters.stream()
            .map(cluster ->
                new Cluster(
                    cluster.id(),
                    new Connection(cluster.connection().uri(), ""),
                    cluster.pchannels()))
            .toList(),
        links);
  }
}
