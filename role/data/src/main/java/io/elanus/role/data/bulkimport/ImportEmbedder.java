package io.elanus.role.data.bulkimport;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.wire.service.CallContext;
import java.util.concurrent.CompletableFuture;

/// Computes the outputs of TextEmbedding functions for imported rows.
///
/// Thread-safe.
@FunctionalInterface
public interface ImportEmbedder {
  /// Adds the output columns that `rows` lacks.
  ///
  /// @return the completed batch. Fails with SERVICE_UNAVAILABLE if a model is temporarily
  ///   unavailable, or with another code if it rejects the input.
  CompletableFuture<ColumnBatch> complete(
      CollectionSchema schema, ColumnBatch rows, CallContext context);
}
