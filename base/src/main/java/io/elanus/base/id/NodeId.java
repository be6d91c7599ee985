package io.elanus.base.id;

/// Identifies a server process. The id is unique for the lifetime of the cluster.
public record NodeId(long value) implements Comparable<NodeId> {
  @Override
  public int compareTo(NodeId other) {
    return Long.compare(value, other.value);
  }

  @Override
  public String toString() {
    return Long.toString(value);
  }
}
