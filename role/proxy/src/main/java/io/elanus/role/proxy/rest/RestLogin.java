package io.elanus.role.proxy.rest;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.Peer;
import io.elanus.wire.http.HttpCall;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Who makes a call: by `Authorization: Bearer user:password`, the same without `Bearer`, or HTTP
/// Basic.
///
/// Thread-safe: stateless.
public final class RestLogin {
  private final Authenticator access;

  public RestLogin(Authenticator access) {
    this.access = access;
  }

  /// Empty when logins are not required; error 1800 for a wrong one.
  public CompletableFuture<String> user(HttpCall call) {
    if (!access.isLoginRequired()) {
      return CompletableFuture.completedFuture("");
    }
    Credentials given = credentials(call.header("authorization"));
    if (given == null) {
      return CompletableFuture.failedFuture(DbException.of(ErrorCode.NEED_AUTHENTICATE));
    }
    Peer peer =
        new Peer(
            call.headers().getOrDefault(HttpCall.CLIENT, ""), call.header(HttpCall.CONNECTION));
    return access
        .logIn(call.context(), given, peer)
        .thenApply(right -> {
          if (!right) {
            throw DbException.of(ErrorCode.NEED_AUTHENTICATE);
          }
          return given.user();
        });
  }

  /// Whom a call names, whether or not the password is right; empty for nobody.
  static String claimedUser(HttpCall call) {
    Credentials given = credentials(call.header("authorization"));
    return given == null ? "" : given.user();
  }

  private static @Nullable Credentials credentials(@Nullable String header) {
    if (header == null) {
      return null;
    }
    if (!header.startsWith("Basic ")) {
      return Credentials.of(header.startsWith("Bearer ") ? header.substring(7) : header);
    }
    try {
      byte[] token = Base64.getDecoder().decode(header.substring(6).strip());
      return Credentials.of(new String(token, StandardCharsets.UTF_8));
    } catch (IllegalArgumentException e) {
      return null;
    }
  }
}
