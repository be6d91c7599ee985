package io.elanus.base.schema;

/// The representation of a [DataType]'s values in a column. Multi-byte values are little-endian.
public enum PhysicalType {
  /// One byte that is 0 or 1.
  BOOLEAN,
  INT8,
  INT16,
  INT32,
  INT64,
  FLOAT32,
  FLOAT64,
  /// A byte string of variable length.
  BYTES,
  /// `dim` bits, least significant bit first.
  VECTOR_1_BIT,
  /// `dim` components of one byte.
  VECTOR_8_BIT,
  /// `dim` components of two bytes.
  VECTOR_16_BIT,
  /// `dim` components of four bytes.
  VECTOR_32_BIT
}
