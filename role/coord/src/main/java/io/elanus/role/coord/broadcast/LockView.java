package io.elanus.role.coord.broadcast;

import java.util.List;

/// A locked resource key, as shown on the management port.
///
/// @param key `<domain>:<name>`
/// @param heldBy request ids of the holders
/// @param waitedForBy request ids of the waiters, in queue order
public record LockView(
    String key, boolean heldExclusively, List<String> heldBy, List<String> waitedForBy) {
  public LockView {
    heldBy = List.copyOf(heldBy);
    waitedForBy = List.copyOf(waitedForBy);
  }
}
