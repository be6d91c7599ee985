package io.elanus.role.coord.gc;

import io.elanus.role.coord.segment.ObjectPaths;
import java.util.Collection;
import java.util.LongSummaryStatistics;
import java.util.Map;

/// The circuit breaker of the orphan scan. Interrupted tasks leave few orphans, whereas lost
/// metadata orphans most of the store. Indexes are not counted, because they can be rebuilt.
final class OrphanBreaker {
  /// The paths that one interrupted flush leaves. A new store may contain no others.
  private static final int FEW_PATHS = 2;

  private static final long FEW_BYTES = 64L << 20;

  /// More paths than this are suspicious even if they are small, as delta logs are.
  private static final int MANY_PATHS = 20;

  private OrphanBreaker() {}

  /// Returns whether `orphans` are too large a part of the store to be deleted.
  ///
  /// @param sizes the size in bytes of every path in the store, including the orphans
  static boolean trips(Map<String, Long> sizes, Collection<String> orphans) {
    LongSummaryStatistics all = summarize(sizes, sizes.keySet());
    LongSummaryStatistics lost = summarize(sizes, orphans);
    boolean mostBytes = lost.getSum() > all.getSum() / 2;
    boolean mostPaths = lost.getCount() > all.getCount() / 2;
    return (mostBytes && (lost.getCount() > FEW_PATHS || lost.getSum() > FEW_BYTES))
        || (mostPaths && lost.getCount() > MANY_PATHS);
  }

  private static LongSummaryStatistics summarize(
      Map<String, Long> sizes, Collection<String> paths) {
    return paths.stream()
        .filter(path -> !path.startsWith(ObjectPaths.INDEXES))
        .mapToLong(path -> sizes.getOrDefault(path, 0L))
        .summaryStatistics();
  }
}
