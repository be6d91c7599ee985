package io.elanus.role.data;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;

/// Settings of a DataNode.
public record DataConfig(
    @Key(
            value = "dataNode.index.buildThreads",
            min = "0",
            max = "1024",
            defaultValue = "0",
            doc = "Maximum number of threads per index build. 0 means one per core.")
        int buildThreads,
    @Key(
            value = "dataNode.compaction.threads",
            max = "1024",
            defaultValue = "4",
            doc =
                "Maximum number of concurrent compactions. Additional ones start only for other collections, when the running ones are slow.")
        int compactionThreads,
    // The number of queued tasks of each kind beyond which tasks fail with TOO_MANY_REQUESTS.
    @Key(value = "dataNode.queueLength", defaultValue = "1024", doc = Key.INTERNAL) int queueLength,
    @Key(
            value = "dataNode.import.maxImportFileSizeInGB",
            defaultValue = "16",
            unit = "GB",
            doc = "Maximum size of an import file.")
        int maxImportFileGb,
    @Key(
            value = "elanus.import.folder",
            empty = Key.Empty.REJECTED,
            defaultValue = "",
            doc =
                "Directory on the DataNode's machine from which files are imported. If empty,"
                    + " files are read from the object store.")
        String importDirectory,
    @Key(
            value = "elanus.backfill.rowsPerSecond",
            defaultValue = "200",
            doc =
                "Maximum rate at which a DataNode embeds the rows that predate an embedding function.")
        int backfillRowsPerSecond) {
  public static final DataConfig DEFAULT = ConfigBinder.defaults(DataConfig.class);

  long maxImportFileBytes() {
    return (long) maxImportFileGb << 30;
  }

  /// Returns `buildThreads`, with 0 resolved to `cores`.
  int threadsForBuilds(int cores) {
    return buildThreads > 0 ? buildThreads : cores;
  }
}
