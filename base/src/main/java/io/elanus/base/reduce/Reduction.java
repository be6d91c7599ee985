package io.elanus.base.reduce;

import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.util.List;
import java.util.stream.Stream;

/// Reduces rows to the first ones in some order, or to groups. The result has a column for each of
/// `keys`, followed by one for each of `measures`.
///
/// @param keys the fields to sort or group by, which must be orderable. One key of a grouping may
///   be an ARRAY. A row then belongs once to the group of each of its elements, and so to none if
///   the array is empty or null.
/// @param measures what to compute for each group; empty to sort rows
/// @param limit the number of rows to keep, or the maximum number of groups; positive
public record Reduction(List<Key> keys, List<Measure> measures, int limit) {
  /// A field and its order, which grouping ignores. Ties are broken by the next key.
  ///
  /// @param path a path in a JSON field; empty for the field itself
  /// @param bucketWidth 0 for the values themselves. Otherwise, each number is rounded down to a
  ///   multiple of it. It must be whole if the numbers are integers.
  public record Key(
      FieldSchema field,
      List<String> path,
      boolean descending,
      boolean nullsFirst,
      double bucketWidth) {
    /// Creates a key without buckets.
    public Key(FieldSchema field, List<String> path, boolean descending, boolean nullsFirst) {
      this(field, path, descending, nullsFirst, /* bucketWidth= */ 0);
    }

    /// Creates an ascending key with nulls last.
    public Key(FieldSchema field) {
      this(field, List.of(), /* descending= */ false, /* nullsFirst= */ false);
    }

    /// Returns whether rows are grouped by the elements of an array.
    public boolean unnests() {
      return field.type() == DataType.ARRAY;
    }

    /// Returns whether rows are grouped by buckets of numbers.
    public boolean hasBuckets() {
      return bucketWidth != 0;
    }

    /// Returns the column that is read to group by this key.
    public Input groupInput() {
      return Input.of(field, path, hasBuckets() ? Encoding.NUMBER : Encoding.GROUP_KEY);
    }

    /// Returns the type of the values by which rows are grouped, before any rounding.
    public DataType valueType() {
      DataType type = unnests() ? field.arrayElement() : groupInput().type();
      return type == DataType.STRING ? DataType.VARCHAR : type;
    }
  }

  /// An operator that is applied to the non-null values of `field` in each group.
  ///
  /// @param path a path in a JSON field; empty for the field itself
  public record Measure(Operator operator, FieldSchema field, List<String> path) {
    public Measure(Operator operator, FieldSchema field) {
      this(operator, field, List.of());
    }

    /// Returns the column that the operator reads.
    public Input input() {
      return Input.of(
          field,
          path,
          switch (operator) {
            case COUNT -> Encoding.GROUP_KEY;
            case MIN, MAX -> Encoding.SORT_KEY;
            case NUMBER_COUNT, INTEGER_SUM, REAL_SUM -> Encoding.NUMBER;
          });
    }
  }

  /// A column that a [Reducer] reads: a field, or the encoded values at a path of a JSON field.
  public record Input(FieldSchema field, List<String> path, Encoding encoding) {
    /// Returns the field itself if `path` is empty.
    public static Input of(FieldSchema field, List<String> path, Encoding ofJson) {
      return new Input(field, path, path.isEmpty() ? Encoding.STORED : ofJson);
    }

    public DataType type() {
      return switch (encoding) {
        case STORED -> field.type();
        case SORT_KEY, GROUP_KEY -> DataType.VARCHAR;
        case NUMBER -> DataType.DOUBLE;
      };
    }
  }

  /// The form of the values of an [Input]. A JSON value that has no such form is null.
  public enum Encoding {
    /// The column of a field.
    STORED,
    /// Bytes that sort as the JSON scalars do, and are equal if those are.
    SORT_KEY,
    /// Like `SORT_KEY`, but also for arrays and objects, which follow the scalars.
    GROUP_KEY,
    /// JSON numbers.
    NUMBER
  }

  /// An aggregate whose partial results can be merged. The sums of no values are zero.
  public enum Operator {
    /// The number of values, as INT64.
    COUNT,
    /// The number of the values at a JSON path that are numbers, as INT64.
    NUMBER_COUNT,
    /// The sum of integers modulo 2^64, as INT64. It is thus independent of their order, and
    /// `REAL_SUM` shows whether it has overflowed.
    INTEGER_SUM,
    /// The sum, as DOUBLE.
    REAL_SUM,
    /// The smallest value, or null.
    MIN,
    /// The largest value, or null.
    MAX
  }

  /// Returns whether the result is rows rather than groups.
  public boolean sortsRows() {
    return measures.isEmpty();
  }

  /// Returns the input of each column of the result.
  public List<Input> inputs() {
    return Stream.concat(
            keys.stream()
                .map(key ->
                    sortsRows()
                        ? Input.of(key.field, key.path, Encoding.SORT_KEY)
                        : key.groupInput()),
            measures.stream().map(Measure::input))
        .toList();
  }

  /// Returns the distinct fields that are read.
  public List<FieldSchema> fields() {
    return inputs().stream().map(Input::field).distinct().toList();
  }

  /// Returns this reduction with another limit.
  public Reduction withLimit(int newLimit) {
    return new Reduction(keys, measures, newLimit);
  }
}
