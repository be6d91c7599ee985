package io.elanus.role.streaming.pchannel;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.base.work.Shares;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.role.streaming.shard.ShardState;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.service.StreamingService.Precondition;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;

/// Validates the preconditions of appends at the point where they are ordered (rule W-13).
///
/// A first attempt is validated optimistically against [RecentWrites]. That alone would starve a
/// write to a hot key, or one that outlasts the retained history. A rejected write therefore gets a
/// lock on its keys for its retry, and other writes to them wait in arrival order. Locks only
/// guarantee progress: a write whose lock has expired is validated like a first attempt.
///
/// Confined to the sequencer's event loop.
final class WriteConflicts {
  private static final long MAX_LEASE_MS = 30_000;
  private static final int MAX_LOCKS = 1024;

  /// Maximum total number of locked keys. A larger lock counts as this many.
  private static final long MAX_LOCKED_KEYS = 1 << 20;

  /// Runs a task on the sequencer's loop after a delay, then resumes processing the queue.
  interface Scheduler {
    Timers.Cancellable after(Duration delay, Runnable task);
  }

  private record Owner(long writer, long sequence) {
    static Owner of(WriteHeader write) {
      return new Owner(write.writer(), write.sequence());
    }
  }

  /// A lock on `keys`, none of which was written after `since`.
  private record KeyLock(
      Object tenant, WriteKeyHashes keys, HybridTs since, Timers.Cancellable expiry) {}

  private record Waiter(PendingAppend append, WriteKeyHashes keys) {}

  private final RecentWrites recent;
  private final Scheduler scheduler;
  private final Map<Owner, KeyLock> locks = new LinkedHashMap<>();

  /// Bounded by the [AppendQueue], which counts an append until it is completed.
  private final List<Waiter> waiters = new ArrayList<>();

  /// Caches hashes by response future, so that a large append is not rehashed when it is requeued.
  /// Weak, because the sequencer may reject a requeued append before it returns here.
  private final Map<Object, WriteKeyHashes> requeuedKeys = new WeakHashMap<>();

  private final Shares lockCounts = new Shares();
  private final Shares lockedKeys = new Shares();
  private boolean unlocked;

  WriteConflicts(HybridTs recoveredTick, Scheduler scheduler) {
    this.recent = new RecentWrites(recoveredTick);
    this.scheduler = scheduler;
  }

  /// Returns true if `append` may get its time tick now, or false if it waits for [#requeue].
  ///
  /// @throws DbException INCONSISTENT_REQUERY if its precondition does not hold
  @SuppressWarnings("UndefinedEquals") // Response futures are compared by identity.
  boolean admit(PendingAppend append, ChannelState state) {
    Precondition precondition = append.request().precondition();
    if (precondition == null && locks.isEmpty() && waiters.isEmpty()) {
      return true;
    }
    ShardState shard = state.shard(append.vchannel());
    WriteHeader write = append.first().header().write();
    if (shard == null || write == null) {
      if (precondition != null) {
        throw DbException.invalid("only a client's write can have a precondition");
      }
      return true;
    }
    WriteKeyHashes cached = requeuedKeys.remove(append.response());
    WriteKeyHashes keys = cached != null ? cached : WriteKeyHashes.of(append, shard);
    Owner owner = Owner.of(write);
    KeyLock held = locks.get(owner);
    if (held != null && precondition != null && held.keys().containsAll(keys)) {
      if (held.since().isAfter(precondition.readTs())) {
        throw conflict(append);
      }
      return true;
    }
    release(owner);
    if (!isBlocked(keys)) {
      if (precondition == null || !recent.mayHaveChanged(keys, precondition.readTs())) {
        return true;
      }
      // The attempt fails because it conflicts; the lock protects its retry.
      if (tryLock(append.tenant(), owner, keys, state.lastTick(), precondition.leaseMs())) {
        throw conflict(append);
      }
    }
    waiters.add(new Waiter(append, keys));
    return false;
  }

  /// Returns whether `keys` overlap a lock or an earlier waiter. Without the second check, a write
  /// of many keys could starve.
  private boolean isBlocked(WriteKeyHashes keys) {
    return locks.values().stream().anyMatch(lock -> lock.keys().overlaps(keys))
        || waiters.stream().anyMatch(waiter -> waiter.keys().overlaps(keys));
  }

  private boolean tryLock(
      Object tenant, Owner owner, WriteKeyHashes keys, HybridTs since, long leaseMs) {
    if (!lockedKeys.hasRoom(tenant, weigh(keys), MAX_LOCKED_KEYS)
        || !lockCounts.tryAcquire(tenant, MAX_LOCKS)) {
      return false;
    }
    Duration lease = Duration.ofMillis(Math.clamp(leaseMs, 1, MAX_LEASE_MS));
    locks.put(
        owner, new KeyLock(tenant, keys, since, scheduler.after(lease, () -> release(owner))));
    lockedKeys.add(tenant, weigh(keys));
    return true;
  }

  private static long weigh(WriteKeyHashes keys) {
    return Math.min(keys.size(), MAX_LOCKED_KEYS);
  }

  private static DbException conflict(PendingAppend append) {
    return DbException.withMessageSuffix(
            ErrorCode.INCONSISTENT_REQUERY,
            "rows of " + append.vchannel() + " were modified concurrently")
        .withReason(ErrorReason.WRITE_CONFLICT);
  }

  /// Records an append that was just applied to `state`, and releases its lock. If its batch fails
  /// later, the record only causes a needless retry.
  void recordWrite(PendingAppend append, ChannelState state) {
    ShardState shard = state.shard(append.vchannel());
    int count = WriteKeyHashes.count(append);
    if (shard == null || (count == 0 && !changesUnlistedKeys(append))) {
      return;
    }
    // A truncation, a partition drop, an import or a very large write counts as writing every key.
    boolean listed = count > 0 && count < RecentWrites.CAPACITY;
    recent.add(
        append.vchannel(), listed ? WriteKeyHashes.of(append, shard) : null, state.lastTick());
    if (locks.isEmpty()) {
      return;
    }
    WriteHeader write = append.first().header().write();
    if (write != null) {
      unlock(write);
    } else {
      // Only clients' writes wait for locks; this one may have changed locked keys.
      locks.replaceAll((_, lock) ->
          lock.keys().vchannel().equals(append.vchannel())
              ? new KeyLock(lock.tenant(), lock.keys(), state.lastTick(), lock.expiry())
              : lock);
    }
  }

  private static boolean changesUnlistedKeys(PendingAppend append) {
    return append.bodies().stream()
        .anyMatch(body ->
            body instanceof Message.TruncateCollection
                || body instanceof Message.DropPartition
                || body instanceof Message.CommitImport);
  }

  void unlock(WriteHeader write) {
    release(Owner.of(write));
  }

  void unlockAll() {
    List.copyOf(locks.keySet()).forEach(this::release);
  }

  private void release(Owner owner) {
    KeyLock lock = locks.remove(owner);
    if (lock != null) {
      lock.expiry().cancel();
      lockCounts.add(lock.tenant(), -1);
      lockedKeys.add(lock.tenant(), -weigh(lock.keys()));
      unlocked = true;
    }
  }

  /// Moves the waiters to the front of `queue`, in order, if a lock was released since the last
  /// call.
  void requeue(AppendQueue queue) {
    if (unlocked) {
      unlocked = false;
      for (Waiter waiter : waiters.reversed()) {
        requeuedKeys.put(waiter.append().response(), waiter.keys());
        queue.pushFront(waiter.append());
      }
      waiters.clear();
    }
  }
}
