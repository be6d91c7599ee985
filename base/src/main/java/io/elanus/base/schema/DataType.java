package io.elanus.base.schema;

import io.elanus.base.error.DbException;
import java.util.List;

/// The logical type of a field. Each constant declares its number and name in Milvus's
/// `schema.proto`, the [ValueKind] that clients exchange, the [PhysicalType] that is stored, and
/// its capabilities.
///
/// Converters, storage, sorting and grouping dispatch on these properties instead of naming types,
/// so they support a new type without changes. Numbers and constant names are persisted and must
/// not change.
public enum DataType {
  BOOL(
      1,
      "Bool",
      ValueKind.BOOLEAN,
      PhysicalType.BOOLEAN,
      Capability.ORDERABLE,
      Capability.GROUPABLE),
  INT8(2, "Int8", ValueKind.INTEGER, PhysicalType.INT8, Capability.ORDERABLE, Capability.GROUPABLE),
  INT16(
      3,
      "Int16",
      ValueKind.INTEGER,
      PhysicalType.INT16,
      Capability.ORDERABLE,
      Capability.GROUPABLE),
  INT32(
      4,
      "Int32",
      ValueKind.INTEGER,
      PhysicalType.INT32,
      Capability.ORDERABLE,
      Capability.GROUPABLE),
  INT64(
      5,
      "Int64",
      ValueKind.INTEGER,
      PhysicalType.INT64,
      Capability.ORDERABLE,
      Capability.GROUPABLE),
  FLOAT(10, "Float", ValueKind.FLOAT, PhysicalType.FLOAT32, Capability.ORDERABLE),
  DOUBLE(11, "Double", ValueKind.DOUBLE, PhysicalType.FLOAT64, Capability.ORDERABLE),
  /// Defined by the protocol, but rejected in schemas.
  STRING(20, "String", ValueKind.STRING, PhysicalType.BYTES),
  /// A UTF-8 string of bounded length.
  VARCHAR(
      21,
      "VarChar",
      ValueKind.STRING,
      PhysicalType.BYTES,
      Capability.ORDERABLE,
      Capability.GROUPABLE),
  /// An array of scalars of the field's element type.
  ARRAY(22, "Array", ValueKind.ARRAY, PhysicalType.BYTES),
  /// A JSON document, stored as UTF-8 text.
  JSON(23, "JSON", ValueKind.JSON, PhysicalType.BYTES),
  /// Stored as well-known binary (WKB); clients use well-known text (WKT).
  GEOMETRY(24, "Geometry", ValueKind.STRING, PhysicalType.BYTES, Capability.STRING_ENCODED),
  /// A long UTF-8 string. It can be analyzed, but not compared or indexed as a whole.
  TEXT(25, "Text", ValueKind.STRING, PhysicalType.BYTES),
  /// Stored as microseconds since the epoch; clients use ISO 8601 strings.
  TIMESTAMPTZ(
      26,
      "Timestamptz",
      ValueKind.STRING,
      PhysicalType.INT64,
      Capability.ORDERABLE,
      Capability.GROUPABLE,
      Capability.STRING_ENCODED,
      Capability.EXPIRY),
  BINARY_VECTOR(100, "BinaryVector", ValueKind.BYTE_VECTOR, PhysicalType.VECTOR_1_BIT),
  FLOAT_VECTOR(101, "FloatVector", ValueKind.FLOAT_VECTOR, PhysicalType.VECTOR_32_BIT),
  FLOAT16_VECTOR(102, "Float16Vector", ValueKind.BYTE_VECTOR, PhysicalType.VECTOR_16_BIT),
  BFLOAT16_VECTOR(103, "BFloat16Vector", ValueKind.BYTE_VECTOR, PhysicalType.VECTOR_16_BIT),
  /// Pairs of a uint32 index and a float32 value, in ascending index order.
  SPARSE_FLOAT_VECTOR(104, "SparseFloatVector", ValueKind.SPARSE_VECTOR, PhysicalType.BYTES),
  INT8_VECTOR(105, "Int8Vector", ValueKind.BYTE_VECTOR, PhysicalType.VECTOR_8_BIT),
  /// An embedding list: the vector member of an array of structs.
  ARRAY_OF_VECTOR(106, "ArrayOfVector", ValueKind.VECTOR_ARRAY, PhysicalType.BYTES),
  /// Exists only in the protocol; stored as one field per member (see [StructSchema]).
  ARRAY_OF_STRUCT(200, "ArrayOfStruct", ValueKind.STRUCT_ARRAY, PhysicalType.BYTES);

  private enum Capability {
    ORDERABLE,
    GROUPABLE,
    STRING_ENCODED,
    EXPIRY
  }

  private final int number;
  private final String wireName;
  private final ValueKind kind;
  private final PhysicalType physicalType;
  private final boolean orderable;
  private final boolean groupable;
  private final boolean stringEncoded;
  private final boolean expiry;

  DataType(
      int number,
      String wireName,
      ValueKind kind,
      PhysicalType physicalType,
      Capability... capabilities) {
    this.number = number;
    this.wireName = wireName;
    this.kind = kind;
    this.physicalType = physicalType;
    List<Capability> declared = List.of(capabilities);
    this.orderable = declared.contains(Capability.ORDERABLE);
    this.groupable = declared.contains(Capability.GROUPABLE);
    this.stringEncoded = declared.contains(Capability.STRING_ENCODED);
    this.expiry = declared.contains(Capability.EXPIRY);
  }

  /// Returns the protobuf enum number.
  public int number() {
    return number;
  }

  /// Returns the name used in REST and in error messages, for example `FloatVector`.
  public String wireName() {
    return wireName;
  }

  /// Returns the form in which clients exchange values.
  public ValueKind kind() {
    return kind;
  }

  /// Returns the representation of values in a column.
  public PhysicalType physicalType() {
    return physicalType;
  }

  /// Returns whether values sort as their physical representation does: numerically, or by unsigned
  /// bytes. Such types support `ORDER BY` and have zone maps.
  public boolean isOrderable() {
    return orderable;
  }

  /// Returns whether the type can be the key of a grouping search.
  public boolean isGroupable() {
    return groupable;
  }

  /// Returns whether clients exchange values as strings that are parsed into another stored form.
  public boolean isStringEncoded() {
    return stringEncoded;
  }

  /// Returns whether a field of this type can hold the expiry time of its row (`ttl_field`).
  public boolean canHoldExpiry() {
    return expiry;
  }

  /// Returns whether values are UTF-8 strings that are stored as they are, and so can be analyzed.
  public boolean isString() {
    return kind == ValueKind.STRING && !stringEncoded;
  }

  /// Returns the type of the columns that clients send: VARCHAR for every type that is exchanged as
  /// a string, otherwise this type.
  public DataType clientType() {
    return kind == ValueKind.STRING ? VARCHAR : this;
  }

  /// Returns whether this is a dense vector, a sparse vector or an embedding list.
  public boolean isVector() {
    // BINARY_VECTOR to ARRAY_OF_VECTOR.
    return number >= 100 && number <= 106;
  }

  /// Returns whether this is one of INT8 to INT64, the types that support integer arithmetic.
  public boolean isInteger() {
    return kind == ValueKind.INTEGER;
  }

  /// Returns whether values are stored as signed integers. Unlike [#isInteger], this includes
  /// logical types such as timestamps.
  public boolean isIntegerBacked() {
    return switch (physicalType) {
      case INT8, INT16, INT32, INT64 -> true;
      default -> false;
    };
  }

  /// Returns the largest value of an [integer-backed][#isIntegerBacked] type.
  public long maxValue() {
    return Long.MAX_VALUE >> (Long.SIZE - Byte.SIZE * widthBytes(/* dim= */ 0));
  }

  /// Returns the smallest value of an [integer-backed][#isIntegerBacked] type.
  public long minValue() {
    return -maxValue() - 1;
  }

  /// Returns whether this is FLOAT or DOUBLE.
  public boolean isFloating() {
    return this == FLOAT || this == DOUBLE;
  }

  /// Returns whether values differ in length, so that a column needs offsets.
  public boolean isVariableWidth() {
    return physicalType == PhysicalType.BYTES;
  }

  /// Returns the size of one value in bytes.
  ///
  /// @param dim the vector dimension; ignored for scalars
  /// @throws IllegalStateException if the type has a variable width
  public int widthBytes(int dim) {
    return switch (physicalType) {
      case BOOLEAN, INT8 -> 1;
      case INT16 -> 2;
      case INT32, FLOAT32 -> 4;
      case INT64, FLOAT64 -> 8;
      case VECTOR_1_BIT -> dim / 8;
      case VECTOR_8_BIT -> dim;
      case VECTOR_16_BIT -> dim * 2;
      case VECTOR_32_BIT -> dim * 4;
      case BYTES -> throw new IllegalStateException(this + " has no fixed width");
    };
  }

  /// Returns whether `number` is the protobuf enum number of a type.
  public static boolean isKnown(int number) {
    for (DataType type : values()) {
      if (type.number == number) {
        return true;
      }
    }
    return false;
  }

  /// Returns the type with a protobuf enum number.
  ///
  /// @throws DbException `PARAMETER_INVALID` if the number is unknown
  public static DataType ofNumber(int number) {
    for (DataType type : values()) {
      if (type.number == number) {
        return type;
      }
    }
    throw DbException.invalid("data type " + number + " is not supported");
  }
}
