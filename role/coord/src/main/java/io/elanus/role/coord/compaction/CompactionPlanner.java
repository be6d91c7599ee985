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
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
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
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// Selects the segments of one collection to compact.
///
/// Small segments with the same partition, shard and schema version are merged by size tier, so a
/// row is rewritten only a few times before it is in a full segment. A single segment is rewritten
/// if many of its rows are deleted or expired, or if it predates a BM25 or MinHash function, so
/// that its output is stored instead of computed by reads.
///
/// The *horizon* is the oldest timestamp that reads may still use. Rows deleted or expired after it
/// must be kept.
///
/// The deleted ratio is estimated by assuming that a delta log's entries are spread evenly over the
/// rows that it may affect. Only delta logs entirely below both the checkpoint and the horizon
/// count, because a rewrite could not apply the others. A large number of delta logs also triggers
/// a rewrite. That threshold is higher if they delete almost nothing, since loading them is cheaper
/// than rebuilding a large index.
///
/// Not thread-safe.
final class CompactionPlanner {
  /// Inputs that fill this fraction of a segment are merged even if there are only two.
  private static final double FULL_RATIO = 0.8;

  private static final double NEGLIGIBLE_DELETE_RATIO = 0.02;

  /// The trigger of a compaction. Manual compactions use lower thresholds.
  enum Mode {
    AUTO,
    MANUAL,

    /// Like `MANUAL`, but merges segments of any size that fit in one.
    FORCE_MERGE
  }

  private record Group(VChannel vchannel, PartitionId partition, int schemaVersion)
      implements Comparable<Group> {
    private static final Comparator<Group> ORDER =
        Comparator.comparing(Group::vchannel)
            .thenComparing(Group::partition)
            .thenComparingInt(Group::schemaVersion);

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
  private final ToLongFunction<DeltaLogMeta> affectedRows;

  /// Caches `affectedRows` by delta log id. Without it, planning takes time quadratic in the number
  /// of segments.
  private final Map<Long, Long> affectedRowsByDelta = new TreeMap<>();

  private boolean hasDeferredWork;
  private boolean awaitsCheckpoint;

  /// Creates a planner.
  ///
  /// @param horizon rows deleted or expired after this timestamp are kept for older reads
  /// @param collection supplies the TTL and the functions, or null to ignore both
  CompactionPlanner(
      DataCoordConfig.Compaction config,
      CollectionSegments state,
      Mode mode,
      HybridTs horizon,
      @Nullable CollectionMeta collection) {
    this(config, state, mode, horizon, collection, delta -> affectedRows(state, delta));
  }

  /// Creates a planner with a custom count of the rows that a delta log may affect, for tests.
  CompactionPlanner(
      DataCoordConfig.Compaction config,
      CollectionSegments state,
      Mode mode,
      HybridTs horizon,
      @Nullable CollectionMeta collection,
      ToLongFunction<DeltaLogMeta> affectedRows) {
    this.config = config;
    this.state = state;
    this.mode = mode;
    this.horizon = horizon;
    this.collection = collection;
    this.affectedRows = affectedRows;
  }

  /// Returns whether [#plan] skipped segments that may become eligible as the horizon advances.
  boolean hasDeferredWork() {
    return hasDeferredWork;
  }

  /// Returns whether [#plan] skipped a rewrite only because a shard's checkpoint is behind the
  /// deletes. A small growing segment can hold it back for a day.
  boolean awaitsCheckpoint() {
    return awaitsCheckpoint;
  }

  /// Returns disjoint plans that exclude the segments in `busy`.
  List<CompactionPlan> plan(Set<SegmentId> busy) {
    affectedRowsByDelta.clear();
    List<CompactionPlan> plans = new ArrayList<>();
    for (List<SegmentMeta> group : mergeableGroups(busy)) {
      planGroup(group, plans);
    }
    return plans;
  }

  private Collection<List<SegmentMeta>> mergeableGroups(Set<SegmentId> busy) {
    Map<Group, List<SegmentMeta>> groups = new TreeMap<>();
    for (SegmentRecord record : state.live()) {
      SegmentMeta meta = record.meta();
      if (!busy.contains(record.id())) {
        Group group =
            new Group(
                meta.location().vchannel(),
                meta.location().partitionId(),
                meta.stats().schemaVersion());
        groups.computeIfAbsent(group, _ -> new ArrayList<>()).add(meta);
      }
    }
    return groups.values();
  }

  /// Returns one clustering plan per shard and partition, or several where there are more segments
  /// than one compaction accepts.
  List<CompactionPlan> planClustering(Set<SegmentId> busy, FieldId clusteringKey) {
    Map<SegmentMeta.Location, List<SegmentMeta>> groups = new LinkedHashMap<>();
    for (SegmentRecord record : state.live()) {
      if (!busy.contains(record.id())) {
        groups.computeIfAbsent(record.meta().location(), _ -> new ArrayList<>()).add(record.meta());
      }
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

  /// Plans merges of the group's small segments, then single-segment rewrites among the rest.
  private void planGroup(List<SegmentMeta> group, List<CompactionPlan> plans) {
    List<SegmentMeta> unmerged = new ArrayList<>(group);
    for (List<SegmentMeta> bin : mode == Mode.FORCE_MERGE ? packTightly(group) : packTiers(group)) {
      plans.add(planOf(bin, /* sortedBy= */ null));
      unmerged.removeAll(bin);
    }
    for (SegmentMeta segment : unmerged) {
      if (lacksFunctionOutput(segment) || needsRewrite(segment)) {
        plans.add(planOf(List.of(segment), /* sortedBy= */ null));
      }
    }
  }

  private List<List<SegmentMeta>> packTiers(List<SegmentMeta> group) {
    Map<Integer, List<SegmentMeta>> tiers = new TreeMap<>();
    for (SegmentMeta segment : group) {
      if (isSmall(segment)) {
        tiers.computeIfAbsent(tier(segment), _ -> new ArrayList<>()).add(segment);
      }
    }
    return tiers.values().stream().flatMap(tier -> binPack(tier).stream()).toList();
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

  private CompactionPlan planOf(List<SegmentMeta> inputs, @Nullable FieldId sortedBy) {
    HybridTs readTs = deleteHorizon(inputs.getFirst().location().vchannel());
    for (SegmentMeta input : inputs) {
      readTs = HybridTs.max(readTs, input.deletesAppliedTs());
    }
    return new CompactionPlan(
        inputs.getFirst().location(),
        inputs.stream().map(SegmentMeta::id).toList(),
        readTs,
        sortedBy);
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

  private boolean lacksFunctionOutput(SegmentMeta segment) {
    return collection != null
        && collection.schema().functions().stream()
            .anyMatch(function -> function.since() > segment.stats().schemaVersion());
  }

  /// Returns whether deletes or expiry justify a rewrite now. Sets `hasDeferredWork` if they may
  /// later.
  private boolean needsRewrite(SegmentMeta segment) {
    HybridTs deleteHorizon = deleteHorizon(segment.location().vchannel());
    if (needsRewrite(segment, deleteHorizon) || hasExpired(segment, deleteHorizon)) {
      return true;
    }
    if (needsRewrite(segment, HybridTs.MAX)) {
      hasDeferredWork = true;
      awaitsCheckpoint = awaitsCheckpoint || needsRewrite(segment, horizon);
    }
    return false;
  }

  /// Returns whether expiry justifies a rewrite. With a collection TTL, an automatic compaction
  /// requires all rows to have expired, and a manual one at least one row. With a TTL field, a
  /// manual compaction always rewrites.
  private boolean hasExpired(SegmentMeta segment, HybridTs deleteHorizon) {
    long ttlMs = collection == null ? 0 : collection.ttlMs();
    boolean manual = mode != Mode.AUTO;
    String ttlField = collection == null ? null : collection.expiryField();
    if (ttlField != null) {
      return manual || hasExpiredByField(segment, ttlField, deleteHorizon);
    }
    hasDeferredWork |= ttlMs > 0;
    HybridTs written = manual ? segment.stats().minTs() : segment.stats().maxTs();
    return ttlMs > 0 && written.physicalMs() + ttlMs <= deleteHorizon.physicalMs();
  }

  /// Returns whether the ratio of rows expired by the TTL field `name` has reached the threshold.
  private boolean hasExpiredByField(SegmentMeta segment, String name, HybridTs deleteHorizon) {
    FieldSchema field = Objects.requireNonNull(collection).schema().field(name);
    SegmentStats.Quintiles expiryTimes =
        field == null ? null : segment.stats().quintiles(field.id());
    if (expiryTimes == null || expiryTimes.fifths().isEmpty()) {
      return false;
    }
    hasDeferredWork = true;
    double ratio =
        expiryTimes.fractionAtOrBefore(TimeUnit.MILLISECONDS.toMicros(deleteHorizon.physicalMs()));
    return ratio > 0 && ratio >= config.deletedRatio();
  }

  /// Returns whether the delta logs up to `deleteHorizon` justify a rewrite. If they delete almost
  /// nothing, their number must exceed the square of `maxDeltas`.
  private boolean needsRewrite(SegmentMeta segment, HybridTs deleteHorizon) {
    List<DeltaLogMeta> applicable =
        state.deltasFor(segment).stream().filter(d -> deleteHorizon.isAtLeast(d.maxTs())).toList();
    if (applicable.isEmpty()) {
      return false;
    }
    double ratio = 0;
    for (DeltaLogMeta delta : applicable) {
      long rows =
          affectedRowsByDelta.computeIfAbsent(delta.id(), _ -> affectedRows.applyAsLong(delta));
      ratio += delta.entries() / (double) Math.max(1, rows);
    }
    return mode != Mode.AUTO
        || ratio > config.deletedRatio()
        || (applicable.size() > config.maxDeltas() && ratio > NEGLIGIBLE_DELETE_RATIO)
        || applicable.size() > (long) config.maxDeltas() * config.maxDeltas();
  }

  private static long affectedRows(CollectionSegments state, DeltaLogMeta delta) {
    return state.live().stream()
        .map(SegmentRecord::meta)
        .filter(meta -> CollectionSegments.mayDeleteFrom(delta, meta))
        .mapToLong(meta -> meta.stats().rows())
        .sum();
  }
}
