package io.elanus.role.proxy.access;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.secret.Bcrypt;
import io.elanus.base.time.Clock;
import io.elanus.base.work.FairPool;
import io.elanus.role.proxy.access.LoginThrottle.Source;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.Peer;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Hashes passwords and verifies them, subject to a [LoginThrottle].
///
/// Every request carries its password, so a fast digest of each verified one is cached. The cache
/// is consulted only for an attempt that the throttle admitted; otherwise it would let an attacker
/// test guesses at full speed. The exception is a connection that has already authenticated as the
/// user: it bypasses the throttle until it presents a different password. Digests cover the stored
/// hash, so a password change invalidates them.
///
/// Thread-safe.
final class PasswordVerifier implements AutoCloseable {
  private static final int MAX_CACHED = 4096;
  private static final int MAX_CONNECTIONS = 16_384;
  private static final int MAX_WAITING = 256;

  /// Makes the delay for a network without tokens longer than a full queue takes.
  private static final int DEBT_WEIGHT = 16;

  /// A network with more debt than this cannot take the last quarter of the queue.
  private static final long SMALL_DEBT_NANOS = TimeUnit.SECONDS.toNanos(2);

  /// Verified in place of a missing or cheap hash, so that all rejections take equally long. The
  /// salt and checksum of a bcrypt hash take 53 characters.
  private static final String DECOY_HASH = "$2a$" + Bcrypt.COST + "$" + ".".repeat(53);

  private record Connection(String user, Peer peer) {}

  /// Includes the source, so that a client cannot detect which passwords others have tried.
  private record Attempt(Source source, ByteBuffer digest) {}

  /// A password that waits for bcrypt.
  private record Check(
      Source source, long queuedNanos, Supplier<Boolean> work, CompletableFuture<Boolean> result) {}

  private record RootHash(String hash, boolean isPublic) {}

  private volatile @Nullable RootHash lastRootHash;
  private final Clock clock;

  @GuardedBy("this")
  private final List<Check> waiting = new ArrayList<>();

  /// One thread, so that guessing cannot take more than one core.
  private final WorkPool verifierPool;

  /// A separate pool, so that a flood of password changes cannot delay logins.
  private final FairPool hasherPool;

  private final LoginFailureRecorder invalid;
  private final LoginFailureRecorder throttled;

  @GuardedBy("this")
  private final LoginThrottle throttle;

  /// The digest of each user's verified password. A match avoids bcrypt.
  @GuardedBy("this")
  private final LruMap<String, byte[]> verifiedByUser = new LruMap<>(MAX_CACHED);

  /// The same digests by user and network. A source with an entry may use the throttle's reserve.
  @GuardedBy("this")
  private final LruMap<Source, byte[]> verifiedBySource = new LruMap<>(MAX_CACHED);

  /// The same digests by connection. A match bypasses the throttle.
  @GuardedBy("this")
  private final LruMap<Connection, byte[]> verifiedByConnection = new LruMap<>(MAX_CONNECTIONS);

  /// Pending and rejected attempts. Repeating one reveals nothing and is free, so a client with an
  /// outdated password does not exhaust the limits of its neighbors.
  @GuardedBy("this")
  private final LruMap<Attempt, CompletableFuture<Boolean>> attempts = new LruMap<>(MAX_CACHED);

  PasswordVerifier(Threads threads, MeterRegistry metrics) {
    this.clock = threads.clock();
    this.verifierPool = threads.pool("proxy/passwords", /* threads= */ 1, MAX_WAITING);
    this.hasherPool =
        new FairPool(
            threads,
            "proxy/password-hashing",
            /* size= */ 1,
            MAX_WAITING,
            /* remoteWaits= */ 0,
            /* sparesPerTenant= */ 0);
    this.throttle = new LoginThrottle(threads.clock());
    this.invalid = new LoginFailureRecorder("invalid_credentials", metrics, threads.clock());
    this.throttled = new LoginFailureRecorder("throttled", metrics, threads.clock());
  }

  CompletableFuture<String> hash(CallContext context, String password) {
    return context
        .execution(hasherPool, Bcrypt.class)
        .submit(/* expectedBytes= */ 0, () -> Bcrypt.hash(password, Bcrypt.COST));
  }

  /// Returns whether `hash` is that of root's default password. The answer is cached, because an
  /// open console asks every few seconds.
  CompletableFuture<Boolean> isPublic(CallContext context, String hash) {
    RootHash last = lastRootHash;
    if (last != null && last.hash().equals(hash)) {
      return CompletableFuture.completedFuture(last.isPublic());
    }
    return context
        .execution(hasherPool, Bcrypt.class)
        .submit(
            /* expectedBytes= */ 0,
            () -> {
              boolean isPublic = Bcrypt.matches(UserMeta.DEFAULT_ROOT_PASSWORD, hash);
              lastRootHash = new RootHash(hash, isPublic);
              return isPublic;
            });
  }

  /// Returns whether `credentials` has the password of `user`, who is null if the name is unknown.
  /// Completes immediately for a cached password. Fails with a retriable error when throttled.
  CompletableFuture<Boolean> verify(Credentials credentials, @Nullable UserMeta user, Peer peer) {
    String hash = (user == null || !user.hasPassword()) ? DECOY_HASH : user.passwordHash();
    byte[] digest = digest(credentials.password(), hash);
    Connection connection = new Connection(credentials.user(), peer);
    if (isVerifiedOnConnection(connection, digest)) {
      return CompletableFuture.completedFuture(true);
    }
    Attempt attempt = new Attempt(Source.of(credentials.user(), peer), ByteBuffer.wrap(digest));
    return admit(attempt, credentials, hash, digest)
        .whenComplete((matches, failure) -> {
          if (failure != null) {
            throttled.record(user, peer);
          } else if (matches) {
            remember(connection, attempt.source(), digest);
          } else {
            invalid.record(user, peer);
          }
        });
  }

  /// Returns whether the connection has authenticated with this password before. Any other password
  /// ends its exemption from throttling.
  private synchronized boolean isVerifiedOnConnection(Connection connection, byte[] digest) {
    if (MessageDigest.isEqual(digest, verifiedByConnection.get(connection))) {
      return true;
    }
    verifiedByConnection.remove(connection);
    return false;
  }

  private synchronized void remember(Connection connection, Source source, byte[] digest) {
    verifiedByUser.put(connection.user(), digest);
    verifiedBySource.put(source, digest);
    if (connection.peer().connection() != null) {
      verifiedByConnection.put(connection, digest);
    }
  }

  /// Passes an attempt through the throttle, then checks the cache and finally runs bcrypt.
  private synchronized CompletableFuture<Boolean> admit(
      Attempt attempt, Credentials credentials, String hash, byte[] digest) {
    CompletableFuture<Boolean> previous = attempts.get(attempt);
    if (previous != null) {
      return previous;
    }
    Source source = attempt.source();
    if (!throttle.tryAcquire(source)) {
      return admitFromReserve(source, digest);
    }
    if (MessageDigest.isEqual(digest, verifiedByUser.get(credentials.user()))) {
      throttle.release(source);
      return CompletableFuture.completedFuture(true);
    }
    CompletableFuture<Boolean> check = enqueue(source, () -> matches(credentials, hash));
    attempts.put(attempt, check);
    return check.whenComplete((matches, _) -> finish(attempt, matches));
  }

  private synchronized CompletableFuture<Boolean> enqueue(Source source, Supplier<Boolean> work) {
    if (throttle.networkDebtNanos(source) > SMALL_DEBT_NANOS
        && waiting.size() >= MAX_WAITING * 3 / 4) {
      return CompletableFuture.failedFuture(tooManyFailures());
    }
    Check check = new Check(source, clock.nanoTime(), work, new CompletableFuture<>());
    waiting.add(check);
    try {
      verifierPool.execute(this::runNextCheck);
    } catch (RejectedExecutionException e) {
      waiting.remove(check);
      check.result().completeExceptionally(e);
    }
    return check.result();
  }

  private void runNextCheck() {
    Check next = takeNextCheck();
    next.result().completeAsync(next.work(), Runnable::run);
  }

  /// Prefers networks with few failed or pending attempts, and then checks that have waited long.
  private synchronized Check takeNextCheck() {
    long now = clock.nanoTime();
    int next = 0;
    long lowestRank = Long.MAX_VALUE;
    for (int i = 0; i < waiting.size(); i++) {
      Check check = waiting.get(i);
      long rank =
          DEBT_WEIGHT * throttle.networkDebtNanos(check.source()) - (now - check.queuedNanos());
      if (rank < lowestRank) {
        lowestRank = rank;
        next = i;
      }
    }
    return waiting.remove(next);
  }

  /// A wrong password gets the same error as any throttled attempt. A different one would reveal
  /// that the user exists.
  private synchronized CompletableFuture<Boolean> admitFromReserve(Source source, byte[] digest) {
    byte[] verified = verifiedBySource.get(source);
    if (verified != null
        && throttle.tryAcquireReserve(source)
        && MessageDigest.isEqual(digest, verified)) {
      throttle.releaseReserve(source);
      return CompletableFuture.completedFuture(true);
    }
    return CompletableFuture.failedFuture(tooManyFailures());
  }

  private static DbException tooManyFailures() {
    return DbException.withMessageSuffix(
        ErrorCode.RATE_LIMIT, "too many failed login attempts, try again later");
  }

  /// Settles an attempt. `matches` is null if the queue was full; the tokens are not refunded then,
  /// because the password has already been compared with the cache.
  private synchronized void finish(Attempt attempt, @Nullable Boolean matches) {
    if (matches == null) {
      attempts.remove(attempt);
    } else if (matches) {
      attempts.remove(attempt);
      throttle.release(attempt.source());
    }
  }

  private static boolean matches(Credentials credentials, String hash) {
    // Bcrypt ignores bytes beyond its limit. Only root's configured initial password may be that
    // long.
    boolean validLength =
        credentials.user().equals(UserMeta.ROOT)
            || credentials.password().getBytes(StandardCharsets.UTF_8).length <= Bcrypt.MAX_BYTES;
    if (Bcrypt.matches(credentials.password(), hash) && validLength) {
      return true;
    }
    if (Bcrypt.cost(hash) < Bcrypt.COST) {
      // The result is unused: the call only makes this rejection as slow as any other.
      Bcrypt.matches(credentials.password(), DECOY_HASH);
    }
    return false;
  }

  private static byte[] digest(String password, String hash) {
    try {
      MessageDigest sha = MessageDigest.getInstance("SHA-256");
      sha.update(hash.getBytes(StandardCharsets.US_ASCII));
      return sha.digest(password.getBytes(StandardCharsets.UTF_8));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has SHA-256", e);
    }
  }

  @Override
  public void close() {
    verifierPool.close();
    hasherPool.close();
  }
}
