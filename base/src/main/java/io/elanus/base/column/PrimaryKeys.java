package io.elanus.base.column;

import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/// A list of primary keys that are either all INT64 or all VARCHAR.
///
/// Immutable, provided that the arrays, which are not copied, are no longer modified.
public sealed interface PrimaryKeys {
  /// Returns the number of keys.
  int size();

  /// Returns a new mutable map from each key to the index of its last occurrence.
  default Map<Object, Integer> positions() {
    Map<Object, Integer> positions = new HashMap<>();
    for (int i = 0; i < size(); i++) {
      positions.put(keyAt(i), i);
    }
    return positions;
  }

  /// Returns an upper estimate of the size on the heap.
  default long heapBytes() {
    long bytes = 8L * size();
    if (this instanceof Strings(String[] values)) {
      for (String value : values) {
        bytes += 40 + 2L * value.length(); // The String and its array header, then UTF-16.
      }
    }
    return bytes;
  }

  /// Returns a key as a `Long` or a `String`. This boxes, so avoid it in hot loops.
  Object keyAt(int index);

  /// Returns the keys at `indexes`, in that order.
  PrimaryKeys take(int[] indexes);

  /// Compares `a[i]` with `b[j]`: integers numerically, strings by their UTF-8 bytes. Both lists
  /// must have the same key type.
  static int compare(PrimaryKeys a, int i, PrimaryKeys b, int j) {
    return switch (a) {
      case Longs longs -> Long.compare(longs.values[i], ((Longs) b).values[j]);
      case Strings strings -> compareUtf8(strings.values[i], ((Strings) b).values[j]);
    };
  }

  /// Compares strings in UTF-8 byte order, which differs from `String.compareTo` only for
  /// surrogates.
  static int compareUtf8(String a, String b) {
    int n = Math.min(a.length(), b.length());
    for (int i = 0; i < n; i++) {
      char x = a.charAt(i);
      char y = b.charAt(i);
      if (x != y) {
        boolean xIsSurrogate = Character.isSurrogate(x);
        boolean yIsSurrogate = Character.isSurrogate(y);
        return xIsSurrogate == yIsSurrogate ? Character.compare(x, y) : xIsSurrogate ? 1 : -1;
      }
    }
    return Integer.compare(a.length(), b.length());
  }

  /// Collects keys as returned by [#keyAt], of which there must be at least one.
  static PrimaryKeys copyOf(Collection<Object> keys) {
    return keys.iterator().next() instanceof String
        ? of(keys.toArray(String[]::new))
        : of(keys.stream().mapToLong(key -> (Long) key).toArray());
  }

  /// Wraps INT64 keys.
  static PrimaryKeys of(long... keys) {
    return new Longs(keys);
  }

  /// Wraps VARCHAR keys.
  static PrimaryKeys of(String... keys) {
    return new Strings(keys);
  }

  /// Reads a primary-key column (INT64 or VARCHAR).
  static PrimaryKeys ofColumn(Column column) {
    int rows = column.rows();
    if (column.offsets() == null) {
      long[] keys = new long[rows];
      for (int i = 0; i < rows; i++) {
        keys[i] = column.longAt(i);
      }
      return new Longs(keys);
    }
    String[] keys = new String[rows];
    for (int i = 0; i < rows; i++) {
      keys[i] = column.stringAt(i);
    }
    return new Strings(keys);
  }

  /// The keys of an INT64 field.
  record Longs(long[] values) implements PrimaryKeys {
    @Override
    public int size() {
      return values.length;
    }

    @Override
    public Object keyAt(int index) {
      return values[index];
    }

    @Override
    public PrimaryKeys take(int[] indexes) {
      long[] taken = new long[indexes.length];
      for (int i = 0; i < taken.length; i++) {
        taken[i] = values[indexes[i]];
      }
      return new Longs(taken);
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Longs(long[] v) && Arrays.equals(values, v);
    }

    @Override
    public int hashCode() {
      return Arrays.hashCode(values);
    }

    @Override
    public String toString() {
      return size() + " int64 keys";
    }
  }

  /// The keys of a VARCHAR field.
  record Strings(String[] values) implements PrimaryKeys {
    @Override
    public int size() {
      return values.length;
    }

    @Override
    public Object keyAt(int index) {
      return values[index];
    }

    @Override
    public PrimaryKeys take(int[] indexes) {
      String[] taken = new String[indexes.length];
      for (int i = 0; i < taken.length; i++) {
        taken[i] = values[indexes[i]];
      }
      return new Strings(taken);
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Strings(String[] v) && Arrays.equals(values, v);
    }

    @Override
    public int hashCode() {
      return Arrays.hashCode(values);
    }

    @Override
    public String toString() {
      return size() + " varchar keys";
    }
  }
}
