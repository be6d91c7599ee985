package io.elanus.engine.expr.json;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.ValueKind;
import io.elanus.base.schema.WellKnownText;
import io.elanus.base.time.TimestampText;
import java.math.BigDecimal;
import java.time.DateTimeException;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.locationtech.jts.io.ByteOrderValues;
import org.locationtech.jts.io.ParseException;
import org.locationtech.jts.io.WKBWriter;
import org.locationtech.jts.io.WKTReader;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/// Converts the values of a dynamic key to the type of the field that was added with its name.
///
/// Thread-safe.
public final class AdoptedKey {
  private static final int GEOMETRY_DIMENSIONS = 3;

  private AdoptedKey() {}

  /// Returns the values of `field` for `rows` rows. A row without the key is null. So is one with
  /// another type, which was written while the field was being added.
  ///
  /// @param dynamic the rows' dynamic field; null if they predate it
  public static Column column(FieldSchema field, @Nullable Column dynamic, int rows) {
    ColumnBuilder out = new ColumnBuilder(field.type(), field.dim(), rows);
    for (int row = 0; row < rows; row++) {
      if (dynamic == null || !append(field, dynamic, row, out)) {
        out.addNull();
      }
    }
    return out.build();
  }

  /// Returns whether `row` has no value for the key, or one that `field` shows and could store.
  public static boolean fits(FieldSchema field, Column dynamic, int row) {
    ColumnBuilder out = new ColumnBuilder(field.type(), field.dim(), 1);
    if (!append(field, dynamic, row, out)) {
      return false;
    }
    Column value = out.build();
    if (value.isNull(0)) {
      return true;
    }
    if (field.type() != DataType.ARRAY) {
      return field.type().kind() != ValueKind.STRING
          || field.type().isStringEncoded()
          || value.lengthBytesAt(0) <= field.maxLengthBytes();
    }
    DataType element = field.arrayElement();
    byte[] array = value.bytesAt(0);
    int length = ArrayRows.length(element, array, 0, array.length);
    return length <= field.maxCapacity()
        && (element != DataType.VARCHAR
            || IntStream.range(0, length)
                .allMatch(i ->
                    ArrayRows.stringAt(array, 0, i).getBytes(UTF_8).length
                        <= field.maxLengthBytes()));
  }

  /// Appends the value of a row and returns true, or appends nothing if it has another type.
  private static boolean append(FieldSchema field, Column dynamic, int row, ColumnBuilder out) {
    byte[] json = dynamic.isNull(row) ? new byte[0] : dynamic.bytesAt(row);
    return JsonPathReader.evaluate(
        json,
        0,
        json.length,
        List.of(field.name()),
        new JsonPathReader.ValuePredicate() {
          @Override
          public boolean test(JsonParser parser, JsonToken token) {
            return token == JsonToken.VALUE_NULL
                ? whenMissing()
                : field.adoptsDynamicKey() && convert(field, parser, json, out);
          }

          @Override
          public boolean whenMissing() {
            out.addNull();
            return true;
          }
        });
  }

  private static boolean convert(
      FieldSchema field, JsonParser parser, byte[] json, ColumnBuilder out) {
    DataType type = field.type();
    if (type == DataType.JSON) {
      int from = (int) parser.currentTokenLocation().getByteOffset();
      parser.skipChildren().finishToken();
      out.addBytes(Arrays.copyOfRange(json, from, (int) parser.currentLocation().getByteOffset()));
      return true;
    }
    switch (type == DataType.ARRAY ? array(field.arrayElement(), parser) : scalar(field, parser)) {
      case Boolean value -> out.addBool(value);
      case Long value -> out.addInteger(value);
      case Double value when type == DataType.FLOAT -> out.addFloat(value.floatValue());
      case Double value -> out.addDouble(value);
      case String value -> out.addString(value);
      case byte[] value -> out.addBytes(value);
      case null, default -> {
        return false;
      }
    }
    return true;
  }

  private static byte @Nullable [] array(DataType element, JsonParser parser) {
    if (parser.currentToken() != JsonToken.START_ARRAY) {
      return null;
    }
    ArrayRows.Writer array = new ArrayRows.Writer(element);
    while (parser.nextToken() != JsonToken.END_ARRAY) {
      switch (plain(element, parser)) {
        case Boolean value -> array.addBool(value);
        case Long value -> array.addInteger(value);
        case Double value -> array.addReal(value);
        case String value -> array.addString(value);
        case null, default -> {
          return null;
        }
      }
    }
    return array.finish();
  }

  private static @Nullable Object scalar(FieldSchema field, JsonParser parser) {
    if (!field.type().isStringEncoded()) {
      return plain(field.type(), parser);
    }
    if (parser.currentToken() != JsonToken.VALUE_STRING) {
      return null;
    }
    String text = parser.getString();
    try {
      if (field.type() == DataType.TIMESTAMPTZ) {
        return TimestampText.parseMicros(text, field.dynamicKeyZone());
      }
      WellKnownText.checkDepth(text);
      return new WKBWriter(GEOMETRY_DIMENSIONS, ByteOrderValues.LITTLE_ENDIAN)
          .write(new WKTReader().read(text));
    } catch (DateTimeException | ParseException | IllegalArgumentException | DbException _) {
      return null;
    }
  }

  /// Returns the current value as a Boolean, Long, Double or String, or null if `type` cannot hold
  /// it. As in filters, `2.0` is an integer and `2` a floating-point number.
  private static @Nullable Object plain(DataType type, JsonParser parser) {
    JsonToken token = parser.currentToken();
    if (type == DataType.BOOL && token.isBoolean()) {
      return token == JsonToken.VALUE_TRUE;
    }
    if (type.isInteger() && token.isNumeric()) {
      try {
        long value = new BigDecimal(parser.getString()).longValueExact();
        return value >= type.minValue() && value <= type.maxValue() ? value : null;
      } catch (ArithmeticException | NumberFormatException _) {
        return null;
      }
    }
    if (type.isFloating() && token.isNumeric()) {
      String text = parser.getString();
      double value = type == DataType.FLOAT ? Float.parseFloat(text) : Double.parseDouble(text);
      return Double.isFinite(value) ? value : null;
    }
    return type.kind() == ValueKind.STRING && token == JsonToken.VALUE_STRING
        ? parser.getString()
        : null;
  }
}
