package io.elanus.role.coord.datacoord;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.SegmentId;
import io.elanus.role.coord.compaction.CompactionScheduler;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.gc.GarbageCollector;
import io.elanus.role.coord.index.IndexScheduler;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentCatalog;
import io.elanus.role.coord.segment.SegmentListener;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.SegmentUsage;
import io.elanus.role.coord.task.Coalescer;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;

/// Marks segments as dropped and detaches index files once they are no longer needed. The
/// [GarbageCollector] deletes the files afterwards.
///
/// Every operation derives its work from the catalogs, so it is idempotent and can be repeated
/// after a restart.
///
/// Confined to the coordinator's data loop.
final class SegmentRetirement {
  /// Keeps a transaction within the operation limit of the metadata store.
  private static final int MAX_RECORDS_PER_TXN = 48;

  private final DataLoop loop;
  private final CatalogView catalog;
  private final SegmentCatalog segments;
  private final IndexScheduler indexing;
  private final CompactionScheduler compaction;
  private final GarbageCollector gc;
  private final SegmentListener listener;
  private final SegmentUsage usage;
  private final Coalescer<CollectionId> replacedScans;

  SegmentRetirement(
      SchedulerDeps deps,
      IndexScheduler indexing,
      CompactionScheduler compaction,
      GarbageCollector gc,
      SegmentListener listener,
      SegmentUsage usage) {
    this.loop = deps.loop();
    this.catalog = deps.catalog();
    this.segments = deps.segments();
    this.indexing = indexing;
    this.compaction = compaction;
    this.gc = gc;
    this.listener = listener;
    this.usage = usage;
    this.replacedScans = new Coalescer<>(loop, segments::recordCount, this::dropReplacedNow);
  }

  /// Cancels the tasks of a dropped collection and schedules the removal of its data.
  void dropCollection(CollectionId id) {
    cancelObsoleteTasks();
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
    loop.finish(
        segments.change(
            id,
            (state, change) -> {
              int dropped = 0;
              for (SegmentRecord record : state.records()) {
                if (!record.isDropped()
                    && dropped < MAX_RECORDS_PER_TXN
                    && isObsolete(state, record.meta())) {
                  change.put(record.dropped());
                  dropped++;
                }
              }
              return dropped;
            }),
        (dropped, error) -> {
          if (error == null && dropped > 0) {
            cancelObsoleteTasks();
            listener.notifyAllShards(catalog.collection(id));
            gc.collect(id);
            dropObsolete(id); // Continue with any that did not fit in this transaction.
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

  void cancelObsoleteTasks() {
    indexing.cancelObsolete();
    compaction.cancelObsolete();
  }

  /// Drops the compaction inputs that are no longer in use.
  void dropReplaced(CollectionId id) {
    replacedScans.request(id);
  }

  private void dropReplacedNow(CollectionId id) {
    boolean any = segments.of(id).records().stream().anyMatch(record -> isRetirable(id, record));
    if (!any) {
      return;
    }
    loop.finish(
        segments.change(
            id,
            (state, change) -> {
              int dropped = 0;
              for (SegmentRecord record : state.records()) {
                if (isRetirable(id, record) && dropped < MAX_RECORDS_PER_TXN) {
                  change.put(record.dropped());
                  dropped++;
                }
              }
              return dropped;
            }),
        (dropped, error) -> {
          if (error == null && dropped > 0) {
            gc.collect(id);
            dropReplacedNow(id);
          }
        });
  }

  private boolean isRetirable(CollectionId id, SegmentRecord record) {
    return record.isReplaced()
        && !usage.isUsed(id, record.meta().location().vchannel(), record.id());
  }

  /// Removes dropped indexes from the segment records and discards their files.
  void detachDroppedIndexes(CollectionId id) {
    if (catalog.collection(id) == null) {
      return;
    }
    List<String> paths = new ArrayList<>();
    loop.finish(
        segments.change(
            id,
            (state, change) -> {
              TreeSet<IndexId> defined = new TreeSet<>();
              catalog.indexesToBuild(id).forEach(index -> defined.add(index.id()));
              int changed = 0;
              for (SegmentRecord record : state.records()) {
                List<SegmentIndexMeta> kept =
                    record.meta().indexes().stream()
                        .filter(index -> defined.contains(index.indexId()))
                        .toList();
                if (kept.size() < record.meta().indexes().size() && changed < MAX_RECORDS_PER_TXN) {
                  record.meta().indexes().stream()
                      .filter(index -> !kept.contains(index))
                      .forEach(index -> paths.add(index.path()));
                  change.put(record.withMeta(record.meta().withIndexes(kept)));
                  changed++;
                }
              }
              return changed;
            }),
        (changed, error) -> {
          if (error == null && changed > 0) {
            paths.forEach(gc::discard);
            listener.notifyAllShards(catalog.collection(id));
            detachDroppedIndexes(id);
          }
        });
  }

  /// Removes an unreadable index file from its segment's record and schedules a rebuild.
  void detachCorruptIndex(CollectionId collection, SegmentId segment, String path) {
    loop.finish(
        segments.change(
            collection,
            (state, change) -> {
              SegmentRecord record = state.record(segment);
              if (record == null) {
                return false;
              }
              List<SegmentIndexMeta> intact =
                  record.meta().indexes().stream().filter(i -> !i.path().equals(path)).toList();
              if (intact.size() < record.meta().indexes().size()) {
                change.put(record.withMeta(record.meta().withIndexes(intact)));
                return true;
              }
              return false;
            }),
        (changed, error) -> {
          if (error == null && changed) {
            gc.discard(path);
            indexing.scheduleMissing(collection);
            listener.notifyAllShards(catalog.collection(collection));
          }
        });
  }
}
