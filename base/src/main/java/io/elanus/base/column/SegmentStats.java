package io.elanus.base.column;

import io.elanus.base.id.FieldId;
import io.elanus.base.time.HybridTs;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// What is known of a stored segment without opening it: its rows and bytes, the smallest and
/// largest row timestamp, the schema version of its columns, and how its TIMESTAMPTZ fields are
/// spread.
///
/// Immutable.
public record SegmentStats(
    int rows,
    long sizeBytes,
    HybridTs minTs,
    HybridTs maxTs,
    int schemaVersion,
    List<Quintiles> spreads) {
  public static final SegmentStats EMPTY =
      new SegmentStats(0, 0, HybridTs.ZERO, HybridTs.ZERO, 0, List.of());

  /// The values, in microseconds, up to which one fifth, two fifths, … of the segment's rows lie;
  /// fewer than five when some rows have none.
  public record Quintiles(FieldId field, List<Long> fifths) {
    private static final int PARTS = 5;

    public Quintiles {
      fifths = List.copyOf(fifths);
    }

    /// Of a field with `values`, which it sorts, in a segment of `rows`.
    public static Quintiles of(FieldId field, long[] values, int rows) {
      Arrays.sort(values);
      Long[] fifths = new Long[(int) ((long) values.length * PARTS / Math.max(1, rows))];
      for (int i = 0; i < fifths.length; i++) {
        fifths[i] = values[(int) (((i + 1L) * rows + PARTS - 1) / PARTS) - 1];
      }
      return new Quintiles(field, List.of(fifths));
    }

    /// The share of rows whose value is surely at or before `micros`: 0 to 1.
    public double fractionAtOrBefore(long micros) {
      return fifths.stream().filter(value -> value <= micros).count() / (double) PARTS;
    }
  }

  public SegmentStats {
    spreads = spreads == null ? List.of() : List.copyOf(spreads); // Catalogs of 0.1 may have none.
  }

  /// Of the same rows, which all became visible at `ts` instead.
  public SegmentStats withTimestamp(HybridTs ts) {
    return new SegmentStats(rows, sizeBytes, ts, ts, schemaVersion, spreads);
  }

  /// Null when nothing is known of that field.
  public @Nullable Quintiles quintiles(FieldId field) {
    for (Quintiles quintiles : spreads) {
      if (quintiles.field().equals(field)) {
        return quintiles;
      }
    }
    return null;
  }
}
