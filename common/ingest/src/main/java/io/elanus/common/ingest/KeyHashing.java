package io.elanus.common.ingest;

import com.dynatrace.hash4j.hashing.Hasher32;
import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.column.PrimaryKeys;
import java.nio.charset.StandardCharsets;
import java.util.zip.CRC32;

/// The hash functions that route a primary key to its shard and a partition key to its partition.
/// They match Milvus's and must never change, because they determine where existing rows are
/// stored.
///
/// | key | hash |
/// | --- | --- |
/// | INT64 | MurmurHash3 (x86, 32 bits, seed 0) of the 8 little-endian bytes, sign bit cleared |
/// | VARCHAR | CRC-32 (IEEE) of the first 100 UTF-8 bytes |
public final class KeyHashing {
  private static final int STRING_PREFIX_BYTES = 100;
  private static final Hasher32 MURMUR3 = Hashing.murmur3_32();

  private KeyHashing() {}

  /// Returns the hash of an INT64 key, in `[0, 2^31)`.
  public static int hashLong(long key) {
    return MURMUR3.hashLongToInt(key) & Integer.MAX_VALUE;
  }

  /// Returns the hash of a VARCHAR key, in `[0, 2^32)`.
  public static long hashString(String key) {
    byte[] bytes = key.getBytes(StandardCharsets.UTF_8);
    CRC32 crc = new CRC32();
    crc.update(bytes, 0, Math.min(bytes.length, STRING_PREFIX_BYTES));
    return crc.getValue();
  }

  /// Returns each key's hash modulo `buckets`, in key order.
  public static int[] buckets(PrimaryKeys keys, int buckets) {
    int[] result = new int[keys.size()];
    if (buckets == 1) {
      return result;
    }
    switch (keys) {
      case PrimaryKeys.Longs(long[] values) -> {
        for (int i = 0; i < values.length; i++) {
          result[i] = hashLong(values[i]) % buckets;
        }
      }
      case PrimaryKeys.Strings(String[] values) -> {
        for (int i = 0; i < values.length; i++) {
          result[i] = (int) (hashString(values[i]) % buckets);
        }
      }
    }
    return result;
  }
}
