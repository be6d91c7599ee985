package io.elanus.base.id;

/// The position of a record in the log of a PChannel, like a Kafka offset. Positions strictly
/// increase, may have gaps, and are comparable only within one PChannel.
public record MessageId(long value) implements Comparable<MessageId> {
  /// The position before the first record.
  public static final MessageId NONE = new MessageId(-1);

  public boolean isNone() {
    return value < 0;
  }

  public boolean isAfter(MessageId other) {
    return value > other.value;
  }

  public static MessageId min(MessageId a, MessageId b) {
    return a.isAfter(b) ? b : a;
  }

  /// Returns the lowest position after this one, from which a reader resumes.
  public MessageId next() {
    return new MessageId(value + 1);
  }

  @Override
  public int compareTo(MessageId other) {
    return Long.compare(value, other.value);
  }

  @Override
  public String toString() {
    return Long.toString(value);
  }
}
