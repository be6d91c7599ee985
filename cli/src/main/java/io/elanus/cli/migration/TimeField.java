package io.elanus.cli.migration;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.Page;
import io.elanus.cli.client.RowScanner;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The field in which an application stores the time of a row's last change.
///
/// A pass trusts a copy whose time equals that of its original, so a late write with an old time is
/// found like any other. But a row can be written twice within one tick of the application's clock,
/// and be copied in between. Its time is then at least the [Latest] one from before that copy, so
/// the next pass does not trust such rows.
record TimeField(String name, DataType type) {
  private static final Set<DataType> TYPES =
      Set.of(
          DataType.INT32, DataType.INT64, DataType.DOUBLE, DataType.VARCHAR, DataType.TIMESTAMPTZ);

  /// A time that more rows share than both of these limits is taken for that of a bulk load.
  private static final long MAX_TIED_ROWS = 10_000;

  private static final double MAX_TIED_SHARE = 0.05;

  /// The greatest time in a collection.
  ///
  /// @param isOpen whether rows may still be rewritten with that same time
  record Latest(String field, String time, boolean isOpen) {}

  /// Throws [CommandException] if `field` cannot hold times.
  static TimeField of(FieldSchema field) {
    if (!TYPES.contains(field.type()) || field.isPrimaryKey()) {
      throw new CommandException(
          "--time-field needs an INT32, INT64, DOUBLE, VARCHAR or TIMESTAMPTZ field other than the primary key, which %s is not"
              .formatted(field.name()));
    }
    return new TimeField(field.name(), field.type());
  }

  /// Returns the time of a row as text, or null if it has none.
  @Nullable String at(Column times, int row) {
    if (times.isNull(row)) {
      return null;
    }
    return switch (type) {
      case INT32, INT64 -> Long.toString(times.integerAt(row));
      case DOUBLE ->
          Double.isFinite(times.doubleAt(row)) ? Double.toString(times.doubleAt(row)) : null;
      default -> times.stringAt(row).isEmpty() ? null : times.stringAt(row);
    };
  }

  /// Compares two results of [#at].
  int compare(String left, String right) {
    return switch (type) {
      case INT32, INT64 -> Long.compare(Long.parseLong(left), Long.parseLong(right));
      case DOUBLE -> Double.compare(Double.parseDouble(left), Double.parseDouble(right));
      case TIMESTAMPTZ -> OffsetDateTime.parse(left).compareTo(OffsetDateTime.parse(right));
      default -> left.compareTo(right);
    };
  }

  /// Returns the filter for the rows that are later than `time`, a result of [#at].
  String after(String time) {
    return name
        + " > "
        + switch (type) {
          case VARCHAR -> Page.literal(time);
          case TIMESTAMPTZ -> "ISO " + Page.literal(time);
          default -> time;
        };
  }

  /// Returns whether a row with `time` may differ from a copy with the same time.
  ///
  /// @param earlier the latest time before the previous pass
  boolean isAmbiguous(@Nullable String time, Latest earlier) {
    if (time == null) {
      return true;
    }
    int order = compare(time, earlier.time());
    return order > 0 || (order == 0 && earlier.isOpen());
  }

  /// Scans the times of all rows, and returns null if none has one.
  @Nullable Latest findLatest(RowScanner rows, String key, SourcePartitions partitions) {
    RowScanner times = rows.select(List.of(key, name));
    var found =
        new Object() {
          @Nullable String latest;
          long tied;
          long total;
        };
    partitions.forEach(partition -> {
      for (Page page = times.next(partition, /* after= */ null, /* filter= */ "");
          page != null;
          page = times.next(partition, page.lastKey(), /* filter= */ "")) {
        Column column = page.column(name);
        found.total += page.rows();
        for (int row = 0; row < page.rows(); row++) {
          String time = at(column, row);
          if (time != null && (found.latest == null || compare(time, found.latest) >= 0)) {
            found.tied = time.equals(found.latest) ? found.tied + 1 : 1;
            found.latest = time;
          }
        }
      }
    });
    boolean isOpen = found.tied <= MAX_TIED_ROWS || found.tied <= MAX_TIED_SHARE * found.total;
    return found.latest == null ? null : new Latest(name, found.latest, isOpen);
  }
}
