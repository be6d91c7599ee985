package io.elanus.role.proxy.access;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.ManagementAccess;
import io.elanus.role.proxy.api.Peer;
import io.elanus.role.proxy.api.Visibility;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/// The [Authenticator] of a process without a proxy. The coordinator notifies only proxies of
/// changed users, so this one reloads them when its copy is more than a second old.
///
/// Thread-safe.
public final class PollingAuthenticator implements Authenticator, AutoCloseable {
  private static final Duration MAX_AGE = Duration.ofSeconds(1);

  private final AccessConfig config;
  private final AccessCache users;
  private final PasswordVerifier passwords;
  private final Clock clock;

  @GuardedBy("this")
  private Deadline expiry;

  public PollingAuthenticator(
      CatalogService catalog, Threads threads, MeterRegistry metrics, AccessConfig config) {
    this.config = config;
    this.clock = threads.clock();
    this.users = new AccessCache(catalog, clock);
    this.passwords = new PasswordVerifier(threads, metrics);
    this.expiry = Deadline.after(clock, Duration.ZERO);
  }

  @Override
  public boolean isAuthenticationRequired() {
    return config.authorizationEnabled();
  }

  @Override
  public CompletableFuture<Boolean> authenticate(
      CallContext context, Credentials credentials, Peer peer) {
    return snapshot(context)
        .thenCompose(snapshot -> snapshot.authenticate(credentials, peer, config, passwords));
  }

  @Override
  public CompletableFuture<ManagementAccess> managementAccess(CallContext context, String user) {
    return snapshot(context).thenApply(snapshot -> snapshot.managementAccess(user, config));
  }

  @Override
  public CompletableFuture<Visibility> visibility(CallContext context, String user) {
    return snapshot(context).thenApply(snapshot -> snapshot.visibility(user, config));
  }

  @Override
  public CompletableFuture<Boolean> acceptsPublicPassword(CallContext context) {
    return snapshot(context)
        .thenCompose(snapshot -> snapshot.acceptsPublicPassword(context, config, passwords));
  }

  private synchronized CompletableFuture<RbacSnapshot> snapshot(CallContext context) {
    if (expiry.hasPassed(clock)) {
      users.clear();
      expiry = Deadline.after(clock, MAX_AGE);
    }
    return users.get(context);
  }

  @Override
  public void close() {
    passwords.close();
  }
}
