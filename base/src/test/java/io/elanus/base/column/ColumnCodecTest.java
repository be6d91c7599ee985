package io.elanus.base.column;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.DataType;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/// Tests the binary encoding of batches and primary keys.
class ColumnCodecTest {
  /// Returns 20 rows of an integer (field 100), a string that is null in every third row (101) and
  /// a vector (102).
  private static ColumnBatch batch() {
    ColumnBuilder ids = new ColumnBuilder(DataType.INT64, 0, 1);
    ColumnBuilder words = new ColumnBuilder(DataType.VARCHAR, 0, 1);
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, 3, 1);
    for (int i = 0; i < 20; i++) {
      ids.addInteger(i * 1_000_000_007L);
      if (i % 3 == 0) {
        words.addNull();
      } else {
        words.addString("wört" + i);
      }
      vectors.addFloatVector(new float[] {i, -i, 0.5f}, 0);
    }
    return new ColumnBatch(
        20,
        Map.of(
            new FieldId(100), ids.build(),
            new FieldId(101), words.build(),
            new FieldId(102), vectors.build()));
  }

  @Test
  void roundTripsBatch() {
    ByteWriter out = new ByteWriter(16);
    ColumnCodec.write(batch(), out);

    ColumnBatch read = ColumnCodec.readBatch(new ByteReader(out.toArray()), 0);

    Column words = Objects.requireNonNull(read.column(new FieldId(101)));
    assertThat(read.rows()).isEqualTo(20);
    assertThat(words.isNull(3)).isTrue();
    assertThat(words.stringAt(4)).isEqualTo("wört4");
    assertThat(Objects.requireNonNull(read.column(new FieldId(100))).longAt(19))
        .isEqualTo(19_000_000_133L);
    assertThat(Objects.requireNonNull(read.column(new FieldId(102))).floatVectorAt(7))
        .containsExactly(7, -7, 0.5f);
  }

  @Test
  void takePreservesNullsAndOrder() {
    ColumnBatch taken = batch().take(new int[] {5, 3});

    Column words = Objects.requireNonNull(taken.column(new FieldId(101)));
    assertThat(words.stringAt(0)).isEqualTo("wört5");
    assertThat(words.isNull(1)).isTrue();
  }

  @Test
  void rejectsTruncatedRecord() {
    ByteWriter out = new ByteWriter(16);
    ColumnCodec.write(batch(), out);
    byte[] truncated = Arrays.copyOf(out.toArray(), out.size() - 9);

    assertThatThrownBy(() -> ColumnCodec.readBatch(new ByteReader(truncated), 0))
        .isInstanceOf(DbException.class)
        .hasMessageContaining("integrity");
  }

  @Test
  void roundTripsPrimaryKeys() {
    ByteWriter out = new ByteWriter(16);
    ColumnCodec.write(PrimaryKeys.of(1, -5), out);
    ColumnCodec.write(PrimaryKeys.of("a", "ß"), out);
    ByteReader in = new ByteReader(out.toArray());

    assertThat(ColumnCodec.readKeys(in)).isEqualTo(PrimaryKeys.of(1, -5));
    assertThat(ColumnCodec.readKeys(in)).isEqualTo(PrimaryKeys.of("a", "ß"));
  }

  @Test
  void ordersStringKeysByUtf8Bytes() {
    // U+FFFD precedes U+1F600 in UTF-8, but follows its surrogate pair in UTF-16.
    PrimaryKeys keys = PrimaryKeys.of("\uFFFD", "\uD83D\uDE00");

    assertThat(PrimaryKeys.compare(keys, 0, keys, 1)).isNegative();
  }
}
