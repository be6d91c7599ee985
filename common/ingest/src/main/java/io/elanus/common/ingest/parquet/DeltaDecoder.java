package io.elanus.common.ingest.parquet;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.function.LongSupplier;

/// Decodes DELTA_BINARY_PACKED integers. Sums wrap around, and callers truncate INT32 values.
///
/// The header holds the block size, the miniblocks per block, the value count and the first value.
/// Each block then has its minimum delta, one bit width per miniblock, and the bit-packed deltas
/// minus that minimum.
///
/// Not thread-safe.
final class DeltaDecoder implements LongSupplier {
  private final ByteCursor in;
  private final int miniblocks;
  private final int miniblockValues;
  private final int total;
  private MemorySegment widths = MemorySegment.NULL;
  private MemorySegment packed = MemorySegment.NULL;

  /// The index in `widths` of the next miniblock.
  private int miniblock;

  private int width;
  private long minDelta;
  private long value;
  private int returned;

  DeltaDecoder(MemorySegment encoded) {
    in = new ByteCursor(encoded);
    int blockValues = in.readCount();
    miniblocks = in.readCount();
    // A miniblock must have a multiple of 8 values, so that it ends on a byte boundary.
    ParquetException.check(
        miniblocks > 0 && blockValues > 0 && blockValues % (8L * miniblocks) == 0,
        "a delta block has an invalid size");
    miniblockValues = blockValues / miniblocks;
    total = in.readCount();
    value = in.readZigzag();
  }

  /// Returns the bytes that follow the integers at the start of `encoded`.
  static MemorySegment bytesAfter(MemorySegment encoded) {
    DeltaDecoder skipping = new DeltaDecoder(encoded);
    for (long seen = 1; seen < skipping.total; seen += skipping.miniblockValues) {
      skipping.nextMiniblock();
    }
    return skipping.in.rest();
  }

  @Override
  public long getAsLong() {
    ParquetException.check(returned < total, "a page has too few values");
    if (returned > 0) {
      int index = (returned - 1) % miniblockValues;
      if (index == 0) {
        nextMiniblock();
      }
      value += minDelta + ByteCursor.unpack(packed, index, width);
    }
    returned++;
    return value;
  }

  private void nextMiniblock() {
    if (miniblock == widths.byteSize()) {
      minDelta = in.readZigzag();
      widths = in.take(miniblocks);
      miniblock = 0;
    }
    width = widths.get(ValueLayout.JAVA_BYTE, miniblock++) & 0xFF;
    ParquetException.check(width <= Long.SIZE, "a bit width exceeds 64");
    packed = in.takeAtMost(miniblockValues / 8L * width);
  }
}
