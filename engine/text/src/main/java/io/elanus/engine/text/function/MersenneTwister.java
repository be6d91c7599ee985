package io.elanus.engine.text.function;

/// The 64-bit Mersenne Twister MT19937-64 (Nishimura, "Tables of 64-bit Mersenne Twisters", 2000),
/// seeded like C++'s `std::mt19937_64`. It generates the MinHash permutations, so its output must
/// match Milvus's and must never change.
///
/// Not thread-safe.
final class MersenneTwister {
  private static final int WORDS = 312;
  private static final int MIDDLE = 156;
  private static final long LOW_BITS = 0x7FFFFFFFL;

  private final long[] state = new long[WORDS];
  private int next = WORDS;

  MersenneTwister(long seed) {
    state[0] = seed;
    for (int i = 1; i < WORDS; i++) {
      state[i] = 6364136223846793005L * (state[i - 1] ^ state[i - 1] >>> 62) + i;
    }
  }

  /// Returns the next unsigned 64-bit value.
  long next() {
    if (next == WORDS) {
      twist();
      next = 0;
    }
    long value = state[next++];
    value ^= value >>> 29 & 0x5555555555555555L;
    value ^= value << 17 & 0x71D67FFFEDA60000L;
    value ^= value << 37 & 0xFFF7EEE000000000L;
    return value ^ value >>> 43;
  }

  /// Generates the next [#WORDS] state words. All constants in this class are the published
  /// parameters of MT19937-64.
  private void twist() {
    for (int i = 0; i < WORDS; i++) {
      long mixed = (state[i] & ~LOW_BITS) | (state[(i + 1) % WORDS] & LOW_BITS);
      long odd = (mixed & 1) == 0 ? 0 : 0xB5026F5AA96619E9L;
      state[i] = state[(i + MIDDLE) % WORDS] ^ mixed >>> 1 ^ odd;
    }
  }
}
