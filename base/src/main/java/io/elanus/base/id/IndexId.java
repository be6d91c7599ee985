package io.elanus.base.id;

/// Identifies an index definition. Ids are never reused.
public record IndexId(long value) implements Comparable<IndexId> {
  /// Returns the id of the implicit term index of a field. Allocated ids are positive.
  public static IndexId ofTerms(FieldId field) {
    return new IndexId(-field.value());
  }

  /// Returns whether this id is a result of [#ofTerms].
  public boolean isTermIndex() {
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
