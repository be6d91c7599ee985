package io.elanus.base.work;

import java.util.HashMap;
import java.util.Map;

/// Counts how much of a shared resource each tenant holds.
///
/// A limit has a *reserve* of a further eighth for tenants that hold at most 1/64 of it. A tenant
/// can thus use the whole limit, but cannot block the others by doing so.
///
/// Thread-safe.
public final class Shares {
  private static final int SMALL_DIVISOR = 64;
  private static final int RESERVE_DIVISOR = 8;

  private final Map<Object, Long> held = new HashMap<>();
  private long total;

  /// Returns `limit`, plus its reserve if a tenant that holds `held` may use it.
  public static long limitFor(long limit, long held) {
    return limit + (held <= limit / SMALL_DIVISOR ? limit / RESERVE_DIVISOR : 0);
  }

  /// Adds `amount`, which is negative for a release, to what `tenant` holds.
  public synchronized void add(Object tenant, long amount) {
    total += amount;
    held.merge(tenant, amount, Long::sum);
    held.remove(tenant, 0L);
  }

  /// Returns whether `tenant` may add `amount` under `limit` and its reserve.
  public synchronized boolean hasRoom(Object tenant, long amount, long limit) {
    return total + amount <= limitFor(limit, of(tenant) + amount);
  }

  /// Adds 1 to what `tenant` holds if there [is room][#hasRoom], and returns whether there was.
  public synchronized boolean tryAcquire(Object tenant, long limit) {
    boolean hasRoom = hasRoom(tenant, 1, limit);
    if (hasRoom) {
      add(tenant, 1);
    }
    return hasRoom;
  }

  /// Returns what `tenant` holds.
  public synchronized long of(Object tenant) {
    return held.getOrDefault(tenant, 0L);
  }
}
