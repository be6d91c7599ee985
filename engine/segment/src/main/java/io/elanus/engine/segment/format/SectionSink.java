package io.elanus.engine.segment.format;

import java.io.IOException;

/// Aligns the sections of a file and records their offsets and lengths.
///
/// Not thread-safe.
final class SectionSink {
  private final BlockSink sink;

  /// The offset of section `i` at index `2i` and its length at `2i + 1`; zeros if it is absent.
  private final long[] table = new long[2 * SegmentManifest.SECTIONS];

  SectionSink(BlockSink sink) {
    this.sink = sink;
  }

  BlockSink sink() {
    return sink;
  }

  void begin(int section) throws IOException {
    sink.align();
    table[2 * section] = sink.position();
  }

  void end(int section) {
    table[2 * section + 1] = sink.position() - table[2 * section];
  }

  long[] table() {
    return table;
  }
}
