package io.elanus.server.cluster;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.context.Leadership;
import io.elanus.wire.status.WireStatus;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Elects the active coordinator: the candidate whose lease holds the key `coord/leader`. The
/// winner then increments the coordinator term, which fences its predecessor's writes (rules R-20,
/// B-33). [#isHeld] turns false before the lease can expire, so a paused leader stops serving
/// before a successor starts (rule T-02).
///
/// Confined to its event loop, except for `isHeld`, `close` and the futures.
public final class LeaderElection implements Leadership, AutoCloseable {
  static final String LEADER_KEY = "coord/leader";
  private static final Logger log = LoggerFactory.getLogger(LeaderElection.class);
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(20), Duration.ofSeconds(1));

  private final MetaStore meta;
  private final Threads threads;
  private final Executor executor;
  private final NodeId self;
  private final Duration ttl;
  private final PrefixWatcher watcher;
  private final CompletableFuture<Void> elected = new CompletableFuture<>();
  private final CompletableFuture<Void> lost = new CompletableFuture<>();
  private volatile @Nullable LeaseKeeper lease;

  /// Whether the leader key exists. Starts as true, so that no attempt is made before the key has
  /// been read.
  private boolean hasLeader = true;

  private boolean attemptInFlight;
  private int attempts;
  private volatile boolean closed;

  public LeaderElection(MetaStore meta, Threads threads, Loop loop, NodeId self, Duration ttl) {
    this.meta = meta;
    this.threads = threads;
    this.executor = loop.unlessClosed();
    this.self = self;
    this.ttl = ttl;
    this.watcher =
        new PrefixWatcher(
            meta,
            threads,
            loop,
            LEADER_KEY,
            entries -> {
              hasLeader = entries.containsKey(LEADER_KEY);
              tryAcquire();
            });
  }

  /// Joins the election. The future completes when this process becomes leader; it has no timeout.
  public CompletableFuture<Void> campaign() {
    watcher.start();
    return elected;
  }

  /// Starts one attempt to become leader if there is none. Runs on every change of the leader key
  /// and after each backoff.
  private void tryAcquire() {
    if (closed || hasLeader || attemptInFlight || elected.isDone()) {
      return;
    }
    attemptInFlight = true;
    Futures.onComplete(
        LeaseKeeper.grant(meta, threads, executor, ttl).thenCompose(this::acquireLeaderKey),
        (acquired, failure) -> {
          attemptInFlight = false;
          if (failure != null) {
            log.atDebug().setCause(failure).log("election failed, retrying");
            scheduleRetry();
          } else if (acquired != null) {
            becomeLeader(acquired);
          } else {
            scheduleRetry();
          }
        },
        executor);
  }

  private void scheduleRetry() {
    Duration pause = BACKOFF.delay(attempts++);
    threads.timers().after(pause, executor, this::tryAcquire);
  }

  /// Tries to create the leader key under the lease `candidate`. Returns that lease on success and
  /// null if the key exists. In every case but success, including an unknown outcome, the lease is
  /// revoked.
  private CompletableFuture<@Nullable LeaseKeeper> acquireLeaderKey(LeaseKeeper candidate) {
    Txn txn =
        Txn.builder()
            .ifAbsent(LEADER_KEY)
            .put(LEADER_KEY, self.toString().getBytes(StandardCharsets.UTF_8), candidate.id())
            .build();
    return meta.txn(txn)
        .handle((result, failure) -> {
          if (failure == null && result.succeeded()) {
            return candidate;
          }
          candidate.release();
          if (failure != null) {
            throw WireStatus.classify(failure);
          }
          return null;
        });
  }

  private void becomeLeader(LeaseKeeper acquired) {
    lease = acquired;
    if (closed) {
      acquired.release();
      return;
    }
    // A leader does not wait for an unconfirmed lease to be renewed: if it has a successor, its
    // background work would run on stale state.
    Futures.onComplete(
        CompletableFuture.anyOf(acquired.lost(), acquired.unconfirmed()),
        (_, cause) -> lost.completeExceptionally(Futures.unwrap(cause)));
    elected.complete(null);
  }

  @Override
  public boolean isHeld() {
    LeaseKeeper held = lease;
    return held != null && held.isHeld();
  }

  /// Returns a future that fails when leadership is lost and never completes normally.
  public CompletableFuture<Void> lost() {
    return lost;
  }

  /// Resigns the leadership or withdraws from the election.
  @Override
  public void close() {
    closed = true;
    watcher.close();
    LeaseKeeper held = lease;
    if (held != null) {
      held.release();
    }
    elected.completeExceptionally(
        DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "the election is closed"));
  }
}
