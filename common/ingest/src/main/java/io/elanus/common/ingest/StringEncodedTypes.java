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
import java.time.ZoneId;
import org.locationtech.jts.geom.Geometry;
import org.locationtech.jts.geom.PrecisionModel;
import org.locationtech.jts.io.ByteOrderValues;
import org.locationtech.jts.io.OrdinateFormat;
import org.locationtech.jts.io.ParseException;
import org.locationtech.jts.io.WKBReader;
import org.locationtech.jts.io.WKBWriter;
import org.locationtech.jts.io.WKTReader;
import org.locationtech.jts.io.WKTWriter;

/// Fields that clients write and read as texts and that are stored as something else: TIMESTAMPTZ
/// as microseconds since 1970, GEOMETRY as well-known binary.
///
/// Thread-safe: stateless.
public final class StringEncodedTypes {
  private static final int MAX_DIMENSIONS = 3;

  /// Lets a text keep every digit: the writer cuts small numbers after 16 places otherwise.
  private static final PrecisionModel ALL_DIGITS =
      new PrecisionModel() {
        @Override
        public int getMaximumSignificantDigits() {
          return OrdinateFormat.MAX_FRACTION_DIGITS;
        }
      };

  private StringEncodedTypes() {}

  /// The texts of such a field as they are stored; error 1100 for one that can't be read. A
  /// timestamp without an offset is local time of `zone`.
  static Column parseColumn(FieldSchema field, Column strings, ZoneId zone) {
    ColumnBuilder out = new ColumnBuilder(field.type(), 0, strings.rows());
    for (int i = 0; i < strings.rows(); i++) {
      if (strings.isNull(i)) {
        out.addNull();
      } else if (field.type() == DataType.TIMESTAMPTZ) {
        out.addInteger(parseRowTimestamp(strings.stringAt(i), zone));
      } else {
        out.addBytes(wktToWkb(strings.stringAt(i)));
      }
    }
    return out.build();
  }

  /// Clients know a refused row by the end of this text, whatever the fault.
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

  /// Microseconds of a client's timestamp; error 1100 when it is none.
  public static long parseTimestamp(String text, ZoneId zone) {
    try {
      return TimestampText.parseMicros(text, zone);
    } catch (DateTimeException e) {
      throw DbException.invalid("got invalid timestamptz string '" + text + "': " + e.getMessage())
          .causedBy(e);
    }
  }

  /// A client's shape as it is stored; error 1100 when it is none.
  public static byte[] wktToWkb(String text) {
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

  /// A stored column as texts for clients, timestamps with the time of `zone`.
  public static Column formatColumn(Column stored, ZoneId zone) {
    ColumnBuilder out = new ColumnBuilder(DataType.VARCHAR, 0, stored.rows());
    for (int i = 0; i < stored.rows(); i++) {
      if (stored.isNull(i)) {
        out.addNull();
      } else if (stored.type() == DataType.TIMESTAMPTZ) {
        out.addString(TimestampText.format(stored.integerAt(i), zone));
      } else {
        out.addString(wkbToWkt(stored.bytesAt(i)));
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
            WorkScope.reserve(3L * part.length());
            super.write(part);
          }
        };
    try (var _ = WorkScope.temporary()) {
      WorkScope.reserve(WellKnownText.BINARY_EXPANSION * wkb.length);
      writer.write(new WKBReader().read(wkb), text);
      return text.toString();
    } catch (ParseException | IOException e) {
      throw DbException.described(ErrorCode.DATA_INTEGRITY, "stored geometry: " + e.getMessage())
          .causedBy(e);
    }
  }
}
