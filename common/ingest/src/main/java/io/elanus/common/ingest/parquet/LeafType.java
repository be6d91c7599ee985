package io.elanus.common.ingest.parquet;

import io.elanus.common.ingest.NumberArray.Element;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// The type of a leaf column, and the lossless conversion of its values to JSON.
///
/// @param widthBytes the size of a plain value; 0 for booleans and variable-length values
/// @param scale the decimal places of a decimal, or of the seconds of a time or timestamp
public record LeafType(Physical physical, int widthBytes, Logical logical, int scale) {
  /// The physical types. Ordinals match the format's Type enum.
  public enum Physical {
    BOOLEAN,
    INT32,
    INT64,
    INT96,
    FLOAT,
    DOUBLE,
    BYTE_ARRAY,
    FIXED_LEN_BYTE_ARRAY
  }

  /// The annotations that change the meaning of a physical value.
  public enum Logical {
    NONE,
    STRING,
    UNSIGNED,
    DECIMAL,
    FLOAT16,
    TIMESTAMP,
    LOCAL_TIMESTAMP,
    DATE,
    TIME,
    UUID,
    NULL,
    UNSUPPORTED
  }

  private static final JsonNodeFactory NODES = JsonNodeFactory.instance;
  private static final long JULIAN_DAY_OF_EPOCH = 2_440_588;

  /// Bounds the scale and the bytes of a decimal, whose conversion takes superlinear time.
  private static final int MAX_DECIMAL_SIZE = 256;

  // Field ids of SchemaElement.
  private static final int TYPE = 1;
  private static final int TYPE_LENGTH = 2;
  static final int CONVERTED_TYPE = 6;
  private static final int SCALE = 7;
  static final int LOGICAL_TYPE = 10;

  static LeafType of(ThriftStruct element) {
    Physical physical = element.enumValue(TYPE, Physical.values(), "physical type");
    int width =
        switch (physical) {
          case BOOLEAN, BYTE_ARRAY -> 0;
          case INT32, FLOAT -> 4;
          case INT64, DOUBLE -> 8;
          case INT96 -> 12;
          case FIXED_LEN_BYTE_ARRAY -> element.nonNegativeInt(TYPE_LENGTH);
        };
    LeafType plain = new LeafType(physical, width, Logical.NONE, /* scale= */ 0);
    // INT96 is the legacy timestamp type, with nanosecond precision.
    if (physical == Physical.INT96) {
      return plain.withLogical(Logical.TIMESTAMP, /* newScale= */ 9);
    }
    if (element.has(LOGICAL_TYPE)) {
      return plain.applyLogicalType(element.struct(LOGICAL_TYPE));
    }
    return element.has(CONVERTED_TYPE) ? plain.applyConvertedType(element) : plain;
  }

  private LeafType withLogical(Logical annotation, int newScale) {
    return new LeafType(physical, widthBytes, annotation, newScale);
  }

  /// Applies a LogicalType annotation. The numbers are field ids in `parquet.thrift`.
  private LeafType applyLogicalType(ThriftStruct union) {
    int id = union.unionId();
    return switch (id) {
      // STRING, ENUM and JSON.
      case 1, 4, 12 -> withLogical(Logical.STRING, /* newScale= */ 0);
      // DECIMAL: field 1 is the scale.
      case 5 -> withLogical(Logical.DECIMAL, union.struct(id).nonNegativeInt(1));
      case 6 -> withLogical(Logical.DATE, /* newScale= */ 0);
      // TIME: field 2 is the unit, as in TIMESTAMP.
      case 7 -> withLogical(Logical.TIME, 3 * union.struct(id).struct(2).unionId());
      // TIMESTAMP: field 1 is isAdjustedToUTC, field 2 the unit (1 millis, 2 micros, 3 nanos).
      case 8 ->
          withLogical(
              union.struct(id).isFalse(1) ? Logical.LOCAL_TIMESTAMP : Logical.TIMESTAMP,
              3 * union.struct(id).struct(2).unionId());
      // INTEGER: field 2 is isSigned.
      case 10 ->
          union.struct(id).isFalse(2) ? withLogical(Logical.UNSIGNED, /* newScale= */ 0) : this;
      case 11 -> withLogical(Logical.NULL, /* newScale= */ 0);
      case 14 -> withLogical(Logical.UUID, /* newScale= */ 0);
      case 15 -> withLogical(Logical.FLOAT16, /* newScale= */ 0);
      case 17, 18 -> this; // GEOMETRY and GEOGRAPHY, as WKB.
      default -> withLogical(Logical.UNSUPPORTED, /* newScale= */ 0);
    };
  }

  /// Applies a ConvertedType annotation, which older writers use. The numbers are the values of
  /// that enum in `parquet.thrift`.
  private LeafType applyConvertedType(ThriftStruct element) {
    return switch (element.nonNegativeInt(CONVERTED_TYPE)) {
      case 0, 4, 19 -> withLogical(Logical.STRING, /* newScale= */ 0); // UTF8, ENUM, JSON
      case 5 ->
          withLogical(Logical.DECIMAL, element.has(SCALE) ? element.nonNegativeInt(SCALE) : 0);
      case 6 -> withLogical(Logical.DATE, /* newScale= */ 0);
      case 7 -> withLogical(Logical.TIME, /* newScale= */ 3);
      case 8 -> withLogical(Logical.TIME, /* newScale= */ 6);
      case 9 -> withLogical(Logical.TIMESTAMP, /* newScale= */ 3);
      case 10 -> withLogical(Logical.TIMESTAMP, /* newScale= */ 6);
      case 11, 12, 13, 14 -> withLogical(Logical.UNSIGNED, /* newScale= */ 0);
      case 15, 16, 17, 18 -> this; // Signed integers
      default -> withLogical(Logical.UNSUPPORTED, /* newScale= */ 0);
    };
  }

  /// Returns whether values are byte strings rather than numbers of up to 64 bits.
  public boolean isBinary() {
    return physical == Physical.BYTE_ARRAY
        || physical == Physical.FIXED_LEN_BYTE_ARRAY
        || physical == Physical.INT96;
  }

  /// Returns the encoding of a plain value if a `NumberArray` can hold it, and otherwise null.
  @Nullable Element packedElement() {
    return switch (physical) {
      case FLOAT -> Element.FLOAT;
      case DOUBLE -> Element.DOUBLE;
      case INT32 ->
          logical == Logical.NONE
              ? Element.INT32
              : logical == Logical.UNSIGNED ? Element.UINT32 : null;
      case INT64 -> logical == Logical.NONE ? Element.INT64 : null;
      default -> logical == Logical.FLOAT16 && widthBytes == 2 ? Element.FLOAT16 : null;
    };
  }

  /// Converts a boolean or numeric value, given as its raw bits.
  JsonNode toJson(long bits) {
    return switch (physical) {
      case BOOLEAN -> NODES.booleanNode(bits != 0);
      case FLOAT -> NODES.numberNode(Float.intBitsToFloat((int) bits));
      case DOUBLE -> NODES.numberNode(Double.longBitsToDouble(bits));
      case INT32 -> integer(logical == Logical.UNSIGNED ? bits & 0xFFFFFFFFL : (int) bits);
      case FIXED_LEN_BYTE_ARRAY -> NODES.numberNode(Float.float16ToFloat((short) bits));
      default -> integer(bits);
    };
  }

  private JsonNode integer(long value) {
    return switch (logical) {
      case NONE -> NODES.numberNode(value);
      case UNSIGNED ->
          value >= 0
              ? NODES.numberNode(value)
              : NODES.numberNode(new BigInteger(Long.toUnsignedString(value)));
      case DECIMAL -> decimal(BigInteger.valueOf(value));
      case TIMESTAMP, LOCAL_TIMESTAMP -> timestamp(Instant.EPOCH.plus(value, timeUnit()));
      case DATE ->
          physical == Physical.INT32
              ? NODES.stringNode(LocalDate.ofEpochDay(value).toString())
              : unsupported();
      case TIME ->
          NODES.stringNode(
              DateTimeFormatter.ISO_LOCAL_TIME.format(LocalTime.MIDNIGHT.plus(value, timeUnit())));
      default -> unsupported();
    };
  }

  private ChronoUnit timeUnit() {
    return switch (scale) {
      case 3 -> ChronoUnit.MILLIS;
      case 6 -> ChronoUnit.MICROS;
      case 9 -> ChronoUnit.NANOS;
      default -> throw new ParquetException("a timestamp has an unknown unit");
    };
  }

  JsonNode toJson(byte[] bytes) {
    ByteBuffer value = ByteBuffer.wrap(bytes);
    return switch (logical) {
      case NONE -> NODES.binaryNode(bytes);
      case STRING -> string(value);
      case DECIMAL -> {
        ParquetException.check(
            bytes.length > 0 && bytes.length <= MAX_DECIMAL_SIZE,
            "a decimal has an invalid length");
        yield decimal(new BigInteger(bytes));
      }
      case UUID -> NODES.stringNode(new UUID(value.getLong(0), value.getLong(8)).toString());
      case TIMESTAMP -> {
        // INT96: 8 bytes of nanoseconds within the day, then 4 bytes of the Julian day.
        long days = value.order(ByteOrder.LITTLE_ENDIAN).getInt(8) - JULIAN_DAY_OF_EPOCH;
        yield timestamp(Instant.EPOCH.plus(days, ChronoUnit.DAYS).plusNanos(value.getLong(0)));
      }
      default -> unsupported();
    };
  }

  /// Returns a placeholder that no field accepts, so that an interval is not mistaken for bytes.
  /// Throwing instead would reject structs in which such a member is unused.
  static JsonNode unsupported() {
    return NODES.pojoNode("a value of an unsupported logical type");
  }

  private static JsonNode string(ByteBuffer utf8) {
    try {
      return NODES.stringNode(StandardCharsets.UTF_8.newDecoder().decode(utf8).toString());
    } catch (CharacterCodingException e) {
      throw new ParquetException("a string is not valid UTF-8", e);
    }
  }

  private JsonNode decimal(BigInteger unscaled) {
    ParquetException.check(scale <= MAX_DECIMAL_SIZE, "a decimal has an invalid scale");
    return scale == 0
        ? NODES.numberNode(unscaled)
        : NODES.numberNode(new BigDecimal(unscaled, scale));
  }

  /// Formats a timestamp in ISO 8601, without the trailing `Z` if it is local.
  private JsonNode timestamp(Instant time) {
    String utc = time.toString();
    return NODES.stringNode(
        logical == Logical.TIMESTAMP ? utc : utc.substring(0, utc.length() - 1));
  }
}
