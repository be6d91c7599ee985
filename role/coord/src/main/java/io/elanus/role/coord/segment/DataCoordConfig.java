package io.elanus.role.coord.segment;

import io.elanus.base.config.Key;
import java.time.Duration;

/// Settings of index building, compaction and garbage collection.
///
/// Immutable.
public record DataCoordConfig(Indexing indexing, Compaction compaction, GarbageCollection gc) {
  public static final DataCoordConfig DEFAULT =
      new DataCoordConfig(Indexing.DEFAULT, Compaction.DEFAULT, GarbageCollection.DEFAULT);

  /// Index tasks.
  public record Indexing(
      @Key(
              value = "indexCoord.segment.minSegmentNumRowsToEnableIndex",
              min = "0",
              defaultValue = "1024",
              doc = "Segments with fewer rows are searched exactly and get no index.",
              unit = "rows")
          int minRows,
      @Key(
              value = "dataCoord.index.tasksPerNode",
              defaultValue = "2",
              doc =
                  "Index builds that one DataNode is given at a time. While all of them are long, up to six"
                      + " other collections get one more each.")
          int tasksPerNode,
      @Key(
              value = "dataCoord.index.taskTimeout",
              unit = "s",
              defaultValue = "3h",
              doc = "An index build that takes longer is cancelled and counts as a failed attempt.")
          Duration timeout,
      @Key(
              value = "dataCoord.index.retryPause",
              unit = "s",
              defaultValue = "1s",
              doc = "Pause before a failed index build runs again; doubles up to a minute.")
          Duration retryDelay) {
    public static final Indexing DEFAULT =
        new Indexing(1024, 2, Duration.ofHours(3), Duration.ofSeconds(1));
  }

  /// Compaction.
  public record Compaction(
      @Key(
              value = "dataCoord.compaction.enableAutoCompaction",
              defaultValue = "true",
              doc = "Whether segments are merged and rewritten without being asked.")
          boolean auto,
      @Key(
              value = "dataCoord.segment.maxRows",
              defaultValue = "1000000",
              doc = "Rows that a merged segment should not exceed.",
              unit = "rows")
          long targetRows,
      @Key(
              value = "dataCoord.segment.maxSize",
              defaultValue = "1024",
              doc = "Size that a merged segment should not exceed.",
              unit = "MB")
          long targetMb,
      @Key(
              value = "dataCoord.compaction.min.segment",
              min = "2",
              defaultValue = "4",
              doc = "Small segments of a partition and shard from which on they are merged.")
          int minInputs,
      @Key(
              value = "dataCoord.compaction.single.ratio.threshold",
              max = "1",
              defaultValue = "0.2",
              doc = "Estimated share of deleted rows above which a segment is rewritten.")
          double deletedRatio,
      @Key(
              value = "dataCoord.compaction.single.deltalog.maxnum",
              defaultValue = "16",
              doc = "Delta logs over a segment above which it is rewritten.")
          int maxDeltas,
      @Key(
              value = "dataCoord.compaction.checkDelay",
              min = "0",
              unit = "s",
              defaultValue = "5s",
              doc = "Pause between new stored data and the look for something to compact.")
          Duration checkDelay,
      @Key(
              value = "elanus.compaction.retention",
              min = "0",
              unit = "s",
              defaultValue = "10m",
              doc =
                  "How long automatic compactions keep deleted rows. A manual compaction keeps only"
                      + " those that an iterator needs.")
          Duration retention,
      @Key(
              value = "elanus.iterator.idleTimeout",
              unit = "s",
              defaultValue = "10m",
              doc = "How long after its last page an iterator's snapshot is kept from compaction.")
          Duration iteratorIdleTimeout) {
    public static final Compaction DEFAULT =
        new Compaction(
            true,
            1_000_000,
            1024,
            4,
            0.2,
            16,
            Duration.ofSeconds(5),
            Duration.ofMinutes(10),
            Duration.ofMinutes(10));

    /// Most inputs of one compaction; keeps the swap below the store's limit of operations.
    public static final int MAX_INPUTS = 48;

    /// Most outputs of one compaction, for the same reason.
    static final int MAX_OUTPUTS = 64;

    /// Over how many segments of the usual size so much data spreads.
    public int segmentsFor(long rows, long sizeBytes) {
      long needed =
          Math.max(Math.ceilDiv(rows, targetRows), Math.ceilDiv(sizeBytes, targetBytes()));
      return Math.clamp(needed, 1, MAX_OUTPUTS);
    }

    public long targetBytes() {
      return targetMb << 20;
    }
  }

  /// Garbage collection.
  public record GarbageCollection(
      @Key(
              value = "dataCoord.gc.dropTolerance",
              min = "0",
              unit = "s",
              defaultValue = "60s",
              doc =
                  "Time between the drop of a segment or collection and the removal of its"
                      + " files.")
          Duration dropTolerance,
      @Key(
              value = "dataCoord.gc.missingTolerance",
              min = "0",
              unit = "s",
              defaultValue = "24h",
              doc = "Age at which objects that no catalog entry names are removed.")
          Duration missingTolerance,
      @Key(
              value = "dataCoord.gc.interval",
              unit = "s",
              defaultValue = "1h",
              doc = "How often the object store is searched for objects that nothing names.")
          Duration interval) {
    public static final GarbageCollection DEFAULT =
        new GarbageCollection(Duration.ofSeconds(60), Duration.ofHours(24), Duration.ofHours(1));
  }
}
