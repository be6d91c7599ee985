package io.elanus.engine.segment.memory;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.Columns;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.memory.Workspace;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.ScalarIndexBuilder;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.tree.FieldRef;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The scalar indexes that filters earn in one segment, so that fields which nobody filters on cost
/// nothing. An index covers a prefix of one *chunk*: a sealed segment, or a part of a growing one.
///
/// A filter [records][#recordScan] the scan that an index would have avoided, and the index is due
/// when these scans have cost a part of what its build will. The indexes and the counters of all
/// segments share the index cache of the memory budget. An evicted index must be earned again, and
/// while the cache is full it costs more scans than a build, which bounds the cost of thrashing.
///
/// Thread-safe. An index stays valid while the reader holds a pin of the [ReadEpochs].
public final class FilterIndexes {
  private static final Logger log = LoggerFactory.getLogger(FilterIndexes.class);

  /// The cost of indexing a row, measured in comparisons of numbers. A row with more bytes costs
  /// one for each.
  private static final long BUILD_COST = 256;

  /// While the cache has room, scans earn an index at this fraction of its cost.
  private static final int EARLY_BUILD_DIVISOR = 8;

  /// The number of new rows in a growing chunk that is always scanned.
  private static final int MAX_UNINDEXED_ROWS = 63;

  /// The least weight of a slot. It is several times the slot's size, because that is on the heap.
  private static final int SLOT_BYTES = 2048;

  private static final int MAX_BACKOFF_SHIFT = 12;

  private final SegmentArena arena;
  private final ReadEpochs epochs;
  private final Cancellation cancellation;
  private final SharedCache cache;
  private final Map<Key, Slot> slots = new ConcurrentHashMap<>();

  /// The field or JSON path of an index, and its parameters.
  ///
  /// @param params those of the user's index on the field; null for an automatic index
  public record Kind(FieldRef field, @Nullable Map<String, String> params) {
    private ScalarIndex build(Column column, Workspace workspace) {
      return params == null
          ? ScalarIndexBuilder.build(field, column, workspace)
          : ScalarIndexBuilder.build(field.field(), column, params, workspace);
    }
  }

  /// Omits the field's schema, which is slow to hash and changes with its properties.
  private record Key(
      FieldId field, List<String> path, @Nullable Map<String, String> params, int firstRow) {
    Key(Kind kind, int firstRow) {
      this(kind.field.id(), kind.field.path(), kind.params, firstRow);
    }
  }

  private record Built(ScalarIndex index, Runnable free) {}

  /// The counter and the index of one key. A slot that has been removed is never used again.
  private final class Slot implements SharedCache.Key<Slot> {
    final Key key;
    final AtomicBoolean isBuilding = new AtomicBoolean();

    /// The cost of the scans since the index was last due.
    final AtomicLong scanCost = new AtomicLong();

    /// How often the index has been due without being built. Each time doubles its price.
    final AtomicInteger attempts = new AtomicInteger();

    final AtomicReference<@Nullable Built> built = new AtomicReference<>();

    Slot(Key key) {
      this.key = key;
    }

    int indexedRows() {
      Built current = built.get();
      return current == null ? 0 : current.index.values().rows();
    }

    long weight(long indexBytes) {
      return SLOT_BYTES
          + key.path.stream().mapToLong(step -> 8L * (32 + step.length())).sum()
          + indexBytes;
    }

    void replace(@Nullable Built next) {
      Built previous = built.getAndSet(next);
      if (previous != null) {
        epochs.retire(previous.free);
      }
    }

    /// Stores the slot in the cache, unless it has been removed in the meantime.
    void keep(long indexBytes) {
      cache.put(this, this, weight(indexBytes));
      if (!equals(slots.get(key))) {
        onEvicted();
      }
    }

    @Override
    public void onEvicted() {
      slots.remove(key, this);
      cache.remove(this);
      replace(null);
    }
  }

  /// Creates an empty set whose memory is freed with `arena` at the latest.
  ///
  /// @param cancellation stops builds, which outlive the cancellation of their read
  public FilterIndexes(SegmentArena arena, ReadEpochs epochs, Cancellation cancellation) {
    this.arena = arena;
    this.epochs = epochs;
    this.cancellation = cancellation;
    this.cache = arena.budget().indexCache();
    arena.attach(this::clear);
  }

  /// Returns the index of the chunk at `firstRow`, or null if there is none. It may have more rows
  /// than a read can see.
  public @Nullable ScalarIndex find(Kind kind, int firstRow) {
    Slot slot = slots.isEmpty() ? null : slots.get(new Key(kind, firstRow));
    Built built = slot == null ? null : slot.built.get();
    if (slot == null || built == null) {
      return null;
    }
    Slot _ = cache.get(slot); // Protects it from eviction.
    return built.index;
  }

  /// Counts a scan of a chunk, and returns whether the caller should now [#build] its index.
  ///
  /// @param column the rows of the chunk that the read can see
  /// @param isComplete whether these are all the rows that the chunk will ever have
  /// @param cost what the scan has cost, measured in comparisons of numbers
  public boolean recordScan(Kind kind, int firstRow, Column column, boolean isComplete, long cost) {
    Slot slot = slotOf(new Key(kind, firstRow));
    if (column.rows() - slot.indexedRows() <= (isComplete ? 0 : MAX_UNINDEXED_ROWS)
        || slot.isBuilding.get()) {
      return false;
    }
    long buildCost =
        Math.max(BUILD_COST * column.rows(), Columns.dataBytes(column, 0, column.rows()));
    // The first index of a growing chunk is cheap to earn. Its rebuilds must pay for themselves.
    boolean isEarly = slot.indexedRows() == 0 && cache.sizeBytes() < cache.capacityBytes() / 4 * 3;
    long price =
        (isEarly ? buildCost / EARLY_BUILD_DIVISOR : buildCost)
            << Math.min(slot.attempts.get(), MAX_BACKOFF_SHIFT);
    // Of concurrent reads, only the one that resets the count builds.
    if (slot.scanCost.addAndGet(cost) < price || slot.scanCost.getAndSet(0) < price) {
      return false;
    }
    slot.attempts.incrementAndGet();
    return true;
  }

  private Slot slotOf(Key key) {
    Slot known = slots.get(key);
    if (known != null) {
      Slot _ = cache.get(known);
      return known;
    }
    Slot created = new Slot(key);
    known = slots.putIfAbsent(key, created);
    if (known == null) {
      created.keep(/* indexBytes= */ 0);
    }
    return Objects.requireNonNullElse(known, created);
  }

  /// Indexes a chunk, unless another thread does or there is no room. Blocks.
  ///
  /// @param checkIntact throws if `column` may have been read from a damaged file
  public void build(Kind kind, int firstRow, Column column, Runnable checkIntact) {
    Slot slot = slots.get(new Key(kind, firstRow));
    if (slot == null
        || slot.indexedRows() >= column.rows()
        || !slot.isBuilding.compareAndSet(false, true)) {
      return;
    }
    Workspace workspace =
        Workspace.open(arena.budget(), MemoryUse.SEGMENTS, "a segment", cancellation);
    Runnable free = arena.attachRevocably(workspace::close);
    boolean isKept = false;
    // The index is shared, so its memory is not charged to the read.
    try (var _ = WorkScope.detached()) {
      ScalarIndex index = kind.build(column, workspace);
      checkIntact.run();
      long bytes = Math.max(index.sizeBytes(), workspace.bufferBytes());
      // A larger one would displace too many others.
      isKept = slot.weight(bytes) < cache.capacityBytes() / 3;
      if (isKept) {
        slot.replace(new Built(index, free));
        slot.attempts.set(0);
        slot.keep(bytes);
      }
    } catch (DbException e) {
      log.debug("cannot index rows in memory; they are scanned instead", e);
    } finally {
      if (!isKept) {
        free.run();
      }
      slot.isBuilding.set(false);
    }
  }

  /// Frees all indexes once the current readers are done.
  public void clear() {
    slots.values().forEach(Slot::onEvicted);
  }

  /// Frees the indexes that were built for the user's index with these parameters.
  public void remove(FieldId field, Map<String, String> params) {
    slots.values().stream()
        .filter(slot -> slot.key.field.equals(field) && params.equals(slot.key.params))
        .forEach(Slot::onEvicted);
  }

  public long sizeBytes() {
    long total = 0;
    for (Slot slot : slots.values()) {
      Built built = slot.built.get();
      total += built == null ? 0 : built.index.sizeBytes();
    }
    return total;
  }
}
