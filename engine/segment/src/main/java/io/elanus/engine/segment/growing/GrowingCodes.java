package io.elanus.engine.segment.growing;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.ChunkScanner;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.rabitq.RaBitQEncoder;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import io.elanus.engine.index.vector.rabitq.ScanCodes;
import java.lang.foreign.SegmentAllocator;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// The [ScanCodes] of one vector field of a growing segment, chunk by chunk. They follow the rows
/// at a distance; searches score the rows that have no codes yet.
///
/// Thread-safe: one thread at a time encodes, and searches see the groups that it has published.
final class GrowingCodes {
  private final FieldId field;
  private final MetricType metric;
  private final SegmentAllocator arena;

  /// The codes by the first row of their chunk.
  private final Map<Integer, ChunkCodes> byChunk = new ConcurrentHashMap<>();

  /// Shared by all chunks, and centered on the first one that has enough vectors.
  private @Nullable RaBitQSpace space;

  private static final class ChunkCodes {
    final ScanCodes codes;

    /// The number of leading non-null vectors that are encoded.
    volatile int encoded;

    ChunkCodes(ScanCodes codes) {
      this.codes = codes;
    }
  }

  GrowingCodes(FieldId field, MetricType metric, SegmentAllocator arena) {
    this.field = field;
    this.metric = metric;
    this.arena = arena;
  }

  /// Encodes the whole groups among the first `count` rows of a chunk that have no codes yet. The
  /// caller must hold a pin of the rows.
  synchronized void encode(GrowingChunk chunk, int count, Cancellation cancellation) {
    ChunkScanner.Chunk vectors = chunk.column(chunk.columnIndexOf(field)).forScan(count, 0);
    int groups = vectors.vectors().vectors().rows() / ScanCodes.GROUP;
    ChunkCodes target = byChunk.get(chunk.firstRow);
    int done = target == null ? 0 : target.encoded / ScanCodes.GROUP;
    if (done >= groups) {
      return;
    }
    VectorRows rows = vectors.toRows(metric);
    if (space == null) {
      space = RaBitQSpace.of(rows);
    }
    if (target == null) {
      long bytes = ScanCodes.sizeBytes(chunk.capacity, rows.dim());
      target = new ChunkCodes(new ScanCodes(space, arena.allocate(bytes, /* byteAlignment= */ 64)));
      byChunk.put(chunk.firstRow, target);
    }
    RaBitQEncoder encoder = new RaBitQEncoder(space, rows);
    for (int group = done; group < groups; group++) {
      cancellation.check();
      target.codes.encode(encoder, group, rows.count());
      target.encoded = (group + 1) * ScanCodes.GROUP;
    }
  }

  /// Returns `chunk` with its codes, if it has any for `searched`.
  ChunkScanner.Chunk attachTo(ChunkScanner.Chunk chunk, MetricType searched) {
    ChunkCodes found = searched == metric ? byChunk.get(chunk.firstRow()) : null;
    return found == null ? chunk : chunk.withCodes(found.codes, found.encoded);
  }

  int encodedVectors() {
    return byChunk.values().stream().mapToInt(chunk -> chunk.encoded).sum();
  }

  long sizeBytes() {
    return byChunk.values().stream().mapToLong(chunk -> chunk.codes.groups().byteSize()).sum();
  }
}
