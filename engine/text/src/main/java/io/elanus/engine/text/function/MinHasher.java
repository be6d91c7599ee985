package io.elanus.engine.text.function;

import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.TextValues;
import io.elanus.engine.text.token.Tokenizer;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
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

  private static final int BATCH_SHINGLES = 256;

  private final MinHashFunctionParams params;
  private final Tokenizer analyzer;
  private final long[] factors;
  private final long[] offsets;
  private final MessageDigest sha1;
  private final Cancellation cancellation = WorkScope.cancellation();

  /// The latest UTF-8 terms of the current input, concatenated; `ends` holds their end offsets.
  private byte[] terms = new byte[256];

  private int[] ends = new int[64];
  private int count;

  /// The hashes of the shingles that are not yet included in `minimums`.
  private final long[] hashes = new long[BATCH_SHINGLES];

  private int shingles;
  private final long[] minimums;

  MinHasher(MinHashFunctionParams params, Tokenizer analyzer, long[] factors, long[] offsets) {
    this.params = params;
    this.analyzer = analyzer;
    this.factors = factors;
    this.offsets = offsets;
    this.minimums = new long[factors.length];
    try {
      this.sha1 = MessageDigest.getInstance("SHA-1");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e); // Every Java platform must support SHA-1.
    }
  }

  /// Returns the signature as a BINARY_VECTOR value with little-endian components.
  byte[] signature(MemorySegment utf8) {
    Arrays.fill(minimums, 0xFFFFFFFFL);
    try (var _ = WorkScope.temporary()) {
      if (params.isByteLevel()) {
        WorkScope.reserve(utf8.byteSize());
        hashBytes(utf8.toArray(ValueLayout.JAVA_BYTE));
      } else {
        hashTerms(TextValues.decode(utf8));
      }
    }
    updateMinimums();
    ByteBuffer out = ByteBuffer.allocate(4 * factors.length).order(ByteOrder.LITTLE_ENDIAN);
    for (long minimum : minimums) {
      out.putInt((int) minimum);
    }
    return out.array();
  }

  private void updateMinimums() {
    for (int i = 0; i < factors.length; i++) {
      minimums[i] = Math.min(minimums[i], minHash(factors[i], offsets[i]));
    }
    shingles = 0;
  }

  /// Returns one component for the current batch. Because 2^61 is 1 modulo [#PRIME], adding the top
  /// three bits to the low 61 reduces a value without a division.
  private long minHash(long factor, long offset) {
    long min = 0xFFFFFFFFL;
    for (int i = 0; i < shingles; i++) {
      long value = factor * hashes[i] + offset;
      value = (value & PRIME) + (value >>> 61);
      value = value >= PRIME ? value - PRIME : value;
      min = Math.min(min, value & 0xFFFFFFFFL);
    }
    return min;
  }

  /// Hashes the byte shingles. An input shorter than a shingle counts as one.
  private void hashBytes(byte[] bytes) {
    int length = Math.min(params.shingleSize(), bytes.length);
    for (int i = 0; length > 0 && i + length <= bytes.length; i++) {
      addShingle(bytes, i, length);
    }
  }

  /// Like [#hashBytes], but for shingles of terms.
  private void hashTerms(String text) {
    count = 0;
    analyzer.tokenize(text, token -> add(token.term().getBytes(StandardCharsets.UTF_8)));
    if (count > 0 && count < params.shingleSize()) {
      addShingle(terms, 0, ends[count - 1]);
    }
  }

  private void add(byte[] term) {
    int size = params.shingleSize();
    if (count / 2 >= size) {
      // Drops the first half, which no further shingle includes.
      int dropped = ends[size - 1];
      System.arraycopy(terms, dropped, terms, 0, ends[count - 1] - dropped);
      count -= size;
      for (int i = 0; i < count; i++) {
        ends[i] = ends[size + i] - dropped;
      }
    }
    int from = count == 0 ? 0 : ends[count - 1];
    int end = from + term.length;
    if (end > terms.length) {
      int old = terms.length;
      int capacity = Math.max(end, old + old / 2);
      WorkScope.reserve(capacity);
      terms = Arrays.copyOf(terms, capacity);
      WorkScope.release(old);
    }
    if (count == ends.length) {
      WorkScope.reserve(2L * Integer.BYTES * count);
      ends = Arrays.copyOf(ends, 2 * count);
    }
    System.arraycopy(term, 0, terms, from, term.length);
    ends[count++] = end;
    if (count >= size) {
      int start = count == size ? 0 : ends[count - size - 1];
      addShingle(terms, start, end - start);
    }
  }

  private void addShingle(byte[] bytes, int from, int length) {
    hashes[shingles++] = hash(bytes, from, length);
    if (shingles == BATCH_SHINGLES) {
      updateMinimums();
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
