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
import io.elanus.wire.status.WireStatus;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/// Has models make the vectors that the rows of a file lack.
///
/// Confined to the caller, which it blocks.
record EmbeddingFiller(
    ImportEmbedder embedder,
    CollectionSchema schema,
    String fileName,
    Deadline deadline,
    Workspace workspace) {

  /// The functions whose vectors models have yet to make.
  static List<FunctionSchema> pendingFunctions(CollectionSchema schema, ColumnBatch rows) {
    return schema.functions().stream()
        .filter(function ->
            function.type() == FunctionType.TEXT_EMBEDDING
                && rows.column(output(schema, function).id()) == null)
        .toList();
  }

  private static FieldSchema output(CollectionSchema schema, FunctionSchema function) {
    return Objects.requireNonNull(schema.field(function.outputs().getFirst()));
  }

  /// Gives `out` all of `rows` with their vectors, in parts whose vectors take no more memory than
  /// rows that are read at once. `rowOffset` rows of the file came before them.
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
      out.accept(embed(rows.take(IntStream.range(from, to).toArray()), rowOffset + from));
    }
  }

  /// What a model refuses it would refuse again.
  private ColumnBatch embed(ColumnBatch part, long rowOffset) {
    try {
      CompletableFuture<ColumnBatch> pending = embedder.complete(schema, part, deadline).copy();
      try (var _ = workspace.cancellation().onCancel(pending::completeExceptionally)) {
        return pending.get();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw DbException.of(ErrorCode.CANCELED).causedBy(e); // The node is stopping.
    } catch (ExecutionException | DbException e) {
      workspace.check();
      DbException error = WireStatus.classify(e);
      throw error.isRetriable() || error.code() == ErrorCode.DEADLINE_EXCEEDED
          ? error
          : DbException.of(
                  ErrorCode.IMPORT_FAILED,
                  "file %s: rows %d to %d: %s"
                      .formatted(
                          fileName, rowOffset + 1, rowOffset + part.rows(), error.getMessage()))
              .causedBy(error);
    }
  }
}
