package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.secret.Bcrypt;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.ReplicationResponse.ClusterState;
import io.elanus.wire.service.ReplicationResponse.Contents;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Decides from a cluster's description whether this one may replicate to it. Each method returns
/// the reason why not, or null.
final class TargetChecks {
  private TargetChecks() {}

  /// Checks that the server at the address of `expected` is that cluster, and that it can store the
  /// data of the cluster version `version`.
  static @Nullable String mismatch(Cluster expected, ClusterState found, int version) {
    String uri = expected.connection().uri();
    if (!found.id().equals(expected.id())) {
      return "the cluster at %s has the id %s, not %s".formatted(uri, found.id(), expected.id());
    }
    if (!found.pchannels().equals(expected.pchannels())) {
      return "cluster %s has %d pchannels starting with %s, but the topology lists %d starting with %s; rootCoord.dmlChannelNum must be equal on all clusters"
          .formatted(
              found.id(),
              found.pchannels().size(),
              found.pchannels().getFirst(),
              expected.pchannels().size(),
              expected.pchannels().getFirst());
    }
    return found.version() >= version
        ? null
        : "cluster %s has cluster version %d; run 'elanus upgrade' on it first"
            .formatted(found.id(), found.version());
  }

  /// Checks that an initial copy to the cluster `id` of `topology` would discard nothing (rule
  ///
  static @Nullable String copyObstacle(
      ReplicateConfig topology, String id, ReplicationState state, Contents contents) {
    String source = Objects.requireNonNullElse(topology.sourceOf(id), "");
    if (state.restore() != null) {
      // A restore replaces an incomplete one.
      return source.equals(ReplicationState.RESTORE_SOURCE)
          ? null
          : "cluster %s is being restored from a backup".formatted(id);
    }
    if (source.equals(state.promotedFrom())) {
      return "cluster %s was force promoted in place of %s; keep clients away from %2$s and resync it from %1$s"
          .formatted(id, source);
    }
    Cluster sender = topology.cluster(source);
    Cluster followed = source.equals(state.source()) ? state.config().cluster(source) : null;
    if (sender != null
        && followed != null
        && !followed.connection().uri().equals(sender.connection().uri())) {
      return "cluster %s is a secondary of another cluster named %s, at %s"
          .formatted(id, source, followed.connection().uri());
    }
    if (source.equals(state.source()) && state.copyId() != 0) {
      return null;
    }
    if (!state.isPrimary() && !source.equals(state.source())) {
      return "cluster %s is a secondary of %s".formatted(id, state.source());
    }
    if (id.equals(state.config().primary())) {
      return "cluster %s is the primary of other clusters".formatted(id);
    }
    if (contents.isEmpty()) {
      return contents.retained() == 0 || source.equals(state.source())
          ? null
          : "cluster %s is not empty: it retains dropped collections; 'elanus undrop' lists and restores them, and 'elanus undrop NAME --purge' erases one"
              .formatted(id);
    }
    if (source.equals(ReplicationState.RESTORE_SOURCE)) {
      return "the server is not empty: it has %s; restore into a new server, or restore one collection with --collection"
          .formatted(contents);
    }
    return source.equals(state.source())
        ? "cluster %s follows %s, but its data belongs to another history of that cluster; resync it, or if %2$s has lost data, promote %1$s instead"
            .formatted(id, source)
        : "cluster %s is not empty: it has %s".formatted(id, contents);
  }

  /// Checks that `found` is unlikely to have newer data than the primary `self`, which would
  /// replace it.
  static @Nullable String resyncWarning(
      String self, ReplicationState state, Contents contents, ClusterState found) {
    ReplicateConfig theirs = found.state().config();
    String primary = theirs.primary();
    if (self.equals(found.state().promotedFrom())) {
      return "cluster %s was force promoted in place of %s".formatted(found.id(), self);
    }
    if (primary != null
        && (theirs.cluster(self) == null
            || (primary.equals(found.id()) && !primary.equals(state.promotedFrom())))) {
      return "cluster %s belongs to a topology whose primary is %s".formatted(found.id(), primary);
    }
    if (found.contents().isEmpty()) {
      return null;
    }
    if (contents.isEmpty()) {
      return "cluster %s has data, but %s is empty".formatted(found.id(), self);
    }
    if (self.equals(found.state().source())
        && state.config().cluster(found.id()) == null
        && found.state().copyId() == 0) {
      return "cluster %s follows %s, which does not know it, as after a restore"
          .formatted(found.id(), self);
    }
    return null;
  }

  /// Checks that `found` protects the data of a cluster that `requiresLogin`.
  static @Nullable String exposure(ClusterState found, boolean requiresLogin) {
    return requiresLogin && !found.requiresLogin()
        ? "cluster %s requires no login, so it would expose all data of this one; restart it with common.security.authorizationEnabled=true"
            .formatted(found.id())
        : null;
  }

  /// Checks that a token of `topology` will still be valid once `found` has the users of `rbac`.
  /// Blocks while it hashes passwords.
  static @Nullable String lockout(ClusterState found, ReplicateConfig topology, RbacMeta rbac) {
    if (!found.requiresLogin()
        || topology.clusters().stream()
            .anyMatch(each -> isAdmin(each.connection().token(), rbac))) {
      return null;
    }
    return "cluster "
        + found.id()
        + " requires a login and its users will be replaced by this cluster's, but no token in the topology belongs to an administrator of this cluster";
  }

  private static boolean isAdmin(String token, RbacMeta rbac) {
    int colon = token.indexOf(':');
    UserMeta user = colon < 0 ? null : rbac.users().get(token.substring(0, colon));
    return user != null
        && (user.name().equals(UserMeta.ROOT) || user.roles().contains(RoleMeta.ADMIN))
        && Bcrypt.matches(token.substring(colon + 1), user.passwordHash());
  }

  /// Throws PARAMETER_INVALID with `reason`, unless that is null.
  static void require(@Nullable String reason) {
    if (reason != null) {
      throw DbException.invalid(reason);
    }
  }
}
