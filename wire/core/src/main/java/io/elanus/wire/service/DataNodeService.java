package io.elanus.wire.service;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Work on stored data: index builds, compactions, imports of files. Each call answers when its
/// result is in the object store; running one twice gives the same result under another path.
///
/// Thread-safe.
public interface DataNodeService {
  CompletableFuture<IndexBuilt> buildIndex(CallContext context, BuildIndex request);

  /// Writes the rows of `inputs` that no delete with a tick ≤ `readTs` covers anew, each with its
  /// own row timestamp. Answers the segments that have any.
  CompletableFuture<Compacted> compact(CallContext context, Compact request);

  /// Reads files and checks every row as an insert would; error 2100 says what is wrong with one.
  CompletableFuture<FileChecked> checkFile(CallContext context, CheckFile request);

  /// Writes the rows of files that were checked as segments, one or more a shard and partition.
  CompletableFuture<FileImported> importFile(CallContext context, ImportFile request);

  /// Nobody wants rows of this timestamp any more: an [#importFile] that writes some ends soon,
  /// without a result, and later ones are refused.
  CompletableFuture<Done> stopImport(CallContext context, StopImport request);

  /// Gives all rows of imported segments, which nobody reads yet, another timestamp.
  CompletableFuture<FileImported> stampSegments(CallContext context, StampSegments request);

  /// Writes the rows that a segment had at some moment as a new one; none when it had none.
  CompletableFuture<FileImported> restoreSegment(CallContext context, RestoreSegment request);

  record BuildIndex(SegmentMeta segment, CollectionMeta collection, IndexMeta index, String path) {}

  record IndexBuilt(SegmentIndexMeta index) {}

  /// With `sortedBy` the rows go in the order of that field and spread evenly over `outputs`, so
  /// that ranges of these share at most a value; without it they go as they come into the only one.
  record Compact(
      CollectionMeta collection,
      List<SegmentMeta> inputs,
      List<DeltaLogMeta> deltas,
      List<Output> outputs,
      @Nullable FieldId sortedBy) {
    public Compact {
      inputs = List.copyOf(inputs);
      deltas = List.copyOf(deltas);
      outputs = List.copyOf(outputs);
    }

    /// Into one segment.
    public Compact(
        CollectionMeta collection,
        List<SegmentMeta> inputs,
        List<DeltaLogMeta> deltas,
        Output output) {
      this(collection, inputs, deltas, List.of(output), null);
    }

    /// Id and folder of a new segment; deletes up to `readTs`, the same for all, are applied.
    public record Output(SegmentId id, String path, HybridTs readTs) {}
  }

  record Compacted(List<SegmentMeta> segments) {
    public Compacted {
      segments = List.copyOf(segments);
    }
  }

  /// What rows are read from: a unit of files (see `ImportFileFormat`), as the client named them,
  /// and the options of the import.
  record FileUnit(List<String> paths, Map<String, String> options) {
    public FileUnit {
      paths = List.copyOf(paths);
      options = Map.copyOf(options);
    }

    /// The files in one line.
    public String name() {
      return String.join(", ", paths);
    }
  }

  record CheckFile(CollectionMeta collection, FileUnit files) {}

  record FileChecked(long rows, long sizeBytes) {}

  /// `partitionId` counts unless the collection has a partition key. `checked` is what the check of
  /// `files` found; error 2100 when they have changed since.
  record ImportFile(
      CollectionMeta collection,
      PartitionId partitionId,
      FileUnit files,
      @Nullable FileChecked checked,
      Destination output) {
    /// All rows get timestamp `ts`; automatic keys count from `firstKey`; segments take their ids
    /// from `segmentIds` and begin anew at `maxSegmentBytes`.
    public record Destination(
        HybridTs ts, long firstKey, TsoService.IdRange segmentIds, long maxSegmentBytes) {}
  }

  record StopImport(HybridTs ts) {}

  record StampSegments(CollectionMeta collection, List<SegmentMeta> segments, HybridTs ts) {
    public StampSegments {
      segments = List.copyOf(segments);
    }
  }

  /// Rows of `from` go to segment `id` at `location` of `collection`, all with timestamp `ts`.
  record RestoreSegment(
      CollectionMeta collection,
      Origin from,
      SegmentId id,
      @JsonProperty("place") SegmentMeta.Location location,
      HybridTs ts) {

    /// Rows with timestamps up to `readTs` that no delete up to it covers and that had not expired
    /// by then in `collection`, as it was.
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

  record FileImported(List<SegmentMeta> segments) {
    public FileImported {
      segments = List.copyOf(segments);
    }
  }
}
