package io.elanus.role.coord.broadcast;

import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.VChannel;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.ResourceKey;
import java.time.Duration;
import java.util.List;

/// The progress of an unfinished broadcast, as shown on the management port.
///
/// A *copy* is the broadcast's message on one of its target VChannels.
///
/// @param request the lock owner's name in [LockView]; empty for a replicated task
/// @param age time since this coordinator created or recovered the task
public record BroadcastTaskView(
    BroadcastId id,
    MessageType type,
    Phase phase,
    String request,
    List<ResourceKey> keys,
    Duration age,
    Progress progress) {

  /// The step that the task is waiting on.
  public enum Phase {
    /// Some copies are not yet in the WAL.
    APPENDING,
    /// Some consumers have not yet acknowledged their copies.
    ACKNOWLEDGING,
    /// The callback is blocked by an earlier broadcast with a conflicting key.
    QUEUED,
    /// The callback is running or being retried.
    CALLBACK
  }

  /// Per-target progress and retry counts. `lastError` is empty if there is no error.
  public record Progress(
      List<Copy> copies, int appendRetries, int callbackRetries, String lastError) {}

  /// The progress of one target.
  public record Copy(VChannel vchannel, boolean appended, boolean acked) {}

  static BroadcastTaskView of(BroadcastTask task, long nowNanos) {
    Throwable error = task.lastError;
    ResourceLockTable.Request guard = task.guard;
    return new BroadcastTaskView(
        task.id(),
        task.type(),
        phase(task),
        guard == null ? "" : guard.owner(),
        task.header().keys(),
        Duration.ofNanos(nowNanos - task.startNanos),
        new Progress(
            task.copies().stream()
                .map(copy -> new Copy(copy.vchannel, copy.appended, copy.acked))
                .toList(),
            task.appendAttempts,
            task.callbackAttempts,
            error == null ? "" : String.valueOf(error.getMessage())));
  }

  private static Phase phase(BroadcastTask task) {
    if (!task.isAppended()) {
      return Phase.APPENDING;
    }
    if (!task.isAcked()) {
      return Phase.ACKNOWLEDGING;
    }
    return task.callbackKeys == null ? Phase.QUEUED : Phase.CALLBACK;
  }
}
