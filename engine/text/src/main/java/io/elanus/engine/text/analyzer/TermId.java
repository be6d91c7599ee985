package io.elanus.engine.text.analyzer;

import java.nio.charset.StandardCharsets;
import java.util.zip.CRC32;

/// Maps a term to its dimension in BM25 sparse vectors: the CRC32 (IEEE) of its first 100 UTF-8
/// bytes, modulo 2^32 - 1.
///
/// Thread-safe.
public final class TermId {
  private static final int PREFIX_BYTES = 100;
  private static final long MODULUS = 0xFFFFFFFFL;

  private TermId() {}

  /// Returns the term's id, between 0 and 2^32 - 2.
  public static long of(String term) {
    byte[] bytes = term.getBytes(StandardCharsets.UTF_8);
    CRC32 crc = new CRC32();
    crc.update(bytes, 0, Math.min(bytes.length, PREFIX_BYTES));
    return crc.getValue() % MODULUS;
  }
}
