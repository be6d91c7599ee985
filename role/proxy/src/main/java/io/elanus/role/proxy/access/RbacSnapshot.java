package io.elanus.role.proxy.access;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.ManagementAccess;
import io.elanus.role.proxy.api.Peer;
import io.elanus.role.proxy.api.Visibility;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// A snapshot of all users and grants. The effective privileges of each user are computed lazily
/// and cached.
///
/// Thread-safe.
final class RbacSnapshot {
  private final RbacMeta rbac;

  /// The values are soft, because all users of a role have their own expansion of its grants.
  private final Cache<String, EffectivePrivileges> privilegesByUser =
      Caffeine.newBuilder().softValues().executor(Runnable::run).build();

  RbacSnapshot(RbacMeta rbac) {
    this.rbac = rbac;
  }

  @Nullable UserMeta user(String name) {
    return rbac.users().get(name);
  }

  /// Implements [io.elanus.role.proxy.api.Authenticator#authenticate].
  CompletableFuture<Boolean> authenticate(
      Credentials credentials, Peer peer, AccessConfig config, PasswordVerifier passwords) {
    UserMeta user = user(credentials.user());
    if (config.rejectsPublicPassword() && credentials.user().equals(UserMeta.ROOT)) {
      String password = credentials.password();
      // Before the throttle, with which other users of the machine could lock out the owner.
      if (!config.privatePassword().isEmpty()
          && MessageDigest.isEqual(
              password.getBytes(StandardCharsets.UTF_8),
              config.privatePassword().getBytes(StandardCharsets.UTF_8))) {
        return CompletableFuture.completedFuture(true);
      }
      if (credentials.isPublic()) {
        user = null;
      }
    }
    return passwords.verify(credentials, user, peer);
  }

  /// Implements [io.elanus.role.proxy.api.Authenticator#acceptsPublicPassword].
  CompletableFuture<Boolean> acceptsPublicPassword(
      CallContext context, AccessConfig config, PasswordVerifier passwords) {
    UserMeta root = user(UserMeta.ROOT);
    return root == null || config.rejectsPublicPassword()
        ? CompletableFuture.completedFuture(false)
        : passwords.isPublic(context, root.passwordHash());
  }

  /// Returns the privileges of a user; an unknown user has none.
  EffectivePrivileges privilegesOf(String name) {
    UserMeta user = user(name);
    return user == null
        ? EffectivePrivileges.NONE
        : privilegesByUser.get(name, _ -> EffectivePrivileges.of(user, rbac));
  }

  /// Returns whether some role may run an operation on the name `target`, but not on `source`.
  boolean widensAccess(CollectionMeta source, Caller.Name target) {
    String name = Objects.requireNonNull(target.collection());
    for (String role : rbac.roles().keySet()) {
      EffectivePrivileges privileges = EffectivePrivileges.of(List.of(role), rbac);
      for (Operation operation : Operation.values()) {
        if (privileges.allows(operation, target.database(), name)
            && !privileges.allows(operation, source.owner().databaseName(), source.name())) {
          return true;
        }
      }
    }
    return false;
  }

  /// Shows a user what the client port would: the collections whose sizes it may list, itself, and
  /// the users that it may describe.
  Visibility visibility(String name, AccessConfig config) {
    if (managementAccess(name, config) == ManagementAccess.ADMIN) {
      return Visibility.ALL;
    }
    EffectivePrivileges privileges = privilegesOf(name);
    return new Visibility(
        (database, collection) ->
            privileges.discloses(Operation.GET_QUOTA_METRICS, database, collection),
        user ->
            user.equals(name)
                || privileges.permits(Operation.SELECT_USER.privilege(), GrantMeta.ANY, user));
  }

  ManagementAccess managementAccess(String name, AccessConfig config) {
    EffectivePrivileges privileges = privilegesOf(name);
    if (privileges.isAdmin() || (name.equals(UserMeta.ROOT) && !config.rootShouldBindRole())) {
      return ManagementAccess.ADMIN;
    }
    return privileges.allows(Operation.QUERY, GrantMeta.ANY, GrantMeta.ANY)
        ? ManagementAccess.MONITOR
        : ManagementAccess.NONE;
  }
}
