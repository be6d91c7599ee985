package io.elanus.base.id;

/// Identifies a field within its collection. As in Milvus, 0 is the row id, 1 is the row timestamp,
/// and user fields start at 100.
public record FieldId(long value) implements Comparable<FieldId> {
  @Override
  public int compareTo(FieldId other) {
    return Long.compare(value, other.value);
  }

  @Override
  public String toString() {
    return Long.toString(value);
  }
}
