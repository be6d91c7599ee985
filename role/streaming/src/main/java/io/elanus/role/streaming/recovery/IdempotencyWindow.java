package io.elanus.role.streaming.recovery;

import io.elanus.base.config.Key;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.Clock;
import io.elanus.base.time.HybridTs;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteReceipt;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// The receipts of the recent idempotent writes of a PChannel, in log order (rule W-17).
/// Checkpoints persist them incrementally, so the window does not hold back the truncation of the
/// log.
///
/// Ages are measured on the monotonic clock and restart with each recovery, so neither a clock step
/// nor an outage shortens the window.
///
/// Thread-safe.
public final class IdempotencyWindow {
  /// What a channel keeps even while the others use up the memory of the node.
  private static final long MIN_BYTES = 256 << 10;

  /// The bounds of a window.
  public record Config(
      @Key(
              value = "elanus.write.idempotency.window",
              unit = "s",
              defaultValue = "10m",
              doc =
                  "Time for which the idempotency key of an insert, upsert or delete is remembered.")
          Duration duration,
      @Key(
              value = "elanus.write.idempotency.maxMb",
              unit = "MB",
              max = "64",
              defaultValue = "16",
              doc =
                  "Maximum memory for the idempotency keys of a PChannel, at about 200 bytes each. The oldest are evicted first.")
          int maxMb) {}

  /// What a checkpoint has to persist.
  ///
  /// @param oldest the tick below which all receipts have been evicted
  /// @param added the receipts since the last checkpoint, in log order
  record Changes(HybridTs oldest, List<WriteReceipt> added) {}

  private record Entry(WriteReceipt receipt, long addedNanos) {}

  private final Config config;
  private final Clock clock;
  private final Reservation memory;
  private final SequencedMap<WriteReceipt.Key, Entry> entries = new LinkedHashMap<>();
  private HybridTs lastTick = HybridTs.ZERO;
  private HybridTs savedTick;
  private boolean hasRemoved;
  private long bytes;
  private long evictions;

  /// Creates a window with the `stored` receipts. The caller must [#clear] it to release `memory`,
  /// which all channels of the node share.
  public IdempotencyWindow(
      Config config, Clock clock, Reservation memory, List<WriteReceipt> stored) {
    this.config = config;
    this.clock = clock;
    this.memory = memory;
    stored.forEach(this::add);
    this.savedTick = lastTick;
  }

  /// Applies the next durable unit of the log.
  public synchronized void apply(WalUnit unit) {
    WalMessage first = unit.messages().getFirst();
    WriteReceipt receipt = first.header().receipt();
    if (receipt != null) {
      add(receipt.withTick(unit.tick()));
    } else if (first.body() instanceof Message.AlterReplicateConfig alter
        && alter.copyId() != 0
        && unit.tick().isAfter(lastTick)) {
      clear(); // An initial copy replaces the rows.
    }
  }

  private void add(WriteReceipt receipt) {
    if (!receipt.tick().isAfter(lastTick)) {
      return; // Stored receipts can overlap each other and the replayed log.
    }
    lastTick = receipt.tick();
    remove(receipt.key());
    entries.put(receipt.key(), new Entry(receipt, clock.nanoTime()));
    bytes += receipt.heapBytes();
    memory.force(receipt.heapBytes());
    while (bytes > (long) config.maxMb() << 20
        || (bytes > MIN_BYTES && memory.bytes() > memory.pool().guaranteedBytes() / 2)) {
      remove(entries.firstEntry().getKey());
      evictions++;
    }
  }

  private void remove(WriteReceipt.Key key) {
    Entry removed = entries.remove(key);
    if (removed != null) {
      bytes -= removed.receipt.heapBytes();
      memory.shrink(removed.receipt.heapBytes());
      hasRemoved = true;
    }
  }

  /// Forgets all receipts.
  public synchronized void clear() {
    hasRemoved |= !entries.isEmpty();
    entries.clear();
    memory.shrink(bytes);
    bytes = 0;
  }

  public synchronized boolean contains(WriteReceipt.Key key) {
    return entries.containsKey(key);
  }

  /// Returns the receipts of those `keys` that are in the window.
  public synchronized List<WriteReceipt> find(List<WriteReceipt.Key> keys) {
    return keys.stream().map(entries::get).filter(Objects::nonNull).map(Entry::receipt).toList();
  }

  /// Evicts the expired receipts and persists all changes. Calls must not overlap.
  public CompletableFuture<Void> checkpoint(RecoveryStore store) {
    Changes changes = takeChanges();
    return changes == null
        ? CompletableFuture.completedFuture(null)
        : store
            .saveReceipts(changes)
            .whenComplete((_, failure) -> onSaved(changes, failure == null));
  }

  private synchronized @Nullable Changes takeChanges() {
    while (oldestAge().compareTo(config.duration()) > 0) {
      remove(entries.firstEntry().getKey());
    }
    List<WriteReceipt> added =
        entries.reversed().values().stream()
            .map(Entry::receipt)
            .takeWhile(receipt -> receipt.tick().isAfter(savedTick))
            .toList()
            .reversed();
    if (added.isEmpty() && !hasRemoved) {
      return null;
    }
    hasRemoved = false;
    return new Changes(
        entries.isEmpty() ? lastTick.plus(1) : entries.firstEntry().getValue().receipt.tick(),
        added);
  }

  private synchronized void onSaved(Changes changes, boolean succeeded) {
    hasRemoved |= !succeeded;
    if (succeeded && !changes.added.isEmpty()) {
      savedTick = changes.added.getLast().tick();
    }
  }

  public synchronized int size() {
    return entries.size();
  }

  /// Returns the age of the oldest receipt, or zero if there is none.
  public synchronized Duration oldestAge() {
    return Duration.ofNanos(
        entries.isEmpty() ? 0 : clock.nanoTime() - entries.firstEntry().getValue().addedNanos);
  }

  /// Returns the number of receipts that were evicted for lack of memory.
  public synchronized long evictions() {
    return evictions;
  }
}
