package io.elanus.role.coord.broadcast;

import io.elanus.wire.message.ResourceKey;
import java.time.Duration;
import java.util.List;

/// A request that can't broadcast yet: the keys it holds, the one that it waits for now, and for
/// how long it has been waiting.
///
/// Immutable.
public record LockWaitView(
    String request, List<ResourceKey> holds, ResourceKey waitsFor, Duration age) {

  static LockWaitView of(ResourceLockTable.Request request, long ageNanos) {
    return new LockWaitView(
        request.owner(), request.held(), request.nextKey(), Duration.ofNanos(ageNanos));
  }
}
