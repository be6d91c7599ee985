package io.elanus.engine.index.vector.sparse;

import io.elanus.base.bytes.SlotHash;
import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;

/// An off-heap hash table from the terms of sparse vectors to consecutive ids, in order of first
/// use.
///
/// Not thread-safe.
final class TermIdTable {
  private final Workspace workspace;

  /// Holds id + 1, or 0 for an empty slot. The load factor is at most 0.5.
  private IntArray slots;

  /// The term of each id; `counts` holds its number of occurrences.
  private IntArray terms;

  private IntArray counts;
  private int size;

  TermIdTable(Workspace workspace) {
    this.workspace = workspace;
    slots = IntArray.allocate(workspace, 1024);
    terms = IntArray.allocate(workspace, 512);
    counts = IntArray.allocate(workspace, 512);
  }

  /// Counts one occurrence of `term`.
  void add(int term) {
    if (size == terms.length()) {
      grow();
    }
    int slot = slotOf(term);
    if (slots.get(slot) == 0) {
      terms.set(size++, term);
      slots.set(slot, size);
    }
    counts.getAndIncrement(slots.get(slot) - 1);
  }

  int size() {
    return size;
  }

  int idOf(int term) {
    return slots.get(slotOf(term)) - 1;
  }

  int term(int id) {
    return terms.get(id);
  }

  int count(int id) {
    return counts.get(id);
  }

  /// Returns the slot that holds `term`, or the empty slot where it belongs. Uses linear probing.
  private int slotOf(int term) {
    int mask = slots.length() - 1;
    int slot = (int) (SlotHash.of(term) >>> 32) & mask;
    while (slots.get(slot) != 0 && terms.get(slots.get(slot) - 1) != term) {
      slot = (slot + 1) & mask;
    }
    return slot;
  }

  private void grow() {
    terms = terms.doubled(workspace);
    counts = counts.doubled(workspace);
    slots = IntArray.allocate(workspace, 2 * slots.length());
    for (int id = 0; id < size; id++) {
      workspace.checkCancelled();
      slots.set(slotOf(terms.get(id)), id + 1);
    }
  }
}
