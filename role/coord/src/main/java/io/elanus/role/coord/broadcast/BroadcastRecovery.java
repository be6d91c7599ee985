package io.elanus.role.coord.broadcast;

import io.elanus.base.loop.Loop;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.codec.WireJson;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Rebuilds the task table, locks, tombstones and idempotency index from the metadata store (rule
/// B-30). An instance is used once.
///
/// A *tombstone* is the record of a finished broadcast, kept to recognize retries.
///
/// Confined to the broadcaster's event loop.
final class BroadcastRecovery {
  private static final Logger log = LoggerFactory.getLogger(BroadcastRecovery.class);

  /// Tasks are read in pages because the encoded tombstones may not fit in memory.
  private static final int PAGE_SIZE = 4096;

  /// The number of finished broadcasts that recovery tells the WAL to forget. The WAL evicts the
  /// deduplication entries of older ones by itself.
  private static final int MAX_RECENT_TOMBSTONES = 8192;

  /// The work that the previous coordinator left behind.
  ///
  /// @param unfinished tasks to resume, in control channel time tick order
  /// @param recentTombstones finished broadcasts for which the WAL may still hold deduplication
  ///   entries, oldest first
  record Backlog(
      List<BroadcastTask> unfinished, List<BroadcastTaskCodec.Tombstone> recentTombstones) {}

  private final FencedStore store;
  private final Loop loop;
  private final BroadcastTaskTable tasks;
  private final LockAcquirer locks;
  private final IdempotencyIndex idempotency;
  private final TombstoneKeeper tombstones;
  private final List<BroadcastTask> unfinished = new ArrayList<>();
  private final ArrayDeque<BroadcastTaskCodec.Tombstone> recentTombstones = new ArrayDeque<>();

  BroadcastRecovery(
      FencedStore store,
      Loop loop,
      BroadcastTaskTable tasks,
      LockAcquirer locks,
      IdempotencyIndex idempotency,
      TombstoneKeeper tombstones) {
    this.store = store;
    this.loop = loop;
    this.tasks = tasks;
    this.locks = locks;
    this.idempotency = idempotency;
    this.tombstones = tombstones;
  }

  /// Reads all stored tasks, then calls `resume` on the event loop. May be called from any thread.
  CompletableFuture<Void> run(Consumer<Backlog> resume) {
    return store
        .get(BroadcastTaskCodec.WATERMARKS_KEY)
        .thenComposeAsync(
            stored -> {
              stored.ifPresent(entry ->
                  tombstones.recover(
                      WireJson.read(entry.value(), TombstoneKeeper.Watermarks.class)));
              return readPages(KeyRange.prefix(BroadcastTaskCodec.PREFIX), resume);
            },
            loop);
  }

  private CompletableFuture<Void> readPages(KeyRange range, Consumer<Backlog> resume) {
    return store
        .range(range, PAGE_SIZE)
        .thenComposeAsync(
            page -> {
              page.entries().forEach(entry -> restore(BroadcastTaskCodec.decode(entry)));
              if (page.more()) {
                return readPages(range.after(page.entries().getLast().key()), resume);
              }
              resume.accept(finish());
              return CompletableFuture.completedFuture(null);
            },
            loop);
  }

  private void restore(BroadcastTaskCodec.Stored stored) {
    switch (stored) {
      case BroadcastTaskCodec.Unfinished(BroadcastTask task) -> {
        if (!task.isReplicated()) {
          task.guard = locks.reacquire(task.id(), task.header().keys());
        }
        tasks.add(task);
        unfinished.add(task);
      }
      case BroadcastTaskCodec.Tombstone tombstone -> {
        String key = tombstone.key();
        if (key != null) {
          idempotency.addTombstone(key, tombstone.id());
        }
        tombstones.add(
            tombstone.id(), tombstone.kind(), key, /* messageBytes= */ 0, tombstone.copies());
        recentTombstones.add(tombstone);
        if (recentTombstones.size() > MAX_RECENT_TOMBSTONES) {
          recentTombstones.remove();
        }
      }
    }
  }

  private Backlog finish() {
    if (!unfinished.isEmpty() || tombstones.size() > 0) {
      log.atInfo()
          .addKeyValue("unfinished", unfinished.size())
          .addKeyValue("tombstones", tombstones.size())
          .log("broadcasts recovered");
    }
    // A resumed task may start its callback immediately, and is held back only by tasks that are
    // already queued. The stored order is that of the ids, which for replicated tasks need not be
    // that of the control channel.
    unfinished.sort(Comparator.comparing(task -> task.controlCopy().tick));
    return new Backlog(unfinished, List.copyOf(recentTombstones));
  }
}
