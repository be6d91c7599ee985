package io.elanus.role.coord.replication;

import io.elanus.base.id.MessageId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.ReplicationState.Target;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The persisted progress of a link. It may trail the secondary's checkpoints, and determines how
/// much of the log is retained.
///
/// @param linkId the [Target#id] that it belongs to
/// @param epoch the link's epoch, or 0 until an initial copy has been transferred
/// @param channels one per PChannel, or empty if `epoch` is 0
/// @param ended why the link no longer sends or retains the log; null while it does
/// @param superseded whether the secondary was force promoted in place of this cluster
record LinkProgress(
    long linkId, long epoch, List<Position> channels, @Nullable String ended, boolean superseded) {
  /// The progress in the log of one PChannel.
  ///
  /// @param next the first position that the secondary has not confirmed
  /// @param tick the tick of the last entry before `next` in this epoch, or zero
  /// @param bytes the log's total size at `next`, or [#UNKNOWN_BYTES]
  record Position(MessageId next, HybridTs tick, long bytes) {
    static final long UNKNOWN_BYTES = -1;

    static Position startingAt(MessageId next) {
      return new Position(next, HybridTs.ZERO, UNKNOWN_BYTES);
    }
  }

  LinkProgress {
    channels = List.copyOf(channels);
  }

  /// Returns the progress of a link that needs an initial copy.
  static LinkProgress uncopied(long linkId) {
    return new LinkProgress(linkId, /* epoch= */ 0, List.of(), null, /* superseded= */ false);
  }

  /// Returns the progress of a link for which none is stored.
  static LinkProgress initial(Target target) {
    return target.starts().isEmpty()
        ? uncopied(target.id())
        : new LinkProgress(
            target.id(),
            target.id(),
            target.starts().stream().map(Position::startingAt).toList(),
            null,
            /* superseded= */ false);
  }
}
