package io.elanus.wire.service;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkCounts;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.LoadModes;
import io.elanus.wire.meta.SegmentMeta;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// The sealed segments of a QueryNode. The coordinator loads and releases them; delegators read
/// them and forward deletes.
///
/// Thread-safe.
public interface QueryNodeService {
  /// Loads a segment from the object store and applies its delta logs. Loading it again with more
  /// indexes swaps those in.
  ///
  /// @return completes once the segment is readable. Fails with `SEGMENT_LOAD_FAILED`, naming the
  ///   object, if a file is missing, corrupt or too new, or with `MEMORY_LIMIT_EXCEEDED` if
  ///   unmapped data does not fit.
  CompletableFuture<SegmentLoaded> load(CallContext context, LoadSegment request);

  /// Fetches the pages of a loaded segment that another node has in its block cache, hottest first,
  /// as far as that evicts only colder ones. One call starts requests for at most two seconds, so
  /// the caller repeats it for as long as it can wait.
  ///
  /// @return fails if the other node or the object store does. The segment stays readable.
  CompletableFuture<WarmupProgress> warm(CallContext context, WarmSegment request);

  /// Describes what the block cache has of a segment, which is nothing if that is not loaded.
  CompletableFuture<CachedPages> cachedPages(CallContext context, ListCachedPages request);

  /// Unloads segments. Idempotent. Fails with `SERVICE_UNAVAILABLE` if a coordinator with a higher
  /// epoch has listed the node's [#segments], because that one may rely on them.
  CompletableFuture<Done> release(CallContext context, ReleaseSegments request);

  /// Makes all later reads of a segment fail if its stored files are damaged in a way that this
  /// node's reads would not notice. Does nothing if it is not loaded here.
  CompletableFuture<Done> quarantine(CallContext context, SegmentMeta segment);

  /// Lists all segments on this node, including those loaded by a previous coordinator.
  CompletableFuture<HeldSegments> segments(CallContext context, ListHeldSegments request);

  /// Marks keys as deleted at their timestamps. Idempotent.
  ///
  /// @return completes once all later reads observe the deletes
  CompletableFuture<Done> applyDeletes(CallContext context, ApplyDeletes request);

  /// Runs a vector search and merges the hits of the segments. Fails with `SEGMENT_NOT_LOADED` if
  /// one of them is not on this node.
  CompletableFuture<SegmentHits> search(CallContext context, SearchSegments request);

  /// Finds or counts the rows that match a filter. Fails with `SEGMENT_NOT_LOADED` like [#search].
  CompletableFuture<SegmentRows> query(CallContext context, QuerySegments request);

  /// Collects BM25 corpus statistics from segments.
  CompletableFuture<SegmentTerms> countTerms(CallContext context, CountSegmentTerms request);

  /// Finds the terms that fuzzy words and prefixes match in segments.
  CompletableFuture<SegmentExpansions> expandTerms(CallContext context, ExpandSegmentTerms request);

  /// Reads the output fields of rows that [#search] or [#query] found. Fails with
  /// `PARAMETER_INVALID` if they exceed the output limit.
  CompletableFuture<FetchedRows> fetch(CallContext context, FetchRows request);

  /// Requests that a segment be loaded.
  ///
  /// @param segment the segment and the indexes to load
  /// @param deltas the delta logs to apply
  /// @param modes the mmap and warm-up preferences
  record LoadSegment(SegmentMeta segment, List<DeltaLogMeta> deltas, LoadModes modes) {}

  /// The number of `rows` and the `memoryBytes` of the newly loaded `segment`.
  record SegmentLoaded(SegmentId segment, long rows, long memoryBytes) {}

  /// Requests that the pages of `segment` be fetched that the node `source` has cached.
  record WarmSegment(SegmentId segment, NodeId source) {}

  /// The outcome of a [#warm] call.
  ///
  /// @param finished false if another call would fetch more
  record WarmupProgress(boolean finished) {}

  /// Requests the cached pages of `segment`.
  record ListCachedPages(SegmentId segment) {}

  /// The cached pages of a segment's data and index `files`.
  record CachedPages(List<CachedFile> files) {}

  /// The cached pages of the object `key`.
  ///
  /// @param heat for each page of 4 KiB, from 0 to 7 by its recent use, or -1 if it is not cached
  record CachedFile(String key, byte[] heat) {}

  /// Requests that `segments` be unloaded; unknown ids are ignored.
  ///
  /// @param epoch orders coordinators by their start
  record ReleaseSegments(List<SegmentId> segments, long epoch) {}

  /// Requests the node's inventory of segments.
  ///
  /// @param epoch as in [ReleaseSegments]
  /// @param withState whether to report each [HeldSegment#state]
  record ListHeldSegments(long epoch, boolean withState) {}

  /// The `id` of a loaded segment and the `location` of its rows.
  ///
  /// @param state null if it was not requested, is about to change, or exceeds the response's limit
  /// @param corruptIndexes the object keys of the indexes that were found corrupt after their load
  /// @param suspect whether it was part of a read that has met damage since the last listing
  record HeldSegment(
      SegmentId id,
      SegmentMeta.Location location,
      @Nullable SegmentState state,
      List<String> corruptIndexes,
      boolean suspect) {}

  /// The state of a loaded segment. A [#load] with the same indexes and no other delta logs would
  /// change nothing.
  ///
  /// @param indexPaths the object keys of the attached indexes
  /// @param deltas the ids of the applied delta logs
  /// @param rows as in [SegmentLoaded]
  /// @param memoryBytes as in [SegmentLoaded]
  record SegmentState(List<String> indexPaths, List<Long> deltas, long rows, long memoryBytes) {}

  /// All `segments` that are loaded on a node.
  ///
  /// @param urgent whether the node is stopping and cannot wait until others have [warmed][#warm]
  ///   their caches
  record HeldSegments(List<HeldSegment> segments, boolean urgent) {}

  /// A batch of deletes forwarded from the WAL.
  ///
  /// @param segments the candidate segments
  /// @param partition restricts the deletes to one partition, unless it is
  ///   [io.elanus.wire.message.Message.Delete#ALL_PARTITIONS]
  /// @param keys the deleted primary keys
  /// @param ticks the delete timestamp of each key
  record ApplyDeletes(
      List<SegmentId> segments, PartitionId partition, PrimaryKeys keys, long[] ticks) {

    public ApplyDeletes withSegments(List<SegmentId> newSegments) {
      return new ApplyDeletes(newSegments, partition, keys, ticks);
    }
  }

  /// The MVCC snapshot of a read. It carries the collection's state, which may have changed since
  /// the segments were loaded.
  ///
  /// @param readTs inserts and deletes up to this timestamp are visible
  /// @param truncationTick rows up to this timestamp are hidden by a truncation, or have expired on
  ///   the primary cluster
  /// @param schema the schema with which to read
  /// @param ttlMs the time to live of rows, or 0 for none
  record ReadSnapshot(
      HybridTs readTs, HybridTs truncationTick, CollectionSchema schema, long ttlMs) {}

  /// Requests that `search` run on `segments` as of `snapshot`.
  record SearchSegments(
      List<SegmentId> segments, ReadSnapshot snapshot, ReadRequest.Search search) {}

  /// The concatenated hits of all query vectors, best first within each query. Except for `counts`,
  /// all arrays and columns have one entry per hit.
  ///
  /// @param counts the number of hits of each query vector
  /// @param keys the primary keys
  /// @param scores the distances or similarities under the search's metric
  /// @param rowTs the insert timestamps, which resolve duplicates of a key
  /// @param rows the addresses for [QueryNodeService#fetch]
  /// @param groups the group values under the grouping field's id, if grouped, and
  ///   [CollectionSchema#ELEMENT] if hits are struct elements
  /// @param searched the number of visible rows that were searched
  /// @param work the work that the node did
  record SegmentHits(
      int[] counts,
      PrimaryKeys keys,
      float[] scores,
      long[] rowTs,
      RowRef[] rows,
      ColumnBatch groups,
      long searched,
      WorkCounts work) {}

  /// The address of a row: its `segment` and its zero-based `offset` there.
  record RowRef(SegmentId segment, int offset) {}

  /// Requests a filtered scan.
  ///
  /// @param segments the segments to scan
  /// @param snapshot determines which rows are visible
  /// @param filter as in [ReadRequest#filter]
  /// @param partitionIds the partitions to read; empty for all
  /// @param limit returns at most this many rows, those with the lowest keys; -1 for no limit
  /// @param countOnly whether to return only the count
  /// @param reduction as in [ReadRequest.Count]; requires `countOnly`
  record QuerySegments(
      List<SegmentId> segments,
      ReadSnapshot snapshot,
      String filter,
      List<Long> partitionIds,
      long limit,
      boolean countOnly,
      @Nullable Reduction reduction) {
    public QuerySegments withReduction(@Nullable Reduction wanted) {
      return new QuerySegments(segments, snapshot, filter, partitionIds, limit, countOnly, wanted);
    }
  }

  /// The rows that a scan found.
  ///
  /// @param keys the primary keys; empty if only the count was requested
  /// @param rowTs the insert timestamp of each key
  /// @param rows the address of each key, for [QueryNodeService#fetch]
  /// @param count the number of matching rows or, with a limit, of returned rows
  /// @param work the work that the node did
  /// @param reduced null if no reduction was requested, or if a sort has met too many superseded
  ///   rows
  record SegmentRows(
      PrimaryKeys keys,
      long[] rowTs,
      RowRef[] rows,
      long count,
      WorkCounts work,
      @Nullable ReducedRows reduced) {
    public SegmentRows(PrimaryKeys keys, long[] rowTs, RowRef[] rows, long count, WorkCounts work) {
      this(keys, rowTs, rows, count, work, /* reduced= */ null);
    }
  }

  /// The reduction of a node's matches. Sorted rows have distinct primary keys.
  ///
  /// @param columns as described by [Reduction]
  record ReducedRows(List<Column> columns) {}

  /// Requests the BM25 statistics for `request` from `segments` as of `snapshot`.
  ///
  /// @param filter excludes expired rows; empty to count all
  record CountSegmentTerms(
      List<SegmentId> segments,
      ReadSnapshot snapshot,
      ReadRequest.CountTerms request,
      String filter) {}

  /// The BM25 statistics of some segments. The components are those of [ReadResponse.TermCounts].
  record SegmentTerms(long rows, long length, long[] rowsWithTerm) {}

  /// Requests that `request` run on `segments` as of `snapshot`.
  record ExpandSegmentTerms(
      List<SegmentId> segments, ReadSnapshot snapshot, ReadRequest.ExpandTerms request) {}

  /// The terms that the requested `words` match in some segments, in request order.
  record SegmentExpansions(List<TermExpansion> words) {}

  /// Requests the values of individual rows.
  ///
  /// @param rows the addresses, in the order of the result
  /// @param fields the fields to read
  /// @param limit bounds the result's size
  record FetchRows(RowRef[] rows, List<FieldSchema> fields, OutputLimit limit) {}

  /// The requested `fields`, with one row per requested address, and the `work` of reading them.
  record FetchedRows(ColumnBatch fields, WorkCounts work) {}
}
