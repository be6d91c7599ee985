package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.RemoteMemory;
import java.lang.foreign.MemorySegment;
import java.util.BitSet;

/// Counts the batches of requests for a local file.
final class RemoteFile extends RemoteMemory implements AutoCloseable {
  private final BitSet requested = new BitSet();
  int batches;

  RemoteFile(MemorySegment bytes) {
    super(bytes);
    register();
  }

  long requestedBytes() {
    return requested.cardinality();
  }

  @Override
  protected boolean isLoaded(long from, long to, Use use) {
    return isRequested(from, to);
  }

  @Override
  protected boolean isRequested(long from, long to) {
    return requested.nextClearBit((int) from) >= to;
  }

  @Override
  protected long load(long[] ranges, Use use) {
    return 0;
  }

  @Override
  protected void prefetch(long[] ranges) {
    batches++;
    for (int i = 0; i < ranges.length; i += 2) {
      requested.set((int) ranges[i], (int) ranges[i + 1]);
    }
  }

  @Override
  protected void invalidate(long from, long to) {
    requested.clear((int) from, (int) to);
  }

  @Override
  protected long evictions() {
    return 0;
  }

  @Override
  protected long maxReadAheadBytes() {
    return 0;
  }

  @Override
  protected boolean isReadWhole() {
    return false;
  }

  @Override
  public void close() {
    unregister();
  }
}
