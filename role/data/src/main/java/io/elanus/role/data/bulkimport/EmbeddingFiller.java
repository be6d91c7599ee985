package io.elanus.role.data.bulkimport;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.time.Deadline;
import io.elanus.base.work.WorkScope;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/// Adds the TextEmbedding outputs that an import file does not contain.
///
/// Not thread-safe. Methods block the calling thread.
record EmbeddingFiller(
    ImportEmbedder embedder,
    CollectionSchema schema,
    String fileName,
    Deadline deadline,
    Workspace workspace) {

  /// Returns the TextEmbedding functions whose output is missing from any of `rows`.
  static List<FunctionSchema> pendingFunctions(CollectionSchema schema, ColumnBatch rows) {
    return schema.functions().stream()
        .filter(function ->
            function.type() == FunctionType.TEXT_EMBEDDING
                && !rows.isComplete(output(schema, function).id()))
        .toList();
  }

  static FieldSchema output(CollectionSchema schema, FunctionSchema function) {
    return Objects.requireNonNull(schema.field(function.outputs().getFirst()));
  }

  /// Passes `rows` with their vectors to `out`, in chunks of at most [BatchMemory#BATCH_BYTES] of
  /// new vectors.
  ///
  /// @param rowOffset the number of preceding rows in the file, for error messages
  void fill(ColumnBatch rows, long rowOffset, Consumer<ColumnBatch> out) {
    int rowBytes =
        pendingFunctions(schema, rows).stream()
            .map(function -> output(schema, function))
            .mapToInt(field -> field.type().widthBytes(field.dim()))
            .sum();
    if (rowBytes == 0) {
      out.accept(rows);
      return;
    }
    // The batch has reserved the width of every vector field already.
    int maxRows = (int) Math.max(1, BatchMemory.BATCH_BYTES / rowBytes);
    for (int from = 0; from < rows.rows(); from += maxRows) {
      int to = Math.min(rows.rows(), from + maxRows);
      try (var _ = WorkScope.temporary()) {
        out.accept(embed(rows.take(IntStream.range(from, to).toArray()), rowOffset + from));
      }
    }
  }

  /// Calls the models. A non-retriable error becomes IMPORT_FAILED, which fails the job.
  private ColumnBatch embed(ColumnBatch part, long rowOffset) {
    try {
      // Cancellation fails a copy, which ends the wait without touching the embedder's future.
      CompletableFuture<ColumnBatch> pending =
          embedder
              .complete(
                  schema,
                  part,
                  new CallContext(deadline, "import").withCancellation(workspace.cancellation()))
              .copy();
      try (var _ = workspace.cancellation().onCancel(pending::completeExceptionally)) {
        return pending.get();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw DbException.of(ErrorCode.CANCELED).causedBy(e); // The node is stopping.
    } catch (ExecutionException | DbException e) {
      workspace.checkCancelled();
      DbException error = WireStatus.classify(e);
      throw error.isRetriable() || error.code() == ErrorCode.DEADLINE_EXCEEDED
          ? error
          : DbException.withMessagePrefix(
                  ErrorCode.IMPORT_FAILED,
                  "file %s: rows %d to %d: %s"
                      .formatted(
                          fileName, rowOffset + 1, rowOffset + part.rows(), error.getMessage()))
              .causedBy(error);
    }
  }
}
