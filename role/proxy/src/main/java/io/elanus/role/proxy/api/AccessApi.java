package io.elanus.role.proxy.api;

import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlReply;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/// Logins, what who has logged in may do, and what of users needs their passwords.
///
/// Thread-safe. No method blocks the calling thread.
public interface AccessApi extends Authenticator {

  /// Why `user` may not make a call; empty when the user may. Completed at once for most.
  CompletableFuture<Optional<String>> refusal(CallContext context, String user, Need need);

  /// The same for a call that also makes a collection in database `newIn`, unless that is null.
  static CompletableFuture<Optional<String>> refusal(
      AccessApi access, CallContext context, String user, Need need, @Nullable String newIn) {
    CompletableFuture<Optional<String>> refusal = access.refusal(context, user, need);
    if (newIn == null) {
      return refusal;
    }
    String create = "CreateCollection";
    Need second = new Need(Privileges.typeOf(create), create, newIn, List.of(GrantMeta.ANY));
    return refusal.thenCompose(first ->
        first.isPresent()
            ? CompletableFuture.completedFuture(first)
            : access.refusal(context, user, second));
  }

  /// What `user` may see; all when logins are not required.
  CompletableFuture<Sight> sight(CallContext context, String user);

  /// What `user` sees of an answer.
  default <T> CompletableFuture<T> seen(
      CallContext context,
      String user,
      CompletableFuture<T> answer,
      BiFunction<Sight, T, T> shown) {
    return sight(context, user).thenCombine(answer, shown);
  }

  /// Error 1100 when the user exists, or for a name, password or description out of the rules.
  CompletableFuture<DdlReply> createUser(CallContext context, Credentials user, String description);

  /// `caller` is who has logged in, empty for nobody: most have to give the user's present
  /// password, error 1400 when it is another one.
  CompletableFuture<DdlReply> updateUser(CallContext context, String caller, UserUpdate update);

  /// What is null stays as it is. `present` holds the password until now.
  record UserUpdate(
      Credentials present, @Nullable String newPassword, @Nullable String description) {}
}
