package io.elanus.base.schema;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Pins the stored widths of the data types and checks that their capabilities are consistent.
class DataTypeTest {
  @ParameterizedTest
  @CsvSource({
    "BOOL, 1",
    "INT8, 1",
    "INT16, 2",
    "INT32, 4",
    "INT64, 8",
    "FLOAT, 4",
    "DOUBLE, 8",
    "TIMESTAMPTZ, 8",
    "BINARY_VECTOR, 3",
    "INT8_VECTOR, 24",
    "FLOAT16_VECTOR, 48",
    "BFLOAT16_VECTOR, 48",
    "FLOAT_VECTOR, 96"
  })
  void computesWidthForDimension24(DataType type, int widthBytes) {
    assertThat(type.widthBytes(24)).isEqualTo(widthBytes);
  }

  @Test
  void rejectsWidthOfVariableWidthType() {
    assertThatIllegalStateException().isThrownBy(() -> DataType.GEOMETRY.widthBytes(0));
  }

  @Test
  void distinguishesLogicalFromPhysicalType() {
    assertThat(DataType.TIMESTAMPTZ.isIntegerBacked()).isTrue();
    assertThat(DataType.TIMESTAMPTZ.isInteger()).isFalse();
    assertThat(DataType.TIMESTAMPTZ.clientType()).isEqualTo(DataType.VARCHAR);
  }

  @ParameterizedTest
  @CsvSource({
    "INT8, -128, 127",
    "INT16, -32768, 32767",
    "INT32, -2147483648, 2147483647",
    "INT64, -9223372036854775808, 9223372036854775807"
  })
  void derivesIntegerRangeFromWidth(DataType type, long min, long max) {
    assertThat(type.minValue()).isEqualTo(min);
    assertThat(type.maxValue()).isEqualTo(max);
  }

  @Test
  void stringEncodedTypesAreExchangedAsStrings() {
    assertThat(DataType.values())
        .filteredOn(DataType::isStringEncoded)
        .allMatch(type -> type.kind() == ValueKind.STRING);
  }

  @Test
  void groupableTypesAreOrderableScalars() {
    assertThat(DataType.values())
        .filteredOn(DataType::isGroupable)
        .allMatch(type -> type.isOrderable() && !type.isVector());
  }
}
