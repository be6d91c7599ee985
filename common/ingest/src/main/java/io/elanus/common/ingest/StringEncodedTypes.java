package io.elanus.common.ingest;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.WellKnownText;
import io.elanus.base.time.TimestampText;
import io.elanus.base.work.WorkScope;
import java.io.IOException;
import java.io.StringWriter;
import java.time.DateTimeException;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.locationtech.jts.geom.Geometry;
import org.locationtech.jts.geom.PrecisionModel;
import org.locationtech.jts.io.ByteOrderValues;
import org.locationtech.jts.io.OrdinateFormat;
import org.locationtech.jts.io.ParseException;
import org.locationtech.jts.io.WKBReader;
import org.locationtech.jts.io.WKBWriter;
import org.locationtech.jts.io.WKTReader;
import org.locationtech.jts.io.WKTWriter;

/// Parses and formats the [string-encoded][DataType#isStringEncoded] data types:
///
/// | type | client form | stored form |
/// | --- | --- | --- |
/// | TIMESTAMPTZ | ISO 8601 | epoch microseconds |
/// | GEOMETRY | well-known text (WKT) | well-known binary (WKB) |
///
/// Malformed input fails with `PARAMETER_INVALID`.
public final class StringEncodedTypes {
  private static final int MAX_DIMENSIONS = 3;

  /// In the worst case four WKT characters become two doubles, in a buffer that grows by doubling.
  private static final int WKB_GROWTH = 8;

  /// Preserves all digits. By default, JTS writes at most 16 decimal places.
  private static final PrecisionModel ALL_DIGITS =
      new PrecisionModel() {
        @Override
        public int getMaximumSignificantDigits() {
          return OrdinateFormat.MAX_FRACTION_DIGITS;
        }
      };

  private StringEncodedTypes() {}

  /// Parses a VARCHAR column into the stored form of `field`.
  ///
  /// @param zone applies to timestamps without a UTC offset
  static Column parseColumn(FieldSchema field, Column strings, ZoneId zone) {
    ColumnBuilder out = new ColumnBuilder(field.type(), /* dim= */ 0, strings.rows());
    for (int i = 0; i < strings.rows(); i++) {
      if (strings.isNull(i)) {
        out.addNull();
      } else {
        addParsed(out, field.type(), strings.stringAt(i), zone);
      }
    }
    return out.build();
  }

  private static void addParsed(ColumnBuilder out, DataType type, String text, ZoneId zone) {
    switch (type) {
      case TIMESTAMPTZ -> out.addInteger(parseRowTimestamp(text, zone));
      case GEOMETRY -> out.addBytes(wktToWkb(text));
      default -> throw new IllegalStateException("no parser for " + type);
    }
  }

  /// Returns an upper estimate of the heap, in bytes, that converting `supplied` to `type` takes.
  public static long conversionBytes(DataType type, Column supplied) {
    if (type != DataType.GEOMETRY) {
      return supplied.sizeBytes();
    }
    // Geometries are parsed one at a time, so only the largest matters.
    long largest = 0;
    if (supplied.type() == DataType.VARCHAR) {
      for (int row = 0; row < supplied.rows(); row++) {
        if (!supplied.isNull(row)) {
          largest = Math.max(largest, WellKnownText.parsedBytes(supplied.stringAt(row)));
        }
      }
    }
    return WKB_GROWTH * supplied.sizeBytes() + largest;
  }

  /// Parses the timestamp of a row. Clients match on the end of Milvus's error message, which
  /// mentions the time zone regardless of the cause.
  private static long parseRowTimestamp(String text, ZoneId zone) {
    try {
      return TimestampText.parseMicros(text, zone);
    } catch (DateTimeException e) {
      throw DbException.invalid(
              e.getMessage()
                  + ": got invalid timestamptz string '"
                  + text
                  + "': invalid timezone name; must be a valid IANA Time Zone ID"
                  + " (e.g., 'Asia/Shanghai' or 'UTC')")
          .causedBy(e);
    }
  }

  /// Parses a timestamp to epoch microseconds; `zone` applies if it has no UTC offset.
  private static long parseTimestamp(String text, ZoneId zone) {
    try {
      return TimestampText.parseMicros(text, zone);
    } catch (DateTimeException e) {
      throw DbException.invalid("got invalid timestamptz string '" + text + "': " + e.getMessage())
          .causedBy(e);
    }
  }

  /// Converts WKT to little-endian WKB with up to three dimensions.
  private static byte[] wktToWkb(String text) {
    Geometry geometry;
    try {
      WellKnownText.checkDepth(text);
      geometry = new WKTReader().read(text);
    } catch (ParseException | IllegalArgumentException e) {
      throw DbException.invalid(
              "invalid Geometry data, transform to wkb failed: syntax error: " + e.getMessage())
          .causedBy(e);
    }
    return new WKBWriter(MAX_DIMENSIONS, ByteOrderValues.LITTLE_ENDIAN).write(geometry);
  }

  /// Formats a stored column as a VARCHAR column for clients, with timestamps in `zone`.
  public static Column formatColumn(Column stored, ZoneId zone) {
    ColumnBuilder out = new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, stored.rows());
    for (int i = 0; i < stored.rows(); i++) {
      if (stored.isNull(i)) {
        out.addNull();
        continue;
      }
      switch (stored.type()) {
        case TIMESTAMPTZ -> out.addString(TimestampText.format(stored.integerAt(i), zone));
        case GEOMETRY -> out.addString(wkbToWkt(stored.bytesAt(i)));
        default -> throw new IllegalStateException("no formatter for " + stored.type());
      }
    }
    return out.build();
  }

  private static String wkbToWkt(byte[] wkb) {
    WKTWriter writer = new WKTWriter(MAX_DIMENSIONS);
    writer.setPrecisionModel(ALL_DIGITS);
    // A coordinate can take hundreds of digits.
    StringWriter text =
        new StringWriter() {
          @Override
          public void write(String part) {
            // Allows for the writer's buffer, which grows by doubling, and for the final string.
            WorkScope.reserve(3L * part.length());
            super.write(part);
          }
        };
    try (var _ = WorkScope.temporary()) {
      WorkScope.reserve(WellKnownText.BINARY_EXPANSION * wkb.length);
      writer.write(new WKBReader().read(wkb), text);
      return text.toString();
    } catch (ParseException | IOException e) {
      throw DbException.withMessageSuffix(
              ErrorCode.DATA_INTEGRITY, "stored geometry: " + e.getMessage())
          .causedBy(e);
    }
  }

  /// Returns whether two strings, which different servers may have formatted, denote one value.
  public static boolean isSameValue(DataType type, String left, String right) {
    return switch (type) {
      case TIMESTAMPTZ -> OffsetDateTime.parse(left).isEqual(OffsetDateTime.parse(right));
      case GEOMETRY -> wktTokens(left).equals(wktTokens(right));
      default -> throw new IllegalStateException("no comparison for " + type);
    };
  }

  /// Returns the words and the numbers of well-known text, without its punctuation.
  private static List<Object> wktTokens(String text) {
    return Stream.of(text.split("[\\s(),]+"))
        .<Object>map(token -> token.matches("[A-Za-z]*") ? token : Double.valueOf(token))
        .toList();
  }

  /// Returns whether the catalog stores a default of `type` as the client's string, which is then
  /// parsed for each row that receives it.
  public static boolean hasUnparsedDefault(DataType type) {
    return type.isStringEncoded() && !type.isIntegerBacked();
  }

  /// Checks the syntax of an [unparsed default][#hasUnparsedDefault].
  public static void checkDefault(DataType type, String text) {
    addDefault(new ColumnBuilder(type, /* dim= */ 0, /* expectedRows= */ 1), type, text);
  }

  /// Appends the stored form of an [unparsed default][#hasUnparsedDefault].
  static void addDefault(ColumnBuilder out, DataType type, String text) {
    addParsed(out, type, text, ZoneOffset.UTC);
  }

  /// Returns the default value of `field` as the catalog stores it. The string default of an
  /// integer-backed type is parsed; any other default is returned unchanged.
  ///
  /// @param zone applies to timestamps without a UTC offset
  public static FieldSchema.@Nullable DefaultValue parseDefault(FieldSchema field, ZoneId zone) {
    if (!field.type().isIntegerBacked()
        || !(field.defaultValue() instanceof FieldSchema.DefaultValue.Text(String text))) {
      return field.defaultValue();
    }
    if (field.type() == DataType.TIMESTAMPTZ) {
      // A malformed default has a different error message than a malformed row.
      return new FieldSchema.DefaultValue.Integral(parseTimestamp(text, zone));
    }
    ColumnBuilder stored = new ColumnBuilder(field.type(), /* dim= */ 0, /* expectedRows= */ 1);
    addParsed(stored, field.type(), text, zone);
    return new FieldSchema.DefaultValue.Integral(stored.build().integerAt(0));
  }

  /// Formats the stored default of an integer-backed type for clients, with timestamps in `zone`.
  public static String formatDefault(DataType type, long value, ZoneId zone) {
    ColumnBuilder stored = new ColumnBuilder(type, /* dim= */ 0, /* expectedRows= */ 1);
    stored.addInteger(value);
    return formatColumn(stored.build(), zone).stringAt(0);
  }
}
