package io.elanus.role.data.compaction;

import io.elanus.base.column.Column;
import io.elanus.base.column.SegmentStats;
import io.elanus.base.id.PartitionId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService.Compact;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.IntPredicate;
import java.util.function.IntToLongFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Identifies the rows that are invisible at and after `readTs`, because they were deleted or have
/// expired by the collection's TTL or its TTL field.
///
/// @param ttlMs the lifetime of a row; applies only if it is positive
/// @param expiryField holds each row's expiry time in epoch microseconds; null if there is no TTL
///   field
public record DeadRowFilter(
    List<DeltaLogMeta> deltas, HybridTs readTs, long ttlMs, @Nullable FieldSchema expiryField) {

  static DeadRowFilter of(Compact request) {
    return of(request.collection(), request.deltas(), request.outputs().getFirst().readTs());
  }

  /// Creates the filter for a collection and its delta logs.
  public static DeadRowFilter of(
      CollectionMeta collection, List<DeltaLogMeta> deltas, HybridTs readTs) {
    String expiry = collection.expiryField();
    return new DeadRowFilter(
        deltas,
        readTs,
        collection.ttlMs(),
        expiry == null ? null : collection.schema().field(expiry));
  }

  /// Returns whether a read at `readTs` sees any row of a segment. Unless the metadata tells, this
  /// reads the segment and the delta logs from `store`, and blocks.
  public boolean hasLiveRows(SegmentMeta meta, ObjectStore store) {
    SegmentStats stats = meta.stats();
    if (deltas.isEmpty() && ttlMs <= 0 && expiryField == null) {
      return stats.rows() > 0 && readTs.isAtLeast(stats.minTs());
    }
    try (InputSegments inputs = new InputSegments(store, Workspace.UNTRACKED)) {
      SealedSegment segment = inputs.open(meta);
      applyTo(List.of(segment), meta.location().partitionId(), store, Workspace.UNTRACKED);
      return IntStream.range(0, segment.rows())
          .anyMatch(
              row -> readTs.isAtLeast(new HybridTs(segment.rowTsAt(row))) && isLive(segment, row));
    }
  }

  /// Applies the deletes to segments of one partition, with one delta log in memory at a time.
  void applyTo(
      List<SealedSegment> segments, PartitionId partition, ObjectStore store, Workspace workspace) {
    for (DeltaLogMeta meta : deltas) {
      try (Workspace phase = workspace.phase()) {
        DeltaLogEntries log = DeltaLogEntries.read(store, meta, readTs, phase);
        for (SealedSegment segment : segments) {
          phase.checkCancelled();
          log.applyTo(segment, partition);
        }
      }
    }
  }

  /// Returns whether a row of a segment that this filter was applied to is neither deleted nor
  /// expired.
  boolean isLive(SealedSegment segment, int row) {
    // A row that was never deleted has the delete time tick 0.
    return segment.deleteTickAt(row) == 0 && !hasExpired(segment, row);
  }

  /// Like [#isLive], as a predicate.
  IntPredicate liveRows(SealedSegment segment) {
    return row -> isLive(segment, row);
  }

  boolean hasExpired(SealedSegment segment, int row) {
    long now = readTs.physicalMs();
    IntToLongFunction sourceTimes = ttlMs > 0 ? segment.sourceTimes() : null;
    long sourceMs = sourceTimes == null ? 0 : sourceTimes.applyAsLong(row);
    if (sourceMs != 0 && sourceMs + ttlMs <= now) {
      return true;
    }
    if (ttlMs > 0 && new HybridTs(segment.rowTsAt(row)).physicalMs() + ttlMs <= now) {
      return true;
    }
    if (expiryField == null) {
      return false;
    }
    long nowMicros = TimeUnit.MILLISECONDS.toMicros(now);
    Column expiryTimes = segment.column(expiryField.id());
    // A segment that is older than the field has no column, and its rows read as the default.
    return expiryTimes == null
        ? expiryField.defaultValue() instanceof FieldSchema.DefaultValue.Integral(long micros)
            && micros <= nowMicros
        : !expiryTimes.isNull(row) && expiryTimes.longAt(row) <= nowMicros;
  }
}
