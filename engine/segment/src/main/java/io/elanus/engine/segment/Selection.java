package io.elanus.engine.segment;

import io.elanus.base.column.Column;
import io.elanus.base.column.VectorOrdinals;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import java.util.Arrays;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/// The rows of a segment that a read may see, represented as a prefix, a bit set or a short sorted
/// list.
///
/// Immutable, provided that the arrays are not modified.
public final class Selection {
  private final int bound;

  /// The rows as a bit set. At most one of `set` and `list` is non-null; with neither, all rows
  /// below `bound` are selected.
  private final @Nullable RowSet set;

  private final int @Nullable [] list;

  private Selection(int bound, @Nullable RowSet set, int @Nullable [] list) {
    this.bound = bound;
    this.set = set;
    this.list = list;
  }

  /// Selects the rows `[0, bound)`.
  public static Selection all(int bound) {
    return new Selection(bound, null, null);
  }

  /// Selects the rows of `set`.
  public static Selection of(RowSet set) {
    return set.isFull() ? all(set.rows()) : new Selection(set.rows(), set, null);
  }

  /// Selects distinct rows below `bound`, without copying the array.
  public static Selection ofList(int bound, int[] ascending) {
    return new Selection(bound, null, ascending);
  }

  /// Returns an exclusive upper bound on the selected rows.
  public int bound() {
    return bound;
  }

  public boolean isEmpty() {
    return cardinality() == 0;
  }

  /// Returns the number of selected rows.
  public int cardinality() {
    if (list != null) {
      return list.length;
    }
    return set == null ? bound : set.cardinality();
  }

  /// Returns the selection as a bit set, or null if it is the prefix `[0, bound)`.
  public @Nullable RowSet asSet() {
    if (list == null) {
      return set;
    }
    long[] words = new long[(bound + 63) >> 6];
    for (int row : list) {
      words[row >> 6] |= 1L << row;
    }
    return RowSet.of(words, bound);
  }

  /// Like [#asSet], but numbers only the non-null vectors of `column`, as its index does.
  public @Nullable RowSet asOrdinalsOf(Column column) {
    RowSet rows = asSet();
    VectorOrdinals ordinals = column.ordinals();
    return ordinals == null || rows == null
        ? rows
        : RowSet.of(ordinals.toOrdinalBits(rows.words(), 0), ordinals.count());
  }

  /// Returns the selected rows that `other` lacks.
  public Selection without(Selection other) {
    if (other.cardinality() == other.bound && other.bound >= bound) {
      return ofList(bound, new int[0]);
    }
    long[] words = words().clone();
    long[] removed = other.words();
    for (int w = 0; w < Math.min(words.length, removed.length); w++) {
      words[w] &= ~removed[w];
    }
    return of(RowSet.of(words, bound));
  }

  /// Returns the selected rows that pass `test`.
  public Selection filter(IntPredicate test) {
    if (list != null) {
      return ofList(bound, Arrays.stream(list).filter(test).toArray());
    }
    long[] words = words().clone();
    for (int row = 0; row < bound; row++) {
      if ((words[row >> 6] & (1L << row)) != 0 && !test.test(row)) {
        words[row >> 6] &= ~(1L << row);
      }
    }
    return of(RowSet.of(words, bound));
  }

  private long[] words() {
    RowSet bits = asSet();
    return (bits == null ? RowSet.all(bound) : bits).words();
  }

  /// Returns the size of the bit set or list on the heap.
  public long sizeBytes() {
    return list != null ? 4L * list.length : set == null ? 0 : 8L * set.words().length;
  }

  public boolean contains(int row) {
    if (list != null) {
      return Arrays.binarySearch(list, row) >= 0;
    }
    return row < bound && (set == null || set.contains(row));
  }

  /// Returns the selected rows in ascending order. The array must not be modified.
  public int[] toRows() {
    if (list != null) {
      return list;
    }
    WorkScope.reserve((long) Integer.BYTES * cardinality());
    int[] rows = new int[cardinality()];
    if (set == null) {
      for (int i = 0; i < rows.length; i++) {
        rows[i] = i;
      }
      return rows;
    }
    int n = 0;
    long[] words = set.words();
    for (int w = 0; w < words.length; w++) {
      long bits = words[w];
      while (bits != 0) {
        rows[n++] = (w << 6) + Long.numberOfTrailingZeros(bits);
        bits &= bits - 1;
      }
    }
    return rows;
  }
}
