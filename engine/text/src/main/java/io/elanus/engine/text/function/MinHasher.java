package io.elanus.engine.text.function;

import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.Analyzer;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;

/// Computes MinHash signatures. Each shingle is hashed to 32 bits. Component `i` is the minimum,
/// over all shingles, of the low 32 bits of `(factors[i] * hash + offsets[i]) mod (2^61 - 1)`,
/// where the sum wraps at 64 bits. An input without shingles has all bits set.
///
/// Not thread-safe.
final class MinHasher {
  /// The Mersenne prime 2^61 - 1.
  static final long PRIME = (1L << 61) - 1;

  /// The hash behind `hash_function=xxhash64`. Despite that name, Milvus uses 64-bit XXH3.
  static final Hasher64 XXH3 = Hashing.xxh3_64();

  private final MinHashFunctionParams params;
  private final Analyzer analyzer;
  private final long[] factors;
  private final long[] offsets;
  private final MessageDigest sha1;
  private final Cancellation cancellation = WorkScope.cancellation();

  /// The concatenated UTF-8 terms of the current input; `ends` holds their end offsets.
  private byte[] terms = new byte[256];

  private int[] ends = new int[64];
  private int count;

  /// The hash of each shingle of the current input.
  private long[] hashes = new long[64];

  MinHasher(MinHashFunctionParams params, Analyzer analyzer, long[] factors, long[] offsets) {
    this.params = params;
    this.analyzer = analyzer;
    this.factors = factors;
    this.offsets = offsets;
    try {
      this.sha1 = MessageDigest.getInstance("SHA-1");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e); // Every Java platform must support SHA-1.
    }
  }

  /// Returns the signature as a BINARY_VECTOR value with little-endian components.
  byte[] signature(String text) {
    int shingles = params.isByteLevel() ? hashBytes(text) : hashTerms(text);
    ByteBuffer out = ByteBuffer.allocate(4 * factors.length).order(ByteOrder.LITTLE_ENDIAN);
    for (int i = 0; i < factors.length; i++) {
      cancellation.check();
      out.putInt(minHash(factors[i], offsets[i], shingles));
    }
    return out.array();
  }

  /// Returns one component of the signature. Because 2^61 is 1 modulo [#PRIME], adding the top
  /// three bits to the low 61 reduces a value without a division.
  private int minHash(long factor, long offset, int shingles) {
    long min = 0xFFFFFFFFL;
    for (int i = 0; i < shingles; i++) {
      long value = factor * hashes[i] + offset;
      value = (value & PRIME) + (value >>> 61);
      value = value >= PRIME ? value - PRIME : value;
      min = Math.min(min, value & 0xFFFFFFFFL);
    }
    return (int) min;
  }

  /// Hashes the byte shingles and returns their count. An input shorter than a shingle counts as
  /// one.
  private int hashBytes(String text) {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    int length = Math.min(params.shingleSize(), bytes.length);
    int shingles = bytes.length == 0 ? 0 : bytes.length - length + 1;
    ensureHashes(shingles);
    for (int i = 0; i < shingles; i++) {
      hashes[i] = hash(bytes, i, length);
    }
    return shingles;
  }

  /// Like [#hashBytes], but for shingles of terms.
  private int hashTerms(String text) {
    count = 0;
    analyzer.tokenize(text, token -> add(token.term().getBytes(StandardCharsets.UTF_8)));
    int length = Math.min(params.shingleSize(), count);
    int shingles = count == 0 ? 0 : count - length + 1;
    ensureHashes(shingles);
    for (int i = 0; i < shingles; i++) {
      int from = i == 0 ? 0 : ends[i - 1];
      hashes[i] = hash(terms, from, ends[i + length - 1] - from);
    }
    return shingles;
  }

  private void add(byte[] term) {
    int from = count == 0 ? 0 : ends[count - 1];
    int end = from + term.length;
    if (end > terms.length) {
      WorkScope.reserve(2L * end);
      terms = Arrays.copyOf(terms, Math.max(end, 2 * terms.length));
    }
    if (count == ends.length) {
      WorkScope.reserve(2L * Integer.BYTES * count);
      ends = Arrays.copyOf(ends, 2 * count);
    }
    System.arraycopy(term, 0, terms, from, term.length);
    ends[count++] = end;
  }

  private void ensureHashes(int shingles) {
    if (shingles > hashes.length) {
      int capacity = Math.max(shingles, 2 * hashes.length);
      WorkScope.reserve((long) Long.BYTES * (capacity - hashes.length));
      hashes = new long[capacity];
    }
  }

  private long hash(byte[] bytes, int from, int length) {
    cancellation.check();
    if (!params.isSha1()) {
      return XXH3.hashBytesToLong(bytes, from, length) & 0xFFFFFFFFL;
    }
    sha1.update(bytes, from, length);
    // The value is sign-extended to produce the same signatures as Milvus.
    return ByteBuffer.wrap(sha1.digest()).order(ByteOrder.LITTLE_ENDIAN).getInt();
  }
}
