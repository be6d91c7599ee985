package io.elanus.common.inference;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/// The installed models of a cluster, which each process copies when it first needs them. Methods
/// block.
///
/// Thread-safe.
public interface SharedModels {
  /// Returns the model directory of this process.
  Path directory();

  List<String> names();

  /// Atomically stores the files below `files` as the model `name`.
  void publish(String name, Path files) throws IOException;

  /// Copies the model `name` into the [#directory], unless it is there or has not been published.
  void fetch(String name) throws IOException;
}
