package io.elanus.base.schema;

/// The consistency levels of reads, with their protobuf numbers and names (rule C-02). The level
/// determines the guarantee timestamp that a shard must reach before it serves the read.
public enum ConsistencyLevel {
  STRONG(0, "Strong"),
  SESSION(1, "Session"),
  BOUNDED(2, "Bounded"),
  EVENTUALLY(3, "Eventually"),
  CUSTOMIZED(4, "Customized");

  private final int number;
  private final String wireName;

  ConsistencyLevel(int number, String wireName) {
    this.number = number;
    this.wireName = wireName;
  }

  public int number() {
    return number;
  }

  public String wireName() {
    return wireName;
  }

  /// Returns the level with this number, or [#STRONG], the protobuf default, if it is unknown.
  public static ConsistencyLevel ofNumber(int number) {
    for (ConsistencyLevel level : values()) {
      if (level.number == number) {
        return level;
      }
    }
    return STRONG;
  }
}
