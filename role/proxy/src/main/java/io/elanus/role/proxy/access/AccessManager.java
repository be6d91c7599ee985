package io.elanus.role.proxy.access;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Threads;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.ManagementAccess;
import io.elanus.role.proxy.api.Peer;
import io.elanus.role.proxy.api.UserUpdate;
import io.elanus.role.proxy.api.Visibility;
import io.elanus.role.proxy.cache.CollectionCache;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.DdlRequest;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;

/// Authenticates clients against the coordinator's user records and hashes new passwords. Plaintext
/// passwords never leave the proxy.
///
/// Thread-safe.
public final class AccessManager implements Authenticator, AutoCloseable {
  private final AccessConfig config;
  private final AccessCache users;

  private final PasswordVerifier passwords;
  private final CatalogService catalog;
  private final BiFunction<CallContext, DdlRequest, CompletableFuture<DdlResponse>> ddl;

  /// Creates the manager. It submits credential changes through `ddl`, which must not authorize
  /// them again.
  public AccessManager(
      CatalogService catalog,
      Threads threads,
      MeterRegistry metrics,
      AccessConfig config,
      BiFunction<CallContext, DdlRequest, CompletableFuture<DdlResponse>> ddl) {
    this.config = config;
    this.users = new AccessCache(catalog, threads.clock());
    this.passwords = new PasswordVerifier(threads, metrics);
    this.catalog = catalog;
    this.ddl = ddl;
  }

  @Override
  public boolean isAuthenticationRequired() {
    return config.authorizationEnabled();
  }

  @Override
  public CompletableFuture<Boolean> authenticate(
      CallContext context, Credentials credentials, Peer peer) {
    return users
        .get(context)
        .thenCompose(snapshot -> snapshot.authenticate(credentials, peer, config, passwords));
  }

  /// Returns an authorizer that shares this manager's cache of users and grants.
  public Authorizer authorizer(CollectionCache collections) {
    return new Authorizer(config, users, collections, catalog);
  }

  /// Discards the cached users and grants, so that later requests reload them.
  public void invalidate() {
    users.clear();
  }

  /// Implements [io.elanus.role.proxy.api.AdminApi#createUser].
  public CompletableFuture<DdlResponse> createUser(
      CallContext context, Credentials user, String description) {
    String name = user.user().strip();
    NameValidator.checkUser(name, config.maxNameLength());
    checkDescription(description);
    checkPassword(user.password());
    return store(
        context,
        new Credentials(name, user.password()),
        hash -> new DdlRequest.CreateCredential(name, hash, description));
  }

  /// Implements [io.elanus.role.proxy.api.AdminApi#updateUser].
  public CompletableFuture<DdlResponse> updateUser(CallContext context, UserUpdate update) {
    String name = update.current().user().strip();
    String description = update.description();
    String password = update.newPassword();
    checkDescription(description == null ? "" : description);
    if (password == null) {
      if (description == null) {
        // A request that changes nothing is rejected as setting an empty password.
        checkPassword("");
      }
      return ddl.apply(
          context, new DdlRequest.UpdateCredential(name, /* passwordHash= */ null, description));
    }
    checkPassword(password);
    Credentials newCredentials = new Credentials(name, password);
    if (config.isExposed() && newCredentials.isPublic()) {
      throw DbException.invalid(
          "root cannot have the publicly known default password while the client port listens beyond loopback");
    }
    Function<String, DdlRequest> change =
        hash -> new DdlRequest.UpdateCredential(name, hash, description);
    if (config.isSuperUser(context.caller().user())) {
      return store(context, newCredentials, change);
    }
    // The idempotency key is checked first, because a retry's old password is no longer valid once
    // the original request has succeeded. It is checked again on failure, because the original may
    // have completed in between.
    DdlRequest replay = DdlRequest.UpdateCredential.replayOnly(name, description);
    Supplier<CompletableFuture<DdlResponse>> reject =
        () ->
            CompletableFuture.failedFuture(
                DbException.withMessagePrefix(
                    ErrorCode.NOT_AUTHENTICATED, "old password not correct for " + name));
    return replayOr(
        context,
        replay,
        newCredentials,
        () ->
            mayChangePassword(context, new Credentials(name, update.current().password()))
                .thenCompose(valid ->
                    valid
                        ? store(context, newCredentials, change)
                        : replayOr(context, replay, newCredentials, reject)));
  }

  /// Returns whether `current` has the user's password, or the user has none and the caller is an
  /// administrator. The privilege UpdateUser is not enough, because it would then allow taking over
  /// the account and its roles.
  private CompletableFuture<Boolean> mayChangePassword(CallContext context, Credentials current) {
    return users
        .get(context)
        .thenCompose(snapshot -> {
          UserMeta user = snapshot.user(current.user());
          boolean isAdmin =
              !config.authorizationEnabled()
                  || snapshot.managementAccess(context.caller().user(), config)
                      == ManagementAccess.ADMIN;
          return (user != null && !user.hasPassword() && isAdmin)
              ? CompletableFuture.completedFuture(true)
              : snapshot.authenticate(current, peer(context), config, passwords);
        });
  }

  /// Returns the response of an earlier request with the same idempotency key, or runs `otherwise`
  /// if there was none.
  private CompletableFuture<DdlResponse> replayOr(
      CallContext context,
      DdlRequest replay,
      Credentials newCredentials,
      Supplier<CompletableFuture<DdlResponse>> otherwise) {
    return context.idempotencyKey().isEmpty()
        ? otherwise.get()
        : ddl.apply(context, replay)
            .thenCompose(response ->
                response.passwordHash() == null
                    ? otherwise.get()
                    : requireSamePassword(context, response, newCredentials));
  }

  /// Hashes the new password and submits the DDL that `request` builds from the hash. A response
  /// with a different hash is the replayed response of an earlier request.
  private CompletableFuture<DdlResponse> store(
      CallContext context, Credentials newCredentials, Function<String, DdlRequest> request) {
    return passwords
        .hash(context, newCredentials.password())
        .thenCompose(hash ->
            ddl.apply(context, request.apply(hash))
                .thenCompose(response ->
                    hash.equals(response.passwordHash())
                        ? CompletableFuture.completedFuture(response)
                        : requireSamePassword(context, response, newCredentials)));
  }

  /// Rejects the reuse of an idempotency key with a different password. The coordinator cannot
  /// detect that: its digest of the request omits the password, which a fast hash would expose to
  /// offline guessing. The password is therefore checked against the bcrypt hash that the original
  /// request stored.
  private CompletableFuture<DdlResponse> requireSamePassword(
      CallContext context, DdlResponse response, Credentials newCredentials) {
    String stored = response.passwordHash();
    if (stored == null) {
      return CompletableFuture.completedFuture(response);
    }
    return passwords
        .verify(newCredentials, new UserMeta(newCredentials.user(), stored, ""), peer(context))
        .thenApply(same -> {
          if (!same) {
            throw DbException.invalid(
                "idempotency key was used for another request before; use a new key for this one: "
                    + context.idempotencyKey());
          }
          return response;
        });
  }

  /// Returns the source under which passwords in a request body are throttled: the caller, not its
  /// address.
  private static Peer peer(CallContext context) {
    return Peer.ofCaller(context.caller().user());
  }

  private void checkDescription(String description) {
    int length = utf8Length(description);
    if (length > config.maxDescriptionLength()) {
      throw DbException.invalid(
          "invalid user description with length "
              + length
              + ", the length of user description must be less than or equal to "
              + config.maxDescriptionLength());
    }
  }

  private void checkPassword(String password) {
    int length = utf8Length(password);
    int min = config.minPasswordLength();
    int max = config.maxPasswordLength();
    if (length < min || length > max) {
      throw DbException.outOfRange("invalid password length", length, min, max);
    }
  }

  private static int utf8Length(String text) {
    return text.getBytes(StandardCharsets.UTF_8).length;
  }

  @Override
  public void close() {
    passwords.close();
  }

  @Override
  public CompletableFuture<ManagementAccess> managementAccess(CallContext context, String user) {
    return users.get(context).thenApply(snapshot -> snapshot.managementAccess(user, config));
  }

  @Override
  public CompletableFuture<Visibility> visibility(CallContext context, String user) {
    return users.get(context).thenApply(snapshot -> snapshot.visibility(user, config));
  }

  @Override
  public CompletableFuture<Boolean> acceptsPublicPassword(CallContext context) {
    return users
        .get(context)
        .thenCompose(snapshot -> snapshot.acceptsPublicPassword(context, config, passwords));
  }
}
