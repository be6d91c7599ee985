package io.elanus.base.random;

import java.util.SplittableRandom;

/// A seeded pseudorandom number generator that can be split into named streams. It is not
/// cryptographically secure.
///
/// Thread-safe.
public final class Rng {
  private final long seed;
  private final SplittableRandom random;

  public Rng(long seed) {
    this.seed = seed;
    this.random = new SplittableRandom(seed);
  }

  /// Returns a generator that depends only on this generator's seed and `name`, so one component's
  /// draws do not affect another's. Recorded simulation seeds reproduce their runs only as long as
  /// this derivation and the names stay the same.
  public Rng split(String name) {
    // The constants are the 64-bit golden ratio and the 64-bit FNV prime.
    long h = seed ^ 0x9E3779B97F4A7C15L;
    for (int i = 0; i < name.length(); i++) {
      h = (h ^ name.charAt(i)) * 0x100000001B3L;
      h ^= h >>> 29;
    }
    return new Rng(h);
  }

  public synchronized long nextLong() {
    return random.nextLong();
  }

  /// Returns a uniformly distributed value in `[0, bound)`.
  public synchronized int nextInt(int bound) {
    return random.nextInt(bound);
  }

  /// Returns a uniformly distributed value in `[0, 1)`.
  public synchronized double nextDouble() {
    return random.nextDouble();
  }
}
