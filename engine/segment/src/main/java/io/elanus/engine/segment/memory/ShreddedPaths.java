package io.elanus.engine.segment.memory;

import static io.elanus.engine.expr.json.ShreddedJson.MAX_BLOCK_ROWS;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.json.JsonShredder;
import io.elanus.engine.expr.json.ShreddedJson;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/// Shreds the paths that filters read in a JSON column without a shredded file, and keeps them in
/// the segment cache. Shredding one path costs little more than parsing the documents for it, so a
/// block is shredded once filters have parsed more rows of it than it has.
///
/// Thread-safe.
public final class ShreddedPaths {
  /// A slot with its key, without the path.
  private static final int SLOT_BYTES = 160;

  /// The overhead of a step of a path.
  private static final int STEP_BYTES = 48;

  /// A [ShreddedJson] with its segments and arrays, without their contents.
  private static final int SHREDDED_BYTES = 256;

  private final SharedCache.Key<Slots> key = new SharedCache.Key<>() {};
  private final SharedCache cache;

  private record Block(List<String> path, int firstRow) {}

  private record Slots(Map<Block, Slot> byBlock, AtomicLong sizeBytes) {}

  private static final class Slot {
    /// The rows that filters have parsed since the last attempt to shred.
    final AtomicLong parsedRows = new AtomicLong();

    volatile @Nullable ShreddedJson shredded;
  }

  public ShreddedPaths(SegmentArena arena) {
    this.cache = arena.cacheFor(key);
  }

  /// Implements [io.elanus.engine.expr.source.ColumnSource#shredded] for `column`, which may have
  /// grown since the last call.
  public @Nullable ShreddedJson get(Column column, List<String> path, int row, int wantedRows) {
    Slots slots = cache.get(key);
    if (slots == null) {
      slots = new Slots(new ConcurrentHashMap<>(), new AtomicLong());
    }
    Block block = new Block(path, row - row % MAX_BLOCK_ROWS);
    Slot slot = slots.byBlock.get(block);
    if (slot == null) {
      slot = slots.byBlock.computeIfAbsent(block, _ -> new Slot());
      grow(slots, SLOT_BYTES + path.stream().mapToLong(s -> STEP_BYTES + 2L * s.length()).sum());
    }
    ShreddedJson known = slot.shredded;
    int rows = Math.min(MAX_BLOCK_ROWS, column.rows() - block.firstRow);
    int missing = Math.min(wantedRows, rows - (known == null ? 0 : known.rows()));
    // Of concurrent reads, only the one that resets the count shreds.
    if (missing <= 0
        || slot.parsedRows.addAndGet(missing) <= rows
        || slot.parsedRows.getAndSet(0) <= rows) {
      return known;
    }
    ShreddedJson built = shred(column, block, rows);
    if (built == null) {
      return known;
    }
    slot.shredded = built;
    grow(slots, built.sizeBytes() + (known == null ? SHREDDED_BYTES : -known.sizeBytes()));
    return built;
  }

  /// Returns null if there is no memory. Parsing the documents reports any other error again.
  private static @Nullable ShreddedJson shred(Column column, Block block, int rows) {
    try (var _ = WorkScope.temporary()) {
      return JsonShredder.shred(
          column, block.firstRow, block.firstRow + rows, block.path, ShreddedPaths::allocate);
    } catch (DbException e) {
      WorkScope.checkCancelled();
      return null;
    }
  }

  private static MemorySegment allocate(long bytes) {
    WorkScope.reserve(bytes);
    return MemorySegment.ofArray(new byte[Math.toIntExact(bytes)]);
  }

  private void grow(Slots slots, long bytes) {
    cache.put(key, slots, slots.sizeBytes.addAndGet(bytes));
  }

  /// Forgets all paths.
  public void clear() {
    cache.remove(key);
  }
}
