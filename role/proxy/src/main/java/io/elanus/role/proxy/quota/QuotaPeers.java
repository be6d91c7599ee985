package io.elanus.role.proxy.quota;

import io.elanus.wire.service.QuotaService;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntSupplier;

/// The proxies with which this one shares the rate limits.
///
/// @param center the coordinator's token buckets; never called while there is only one proxy
/// @param proxies supplies the number of live proxies without blocking
public record QuotaPeers(QuotaService center, IntSupplier proxies) {
  /// The peers of a proxy that is always the only one.
  public static final QuotaPeers NONE =
      new QuotaPeers(
          (_, _) -> CompletableFuture.failedFuture(new IllegalStateException("no quota center")),
          () -> 1);
}
