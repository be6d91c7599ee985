package io.elanus.base.memory;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/// The part of a [MemoryBudget] that one [MemoryUse] reserves from.
///
/// Waiting reservations are served oldest first, so that work in progress finishes before new work
/// starts. Small reservations bypass the queue and have headroom that large ones cannot take, which
/// keeps ordinary requests fast while large ones wait.
///
/// A reservation can have an [owner][Reservation#assignTo]. An owner may hold eight times as much
/// as it leaves free, so a lone owner gets eight ninths of the pool and the next still finds
/// memory. The waiters of owners that hold little are served first.
///
/// A pool has a *guaranteed share* and can borrow from the *common part* of its [MemoryRegion].
///
/// Thread-safe.
public final class MemoryPool {
  private static final int MAX_WAITERS = 1024;

  /// The waiters that an owner may have although others have filled the queue.
  private static final int MIN_WAITERS_PER_OWNER = 16;

  /// An owner may hold this multiple of the memory that remains available.
  private static final int SHARE_FACTOR = 8;

  /// The headroom is the guaranteed share divided by this value.
  private static final int HEADROOM_DIVISOR = 6;

  /// A reservation is *small* if it takes at most the headroom divided by this value.
  private static final int SMALL_PER_HEADROOM = 16;

  record Waiter(Reservation reservation, long bytes, CompletableFuture<Void> granted) {}

  private final MemoryUse use;
  private final MemoryRegion region;
  private final long guaranteedBytes;
  private final long headroomBytes;
  private final AtomicLong opened = new AtomicLong();
  private final AtomicLong rejected = new AtomicLong();
  private final AtomicLong reservedBytes = new AtomicLong();

  /// Ordered by the age of the reservations; guarded by `region`.
  private final List<Waiter> queue = new ArrayList<>();

  /// The shares of the owners with open reservations; guarded by `region`.
  private final Map<Object, MemoryShare> shares = new HashMap<>();

  private final MemoryShare unowned = new MemoryShare(null);

  /// The total of the small reservations; guarded by `region`.
  private long smallBytes;

  private volatile int waiters;

  MemoryPool(MemoryUse use, MemoryRegion region, long guaranteedBytes) {
    this.use = use;
    this.region = region;
    this.guaranteedBytes = guaranteedBytes;
    this.headroomBytes = guaranteedBytes / HEADROOM_DIVISOR;
  }

  /// Opens an empty reservation.
  ///
  /// @param purpose the subject of error messages, for example `the index build`
  public Reservation open(String purpose) {
    return new Reservation(this, region, unowned, purpose, opened.getAndIncrement());
  }

  /// Returns the bytes that no other pool can take from this one.
  public long guaranteedBytes() {
    return guaranteedBytes;
  }

  /// Returns the size of the largest reservation that can ever be granted, in bytes.
  public long limitBytes() {
    return guaranteedBytes + region.commonBytes() - headroomBytes;
  }

  public long reservedBytes() {
    return reservedBytes.get();
  }

  /// Returns the bytes that a large reservation could add now.
  public long availableBytes() {
    return Math.max(0, freeBytes() - headroomBytes);
  }

  /// Returns the number of waiting requests for memory.
  public int waiters() {
    return waiters;
  }

  /// Returns how many requests for memory have failed since the start.
  public long rejections() {
    return rejected.get();
  }

  /// Returns whether holders should release what they can do without: the pool is exhausted, has
  /// waiters, or has borrowed memory while another pool has waiters.
  public boolean isUnderPressure() {
    return waiters > 0
        || availableBytes() == 0
        || (reservedBytes() > guaranteedBytes && region.hasWaiters());
  }

  private long freeBytes() {
    return guaranteedBytes + region.commonBytesFor(this) - reservedBytes();
  }

  boolean isSmall(long bytes) {
    return bytes <= headroomBytes / SMALL_PER_HEADROOM;
  }

  // The methods below are called under the region's monitor.

  MemoryShare join(Object owner) {
    MemoryShare share = shares.computeIfAbsent(owner, MemoryShare::new);
    share.reservations++;
    return share;
  }

  void leave(MemoryShare share) {
    if (share.owner != null && --share.reservations == 0) {
      shares.remove(share.owner);
    }
  }

  void resized(MemoryShare share, long fromBytes, long toBytes) {
    reservedBytes.addAndGet(toBytes - fromBytes);
    smallBytes += (isSmall(toBytes) ? toBytes : 0) - (isSmall(fromBytes) ? fromBytes : 0);
    share.bytes += toBytes - fromBytes;
  }

  /// Returns whether the owner is still within its share after reserving `bytes` more.
  boolean isWithinShare(MemoryShare share, long bytes) {
    return share.owner == null || (share.bytes + bytes) / SHARE_FACTOR < availableBytes() - bytes;
  }

  boolean isDelayingOthers(MemoryShare share) {
    return share.bytes > headroomBytes && queue.size() > share.waiters;
  }

  /// Returns whether `reservation` can grow by `bytes` now. It may use the headroom only if it
  /// stays small.
  boolean fits(Reservation reservation, long bytes) {
    MemoryShare share = reservation.share();
    long freeBytes = freeBytes();
    long availableBytes = Math.max(0, freeBytes - headroomBytes);
    boolean isWithinShare = isWithinShare(share, bytes);
    if (bytes > limitBytes() || !isSmall(reservation.bytes() + bytes)) {
      // A request that runs alone may exceed the share. Otherwise the largest ones would never fit,
      // and the requests of one owner could wait for each other.
      return bytes <= availableBytes
          && (isWithinShare || reservation.siblingBytes() <= headroomBytes);
    }
    // Another pool's overdraft must not take the headroom away.
    long room =
        Math.max(
            freeBytes,
            Math.min(headroomBytes - smallBytes, limitBytes() + headroomBytes - reservedBytes()));
    // An owner beyond its share can still make small requests, in up to 3/4 of the headroom.
    return bytes <= room
        && (isWithinShare
            || share.smallBytes + bytes <= 3 * Math.min(room - bytes, headroomBytes / 4));
  }

  /// Queues `waiter` by the age of its reservation. Returns false if the queue is full.
  boolean enqueue(Waiter waiter) {
    boolean hasFew = waiter.reservation().share().waiters < MIN_WAITERS_PER_OWNER;
    if (queue.size() >= (hasFew ? 2 * MAX_WAITERS : MAX_WAITERS)) {
      return false;
    }
    int index = queue.size();
    while (index > 0 && waiter.reservation().isOlderThan(queue.get(index - 1).reservation())) {
      index--;
    }
    queue.add(index, waiter);
    waiter.reservation().countWait(1);
    waiters = queue.size();
    return true;
  }

  /// Removes `waiter` from the queue. Returns false if it has already been served.
  boolean dequeue(Waiter waiter) {
    boolean removed = queue.remove(waiter);
    if (removed) {
      waiter.reservation().countWait(-1);
    }
    waiters = queue.size();
    return removed;
  }

  List<Waiter> dequeueAll(Reservation reservation) {
    if (queue.isEmpty()) {
      return List.of();
    }
    List<Waiter> own = queue.stream().filter(w -> w.reservation().equals(reservation)).toList();
    own.forEach(this::dequeue);
    return own;
  }

  /// Returns the bytes held by reservations that are waiting for more.
  long blockedBytes() {
    long blocked = 0;
    Reservation previous = null;
    for (Waiter waiter : queue) {
      if (!waiter.reservation().equals(previous)) {
        previous = waiter.reservation();
        blocked += previous.bytes();
      }
    }
    return blocked;
  }

  /// Grants the waiting requests that fit now. Adds the completions of their futures to
  /// `completions`, to be run outside the monitor.
  void serveWaiters(Queue<Runnable> completions) {
    if (queue.isEmpty()) {
      return;
    }
    Round round = new Round(completions);
    List<Waiter> deferred = new ArrayList<>();
    for (Waiter waiter : List.copyOf(queue)) {
      if (isLight(waiter.reservation().share())) {
        round.offer(waiter);
      } else {
        deferred.add(waiter);
      }
    }
    deferred.forEach(round::offer);
    breakDeadlock(round.reachableBytes, completions);
  }

  private boolean isLight(MemoryShare share) {
    return share.owner == null || share.runningBytes() <= headroomBytes;
  }

  /// One pass over the waiters. A waiter that does not fit holds back later ones, so that the pool
  /// drains until it does.
  private final class Round {
    private final Queue<Runnable> completions;
    private final long reachableBytes =
        guaranteedBytes + region.commonBytesFor(MemoryPool.this) - headroomBytes;

    /// The owners whose later waiters are held back.
    private final Set<MemoryShare> draining = new HashSet<>();

    /// Whether the waiters of all other owners are held back too.
    private boolean drainingAll;

    Round(Queue<Runnable> completions) {
      this.completions = completions;
    }

    void offer(Waiter waiter) {
      Reservation reservation = waiter.reservation();
      MemoryShare share = reservation.share();
      long total = reservation.bytes() + waiter.bytes();
      long ownerTotal = share.owner == null ? total : share.bytes + waiter.bytes();
      boolean heldBack = draining.contains(share) || (drainingAll && ownerTotal > headroomBytes);
      // A large holder may overtake, because it can release its memory only by finishing.
      boolean mayOvertake = isSmall(total) || !isSmall(reservation.bytes());
      if ((!heldBack || mayOvertake) && fits(reservation, waiter.bytes())) {
        dequeue(waiter);
        reservation.add(waiter.bytes());
        completions.add(() -> waiter.granted().complete(null));
      } else if (total <= reachableBytes) {
        // A waiter may wait long for another pool to return borrowed memory, or for its owner's
        // other requests. It must not stop those who are not in its way.
        draining.add(share);
        drainingAll |= isLight(share) && ownerTotal <= reachableBytes;
      }
    }
  }

  /// Fails the youngest waiters that hold memory until the oldest one can be served eventually.
  private void breakDeadlock(long reachableBytes, Queue<Runnable> completions) {
    if (queue.isEmpty()) {
      return;
    }
    Waiter oldest = queue.getFirst();
    long attainableBytes =
        oldest.reservation().bytes() + oldest.bytes() <= reachableBytes
            ? reachableBytes
            : guaranteedBytes + region.eventualCommonBytesFor(this) - headroomBytes;
    long missing = blockedBytes() + oldest.bytes() - attainableBytes;
    for (int i = queue.size() - 1; i >= 0 && missing > 0; i--) {
      Waiter victim = queue.get(i);
      if (victim.reservation().bytes() > 0) {
        dequeue(victim);
        missing -= victim.reservation().bytes();
        DbException error = rejection(victim.reservation(), victim.bytes());
        completions.add(() -> victim.granted().completeExceptionally(error));
      }
    }
  }

  boolean canNeverFit(Reservation reservation, long bytes) {
    return bytes > limitBytes() - reservation.bytes();
  }

  /// Counts and returns the error for a reservation that cannot grow by `bytes`.
  DbException rejection(Reservation reservation, long bytes) {
    rejected.incrementAndGet();
    // The cap keeps the sum from overflowing.
    long neededMb =
        Math.ceilDiv(Math.min(bytes, Long.MAX_VALUE / 2) + reservation.bytes(), 1 << 20);
    if (canNeverFit(reservation, bytes)) {
      return DbException.withMessageSuffix(
          ErrorCode.MEMORY_LIMIT_EXCEEDED,
          ("%s needs at least %d MB, but the memory pool '%s' is limited to %d MB; make it smaller or"
                  + " raise %s%s")
              .formatted(
                  reservation.purpose(),
                  neededMb,
                  use.label(),
                  limitBytes() >> 20,
                  MemoryBudget.SETTING,
                  use.isOnHeap() ? " and the maximum heap size" : ""));
    }
    // Milvus clients retry this code with backoff.
    return DbException.withMessageSuffix(
        ErrorCode.RATE_LIMIT,
        "%s needs %d MB, but the memory pool '%s' is in use; retry later or raise %s"
            .formatted(reservation.purpose(), neededMb, use.label(), MemoryBudget.SETTING));
  }
}
