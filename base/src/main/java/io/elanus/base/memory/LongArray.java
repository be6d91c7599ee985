package io.elanus.base.memory;

import static io.elanus.base.bytes.LittleEndian.LONG;

import java.lang.foreign.MemorySegment;

/// An off-heap `long[]`, little-endian and initially zero, that is valid while its [Workspace] is
/// open.
///
/// Threads may write disjoint elements concurrently.
public record LongArray(MemorySegment memory) {
  public static LongArray allocate(Workspace workspace, int length) {
    return new LongArray(workspace.allocate(8L * length));
  }

  public long get(int index) {
    return memory.get(LONG, 8L * index);
  }

  public void set(int index, long value) {
    memory.set(LONG, 8L * index, value);
  }

  /// Returns a copy of twice the length.
  public LongArray doubled(Workspace workspace) {
    return new LongArray(workspace.allocate(2 * memory.byteSize()).copyFrom(memory));
  }
}
