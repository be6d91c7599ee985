package io.elanus.base.fs;

import java.io.IOException;
import java.util.List;

/// A directory of files with explicit durability. Tests substitute an implementation that simulates
/// disk faults and power failures.
///
/// Thread-safe.
public interface FileDirectory {
  /// Returns the subdirectory `name`, durably creating it if necessary.
  FileDirectory subdirectory(String name) throws IOException;

  /// Returns the full path of the file `name`, for use in messages.
  String pathOf(String name);

  /// Returns the names of the regular files in unspecified order.
  List<String> listFiles() throws IOException;

  /// Returns the names of the subdirectories in unspecified order.
  List<String> listDirectories() throws IOException;

  /// Creates an empty file, failing if it exists. Its directory entry is durable after [#sync].
  FileHandle create(String name) throws IOException;

  /// Opens an existing file for reading and writing.
  FileHandle open(String name) throws IOException;

  /// Deletes the file if it exists. Open handles remain usable.
  void delete(String name) throws IOException;

  /// Makes all previous file creations and deletions in this directory durable.
  void sync() throws IOException;
}
