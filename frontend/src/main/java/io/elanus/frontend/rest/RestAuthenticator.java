package io.elanus.frontend.rest;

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
public final class RestAuthenticator {
  private final Authenticator authenticator;

  public RestAuthenticator(Authenticator authenticator) {
    this.authenticator = authenticator;
  }

  /// Empty when logins are not required; error 1800 for a wrong one.
  public CompletableFuture<String> authenticate(HttpCall call) {
    if (!authenticator.isLoginRequired()) {
      return CompletableFuture.completedFuture("");
    }
    Credentials credentials = parseHeader(call.header("authorization"));
    if (credentials == null) {
      return CompletableFuture.failedFuture(DbException.of(ErrorCode.NEED_AUTHENTICATE));
    }
    Peer peer =
        new Peer(
            call.headers().getOrDefault(HttpCall.CLIENT, ""), call.header(HttpCall.CONNECTION));
    return authenticator
        .logIn(call.context(), credentials, peer)
        .thenApply(authenticated -> {
          if (!authenticated) {
            throw DbException.of(ErrorCode.NEED_AUTHENTICATE);
          }
          return credentials.user();
        });
  }

  /// Whom a call names, whether or not the password is right; empty for nobody.
  static String claimedUser(HttpCall call) {
    Credentials credentials = parseHeader(call.header("authorization"));
    return credentials == null ? "" : credentials.user();
  }

  private static @Nullable Credentials parseHeader(@Nullable String header) {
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
