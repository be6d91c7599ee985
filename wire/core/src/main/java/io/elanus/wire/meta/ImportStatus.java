package io.elanus.wire.meta;

import io.elanus.base.id.CollectionId;
import java.util.List;

/// How an import job stands. `progress` is in percent; `reason` says why it failed.
///
/// Immutable.
public record ImportStatus(
    long jobId,
    Target target,
    ImportPhase phase,
    int progress,
    String reason,
    Times times,
    List<File> files) {

  /// The collection, by its present name, or its last one when it is gone.
  public record Target(CollectionId collectionId, String name) {}

  /// Milliseconds since 1970; `finishedMs` is 0 before the end.
  public record Times(long createdMs, long finishedMs) {
    /// 0 before the end.
    public long durationMs() {
      return finishedMs == 0 ? 0 : finishedMs - createdMs;
    }
  }

  /// `totalRows` is 0 until the file was checked, `importedRows` until its rows are written.
  public record File(String path, long sizeBytes, long totalRows, long importedRows) {}

  public ImportStatus {
    files = List.copyOf(files);
  }

  public long totalRows() {
    return files.stream().mapToLong(File::totalRows).sum();
  }

  public long importedRows() {
    return files.stream().mapToLong(File::importedRows).sum();
  }
}
