package io.elanus.base.reduce;

import io.elanus.base.schema.FieldSchema;
import java.util.List;
import java.util.stream.Stream;

/// Reduces rows to the first ones in some order, or to groups. The result has a column for each of
/// `keys`, followed by one for each of `measures`.
///
/// @param keys the fields to sort or group by, which must be orderable
/// @param measures what to compute for each group; empty to sort rows
/// @param limit the number of rows to keep, or the maximum number of groups; positive
public record Reduction(List<Key> keys, List<Measure> measures, int limit) {
  /// A field and its order, which grouping ignores. Ties are broken by the next key.
  public record Key(FieldSchema field, boolean descending, boolean nullsFirst) {
    /// Creates an ascending key with nulls last.
    public Key(FieldSchema field) {
      this(field, /* descending= */ false, /* nullsFirst= */ false);
    }
  }

  /// An operator that is applied to the non-null values of `field` in each group.
  public record Measure(Operator operator, FieldSchema field) {}

  /// An aggregate whose partial results can be merged. The sums of no values are zero.
  public enum Operator {
    /// The number of values, as INT64.
    COUNT,
    /// The sum of integers, as INT64. It is null if a running total has overflowed, but merging
    /// loses that. Partial sums are therefore valid only if `ABSOLUTE_SUM` is in range.
    INTEGER_SUM,
    /// The sum, as DOUBLE.
    REAL_SUM,
    /// The sum of the absolute values, as DOUBLE. It bounds the running totals in any order.
    ABSOLUTE_SUM,
    /// The smallest value, or null.
    MIN,
    /// The largest value, or null.
    MAX
  }

  /// Returns whether the result is rows rather than groups.
  public boolean sortsRows() {
    return measures.isEmpty();
  }

  /// Returns the distinct fields that are read.
  public List<FieldSchema> inputs() {
    return Stream.concat(keys.stream().map(Key::field), measures.stream().map(Measure::field))
        .distinct()
        .toList();
  }
}
