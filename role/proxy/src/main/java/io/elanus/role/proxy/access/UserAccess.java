package io.elanus.role.proxy.access;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Threads;
import io.elanus.role.proxy.api.AccessApi;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.Need;
import io.elanus.role.proxy.api.Peer;
import io.elanus.role.proxy.api.Sight;
import io.elanus.role.proxy.check.Names;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.DdlReply;
import io.elanus.wire.service.DdlRequest;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;

/// Checks logins and privileges against what the coordinator knows of users, and makes the hashes
/// that it stores: passwords go no further than here.
///
/// Thread-safe.
public final class UserAccess implements AccessApi, AutoCloseable {

  private final AccessConfig config;
  private final AccessCache users;

  private final Passwords passwords;
  private final Surroundings around;

  /// `ddl` runs what changes users.
  public record Surroundings(
      BiFunction<CallContext, DdlRequest, CompletableFuture<DdlReply>> ddl, RealNames names) {}

  /// Resolves aliases.
  @FunctionalInterface
  public interface RealNames {
    /// The name of the collection that is called `name`, or `name` when there is none.
    CompletableFuture<String> of(CallContext context, String database, String name);
  }

  public UserAccess(
      CatalogService catalog,
      Threads threads,
      MeterRegistry metrics,
      AccessConfig config,
      Surroundings around) {
    this.config = config;
    this.users = new AccessCache(catalog, threads.clock());
    this.passwords = new Passwords(threads, metrics);
    this.around = around;
  }

  @Override
  public boolean isLoginRequired() {
    return config.authorizationEnabled();
  }

  @Override
  public CompletableFuture<Boolean> logIn(CallContext context, Credentials given, Peer peer) {
    return users
        .get(context)
        .thenCompose(policies -> passwords.verify(given, policies.user(given.user()), peer));
  }

  @Override
  public CompletableFuture<Optional<String>> refusal(CallContext context, String user, Need need) {
    return rights(context, user)
        .thenCompose(rights -> {
          if (isOwn(need, user, rights) || rights.permit(need, GrantMeta.ANY)) {
            return CompletableFuture.completedFuture(Optional.empty());
          }
          return permitsEach(context, rights, need)
              .thenApply(permitted -> permitted ? Optional.empty() : Optional.of(why(user, need)));
        });
  }

  private CompletableFuture<Rights> rights(CallContext context, String user) {
    return !isLoginRequired() || (user.equals(UserMeta.ROOT) && !config.rootShouldBindRole())
        ? CompletableFuture.completedFuture(Rights.ALL)
        : users.get(context).thenApply(policies -> policies.rightsOf(user));
  }

  /// Everybody may change the own password, ask for the own roles and their grants, and describe a
  /// database with something granted in it: SDKs do so to switch to it.
  private static boolean isOwn(Need need, String user, Rights rights) {
    return switch (need.objectType()) {
      case Privileges.USER -> need.objects().equals(List.of(user));
      case Need.ROLE -> need.objects().stream().allMatch(rights::hasRole);
      default ->
          need.privilege().equals(Privileges.DESCRIBE_DATABASE)
              && rights.seesDatabase(need.database());
    };
  }

  /// Grants are on collections, not on their aliases.
  private CompletableFuture<Boolean> permitsEach(CallContext context, Rights rights, Need need) {
    CompletableFuture<Boolean> permitted =
        CompletableFuture.completedFuture(!need.objects().isEmpty());
    for (String object : need.objects()) {
      CompletableFuture<String> name =
          need.objectType().equals(Privileges.COLLECTION) && !object.isEmpty()
              ? around.names().of(context, need.database(), object)
              : CompletableFuture.completedFuture(object);
      permitted =
          permitted.thenCombine(name, (before, real) -> before && rights.permit(need, real));
    }
    return permitted;
  }

  private static String why(String user, Need need) {
    return "Privilege%s: permission deny to %s in the `%s` database"
        .formatted(need.privilege(), user, need.database());
  }

  @Override
  public CompletableFuture<Sight> sight(CallContext context, String user) {
    return rights(context, user).thenApply(rights -> rights);
  }

  /// Makes what was cached of users useless for every later request.
  public void forget() {
    users.clear();
  }

  @Override
  public CompletableFuture<DdlReply> createUser(
      CallContext context, Credentials user, String description) {
    String name = user.user().strip();
    Names.user(name, config.maxNameLength());
    checkDescription(description);
    checkPassword(user.password());
    return passwords
        .hash(user.password())
        .thenCompose(hash ->
            around.ddl().apply(context, new DdlRequest.CreateCredential(name, hash, description)));
  }

  @Override
  public CompletableFuture<DdlReply> updateUser(
      CallContext context, String caller, UserUpdate update) {
    String name = update.present().user().strip();
    String description = update.description();
    String password = update.newPassword();
    checkDescription(description == null ? "" : description);
    if (password == null) {
      if (description == null) {
        // Nothing to change: an empty password is what was asked for.
        checkPassword("");
      }
      return around.ddl().apply(context, new DdlRequest.UpdateCredential(name, null, description));
    }
    checkPassword(password);
    CompletableFuture<Boolean> mayChange =
        config.isSuperUser(caller)
            ? CompletableFuture.completedFuture(true)
            : logIn(
                context, new Credentials(name, update.present().password()), Peer.ofCaller(caller));
    return mayChange
        .thenCompose(may -> {
          if (!may) {
            throw DbException.of(
                ErrorCode.NOT_AUTHENTICATED, "old password not correct for " + name);
          }
          return passwords.hash(password);
        })
        .thenCompose(hash ->
            around.ddl().apply(context, new DdlRequest.UpdateCredential(name, hash, description)));
  }

  private void checkDescription(String description) {
    int length = bytes(description);
    if (length > config.maxDescriptionLength()) {
      throw DbException.invalid(
          "invalid user description with length "
              + length
              + ", the length of user description must be less than or equal to "
              + config.maxDescriptionLength());
    }
  }

  private void checkPassword(String password) {
    int length = bytes(password);
    int min = config.minPasswordLength();
    int max = config.maxPasswordLength();
    if (length < min || length > max) {
      throw DbException.outOfRange("invalid password length", length, min, max);
    }
  }

  private static int bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8).length;
  }

  @Override
  public void close() {
    passwords.close();
  }

  @Override
  public CompletableFuture<Boolean> seesEverything(CallContext context, String user) {
    return users.get(context).thenApply(policies -> policies.seesEverything(user, config));
  }
}
