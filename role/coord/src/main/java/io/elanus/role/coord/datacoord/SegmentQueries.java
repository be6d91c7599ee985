package io.elanus.role.coord.datacoord;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.compaction.Compactions;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.index.IndexBuilds;
import io.elanus.role.coord.index.IndexFilePolicy;
import io.elanus.role.coord.index.IndexProgress;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SegmentCatalog;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.DataCoordService.ChannelRecovery;
import io.elanus.wire.service.DataCoordService.CountRows;
import io.elanus.wire.service.DataCoordService.FindFlushState;
import io.elanus.wire.service.DataCoordService.FlushState;
import io.elanus.wire.service.DataCoordService.IndexList;
import io.elanus.wire.service.DataCoordService.ListIndexes;
import io.elanus.wire.service.DataCoordService.RowCount;
import io.elanus.wire.service.DataCoordService.SegmentList;
import io.elanus.wire.service.DataCoordService.StoredSize;
import io.elanus.wire.service.DataCoordService.StoredSizes;
import io.elanus.wire.service.StreamingService.UnflushedSegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Read-only queries over the segment catalog: flush state, row counts, sizes, index progress and
/// channel recovery. Queries by collection id throw COLLECTION_NOT_FOUND for an unknown id.
///
/// Confined to the coordinator's data loop.
record SegmentQueries(
    CatalogView catalog,
    SegmentCatalog segments,
    IndexBuilds indexing,
    Compactions compaction,
    int minIndexedRows) {

  /// Counts the rows of the live segments, and of those in `unflushed` that have not been reported
  /// since they were listed.
  RowCount countRows(CountRows request, Map<VChannel, List<UnflushedSegment>> unflushed) {
    CollectionMeta collection = requireCollection(request.collectionId());
    // Searches and queries need no such check, because a copy loads its collections last.
    if (catalog.replicationState().copyId() != 0 && !request.flushedOnly()) {
      throw DbException.invalid(
          "cannot count the rows of a cluster whose restore or initial copy is incomplete");
    }
    CollectionSegments state = segments.of(collection.id());
    // The segments of a dropped partition stay live for a moment.
    Set<PartitionId> partitions =
        collection.partitions().stream().map(PartitionMeta::id).collect(Collectors.toSet());
    Predicate<PartitionId> isCounted =
        partition ->
            request.partitionId() == null
                ? partitions.contains(partition)
                : partition.equals(request.partitionId());
    long rows = 0;
    for (SegmentRecord record : state.live()) {
      if (isCounted.test(record.meta().location().partitionId())) {
        rows += record.meta().stats().rows();
      }
    }
    for (var shard : unflushed.entrySet()) {
      for (UnflushedSegment segment : shard.getValue()) {
        // The record of a compacted segment is kept until the checkpoint has passed its rows.
        boolean isReported =
            state.record(segment.id()) != null
                || state.checkpointTick(shard.getKey()).isAtLeast(segment.lastTick());
        if (!isReported && isCounted.test(segment.partitionId())) {
          rows += segment.rows();
        }
      }
    }
    return new RowCount(rows);
  }

  StoredSizes storedSizes() {
    List<StoredSize> sizes = new ArrayList<>();
    for (CollectionMeta collection : catalog.collections()) {
      sizes.addAll(segments.of(collection.id()).sizes(collection.owner().databaseName()));
    }
    return new StoredSizes(sizes);
  }

  SegmentList liveSegments(CollectionId id) {
    CollectionMeta collection = requireCollection(id);
    return new SegmentList(
        segments.of(collection.id()).live().stream().map(this::withFinishedIndexes).toList());
  }

  IndexList indexes(ListIndexes request) {
    CollectionMeta collection = requireCollection(request.collectionId());
    IndexProgress progress =
        new IndexProgress(
            collection, segments.of(collection.id()), indexing, compaction::failureOf);
    return new IndexList(
        catalog.indexes(collection.id()).stream()
            .map(index -> progress.of(index, request.asOf()))
            .toList());
  }

  FlushState flushState(FindFlushState request) {
    @Nullable CollectionId id = request.collectionId();
    if (id.value() == 0) { // Clients that poll for a flush may send only the segment ids.
      if (request.segmentIds().isEmpty()) {
        return new FlushState(true);
      }
      id = collectionOfAny(request.segmentIds());
      if (id == null) {
        return new FlushState(false);
      }
    }
    return new FlushState(isFlushed(requireCollection(id), request));
  }

  /// Returns the collection of any of the segments, or null if none has been flushed.
  private @Nullable CollectionId collectionOfAny(List<SegmentId> segmentIds) {
    for (CollectionSegments state : segments.all()) {
      if (segmentIds.stream().anyMatch(segment -> state.record(segment) != null)) {
        return state.id();
      }
    }
    return null;
  }

  /// Returns whether every shard's checkpoint has reached the request's `flushTs`. If that is zero,
  /// checks that the listed segments have been reported instead.
  private boolean isFlushed(CollectionMeta collection, FindFlushState request) {
    CollectionSegments state = segments.of(collection.id());
    for (VChannel vchannel : collection.vchannels()) {
      if (!state.checkpointTick(vchannel).isAtLeast(request.flushTs())) {
        return false;
      }
    }
    if (!request.flushTs().equals(HybridTs.ZERO)) {
      // Every segment sealed up to flushTs was reported before the checkpoint passed it. If it has
      // no record now, it has since been compacted or dropped.
      return true;
    }
    return request.segmentIds().stream().allMatch(id -> state.record(id) != null);
  }

  List<SegmentId> liveIdsExcept(CollectionId id, List<SegmentId> sealed) {
    return segments.of(id).live().stream()
        .map(SegmentRecord::id)
        .filter(segment -> !sealed.contains(segment))
        .toList();
  }

  /// Returns the position from which to replay a channel, and the data already flushed. Replaced
  /// and dropped segments are included while a replay can encounter their rows, so that it does not
  /// treat them as growing.
  ChannelRecovery recovery(VChannel vchannel) {
    CollectionId id = VChannelLookup.collectionOf(vchannel);
    CollectionMeta collection =
        Objects.requireNonNullElseGet(catalog.storedCollection(id), () -> requireCollection(id));
    CollectionSegments state = segments.of(id);
    @Nullable ChannelCheckpoint checkpoint = state.checkpoint(vchannel);
    if (checkpoint == null) {
      checkpoint = VChannelLookup.startOf(collection, catalog.startPositions(id), vchannel);
    }
    return new ChannelRecovery(
        collection,
        checkpoint,
        state.recordsOf(vchannel).stream().map(this::withFinishedIndexes).toList(),
        state.deltasOf(vchannel));
  }

  /// Returns the segment with its finished indexes, including those that need no file.
  SegmentMeta withFinishedIndexes(SegmentRecord record) {
    CollectionId id = record.meta().location().collectionId();
    CollectionMeta collection = catalog.collection(id);
    return collection == null
        ? record.meta().withIndexes(List.of())
        : IndexFilePolicy.withFinishedIndexes(
            record.meta(),
            Stream.concat(catalog.indexesToLoad(id).stream(), catalog.shreddedIndexes(id)).toList(),
            collection,
            minIndexedRows);
  }

  /// Returns whether every index of the segment is built, needs no file, or has failed and is not
  /// worth [waiting for][Compactions#keepsInputs].
  boolean isIndexed(SegmentRecord record) {
    CollectionId id = record.meta().location().collectionId();
    CollectionMeta collection = catalog.collection(id);
    if (collection == null) {
      return true;
    }
    for (IndexMeta index : catalog.indexesToLoad(id)) {
      if (IndexFilePolicy.isMissing(record.meta(), index, collection, minIndexedRows)
          && indexing.failureOf(record, index.id()) == null) {
        return false;
      }
    }
    return !compaction.keepsInputs(collection, record);
  }

  CollectionMeta requireCollection(CollectionId id) {
    CollectionMeta collection = catalog.collection(id);
    if (collection == null) {
      throw DbException.withFields(ErrorCode.COLLECTION_NOT_FOUND, "collection", id);
    }
    return collection;
  }
}
