package io.elanus.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Linearizability checker for the array field of one row that all clients write (W-13).
///
/// Every write carries a unique element, so the array reveals the order in which writes took
/// effect. An unacknowledged write may take effect at any later time, or never.
///
/// Confined to the simulation thread.
final class ArrayHistory {
  enum Kind {
    /// A partial upsert that appends its element.
    APPEND,
    /// A full upsert that leaves only its element.
    REPLACE,
    DELETE
  }

  /// A write with its times in virtual nanoseconds. `ackedAt` is `Long.MAX_VALUE` until it is
  /// acknowledged.
  private record Write(Kind kind, long element, long invokedAt, long ackedAt) {
    boolean precedes(Write other) {
      return ackedAt < other.invokedAt;
    }
  }

  /// All writes, by their unique element.
  private final Map<Long, Write> writes = new TreeMap<>();

  void recordInvocation(Kind kind, long element, long now) {
    writes.put(element, new Write(kind, element, now, Long.MAX_VALUE));
  }

  void recordAck(long element, long now) {
    writes.computeIfPresent(
        element, (_, write) -> new Write(write.kind(), element, write.invokedAt(), now));
  }

  /// Checks the result of a Strong read that started at `startedAt`, in virtual nanoseconds.
  ///
  /// @return a description of the violation, or an empty string if the result is valid
  String check(List<Long> array, long startedAt) {
    List<Write> observed = new ArrayList<>();
    for (long element : array) {
      Write write = writes.get(element);
      if (write == null || observed.contains(write)) {
        return "element " + element + " appears more often than it was written";
      }
      if (observed.stream().anyMatch(write::precedes)
          || (write.kind() != Kind.APPEND && !observed.isEmpty())) {
        return write + " is out of order";
      }
      observed.add(write);
    }
    List<Write> resets = possibleResets(observed);
    for (Write write : writes.values()) {
      if (write.ackedAt() < startedAt && !observed.contains(write)) {
        boolean overwritten =
            observed.stream().noneMatch(other -> other.precedes(write))
                && resets.stream().anyMatch(reset -> !reset.precedes(write));
        if (!overwritten) {
          return write + " is lost";
        }
      }
    }
    return "";
  }

  /// Returns the writes that may have been the last to discard the array's earlier elements.
  private List<Write> possibleResets(List<Write> observed) {
    if (!observed.isEmpty() && observed.getFirst().kind() == Kind.REPLACE) {
      return List.of(observed.getFirst());
    }
    return writes.values().stream()
        .filter(write ->
            write.kind() == Kind.DELETE
                && observed.stream().noneMatch(other -> other.precedes(write)))
        .toList();
  }
}
