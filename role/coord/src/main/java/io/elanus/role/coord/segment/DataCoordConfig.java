package io.elanus.role.coord.segment;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;
import io.elanus.base.config.Settings;
import io.elanus.base.schema.PropertyKeys;
import java.time.Duration;

/// Settings of index building, compaction, garbage collection and the scrub.
public record DataCoordConfig(
    Indexing indexing, Compaction compaction, GarbageCollection gc, Scrub scrub) {
  public static final DataCoordConfig DEFAULT =
      ConfigBinder.bind(DataCoordConfig.class, Settings.EMPTY);

  /// Settings of index builds.
  public record Indexing(
      @Key(
              value = "indexCoord.segment.minSegmentNumRowsToEnableIndex",
              min = "0",
              defaultValue = "1024",
              doc =
                  "Minimum number of rows for a segment to be indexed. Smaller segments are"
                      + " searched by brute force.",
              unit = "rows")
          int minRows,
      @Key(
              value = "dataCoord.index.tasksPerNode",
              defaultValue = "2",
              doc =
                  "Maximum number of concurrent index builds per DataNode and database. A DataNode"
                      + " runs up to six more, for other databases or while these are long-running.")
          int tasksPerNode,
      @Key(
              value = "dataCoord.index.taskTimeout",
              unit = "s",
              defaultValue = "3h",
              doc =
                  "Timeout of an index build. A build that exceeds it is cancelled and counts"
                      + " as a failed attempt.")
          Duration timeout,
      @Key(
              value = PropertyKeys.SEARCH_RECALL,
              min = "0",
              max = "1",
              defaultValue = "0.97",
              doc =
                  "The graph or the lists that an index type names are built only while this setting or a"
                      + " property makes the target of the collection 0.")
          double recallTarget) {}

  /// Settings of compaction.
  public record Compaction(
      @Key(
              value = "dataCoord.compaction.enableAutoCompaction",
              defaultValue = "true",
              doc = "Whether segments are compacted automatically.")
          boolean auto,
      @Key(
              value = "dataCoord.segment.maxRows",
              defaultValue = "1000000",
              doc =
                  "Target maximum number of rows in a compacted segment. Segments with clustered"
                      + " codes grow beyond it, unless it is below the default.",
              unit = "rows")
          long targetRows,
      @Key(
              value = "dataCoord.segment.maxSize",
              defaultValue = "1024",
              doc =
                  "Target maximum size of a compacted or imported segment. Segments with clustered"
                      + " codes are merged up to 16 GB, unless it is below the default.",
              unit = "MB")
          long targetMb,
      // Number of small segments in one partition and shard that triggers a merge.
      @Key(
              value = "dataCoord.compaction.min.segment",
              min = "2",
              defaultValue = "4",
              doc = Key.INTERNAL)
          int minInputs,
      @Key(
              value = "dataCoord.compaction.single.ratio.threshold",
              max = "1",
              defaultValue = "0.2",
              doc = "Ratio of deleted rows at which a segment is rewritten.")
          double deletedRatio,
      // Number of a shard's delta logs above which they are matched against its segments without
      // waiting for the retention time.
      @Key(
              value = "dataCoord.compaction.single.deltalog.maxnum",
              defaultValue = "16",
              doc = Key.INTERNAL)
          int maxDeltas,
      // The delay between a flush and the check for segments to compact.
      @Key(
              value = "dataCoord.compaction.checkDelay",
              min = "0",
              unit = "s",
              defaultValue = "5s",
              doc = Key.INTERNAL)
          Duration checkDelay,
      @Key(
              value = "elanus.compaction.retention",
              min = "0",
              unit = "s",
              defaultValue = "10m",
              doc =
                  "Time for which automatic compactions keep deleted rows. A manual compaction"
                      + " keeps only those that an iterator needs.")
          Duration retention,
      @Key(
              value = "elanus.iterator.idleTimeout",
              unit = "s",
              defaultValue = "10m",
              doc =
                  "Time after an iterator's last page for which its snapshot is protected from"
                      + " compaction.")
          Duration iteratorIdleTimeout,
      @Key(
              value = "elanus.iterator.maxAge",
              unit = "s",
              defaultValue = "24h",
              doc =
                  "Age of an iterator's snapshot, in addition to `elanus.history.seconds`, at which"
                      + " its pages are rejected and it is no longer protected from compaction.")
          Duration iteratorMaxAge) {

    /// The maximum number of inputs of one compaction. It keeps the swap transaction within the
    /// operation limit of the metadata store.
    public static final int MAX_INPUTS = 48;

    /// The maximum number of outputs of one compaction, for the same reason.
    static final int MAX_OUTPUTS = 64;

    /// Returns the number of target-sized outputs for this much data, between 1 and 64.
    public int segmentsFor(long rows, long sizeBytes) {
      long needed =
          Math.max(Math.ceilDiv(rows, targetRows), Math.ceilDiv(sizeBytes, targetBytes()));
      return Math.clamp(needed, 1, MAX_OUTPUTS);
    }

    public long targetBytes() {
      return targetMb << 20;
    }
  }

  /// Settings of garbage collection.
  public record GarbageCollection(
      @Key(
              value = "dataCoord.gc.dropTolerance",
              min = "0",
              unit = "s",
              defaultValue = "60s",
              doc = "Delay between dropping a segment or collection and deleting its files.")
          Duration dropTolerance,
      @Key(
              value = "dataCoord.gc.missingTolerance",
              min = "0",
              unit = "s",
              defaultValue = "24h",
              doc =
                  "Time for which an object must be unreferenced by the catalog before it is deleted.")
          Duration missingTolerance,
      @Key(
              value = "dataCoord.gc.interval",
              unit = "s",
              defaultValue = "1h",
              doc = "Interval between scans of the object store for unreferenced objects.")
          Duration interval,
      @Key(
              value = "elanus.gc.forceOrphanRemoval",
              defaultValue = "false",
              doc =
                  "Whether to delete unreferenced objects even if they make up most of the object"
                      + " store, or were kept after `elanus.storage.forceStart`. Like that setting,"
                      + " it takes the date of the start in a file or a variable.")
          boolean forceOrphanRemoval) {}

  /// Settings of the scrub.
  public record Scrub(
      @Key(
              value = "elanus.scrub.interval",
              min = "0",
              unit = "s",
              defaultValue = "168h",
              doc =
                  "Interval between background verifications of all flushed data. 0 disables them.")
          Duration interval,
      @Key(
              value = "elanus.scrub.rate",
              unit = "MB/s",
              defaultValue = "16",
              doc = "Average rate at which a background verification reads.")
          int rateMb) {}
}
