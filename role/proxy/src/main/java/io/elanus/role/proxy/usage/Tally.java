package io.elanus.role.proxy.usage;

import io.elanus.wire.access.Operation;
import java.util.Arrays;
import java.util.List;

/// The counters of one collection or user. It stores only those that are in use, since a process
/// has thousands of tallies, and each has hundreds of possible counters.
///
/// Not thread-safe.
@SuppressWarnings("EnumOrdinal") // The keys never leave the process.
public final class Tally {
  /// A counter of all requests. Times are in nanoseconds.
  public enum Total {
    REQUESTS,
    ERRORS,
    LATENCY,
    CPU
  }

  /// A counter of one operation.
  public enum Measure {
    SUCCEEDED,
    FAILED,
    /// Failed because of the client's input.
    REJECTED,
    /// The rows of successful writes, or the query vectors of successful searches.
    ROWS,
    /// The summed latency of successful reads and writes, in nanoseconds.
    LATENCY
  }

  private static final List<Operation> OPERATIONS = List.of(Operation.values());
  private static final int FIRST_BUCKET = Measure.values().length;

  /// The low bits of a key select the measure or the bucket, and the others the operation.
  private static final int OPERATION_SHIFT = 6;

  private static final int INITIAL_CAPACITY = 8;

  /// Ascending up to `size`.
  private short[] keys = new short[INITIAL_CAPACITY];

  private long[] values = new long[INITIAL_CAPACITY];
  private int size;

  private static short key(Operation operation, int index) {
    return (short) (((operation.ordinal() + 1) << OPERATION_SHIFT) | index);
  }

  public long get(Total total) {
    return get((short) total.ordinal());
  }

  public long get(Operation operation, Measure measure) {
    return get(key(operation, measure.ordinal()));
  }

  private long get(short key) {
    int at = Arrays.binarySearch(keys, 0, size, key);
    return at < 0 ? 0 : values[at];
  }

  /// Returns the number of latencies in one of the [buckets][UsageLedger#latencyBoundsNanos],
  /// without those of the lower buckets.
  public long bucket(Operation operation, int bucket) {
    return get(key(operation, FIRST_BUCKET + bucket));
  }

  /// Returns the operations that have a counter.
  public List<Operation> operations() {
    int[] ordinals = new int[size];
    Arrays.setAll(ordinals, i -> (keys[i] >> OPERATION_SHIFT) - 1);
    return Arrays.stream(ordinals)
        .filter(ordinal -> ordinal >= 0)
        .distinct()
        .mapToObj(OPERATIONS::get)
        .toList();
  }

  Tally add(Total total, long amount) {
    return add((short) total.ordinal(), amount);
  }

  Tally add(Operation operation, Measure measure, long amount) {
    return add(key(operation, measure.ordinal()), amount);
  }

  private Tally add(short key, long amount) {
    int at = Arrays.binarySearch(keys, 0, size, key);
    if (at < 0) {
      at = -at - 1;
      if (size == keys.length) {
        keys = Arrays.copyOf(keys, size + size / 2);
        values = Arrays.copyOf(values, keys.length);
      }
      System.arraycopy(keys, at, keys, at + 1, size - at);
      System.arraycopy(values, at, values, at + 1, size - at);
      size++;
      keys[at] = key;
      values[at] = 0;
    }
    values[at] += amount;
    return this;
  }

  void addToBucket(Operation operation, int bucket) {
    add(key(operation, FIRST_BUCKET + bucket), 1);
  }

  Tally addAll(Tally other) {
    for (int i = 0; i < other.size; i++) {
      add(other.keys[i], other.values[i]);
    }
    return this;
  }

  /// Adds all counters to `other`, and removes them from this tally.
  void drainTo(Tally other) {
    other.addAll(this);
    clear();
  }

  void clear() {
    size = 0;
  }

  boolean isEmpty() {
    return size == 0;
  }
}
