package io.elanus.role.coord.broadcast;

import io.elanus.base.id.BroadcastId;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.ResourceKey;
import java.time.Duration;
import java.util.List;

/// The course of a running or recently finished broadcast.
///
/// @param request the id of the request; empty for a replicated task
/// @param keys the resource keys, which a local task holds from the end of its first phase
/// @param startNanos the monotonic time at which it began to wait for its locks
/// @param phases the durations of those of the six phases that are complete: Lock, Persist, Append,
///   FastAck, AckCallback and Tombstone
public record BroadcastTrace(
    BroadcastId id,
    MessageType type,
    String request,
    List<ResourceKey> keys,
    long startNanos,
    List<Duration> phases) {
  static BroadcastTrace of(BroadcastTask task) {
    ResourceLockTable.Request guard = task.guard;
    return new BroadcastTrace(
        task.id(),
        task.type(),
        guard == null ? "" : guard.owner(),
        task.header().keys(),
        task.timeline.startNanos(),
        task.timeline.phases());
  }
}
