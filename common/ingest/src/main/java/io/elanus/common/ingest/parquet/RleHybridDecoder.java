package io.elanus.common.ingest.parquet;

import java.lang.foreign.MemorySegment;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Decodes the hybrid of run-length encoding and bit packing that holds levels, dictionary indexes
/// and booleans.
///
/// Not thread-safe.
final class RleHybridDecoder implements LongSupplier {
  private final ByteCursor in;
  private final int width;

  /// The values of the current run, or null if they all equal `repeated`.
  private @Nullable MemorySegment packed;

  private long repeated;
  private long runLength;
  private long index;

  RleHybridDecoder(MemorySegment runs, int width) {
    ParquetException.check(width <= Integer.SIZE, "a bit width exceeds 32");
    this.in = new ByteCursor(runs);
    this.width = width;
    // Values of 0 bits take no input and form an endless run of zeros.
    this.runLength = width == 0 ? Long.MAX_VALUE : 0;
  }

  @Override
  public long getAsLong() {
    while (index == runLength) {
      nextRun();
    }
    index++;
    return packed == null ? repeated : ByteCursor.unpack(packed, index - 1, width);
  }

  /// Returns how many of the next values are known to equal `value` without decoding them.
  long repeats(int value) {
    return packed == null && repeated == value ? runLength - index : 0;
  }

  /// Skips at most [#repeats] values.
  void skip(int count) {
    index += count;
  }

  /// Reads a run's header. If its lowest bit is 0, the other bits count the repeats of one value;
  /// otherwise they count bit-packed groups of eight values.
  private void nextRun() {
    long header = in.readVarint();
    ParquetException.check(header >>> Integer.SIZE == 0, "a run is too long");
    index = 0;
    if ((header & 1) == 0) {
      runLength = header >>> 1;
      packed = null;
      repeated = ByteCursor.unpack(in.take((width + 7) / 8), /* index= */ 0, width);
    } else {
      runLength = 8 * (header >>> 1);
      packed = in.takeAtMost(width * (header >>> 1));
    }
  }
}
