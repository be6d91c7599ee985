package io.elanus.role.coord.compaction;

import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.meta.DeltaLogMeta;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/// Selects the segments of one collection whose deletes are to be matched. A match reads all keys
/// of a segment, so delta logs accumulate until they are numerous or large, or until a compaction
/// could apply some of their deletes.
///
/// Not thread-safe.
final class DeleteMatchPlanner {
  /// A match need not wait if it reads at most this many keys per delete.
  private static final int CHEAP_KEYS_PER_DELETE = 16;

  private final DataCoordConfig.Compaction config;
  private final CollectionSegments state;
  private final HybridTs retained;
  private final Map<VChannel, Long> rowsByShard = new TreeMap<>();
  private boolean hasDeferredWork;

  /// Creates a planner.
  ///
  /// @param retained the tick up to which deletes are past the retention time; [HybridTs#MAX]
  ///   selects every segment that can be matched
  DeleteMatchPlanner(
      DataCoordConfig.Compaction config, CollectionSegments state, HybridTs retained) {
    this.config = config;
    this.state = state;
    this.retained = retained;
    for (SegmentRecord record : state.live()) {
      rowsByShard.merge(
          record.meta().location().vchannel(), (long) record.meta().stats().rows(), Long::sum);
    }
  }

  /// Returns whether [#plan] or [#needsFlush] may give another result as time passes.
  boolean hasDeferredWork() {
    return hasDeferredWork;
  }

  /// Returns the segments to match now, excluding those in `busy`.
  List<SegmentRecord> plan(Set<SegmentId> busy) {
    List<SegmentRecord> due = new ArrayList<>();
    for (SegmentRecord record : state.live()) {
      VChannel shard = record.meta().location().vchannel();
      HybridTs checkpoint = state.checkpointTick(shard);
      List<DeltaLogMeta> unmatched =
          state.deltasFor(record.meta()).stream()
              .filter(delta -> delta.maxTs().isAfter(record.knownDeletes().matchedTs()))
              .filter(delta -> checkpoint.isAtLeast(delta.maxTs()))
              .toList();
      if (unmatched.isEmpty() || busy.contains(record.id())) {
        continue;
      }
      if (unmatched.size() > config.maxDeltas()
          || entriesOf(unmatched) * CHEAP_KEYS_PER_DELETE >= rowsByShard.getOrDefault(shard, 0L)
          || unmatched.stream()
              .anyMatch(delta -> delta.segment() != null || retained.isAtLeast(delta.minTs()))) {
        due.add(record);
      } else {
        hasDeferredWork = true;
      }
    }
    return due;
  }

  /// Returns whether a shard's checkpoint is behind many delta logs, or behind enough deletes for a
  /// rewrite. A small growing segment can hold it back for a day, during which they can be neither
  /// matched nor evicted from the delegator's delete buffer.
  boolean needsFlush() {
    Map<VChannel, List<DeltaLogMeta>> blocked = new TreeMap<>();
    for (DeltaLogMeta delta : state.deltas()) {
      if (delta.maxTs().isAfter(state.checkpointTick(delta.vchannel()))) {
        blocked.computeIfAbsent(delta.vchannel(), _ -> new ArrayList<>()).add(delta);
      }
    }
    return blocked.entrySet().stream().anyMatch(e -> needsFlush(e.getKey(), e.getValue()));
  }

  private boolean needsFlush(VChannel shard, List<DeltaLogMeta> blocked) {
    long rows = rowsByShard.getOrDefault(shard, 0L);
    boolean mayJustifyRewrite = rows > 0 && entriesOf(blocked) > config.deletedRatio() * rows;
    if (blocked.size() <= config.maxDeltas() && !mayJustifyRewrite) {
      return false;
    }
    hasDeferredWork = true;
    // The checkpoint usually passes recent delta logs without a flush.
    List<DeltaLogMeta> old =
        blocked.stream().filter(delta -> retained.isAtLeast(delta.maxTs())).toList();
    return old.size() > config.maxDeltas()
        || (rows > 0 && entriesOf(old) > config.deletedRatio() * rows);
  }

  private static long entriesOf(List<DeltaLogMeta> deltas) {
    return deltas.stream().mapToLong(DeltaLogMeta::entries).sum();
  }
}
