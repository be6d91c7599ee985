package io.elanus.engine.text.function;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Pins the shingle hash, on which stored signatures depend.
class MinHasherTest {
  /// The vectors were recorded from xxHash 0.8 and cover each length class of XXH3.
  @ParameterizedTest
  @CsvSource({
    "0, 2d06800538d394c2",
    "1, c44bdff4074eecdb",
    "3, f4f33fa3678ce51e",
    "4, e8dbf7d35c51ddee",
    "8, e45c3d81190e7604",
    "9, f4b76668596c2950",
    "16, 1568bb66fcc8bd6d",
    "17, 0eb03e0421a17545",
    "32, ac3f3038cfd50e03",
    "33, 7fb40a71850e5e35",
    "100, edfa72c13d742c45",
    "128, 15c96a4269ee17dd",
    "129, 165567fcb3fa4eab",
    "200, c3f2e7d86e062cc1",
    "240, 8e126d39279542b5",
    "241, 2d6873b128d3f478",
    "1024, bf024c61b0a161a0",
    "1025, ca831ffd572c9897",
    "2049, c87ce3db0e7cd9e4",
    "5000, 55db894092e2dc36"
  })
  void matchesReferenceXxh3(int length, String hash) {
    // The input is an arbitrary pattern at offset 3, which also tests unaligned slices.
    byte[] bytes = new byte[length + 3];
    for (int i = 0; i < length; i++) {
      bytes[i + 3] = (byte) (i * i + 7 * i);
    }

    assertThat(MinHasher.XXH3.hashBytesToLong(bytes, 3, length))
        .isEqualTo(Long.parseUnsignedLong(hash, 16));
  }
}
