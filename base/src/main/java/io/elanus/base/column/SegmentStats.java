package io.elanus.base.column;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.time.HybridTs;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Statistics of a flushed segment that are available without opening its files.
///
/// @param rows the row count, including rows deleted since the segment was written
/// @param sizeBytes the size of the stored data
/// @param minTs the lowest row timestamp
/// @param maxTs the highest row timestamp
/// @param schemaVersion the schema version with which the columns were written, or the last one
///   before an embedding function whose outputs are incomplete
/// @param spreads the value distribution of each timestamp field, used to estimate expired rows
/// @param backfilledRows 0 if all rows have their embeddings; otherwise the number that do, or all
///   if only deleted and expired rows lack theirs
/// @param fields the stored fields, or null for a segment without files
public record SegmentStats(
    int rows,
    long sizeBytes,
    HybridTs minTs,
    HybridTs maxTs,
    int schemaVersion,
    List<Quintiles> spreads,
    int backfilledRows,
    @Nullable StoredFields fields) {
  /// Describes a segment without stored fields.
  public SegmentStats(
      int rows,
      long sizeBytes,
      HybridTs minTs,
      HybridTs maxTs,
      int schemaVersion,
      List<Quintiles> spreads) {
    this(rows, sizeBytes, minTs, maxTs, schemaVersion, spreads, /* backfilledRows= */ 0, null);
  }

  public static final SegmentStats EMPTY =
      new SegmentStats(0, 0, HybridTs.ZERO, HybridTs.ZERO, 0, List.of());

  /// A summary of the schema with which a segment was written. Field ids ascend and are never
  /// reused, so a later schema lacks one of these fields if it has fewer than `count` below
  /// `nextId`.
  ///
  /// @param count the number of fields
  /// @param nextId the [CollectionSchema#nextFieldId] of that schema
  public record StoredFields(int count, FieldId nextId) {
    public static StoredFields of(CollectionSchema schema) {
      return new StoredFields(schema.fields().size(), schema.nextFieldId());
    }

    private boolean wasAssigned(FieldId id) {
      return id.compareTo(nextId) < 0;
    }
  }

  /// The distribution of a timestamp field.
  ///
  /// @param field the field that was sampled
  /// @param fifths the 20th, 40th, ... 100th percentile in epoch microseconds. Nulls sort last, and
  ///   percentiles that fall on a null are omitted.
  /// @param min the smallest value, or `Long.MAX_VALUE` if all are null
  public record Quintiles(FieldId field, List<Long> fifths, long min) {
    private static final int PARTS = 5;

    public Quintiles {
      fifths = List.copyOf(fifths);
    }

    /// Computes the quintiles of a field.
    ///
    /// @param values the non-null values, which are sorted in place
    /// @param rows the row count, including nulls
    public static Quintiles of(FieldId field, long[] values, int rows) {
      Arrays.sort(values);
      Long[] fifths = new Long[(int) ((long) values.length * PARTS / Math.max(1, rows))];
      for (int i = 0; i < fifths.length; i++) {
        // The nearest-rank percentile: the value of rank ceil((i + 1) * rows / 5), counted from 1.
        fifths[i] = values[(int) (((i + 1L) * rows + PARTS - 1) / PARTS) - 1];
      }
      return new Quintiles(field, List.of(fifths), values.length == 0 ? Long.MAX_VALUE : values[0]);
    }

    /// Returns false only if no row has a value of at most `micros`.
    public boolean mayHaveAtOrBefore(long micros) {
      return min <= micros;
    }

    /// Returns a lower bound, in `[0, 1]`, of the fraction of rows with a value of at most
    /// `micros`.
    public double fractionAtOrBefore(long micros) {
      return fifths.stream().filter(value -> value <= micros).count() / (double) PARTS;
    }
  }

  public SegmentStats {
    spreads = List.copyOf(spreads);
  }

  public ContentSummary summary() {
    return new ContentSummary(rows, minTs, maxTs);
  }

  /// Returns the statistics after setting every row's timestamp to `ts`.
  public SegmentStats withTimestamp(HybridTs ts) {
    return new SegmentStats(
        rows, sizeBytes, ts, ts, schemaVersion, spreads, backfilledRows, fields);
  }

  /// Returns whether the segment stores a field that has been dropped from `schema`.
  public boolean storesDroppedField(CollectionSchema schema) {
    return fields != null
        && schema.fields().stream().filter(field -> fields.wasAssigned(field.id())).count()
            < fields.count();
  }

  /// Returns whether the segment is known to have been written with a later version of `schema`.
  public boolean isNewerThan(CollectionSchema schema) {
    return schemaVersion > schema.version()
        || (fields != null && fields.wasAssigned(schema.nextFieldId()));
  }

  /// Returns the distribution of `field`, or null if none was recorded.
  public @Nullable Quintiles quintiles(FieldId field) {
    for (Quintiles quintiles : spreads) {
      if (quintiles.field().equals(field)) {
        return quintiles;
      }
    }
    return null;
  }
}
