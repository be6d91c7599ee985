package io.elanus.role.data.bulkimport;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.time.Deadline;
import java.util.concurrent.CompletableFuture;

/// Makes vectors of texts for functions of type TextEmbedding.
///
/// Thread-safe.
@FunctionalInterface
public interface ImportEmbedder {
  /// `rows` with the vectors that they lack. Error 2 when a model can't be had for a while, others
  /// when it refuses.
  CompletableFuture<ColumnBatch> complete(
      CollectionSchema schema, ColumnBatch rows, Deadline deadline);
}
