package io.elanus.engine.text.function;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.HexFormat;

/// XXH3 with 64 bits, seed 0 and the default secret (xxHash specification 0.2.0, "XXH3 Algorithm
/// Overview"). Each range of lengths has a mix of its own.
///
/// Thread-safe: stateless.
final class Xxh3 {
  private static final VarHandle LONGS =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
  private static final VarHandle INTS =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

  private static final long PRIME32_1 = 0x9E3779B1L;
  private static final long PRIME32_2 = 0x85EBCA77L;
  private static final long PRIME32_3 = 0xC2B2AE3DL;
  private static final long PRIME64_1 = 0x9E3779B185EBCA87L;
  private static final long PRIME64_2 = 0xC2B2AE3D27D4EB4FL;
  private static final long PRIME64_3 = 0x165667B19E3779F9L;
  private static final long PRIME64_4 = 0x85EBCA77C2B2AE63L;
  private static final long PRIME64_5 = 0x27D4EB2F165667C5L;
  private static final long PRIME_MX1 = 0x165667919E3779F9L;
  private static final long PRIME_MX2 = 0x9FB21C651E98DF25L;

  private static final int STRIPE = 64;
  private static final int BLOCK_STRIPES = 16;

  private static final byte[] SECRET =
      HexFormat.of()
          .parseHex(
              "b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671f"
                  + "cb79e64eccc0e578825ad07dccff7221b8084674f743248ee03590e6813a264c"
                  + "3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8"
                  + "a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364"
                  + "eac5ac8334d3ebc3c581a0fffa1363eb170ddd51b7f0da49d316552629d4689e"
                  + "2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e");

  private Xxh3() {}

  /// The hash of `length` bytes from `from` on.
  static long hash(byte[] in, int from, int length) {
    if (length <= 16) {
      return upTo16(in, from, length);
    }
    if (length <= 128) {
      return upTo128(in, from, length);
    }
    return length <= 240 ? upTo240(in, from, length) : longer(in, from, length);
  }

  private static long upTo16(byte[] in, int from, int length) {
    if (length > 8) {
      long low = longAt(in, from) ^ secret(24) ^ secret(32);
      long high = longAt(in, from + length - 8) ^ secret(40) ^ secret(48);
      return avalanche(length + Long.reverseBytes(low) + high + folded(low, high));
    }
    if (length >= 4) {
      long first = intAt(in, from);
      long hash = (intAt(in, from + length - 4) + (first << 32)) ^ secret(8) ^ secret(16);
      hash ^= Long.rotateLeft(hash, 49) ^ Long.rotateLeft(hash, 24);
      hash *= PRIME_MX2;
      hash ^= (hash >>> 35) + length;
      hash *= PRIME_MX2;
      return hash ^ hash >>> 28;
    }
    if (length == 0) {
      return avalanche64(secret(56) ^ secret(64));
    }
    long first = in[from] & 0xFF;
    long middle = in[from + length / 2] & 0xFF;
    long last = in[from + length - 1] & 0xFF;
    long all = first << 16 | middle << 24 | last | (long) length << 8;
    return avalanche64(all ^ intAt(SECRET, 0) ^ intAt(SECRET, 4));
  }

  private static long upTo128(byte[] in, int from, int length) {
    long sum = length * PRIME64_1;
    for (int pair = (length - 1) / 32; pair >= 0; pair--) {
      sum += mixed(in, from + 16 * pair, 32 * pair);
      sum += mixed(in, from + length - 16 * (pair + 1), 32 * pair + 16);
    }
    return avalanche(sum);
  }

  private static long upTo240(byte[] in, int from, int length) {
    long sum = length * PRIME64_1;
    for (int i = 0; i < 8; i++) {
      sum += mixed(in, from + 16 * i, 16 * i);
    }
    sum = avalanche(sum);
    for (int i = 8; i < length / 16; i++) {
      sum += mixed(in, from + 16 * i, 16 * (i - 8) + 3);
    }
    return avalanche(sum + mixed(in, from + length - 16, 119));
  }

  private static long longer(byte[] in, int from, int length) {
    long[] sums = {
      PRIME32_3, PRIME64_1, PRIME64_2, PRIME64_3, PRIME64_4, PRIME32_2, PRIME64_5, PRIME32_1
    };
    int stripes = (length - 1) / STRIPE;
    for (int i = 0; i < stripes; i++) {
      int inBlock = i % BLOCK_STRIPES;
      accumulate(sums, in, from + STRIPE * i, 8 * inBlock);
      if (inBlock == BLOCK_STRIPES - 1) {
        scramble(sums);
      }
    }
    accumulate(sums, in, from + length - STRIPE, SECRET.length - STRIPE - 7);
    long hash = length * PRIME64_1;
    for (int i = 0; i < 8; i += 2) {
      hash += folded(sums[i] ^ secret(11 + 8 * i), sums[i + 1] ^ secret(19 + 8 * i));
    }
    return avalanche(hash);
  }

  private static void accumulate(long[] sums, byte[] in, int from, int secretFrom) {
    for (int i = 0; i < 8; i++) {
      long value = longAt(in, from + 8 * i);
      long key = value ^ secret(secretFrom + 8 * i);
      sums[i ^ 1] += value;
      sums[i] += (key & 0xFFFFFFFFL) * (key >>> 32);
    }
  }

  private static void scramble(long[] sums) {
    for (int i = 0; i < 8; i++) {
      long sum = sums[i];
      sums[i] = (sum ^ sum >>> 47 ^ secret(SECRET.length - STRIPE + 8 * i)) * PRIME32_1;
    }
  }

  private static long mixed(byte[] in, int from, int secretFrom) {
    return folded(
        longAt(in, from) ^ secret(secretFrom), longAt(in, from + 8) ^ secret(secretFrom + 8));
  }

  /// Both halves of the product of unsigned numbers, combined.
  private static long folded(long a, long b) {
    return a * b ^ Math.unsignedMultiplyHigh(a, b);
  }

  private static long avalanche(long hash) {
    long mixed = (hash ^ hash >>> 37) * PRIME_MX1;
    return mixed ^ mixed >>> 32;
  }

  /// That of XXH64, which short inputs take.
  private static long avalanche64(long hash) {
    long mixed = (hash ^ hash >>> 33) * PRIME64_2;
    mixed = (mixed ^ mixed >>> 29) * PRIME64_3;
    return mixed ^ mixed >>> 32;
  }

  private static long secret(int offset) {
    return longAt(SECRET, offset);
  }

  private static long longAt(byte[] in, int offset) {
    return (long) LONGS.get(in, offset);
  }

  private static long intAt(byte[] in, int offset) {
    return (int) INTS.get(in, offset) & 0xFFFFFFFFL;
  }
}
