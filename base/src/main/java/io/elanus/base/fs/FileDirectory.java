package io.elanus.base.fs;

import java.io.IOException;
import java.util.List;

/// One folder as the embedded log uses it: the seam behind which tests put a faulty disk.
///
/// Thread-safe: callable from any thread.
public interface FileDirectory {
  /// The sub-folder `name`, created when it is missing and durable in this one.
  FileDirectory subdirectory(String name) throws IOException;

  /// Whole name, for messages.
  String pathOf(String name);

  /// Names of the files, in no particular order.
  List<String> listFiles() throws IOException;

  /// A new, empty file; fails when the name is taken. The name is durable after [#sync].
  FileHandle create(String name) throws IOException;

  /// An existing file, for reading and writing.
  FileHandle open(String name) throws IOException;

  /// Removes the name; handles that are open keep working.
  void delete(String name) throws IOException;

  /// Makes creations and deletions of names durable.
  void sync() throws IOException;
}
