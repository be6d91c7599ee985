package io.elanus.engine.text.analyzer;

import io.elanus.base.error.DbException;

/// An analyzer's reference to a file resource.
///
/// Thread-safe.
///
/// @param resource the `resource_name` parameter
/// @param file the `file_name` parameter
/// @param loader loads the file now instead of on first use. It blocks, and throws
///   `PARAMETER_INVALID` if the resource is unknown or malformed.
public record FileResourceRef(String resource, String file, Runnable loader) {
  /// Returns the error for an unknown resource name.
  public static DbException notFound(String resource) {
    return DbException.invalid("file resource: " + resource + " not found in local resource list");
  }
}
