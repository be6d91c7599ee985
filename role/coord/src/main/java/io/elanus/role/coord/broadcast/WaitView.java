package io.elanus.role.coord.broadcast;

import io.elanus.wire.message.ResourceKey;
import java.time.Duration;
import java.util.List;

/// A request that can't broadcast yet: the keys it holds, the one that it waits for now, and for
/// how long it has been waiting.
///
/// Immutable.
public record WaitView(
    String request, List<ResourceKey> holds, ResourceKey waitsFor, Duration age) {

  static WaitView of(ResourceLockTable.Request request, long ageNanos) {
    return new WaitView(
        request.owner(), request.held(), request.next(), Duration.ofNanos(ageNanos));
  }
}
