package io.elanus.server.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.testkit.Certificates;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.TsoService.AllocId;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import io.elanus.wire.service.TsoService.IdRange;
import io.elanus.wire.service.TsoService.TimestampRange;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests the authentication of internal RPC by shared secret and by mutual TLS.
@Timeout(300)
class InternalAuthTest {
  private static final String SECRET = "0123456789abcdef";

  private static final class RecordingTso implements TsoService {
    private volatile boolean reached;

    @Override
    public CompletableFuture<TimestampRange> allocTimestamp(
        CallContext context, AllocTimestamp request) {
      throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<TimestampRange> timestampAt(CallContext context, TimeOfDay request) {
      throw new AssertionError("not expected");
    }

    @Override
    public CompletableFuture<IdRange> allocId(CallContext context, AllocId request) {
      reached = true;
      return CompletableFuture.completedFuture(new IdRange(1, 1));
    }
  }

  /// Makes one call over loopback with the given credentials on each side and returns whether it
  /// succeeded.
  private static boolean isServed(InternalAuth server, InternalAuth client) {
    try (LoopbackNetwork serving = new LoopbackNetwork("serving", server);
        LoopbackNetwork calling = new LoopbackNetwork("calling", client)) {
      RecordingTso ids = new RecordingTso();
      int port = serving.listen(serving.services().serve(TsoService.class, ids)).port();
      boolean succeeded =
          calling
              .connect(port)
              .client(TsoService.class)
              .allocId(CallContext.background("test"), new TsoService.AllocId(1))
              .handle((_, failure) -> failure == null)
              .join();
      assertThat(ids.reached).isEqualTo(succeeded);
      return succeeded;
    }
  }

  private static InternalAuth secret(String secret) throws IOException {
    return InternalAuth.load(
        new InternalAuthConfig(
            secret, /* mayReplaceSecret= */ false, /* tlsEnabled= */ false, "", "", "", ""));
  }

  /// Returns mutual TLS credentials. `name` is expected in the server's certificate; if empty, its
  /// address is.
  private static InternalAuth tls(Certificates.Pair own, Certificates trusted, String name)
      throws IOException {
    return InternalAuth.load(
        new InternalAuthConfig(
            /* secret= */ "",
            /* mayReplaceSecret= */ false,
            /* tlsEnabled= */ true,
            own.certificate().toString(),
            own.key().toString(),
            trusted.authority().toString(),
            name));
  }

  @Test
  void servesOnlyCallersWithTheSecret() throws IOException {
    assertThat(isServed(secret(SECRET), secret(SECRET))).isTrue();
    assertThat(isServed(secret(SECRET), secret(SECRET + "x"))).isFalse();
    assertThat(isServed(secret(SECRET), InternalAuth.NONE)).isFalse();
    assertThatThrownBy(() -> secret("short")).hasMessageContaining("at least 16");
  }

  @Test
  void mutualTlsVerifiesBothSides(@TempDir Path first, @TempDir Path second) throws IOException {
    Certificates ours = new Certificates(first);
    Certificates.Pair pair = ours.issue("member", "EC");
    InternalAuth member = tls(pair, ours, "");
    InternalAuth stranger = tls(new Certificates(second).issue("stranger", "EC"), ours, "");

    assertThat(isServed(member, member)).isTrue();
    assertThat(isServed(member, stranger)).isFalse();
    assertThat(isServed(stranger, member)).isFalse();
    assertThat(isServed(member, InternalAuth.NONE)).isFalse();
    assertThat(isServed(member, tls(pair, ours, "other.example"))).isFalse();
  }
}
