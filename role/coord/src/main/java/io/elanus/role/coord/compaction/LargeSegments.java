package io.elanus.role.coord.compaction;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.index.IndexFilePolicy;
import io.elanus.role.coord.index.StructurePolicy;
import io.elanus.role.coord.runner.AttemptTracker;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.TaskAttempts;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Plans the merges beyond the target size, and the splits that undo them. With clustered codes,
/// fewer segments divide each list into fewer pieces, and a piece that is not in memory takes a
/// read.
///
/// A segment is *large* above one and a half times the target size. A merge at least doubles each
/// large input, so it rewrites a row at most four times. It waits for a pause in the writes unless
/// its output is full, so a continuous load is rewritten only once.
///
/// Confined to the coordinator's data loop.
final class LargeSegments {
  private static final DataCoordConfig.Compaction DEFAULTS = DataCoordConfig.DEFAULT.compaction();
  private static final long MAX_BYTES = 16L << 30;

  /// A task reserves 32 bytes of heap per row, which must fit in a memory budget of 1 GiB.
  private static final long MAX_ROWS = 3 << 20;

  /// The time after a partition's last flushed row at which its writes count as paused.
  private static final Duration PAUSE = Duration.ofMinutes(1);

  /// The time for which a failed merge limits the size of its collection's next ones.
  private static final Duration FALLBACK = Duration.ofHours(6);

  /// After this many failed compactions, a segment uses its remaining attempts for smaller ones.
  private static final int MAX_FAILURES = 3;

  /// The `inputs` of a merge, or none. It `isFull` if it had no room for further candidates.
  private record Merge(List<SegmentMeta> inputs, boolean isFull) {}

  private final CompactionDeps deps;
  private final CoordinatorDeps host;
  private final int minIndexedRows;
  private final StructurePolicy structures;
  private final Supplier<Stream<CompactionPlan>> unfinished;
  private final long largeBytes;

  /// Whether the operator has lowered the size of segments.
  private final boolean isBounded;

  /// The ticks of the flushes that clients have requested within the last [#PAUSE].
  private final Map<CollectionId, HybridTs> flushes = new TreeMap<>();

  private final Map<CollectionId, Long> fallbackBytes = new TreeMap<>();

  /// Half the size of a segment whose index could not be built. It does not expire, because each
  /// further try would cost a merge and a split.
  private final Map<CollectionId, Long> indexableBytes = new TreeMap<>();

  /// Creates a planner.
  ///
  /// @param unfinished supplies the queued and running compactions of all collections
  LargeSegments(
      CompactionDeps deps,
      CoordinatorDeps host,
      DataCoordConfig.Indexing indexing,
      Supplier<Stream<CompactionPlan>> unfinished) {
    this.deps = deps;
    this.host = host;
    this.minIndexedRows = indexing.minRows();
    this.structures =
        new StructurePolicy(
            deps.shared().catalog(), host.stores().version(), indexing.recallTarget());
    this.unfinished = unfinished;
    DataCoordConfig.Compaction config = deps.config();
    this.largeBytes = Math.max(config.targetBytes(), DEFAULTS.targetBytes()) / 2 * 3;
    this.isBounded =
        config.targetMb() < DEFAULTS.targetMb() || config.targetRows() < DEFAULTS.targetRows();
  }

  /// Takes a client's flush at `tick` as the end of a load, unless later rows follow.
  void onFlushRequested(CollectionMeta collection, HybridTs tick) {
    if (isEnabled(collection)) {
      flushes.put(collection.id(), tick);
      deps.shared().loop().schedule(PAUSE, () -> flushes.remove(collection.id(), tick));
    }
  }

  /// Returns whether the collection has a merge to make, although it may have to wait, or a large
  /// segment whose index build may yet fail.
  boolean hasWork(CollectionMeta collection, CompactionPlanner planner) {
    return hasUnindexed(collection)
        || groupsOf(collection, planner).stream()
            .anyMatch(group -> !pack(collection, group, MAX_BYTES).inputs.isEmpty());
  }

  /// Returns whether a segment is large and lacks an index, so that it will be indexed or split.
  boolean isUnindexed(CollectionMeta collection, SegmentMeta segment) {
    return isLarge(List.of(segment))
        && !hasClusteringKey(collection)
        && !isIndexed(collection, segment);
  }

  private boolean hasUnindexed(CollectionMeta collection) {
    return stateOf(collection).live().stream()
        .anyMatch(record -> isUnindexed(collection, record.meta()));
  }

  /// Returns a merge that may start now, or null.
  @Nullable CompactionPlan planMerge(
      CollectionMeta collection, CompactionPlanner planner, Set<SegmentId> busy) {
    // Until the last output is indexed, its inputs still occupy the disk.
    if (host.nodes().queryNodes().nodes().isEmpty() || hasUnindexed(collection)) {
      return null;
    }
    long maxBytes = maxBytesOf(collection);
    for (List<SegmentMeta> group : groupsOf(collection, planner)) {
      // An input without an index may have a growing copy, which would stay in memory for too long.
      List<SegmentMeta> ready =
          group.stream().filter(s -> !busy.contains(s.id()) && isIndexed(collection, s)).toList();
      Merge merge = pack(collection, ready, maxBytes);
      if (!merge.inputs.isEmpty()
          && (merge.isFull || (ready.size() == group.size() && hasPaused(collection, group)))
          && hasFreeSlot()) {
        return planner.planOf(merge.inputs, /* sortedBy= */ null);
      }
    }
    return null;
  }

  private long maxBytesOf(CollectionMeta collection) {
    List<SegmentMeta> live = stateOf(collection).live().stream().map(SegmentRecord::meta).toList();
    int queryNodes = host.nodes().queryNodes().nodes().size();
    // The other half is for the index, and for the writes until the inputs are deleted.
    long maxBytes =
        Math.min(spareDiskBytes() / 2, fallbackBytes.getOrDefault(collection.id(), MAX_BYTES));
    maxBytes = Math.min(maxBytes, indexableBytes.getOrDefault(collection.id(), MAX_BYTES));
    if (queryNodes > 1) {
      maxBytes = Math.min(maxBytes, bytesOf(live) / (2L * queryNodes)); // Keeps them balanced.
    }
    return maxBytes;
  }

  /// Halves the size of the collection's next merges if this one has failed.
  void onMergeEnded(CompactionPlan plan, @Nullable DbException error) {
    if (error == null || error.code() == ErrorCode.CANCELED) {
      return;
    }
    long half = bytesOf(inputsOf(plan)) / 2;
    fallbackBytes.put(plan.collection(), half);
    deps.shared().loop().schedule(FALLBACK, () -> fallbackBytes.remove(plan.collection(), half));
    if (AttemptTracker.isRejection(error)) {
      // Smaller compactions of the inputs may fit.
      Futures.detach(
          "resetting the attempts of a compaction", deps.runner().reset(deps.attemptsOf(plan)));
    }
  }

  /// Returns plans that divide large segments by primary key into segments of the target size,
  /// where the settings, another type of index, a new function or failed tasks call for that.
  List<CompactionPlan> planSplits(
      CollectionMeta collection, CompactionPlanner planner, Set<SegmentId> busy) {
    if (hasClusteringKey(collection)) {
      return List.of();
    }
    boolean isUnwanted =
        isBounded || denseFieldsOf(collection).anyMatch(field -> hasOtherIndex(collection, field));
    List<CompactionPlan> plans = new ArrayList<>();
    for (SegmentMeta segment : planner.candidates(busy)) {
      long sizeBytes = segment.stats().sizeBytes();
      if (isUnindexed(collection, segment) && hasFailedBuild(collection, segment)) {
        indexableBytes.merge(collection.id(), sizeBytes / 2, Math::min);
      } else if (sizeBytes <= largeBytes
          || !(isUnwanted || planner.lacksFunctionOutput(segment) || hasFailed(segment))) {
        continue;
      }
      plans.add(planner.planOf(List.of(segment), collection.schema().primaryKey().id()));
    }
    return plans;
  }

  /// Outages do not count, since the build is retried after them.
  private boolean hasFailedBuild(CollectionMeta collection, SegmentMeta segment) {
    SegmentRecord record = stateOf(collection).record(segment.id());
    return record != null
        && deps.shared().catalog().indexesToLoad(collection.id()).stream()
            .anyMatch(index -> record.attemptsOf(index.id().value()).failure() != null);
  }

  /// Returns whether an automatic compaction may start. A large one needs a slot, and disk space
  /// for the rows that it keeps.
  boolean admits(CompactionPlan plan) {
    if (!isLarge(plan)) {
      return true;
    }
    double keptBytes = 0;
    for (SegmentRecord input : deps.attemptsOf(plan).liveInputs()) {
      keptBytes += input.meta().stats().sizeBytes() * (1 - deletedRatioOf(input));
    }
    return keptBytes <= spareDiskBytes() && hasFreeSlot();
  }

  /// Expiry and a clustering key rely on segments that cover narrow ranges.
  private boolean isEnabled(CollectionMeta collection) {
    return !isBounded
        && !ReadHorizon.hasExpiry(collection)
        && !hasClusteringKey(collection)
        && denseFieldsOf(collection).findAny().isPresent()
        && denseFieldsOf(collection)
            .allMatch(field ->
                indexesOf(collection, field).findAny().isPresent()
                    && !hasOtherIndex(collection, field));
  }

  /// Returns the segments that may be merged, by shard and partition.
  private Collection<List<SegmentMeta>> groupsOf(
      CollectionMeta collection, CompactionPlanner planner) {
    if (!isEnabled(collection)) {
      return List.of();
    }
    Set<SegmentId> skipped = new TreeSet<>();
    for (SegmentRecord record : stateOf(collection).live()) {
      if (hasFailed(record.meta())
          || record.attemptsOf(TaskAttempts.COMPACTION).rejected()
          || planner.lacksFunctionOutput(record.meta())
          || deletedRatioOf(record) > 0.5) {
        skipped.add(record.id());
      }
    }
    return planner.mergeableGroups(skipped);
  }

  /// Selects the smallest segments that fit in one.
  private Merge pack(CollectionMeta collection, List<SegmentMeta> segments, long maxBytes) {
    List<SegmentMeta> bySize =
        segments.stream()
            .filter(segment -> fits(collection, List.of(segment, segment), maxBytes))
            .sorted(Comparator.comparingLong(segment -> segment.stats().sizeBytes()))
            .toList();
    int count = 0;
    while (count < bySize.size() && fits(collection, bySize.subList(0, count + 1), maxBytes)) {
      count++;
    }
    List<SegmentMeta> inputs = bySize.subList(0, count);
    while (!inputs.isEmpty()
        && isLarge(List.of(inputs.getLast()))
        && 2 * inputs.getLast().stats().sizeBytes() > bytesOf(inputs)) {
      inputs = inputs.subList(0, inputs.size() - 1);
    }
    inputs = inputs.stream().sorted(Comparator.comparing(SegmentMeta::id)).toList();
    return new Merge(isLarge(inputs) ? inputs : List.of(), /* isFull= */ count < bySize.size());
  }

  /// Only the dense vectors may exceed the default size. The other columns have 32-bit offsets, and
  /// the builds of their indexes, such as sparse ones, then need no more memory than usual.
  private static boolean fits(CollectionMeta collection, List<SegmentMeta> inputs, long maxBytes) {
    long vectorBytesPerRow =
        denseFieldsOf(collection)
            .filter(field -> !field.flags().nullable())
            .mapToLong(field -> field.type().widthBytes(field.dim()))
            .sum();
    return inputs.size() <= DataCoordConfig.Compaction.MAX_INPUTS
        && rowsOf(inputs) <= MAX_ROWS
        && bytesOf(inputs) <= maxBytes
        && bytesOf(inputs) - rowsOf(inputs) * vectorBytesPerRow <= DEFAULTS.targetBytes();
  }

  private boolean hasPaused(CollectionMeta collection, List<SegmentMeta> group) {
    HybridTs newest =
        group.stream().map(segment -> segment.stats().maxTs()).reduce(HybridTs.ZERO, HybridTs::max);
    HybridTs flush = flushes.getOrDefault(collection.id(), HybridTs.ZERO);
    HybridTs flushed = stateOf(collection).checkpointTick(group.getFirst().location().vchannel());
    return (flush.isAtLeast(newest) && flushed.isAtLeast(flush))
        || Math.abs(deps.shared().loop().wallMs() - newest.physicalMs()) >= PAUSE.toMillis();
  }

  /// One large compaction per DataNode leaves its memory and disk space to the others.
  private boolean hasFreeSlot() {
    return unfinished.get().filter(this::isLarge).count() < deps.shared().nodes().nodes().size();
  }

  private boolean isLarge(CompactionPlan plan) {
    return !plan.leavesNoRows() && bytesOf(inputsOf(plan)) > largeBytes;
  }

  /// Returns whether the segments together would be large.
  boolean isLarge(List<SegmentMeta> segments) {
    long targetRows = Math.max(deps.config().targetRows(), DEFAULTS.targetRows());
    return bytesOf(segments) > largeBytes || rowsOf(segments) / 3 * 2 > targetRows;
  }

  private boolean hasFailed(SegmentMeta segment) {
    SegmentRecord record =
        deps.shared().segments().of(segment.location().collectionId()).record(segment.id());
    return record != null && record.attemptsOf(TaskAttempts.COMPACTION).failures() >= MAX_FAILURES;
  }

  private boolean isIndexed(CollectionMeta collection, SegmentMeta segment) {
    return deps.shared().catalog().indexesToLoad(collection.id()).stream()
        .noneMatch(index -> IndexFilePolicy.isMissing(segment, index, collection, minIndexedRows));
  }

  private boolean hasOtherIndex(CollectionMeta collection, FieldSchema field) {
    return indexesOf(collection, field)
        .anyMatch(index -> !structures.isClustered(index, collection));
  }

  private Stream<IndexMeta> indexesOf(CollectionMeta collection, FieldSchema field) {
    return deps.shared().catalog().indexesToBuild(collection.id()).stream()
        .filter(index -> index.fieldId().equals(field.id()));
  }

  long spareDiskBytes() {
    return host.stores().objects().disk().spareBytes();
  }

  private CollectionSegments stateOf(CollectionMeta collection) {
    return deps.shared().segments().of(collection.id());
  }

  private List<SegmentMeta> inputsOf(CompactionPlan plan) {
    return deps.attemptsOf(plan).liveInputs().stream().map(SegmentRecord::meta).toList();
  }

  private static Stream<FieldSchema> denseFieldsOf(CollectionMeta collection) {
    return collection.schema().fields().stream()
        .filter(field -> field.type().isVector() && !field.type().isVariableWidth());
  }

  private static boolean hasClusteringKey(CollectionMeta collection) {
    return collection.schema().fields().stream().anyMatch(field -> field.flags().clusteringKey());
  }

  private static double deletedRatioOf(SegmentRecord record) {
    return (double) record.knownDeletes().rows() / record.meta().stats().rows();
  }

  private static long bytesOf(List<SegmentMeta> segments) {
    return segments.stream().mapToLong(segment -> segment.stats().sizeBytes()).sum();
  }

  private static long rowsOf(List<SegmentMeta> segments) {
    return segments.stream().mapToLong(segment -> segment.stats().rows()).sum();
  }
}
