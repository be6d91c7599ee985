package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.loop.Futures;
import io.elanus.base.secret.Bcrypt;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest.UpdateCredential;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Makes the configured password of root take the place of the public one.
///
/// The catalog has the public password if the first start had no other, or if it came from a
/// primary. Proxies are given the configured one instead, which needs no write and so also works on
/// a secondary. A primary then stores it, so that the public one does not return in a backup or
/// when the setting is removed. If no password is configured, it warns while the public one works.
///
/// Thread-safe.
final class RootPassword {
  private static final Logger log = LoggerFactory.getLogger(RootPassword.class);
  private static final Duration STORE_INTERVAL = Duration.ofMillis(500);

  private final Catalog catalog;
  private final DdlRunner runner;
  private final RbacDdl access;
  private final String configured;
  private final boolean warnsIfPublic;
  private final Executor hasher;

  /// The last stored hash that was examined, and the hash that applies in its place.
  private String examinedHash = "";

  private CompletableFuture<String> effectiveHash = new CompletableFuture<>();

  RootPassword(
      Catalog catalog,
      DdlRunner runner,
      RbacDdl access,
      CoordConfig.Users config,
      Executor hasher) {
    this.catalog = catalog;
    this.runner = runner;
    this.access = access;
    this.configured = config.rootPassword();
    this.warnsIfPublic = config.requiresLogin() && config.privatePassword().isEmpty();
    this.hasher = hasher;
  }

  /// Returns the users and grants against which clients are authenticated.
  CompletableFuture<RbacMeta> effective() {
    RbacMeta rbac = catalog.rbac().current();
    UserMeta root = rbac.users().get(UserMeta.ROOT);
    if (root != null && !isConfigured() && warnsIfPublic) {
      warnIfPublic(root.passwordHash());
    }
    if (!isConfigured() || root == null) {
      return CompletableFuture.completedFuture(rbac);
    }
    return examine(root.passwordHash())
        .thenApply(hash -> {
          if (hash.equals(root.passwordHash())) {
            return rbac;
          }
          storeWhenPrimary(root.passwordHash(), hash);
          Map<String, UserMeta> users = new TreeMap<>(rbac.users());
          users.put(root.name(), new UserMeta(root.name(), hash, root.description(), root.roles()));
          return new RbacMeta(users, rbac.roles(), rbac.grants(), rbac.groups(), rbac.builtIn());
        });
  }

  private boolean isConfigured() {
    return !configured.equals(UserMeta.DEFAULT_ROOT_PASSWORD);
  }

  private synchronized CompletableFuture<String> examine(String stored) {
    if (!stored.equals(examinedHash)) {
      effectiveHash =
          CompletableFuture.supplyAsync(
              () -> isPublic(stored) ? Bcrypt.hash(configured, Bcrypt.COST) : stored, hasher);
      examinedHash = stored;
    }
    return effectiveHash;
  }

  /// Warns once for each stored hash, without delaying the caller.
  private synchronized void warnIfPublic(String stored) {
    if (!stored.equals(examinedHash)) {
      examinedHash = stored;
      hasher.execute(() -> {
        if (isPublic(stored)) {
          log.warn(
              "root has the publicly known default password, so anyone can sign in as an administrator; set common.security.defaultRootPassword or change the password");
        }
      });
    }
  }

  /// Blocks.
  private static boolean isPublic(String hash) {
    return Bcrypt.matches(UserMeta.DEFAULT_ROOT_PASSWORD, hash);
  }

  private void storeWhenPrimary(String publicHash, String replacement) {
    runner.repeatWhile(
        "storing the configured root password",
        STORE_INTERVAL,
        () -> isStored(publicHash),
        () ->
            catalog.replicationState().isPrimary()
                ? store(publicHash, replacement)
                : Futures.done());
  }

  private CompletableFuture<Void> store(String publicHash, String replacement) {
    return runner
        .run(
            CallContext.background("root password"),
            new UpdateCredential(UserMeta.ROOT, replacement, /* description= */ null),
            // A client may have changed the password before the lock was granted.
            request -> isStored(publicHash) ? access.alter(request) : DdlPlan.NO_OP)
        .thenRun(() -> {
          if (isStored(replacement)) {
            log.info("replaced the default password of root with the configured one");
          }
        });
  }

  private boolean isStored(String hash) {
    UserMeta root = catalog.rbac().current().users().get(UserMeta.ROOT);
    return root != null && root.passwordHash().equals(hash);
  }

  /// Fails with PARAMETER_INVALID if `request` would give root a password that does not apply.
  CompletableFuture<Void> check(UpdateCredential request) {
    String hash = request.passwordHash();
    if (!isConfigured() || hash == null || !request.username().equals(UserMeta.ROOT)) {
      return Futures.done();
    }
    return CompletableFuture.runAsync(
        () -> {
          if (isPublic(hash)) {
            throw DbException.invalid(
                "root cannot have the publicly known default password while common.security.defaultRootPassword is set");
          }
        },
        hasher);
  }
}
