package io.elanus.engine.index.vector.util;

import io.elanus.engine.index.vector.TopK;

/// Packs a similarity and a non-negative id into one `long`, so that candidates can be kept in
/// primitive arrays. The smallest key is the most similar candidate; ties go to the lower id.
///
/// | bits | content |
/// | --- | --- |
/// | 63 to 32 | complement of the similarity's order-preserving bits |
/// | 31 | zero; available to the caller as a flag |
/// | 30 to 0 | id |
public final class ScoredId {
  private static final int ID_MASK = 0x7FFFFFFF;

  private ScoredId() {}

  /// Returns the key of a candidate.
  public static long pack(float similarity, int id) {
    return (long) ~TopK.orderedBits(similarity) << 32 | id;
  }

  /// Extracts the similarity from a key.
  public static float similarity(long key) {
    return TopK.ofOrderedBits(~(int) (key >> 32));
  }

  /// Extracts the id from a key, ignoring the flag bit.
  public static int id(long key) {
    return (int) key & ID_MASK;
  }
}
