package io.elanus.role.coord.compaction;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.SegmentDeletes;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SegmentMeta;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Selects the segments of one collection to compact.
///
/// Small segments with the same partition and shard are merged by size tier, so a row is rewritten
/// only a few times before it is in a full segment. A single segment is rewritten if many of its
/// rows are deleted or expired, if it stores a dropped field, or if it lacks the output of a
/// function. [LargeSegments] plans the merges beyond that size.
///
/// The *horizon* is the oldest timestamp that reads may still use. Rows deleted or expired after it
/// must be kept.
///
/// Deleted rows are taken from [SegmentDeletes], so delta logs that have not been matched cause no
/// rewrite. A segment in which no row is left at the horizon is dropped without being read.
///
/// Not thread-safe.
final class CompactionPlanner {
  /// Inputs that fill this fraction of a segment are merged even if there are only two.
  private static final double FULL_RATIO = 0.8;

  /// An automatic rewrite must remove this fraction of the segment's deleted rows.
  private static final double MIN_REMOVABLE_RATIO = 0.8;

  /// The trigger of a compaction. Manual compactions use lower thresholds.
  enum Mode {
    AUTO,
    MANUAL,

    /// Like `MANUAL`, but merges segments of any size that fit in one.
    FORCE_MERGE
  }

  /// Segments that await a backfill are kept apart, so that a failing model holds up no others.
  private record Group(VChannel vchannel, PartitionId partition, boolean needsBackfill)
      implements Comparable<Group> {
    private static final Comparator<Group> ORDER =
        Comparator.comparing(Group::vchannel)
            .thenComparing(Group::partition)
            .thenComparing(Group::needsBackfill);

    @Override
    public int compareTo(Group other) {
      return ORDER.compare(this, other);
    }
  }

  private final DataCoordConfig.Compaction config;
  private final CollectionSegments state;
  private final Mode mode;
  private final HybridTs horizon;
  private final @Nullable CollectionMeta collection;
  private boolean hasDeferredWork;

  /// Creates a planner.
  ///
  /// @param horizon rows deleted or expired after this timestamp are kept for older reads
  /// @param collection supplies the TTL and the schema, or null to ignore both
  CompactionPlanner(
      DataCoordConfig.Compaction config,
      CollectionSegments state,
      Mode mode,
      HybridTs horizon,
      @Nullable CollectionMeta collection) {
    this.config = config;
    this.state = state;
    this.mode = mode;
    this.horizon = horizon;
    this.collection = collection;
  }

  /// Returns whether [#plan] skipped segments that may become eligible as the horizon advances.
  boolean hasDeferredWork() {
    return hasDeferredWork;
  }

  /// Returns disjoint plans that exclude the segments in `busy`.
  List<CompactionPlan> plan(Set<SegmentId> busy) {
    List<CompactionPlan> plans = new ArrayList<>();
    for (List<SegmentMeta> group : mergeableGroups(busy)) {
      planGroup(group, plans);
    }
    return plans;
  }

  Collection<List<SegmentMeta>> mergeableGroups(Set<SegmentId> busy) {
    Map<Group, List<SegmentMeta>> groups = new TreeMap<>();
    for (SegmentMeta meta : candidates(busy)) {
      boolean needsBackfill =
          collection != null && collection.schema().needsBackfillOf(meta.stats().schemaVersion());
      Group group =
          new Group(meta.location().vchannel(), meta.location().partitionId(), needsBackfill);
      groups.computeIfAbsent(group, _ -> new ArrayList<>()).add(meta);
    }
    return groups.values();
  }

  /// A shard can flush rows of a new schema before the catalog has it, as on a secondary whose
  /// other channels lag. Rewriting them with the catalog's schema would lose the values of new
  /// fields.
  List<SegmentMeta> candidates(Set<SegmentId> busy) {
    return state.live().stream()
        .map(SegmentRecord::meta)
        .filter(meta -> !busy.contains(meta.id()))
        .filter(meta -> collection == null || !meta.stats().isNewerThan(collection.schema()))
        .toList();
  }

  /// Returns one clustering plan per shard and partition, or several where there are more segments
  /// than one compaction accepts.
  List<CompactionPlan> planClustering(Set<SegmentId> busy, FieldId clusteringKey) {
    Map<SegmentMeta.Location, List<SegmentMeta>> groups = new LinkedHashMap<>();
    for (SegmentMeta meta : candidates(busy)) {
      groups.computeIfAbsent(meta.location(), _ -> new ArrayList<>()).add(meta);
    }
    List<CompactionPlan> plans = new ArrayList<>();
    for (List<SegmentMeta> group : groups.values()) {
      for (int from = 0; from < group.size(); from += DataCoordConfig.Compaction.MAX_INPUTS) {
        int to = Math.min(group.size(), from + DataCoordConfig.Compaction.MAX_INPUTS);
        plans.add(planOf(group.subList(from, to), clusteringKey));
      }
    }
    return plans;
  }

  /// Plans to drop the group's segments without live rows, then merges of its small segments, then
  /// single-segment rewrites among the rest.
  private void planGroup(List<SegmentMeta> all, List<CompactionPlan> plans) {
    List<SegmentMeta> group = new ArrayList<>();
    for (SegmentMeta segment : all) {
      if (hasNoLiveRows(segment)) {
        plans.add(planOf(List.of(segment), /* sortedBy= */ null));
      } else {
        group.add(segment);
      }
    }
    List<SegmentMeta> unmerged = new ArrayList<>(group);
    for (List<SegmentMeta> bin : mode == Mode.FORCE_MERGE ? packTightly(group) : packTiers(group)) {
      plans.add(planOf(bin, /* sortedBy= */ null));
      unmerged.removeAll(bin);
    }
    for (SegmentMeta segment : unmerged) {
      if (lacksFunctionOutput(segment) || storesDroppedField(segment) || needsRewrite(segment)) {
        plans.add(planOf(List.of(segment), /* sortedBy= */ null));
      }
    }
  }

  private List<List<SegmentMeta>> packTiers(List<SegmentMeta> group) {
    Map<Integer, List<SegmentMeta>> tiers = new TreeMap<>();
    for (SegmentMeta segment : group) {
      // Once its deletes are old enough it is dropped, but the lowest tier must stay short
      // meanwhile.
      boolean isDoomed = tier(segment) > 0 && deletesOf(segment).rows() == segment.stats().rows();
      if (isSmall(segment) && !isDoomed) {
        tiers.computeIfAbsent(tier(segment), _ -> new ArrayList<>()).add(segment);
      }
    }
    if (mode == Mode.AUTO) {
      tiers.computeIfPresent(0, (_, lowest) -> withoutDominant(lowest));
    }
    return tiers.values().stream().flatMap(tier -> binPack(tier).stream()).toList();
  }

  /// Removes the largest segment while it is larger than all others together. The lowest tier has
  /// no minimum size, so every few tiny flushes would otherwise rewrite all its rows.
  private static List<SegmentMeta> withoutDominant(List<SegmentMeta> tier) {
    List<SegmentMeta> bySize = new ArrayList<>(tier);
    bySize.sort(Comparator.comparingLong(segment -> segment.stats().sizeBytes()));
    long bytes = tier.stream().mapToLong(segment -> segment.stats().sizeBytes()).sum();
    while (!bySize.isEmpty() && 2 * bySize.getLast().stats().sizeBytes() > bytes) {
      bytes -= bySize.removeLast().stats().sizeBytes();
    }
    bySize.sort(Comparator.comparing(SegmentMeta::id));
    return bySize;
  }

  /// Packs by first-fit decreasing, and returns the bins with more than one segment.
  private List<List<SegmentMeta>> packTightly(List<SegmentMeta> group) {
    List<SegmentMeta> sorted = new ArrayList<>(group);
    sorted.sort(Comparator.comparingLong(segment -> -segment.stats().sizeBytes()));
    List<Bin> bins = new ArrayList<>();
    for (SegmentMeta segment : sorted) {
      Bin bin = bins.stream().filter(each -> each.fits(segment)).findFirst().orElse(null);
      if (bin == null) {
        bin = new Bin();
        bins.add(bin);
      }
      bin.add(segment);
    }
    return bins.stream().map(bin -> bin.segments).filter(bin -> bin.size() >= 2).toList();
  }

  /// The inputs of one merge.
  private final class Bin {
    final List<SegmentMeta> segments = new ArrayList<>();
    long rows;
    long bytes;

    boolean fits(SegmentMeta segment) {
      return rows + segment.stats().rows() <= config.targetRows()
          && bytes + segment.stats().sizeBytes() <= config.targetBytes()
          && segments.size() < DataCoordConfig.Compaction.MAX_INPUTS;
    }

    void add(SegmentMeta segment) {
      segments.add(segment);
      rows += segment.stats().rows();
      bytes += segment.stats().sizeBytes();
    }

    boolean isWorthMerging() {
      boolean isFull =
          rows >= FULL_RATIO * config.targetRows() || bytes >= FULL_RATIO * config.targetBytes();
      return segments.size() >= (isFull || mode != Mode.AUTO ? 2 : config.minInputs());
    }
  }

  CompactionPlan planOf(List<SegmentMeta> inputs, @Nullable FieldId sortedBy) {
    HybridTs readTs = deleteHorizon(inputs.getFirst().location().vchannel());
    // The horizon can move back, as when an iterator pins an old timestamp. The rows that an input
    // has already lost do not return, so the output must not claim to be readable earlier.
    for (SegmentMeta input : inputs) {
      readTs = HybridTs.max(readTs, input.deletesAppliedTs());
    }
    return new CompactionPlan(
        inputs.getFirst().location(),
        // The build of the output's indexes expects the rows of its inputs in this order.
        inputs.stream().map(SegmentMeta::id).sorted().toList(),
        readTs,
        sortedBy,
        inputs.stream().allMatch(this::hasNoLiveRows));
  }

  /// Returns the tick up to which a compaction applies deletes.
  private HybridTs deleteHorizon(VChannel vchannel) {
    return HybridTs.min(state.checkpointTick(vchannel), horizon);
  }

  /// Returns whether the segment is below half of the target size in both rows and bytes.
  private boolean isSmall(SegmentMeta segment) {
    return segment.stats().rows() * 2L < config.targetRows()
        && segment.stats().sizeBytes() * 2 < config.targetBytes();
  }

  /// Returns the size tier; tiers differ by a factor of four in rows. Manual mode has one tier.
  private int tier(SegmentMeta segment) {
    if (mode != Mode.AUTO) {
      return 0;
    }
    int thousands = Math.max(1, segment.stats().rows() >> 10);
    return (31 - Integer.numberOfLeadingZeros(thousands)) / 2; // floor(log4(thousands))
  }

  /// Packs the segments in order into bins of at most the target size, and returns the bins that
  /// are worth merging.
  private List<List<SegmentMeta>> binPack(List<SegmentMeta> tier) {
    List<List<SegmentMeta>> bins = new ArrayList<>();
    Bin bin = new Bin();
    for (SegmentMeta segment : tier) {
      if (!bin.fits(segment)) {
        // The bin cannot grow, so waiting for more segments would leave these unmerged for good.
        if (bin.segments.size() >= 2) {
          bins.add(bin.segments);
        }
        bin = new Bin();
      }
      bin.add(segment);
    }
    if (bin.isWorthMerging()) {
      bins.add(bin.segments);
    }
    return bins;
  }

  boolean lacksFunctionOutput(SegmentMeta segment) {
    return collection != null
        && collection.schema().functions().stream()
            .anyMatch(function -> function.since() > segment.stats().schemaVersion());
  }

  boolean storesDroppedField(SegmentMeta segment) {
    return collection != null && segment.stats().storesDroppedField(collection.schema());
  }

  private SegmentDeletes deletesOf(SegmentMeta segment) {
    return Objects.requireNonNull(state.record(segment.id())).knownDeletes();
  }

  private boolean hasNoLiveRows(SegmentMeta segment) {
    HybridTs deleteHorizon = deleteHorizon(segment.location().vchannel());
    SegmentDeletes deletes = deletesOf(segment);
    SegmentStats.Quintiles expiryTimes = expiryTimesOf(segment);
    return (deletes.rows() == segment.stats().rows()
            && deletes.quantiles().stream().allMatch(deleteHorizon::isAtLeast))
        || hasExpired(segment.stats().maxTs(), deleteHorizon)
        || (expiryTimes != null && expiryTimes.fractionAtOrBefore(microsOf(deleteHorizon)) >= 1);
  }

  /// Returns whether deletes or expiry justify a rewrite now. Sets `hasDeferredWork` if they may
  /// later.
  private boolean needsRewrite(SegmentMeta segment) {
    HybridTs deleteHorizon = deleteHorizon(segment.location().vchannel());
    return mode == Mode.AUTO
        ? hasManyDeletedRows(segment, deleteHorizon) || hasManyExpiredRows(segment, deleteHorizon)
        : hasDeletedRows(segment, deleteHorizon)
            || mayHaveExpiredRows(segment, deleteHorizon)
            // A longer TTL may have brought back rows that a backfill skipped.
            || segment.stats().backfilledRows() > 0;
  }

  /// A rewrite waits while many of the deletes are too recent to apply, since another one would
  /// follow soon. If all rows are deleted, as at the tail of a queue, it is not needed at all.
  private boolean hasManyDeletedRows(SegmentMeta segment, HybridTs deleteHorizon) {
    SegmentDeletes deletes = deletesOf(segment);
    int rows = segment.stats().rows();
    int removable = deletes.rowsUpTo(deleteHorizon);
    hasDeferredWork |= reachesThreshold((double) deletes.rows() / rows);
    return reachesThreshold((double) removable / rows)
        && removable >= MIN_REMOVABLE_RATIO * deletes.rows()
        && deletes.rows() < rows;
  }

  /// Only a TTL field causes automatic rewrites. With a collection TTL, the remaining rows expire
  /// within that time, and the segment is then dropped.
  private boolean hasManyExpiredRows(SegmentMeta segment, HybridTs deleteHorizon) {
    hasDeferredWork |= collection != null && collection.ttlMs() > 0;
    SegmentStats.Quintiles expiryTimes = expiryTimesOf(segment);
    if (expiryTimes == null || expiryTimes.fifths().isEmpty()) {
      return false;
    }
    hasDeferredWork = true;
    return reachesThreshold(expiryTimes.fractionAtOrBefore(microsOf(deleteHorizon)));
  }

  private boolean reachesThreshold(double garbageRatio) {
    return garbageRatio > 0 && garbageRatio >= config.deletedRatio();
  }

  private boolean hasDeletedRows(SegmentMeta segment, HybridTs deleteHorizon) {
    SegmentDeletes deletes = deletesOf(segment);
    return deletes.rows() > 0
        && deletes.logs().stream()
            .map(state::delta)
            .anyMatch(delta -> delta != null && deleteHorizon.isAtLeast(delta.minTs()));
  }

  private boolean mayHaveExpiredRows(SegmentMeta segment, HybridTs deleteHorizon) {
    if (collection == null || collection.expiryField() == null) {
      return hasExpired(segment.stats().minTs(), deleteHorizon);
    }
    SegmentStats.Quintiles expiryTimes = expiryTimesOf(segment);
    return expiryTimes == null || expiryTimes.mayHaveAtOrBefore(microsOf(deleteHorizon));
  }

  /// Returns whether a row written at `written` has expired by the collection's TTL.
  private boolean hasExpired(HybridTs written, HybridTs deleteHorizon) {
    long ttlMs = collection == null ? 0 : collection.ttlMs();
    return ttlMs > 0 && deleteHorizon.physicalMs() - written.physicalMs() >= ttlMs;
  }

  /// Returns the distribution of the TTL field, or null if there is none or it was not recorded.
  private SegmentStats.@Nullable Quintiles expiryTimesOf(SegmentMeta segment) {
    if (collection == null) {
      return null;
    }
    String name = collection.expiryField();
    FieldSchema field = name == null ? null : collection.schema().field(name);
    return field == null ? null : segment.stats().quintiles(field.id());
  }

  private static long microsOf(HybridTs ts) {
    return TimeUnit.MILLISECONDS.toMicros(ts.physicalMs());
  }
}
