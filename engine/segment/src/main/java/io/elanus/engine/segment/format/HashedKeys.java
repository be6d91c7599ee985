package io.elanus.engine.segment.format;

import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.column.PrimaryKeys;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/// Primary keys with their hashes, which are computed on first use and then serve all segments.
///
/// Thread-safe. Threads that race compute the same hashes.
public final class HashedKeys {
  private static final Hasher64 HASHER = Hashing.komihash5_0();

  private final PrimaryKeys keys;
  private volatile long @Nullable [] hashes;

  public HashedKeys(PrimaryKeys keys) {
    this.keys = keys;
  }

  public PrimaryKeys keys() {
    return keys;
  }

  /// Returns the hash of each key. The array must not be modified.
  public long[] hashes() {
    long[] result = hashes;
    if (result == null) {
      result = new long[keys.size()];
      for (int i = 0; i < result.length; i++) {
        result[i] =
            keys instanceof PrimaryKeys.Strings(String[] values)
                ? hash(values[i].getBytes(StandardCharsets.UTF_8))
                : hash(((PrimaryKeys.Longs) keys).values()[i]);
      }
      hashes = result;
    }
    return result;
  }

  static long hash(long key) {
    return HASHER.hashLongToLong(key);
  }

  static long hash(byte[] utf8) {
    return HASHER.hashBytesToLong(utf8);
  }
}
