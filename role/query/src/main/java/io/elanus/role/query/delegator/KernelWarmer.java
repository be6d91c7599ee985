package io.elanus.role.query.delegator;

import io.elanus.base.id.FieldId;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.kernel.KernelExercise;
import io.elanus.engine.index.vector.kernel.SimdSupport;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/// Runs the kernels of a search in the background when the first collection with a metric is
/// loaded. The SIMD kernels are tens of times slower until the JIT compiler has compiled them,
/// which the application's first searches would otherwise wait for.
///
/// Thread-safe.
final class KernelWarmer implements AutoCloseable {
  /// Enough calls for the JVM to compile a kernel that runs once per search.
  private static final int ROUNDS = 300;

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
        if (!Tasks.tryExecute(pool, () -> warmUp(metric, dim))) {
          return; // The node is shutting down.
        }
      }
    }
  }

  private void warmUp(MetricType metric, int dim) {
    if (SimdSupport.vectorBits() == 0) {
      return; // The scalar kernels are fast enough before C2 has compiled them.
    }
    KernelExercise exercise = new KernelExercise(dim, metric == MetricType.L2);
    for (int round = 0; round < ROUNDS && !closed; round++) {
      exercise.run();
    }
  }

  /// Stops the warm-up. Idempotent.
  @Override
  public void close() {
    closed = true;
    pool.close();
  }
}
