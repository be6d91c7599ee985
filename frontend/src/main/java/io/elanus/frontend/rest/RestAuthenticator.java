package io.elanus.frontend.rest;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.Peer;
import io.elanus.wire.http.HttpCall;
import java.nio.CharBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Authenticates HTTP requests by their `Authorization` header: `Bearer user:password`, a bare
/// `user:password`, or HTTP Basic (RFC 7617).
///
/// Thread-safe.
public final class RestAuthenticator {
  private final Authenticator authenticator;

  public RestAuthenticator(Authenticator authenticator) {
    this.authenticator = authenticator;
  }

  /// Verifies the credentials of a request.
  ///
  /// @return the user name, or an empty string if authentication is disabled. Fails with
  ///   NEED_AUTHENTICATE if the credentials are missing or wrong.
  public CompletableFuture<String> authenticate(HttpCall call) {
    if (!authenticator.isAuthenticationRequired()) {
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
        .authenticate(call.context(), credentials, peer)
        .thenApply(authenticated -> {
          if (!authenticated) {
            throw DbException.of(ErrorCode.NEED_AUTHENTICATE);
          }
          return credentials.user();
        });
  }

  /// Returns the unverified user name in the header, or an empty string if there is none.
  static String claimedUser(HttpCall call) {
    Credentials credentials = parseHeader(call.header("authorization"));
    return credentials == null ? "" : credentials.user();
  }

  private static @Nullable Credentials parseHeader(@Nullable String header) {
    if (header == null) {
      return null;
    }
    if (!header.startsWith("Basic ")) {
      return Credentials.parse(
          decode(header.startsWith("Bearer ") ? header.substring("Bearer ".length()) : header));
    }
    try {
      byte[] token = Base64.getDecoder().decode(header.substring("Basic ".length()).strip());
      return Credentials.parse(new String(token, StandardCharsets.UTF_8));
    } catch (IllegalArgumentException e) {
      return null;
    }
  }

  /// A header has one character per byte. curl and Go send a token in UTF-8, but Python and
  /// browsers in Latin-1, whose letters practically never form valid UTF-8.
  private static String decode(String token) {
    try {
      return StandardCharsets.UTF_8
          .newDecoder()
          .decode(StandardCharsets.ISO_8859_1.newEncoder().encode(CharBuffer.wrap(token)))
          .toString();
    } catch (CharacterCodingException _) {
      return token;
    }
  }
}
