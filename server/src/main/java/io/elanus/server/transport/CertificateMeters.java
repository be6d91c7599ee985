package io.elanus.server.transport;

import io.elanus.base.time.Clock;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Exports the time until the TLS certificates of a process expire.
///
/// Thread-safe.
public record CertificateMeters(MeterRegistry registry, Clock clock) {
  /// Follows the certificates that `identity` has loaded, which may differ from its files.
  public void watch(String use, @Nullable TlsIdentity identity) {
    for (boolean isAuthority : new boolean[] {false, true}) {
      if (identity != null && identity.expiryMs(isAuthority) != 0) {
        register(use, isAuthority, () -> identity.expiryMs(isAuthority));
      }
    }
  }

  /// Reads the PEM files of a client that does not reload them. Either path may be empty.
  public void read(String use, String certificate, String authorities) {
    for (boolean isAuthority : new boolean[] {false, true}) {
      try {
        long expiryMs =
            PemFile.read(use, isAuthority ? authorities : certificate).expiryMs(isAuthority);
        register(use, isAuthority, () -> expiryMs);
      } catch (IOException _) {
        // The client reports the error if it needs the file.
      }
    }
  }

  private void register(String use, boolean isAuthority, LongSupplier expiryMs) {
    Gauge.builder(
            "elanus_certificate_remaining_seconds",
            () -> (expiryMs.getAsLong() - clock.wallMs()) / 1000.0)
        .description("Seconds until a loaded TLS certificate expires; negative afterwards")
        .tags("use", use, "kind", isAuthority ? "authority" : "certificate")
        .register(registry);
  }
}
