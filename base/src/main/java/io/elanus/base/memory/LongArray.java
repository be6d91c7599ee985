package io.elanus.base.memory;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;

/// An off-heap `long[]`, little-endian and initially zero, that is valid while its [Workspace] is
/// open.
///
/// Threads may write disjoint elements concurrently.
public record LongArray(MemorySegment memory) {
  private static final ValueLayout.OfLong ELEMENT =
      ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  public static LongArray allocate(Workspace workspace, int length) {
    return new LongArray(workspace.allocate(8L * length));
  }

  public long get(int index) {
    return memory.get(ELEMENT, 8L * index);
  }

  public void set(int index, long value) {
    memory.set(ELEMENT, 8L * index, value);
  }

  /// Returns a copy of twice the length.
  public LongArray doubled(Workspace workspace) {
    return new LongArray(workspace.allocate(2 * memory.byteSize()).copyFrom(memory));
  }
}
