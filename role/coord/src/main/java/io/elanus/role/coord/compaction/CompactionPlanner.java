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
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// Decides what to compact.
///
/// The reasons: many small segments of one partition, shard and schema version are merged, sizes of
/// the same magnitude together, so that a row is rewritten only a few times on its way to a full
/// segment; a segment is rewritten alone when much of it is deleted, or has expired, or when it is
/// older than a function, whose output reads have to compute until it is stored.
///
/// How much is deleted is an estimate: a delta log's entries spread evenly over the rows it may
/// concern. Only delta logs that lie wholly below the shard's checkpoint count, because deletes are
/// applied up to there, and to the horizon: what a rewrite can't apply must not ask for one. Many
/// delta logs over a segment ask for a rewrite too, but not when they delete next to nothing:
/// loading them costs less than building the index of a large segment again.
///
/// Confined to the caller.
public final class CompactionPlanner {
  private static final double FULL_RATIO = 0.8;
  private static final double NEGLIGIBLE_DELETE_RATIO = 0.02;

  /// How the plan came to be wanted.
  public enum Mode {
    AUTO,
    MANUAL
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

  /// What `rowsConcerned` said, by delta log: it looks at every segment, and is asked for by each.
  private final Map<Long, Long> affectedRowsByDelta = new TreeMap<>();

  private boolean hasDeferredWork;

  /// Rows that were deleted or have expired after `horizon` stay, for reads at an earlier moment.
  /// `collection` says when they expire; null for never.
  public CompactionPlanner(
      DataCoordConfig.Compaction config,
      CollectionSegments state,
      Mode mode,
      HybridTs horizon,
      @Nullable CollectionMeta collection) {
    this(config, state, mode, horizon, collection, delta -> affectedRows(state, delta));
  }

  /// `affectedRows` answers how many rows a delta log may delete.
  public CompactionPlanner(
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

  /// Whether [#plan] left segments out whose deleted or old rows have to stay for now.
  boolean hasDeferredWork() {
    return hasDeferredWork;
  }

  /// Plans that don't share segments and leave out those in `busy`.
  public List<CompactionPlan> plan(Set<SegmentId> busy) {
    affectedRowsByDelta.clear();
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
    List<CompactionPlan> plans = new ArrayList<>();
    for (List<SegmentMeta> group : groups.values()) {
      planGroup(group, plans);
    }
    return plans;
  }

  /// Plans that put all rows of each shard and partition in the order of a field; a place with more
  /// segments than a compaction may take is cut.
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

  private void planGroup(List<SegmentMeta> group, List<CompactionPlan> plans) {
    List<SegmentMeta> unmerged = new ArrayList<>(group);
    Map<Integer, List<SegmentMeta>> tiers = new TreeMap<>();
    for (SegmentMeta segment : group) {
      if (isSmall(segment)) {
        tiers.computeIfAbsent(tier(segment), _ -> new ArrayList<>()).add(segment);
      }
    }
    for (List<SegmentMeta> tier : tiers.values()) {
      for (List<SegmentMeta> bin : binPack(tier)) {
        plans.add(planOf(bin, null));
        unmerged.removeAll(bin);
      }
    }
    for (SegmentMeta segment : unmerged) {
      if (lacksFunctionOutput(segment) || needsRewrite(segment)) {
        plans.add(planOf(List.of(segment), null));
      }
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

  /// Up to which tick a compaction applies deletes.
  private HybridTs deleteHorizon(VChannel vchannel) {
    return HybridTs.min(state.checkpointTick(vchannel), horizon);
  }

  private boolean isSmall(SegmentMeta segment) {
    return segment.stats().rows() * 2L < config.targetRows()
        && segment.stats().sizeBytes() * 2 < config.targetBytes();
  }

  /// Magnitude of a segment's rows, in steps of four; a manual compaction doesn't tell them apart.
  private int tier(SegmentMeta segment) {
    if (mode == Mode.MANUAL) {
      return 0;
    }
    int thousands = Math.max(1, segment.stats().rows() >> 10);
    return (31 - Integer.numberOfLeadingZeros(thousands)) / 2;
  }

  private List<List<SegmentMeta>> binPack(List<SegmentMeta> tier) {
    List<List<SegmentMeta>> bins = new ArrayList<>();
    List<SegmentMeta> bin = new ArrayList<>();
    long rows = 0;
    long bytes = 0;
    for (SegmentMeta segment : tier) {
      boolean fits =
          rows + segment.stats().rows() <= config.targetRows()
              && bytes + segment.stats().sizeBytes() <= config.targetBytes()
              && bin.size() < DataCoordConfig.Compaction.MAX_INPUTS;
      if (!fits) {
        addIfWorthMerging(bin, rows, bytes, bins);
        bin = new ArrayList<>();
        rows = 0;
        bytes = 0;
      }
      bin.add(segment);
      rows += segment.stats().rows();
      bytes += segment.stats().sizeBytes();
    }
    addIfWorthMerging(bin, rows, bytes, bins);
    return bins;
  }

  private void addIfWorthMerging(
      List<SegmentMeta> bin, long rows, long bytes, List<List<SegmentMeta>> bins) {
    int minInputs = mode == Mode.MANUAL ? 2 : config.minInputs();
    boolean isFull =
        rows >= FULL_RATIO * config.targetRows() || bytes >= FULL_RATIO * config.targetBytes();
    if (bin.size() >= minInputs || (isFull && bin.size() >= 2)) {
      bins.add(bin);
    }
  }

  private boolean lacksFunctionOutput(SegmentMeta segment) {
    return collection != null
        && collection.schema().functions().stream()
            .anyMatch(function -> function.since() > segment.stats().schemaVersion());
  }

  private boolean needsRewrite(SegmentMeta segment) {
    HybridTs deleteHorizon = deleteHorizon(segment.location().vchannel());
    if (needsRewrite(segment, deleteHorizon) || hasExpired(segment, deleteHorizon)) {
      return true;
    }
    hasDeferredWork =
        hasDeferredWork
            || needsRewrite(segment, state.checkpointTick(segment.location().vchannel()));
    return false;
  }

  /// Whether nothing is left of it, as far as its statistics tell. For a client's compaction one
  /// expired row is enough, and rows that have a time of their own are always looked at.
  private boolean hasExpired(SegmentMeta segment, HybridTs deleteHorizon) {
    long ttlMs = collection == null ? 0 : collection.ttlMs();
    boolean manual = mode == Mode.MANUAL;
    String ttlField = collection == null ? null : collection.expiryField();
    if (ttlField != null) {
      return manual || hasExpiredByField(segment, ttlField, deleteHorizon);
    }
    hasDeferredWork |= ttlMs > 0;
    HybridTs written = manual ? segment.stats().minTs() : segment.stats().maxTs();
    return ttlMs > 0 && written.physicalMs() + ttlMs <= deleteHorizon.physicalMs();
  }

  /// Whether many rows have reached the time in the field `name`.
  private boolean hasExpiredByField(SegmentMeta segment, String name, HybridTs deleteHorizon) {
    FieldSchema field = Objects.requireNonNull(collection).schema().field(name);
    SegmentStats.Quintiles expiryTimes =
        field == null ? null : segment.stats().quintiles(field.id());
    if (expiryTimes == null || expiryTimes.fifths().isEmpty()) {
      return false;
    }
    hasDeferredWork = true;
    double ratio = expiryTimes.fractionAtOrBefore(deleteHorizon.physicalMs() * 1000);
    return ratio > 0 && ratio >= config.deletedRatio();
  }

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
    return mode == Mode.MANUAL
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
