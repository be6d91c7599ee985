package io.elanus.common.ingest;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.PrimaryKeys;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Pins the routing hashes. A change would send existing keys to other shards and partitions.
class KeyHashingTest {

  /// The expected values come from an independent implementation that reproduces the published
  /// MurmurHash3 test vectors.
  @ParameterizedTest
  @CsvSource({
    "0, 1669671676",
    "1, 1392991556",
    "2, 1176478452",
    "-1, 1651860712",
    "100, 1177227376",
    "1234567890123, 1740798302",
    "9223372036854775807, 40977599",
    "-9223372036854775808, 1366273829"
  })
  void hashesIntegersAsMurmur3OfTheirBytes(long key, int hash) {
    assertThat(KeyHashing.hashLong(key)).isEqualTo(hash);
  }

  @Test
  void hashesStringsAsCrc32OfFirst100Bytes() {
    assertThat(KeyHashing.hashString("")).isZero();
    assertThat(KeyHashing.hashString("a")).isEqualTo(3904355907L);
    assertThat(KeyHashing.hashString("milvus")).isEqualTo(725768567L);
    assertThat(KeyHashing.hashString("主键")).isEqualTo(1419991207L);
    assertThat(KeyHashing.hashString("x".repeat(100))).isEqualTo(1577999759L);
    assertThat(KeyHashing.hashString("x".repeat(150))).isEqualTo(1577999759L);
  }

  @Test
  void assignsBucketsByHashModulo() {
    assertThat(KeyHashing.buckets(PrimaryKeys.of(0L, 1L, 2L), 4))
        .containsExactly(1669671676 % 4, 1392991556 % 4, 1176478452 % 4);
    assertThat(KeyHashing.buckets(PrimaryKeys.of("a", "milvus"), 16))
        .containsExactly((int) (3904355907L % 16), (int) (725768567L % 16));
    assertThat(KeyHashing.buckets(PrimaryKeys.of(7L, 8L), 1)).containsExactly(0, 0);
  }
}
