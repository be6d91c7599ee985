package io.elanus.common.ingest;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.List;
import java.util.Locale;

/// The formats of import files, detected by file extension. The unit of an import is one file, or a
/// group of NumPy files with one column each.
public enum ImportFileFormat {
  JSON("JSON", ".json"),
  JSON_LINES("JSON", ".jsonl", ".ndjson"),
  CSV("CSV", ".csv"),
  PARQUET("Parquet", ".parquet"),
  NUMPY("NumPy", ".npy");

  private final String displayName;

  @SuppressWarnings("ImmutableEnumChecker") // The list is unmodifiable.
  private final List<String> extensions;

  ImportFileFormat(String displayName, String... extensions) {
    this.displayName = displayName;
    this.extensions = List.of(extensions);
  }

  /// Returns the format of the files of one unit.
  ///
  /// @param paths at least one path
  /// @throws DbException `IMPORT_FAILED` if an extension is unknown, the formats differ, or a
  ///   format other than NumPy has several files
  public static ImportFileFormat of(List<String> paths) {
    ImportFileFormat format = of(paths, paths.getFirst());
    for (String path : paths) {
      if (of(paths, path) != format) {
        throw importError(
            "inconsistency in file types, (" + paths.getFirst() + ") vs (" + path + ")");
      }
    }
    if (paths.size() > 1 && format != NUMPY) {
      throw importError("for " + format.displayName + " import, accepts only one file");
    }
    return format;
  }

  private static ImportFileFormat of(List<String> paths, String path) {
    String name = path.toLowerCase(Locale.ROOT);
    for (ImportFileFormat format : values()) {
      if (format.extensions.stream().anyMatch(name::endsWith)) {
        return format;
      }
    }
    throw importError("unexpected file type, files=" + paths);
  }

  /// Returns `IMPORT_FAILED`. The reasons keep Milvus's wording.
  private static DbException importError(String reason) {
    return DbException.withMessagePrefix(ErrorCode.IMPORT_FAILED, reason);
  }
}
