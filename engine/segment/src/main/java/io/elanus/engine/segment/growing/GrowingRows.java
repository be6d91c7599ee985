package io.elanus.engine.segment.growing;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.segment.memory.FunctionBackfill;
import java.util.function.BiConsumer;

/// The rows of a growing segment that one consumer of the WAL has appended. Other consumers may
/// share their memory; see [GrowingRowStore].
///
/// Not thread-safe.
public final class GrowingRows implements AutoCloseable {
  private static final int BACKFILL_ROWS = 64;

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
  /// @throws io.elanus.base.error.DbException if both memory and the spill disk are full, or there
  ///   is no heap for missing fields; the same batch can then be appended again
  public void append(ColumnBatch batch, HybridTs ts, long sourceTimeMs) {
    if (schema.fields().stream().allMatch(field -> batch.column(field.id()) != null)) {
      chunks.write(batch, ts.value(), sourceTimeMs, rows);
    } else {
      try (Workspace task = Workspace.open(store.budget(), "a backfill", Cancellation.NONE);
          var _ = WorkScope.of(task)) {
        ColumnBatch complete = FunctionBackfill.complete(batch, schema, task);
        // Defaults can be long, and are built on the heap.
        for (int from = 0; from < batch.rows(); from += BACKFILL_ROWS) {
          try (var _ = WorkScope.temporary()) {
            ColumnBatch part = complete.slice(from, Math.min(batch.rows(), from + BACKFILL_ROWS));
            chunks.write(part, ts.value(), sourceTimeMs, rows + from);
          }
        }
      }
    }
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
