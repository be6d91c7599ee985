package io.elanus.server.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.elanus.base.bytes.Sha256;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.secret.Bcrypt;
import io.elanus.base.time.Deadline;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps a process with another `elanus.cluster.secret` out of the cluster.
///
/// The metadata store has a salted hash of the members' secret. The transaction that stores a
/// session compares and rewrites that hash, so sessions with different secrets never coexist.
///
/// | The stored hash | The process |
/// | --- | --- |
/// | is missing, or is that of its secret | joins |
/// | is another | is refused |
/// | is another, the process may replace it, and the cluster has no session for [#QUIET_TIME] | replaces it and joins |
///
/// The absence of sessions alone is no reason to replace it. The members may only be restarting or
/// cut off, and would then be locked out by a process that has been waiting for them to leave.
///
/// Thread-safe, but [#admit] must not be called before its previous call has completed.
public final class SecretCheck implements SessionKeeper.Admission {
  private static final Logger log = LoggerFactory.getLogger(SecretCheck.class);
  private static final String KEY = "session/secret";

  /// Running members store their sessions again within this time after an outage of the store.
  private static final Duration QUIET_TIME = Duration.ofSeconds(5);

  /// The time that the store may need beyond the TTL to expire the session of a killed process.
  private static final Duration EXPIRY_MARGIN = Duration.ofSeconds(2);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

  private final MetaStore meta;
  private final Threads threads;
  private final Duration ttl;
  private final boolean mayReplace;
  private final Executor blocking;
  private final CompletableFuture<Throwable> refusal = new CompletableFuture<>();

  /// The digest of the secret, because bcrypt ignores the end of a long one. Empty without a
  /// secret.
  private final String digest;

  /// The last hash that has matched, which spares a rejoining process the verification.
  private volatile byte @Nullable [] verified;

  /// Creates a check for a process with `secret`, which is empty if it has none.
  ///
  /// @param mayReplace whether it may change the secret of a stopped cluster when it first joins
  public SecretCheck(
      MetaStore meta, Threads threads, Duration ttl, String secret, boolean mayReplace) {
    this.mayReplace = mayReplace;
    this.meta = meta;
    this.threads = threads;
    this.ttl = ttl;
    this.blocking = threads.blocking("cluster/secret");
    this.digest = secret.isEmpty() ? "" : Sha256.hex(secret.getBytes(UTF_8));
  }

  /// Returns a future that completes with the reason once the process has been refused. The caller
  /// must then end it.
  public CompletableFuture<Throwable> refusal() {
    return refusal.copy();
  }

  @Override
  public CompletableFuture<Txn> admit(boolean hasBeenMember) {
    if (refusal.isDone()) {
      return refuse();
    }
    return meta.get(KEY)
        .thenComposeAsync(
            stored -> {
              if (stored.isEmpty()) {
                return CompletableFuture.completedFuture(claim(new Compare.Absent(KEY)));
              }
              byte[] hash = stored.get().value();
              if (matches(hash)) {
                verified = hash;
                return CompletableFuture.completedFuture(
                    Txn.builder().when(new Compare.Value(KEY, hash)).put(KEY, hash).build());
              }
              if (hasBeenMember || !mayReplace) {
                return refuse();
              }
              log.atWarn()
                  .log(
                      "the cluster has another elanus.cluster.secret; checking whether it is stopped");
              Deadline expiry = Deadline.after(threads.clock(), ttl.plus(EXPIRY_MARGIN));
              return awaitStop(stored.get(), expiry, Deadline.after(threads.clock(), QUIET_TIME));
            },
            blocking);
  }

  private boolean matches(byte[] hash) {
    return digest.isEmpty()
        ? hash.length == 0
        : Arrays.equals(hash, verified) || Bcrypt.matches(digest, new String(hash, UTF_8));
  }

  private Txn claim(Compare unchanged) {
    byte[] hash = digest.isEmpty() ? new byte[0] : Bcrypt.hash(digest, Bcrypt.COST).getBytes(UTF_8);
    verified = hash;
    return Txn.builder().when(unchanged).put(KEY, hash).build();
  }

  /// Waits until the members with the hash `other` have left, or until another process has replaced
  /// it.
  ///
  /// @param expiry when the sessions of processes that were dead at the start have ended
  /// @param quiet when the cluster counts as stopped, unless it has a session before
  private CompletableFuture<Txn> awaitStop(KeyValue other, Deadline expiry, Deadline quiet) {
    return Scheduler.on(threads, blocking)
        .delay(POLL_INTERVAL)
        .thenCompose(_ -> Session.list(meta))
        .thenCompose(members ->
            meta.get(KEY)
                .thenComposeAsync(
                    stored -> {
                      if (stored.isEmpty() || !Arrays.equals(stored.get().value(), other.value())) {
                        return admit(/* hasBeenMember= */ false);
                      }
                      // A session that was stored after the listing has changed the revision.
                      if (!members.isEmpty() || stored.get().modRevision() != other.modRevision()) {
                        return expiry.hasPassed(threads.clock())
                            ? refuse()
                            : awaitStop(
                                stored.get(), expiry, Deadline.after(threads.clock(), QUIET_TIME));
                      }
                      return quiet.hasPassed(threads.clock())
                          ? CompletableFuture.completedFuture(replace(other))
                          : awaitStop(other, expiry, quiet);
                    },
                    blocking));
  }

  private Txn replace(KeyValue other) {
    log.atWarn().log("the cluster is stopped, so the secret of this process becomes its secret");
    return claim(new Compare.ModRevision(KEY, other.modRevision()));
  }

  private CompletableFuture<Txn> refuse() {
    DbException reason =
        DbException.withExactMessage(
            ErrorCode.OPERATION_UNSUPPORTED,
            "the cluster's processes have another elanus.cluster.secret, so this one does not join."
                + " Give it the same secret, or its own etcd.rootPath and minio.rootPath if it"
                + " belongs to another cluster. To change the secret, stop all processes, and start"
                + " one with --set elanus.cluster.replaceSecret=true");
    refusal.complete(reason);
    return CompletableFuture.failedFuture(reason);
  }
}
