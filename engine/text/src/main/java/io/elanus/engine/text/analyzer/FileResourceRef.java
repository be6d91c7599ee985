package io.elanus.engine.text.analyzer;

import io.elanus.base.error.DbException;

/// A file that an analyzer uses: of a file resource, by the name that the file has there. The first
/// text reads it, if `loader` was not called before, which blocks; error 1100 for a file that
/// doesn't fit or isn't known.
///
/// Thread-safe.
public record FileResourceRef(String resource, String file, Runnable loader) {
  /// The error for a resource that there isn't.
  public static DbException notFound(String resource) {
    return DbException.invalid("file resource: " + resource + " not found in local resource list");
  }
}
