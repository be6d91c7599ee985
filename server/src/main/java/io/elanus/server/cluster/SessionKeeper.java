package io.elanus.server.cluster;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.RetryPolicy;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.server.cluster.Session.Member;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps a process in the cluster. When its [Session] is lost, the process is *fenced*: it rejects
/// calls, discards the state that other nodes have taken over, and joins again under a new node id.
/// The exception is a session that the [Failsafe] allows to resume.
///
/// | State | Calls are | Next |
/// | --- | --- | --- |
/// | joining | rejected | alive once the session is stored |
/// | alive | served | unconfirmed if the lease is not renewed in time; fenced if it has ended |
/// | unconfirmed | rejected | alive if a keepalive succeeds; fenced if the lease has ended |
/// | fenced | rejected | joining once [Listener#fence] completes |
///
/// Thread-safe. The listener is called on the keeper's event loop.
public final class SessionKeeper {
  private static final Logger log = LoggerFactory.getLogger(SessionKeeper.class);
  private static final int MAILBOX_CAPACITY = 4096;
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(20), Duration.ofMillis(500));

  /// The process's reactions to the start and the end of a session.
  public interface Listener {
    /// Prepares to serve under a stored session. Calls are rejected until this returns.
    ///
    /// @param isResumed whether it continues the previous session, so that no state was discarded
    void onJoined(Session session, boolean isResumed);

    /// Discards all state that was valid only under the lost session.
    ///
    /// @return completes when the process may join again
    CompletableFuture<?> fence();

    /// Returns the condition under which an expired session may be stored again with the same node
    /// id, or null if the process must be fenced.
    @Nullable Compare resumeCondition();
  }

  /// Decides whether the process may store a session.
  public interface Admission {
    /// Admits every process.
    Admission ALWAYS = _ -> CompletableFuture.completedFuture(Txn.builder().build());

    /// Returns the conditions and puts with which the next session must be stored. If this or a
    /// condition fails, the keeper tries again.
    CompletableFuture<Txn> admit(boolean hasBeenMember);
  }

  private final MetaStore meta;
  private final Threads threads;
  private final Duration ttl;
  private final List<Role> roles;
  private final int maxVersion;
  private final Listener listener;

  /// Separate from the loop of the watches, whose bursts must not delay keepalives.
  private final Loop loop;

  private final Executor executor;
  private final Scheduler scheduler;
  private final CompletableFuture<Void> joined = new CompletableFuture<>();
  private volatile @Nullable Session session;
  private volatile NodeId id;
  private volatile String address = "";
  private volatile Admission admission = Admission.ALWAYS;
  private volatile boolean rejoins = true;
  private volatile boolean isJoining;

  @GuardedBy("this")
  private boolean left;

  /// Creates a keeper whose first session has the id `firstId`, from [Session#newNodeId].
  public SessionKeeper(
      MetaStore meta,
      Threads threads,
      Duration ttl,
      NodeId firstId,
      List<Role> roles,
      int maxVersion,
      Listener listener) {
    this.maxVersion = maxVersion;
    this.meta = meta;
    this.threads = threads;
    this.ttl = ttl;
    this.id = firstId;
    this.roles = List.copyOf(roles);
    this.listener = listener;
    this.loop = threads.loop("cluster/session", MAILBOX_CAPACITY);
    this.executor = loop.unlessClosed();
    this.scheduler = Scheduler.onLoop(threads, loop);
  }

  /// Joins the cluster, retrying until the first session is stored.
  ///
  /// @param internalAddress the `host:port` at which other members reach this process
  public CompletableFuture<Void> start(String internalAddress, Admission check) {
    address = internalAddress;
    admission = check;
    join(CompletableFuture.completedFuture(id), /* attempt= */ 0);
    return joined;
  }

  /// Each attempt has its own id, because a failed one may have been visible to other members.
  private void join(CompletableFuture<NodeId> newId, int attempt) {
    Futures.onComplete(
        newId.thenCompose(
            node -> open(new Member(node, roles, address, maxVersion), Txn.builder())),
        (opened, failure) -> {
          if (failure != null) {
            onJoinFailed(attempt, failure);
          } else if (rejoins) {
            executor.execute(() -> onOpened(opened));
          } else {
            opened.close();
          }
        });
  }

  private CompletableFuture<Session> open(Member member, Txn.Builder conditions) {
    return admission
        .admit(/* hasBeenMember= */ joined.isDone())
        .thenCompose(
            guard -> Session.open(meta, threads, loop, member, ttl, guard, conditions.build()));
  }

  private void onJoinFailed(int attempt, Throwable failure) {
    // At the first start of a cluster, all processes but one fail a condition of the admission.
    boolean hasLostRace = Futures.errorOf(failure).code() == ErrorCode.NODE_OFFLINE;
    if (attempt % 20 == 0 && rejoins && !hasLostRace) {
      log.atWarn()
          .log("failed to join the cluster, retrying: {}", Futures.unwrap(failure).getMessage());
    }
    joinAfter(BACKOFF.delay(attempt), attempt + 1);
  }

  private void joinAfter(Duration delay, int attempt) {
    isJoining = true;
    scheduler.schedule(
        delay,
        () -> {
          if (rejoins) {
            join(Session.newNodeId(meta), attempt);
          }
        });
  }

  private synchronized void onOpened(Session opened) {
    if (!rejoins) {
      opened.close();
      return;
    }
    isJoining = false;
    id = opened.member().node();
    listener.onJoined(opened, /* isResumed= */ session != null);
    session = opened;
    Futures.onComplete(opened.lost(), (_, cause) -> resumeOrAbandon(opened, cause));
    if (!joined.complete(null)) {
      log.atInfo().addKeyValue("node", id).log("rejoined the cluster");
    }
  }

  /// A store that was frozen or cut off expires all leases, although nobody could take any work
  /// over. Fencing every process would interrupt reads until a coordinator has rebuilt the cluster.
  private void resumeOrAbandon(Session lost, Throwable cause) {
    Compare condition = listener.resumeCondition();
    if (condition == null || lost.wasEvicted() || !rejoins) {
      abandon(lost, cause);
      return;
    }
    isJoining = true;
    RetryPolicy policy =
        (failure, retries) ->
            rejoins && Futures.errorOf(failure).code() != ErrorCode.NODE_OFFLINE
                ? BACKOFF.delay(retries)
                : null;
    Futures.onComplete(
        scheduler.retry(() -> open(lost.member(), Txn.builder().when(condition)), policy),
        (resumed, _) -> onResumed(lost, resumed, cause),
        executor);
  }

  private synchronized void onResumed(Session lost, @Nullable Session resumed, Throwable cause) {
    if (resumed == null) {
      fence(lost, Futures.unwrap(cause));
    } else if (session == lost) {
      onOpened(resumed);
    } else {
      resumed.close();
    }
  }

  /// Ends `lost` and joins again, unless that session has already been replaced.
  public void abandon(Session lost, Throwable cause) {
    executor.execute(() -> fence(lost, Futures.unwrap(cause)));
  }

  private synchronized void fence(Session lost, Throwable cause) {
    if (session != lost || left) {
      return;
    }
    session = null;
    isJoining = false;
    lost.close();
    log.atWarn()
        .addKeyValue("node", id)
        .log("left the cluster and will rejoin under a new node id: {}", cause.getMessage());
    Futures.onComplete(listener.fence(), (_, _) -> joinAfter(Duration.ZERO, /* attempt= */ 0));
  }

  /// Returns the id of the current or most recent session.
  public NodeId id() {
    return id;
  }

  /// Returns whether the session is registered and guaranteed not to have expired.
  public boolean isAlive() {
    Session current = session;
    return current != null && current.isAlive();
  }

  /// Returns the time for which the session stays alive without a renewal, or a negative number.
  long remainingNanos() {
    Session current = session;
    return current == null ? -1 : current.remainingNanos();
  }

  /// Returns whether the process is waiting for the store to confirm a session or to store the
  /// next.
  boolean isUnconfirmed() {
    Session current = session;
    return isJoining || (current != null && current.isUnconfirmed());
  }

  /// Returns whether [#markStopping] or [#leave] has been called.
  public boolean isStopping() {
    return !rejoins;
  }

  /// Announces that this process is draining. From now on it does not rejoin.
  ///
  /// @return completes when the announcement is stored, and fails without a session
  public CompletableFuture<?> markStopping() {
    rejoins = false;
    return announceStopping(/* attempt= */ 0);
  }

  /// Retries while the session lasts, because no work moves away without the announcement.
  private CompletableFuture<Void> announceStopping(int attempt) {
    Session current;
    synchronized (this) {
      current = left ? null : session;
    }
    if (current == null) {
      return CompletableFuture.failedFuture(DbException.of(ErrorCode.SERVICE_UNAVAILABLE));
    }
    return current
        .markStopping()
        .thenRun(() -> {})
        .exceptionallyCompose(_ ->
            scheduler
                .delay(BACKOFF.delay(attempt))
                .thenCompose(_ -> announceStopping(attempt + 1)));
  }

  /// Revokes the session for good. The listener is not called afterwards. Idempotent.
  ///
  /// @return completes when the store has responded, and never fails
  public CompletableFuture<Void> leave() {
    rejoins = false;
    Session current;
    synchronized (this) {
      left = true;
      current = session;
    }
    return current == null ? CompletableFuture.completedFuture(null) : current.close();
  }
}
