package io.elanus.role.proxy.read;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.TimestampText;
import io.elanus.common.ingest.JsonText;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.common.ingest.StringEncodedTypes;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.validation.RequestParams;
import java.time.DateTimeException;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.temporal.ChronoField;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;

/// The options of a request for parsing and formatting TIMESTAMPTZ values.
///
/// @param zone the zone of literals without an offset, and of output values
/// @param timeFields the date-time components to return instead of a string; empty for a string
public record TimestampOptions(ZoneId zone, List<ChronoField> timeFields) {
  private static final int MAX_TIME_FIELDS = 64;
  private static final Pattern SEPARATOR = Pattern.compile("[, ]+");

  /// Parses `timezone`, which defaults to that of the collection, and `time_fields`. Throws
  /// PARAMETER_INVALID for an unknown zone or component.
  public static TimestampOptions of(CachedCollection collection, Map<String, String> params) {
    String names = RequestParams.getString(params, "time_fields");
    // Streamed, because an array of all names would be many times larger than the request.
    List<ChronoField> timeFields =
        names.isEmpty()
            ? List.of()
            : SEPARATOR
                .splitAsStream(names)
                .filter(name -> !name.isEmpty())
                .map(TimestampOptions::parseField)
                .limit(MAX_TIME_FIELDS + 1)
                .toList();
    if (timeFields.size() > MAX_TIME_FIELDS) {
      throw DbException.invalid("time_fields must have at most " + MAX_TIME_FIELDS + " names");
    }
    return new TimestampOptions(zone(collection, params), timeFields);
  }

  /// Returns the time zone of a request, or that of the collection if it names none.
  static ZoneId zone(CachedCollection collection, Map<String, String> params) {
    String name = zoneName(params);
    return name.isEmpty() ? collection.meta().zone() : parseZone(name);
  }

  /// Returns the `timezone` of a request, or an empty string. It may also be among the index
  /// parameters, which is the only place where the SDKs can put it in a sub-search.
  public static String zoneName(Map<String, String> params) {
    String name = RequestParams.getString(params, PropertyKeys.TIMEZONE);
    String json = RequestParams.getString(params, "params");
    if (!name.isEmpty() || !json.contains(PropertyKeys.TIMEZONE)) {
      return name;
    }
    Map<String, String> members = JsonText.members(json);
    String value = members == null ? "null" : members.getOrDefault(PropertyKeys.TIMEZONE, "null");
    return value.equals("null") ? "" : JsonText.unquote(value);
  }

  private static ZoneId parseZone(String name) {
    try {
      return ZoneId.of(name);
    } catch (DateTimeException e) {
      throw DbException.invalid("unknown or invalid IANA Time Zone ID: " + name).causedBy(e);
    }
  }

  private static ChronoField parseField(String name) {
    return switch (name.toLowerCase(Locale.ROOT)) {
      case "year" -> ChronoField.YEAR;
      case "month" -> ChronoField.MONTH_OF_YEAR;
      case "day" -> ChronoField.DAY_OF_MONTH;
      case "hour" -> ChronoField.HOUR_OF_DAY;
      case "minute" -> ChronoField.MINUTE_OF_HOUR;
      case "second" -> ChronoField.SECOND_OF_MINUTE;
      case "microsecond" -> ChronoField.MICRO_OF_SECOND;
      default ->
          throw DbException.invalid(
              "unsupported field for extraction: "
                  + name
                  + ", fields should be seprated by ',' or ' '");
    };
  }

  /// Converts a stored column to its client format. Only timestamps and geometries change.
  public NamedColumn format(FieldSchema field, Column stored) {
    if (field.type() == DataType.TIMESTAMPTZ && !timeFields.isEmpty()) {
      return new NamedColumn(
          field.name(),
          /* dynamic= */ false,
          DataType.ARRAY,
          extractFields(stored),
          DataType.INT64);
    }
    return NamedColumn.of(
        field,
        field.type().isStringEncoded() ? StringEncodedTypes.formatColumn(stored, zone) : stored);
  }

  private Column extractFields(Column stored) {
    ColumnBuilder out = new ColumnBuilder(DataType.ARRAY, /* dim= */ 0, stored.rows());
    for (int i = 0; i < stored.rows(); i++) {
      if (stored.isNull(i)) {
        out.addNull();
        continue;
      }
      OffsetDateTime time = TimestampText.toDateTime(stored.integerAt(i), zone);
      ArrayRows.Writer values = new ArrayRows.Writer(DataType.INT64);
      for (ChronoField timeField : timeFields) {
        values.addInteger(time.getLong(timeField));
      }
      out.addBytes(values.finish());
    }
    return out.build();
  }
}
