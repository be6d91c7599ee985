package io.elanus.server.management;

/// The log level of the process, for `/log/level`. Only the program that owns the logging backend
/// can provide it.
///
/// Thread-safe.
public interface LogLevel {
  /// Returns the level in lower case, such as `info`.
  String get();

  /// Sets the level, and returns false if `level` is unknown.
  boolean set(String level);
}
