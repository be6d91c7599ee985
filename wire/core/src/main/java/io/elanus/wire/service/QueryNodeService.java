package io.elanus.wire.service;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.LoadModes;
import io.elanus.wire.meta.SegmentMeta;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Sealed segments loaded on a QueryNode.
///
/// Thread-safe.
public interface QueryNodeService {
  /// Loads a segment from the object store, with the deletes of the delta logs given; loading it
  /// again with more indexes swaps them in. 604 when a file is missing, damaged or of a newer
  /// version; the message names the object. 3 when data that is to be held in memory doesn't fit.
  CompletableFuture<SegmentLoaded> load(CallContext context, LoadSegment request);

  CompletableFuture<Done> release(CallContext context, ReleaseSegments request);

  /// Every segment that is loaded here, whoever asked for it.
  CompletableFuture<HeldSegments> segments(CallContext context, ListHeldSegments request);

  /// Marks keys as deleted at their timestamps in the segments given. Answers when every later read
  /// sees them. Idempotent.
  CompletableFuture<Done> applyDeletes(CallContext context, ApplyDeletes request);

  /// Searches some segments. 601 when one is not loaded here.
  CompletableFuture<SegmentHits> search(CallContext context, SearchSegments request);

  CompletableFuture<SegmentRows> query(CallContext context, QuerySegments request);

  /// Counts the rows of some segments for BM25.
  CompletableFuture<SegmentTerms> countTerms(CallContext context, CountSegmentTerms request);

  /// Output fields of single rows, in the order asked for. 1100 when they exceed the limit.
  CompletableFuture<FetchedRows> fetch(CallContext context, FetchRows request);

  /// `modes` say which files are mapped and which held in memory, and when they are read.
  record LoadSegment(SegmentMeta segment, List<DeltaLogMeta> deltas, @Nullable LoadModes modes) {
    public LoadSegment {
      modes = modes == null ? LoadModes.UNSPECIFIED : modes; // Coordinators of 0.1 may send none.
    }

    public LoadSegment(SegmentMeta segment, List<DeltaLogMeta> deltas) {
      this(segment, deltas, LoadModes.UNSPECIFIED);
    }

    @Override
    public LoadModes modes() {
      return Objects.requireNonNull(modes);
    }
  }

  record SegmentLoaded(SegmentId segment, long rows, long memoryBytes) {}

  record ReleaseSegments(List<SegmentId> segments) {}

  record ListHeldSegments() {}

  record HeldSegment(SegmentId id, @JsonProperty("place") SegmentMeta.Location location) {}

  record HeldSegments(List<HeldSegment> segments) {}

  /// Deletes in `partition`, or in all of them with `Message.Delete.ALL_PARTITIONS`; segments of
  /// others stay as they are. `ticks[i]` is the delete timestamp of key `i`.
  record ApplyDeletes(
      List<SegmentId> segments, @Nullable PartitionId partition, PrimaryKeys keys, long[] ticks) {
    public ApplyDeletes {
      // Delegators of 0.1 may send none.
      partition = partition == null ? Message.Delete.ALL_PARTITIONS : partition;
    }

    @Override
    public PartitionId partition() {
      return Objects.requireNonNull(partition);
    }

    public ApplyDeletes withSegments(List<SegmentId> newSegments) {
      return new ApplyDeletes(newSegments, partition, keys, ticks);
    }
  }

  /// When a read takes place, and what the collection is then: segments may have been loaded before
  /// it was altered. Rows with ticks up to `truncatedTo` are gone then.
  record ReadSnapshot(HybridTs readTs, HybridTs truncatedTo, CollectionSchema schema, long ttlMs) {}

  record SearchSegments(
      List<SegmentId> segments,
      @JsonProperty("moment") ReadSnapshot snapshot,
      ReadRequest.Search search) {}

  /// Hits of all queries one after another (`counts[i]` for query `i`), best first; `rowTs` is the
  /// insert timestamp, by which duplicates of a key are told apart; `rows` locates each hit. With
  /// grouping, a column of `groups` has each hit's group, under the grouping field's id; another
  /// one is [io.elanus.base.schema.CollectionSchema#ELEMENT] when hits are elements of structs.
  record SegmentHits(
      int[] counts,
      PrimaryKeys keys,
      float[] scores,
      long[] rowTs,
      RowRef[] rows,
      ColumnBatch groups,
      long searched) {}

  record RowRef(SegmentId segment, int offset) {}

  /// `countOnly` answers no keys, only `count`. At most `limit` rows with the smallest keys (-1 =
  /// all).
  record QuerySegments(
      List<SegmentId> segments,
      @JsonProperty("moment") ReadSnapshot snapshot,
      String filter,
      List<Long> partitionIds,
      long limit,
      boolean countOnly) {}

  /// `count` is how many rows match; with a limit, how many are answered.
  record SegmentRows(PrimaryKeys keys, long[] rowTs, RowRef[] rows, long count) {}

  record CountSegmentTerms(
      List<SegmentId> segments,
      @JsonProperty("moment") ReadSnapshot snapshot,
      ReadRequest.CountTerms request) {}

  /// As in [ReadReply.TermCounts].
  record SegmentTerms(long rows, long length, long[] rowsWithTerm) {}

  record FetchRows(RowRef[] rows, List<FieldSchema> fields, @Nullable OutputLimit limit) {
    public FetchRows {
      limit = limit == null ? OutputLimit.LARGEST : limit; // Delegators of 0.1 may send none.
    }

    @Override
    public OutputLimit limit() {
      return Objects.requireNonNull(limit);
    }
  }

  record FetchedRows(ColumnBatch fields) {}
}
