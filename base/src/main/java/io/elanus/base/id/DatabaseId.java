package io.elanus.base.id;

/// Identifies a database. The `default` database has id 1.
public record DatabaseId(long value) implements Comparable<DatabaseId> {
  @Override
  public int compareTo(DatabaseId other) {
    return Long.compare(value, other.value);
  }

  @Override
  public String toString() {
    return Long.toString(value);
  }
}
