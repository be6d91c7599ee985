package io.elanus.role.coord.broadcast;

import io.elanus.base.id.BroadcastId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.MetadataBudget;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.WalMessage;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Evicts *tombstones*, the records of finished broadcasts, by age and by count (rule B-15). Above
/// the count limit, the oldest tombstones without an idempotency key are evicted first. Keyed
/// tombstones are counted per user, so one user cannot evict another's keys. Beyond their share of
/// the [MetadataBudget], the user whose tombstones take the most loses the oldest. Recovery resets
/// a tombstone's age (rule B-25).
///
/// A restarted consumer acknowledges old copies of replicated broadcasts again, and without their
/// tombstones these would look new. Such tombstones are therefore evicted early only beyond a share
/// of their own, and a *watermark* per PChannel takes their place: a consumer acknowledges in log
/// order, so it has acknowledged every copy up to the last one of a finished broadcast.
///
/// Confined to the broadcaster's event loop.
final class TombstoneKeeper {
  private static final Logger log = LoggerFactory.getLogger(TombstoneKeeper.class);

  /// Approximate number of deletes per transaction; etcd allows 128 operations.
  private static final int BATCH_SIZE = 100;

  /// The estimated heap bytes of a keyed or replicated tombstone and its index entry, without the
  /// key.
  private static final int KEYED_BYTES = 160;

  /// The retention class of a tombstone. The numbers are persisted and must not change.
  enum Kind {
    /// A local broadcast without an idempotency key.
    PLAIN(0),
    /// A local broadcast with an idempotency key.
    KEYED(1),
    /// A replicated broadcast, with or without a key.
    REPLICATED(2);

    private final int number;

    Kind(int number) {
      this.number = number;
    }

    int number() {
      return number;
    }
  }

  /// A retained tombstone. `key` is its [IdempotencyIndex] key, or null.
  private record Tombstone(BroadcastId id, long addedNanos, @Nullable String key, int weight) {}

  /// The value of [BroadcastTaskCodec#WATERMARKS_KEY]: a time tick by PChannel name.
  record Watermarks(Map<String, HybridTs> ticks) {}

  private final BroadcasterDeps deps;
  private final CoordConfig.Broadcasts config;
  private final Loop loop;
  private final ArrayDeque<Tombstone> plain = new ArrayDeque<>();
  private final Map<String, ArrayDeque<Tombstone>> keyedByUser = new TreeMap<>();
  private final Map<String, Long> bytesByUser = new TreeMap<>();
  private final ArrayDeque<Tombstone> replicated = new ArrayDeque<>();
  private final Set<BroadcastId> replicatedIds = new HashSet<>();
  private final ArrayDeque<Tombstone> pendingDeletes = new ArrayDeque<>();

  /// The highest time tick among the copies of finished replicated broadcasts, by PChannel name.
  private final Map<String, HybridTs> finishedTicks = new TreeMap<>();

  /// The value of `finishedTicks` at the last early eviction of a replicated tombstone.
  private Watermarks watermarks = new Watermarks(Map.of());

  private long replicatedBytes;
  private Timers.@Nullable Cancellable timer;
  private final BiConsumer<String, BroadcastId> onEvicted;
  private long keyedBytes;
  private boolean deleteInFlight;

  /// Creates a keeper that calls `onEvicted` for each keyed tombstone before deleting it.
  TombstoneKeeper(
      BroadcasterDeps deps,
      CoordConfig.Broadcasts config,
      Loop loop,
      BiConsumer<String, BroadcastId> onEvicted) {
    this.onEvicted = onEvicted;
    this.deps = deps;
    this.config = config;
    this.loop = loop;
  }

  void start() {
    timer =
        Scheduler.onLoop(deps.threads(), loop)
            .every(config.tombstoneCheckInterval(), this::evictExpired);
  }

  void stop() {
    Timers.Cancellable running = timer;
    if (running != null) {
      running.cancel();
    }
    plain.clear();
    keyedByUser.clear();
    bytesByUser.clear();
    keyedBytes = 0;
    replicatedBytes = 0;
    replicated.clear();
    pendingDeletes.clear();
  }

  int size() {
    return localCount() + replicated.size();
  }

  private int localCount() {
    return plain.size() + keyedByUser.values().stream().mapToInt(ArrayDeque::size).sum();
  }

  /// Restores the stored watermarks. Must precede the first [#add].
  void recover(Watermarks stored) {
    watermarks = stored;
    finishedTicks.putAll(stored.ticks());
  }

  /// Returns whether the replicated broadcast `id`, which has no task, has finished.
  boolean isFinished(BroadcastId id, WalMessage copy) {
    HybridTs watermark = watermarks.ticks().get(copy.vchannel().pchannel().name());
    return replicatedIds.contains(id)
        || (watermark != null && watermark.isAtLeast(copy.timeTick()));
  }

  /// Adds a tombstone whose stored message has `messageBytes`, or 0 if that is unknown.
  void add(
      BroadcastId id,
      Kind kind,
      @Nullable String key,
      int messageBytes,
      List<AckedBroadcast.Copy> copies) {
    ArrayDeque<Tombstone> queue =
        switch (kind) {
          case PLAIN -> plain;
          case KEYED ->
              keyedByUser.computeIfAbsent(
                  key == null ? "" : IdempotencyIndex.userOf(key), _ -> new ArrayDeque<>());
          case REPLICATED -> {
            replicatedIds.add(id);
            copies.forEach(copy ->
                finishedTicks.merge(copy.vchannel().pchannel().name(), copy.tick(), HybridTs::max));
            yield replicated;
          }
        };
    int weight =
        KEYED_BYTES
            + (key == null ? 0 : key.length())
            + (int) MetadataBudget.weighUnloaded(messageBytes);
    if (kind == Kind.REPLICATED) {
      replicatedBytes += weight;
    } else if (key != null) {
      addBytes(key, weight);
    }
    queue.add(new Tombstone(id, deps.threads().clock().nanoTime(), key, weight));
    long limitBytes = deps.store().budget().limitBytes(MetadataBudget.Share.TOMBSTONES);
    while (replicatedBytes > limitBytes) {
      watermarks = new Watermarks(new TreeMap<>(finishedTicks));
      evict(replicated.remove());
    }
    while (keyedBytes > limitBytes) {
      String user = Collections.max(bytesByUser.entrySet(), Map.Entry.comparingByValue()).getKey();
      evict(Objects.requireNonNull(keyedByUser.get(user)).remove());
    }
    if (localCount() > config.tombstoneMaxCount()) {
      evictExcess();
    }
    evictExpired();
  }

  private void addBytes(String key, long bytes) {
    keyedBytes += bytes;
    bytesByUser.merge(IdempotencyIndex.userOf(key), bytes, Long::sum);
    bytesByUser.remove(IdempotencyIndex.userOf(key), 0L);
  }

  /// Evicts plain tombstones in batches, so that a steady stream of DDL needs few transactions.
  private void evictExcess() {
    // A sixteenth of the limit, so that a small limit does not lose all tombstones at once.
    int batch = Math.min(BATCH_SIZE, Math.max(1, config.tombstoneMaxCount() / 16));
    for (int i = 0; i < batch && !plain.isEmpty(); i++) {
      pendingDeletes.add(plain.poll());
    }
    while (localCount() > config.tombstoneMaxCount() && !plain.isEmpty()) {
      evict(plain.remove());
    }
    for (ArrayDeque<Tombstone> keyed : keyedByUser.values()) {
      while (keyed.size() > config.tombstoneMaxCount()) {
        evict(keyed.remove());
      }
    }
    deleteEvicted();
  }

  private void evict(Tombstone tombstone) {
    pendingDeletes.add(tombstone);
    String key = tombstone.key();
    if (replicatedIds.remove(tombstone.id())) {
      replicatedBytes -= tombstone.weight();
    } else if (key != null) {
      addBytes(key, -tombstone.weight());
    }
    if (key != null) {
      onEvicted.accept(key, tombstone.id());
    }
  }

  private void evictExpired() {
    long now = deps.threads().clock().nanoTime();
    evictExpired(plain, now);
    keyedByUser.values().forEach(keyed -> evictExpired(keyed, now));
    keyedByUser.values().removeIf(ArrayDeque::isEmpty);
    evictExpired(replicated, now);
    deleteEvicted();
  }

  private void evictExpired(ArrayDeque<Tombstone> tombstones, long now) {
    long lifetime = config.tombstoneMaxLifetime().toNanos();
    for (Tombstone oldest = tombstones.peek();
        oldest != null && now - oldest.addedNanos() >= lifetime;
        oldest = tombstones.peek()) {
      evict(oldest);
      tombstones.poll();
    }
  }

  /// Deletes the evicted tombstones from the metadata store, one transaction at a time.
  private void deleteEvicted() {
    deps.telemetry().metrics().setTombstoneCount(size());
    if (deleteInFlight || pendingDeletes.isEmpty()) {
      return;
    }
    deleteInFlight = true;
    List<Tombstone> batch = new ArrayList<>(BATCH_SIZE);
    Txn.Builder txn = Txn.builder();
    // In the same transaction, because after a crash in between, neither a tombstone nor a
    // watermark would keep a repeated acknowledgement from running its callback again.
    if (!watermarks.ticks().isEmpty()) {
      txn.put(BroadcastTaskCodec.WATERMARKS_KEY, WireJson.write(watermarks));
    }
    for (int entries = 0; entries < BATCH_SIZE && !pendingDeletes.isEmpty(); entries++) {
      Tombstone tombstone = pendingDeletes.poll();
      batch.add(tombstone);
      txn.delete(BroadcastTaskCodec.key(tombstone.id()));
      if (tombstone.key() != null) {
        txn.delete(BroadcastTaskCodec.messageKey(tombstone.id()));
        entries++;
      }
    }
    Futures.onComplete(
        deps.store().commit(txn),
        (_, failure) -> {
          deleteInFlight = false;
          if (failure == null) {
            deleteEvicted();
          } else {
            // A tombstone that stays only lets a successor recognize retries for longer, so
            // the delete can wait for the next check.
            pendingDeletes.addAll(batch);
            log.atWarn().setCause(failure).log("failed to delete tombstones");
          }
        },
        loop);
  }
}
