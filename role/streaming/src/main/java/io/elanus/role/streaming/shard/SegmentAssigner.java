package io.elanus.role.streaming.shard;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.role.streaming.memory.WalMemory;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Assigns inserts to growing segments and selects the segments to seal. A segment is sealed after
/// the request that fills it, so it may exceed its maximum size by one request, but a transaction
/// never spans a seal.
///
/// The methods return messages to append and never modify the shard.
///
/// Immutable.
public final class SegmentAssigner {
  /// A search scans all growing rows, and a shard has a growing segment per partition. Once they
  /// have the size of this many full ones, a segment is sealed as soon as it is worth an index.
  private static final int MAX_SCANNED_SEGMENTS = 4;

  /// That limit suits a bulk load, which fills segments quickly. Otherwise the growing segments of
  /// a shard may together have the size of one full segment. Beyond that, those of this size are
  /// sealed when their inserts pause, or when they have had time to grow.
  private static final long MIN_EARLY_SEAL_BYTES = 2 << 20;

  private static final long EARLY_SEAL_IDLE_MS = 5_000;
  private static final long EARLY_SEAL_AGE_MS = 60_000;

  private final SealConfig config;
  private final long maxSegmentBytes;
  private final long maxSegmentRows;
  private final WalMemory memory;

  /// Creates an assigner whose segment size is limited by both `config` and the memory budget.
  public SegmentAssigner(SealConfig config, WalMemory memory) {
    this.config = config;
    this.memory = memory;
    this.maxSegmentBytes = Math.min(config.maxSizeBytes(), memory.maxSegmentBytes());
    // The per-row heap of a flush may take at most half of the memory-derived segment size.
    this.maxSegmentRows = memory.maxSegmentBytes() / 2 / WalMemory.WRITE_BYTES_PER_ROW;
  }

  /// Fails with the retriable `RATE_LIMIT` if `messages` need a new segment and the process has no
  /// memory for one.
  public void checkMemory(@Nullable ShardState shard, List<WalMessage> messages) {
    if (shard != null
        && memory.isMetadataFull()
        && countNewSegments(shard, messages.stream().map(WalMessage::body).toList()) > 0) {
      throw DbException.withMessageSuffix(
          ErrorCode.RATE_LIMIT,
          "there is no memory for more segments; flush or release collections, or raise "
              + MemoryBudget.SETTING
              + " and the maximum heap size");
    }
  }

  /// The message bodies with their segment ids, and the CreateSegment messages that must precede
  /// them.
  public record Assigned(List<Message> creates, List<Message> bodies) {}

  /// Returns the number of segment ids that [#assign] needs for `bodies`.
  public int countNewSegments(ShardState shard, List<Message> bodies) {
    TreeSet<PartitionId> missing = new TreeSet<>();
    for (Message body : bodies) {
      if (body instanceof Message.Insert insert && shard.segmentOf(insert.partitionId()) == null) {
        missing.add(insert.partitionId());
      }
    }
    return missing.size();
  }

  /// Assigns each insert to its partition's growing segment, creating one with an id from `ids` if
  /// there is none.
  public Assigned assign(ShardState shard, List<Message> bodies, Supplier<SegmentId> ids) {
    List<Message> creates = new ArrayList<>();
    List<Message> assigned = new ArrayList<>(bodies.size());
    TreeMap<PartitionId, SegmentId> created = new TreeMap<>();
    for (Message body : bodies) {
      if (!(body instanceof Message.Insert insert)) {
        assigned.add(body);
        continue;
      }
      PartitionId partition = insert.partitionId();
      GrowingSegmentState current = shard.segmentOf(partition);
      SegmentId segment = current == null ? created.get(partition) : current.id();
      if (segment == null) {
        segment = ids.get();
        created.put(partition, segment);
        creates.add(
            new Message.CreateSegment(
                shard.collectionId(), partition, segment, shard.schemaVersion()));
      }
      assigned.add(insert.withSegment(segment));
    }
    return new Assigned(creates, assigned);
  }

  /// Returns Flush messages for the segments that `bodies` filled. If there are none and the shard
  /// has too many unflushed bytes, seals the largest segment.
  public List<Message> sealFull(ShardState shard, List<Message> bodies) {
    TreeMap<PartitionId, GrowingSegmentState> full = new TreeMap<>();
    boolean inserted = false;
    for (Message body : bodies) {
      if (body instanceof Message.Insert insert) {
        inserted = true;
        GrowingSegmentState segment = shard.segmentOf(insert.partitionId());
        if (segment != null
            && (segment.bytes() >= maxSegmentBytes || segment.rows() >= maxSegmentRows)) {
          full.put(insert.partitionId(), segment);
        }
      }
    }
    boolean exceedsLimit = shard.growingBytes() >= config.shardGrowingBytes();
    if (inserted
        && full.isEmpty()
        && (exceedsLimit || shard.growingBytes() / MAX_SCANNED_SEGMENTS >= maxSegmentBytes)) {
      shard.growing().stream()
          .max(Comparator.comparingLong(GrowingSegmentState::bytes))
          .filter(largest -> exceedsLimit || largest.bytes() >= config.minIdleSizeBytes())
          .ifPresent(largest -> full.put(largest.partitionId(), largest));
    }
    List<Message> flushes = new ArrayList<>(full.size());
    for (GrowingSegmentState segment : full.values()) {
      flushes.add(flush(shard, segment));
    }
    return flushes;
  }

  /// Returns the segments that are idle, too old, keep too much of the log from being truncated, or
  /// make a search scan too many rows.
  ///
  /// `nowMs` is a [io.elanus.base.time.HybridTs#monotonicMs], here and in [#isIdle].
  public List<GrowingSegmentState> findStale(ShardState shard, long nowMs, long channelBytes) {
    List<GrowingSegmentState> stale = new ArrayList<>();
    boolean scansTooMuch = shard.growingBytes() >= config.maxSizeBytes();
    for (GrowingSegmentState segment : shard.growing()) {
      long idleMs = nowMs - segment.lastTick().monotonicMs();
      long ageMs = nowMs - segment.createdTick().monotonicMs();
      boolean idle =
          idleMs >= config.maxIdleTime().toMillis() && segment.bytes() >= config.minIdleSizeBytes();
      boolean holdsLog = channelBytes - segment.origin().channelBytes() >= config.maxReplayBytes();
      boolean slowsSearches =
          scansTooMuch
              && segment.bytes() >= MIN_EARLY_SEAL_BYTES
              && (idleMs >= EARLY_SEAL_IDLE_MS || ageMs >= EARLY_SEAL_AGE_MS);
      if (idle || ageMs >= config.maxLife().toMillis() || holdsLog || slowsSearches) {
        stale.add(segment);
      }
    }
    return stale;
  }

  /// Returns whether the shard has growing segments, none of which has had an insert within the
  /// idle timeout. The pauses of single partitions do not count.
  public boolean isIdle(ShardState shard, long nowMs) {
    long timeoutMs = config.idleTimeout().toMillis();
    List<GrowingSegmentState> growing = shard.growing();
    return timeoutMs > 0
        && !growing.isEmpty()
        && growing.stream().allMatch(each -> nowMs - each.lastTick().monotonicMs() >= timeoutMs);
  }

  /// Returns the segments to seal, largest first, because the node exceeds `budget`.
  public List<GrowingSegmentState> findLargestOverBudget(ChannelState state, GrowingBudget budget) {
    long excess = budget.excessBytes();
    List<GrowingSegmentState> chosen = new ArrayList<>();
    if (excess <= 0) {
      return chosen;
    }
    List<GrowingSegmentState> all = new ArrayList<>();
    for (ShardState shard : state.shards()) {
      all.addAll(shard.growing());
    }
    all.sort(
        Comparator.comparingLong(GrowingSegmentState::bytes)
            .reversed()
            .thenComparing(GrowingSegmentState::id));
    for (GrowingSegmentState segment : all) {
      if (excess <= 0 || segment.bytes() < budget.granularityBytes()) {
        break;
      }
      chosen.add(segment);
      excess -= segment.bytes();
    }
    return chosen;
  }

  /// Returns Flush messages for those of `segments` that belong to `shard`.
  public List<Message> seal(ShardState shard, List<GrowingSegmentState> segments) {
    List<Message> flushes = new ArrayList<>();
    for (GrowingSegmentState segment : segments) {
      if (shard.segment(segment.id()) != null) {
        flushes.add(flush(shard, segment));
      }
    }
    return flushes;
  }

  /// Returns Flush messages for all growing segments of `shard`.
  public List<Message> sealAll(ShardState shard) {
    List<Message> flushes = new ArrayList<>();
    for (GrowingSegmentState segment : shard.growing()) {
      flushes.add(flush(shard, segment));
    }
    return flushes;
  }

  /// Returns the sorted ids of the growing segments that contain rows.
  public static List<SegmentId> nonEmptySegmentIds(ShardState shard) {
    return shard.growing().stream()
        .filter(segment -> segment.rows() > 0)
        .map(GrowingSegmentState::id)
        .sorted(Comparator.naturalOrder())
        .toList();
  }

  private static Message flush(ShardState shard, GrowingSegmentState segment) {
    return new Message.Flush(shard.collectionId(), segment.partitionId(), segment.id());
  }
}
