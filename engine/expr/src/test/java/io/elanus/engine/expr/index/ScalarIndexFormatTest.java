package io.elanus.engine.expr.index;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.Workspace;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

/// Tests round trips, corruption detection and version compatibility of scalar index files.
class ScalarIndexFormatTest {
  private static final int HEADER_LENGTH_OFFSET = 4;
  private static final int HEADER_CHECKSUM_OFFSET = 8;

  /// The start of the header, whose first field is the version.
  private static final int HEADER_OFFSET = 12;

  private static final String KEY = "indexes/7/3/1-9";
  private static final List<String> VALUES = List.of("b", "a", "", "b", "ab");

  private static ScalarIndex index(List<String> strings) {
    return ScalarIndex.ofValues(
        ValueIndexBuilder.build(
            strings.size(),
            sink -> {
              for (int row = 0; row < strings.size(); row++) {
                byte[] text = strings.get(row).getBytes(StandardCharsets.UTF_8);
                sink.add(row, text, 0, text.length);
              }
            },
            Workspace.UNTRACKED));
  }

  private static byte[] bytesOf(ScalarIndex index) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ScalarIndexFormat.write(index, Channels.newChannel(out));
    return out.toByteArray();
  }

  private static ScalarIndex open(byte[] file, int rows) {
    return ScalarIndexFormat.open(KEY, MemorySegment.ofArray(file), rows);
  }

  /// Returns the rows with a value in `[low, high)` as a bit mask, with row 0 in the lowest bit.
  private static long rowsInRange(ScalarIndex index, String low, String high) {
    IndexKeyRange range =
        new IndexKeyRange(
            low.getBytes(StandardCharsets.UTF_8),
            /* lowIncluded= */ true,
            high.getBytes(StandardCharsets.UTF_8),
            /* highIncluded= */ false);
    long[] bits = new long[1];
    ValueIndex values = index.values();
    values.addRows(values.startOf(range), values.endOf(range), bits);
    return bits[0];
  }

  private static void assertRangeLookups(ScalarIndex index) {
    assertThat(rowsInRange(index, "", "a")).isEqualTo(0b00100);
    assertThat(rowsInRange(index, "a", "b")).isEqualTo(0b10010);
    assertThat(rowsInRange(index, "b", "c")).isEqualTo(0b01001);
    assertThat(rowsInRange(index, "", "c")).isEqualTo(0b11111);
    assertThat(rowsInRange(index, "aa", "ab")).isZero();
  }

  @Test
  void roundTripsIndex() throws IOException {
    ScalarIndex built = index(VALUES);
    assertRangeLookups(built);

    ScalarIndex opened = open(bytesOf(built), VALUES.size());
    assertRangeLookups(opened);
    assertThat(opened.sizeBytes()).isEqualTo(built.sizeBytes());
  }

  @Test
  void truncatedKeysYieldCandidates() {
    String common = "x".repeat(SortableKeys.MAX_BYTES);
    ScalarIndex index = index(List.of(common + "a", common + "b", "x"));
    assertThat(index.values().hasTruncatedKeys()).isTrue();
    assertThat(rowsInRange(index, common + "a", common + "b")).isEqualTo(0b011);
  }

  @Test
  void detectsBitFlipsOutsidePadding() throws IOException {
    byte[] good = bytesOf(index(VALUES));
    int padding = 0;
    for (int offset = 0; offset < good.length; offset++) {
      byte[] bad = good.clone();
      bad[offset] ^= (byte) (1 << (offset & 7));
      try {
        assertRangeLookups(open(bad, VALUES.size()));
        assertThat(good[offset]).isZero();
        padding++;
      } catch (DbException e) {
        assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY);
        assertThat(e).hasMessageContaining("object " + KEY);
      }
    }
    // Each of the six sections is aligned to 8 bytes.
    assertThat(padding).isLessThan(6 * 8);
  }

  @Test
  void rejectsTruncatedFileAndWrongRowCount() throws IOException {
    byte[] good = bytesOf(index(VALUES));
    for (int length : new int[] {0, 7, 20, good.length / 2, good.length - 1}) {
      assertThatExceptionOfType(DbException.class)
          .isThrownBy(() -> open(Arrays.copyOf(good, length), VALUES.size()))
          .withMessageContaining("object " + KEY);
    }
    assertThatExceptionOfType(DbException.class)
        .isThrownBy(() -> open(good, 4))
        .withMessageContaining("5 rows instead of 4");
  }

  @Test
  void rejectsNewerVersionAsNonRetriable() throws IOException {
    byte[] newer = bytesOf(index(VALUES));
    ByteBuffer file = ByteBuffer.wrap(newer).order(ByteOrder.LITTLE_ENDIAN);
    file.putInt(HEADER_OFFSET, 4);
    CRC32C crc = new CRC32C();
    crc.update(newer, HEADER_OFFSET, file.getInt(HEADER_LENGTH_OFFSET));
    file.putInt(HEADER_CHECKSUM_OFFSET, (int) crc.getValue());

    assertThatExceptionOfType(DbException.class)
        .isThrownBy(() -> open(newer, VALUES.size()))
        .matches(e -> e.code() == ErrorCode.OPERATION_UNSUPPORTED && !e.isRetriable())
        .withMessageContainingAll("format version 4", "reads up to 1");
  }

  /// Reads a file recorded from the first release of the format.
  @Test
  void readsVersion1() {
    assertRangeLookups(open(HexFormat.of().parseHex(VERSION_1), VALUES.size()));
  }

  private static final String VERSION_1 =
      "454c5349290000004cdefb33010000000105000000000004ddb5e54d1040f867d31482ef09511443"
          + "6dab8710ad3d5b832029d75810000000616162620000000000000000010000000300000004000000"
          + "00000000010000000200000003000000050000000000000002000000010000000400000000000000"
          + "03000000000000000000000001000000020000000300000004000000000000000200000000000000"
          + "10000000000000000900000000000000";
}
