package io.elanus.cli.source;

import io.elanus.cli.client.CommandException;
import java.nio.file.Path;
import tools.jackson.databind.node.ObjectNode;

/// A row of an input file.
///
/// Not thread-safe.
///
/// @param values the columns by name; those of a CSV file are strings
/// @param position the 1-based number of its first line, or of the row in a Parquet file
/// @param sizeBytes its approximate size in the input
public record Row(ObjectNode values, Path file, long position, long sizeBytes) {
  /// Returns whether the values are untyped text.
  public boolean isText() {
    return Format.of(file) == Format.CSV;
  }

  /// Returns the file and the line, for messages.
  public String location() {
    return location(file, position);
  }

  static String location(Path file, long position) {
    return file + (Format.of(file) == Format.PARQUET ? ", row " : ", line ") + position;
  }

  /// Returns the exception that reports this row as invalid.
  public CommandException invalid(String reason) {
    return invalid(file, position, reason);
  }

  static CommandException invalid(Path file, long position, String reason) {
    return new CommandException(location(file, position) + ": " + reason);
  }
}
