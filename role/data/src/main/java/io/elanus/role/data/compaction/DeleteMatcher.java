package io.elanus.role.data.compaction;

import io.elanus.base.column.ContentSummary;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorText;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.segment.format.DeltaLog;
import io.elanus.engine.segment.format.HashedKeys;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService.DeletesMatched;
import io.elanus.wire.service.DataNodeService.MatchDeletes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.IntStream;

/// Finds the deleted rows of segments, and writes one delete for each of them to delta logs of that
/// segment. Deletes that repeat another one or match no row are thereby discarded. Of a segment, it
/// reads only the primary keys and the timestamps.
///
/// Not thread-safe. Methods block the calling thread.
public final class DeleteMatcher {
  private static final int QUANTILES = 8;

  /// The heap of the deletes at which a delta log is closed, because it is read as a whole.
  private static final long LOG_BYTES = 4 << 20;

  /// The heap of a delete besides its key: a tick and a partition id.
  private static final long ENTRY_BYTES = 16;

  /// The number of keys that are read at a time to measure them.
  private static final int MEASURED_KEYS = 16;

  /// The number of keys that are looked up at a time to replace their rows.
  private static final int REPLACED_KEYS = 1024;

  /// A delete tick after all real ones, which a row keeps only if it is not deleted.
  private static final long FORBIDDEN = Long.MAX_VALUE;

  private final ObjectStore store;
  private final Workspace workspace;

  public DeleteMatcher(ObjectStore store, Workspace workspace) {
    this.store = store;
    this.workspace = workspace;
  }

  /// Writes the delta logs to the object store, and deletes them on failure.
  ///
  /// @throws DbException SEGMENT_LOAD_FAILED or DATA_INTEGRITY for a missing or corrupt input
  public DeletesMatched run(MatchDeletes request) {
    try (InputSegments inputs = new InputSegments(store, workspace)) {
      Map<SegmentId, SealedSegment> segments = new TreeMap<>();
      for (MatchDeletes.Input input : request.inputs()) {
        segments.put(input.segment().id(), inputs.open(input.segment()));
      }
      request.deltas().forEach(delta -> apply(request, delta, segments));
      MatchDeletes.Replacing newer = request.newer();
      if (newer != null) {
        newer
            .segments()
            .forEach(source -> replace(request, source, newer.checked() != null, segments));
        CollectionMeta checked = newer.checked();
        if (checked != null) {
          HybridTs ts = newer.segments().getFirst().stats().maxTs();
          DeadRowFilter expiry = DeadRowFilter.of(checked, List.of(), ts);
          segments.values().forEach(segment -> checkNoneReplaced(segment, expiry));
          return new DeletesMatched(List.of());
        }
      }
      List<DeletesMatched.Result> results = new ArrayList<>();
      for (MatchDeletes.Input input : request.inputs()) {
        SealedSegment segment = Objects.requireNonNull(segments.get(input.segment().id()));
        results.add(resultOf(input, segment, request.pathPrefix()));
      }
      return new DeletesMatched(results);
    } catch (RuntimeException e) {
      store.deleteLeftovers(request.pathPrefix(), e);
      throw e;
    }
  }

  private void apply(
      MatchDeletes request, DeltaLogMeta delta, Map<SegmentId, SealedSegment> segments) {
    SegmentId owner = delta.segment();
    boolean isOwned = owner != null && segments.containsKey(owner);
    try (Workspace phase = workspace.phase()) {
      DeltaLogEntries log = DeltaLogEntries.read(store, delta, request.upTo(), phase);
      for (MatchDeletes.Input input : request.inputs()) {
        SegmentMeta meta = input.segment();
        if (!isOwned || meta.id().equals(owner)) {
          phase.checkCancelled();
          log.applyTo(
              Objects.requireNonNull(segments.get(meta.id())), meta.location().partitionId());
        }
      }
    }
  }

  /// Deletes the keys of `source` from the other segments, as of its rows' timestamps or else
  /// [#FORBIDDEN].
  private void replace(
      MatchDeletes request,
      SegmentMeta source,
      boolean isForbidden,
      Map<SegmentId, SealedSegment> segments) {
    List<SealedSegment> older =
        request.inputs().stream()
            .map(MatchDeletes.Input::segment)
            .filter(meta -> isForbidden || source.stats().maxTs().isAfter(meta.stats().minTs()))
            .map(meta -> Objects.requireNonNull(segments.get(meta.id())))
            .toList();
    if (older.isEmpty()) {
      return;
    }
    try (InputSegments opened = new InputSegments(store, workspace)) {
      SealedSegment newer = opened.open(source);
      for (int first = 0; first < newer.rows(); first += REPLACED_KEYS) {
        try (var _ = WorkScope.temporary()) {
          workspace.checkCancelled();
          int[] rows =
              IntStream.range(first, Math.min(newer.rows(), first + REPLACED_KEYS)).toArray();
          HashedKeys keys = new HashedKeys(newer.keysAt(rows));
          long[] ticks =
              IntStream.of(rows)
                  .mapToLong(row -> isForbidden ? FORBIDDEN : newer.rowTsAt(row))
                  .toArray();
          older.forEach(segment -> segment.applyDeletes(keys, ticks));
        }
      }
    }
  }

  private static void checkNoneReplaced(SealedSegment segment, DeadRowFilter expiry) {
    for (int row = 0; segment.deletedRows() > 0 && row < segment.rows(); row++) {
      if (segment.deleteTickAt(row) == FORBIDDEN && !expiry.hasExpired(segment, row)) {
        Object key = segment.keysAt(new int[] {row}).keyAt(0);
        throw DbException.withMessagePrefix(
            ErrorCode.IMPORT_FAILED,
            "duplicate primary key: %s already exists, and replacing its row requires the Upsert privilege"
                .formatted(ErrorText.abbreviate(key.toString(), 256)));
      }
    }
  }

  private DeletesMatched.Result resultOf(
      MatchDeletes.Input input, SealedSegment segment, String pathPrefix) {
    SegmentMeta meta = input.segment();
    int count = segment.deletedRows();
    if (count == 0) {
      return new DeletesMatched.Result(meta.id(), /* rows= */ 0, List.of(), List.of());
    }
    try (Workspace phase = workspace.phase()) {
      phase.reserveHeap(2L * (Integer.BYTES + Long.BYTES) * count);
      int[] rows =
          IntStream.range(0, segment.rows())
              .filter(row -> segment.deleteTickAt(row) != 0)
              .toArray();
      long[] ticks = IntStream.of(rows).mapToLong(segment::deleteTickAt).sorted().toArray();
      List<HybridTs> quantiles =
          IntStream.rangeClosed(1, QUANTILES)
              .mapToObj(
                  i -> new HybridTs(ticks[(int) Math.ceilDiv((long) i * count, QUANTILES) - 1]))
              .toList();
      List<DeltaLogMeta> logs =
          count == input.deletedRows() ? List.of() : writeLogs(meta, segment, rows, pathPrefix);
      return new DeletesMatched.Result(meta.id(), count, quantiles, logs);
    }
  }

  private List<DeltaLogMeta> writeLogs(
      SegmentMeta meta, SealedSegment segment, int[] rows, String pathPrefix) {
    long[] sizes = new long[Math.ceilDiv(rows.length, MEASURED_KEYS)];
    for (int i = 0; i < sizes.length; i++) {
      PrimaryKeys keys = segment.keysAt(slice(rows, i, i + 1));
      sizes[i] = keys.heapBytes() + ENTRY_BYTES * keys.size();
    }
    long logBytes =
        Math.max(LOG_BYTES, Math.ceilDiv(Arrays.stream(sizes).sum(), DeletesMatched.MAX_LOGS));
    List<DeltaLogMeta> logs = new ArrayList<>();
    for (int to = 0; to < sizes.length; ) {
      int from = to;
      long bytes = 0;
      while (to < sizes.length && bytes < logBytes) {
        bytes += sizes[to++];
      }
      try (Workspace phase = workspace.phase()) {
        phase.checkCancelled();
        phase.reserveHeap(3 * bytes); // As arrays, encoded, and as the object's content.
        String path = pathPrefix + meta.id() + "-" + logs.size();
        logs.add(writeLog(meta, segment, slice(rows, from, to), path));
      }
    }
    return logs;
  }

  /// Returns the groups `[from, to)` of [#MEASURED_KEYS] rows.
  private static int[] slice(int[] rows, int from, int to) {
    return Arrays.copyOfRange(
        rows, from * MEASURED_KEYS, Math.min(rows.length, to * MEASURED_KEYS));
  }

  private DeltaLogMeta writeLog(SegmentMeta meta, SealedSegment segment, int[] rows, String path) {
    long[] ticks = IntStream.of(rows).mapToLong(segment::deleteTickAt).toArray();
    long[] partitions = new long[rows.length];
    Arrays.fill(partitions, meta.location().partitionId().value());
    ContentSummary written =
        new DeltaLog(segment.keysAt(rows), ticks, partitions).write(store, path);
    return new DeltaLogMeta(
        /* id= */ 0,
        meta.location().collectionId(),
        meta.location().vchannel(),
        path,
        written.entries(),
        written.minTs(),
        written.maxTs(),
        meta.id());
  }
}
