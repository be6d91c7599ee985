package io.elanus.role.query.delegator;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.id.FieldId;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.kernel.SimdSupport;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/// Searches a small random index in the background when the first collection with a metric is
/// loaded. The SIMD kernels are tens of times slower until the JIT compiler has compiled them,
/// which the application's first searches would otherwise wait for.
///
/// Thread-safe.
final class KernelWarmer implements AutoCloseable {
  private static final int ROWS = 512;

  /// Enough calls for the JVM to compile a kernel that runs once per search.
  private static final int SIMD_SEARCHES = 300;

  /// The scalar kernels need no warm-up, so these only load the classes of both kinds of search.
  private static final int SCALAR_SEARCHES = 2;

  /// Wider vectors take the same branches, given the same remainder.
  private static final int MAX_DIM = 768;

  private final WorkPool pool;
  private final Set<MetricType> warmed = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  KernelWarmer(Threads threads) {
    pool = threads.backgroundPool("query/kernel-warmer", 1, MetricType.values().length);
  }

  /// Starts a warm-up for each float32 field of a shard whose metric has had none.
  void onWatched(ShardSchema schema) {
    Map<FieldId, MetricType> metrics = schema.approximateFields();
    for (FieldSchema field : schema.schema().fields()) {
      MetricType metric = metrics.get(field.id());
      if (metric != null && field.type() == DataType.FLOAT_VECTOR && warmed.add(metric)) {
        int dim = Math.min(field.dim(), MAX_DIM + field.dim() % 32);
        if (!Tasks.tryExecute(pool, () -> search(metric, dim))) {
          return; // The node is shutting down.
        }
      }
    }
  }

  private void search(MetricType metric, int dim) {
    Column vectors = randomVectors(dim);
    VectorIndex index =
        VectorIndexBuilder.build(
            BuildParams.auto(), metric, vectors, BuildContext.singleThreaded(/* seed= */ 1));
    TopK hits = new TopK();
    int searches = SimdSupport.vectorBits() > 0 ? SIMD_SEARCHES : SCALAR_SEARCHES;
    for (int i = 0; i < searches && !closed; i++) {
      // The newest rows of a growing segment have no codes, and are scanned exactly.
      VectorIndex searched = i % 16 == 0 ? index.exhaustive() : index;
      searched.search(vectors, i, /* k= */ 10, SearchParams.DEFAULT, /* filter= */ null, hits);
    }
  }

  /// Returns clusters of 16 rows, so that a search scores few rows, as it does in real data.
  private static Column randomVectors(int dim) {
    Rng rng = new Rng(1);
    ColumnBuilder builder = new ColumnBuilder(DataType.FLOAT_VECTOR, dim, ROWS);
    float[] vector = new float[dim];
    for (int row = 0; row < ROWS; row++) {
      for (int i = 0; i < dim; i++) {
        float value = (float) rng.nextDouble() - 0.5f;
        vector[i] = row % 16 == 0 ? value : vector[i] + value / 8;
      }
      builder.addFloatVector(vector, 0);
    }
    return builder.build();
  }

  /// Stops the warm-up. Idempotent.
  @Override
  public void close() {
    closed = true;
    pool.close();
  }
}
