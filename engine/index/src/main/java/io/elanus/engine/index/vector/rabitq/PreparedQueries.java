package io.elanus.engine.index.vector.rabitq;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.dense.QueryBatch;
import io.elanus.engine.index.vector.dense.VectorRows;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Keeps one batch of queries prepared for [ScanCodes]. The chunks of a growing segment share their
/// space, and preparing a query takes about as long as scanning a chunk.
///
/// Not thread-safe.
public final class PreparedQueries {
  private final List<@Nullable RaBitQQuery> queries = new ArrayList<>();
  private @Nullable RaBitQSpace preparedFor;

  /// Returns query `q` of `batch` with the center as its anchor, or null if it is too long or too
  /// short for estimates. The first calls must ask for the queries in order.
  @Nullable RaBitQQuery get(RaBitQSpace space, VectorRows rows, QueryBatch batch, int q) {
    if (!space.equals(preparedFor)) {
      queries.clear();
      preparedFor = space;
    }
    if (q == queries.size()) {
      WorkScope.reserve(3L * Float.BYTES * space.dim());
      RaBitQQuery query = new RaBitQQuery();
      boolean canEstimate = query.prepare(space, rows, batch.address(q), batch.factor(q));
      if (canEstimate) {
        query.setAnchor(
            /* dot= */ 0, /* squaredNorm= */ 0, /* dotCenter= */ 0, RaBitQQuery.SAFE_MARGIN);
      }
      queries.add(canEstimate ? query : null);
    }
    return queries.get(q);
  }
}
