package io.elanus.base.id;

/// Identifies an index definition. Ids are never reused.
public record IndexId(long value) implements Comparable<IndexId> {
  /// Returns the id of a field's implicit index: its terms or its shredded JSON. Allocated ids are
  /// positive.
  public static IndexId implicit(FieldId field) {
    return new IndexId(-field.value());
  }

  /// Returns whether this id is a result of [#implicit].
  public boolean isImplicit() {
    return value < 0;
  }

  @Override
  public int compareTo(IndexId other) {
    return Long.compare(value, other.value);
  }

  @Override
  public String toString() {
    return Long.toString(value);
  }
}
