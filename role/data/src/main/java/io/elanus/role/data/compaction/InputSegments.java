package io.elanus.role.data.compaction;

import io.elanus.base.memory.Workspace;
import io.elanus.engine.segment.format.SegmentMemory;
import io.elanus.engine.segment.format.StoredFile;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.SegmentMeta;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;

/// Holds the open input segments of a compaction or restore, and reserves the heap for rewriting
/// their rows.
///
/// Not thread-safe.
final class InputSegments implements AutoCloseable {
  /// The heap for a row's ordinal, timestamp, new position and offset. Its values stay off the
  /// heap.
  private static final long ROW_HEAP_BYTES = 32;

  /// The heap for the write buffer and for analyzing one string.
  private static final long WRITER_HEAP_BYTES = 2 << 20;

  private final ObjectStore store;
  private final Workspace workspace;
  private final List<SealedSegment> open = new ArrayList<>();

  InputSegments(ObjectStore store, Workspace task) {
    this.store = store;
    this.workspace = task.phase();
  }

  /// Returns the rows of segments of one partition that are neither deleted nor expired.
  List<LiveRows> live(List<SegmentMeta> metas, DeadRowFilter deadRows) {
    List<SealedSegment> segments = metas.stream().map(this::open).toList();
    deadRows.applyTo(segments, metas.getFirst().location().partitionId(), store, workspace);
    return segments.stream()
        .map(segment -> select(segment, row -> deadRows.isLive(segment, row)))
        .toList();
  }

  LiveRows live(SegmentMeta meta, DeadRowFilter deadRows) {
    return live(List.of(meta), deadRows).getFirst();
  }

  /// Returns all rows of the segment in the directory `path`.
  LiveRows all(String path) {
    return select(open(path), _ -> true);
  }

  /// Opens a segment until [#close].
  SealedSegment open(SegmentMeta meta) {
    SealedSegment segment = open(meta.path());
    segment.checkMatches(meta.path(), meta.stats().summary());
    return segment;
  }

  private SealedSegment open(String path) {
    // There is one writer for all inputs, so only the first reserves its heap.
    workspace.reserveHeap(open.isEmpty() ? WRITER_HEAP_BYTES : 0);
    open.add(SealedSegment.open(store, path, SegmentMemory.mapped(store, workspace)));
    return open.getLast();
  }

  private LiveRows select(SealedSegment segment, IntPredicate isLive) {
    // The writer also collects a checksum per 4 KiB, which outweighs this for very wide rows.
    long sizeBytes = segment.files().stream().mapToLong(StoredFile::sizeBytes).sum();
    long rowBytes = ROW_HEAP_BYTES * segment.rows();
    workspace.reserveHeap(Math.max(rowBytes, rowBytes / 2 + sizeBytes / 256));
    return new LiveRows(segment, IntStream.range(0, segment.rows()).filter(isLive).toArray());
  }

  /// Verifies all checksums, so that corrupt data is not copied and given a valid one.
  void verify() {
    for (SealedSegment segment : open) {
      for (StoredFile file : segment.files()) {
        workspace.checkCancelled();
        segment.verify(file);
      }
    }
  }

  @Override
  public void close() {
    open.forEach(SealedSegment::release);
    workspace.close();
  }
}
