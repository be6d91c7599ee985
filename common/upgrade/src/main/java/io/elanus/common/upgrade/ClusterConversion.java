package io.elanus.common.upgrade;

import static io.elanus.common.upgrade.Conversion.await;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.Timers;
import io.elanus.common.upgrade.Conversion.State;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnResult;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs the [Conversion] of a cluster in one of its coordinators, once the processes of the old
/// build have stopped. The other processes wait for it.
///
/// Not thread-safe.
public final class ClusterConversion {
  private static final String LOCK_KEY = "store/conversion-lock";
  private static final String SESSIONS = "session/node/";

  /// Every process writes this key when it starts.
  private static final String NODE_ID_KEY = "session/id-allocation";

  private static final Duration LOCK_TTL = Duration.ofSeconds(20);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);
  private static final Logger log = LoggerFactory.getLogger(ClusterConversion.class);

  private final Conversion conversion;
  private final MetaStore meta;
  private final Threads threads;
  private final Scheduler scheduler;

  public ClusterConversion(Conversion conversion, Threads threads) {
    this.conversion = conversion;
    this.meta = conversion.stores().meta();
    this.threads = threads;
    this.scheduler = Scheduler.on(threads, conversion.blocking());
  }

  /// Blocks until the stores have the current format, which normally is at once.
  ///
  /// @param converts whether this process may convert them, and thus has access to all stores
  /// @param patience how long to wait while no conversion runs. It must let the sessions of killed
  ///   processes expire.
  /// @throws DbException if the conversion fails, or OPERATION_UNSUPPORTED if none begins
  public void run(boolean converts, Duration patience) {
    Deadline deadline = Deadline.after(threads.clock(), patience);
    String reported = "";
    while (conversion.state() != State.CURRENT) {
      String obstacle;
      if (await(meta.get(LOCK_KEY)).isPresent()) {
        obstacle = "another process is converting them";
        deadline = Deadline.after(threads.clock(), patience);
      } else if (hasSessions()) {
        obstacle = "processes of that build are running; stop all of them";
      } else if (!converts) {
        obstacle = "start a coordinator of this version, which converts them";
      } else {
        convertIfUnlocked();
        continue;
      }
      String message = "the stores have the format of an earlier build: " + obstacle;
      if (deadline.hasPassed(threads.clock())) {
        throw DbException.withExactMessage(
            ErrorCode.OPERATION_UNSUPPORTED,
            message + "; see docs/guides/deployment.md#conversion-of-earlier-formats");
      }
      if (!obstacle.equals(reported)) {
        log.warn("waiting, because {}", message);
        reported = obstacle;
      }
      await(scheduler.delay(POLL_INTERVAL));
    }
  }

  private boolean hasSessions() {
    return !await(meta.range(KeyRange.prefix(SESSIONS), 1)).entries().isEmpty();
  }

  private void convertIfUnlocked() {
    LeaseId lease = await(meta.grantLease(LOCK_TTL));
    // A renewal that fails for good shows as the loss of the lock, which every write checks.
    Timers.Cancellable renewal =
        scheduler.every(
            LOCK_TTL.dividedBy(4),
            () ->
                meta.keepAlive(lease)
                    .exceptionally(failure -> {
                      log.warn("cannot renew the lock of the conversion: {}", failure.toString());
                      return null;
                    }));
    Conversion attempt = null;
    try {
      TxnResult lock =
          await(
              meta.txn(Txn.builder().ifAbsent(LOCK_KEY).put(LOCK_KEY, new byte[0], lease).build()));
      if (lock.succeeded()) {
        attempt = conversion.withAttempt(lock.revision());
        convert(attempt, new Compare.ModRevision(LOCK_KEY, lock.revision()));
      }
    } finally {
      renewal.cancel();
      await(meta.revokeLease(lease));
      // If it was overtaken, the winner may have cleaned up before its last writes.
      if (attempt != null) {
        attempt.discardUnlessCommitted();
      }
    }
  }

  private void convert(Conversion attempt, Compare holdsLock) {
    List<Compare> exclusive = new ArrayList<>(List.of(holdsLock));
    if (attempt.state() == State.OLD) {
      // An old process that starts before the commit must prevent it.
      exclusive.add(isUnchanged(NODE_ID_KEY));
      exclusive.add(isUnchanged(Conversion.TERM_KEY));
      if (hasSessions()) {
        return;
      }
      try {
        attempt.prepare();
      } catch (DbException e) {
        attempt.requireExclusive(exclusive); // Otherwise the data may not be unchanged, as e says.
        throw e;
      }
    }
    attempt.complete(exclusive);
  }

  private Compare isUnchanged(String key) {
    return await(meta.get(key))
        .<Compare>map(entry -> new Compare.ModRevision(key, entry.modRevision()))
        .orElse(new Compare.Absent(key));
  }
}
