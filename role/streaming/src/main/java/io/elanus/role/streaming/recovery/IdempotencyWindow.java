package io.elanus.role.streaming.recovery;

import io.elanus.base.config.Key;
import io.elanus.base.time.Clock;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.FairKey;
import io.elanus.base.work.FairQueue;
import io.elanus.role.streaming.memory.ReceiptMemory;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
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
/// Beyond its limit, the user who holds the most loses the oldest receipt of their largest
/// collection, so one tenant cannot make the retries of another apply twice.
///
/// Thread-safe: guarded by the [ReceiptMemory] of the node.
public final class IdempotencyWindow {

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
                  "Maximum memory for the idempotency keys of a PChannel, at about 300 bytes each."
                      + " Beyond it, the user who holds the most loses the oldest.")
          int maxMb) {}

  /// What a checkpoint has to persist.
  ///
  /// @param oldest the tick below which all receipts have been evicted
  /// @param after the tick after which `added` replaces the stored receipts
  /// @param added the receipts after that tick, in log order
  record Changes(HybridTs oldest, HybridTs after, List<OwnedReceipt> added) {}

  private final class Entry implements ReceiptMemory.Receipt {
    final FairKey owner;
    final WriteReceipt receipt;
    final long addedNanos = clock.nanoTime();

    Entry(OwnedReceipt added) {
      this.owner = byOwner.intern(added.owner());
      this.receipt = added.receipt();
    }

    @Override
    public FairKey owner() {
      return owner;
    }

    @Override
    public long heapBytes() {
      return receipt.heapBytes();
    }

    @Override
    public void evict() {
      evictions++;
      staleBytes += equals(entries.firstEntry().getValue()) ? 0 : heapBytes();
      remove(receipt.key());
    }
  }

  private final Config config;
  private final Clock clock;
  private final ReceiptMemory memory;
  private final SequencedMap<WriteReceipt.Key, Entry> entries = new LinkedHashMap<>();
  private final FairQueue<Entry> byOwner = new FairQueue<>(Entry::heapBytes);
  private HybridTs lastTick = HybridTs.ZERO;
  private HybridTs savedTick;
  private boolean hasRemoved;
  private long evictions;

  /// The size of the evicted receipts that may remain in the store, because older ones are kept.
  private long staleBytes;

  /// Creates a window with the `stored` receipts. The caller must [#clear] it to release its part
  /// of `memory`.
  public IdempotencyWindow(
      Config config, Clock clock, ReceiptMemory memory, List<OwnedReceipt> stored) {
    this.config = config;
    this.clock = clock;
    this.memory = memory;
    stored.forEach(this::add);
    this.savedTick = lastTick;
  }

  /// Applies the next durable unit of the log. Calls must not overlap.
  public void apply(WalUnit unit) {
    WalMessage first = unit.messages().getFirst();
    WriteReceipt receipt = first.header().receipt();
    if (receipt != null) {
      String user = first.header().properties().getOrDefault(MessageHeader.IDEMPOTENCY_USER, "");
      FairKey owner = FairKey.of(user, first.vchannel().collection());
      add(new OwnedReceipt(owner, receipt.withTick(unit.tick())));
    } else if (first.body() instanceof Message.AlterReplicateConfig alter
        && alter.copyId() != 0
        && unit.tick().isAfter(lastTick)) {
      clear(); // An initial copy replaces the rows.
    }
  }

  private void add(OwnedReceipt added) {
    synchronized (memory) {
      if (!added.receipt().tick().isAfter(lastTick)) {
        return; // Stored receipts can overlap each other and the replayed log.
      }
      Entry entry = new Entry(added);
      lastTick = entry.receipt.tick();
      remove(entry.receipt.key());
      entries.put(entry.receipt.key(), entry);
      byOwner.add(entry.owner, entry);
      memory.add(entry);
      while (byOwner.weight() > (long) config.maxMb() << 20) {
        byOwner.pollLargest().evict();
      }
    }
  }

  private void remove(WriteReceipt.Key key) {
    Entry removed = entries.remove(key);
    if (removed != null) {
      byOwner.remove(removed.owner, removed);
      memory.remove(removed);
      hasRemoved = true;
    }
  }

  /// Forgets all receipts.
  public void clear() {
    synchronized (memory) {
      List.copyOf(entries.keySet()).forEach(this::remove);
    }
  }

  public boolean contains(WriteReceipt.Key key) {
    synchronized (memory) {
      return entries.containsKey(key);
    }
  }

  /// Returns the receipts of those `keys` that are in the window.
  public List<WriteReceipt> find(List<WriteReceipt.Key> keys) {
    synchronized (memory) {
      return keys.stream().map(entries::get).filter(Objects::nonNull).map(e -> e.receipt).toList();
    }
  }

  /// Evicts the expired receipts and persists all changes. Calls must not overlap.
  public CompletableFuture<Void> checkpoint(RecoveryStore store) {
    Changes changes;
    synchronized (memory) {
      changes = takeChanges();
    }
    return changes == null
        ? CompletableFuture.completedFuture(null)
        : store
            .saveReceipts(changes)
            .whenComplete((_, failure) -> onSaved(changes, failure == null));
  }

  private @Nullable Changes takeChanges() {
    while (oldestAge().compareTo(config.duration()) > 0) {
      remove(entries.firstEntry().getKey());
    }
    if (staleBytes > byOwner.weight()) {
      // Rewriting all receipts keeps the store within twice the size of the window.
      savedTick = HybridTs.ZERO;
      staleBytes = 0;
    }
    List<OwnedReceipt> added =
        entries.reversed().values().stream()
            .takeWhile(entry -> entry.receipt.tick().isAfter(savedTick))
            .map(entry -> new OwnedReceipt(entry.owner, entry.receipt))
            .toList()
            .reversed();
    if (added.isEmpty() && !hasRemoved) {
      return null;
    }
    hasRemoved = false;
    return new Changes(
        entries.isEmpty() ? lastTick.plus(1) : entries.firstEntry().getValue().receipt.tick(),
        savedTick,
        added);
  }

  private void onSaved(Changes changes, boolean succeeded) {
    synchronized (memory) {
      hasRemoved |= !succeeded;
      if (succeeded && !changes.added.isEmpty()) {
        savedTick = changes.added.getLast().receipt().tick();
      }
    }
  }

  public int size() {
    synchronized (memory) {
      return entries.size();
    }
  }

  /// Returns the age of the oldest receipt, or zero if there is none.
  public Duration oldestAge() {
    synchronized (memory) {
      return Duration.ofNanos(
          entries.isEmpty() ? 0 : clock.nanoTime() - entries.firstEntry().getValue().addedNanos);
    }
  }

  /// Returns the number of receipts that were evicted for lack of memory.
  public long evictions() {
    synchronized (memory) {
      return evictions;
    }
  }
}
