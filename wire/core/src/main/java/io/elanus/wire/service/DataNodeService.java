package io.elanus.wire.service;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.ListsMeta;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Background tasks on persisted data: index builds, compactions, imports and restores.
///
/// A task completes once its output is in the object store. The output takes effect only when the
/// coordinator registers it, so a task can be retried with a new output path.
///
/// Thread-safe.
public interface DataNodeService {
  /// The number of tasks of one kind, other than index builds, that the coordinator may run on one
  /// node at a time.
  int MAX_CONCURRENT_TASKS = 4;

  /// Builds one index for one flushed segment and uploads it.
  CompletableFuture<IndexBuilt> buildIndex(CallContext context, BuildIndex request);

  /// Rewrites segments without the rows that were deleted up to the read timestamp. The surviving
  /// rows keep their timestamps.
  CompletableFuture<Compacted> compact(CallContext context, Compact request);

  /// Finds the rows of segments that were deleted up to a timestamp, and writes their deletes to
  /// delta logs of each segment. Reads only the segments' primary keys and timestamps.
  CompletableFuture<DeletesMatched> matchDeletes(CallContext context, MatchDeletes request);

  /// Validates every row of an import unit by the rules of an insert. Fails with `IMPORT_FAILED` at
  /// the first invalid row.
  CompletableFuture<FileChecked> checkFile(CallContext context, CheckFile request);

  /// Writes the rows of a validated import unit as segments, split by shard and partition. Fails
  /// with `IMPORT_FAILED` if the files changed since they were validated.
  CompletableFuture<FileImported> importFile(CallContext context, ImportFile request);

  /// Cancels the running [#importFile] calls with this row timestamp and rejects later ones.
  CompletableFuture<Done> stopImport(CallContext context, StopImport request);

  /// Replaces the row timestamps of imported segments that are not yet visible.
  CompletableFuture<FileImported> stampSegments(CallContext context, StampSegments request);

  /// Copies the visible rows of a snapshot's segment to a new segment.
  ///
  /// @return no segment if no row is visible
  CompletableFuture<FileImported> restoreSegment(CallContext context, RestoreSegment request);

  /// Returns how far the node has come with the validation or the import of a file.
  CompletableFuture<FileProgress> fileProgress(CallContext context, FindFileProgress request);

  /// Identifies a task by the collection `collectionId` and the name of its `file`.
  record FindFileProgress(CollectionId collectionId, String file) {}

  /// The `fraction` of the file that has been read, from 0 to 1; 0 if no task is reading it.
  record FileProgress(double fraction) {}

  /// Computes the checksum of the rows of a segment that are visible at a timestamp.
  CompletableFuture<RowChecksum> checksumSegment(
      CallContext context, RestoreSegment.Origin request);

  /// Fails with `PARAMETER_INVALID` if a visible row of a segment has a dynamic key with the name
  /// of a new field, and that field could not show its value. Since cluster version 8.
  CompletableFuture<Done> checkDynamicKey(CallContext context, CheckDynamicKey request);

  /// Requests the check of the segment `rows` against `field`, which is not in its schema yet.
  record CheckDynamicKey(RestoreSegment.Origin rows, FieldSchema field) {}

  /// A checksum of a set of rows that is independent of their order, timestamps and segments.
  ///
  /// @param rows the number of rows
  /// @param sum the sum of their 64-bit hashes
  record RowChecksum(long rows, long sum) {
    public static final RowChecksum EMPTY = new RowChecksum(0, 0);

    /// Returns the checksum of the rows of both sets.
    public RowChecksum plus(RowChecksum other) {
      return new RowChecksum(rows + other.rows, sum + other.sum);
    }
  }

  /// An index build task.
  ///
  /// @param segment the segment to index
  /// @param collection supplies the schema
  /// @param index the index definition
  /// @param path the object store key of the output
  /// @param codesOnly see [SegmentIndexMeta#codesOnly]
  /// @param lists null if the segment trains its own
  record BuildIndex(
      SegmentMeta segment,
      CollectionMeta collection,
      IndexMeta index,
      String path,
      boolean codesOnly,
      @Nullable ListsOffer lists) {}

  /// The lists of a shard that a build uses if they suit its rows. With neither `sampled` nor
  /// `sources`, the training has found none worth sharing.
  ///
  /// @param training what the result names them
  /// @param sampled the segments on which this build trains them, if it does
  /// @param sources otherwise, files that have them
  /// @param inputs the files of the segments that were merged into this one, in the order of the
  ///   merge; a path is empty if its file does not have the lists
  record ListsOffer(
      ListsMeta.Training training,
      List<SegmentMeta> sampled,
      List<SegmentIndexMeta> sources,
      List<SegmentIndexMeta> inputs) {
    public ListsOffer {
      sampled = List.copyOf(sampled);
      sources = List.copyOf(sources);
      inputs = List.copyOf(inputs);
    }
  }

  /// The result of a build, in which `index` describes the uploaded file.
  record IndexBuilt(SegmentIndexMeta index) {}

  /// A compaction task.
  ///
  /// @param collection supplies the schema and the TTL properties
  /// @param inputs the segments to merge
  /// @param deltas the delta logs that may apply to the inputs
  /// @param outputs the segments to write; exactly one unless `sortedBy` is set
  /// @param sortedBy the clustering key, or null to keep the input order. Sorted rows are divided
  ///   evenly among the outputs, whose key ranges overlap in at most one value.
  /// @param flushedTs the tick up to which `deltas` are complete, or null for the outputs'
  ///   `readTs`. Rows that are deleted or expired by then are not embedded, even if they are kept.
  record Compact(
      CollectionMeta collection,
      List<SegmentMeta> inputs,
      List<DeltaLogMeta> deltas,
      List<Output> outputs,
      @Nullable FieldId sortedBy,
      @Nullable HybridTs flushedTs) {
    public Compact {
      inputs = List.copyOf(inputs);
      deltas = List.copyOf(deltas);
      outputs = List.copyOf(outputs);
    }

    public Compact(
        CollectionMeta collection,
        List<SegmentMeta> inputs,
        List<DeltaLogMeta> deltas,
        List<Output> outputs,
        @Nullable FieldId sortedBy) {
      this(collection, inputs, deltas, outputs, sortedBy, /* flushedTs= */ null);
    }

    /// Creates a task that merges the inputs into one segment.
    public Compact(
        CollectionMeta collection,
        List<SegmentMeta> inputs,
        List<DeltaLogMeta> deltas,
        Output output) {
      this(collection, inputs, deltas, List.of(output), null);
    }

    /// A segment to be written.
    ///
    /// @param id the preallocated segment id
    /// @param path the object store directory
    /// @param readTs deletes up to this timestamp are applied; equal for all outputs of a task
    public record Output(SegmentId id, String path, HybridTs readTs) {}
  }

  /// The non-empty output `segments` of a compaction.
  record Compacted(List<SegmentMeta> segments) {
    public Compacted {
      segments = List.copyOf(segments);
    }
  }

  /// A task that matches deletes against the keys of segments.
  ///
  /// @param inputs segments of one shard
  /// @param deltas the delta logs that may apply to the inputs, including their own
  /// @param upTo later deletes are ignored
  /// @param pathPrefix starts the object store key of each new delta log, and of no other object
  /// @param newer further deletes, or null
  record MatchDeletes(
      List<Input> inputs,
      List<DeltaLogMeta> deltas,
      HybridTs upTo,
      String pathPrefix,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable Replacing newer) {
    public MatchDeletes {
      inputs = List.copyOf(inputs);
      deltas = List.copyOf(deltas);
    }

    /// The `segments` whose rows each delete the earlier ones with their key, in any partition.
    ///
    /// @param checked null, or the collection if the task only fails with `IMPORT_FAILED` for the
    ///   key of a row that is neither deleted nor expired
    public record Replacing(List<SegmentMeta> segments, @Nullable CollectionMeta checked) {}

    /// A `segment` and the number of `deletedRows` that its previous match found.
    public record Input(SegmentMeta segment, int deletedRows) {}
  }

  /// The `results` of a match, one for each input.
  record DeletesMatched(List<Result> results) {
    /// The maximum number of delta logs of one result.
    public static final int MAX_LOGS = 64;

    public DeletesMatched {
      results = List.copyOf(results);
    }

    /// The deleted rows of one segment.
    ///
    /// @param segment the input
    /// @param rows the number of deleted rows, including those found before
    /// @param quantiles ascending ticks that divide their deletes into equal parts, ending with the
    ///   latest; empty if there are none
    /// @param logs the deletes of all these rows, with ids yet to be assigned; empty if their
    ///   number is unchanged
    public record Result(
        SegmentId segment, int rows, List<HybridTs> quantiles, List<DeltaLogMeta> logs) {
      public Result {
        quantiles = List.copyOf(quantiles);
        logs = List.copyOf(logs);
      }
    }
  }

  /// The unit of an import: one file, or a group of NumPy files with one column each.
  ///
  /// @param paths the paths as the client supplied them
  /// @param options the options of the import job
  record FileUnit(List<String> paths, Map<String, String> options) {
    public FileUnit {
      paths = List.copyOf(paths);
      options = Map.copyOf(options);
    }

    /// Returns the comma-separated paths, for messages.
    public String name() {
      return String.join(", ", paths);
    }
  }

  /// Requests the validation of `files` against the schema of `collection`.
  record CheckFile(CollectionMeta collection, FileUnit files) {}

  /// The number of `rows` and the total `sizeBytes` of a valid import unit.
  record FileChecked(long rows, long sizeBytes) {}

  /// An import task.
  ///
  /// @param collection the target collection
  /// @param partitionId the target partition; ignored if the collection has a partition key
  /// @param files the input
  /// @param checked the result of validation, which detects modified files; null skips that check
  /// @param output the timestamp and ids to use
  record ImportFile(
      CollectionMeta collection,
      PartitionId partitionId,
      FileUnit files,
      @Nullable FileChecked checked,
      Destination output) {
    /// The values that the coordinator allocated for an import task.
    ///
    /// @param ts the timestamp of all rows
    /// @param firstKey the first of the consecutive auto ids
    /// @param segmentIds the ids available for new segments
    /// @param maxSegmentBytes the size at which a new segment is started
    public record Destination(
        HybridTs ts, long firstKey, TsoService.IdRange segmentIds, long maxSegmentBytes) {}
  }

  /// Selects the import tasks whose row timestamp is `ts`.
  record StopImport(HybridTs ts) {}

  /// Requests that all rows of the imported `segments` of `collection` get the commit timestamp
  /// `ts`. On a secondary, `sourceTimeMs` is the time of the primary's commit, and otherwise 0.
  record StampSegments(
      CollectionMeta collection, List<SegmentMeta> segments, HybridTs ts, long sourceTimeMs) {
    public StampSegments {
      segments = List.copyOf(segments);
    }
  }

  /// A restore task for one segment.
  ///
  /// @param collection the new collection
  /// @param from the data to copy
  /// @param id the id of the new segment
  /// @param location the new segment's partition and shard
  /// @param ts an upper bound for the timestamps of the restored rows. Zero for the restore of a
  ///   backup, which has no bound and applies no deletes.
  record RestoreSegment(
      CollectionMeta collection,
      Origin from,
      SegmentId id,
      SegmentMeta.Location location,
      HybridTs ts) {

    /// The source of a restore task.
    ///
    /// @param collection the snapshot's collection metadata, whose TTL applies
    /// @param segment the segment to copy
    /// @param deltas the delta logs that may apply to it
    /// @param readTs only rows that are written, not deleted and not expired at this timestamp are
    ///   copied
    public record Origin(
        CollectionMeta collection,
        SegmentMeta segment,
        List<DeltaLogMeta> deltas,
        HybridTs readTs) {
      public Origin {
        deltas = List.copyOf(deltas);
      }
    }
  }

  /// The `segments` that an import or restore task wrote.
  record FileImported(List<SegmentMeta> segments) {
    public FileImported {
      segments = List.copyOf(segments);
    }
  }
}
