package io.elanus.engine.index.vector.util;

import io.elanus.base.work.WorkScope;
import java.util.Arrays;

/// A hash set of non-negative ids. Unlike a bit set, it takes time and memory in proportion to the
/// few rows that a search touches.
///
/// Not thread-safe. Instances are reusable.
public final class IdSet {
  private static final int MIN_SLOTS = 1024;

  /// Each slot holds the complement of an id, or 0 if it is free. At most half are used.
  private int[] slots = new int[MIN_SLOTS];

  private int size;

  public void clear() {
    // The table of one hard query would otherwise cost every later one its cache misses.
    if (slots.length > 4 * MIN_SLOTS && size < slots.length / 16) {
      slots = new int[4 * MIN_SLOTS];
    } else if (size > 0) {
      Arrays.fill(slots, 0);
    }
    size = 0;
  }

  /// Adds an id, and returns whether it is new. Growth is charged to the current request.
  public boolean add(int id) {
    int slot = slotOf(id);
    if (slots[slot] != 0) {
      return false;
    }
    slots[slot] = ~id;
    if (++size > slots.length / 2) {
      grow();
    }
    return true;
  }

  /// Returns the slot that holds `id`, or else the free one where it belongs.
  private int slotOf(int id) {
    int mask = slots.length - 1;
    int slot = (id * 0x9E3779B9) >>> Integer.numberOfLeadingZeros(mask);
    while (slots[slot] != 0 && slots[slot] != ~id) {
      slot = (slot + 1) & mask;
    }
    return slot;
  }

  private void grow() {
    WorkScope.reserve(sizeBytes());
    int[] old = slots;
    slots = new int[2 * old.length];
    for (int stored : old) {
      if (stored != 0) {
        slots[slotOf(~stored)] = stored;
      }
    }
  }

  public long sizeBytes() {
    return (long) Integer.BYTES * slots.length;
  }
}
