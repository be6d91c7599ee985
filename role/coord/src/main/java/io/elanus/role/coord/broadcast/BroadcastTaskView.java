package io.elanus.role.coord.broadcast;

import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.VChannel;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.ResourceKey;
import java.time.Duration;
import java.util.List;

/// How far a broadcast is, for operators; `age` since this coordinator began with it. `request` is
/// the name under which it holds its keys ([LockView]).
///
/// Immutable.
public record BroadcastTaskView(
    BroadcastId id,
    MessageType type,
    Phase phase,
    String request,
    List<ResourceKey> keys,
    Duration age,
    Progress progress) {

  /// What it waits for now.
  public enum Phase {
    /// Its copies are being appended to the logs of its targets.
    APPENDING,
    /// Consumers have to acknowledge their copies.
    ACKNOWLEDGING,
    /// An earlier broadcast with a conflicting key has not ended its callback.
    QUEUED,
    /// Its callback runs, perhaps not for the first time.
    CALLBACK
  }

  /// Its copies; how often appends and callback were tried again; the last error (empty when there
  /// is none).
  public record Progress(
      List<Copy> copies, int appendRetries, int callbackRetries, String lastError) {}

  /// A target, and whether its log has the copy and its consumer has acknowledged it.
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
