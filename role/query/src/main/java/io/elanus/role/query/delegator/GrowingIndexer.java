package io.elanus.role.query.delegator;

import io.elanus.base.id.FieldId;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.IndexFamilies;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.engine.segment.growing.InterimIndexSlot;
import io.elanus.role.query.search.SegmentTarget;
import io.elanus.wire.meta.IndexMeta;
import java.util.List;
import java.util.Map;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Builds interim vector indexes on the full chunks of frequently searched growing segments, with
/// the index type defined for the field.
///
/// An interim index exists only in memory; see [InterimIndexSlot].
///
/// Thread-safe. Builds run one at a time on a dedicated thread.
final class GrowingIndexer implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(GrowingIndexer.class);
  private static final int MAX_QUEUED_BUILDS = 1024;

  // All collections share one builder thread, so the cost of an HNSW build is capped.
  private static final int MAX_M = 64;
  private static final int MAX_EF_CONSTRUCTION = 512;

  private final WorkPool builder;

  GrowingIndexer(Threads threads) {
    this.builder = threads.pool("query/growing-index", 1, MAX_QUEUED_BUILDS);
  }

  /// Schedules the builds that are due after a search on `field`. The caller must still hold
  /// references to `targets`.
  void onSearched(List<SegmentTarget> targets, FieldId field, ShardSchema schema) {
    IndexMeta index = schema.index(field);
    IndexType type = index == null ? null : schema.indexType(field);
    if (index == null || type == null || IndexFamilies.of(type).isBruteForce()) {
      return;
    }
    for (SegmentTarget target : targets) {
      if (target.segment() instanceof GrowingSegment growing) {
        growing.claimIndexBuilds(field).forEach(slot -> submit(growing, slot, type, index));
      }
    }
  }

  private void submit(
      GrowingSegment segment, InterimIndexSlot slot, IndexType type, IndexMeta index) {
    if (!segment.retain()) {
      return;
    }
    try {
      builder.execute(() -> {
        // After a successful build the workspace holds the index, so the segment closes it.
        Workspace workspace = segment.openIndexWorkspace();
        try {
          build(slot, type, index.buildParams(), workspace);
        } catch (RuntimeException | Error e) {
          workspace.close();
          (workspace.cancellation().isCancelled() ? log.atDebug() : log.atWarn())
              .addKeyValue("index", index.id())
              .setCause(e)
              .log("failed to build interim index for growing segment");
        } finally {
          segment.release();
        }
      });
    } catch (RejectedExecutionException e) {
      segment.release();
      log.debug("interim index build rejected by the executor", e);
    }
  }

  private static void build(
      InterimIndexSlot slot, IndexType type, Map<String, String> params, Workspace workspace) {
    @Nullable String metric = params.get(IndexParamKeys.METRIC_TYPE);
    if (metric == null) {
      return;
    }
    BuildParams requested = IndexParams.parseBuild(type, params);
    BuildParams build =
        new BuildParams(
            requested.type(),
            Math.min(requested.m(), MAX_M),
            Math.min(requested.efConstruction(), MAX_EF_CONSTRUCTION),
            requested.nlist(),
            requested.quantization(),
            requested.minHashParams());
    slot.publish(
        VectorIndexBuilder.build(
            build,
            MetricType.ofName(metric),
            slot.vectors(),
            new BuildContext(/* seed= */ 1, Runnable::run, /* parallelism= */ 1, workspace)));
  }

  /// Cancels any running build and stops the builder thread. Idempotent.
  @Override
  public void close() {
    builder.cancel();
    builder.close();
  }
}
