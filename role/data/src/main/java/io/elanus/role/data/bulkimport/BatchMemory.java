package io.elanus.role.data.bulkimport;

import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;

/// Reserves heap for the batch of rows being read, decides when the batch is full, and checks for
/// cancellation. Readers call [#add] before they allocate.
///
/// Not thread-safe.
final class BatchMemory {
  /// The estimated size of the parsed rows of a full batch. A single row may be larger.
  static final long BATCH_BYTES = 2 << 20;

  private static final int BATCH_ROWS = 8192;

  /// The factor by which reservations exceed the parsed rows, which are also copied into column
  /// builders that grow by doubling.
  private static final int COPIES = 3;

  /// The minimum size of one reservation.
  private static final long STEP_BYTES = 1 << 20;

  /// The heap overhead of one field in a parsed row.
  private static final int MEMBER_BYTES = 48;

  private final Workspace workspace;

  /// The minimum size of a row, from default values and fixed-width fields.
  private final long fixedRowBytes;

  private long batchBytes;
  private long scratchBytes;

  /// The bytes reserved in the scope of [#enter].
  private long builtBytes;

  /// The heap currently reserved in the workspace, which later batches reuse.
  private long reservedBytes;

  private int rows;

  BatchMemory(Workspace workspace, CollectionSchema schema) {
    this.workspace = workspace;
    this.fixedRowBytes = schema.fields().stream().mapToLong(BatchMemory::fixedBytes).sum();
  }

  /// Returns the heap that a field needs in every row. A character takes up to 3 bytes in UTF-8.
  private static long fixedBytes(FieldSchema field) {
    if (field.defaultValue() instanceof FieldSchema.DefaultValue.Text(String text)) {
      return MEMBER_BYTES + 3L * text.length();
    }
    return MEMBER_BYTES
        + (field.type().isVariableWidth() ? 0L : field.type().widthBytes(field.dim()));
  }

  Workspace workspace() {
    return workspace;
  }

  /// Starts a batch; the previous one must no longer be referenced.
  void beginBatch() {
    batchBytes = 0;
    scratchBytes = 0;
    rows = 0;
    // Keep enough for a normal batch, and release what an oversized row needed beyond that.
    long excess = reservedBytes - COPIES * BATCH_BYTES - STEP_BYTES;
    if (excess > 0) {
      workspace.releaseHeap(excess);
      reservedBytes -= excess;
    }
  }

  void addRow() {
    rows++;
    add(fixedRowBytes);
  }

  /// Accounts for values that live as long as the batch.
  void add(long bytes) {
    workspace.checkCancelled();
    batchBytes += bytes;
    reserveMissing(0);
  }

  /// Opens a scope for converting the batch, which draws on the memory reserved for its copies.
  WorkScope enter() {
    return WorkScope.metered(
        workspace.cancellation(),
        workspace.heap().pool(),
        bytes -> {
          if (bytes > 0) {
            reserveMissing(bytes);
          }
          builtBytes += bytes;
        });
  }

  private void reserveMissing(long moreBuiltBytes) {
    long parsedBytes = batchBytes + scratchBytes;
    long missing =
        Math.max(COPIES * parsedBytes, parsedBytes + builtBytes + moreBuiltBytes) - reservedBytes;
    if (missing > 0) {
      long step = Math.max(missing, STEP_BYTES);
      workspace.reserveHeap(step);
      reservedBytes += step;
    }
  }

  /// Accounts for temporary values that exist for only one row at a time.
  void addScratch(long bytes) {
    scratchBytes = Math.max(scratchBytes, bytes);
    // Tops up the reservation.
    add(0);
  }

  /// Returns whether the batch is full. An empty batch never is, because it signals the end of the
  /// file.
  boolean isFull() {
    return rows >= BATCH_ROWS || (rows > 0 && batchBytes >= BATCH_BYTES);
  }

  /// Returns how many rows of `rowBytes` each make a batch.
  int rowsPerBatch(long rowBytes) {
    return Math.clamp(BATCH_BYTES / (rowBytes + fixedRowBytes), 1, BATCH_ROWS);
  }
}
