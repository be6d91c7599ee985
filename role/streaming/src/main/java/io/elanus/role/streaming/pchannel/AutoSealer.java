package io.elanus.role.streaming.pchannel;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.Clock;
import io.elanus.role.streaming.recovery.ReplayHorizon;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.role.streaming.shard.GrowingBudget;
import io.elanus.role.streaming.shard.GrowingSegmentState;
import io.elanus.role.streaming.shard.SegmentAssigner;
import io.elanus.role.streaming.shard.ShardState;
import io.elanus.role.streaming.timetick.TickWatermark;
import io.elanus.wire.message.Message;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/// Seals the segments of a PChannel by policy: those that are idle, too old, blocking log
/// truncation or behind the [ReplayHorizon], and the largest ones when the node exceeds its
/// [GrowingBudget].
///
/// Confined to the sequencer's event loop.
final class AutoSealer {
  /// Maximum number of seals per batch.
  private static final int MAX_SEALS = 1024;

  /// Maximum number of idle shards per check, so that their flushes do not crowd out requests.
  private static final int MAX_IDLE_SHARDS = 64;

  private final SegmentAssigner assigner;
  private final GrowingBudget growing;
  private final Clock clock;
  private final TickWatermark ticks;
  private final ReplayHorizon horizon;
  private final ChannelState confirmed;
  private long reportedBytes;
  private long appendedBytes;

  AutoSealer(
      SequencerDeps.Sealing sealing,
      Clock clock,
      TickWatermark ticks,
      ReplayHorizon horizon,
      ChannelState confirmed) {
    this.confirmed = confirmed;
    this.ticks = ticks;
    this.horizon = horizon;
    this.assigner = sealing.assigner();
    this.growing = sealing.growing();
    this.clock = clock;
  }

  /// Updates this channel's share of the node's budget.
  void reportUsage() {
    reportUsage(confirmed.growingBytes());
  }

  /// Removes the share of a closed channel from the node's budget.
  void releaseUsage() {
    reportUsage(0);
  }

  private void reportUsage(long bytes) {
    growing.add(bytes - reportedBytes);
    reportedBytes = bytes;
    appendedBytes = 0;
  }

  /// Accounts for appended bytes and returns whether segments should be sealed to free memory.
  boolean recordAppend(long bytes) {
    appendedBytes += bytes;
    if (appendedBytes < growing.granularityBytes()) {
      return false;
    }
    reportUsage();
    return growing.isExceeded();
  }

  /// Returns the segments that are due for sealing, in id order.
  List<GrowingSegmentState> segmentsToSeal(ChannelState working) {
    TreeMap<SegmentId, GrowingSegmentState> chosen = new TreeMap<>();
    for (GrowingSegmentState segment : assigner.findLargestOverBudget(working, growing)) {
      chosen.put(segment.id(), segment);
    }
    long nowMs = ticks.allocated().atMs(clock.wallMs()).monotonicMs();
    int idleShards = 0;
    MessageId firstNotDue = horizon.position();
    for (ShardState shard : working.shards()) {
      for (GrowingSegmentState segment : shard.growing()) {
        if (beginsBefore(firstNotDue, shard, segment)) {
          chosen.put(segment.id(), segment);
        }
      }
      if (idleShards < MAX_IDLE_SHARDS && assigner.isIdle(shard, nowMs)) {
        idleShards++;
        shard.growing().forEach(segment -> chosen.put(segment.id(), segment));
      }
      for (GrowingSegmentState segment : assigner.findStale(shard, nowMs, working.channelBytes())) {
        chosen.put(segment.id(), segment);
      }
    }
    return chosen.values().stream().limit(MAX_SEALS).toList();
  }

  /// Only the confirmed state knows the positions of messages.
  private boolean beginsBefore(MessageId position, ShardState shard, GrowingSegmentState segment) {
    ShardState durable = position.isNone() ? null : confirmed.shard(shard.vchannel());
    GrowingSegmentState known = durable == null ? null : durable.segment(segment.id());
    return known != null && position.isAfter(known.origin().position());
  }

  /// Adds Flush messages for the due segments to the batch while it has time ticks left.
  void stamp(BatchStamper stamper, ChannelState working) {
    List<GrowingSegmentState> chosen = segmentsToSeal(working);
    for (ShardState shard : new ArrayList<>(working.shards())) {
      List<Message> flushes = assigner.seal(shard, chosen);
      if (flushes.size() > stamper.ticksLeft()) {
        return; // The next check seals the rest.
      }
      stamper.stampSystemMessages(shard.vchannel(), flushes);
    }
  }
}
