package io.elanus.base.id;

/// Identifies a collection. The id survives renames and is never reused.
public record CollectionId(long value) implements Comparable<CollectionId> {
  @Override
  public int compareTo(CollectionId other) {
    return Long.compare(value, other.value);
  }

  @Override
  public String toString() {
    return Long.toString(value);
  }
}
