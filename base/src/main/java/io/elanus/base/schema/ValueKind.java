package io.elanus.base.schema;

/// The form in which clients and files exchange the values of a [DataType]. The converters for
/// gRPC, JSON, CSV and NumPy switch on it, so only a type with a new form needs changes to them.
public enum ValueKind {
  BOOLEAN,
  /// A signed integer of the width of the [PhysicalType].
  INTEGER,
  FLOAT,
  DOUBLE,
  /// A string, which a [string-encoded][DataType#isStringEncoded] type stores in another form.
  STRING,
  JSON,
  /// A list of scalars.
  ARRAY,
  /// A list of 32-bit floats.
  FLOAT_VECTOR,
  /// A dense vector whose elements are packed into bytes.
  BYTE_VECTOR,
  SPARSE_VECTOR,
  /// A list of dense vectors.
  VECTOR_ARRAY,
  STRUCT_ARRAY
}
