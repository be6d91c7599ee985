package io.elanus.role.data;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;

/// Settings of a DataNode.
///
/// Immutable.
public record DataConfig(
    @Key(
            value = "dataNode.index.buildThreads",
            min = "0",
            max = "1024",
            defaultValue = "0",
            doc = "Threads that one index build may use; 0 = one per core.")
        int buildThreads,
    @Key(
            value = "dataNode.compaction.threads",
            max = "1024",
            defaultValue = "1",
            doc = "Compactions that run at the same time.")
        int compactionThreads,
    @Key(
            value = "dataNode.queueLength",
            defaultValue = "1024",
            doc = "Tasks that wait for a thread; more are refused with code 4.")
        int queueLength,
    @Key(
            value = "dataNode.import.maxImportFileSizeInGB",
            defaultValue = "16",
            unit = "GB",
            doc = "Size of a file to import at most.")
        int maxImportFileGb,
    @Key(
            value = "elanus.import.folder",
            defaultValue = "",
            doc =
                "Folder on the DataNode's machine from which files are imported; without it they are"
                    + " read from import/ in the object store.")
        String importDirectory) {
  public static final DataConfig DEFAULT = ConfigBinder.defaults(DataConfig.class);

  long maxImportFileBytes() {
    return (long) maxImportFileGb << 30;
  }

  int threadsForBuilds() {
    return buildThreads > 0 ? buildThreads : Runtime.getRuntime().availableProcessors();
  }
}
