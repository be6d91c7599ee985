package io.elanus.role.query.delegator;

import io.elanus.base.error.DbException;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.engine.segment.growing.GrowingSegment;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Quantizes the vectors of growing segments in the background as they arrive, so that searches
/// score only a small part of them.
///
/// Thread-safe. Segments are encoded in parallel on up to half of the cores. Tasks for the same
/// field of a segment take turns.
final class GrowingEncoder implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(GrowingEncoder.class);
  private static final int MAX_QUEUED_SEGMENTS = 4096;

  private final WorkPool pool;

  GrowingEncoder(Threads threads) {
    this.pool =
        threads.pool(
            "query/growing-encoder", Math.max(1, threads.cores() / 2), MAX_QUEUED_SEGMENTS);
  }

  /// Schedules the encoding of a segment's new rows, if it has enough. The caller must hold a
  /// reference to the segment.
  void onAppended(GrowingSegment segment, ShardSchema schema) {
    if (!segment.claimEncoding() || !segment.retain()) {
      return;
    }
    if (!Tasks.tryExecute(pool, () -> encode(segment, schema))) {
      segment.encode(Map.of()); // Only gives up the claim, so that the next append retries.
      segment.release();
    }
  }

  private static void encode(GrowingSegment segment, ShardSchema schema) {
    try {
      segment.encode(schema.approximateFields());
    } catch (DbException e) {
      // The segment was released, or there is no room. Rows without codes are all scored.
      log.debug("stopped encoding a growing segment", e);
    } finally {
      segment.release();
    }
  }

  /// Stops the threads once the queued tasks have run, because each holds a reference to its
  /// segment. They end at once if the segments are retired. Idempotent.
  @Override
  public void close() {
    pool.close();
  }
}
