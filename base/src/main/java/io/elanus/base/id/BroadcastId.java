package io.elanus.base.id;

/// Identifies one broadcast of a DDL message.
public record BroadcastId(long value) implements Comparable<BroadcastId> {
  @Override
  public int compareTo(BroadcastId other) {
    return Long.compare(value, other.value);
  }

  @Override
  public String toString() {
    return Long.toString(value);
  }
}
