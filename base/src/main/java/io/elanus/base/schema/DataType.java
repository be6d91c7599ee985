package io.elanus.base.schema;

import io.elanus.base.error.DbException;
import java.util.List;

/// The logical type of a field. Each constant declares its number and name in Milvus's
/// `schema.proto`, its [PhysicalType] and its capabilities.
///
/// Storage, sorting and grouping test capabilities instead of naming types, so they support a new
/// type without changes. The format converters (gRPC, JSON, CSV, NumPy) use exhaustive switches, so
/// the compiler reports where a new type needs a conversion. Numbers and constant names are
/// persisted and must not change.
public enum DataType {
  BOOL(1, "Bool", PhysicalType.BOOLEAN, Capability.ORDERABLE, Capability.GROUPABLE),
  INT8(2, "Int8", PhysicalType.INT8, Capability.ORDERABLE, Capability.GROUPABLE),
  INT16(3, "Int16", PhysicalType.INT16, Capability.ORDERABLE, Capability.GROUPABLE),
  INT32(4, "Int32", PhysicalType.INT32, Capability.ORDERABLE, Capability.GROUPABLE),
  INT64(5, "Int64", PhysicalType.INT64, Capability.ORDERABLE, Capability.GROUPABLE),
  FLOAT(10, "Float", PhysicalType.FLOAT32, Capability.ORDERABLE),
  DOUBLE(11, "Double", PhysicalType.FLOAT64, Capability.ORDERABLE),
  /// Defined by the protocol, but rejected in schemas.
  STRING(20, "String", PhysicalType.BYTES),
  /// A UTF-8 string of bounded length.
  VARCHAR(21, "VarChar", PhysicalType.BYTES, Capability.ORDERABLE, Capability.GROUPABLE),
  /// An array of scalars of the field's element type.
  ARRAY(22, "Array", PhysicalType.BYTES),
  /// A JSON document, stored as UTF-8 text.
  JSON(23, "JSON", PhysicalType.BYTES),
  /// Stored as well-known binary (WKB); clients use well-known text (WKT).
  GEOMETRY(24, "Geometry", PhysicalType.BYTES, Capability.STRING_ENCODED),
  /// Defined by the protocol, but rejected in schemas.
  TEXT(25, "Text", PhysicalType.BYTES),
  /// Stored as microseconds since the epoch; clients use ISO 8601 strings.
  TIMESTAMPTZ(
      26,
      "Timestamptz",
      PhysicalType.INT64,
      Capability.ORDERABLE,
      Capability.GROUPABLE,
      Capability.STRING_ENCODED),
  BINARY_VECTOR(100, "BinaryVector", PhysicalType.VECTOR_1_BIT),
  FLOAT_VECTOR(101, "FloatVector", PhysicalType.VECTOR_32_BIT),
  FLOAT16_VECTOR(102, "Float16Vector", PhysicalType.VECTOR_16_BIT),
  BFLOAT16_VECTOR(103, "BFloat16Vector", PhysicalType.VECTOR_16_BIT),
  /// Pairs of a uint32 index and a float32 value, in ascending index order.
  SPARSE_FLOAT_VECTOR(104, "SparseFloatVector", PhysicalType.BYTES),
  INT8_VECTOR(105, "Int8Vector", PhysicalType.VECTOR_8_BIT),
  /// An embedding list: the vector member of an array of structs.
  ARRAY_OF_VECTOR(106, "ArrayOfVector", PhysicalType.BYTES),
  /// Exists only in the protocol; stored as one field per member (see [StructSchema]).
  ARRAY_OF_STRUCT(200, "ArrayOfStruct", PhysicalType.BYTES);

  private enum Capability {
    ORDERABLE,
    GROUPABLE,
    STRING_ENCODED
  }

  private final int number;
  private final String wireName;
  private final PhysicalType physicalType;
  private final boolean orderable;
  private final boolean groupable;
  private final boolean stringEncoded;

  DataType(int number, String wireName, PhysicalType physicalType, Capability... capabilities) {
    this.number = number;
    this.wireName = wireName;
    this.physicalType = physicalType;
    List<Capability> declared = List.of(capabilities);
    this.orderable = declared.contains(Capability.ORDERABLE);
    this.groupable = declared.contains(Capability.GROUPABLE);
    this.stringEncoded = declared.contains(Capability.STRING_ENCODED);
  }

  /// Returns the protobuf enum number.
  public int number() {
    return number;
  }

  /// Returns the name used in REST and in error messages, for example `FloatVector`.
  public String wireName() {
    return wireName;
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

  /// Returns the type of the columns that clients send and receive: VARCHAR for a
  /// [string-encoded][#isStringEncoded] type, otherwise this type.
  public DataType clientType() {
    return stringEncoded ? VARCHAR : this;
  }

  /// Returns whether this is a dense vector, a sparse vector or an embedding list.
  public boolean isVector() {
    // BINARY_VECTOR to ARRAY_OF_VECTOR.
    return number >= 100 && number <= 106;
  }

  /// Returns whether this is one of INT8 to INT64, the types that support integer arithmetic.
  public boolean isInteger() {
    return number >= 2 && number <= 5;
  }

  /// Returns whether values are stored as signed integers. Unlike [#isInteger], this includes
  /// logical types such as timestamps.
  public boolean isIntegerBacked() {
    return switch (physicalType) {
      case INT8, INT16, INT32, INT64 -> true;
      default -> false;
    };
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
