package io.elanus.engine.expr.json;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.index.SortableKeys;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.SequencedMap;
import java.util.StringJoiner;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/// Encodes the values at a JSON path as bytes by which rows can be sorted and grouped. The order is
/// false, true, numbers, strings. Equal values, such as 1 and 1.0, have the same key. A missing
/// value and JSON's null have none.
///
/// A key is a byte for the kind of value, followed by:
///
/// - for a number, the nearest double as an index key, and then in two bytes by how much an integer
///   differs from that. An integer beyond 64 bits that does differ is followed by its digits;
/// - for a string, its UTF-8. One with an unpaired surrogate is followed by 0xff and its literal;
/// - for an array or object, its [CanonicalJson].
///
/// The static methods are thread-safe.
public final class JsonSortKeys implements JsonPathReader.ValuePredicate {
  private static final byte FALSE = 0;
  private static final byte TRUE = 1;
  private static final byte NUMBER = 2;
  private static final byte STRING = 3;
  private static final byte CONTAINER = 4;

  private static final int NUMBER_KEY_BYTES = 1 + Long.BYTES + Short.BYTES;

  /// Occurs in no UTF-8.
  private static final byte LITERAL_MARK = (byte) 0xff;

  private final Reduction.Encoding encoding;
  private final ColumnBuilder out;

  private JsonSortKeys(Reduction.Input input, int rows) {
    this.encoding = input.encoding();
    this.out = new ColumnBuilder(input.type(), /* dim= */ 0, rows);
  }

  /// Returns the values of `input`, given the column of its field.
  public static Column encode(Reduction.Input input, Column stored) {
    if (input.encoding() == Reduction.Encoding.STORED) {
      return stored;
    }
    JsonSortKeys keys = new JsonSortKeys(input, stored.rows());
    for (int row = 0; row < stored.rows(); row++) {
      WorkScope.checkCancelled();
      byte[] json = stored.isNull(row) ? new byte[0] : stored.bytesAt(row);
      if (!JsonPathReader.evaluate(json, 0, json.length, input.path(), keys)) {
        keys.out.addNull();
      }
    }
    return keys.out.build();
  }

  /// Returns a JSON column of objects that have the value of each of `keys` under its name.
  ///
  /// @param keys at least one column; all have the same number of rows
  public static Column decode(SequencedMap<String, Column> keys) {
    int rows = keys.firstEntry().getValue().rows();
    ColumnBuilder objects = new ColumnBuilder(DataType.JSON, /* dim= */ 0, rows);
    for (int row = 0; row < rows; row++) {
      StringJoiner object = new StringJoiner(",", "{", "}");
      for (Map.Entry<String, Column> member : keys.entrySet()) {
        Column column = member.getValue();
        String value = column.isNull(row) ? "null" : textOf(column.bytesAt(row));
        object.add(CanonicalJson.quote(member.getKey()) + ":" + value);
      }
      objects.addBytes(object.toString().getBytes(UTF_8));
    }
    return objects.build();
  }

  private static String textOf(byte[] key) {
    return switch (key[0]) {
      case FALSE -> "false";
      case TRUE -> "true";
      case NUMBER ->
          key.length > NUMBER_KEY_BYTES
              ? textFrom(key, NUMBER_KEY_BYTES)
              : numberOf(ByteBuffer.wrap(key, 1, key.length - 1));
      case STRING -> stringOf(key);
      default -> textFrom(key, 1);
    };
  }

  private static String textFrom(byte[] key, int offset) {
    return new String(key, offset, key.length - offset, UTF_8);
  }

  private static String stringOf(byte[] key) {
    for (int i = 1; i < key.length; i++) {
      if (key[i] == LITERAL_MARK) {
        return textFrom(key, i + 1);
      }
    }
    return CanonicalJson.quote(textFrom(key, 1));
  }

  private static String numberOf(ByteBuffer key) {
    double nearest =
        Double.longBitsToDouble(Subcolumn.flipNegative(key.getLong() ^ Long.MIN_VALUE));
    int difference = (short) (key.getShort() ^ Short.MIN_VALUE);
    return difference == 0
        ? CanonicalJson.number(nearest)
        : Long.toString(wrap(nearest) + difference);
  }

  /// Converts modulo 2^64, because the largest integers round to 2^63.
  private static long wrap(double integral) {
    return integral == 0x1p63 ? Long.MIN_VALUE : (long) integral;
  }

  @Override
  public boolean whenMissing() {
    return false;
  }

  /// Appends the current value if it has an encoding, and returns whether it did.
  @Override
  public boolean test(JsonParser parser, JsonToken token) {
    if (JsonPredicates.isLong(parser, token)) {
      long integer = parser.getLongValue();
      addNumber((double) integer, (int) (integer - wrap((double) integer)), /* digits= */ "");
    } else if (token == JsonToken.VALUE_NUMBER_INT) {
      BigInteger integer = parser.getBigIntegerValue();
      int difference =
          Math.clamp(
              (long) CanonicalJson.roundingError(parser).doubleValue(),
              Short.MIN_VALUE,
              Short.MAX_VALUE);
      addNumber(integer.doubleValue(), difference, difference == 0 ? "" : integer.toString());
    } else if (token.isNumeric()) {
      addNumber(parser.getDoubleValue(), /* difference= */ 0, /* digits= */ "");
    } else if (encoding == Reduction.Encoding.NUMBER) {
      return false;
    } else if (JsonPredicates.isBool(token)) {
      out.addBytes(new byte[] {token == JsonToken.VALUE_TRUE ? TRUE : FALSE});
    } else if (token == JsonToken.VALUE_STRING) {
      addString(parser.getString());
    } else if (token.isStructStart() && encoding == Reduction.Encoding.GROUP_KEY) {
      out.addString((char) CONTAINER + CanonicalJson.of(parser, token));
    } else {
      return false;
    }
    return true;
  }

  private void addNumber(double nearest, int difference, String digits) {
    if (encoding == Reduction.Encoding.NUMBER) {
      out.addDouble(nearest);
      return;
    }
    ByteBuffer key = ByteBuffer.allocate(NUMBER_KEY_BYTES + digits.length());
    key.put(NUMBER)
        .put(SortableKeys.ofReal(nearest))
        .putShort((short) (difference ^ Short.MIN_VALUE))
        .put(digits.getBytes(UTF_8));
    out.addBytes(key.array());
  }

  private void addString(String text) {
    byte[] key = SubcolumnWriter.encode((char) STRING + text);
    if (key == null) {
      byte[] sorted = JsonIndexKeys.textKey((char) STRING + text);
      byte[] literal = CanonicalJson.quote(text).getBytes(UTF_8);
      key =
          ByteBuffer.allocate(sorted.length + 1 + literal.length)
              .put(sorted)
              .put(LITERAL_MARK)
              .put(literal)
              .array();
    }
    out.addBytes(key);
  }
}
