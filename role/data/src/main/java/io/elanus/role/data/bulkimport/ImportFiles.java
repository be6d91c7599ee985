package io.elanus.role.data.bulkimport;

import java.io.InputStream;

/// Read access to the files that clients provide for import. Paths use `/` as the separator.
///
/// Methods block. They throw IMPORT_FAILED for a path outside the import location, and IO_FAILED if
/// the disk or object store fails.
///
/// Thread-safe.
public interface ImportFiles {
  /// Returns the size of a file, or throws IMPORT_FAILED if it does not exist.
  long sizeBytes(String path);

  /// Opens a stream that the caller must close. Its reads throw IO_FAILED, never an `IOException`.
  InputStream open(String path);

  /// Returns exactly `length` bytes, starting at byte `offset`.
  byte[] range(String path, long offset, int length);
}
