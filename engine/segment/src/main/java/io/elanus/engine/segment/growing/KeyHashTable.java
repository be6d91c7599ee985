package io.elanus.engine.segment.growing;

import io.elanus.base.bytes.SlotHash;
import io.elanus.engine.segment.memory.ReadEpochs;
import io.elanus.engine.segment.memory.SegmentArena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.VarHandle;

/// An off-heap open-addressing table from a 64-bit key hash to the newest row with that hash. Older
/// rows are chained to it. String keys can collide, so the caller must compare the keys.
///
/// Thread-safe: there is one writer, and concurrent readers see every row that was published before
/// their call. They must hold a pin of the [ReadEpochs].
final class KeyHashTable {
  private static final ValueLayout.OfInt INT = ValueLayout.JAVA_INT;
  private static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG;
  private static final VarHandle INTS = INT.varHandle();

  /// The table's arrays. `heads` holds row + 1, or 0 for an empty slot.
  private record Slots(MemorySegment hashes, MemorySegment heads, int size) {
    int head(int slot) {
      return (int) INTS.getAcquire(heads, 4L * slot);
    }

    /// Returns the slot that holds `hash`, or the empty slot where it belongs. Uses linear probing.
    int slotOf(long hash) {
      int slot = (int) (SlotHash.of(hash) >>> 32) & (size - 1);
      while (head(slot) != 0 && hashes.getAtIndex(LONG, slot) != hash) {
        slot = (slot + 1) & (size - 1);
      }
      return slot;
    }

    void set(int slot, long hash, int head) {
      hashes.setAtIndex(LONG, slot, hash);
      INTS.setRelease(heads, 4L * slot, head);
    }
  }

  private final SegmentArena arena;
  private final ReadEpochs epochs;
  private SegmentArena.Block slotBlock = SegmentArena.Block.EMPTY;
  private SegmentArena.Block olderBlock = SegmentArena.Block.EMPTY;
  private volatile Slots slots = new Slots(MemorySegment.NULL, MemorySegment.NULL, 0);

  /// For each row, the next older row with the same hash plus 1, or 0 if there is none.
  private volatile MemorySegment older = MemorySegment.NULL;

  private int used;

  KeyHashTable(SegmentArena arena, ReadEpochs epochs) {
    this.epochs = epochs;
    this.arena = arena;
  }

  /// Returns the newest row with this hash, or -1 if there is none.
  int newest(long hash) {
    Slots table = slots;
    return table.size == 0 ? -1 : table.head(table.slotOf(hash)) - 1;
  }

  /// Returns the next older row with the same hash, or -1 if there is none.
  int olderThan(int row) {
    return older.getAtIndex(INT, row) - 1;
  }

  /// Makes room for `count` rows from `firstRow` on.
  void reserve(int firstRow, int count) {
    long rows = (long) firstRow + count;
    if (4 * rows > older.byteSize()) {
      SegmentArena.Block outgrown = olderBlock;
      olderBlock = arena.allocateBlock(4 * Math.max(rows, 2L * firstRow));
      older = olderBlock.memory().copyFrom(outgrown.memory());
      outgrown.retire(epochs);
    }
    // At most half of the slots are used.
    int needed = 2 * (used + count);
    if (needed > slots.size) {
      int size = Integer.highestOneBit(needed - 1) << 1;
      SegmentArena.Block outgrown = slotBlock;
      slotBlock = arena.allocateBlock(12L * size);
      slots = rehash(slots, slotBlock.memory(), size);
      outgrown.retire(epochs);
    }
  }

  /// Adds a row for which room is reserved. Rows must be added consecutively, starting at 0.
  void add(long hash, int row) {
    MemorySegment chain = older;
    Slots table = slots;
    int slot = table.slotOf(hash);
    int head = table.head(slot);
    chain.setAtIndex(INT, row, head);
    used += head == 0 ? 1 : 0;
    table.set(slot, hash, row + 1);
  }

  private static Slots rehash(Slots table, MemorySegment memory, int size) {
    Slots larger = new Slots(memory.asSlice(0, 8L * size), memory.asSlice(8L * size), size);
    for (int i = 0; i < table.size; i++) {
      if (table.head(i) != 0) {
        long hash = table.hashes.getAtIndex(LONG, i);
        larger.set(larger.slotOf(hash), hash, table.head(i));
      }
    }
    return larger;
  }

  long sizeBytes() {
    // A slot has an 8-byte hash and a 4-byte head.
    return 12L * slots.size + older.byteSize();
  }
}
