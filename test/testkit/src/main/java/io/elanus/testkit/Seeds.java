package io.elanus.testkit;

import io.elanus.base.random.Rng;
import java.nio.charset.StandardCharsets;
import java.util.function.Consumer;

/// Runs reproducible randomized tests. A failure reports its seed, which `-Delanus.seed=<seed>`
/// replays. `-Delanus.rounds=<n>` overrides the number of rounds. In a [long run][Scale], all
/// rounds run, and `elanus.seed` is the seed from which theirs are derived.
public final class Seeds {
  private Seeds() {}

  /// Runs `body` once for each of `rounds` seeds, which are derived deterministically from the name
  /// `test`. A small run uses only [the first ones][Scale#sample].
  public static void forEach(String test, int rounds, Consumer<Rng> body) {
    Long fixed = Long.getLong("elanus.seed");
    if (fixed != null && !Scale.isLong()) {
      run(test, fixed, body);
      return;
    }
    int count = Integer.getInteger("elanus.rounds", Scale.sample(rounds));
    Rng seeds = new Rng(fixed == null ? 0x5EED : fixed).split(test);
    for (int i = 0; i < count; i++) {
      run(test, seeds.nextLong(), body);
    }
  }

  private static void run(String test, long seed, Consumer<Rng> body) {
    try {
      body.accept(new Rng(seed));
    } catch (RuntimeException | AssertionError e) {
      AssertionError failure =
          new AssertionError(
              test + " failed; replay with -Delanus.seed=" + seed + ": " + e.getMessage());
      failure.initCause(e);
      throw failure;
    }
  }

  /// Returns `length` random bytes.
  public static byte[] bytes(Rng rng, int length) {
    byte[] bytes = new byte[length];
    for (int i = 0; i < length; ) {
      long bits = rng.nextLong();
      for (int j = 0; j < 8 && i < length; j++, bits >>>= 8) {
        bytes[i++] = (byte) bits;
      }
    }
    return bytes;
  }

  /// Returns a string of 1 to `maxChars` characters from a small alphabet, so that prefixes often
  /// collide.
  public static String word(Rng rng, int maxChars) {
    byte[] chars = new byte[1 + rng.nextInt(maxChars)];
    for (int i = 0; i < chars.length; i++) {
      chars[i] = (byte) ('a' + rng.nextInt(4));
    }
    return new String(chars, StandardCharsets.US_ASCII);
  }

  /// Returns true with probability `1/n`.
  public static boolean oneIn(Rng rng, int n) {
    return rng.nextInt(n) == 0;
  }
}
