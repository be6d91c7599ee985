package io.elanus.role.coord.broadcast;

import io.elanus.wire.message.ResourceKey;
import java.time.Duration;
import java.util.List;

/// A request that is blocked on a resource key, as shown on the management port.
///
/// @param request the request id
/// @param holds the keys acquired so far
/// @param age time spent waiting
public record LockWaitView(
    String request, List<ResourceKey> holds, ResourceKey waitsFor, Duration age) {

  static LockWaitView of(ResourceLockTable.Request request, long ageNanos) {
    return new LockWaitView(
        request.owner(), request.held(), request.nextKey(), Duration.ofNanos(ageNanos));
  }
}
