package io.elanus.engine.segment.growing;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.memory.FunctionBackfill;
import java.util.function.BiConsumer;

/// The rows of a growing segment that one consumer of the WAL has appended. Other consumers may
/// share their memory; see [GrowingRowStore].
///
/// Not thread-safe.
public final class GrowingRows implements AutoCloseable {
  private final GrowingRowStore store;
  private final CollectionSchema schema;
  private final GrowingChunks chunks;
  private final Runnable release;
  private int rows;
  private boolean closed;

  GrowingRows(
      GrowingRowStore store, CollectionSchema schema, GrowingChunks chunks, Runnable release) {
    this.store = store;
    this.schema = schema;
    this.chunks = chunks;
    this.release = release;
  }

  /// Returns the number of rows appended to this instance.
  public int rows() {
    return rows;
  }

  /// Appends a batch. Missing fields get their function output, their default or null.
  ///
  /// @param sourceTimeMs the value of [CollectionSchema#SOURCE_TIME]
  /// @throws io.elanus.base.error.DbException if both memory and the spill disk are full; the same
  ///   batch can then be appended again
  public void append(ColumnBatch batch, HybridTs ts, long sourceTimeMs) {
    chunks.write(FunctionBackfill.complete(batch, schema), ts.value(), sourceTimeMs, rows);
    rows += batch.rows();
  }

  /// Passes zero-copy views of the rows to `action` in order, with one timestamp per row. If the
  /// segment has no further rows, the views are valid until this is closed.
  public void forEachChunk(BiConsumer<ColumnBatch, long[]> action) {
    int firstRow = 0;
    for (ColumnBatch batch : chunks.batches(rows)) {
      action.accept(batch, chunks.chunkOf(firstRow).timestamps(batch.rows()));
      firstRow += batch.rows();
    }
  }

  GrowingRowStore store() {
    return store;
  }

  CollectionSchema schema() {
    return schema;
  }

  /// Returns the shared storage, which may have more rows than this instance.
  GrowingChunks chunks() {
    return chunks;
  }

  /// Frees the rows unless another consumer has them. Idempotent.
  @Override
  public void close() {
    if (!closed) {
      closed = true;
      release.run();
    }
  }
}
