package io.elanus.engine.storage.meta.embedded;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Timers;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStoreKeys;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Tracks the leases of an embedded store and their keys. Leases are not persisted and end with the
/// process.
///
/// Thread-safe: guarded by `lock`.
final class LeaseTable implements AutoCloseable {
  private final Clock clock;
  private final Timers timers;
  private final Consumer<LeaseId> onExpired;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final TreeMap<LeaseId, Grant> grants = new TreeMap<>();

  @GuardedBy("lock")
  private long lastId;

  @GuardedBy("lock")
  private boolean closed;

  /// Creates an empty table. `onExpired` runs on the timer thread and must revoke the expired
  /// lease.
  LeaseTable(Clock clock, Timers timers, Consumer<LeaseId> onExpired) {
    this.clock = clock;
    this.timers = timers;
    this.onExpired = onExpired;
  }

  private static final class Grant {
    final long ttlNanos;
    final TreeSet<String> keys = new TreeSet<>(MetaStoreKeys::compare);
    long expiresAtNanos;
    Timers.@Nullable Cancellable timer;

    Grant(long ttlNanos) {
      this.ttlNanos = ttlNanos;
    }
  }

  static DbException notFound(LeaseId lease) {
    return DbException.withFields(ErrorCode.IO_KEY_NOT_FOUND, "lease", lease);
  }

  LeaseId grant(Duration ttl) {
    if (ttl.isNegative() || ttl.isZero()) {
      throw DbException.invalid("lease time", "above zero", ttl);
    }
    synchronized (lock) {
      LeaseId id = new LeaseId(++lastId);
      Grant grant = new Grant(ttl.toNanos());
      grant.expiresAtNanos = clock.nanoTime() + grant.ttlNanos;
      grants.put(id, grant);
      scheduleExpiry(id, grant, grant.ttlNanos);
      return id;
    }
  }

  void keepAlive(LeaseId id) {
    synchronized (lock) {
      Grant grant = grants.get(id);
      if (grant == null) {
        throw notFound(id);
      }
      grant.expiresAtNanos = clock.nanoTime() + grant.ttlNanos;
    }
  }

  @GuardedBy("lock")
  private void scheduleExpiry(LeaseId id, Grant grant, long nanos) {
    grant.timer = timers.after(Duration.ofNanos(nanos), Runnable::run, () -> checkExpiry(id));
  }

  /// Reports an expired lease, or reschedules the check if it was renewed meanwhile.
  private void checkExpiry(LeaseId id) {
    synchronized (lock) {
      Grant grant = grants.get(id);
      if (grant == null || closed) {
        return;
      }
      long remainingNanos = grant.expiresAtNanos - clock.nanoTime();
      if (remainingNanos > 0) {
        scheduleExpiry(id, grant, remainingNanos);
        return;
      }
    }
    onExpired.accept(id);
  }

  boolean isAlive(LeaseId id) {
    if (id.isNone()) {
      return true;
    }
    synchronized (lock) {
      return grants.containsKey(id);
    }
  }

  void attach(LeaseId id, String key) {
    synchronized (lock) {
      Grant grant = grants.get(id);
      if (grant != null) {
        grant.keys.add(key);
      }
    }
  }

  void detach(LeaseId id, String key) {
    synchronized (lock) {
      Grant grant = grants.get(id);
      if (grant != null) {
        grant.keys.remove(key);
      }
    }
  }

  /// Removes the lease and returns the keys that were attached to it.
  List<String> remove(LeaseId id) {
    synchronized (lock) {
      Grant grant = grants.remove(id);
      if (grant == null) {
        return List.of();
      }
      if (grant.timer != null) {
        grant.timer.cancel();
      }
      return new ArrayList<>(grant.keys);
    }
  }

  @Override
  public void close() {
    synchronized (lock) {
      closed = true;
      for (Grant grant : grants.values()) {
        if (grant.timer != null) {
          grant.timer.cancel();
        }
      }
    }
  }
}
