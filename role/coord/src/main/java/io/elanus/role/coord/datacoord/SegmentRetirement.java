package io.elanus.role.coord.datacoord;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.gc.GarbageCollector;
import io.elanus.role.coord.index.IndexBuilds;
import io.elanus.role.coord.runner.TaskRunner;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentCatalog;
import io.elanus.role.coord.segment.SegmentListener;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.SegmentUsage;
import io.elanus.role.coord.task.Coalescer;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Marks segments as dropped and detaches index files once they are no longer needed. The
/// [GarbageCollector] deletes the files afterwards.
///
/// Every operation derives its work from the catalogs, so it is idempotent and can be repeated
/// after a restart.
///
/// Confined to the coordinator's data loop.
final class SegmentRetirement {
  private static final Logger log = LoggerFactory.getLogger(SegmentRetirement.class);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(5);

  /// Keeps a transaction within the operation limit of the metadata store.
  private static final int MAX_RECORDS_PER_TXN = 48;

  private final DataLoop loop;
  private final CatalogView catalog;
  private final SegmentCatalog segments;
  private final IndexBuilds indexing;
  private final TaskRunner runner;
  private final GarbageCollector gc;
  private final SegmentListener listener;
  private final SegmentUsage usage;
  private final Coalescer<CollectionId> replacedScans;

  SegmentRetirement(
      SchedulerDeps deps,
      IndexBuilds indexing,
      TaskRunner runner,
      GarbageCollector gc,
      SegmentListener listener,
      SegmentUsage usage) {
    this.loop = deps.loop();
    this.catalog = deps.catalog();
    this.segments = deps.segments();
    this.indexing = indexing;
    this.runner = runner;
    this.gc = gc;
    this.listener = listener;
    this.usage = usage;
    this.replacedScans = new Coalescer<>(deps.loop(), segments::recordCount, this::dropReplacedNow);
  }

  /// Cancels the tasks of a dropped collection and schedules the removal of its data.
  void dropCollection(CollectionId id) {
    runner.cancelObsolete(id);
    gc.collectionDropped(id);
  }

  /// Returns the record for a new segment: live, or dropped if its shard was truncated or its
  /// partition dropped while it was being written.
  SegmentRecord initialRecord(CollectionSegments state, SegmentMeta segment) {
    SegmentRecord record = SegmentRecord.live(segment);
    return isObsolete(state, segment) ? record.dropped() : record;
  }

  /// Drops the segments that were truncated or whose partition was dropped.
  void dropObsolete(CollectionId id) {
    if (catalog.storedCollection(id) == null) {
      return;
    }
    rewrite(
        id,
        record -> !record.isDropped() && isObsolete(segments.of(id), record.meta()),
        SegmentRecord::dropped,
        () -> {
          runner.cancelObsolete(id);
          listener.notifyAllShards(catalog.collection(id));
          gc.collect(id);
        },
        () -> dropObsolete(id));
  }

  /// Replaces the records that match `isDue` by the result of `next`, which must not match. Runs
  /// `afterEach` after each transaction.
  ///
  /// @param restart repeats the whole operation after the store has rejected a transaction, because
  ///   no later event may call for it
  private void rewrite(
      CollectionId id,
      Predicate<SegmentRecord> isDue,
      UnaryOperator<SegmentRecord> next,
      Runnable afterEach,
      Runnable restart) {
    CompletableFuture<?> written =
        segments.changeThen(
            id,
            (state, change) -> {
              List<SegmentRecord> due =
                  state.records().stream().filter(isDue).limit(MAX_RECORDS_PER_TXN).toList();
              due.forEach(record -> change.put(next.apply(record)));
              return !due.isEmpty();
            },
            () -> {
              afterEach.run();
              rewrite(id, isDue, next, afterEach, restart);
            });
    Futures.onComplete(
        written,
        (_, failure) -> {
          if (failure != null) {
            log.atWarn()
                .addKeyValue("collection", id)
                .log(
                    "failed to retire segments or index files, retrying: {}",
                    Futures.errorOf(failure).getMessage());
            loop.schedule(RETRY_DELAY, restart);
          }
        });
  }

  /// Returns whether a collection truncation covers all rows of the segment, or its partition was
  /// dropped.
  private boolean isObsolete(CollectionSegments state, SegmentMeta segment) {
    if (state.truncationTick(segment.location().vchannel()).isAtLeast(segment.stats().maxTs())) {
      return true;
    }
    CollectionMeta collection = catalog.storedCollection(segment.location().collectionId());
    return collection != null && collection.partition(segment.location().partitionId()) == null;
  }

  /// Drops the compaction inputs that are no longer in use.
  void dropReplaced(CollectionId id) {
    replacedScans.request(id);
  }

  private void dropReplacedNow(CollectionId id) {
    if (segments.of(id).records().stream().anyMatch(record -> isRetirable(id, record))) {
      rewrite(
          id,
          record -> isRetirable(id, record),
          SegmentRecord::dropped,
          () -> gc.collect(id),
          () -> dropReplaced(id));
    }
  }

  private boolean isRetirable(CollectionId id, SegmentRecord record) {
    return record.isReplaced()
        && !usage.isUsed(id, record.meta().location().vchannel(), record.id());
  }

  /// Removes dropped indexes from the segment records and discards their files.
  void detachDroppedIndexes(CollectionId id) {
    Set<IndexId> defined = definedIndexes(id);
    // An index can be created, or the collection dropped, before the change runs.
    detach(
        id,
        _ -> catalog.collection(id) != null,
        file -> !defined.contains(file.indexId()) && !definedIndexes(id).contains(file.indexId()));
  }

  private Set<IndexId> definedIndexes(CollectionId id) {
    return catalog.indexesToBuild(id).stream().map(IndexMeta::id).collect(Collectors.toSet());
  }

  /// Removes an unreadable index file from its segment's record and schedules a rebuild.
  void detachCorruptIndex(CollectionId id, SegmentId segment, String path) {
    detach(id, segment::equals, file -> file.path().equals(path));
  }

  private void detach(
      CollectionId id, Predicate<SegmentId> isInScope, Predicate<SegmentIndexMeta> isUnwanted) {
    List<String> paths = new ArrayList<>();
    rewrite(
        id,
        record ->
            isInScope.test(record.id()) && record.meta().indexes().stream().anyMatch(isUnwanted),
        record -> {
          List<SegmentIndexMeta> kept = new ArrayList<>(record.meta().indexes());
          kept.removeIf(file -> isUnwanted.test(file) && paths.add(file.path()));
          return record.withMeta(record.meta().withIndexes(kept));
        },
        () -> {
          paths.forEach(gc::discard);
          paths.clear();
          indexing.scheduleMissing(id);
          listener.notifyAllShards(catalog.collection(id));
        },
        // With new `paths`, because the files of a rejected transaction are still attached.
        () -> detach(id, isInScope, isUnwanted));
  }
}
