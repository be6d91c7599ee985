package io.elanus.role.query.load;

import java.time.Duration;
import java.util.Collection;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Verifies the mapped files that another program has modified, so that reads need no system call
/// to notice it. Each run covers the segments that were read since the last one, and a bounded
/// share of the others.
///
/// Not thread-safe. A run blocks.
final class FileWatcher implements Runnable {
  static final Duration INTERVAL = Duration.ofSeconds(1);

  private static final int IDLE_SEGMENTS_PER_RUN = 128;
  private static final Logger log = LoggerFactory.getLogger(FileWatcher.class);

  private final Collection<LoadedSegment> segments;
  private long runs;

  /// Creates a watcher of `segments`, which may change concurrently.
  FileWatcher(Collection<LoadedSegment> segments) {
    this.segments = segments;
  }

  @Override
  public void run() {
    int stride = Math.max(1, Math.ceilDiv(segments.size(), IDLE_SEGMENTS_PER_RUN));
    long turn = runs++;
    for (LoadedSegment loaded : segments) {
      boolean isDue = turn++ % stride == 0;
      if ((loaded.segment().takeWasRead() || isDue) && loaded.segment().retain()) {
        try {
          loaded.segment().verifyIfModified();
          loaded.files.verifyModified();
        } catch (RuntimeException | InternalError e) {
          log.atWarn().addKeyValue("segment", loaded.id()).setCause(e).log("failed to check files");
        } finally {
          loaded.segment().release();
        }
      }
    }
  }
}
