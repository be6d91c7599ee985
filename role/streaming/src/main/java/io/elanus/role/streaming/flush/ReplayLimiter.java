package io.elanus.role.streaming.flush;

import io.elanus.base.id.MessageId;
import io.elanus.role.streaming.recovery.LogSizes;
import io.elanus.role.streaming.recovery.ReplayHorizon;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;

/// Advances the [ReplayHorizon] when little unflushed data keeps much flushed data in the replay.
///
/// Each growing segment, delete buffer and saved flush point retains the log from its position on,
/// and has an allowance of bytes that expresses the cost of flushing it. The oldest of them are due
/// once flushing them would shorten the replay by a full segment more than their allowances. A bulk
/// load thus causes at most one early flush of a neighbor for each of its own, and segments that
/// fill side by side become large, however many they are.
///
/// Confined to the flusher's event loop.
final class ReplayLimiter {
  /// The allowance per unflushed byte, up to a quarter of a full segment. A larger segment is worth
  /// an index, and so no more costly to flush.
  private static final int ALLOWANCE_FACTOR = 4;

  /// The same for a segment that still receives rows, and whose own shard has written most of what
  /// it retains. A small partition of a bulk load can then reach that quarter within 2 GB of the
  /// log.
  private static final int OWN_LOAD_ALLOWANCE_FACTOR = 128;

  /// Sets the least allowance, that of a flush point, so that a load saves no more of them than
  /// this per segment.
  private static final int FLUSH_POINTS_PER_SEGMENT = 256;

  /// Spares a channel with many shards a check after each small delivery.
  private static final int CHECKS_PER_SEGMENT = 16;

  private final ReplayHorizon horizon;
  private final LogSizes sizes;
  private final Collection<ShardFlushState> shards;
  private final long segmentBytes;

  /// The position of the last check, or NONE if the next one must not be skipped.
  private MessageId checked = MessageId.NONE;

  /// Something that retains the log from `position` on.
  private record Hold(MessageId position, long allowanceBytes) {}

  /// Creates a limiter for `shards`, a live view of the flusher's shards.
  ReplayLimiter(ReplayHorizon horizon, Collection<ShardFlushState> shards, long segmentBytes) {
    this.segmentBytes = segmentBytes;
    this.horizon = horizon;
    this.sizes = horizon.sizes();
    this.shards = shards;
  }

  /// Makes the next [#advanceHorizon] check, even if little has been consumed since the last.
  void onFlush() {
    checked = MessageId.NONE;
  }

  /// Returns whether the horizon has advanced.
  ///
  /// @param retention the first position that a replay needs
  /// @param next the first position that the flusher has not consumed
  boolean advanceHorizon(MessageId retention, MessageId next) {
    if (!checked.isNone()
        && sizes.bytesBetween(checked, next) < segmentBytes / CHECKS_PER_SEGMENT) {
      return false;
    }
    checked = next;
    sizes.forgetBefore(retention);
    if (sizes.bytesBetween(retention, next) <= segmentBytes) {
      return false;
    }
    List<Hold> holds = holdsBetween(horizon.position(), next);
    MessageId lastDue = MessageId.NONE;
    long bestGain = segmentBytes;
    long allowances = 0;
    for (int i = 0; i < holds.size(); i++) {
      allowances += holds.get(i).allowanceBytes();
      MessageId start = i + 1 < holds.size() ? holds.get(i + 1).position() : next;
      long gain = sizes.bytesBetween(holds.getFirst().position(), start) - allowances;
      if (gain > bestGain) {
        bestGain = gain;
        lastDue = holds.get(i).position();
      }
    }
    if (lastDue.isNone()) {
      return false;
    }
    horizon.advanceTo(lastDue.next());
    return true;
  }

  /// Returns the holds in log order. Those before `from` are due already.
  private List<Hold> holdsBetween(MessageId from, MessageId to) {
    List<Hold> holds = new ArrayList<>();
    for (ShardFlushState shard : shards) {
      holds.add(holdOf(shard.savedPosition(), /* unflushedBytes= */ 0, ALLOWANCE_FACTOR));
      DeltaBuffer deltas = shard.deltas();
      if (!deltas.isEmpty()) {
        holds.add(holdOf(deltas.firstPosition(), deltas.bytes(), ALLOWANCE_FACTOR));
      }
      for (SegmentBuffer buffer : shard.buffers()) {
        MessageId first = buffer.firstPosition();
        boolean isOwnLoad =
            2 * shard.bytesInsertedSince(buffer) > sizes.bytesBetween(first, to)
                && shard.bytesInsertedSinceLatest(buffer) < segmentBytes;
        holds.add(
            holdOf(
                first, buffer.bytes(), isOwnLoad ? OWN_LOAD_ALLOWANCE_FACTOR : ALLOWANCE_FACTOR));
      }
    }
    holds.removeIf(hold -> from.isAfter(hold.position()) || !to.isAfter(hold.position()));
    holds.sort(Comparator.comparing(Hold::position));
    return holds;
  }

  private Hold holdOf(MessageId position, long unflushedBytes, int factor) {
    long bytes = factor * Math.min(unflushedBytes, segmentBytes / 4);
    return new Hold(position, Math.max(bytes, segmentBytes / FLUSH_POINTS_PER_SEGMENT));
  }
}
