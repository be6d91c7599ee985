package io.elanus.cli.source;

import java.io.IOException;
import java.nio.file.Path;

/// A reader that passes over its `input` once, from the first byte on.
abstract class TextFileReader implements FileReader {
  final Path file;
  final CountingInput input;

  TextFileReader(Path file, CountingInput input) {
    this.file = file;
    this.input = input;
  }

  @Override
  public final double fraction() {
    return input.fraction();
  }

  @Override
  public final void close() throws IOException {
    input.close();
  }
}
