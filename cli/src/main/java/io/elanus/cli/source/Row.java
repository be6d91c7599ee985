package io.elanus.cli.source;

import io.elanus.cli.client.CommandException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/// A row of an input file.
///
/// Not thread-safe.
///
/// @param values the columns by name; those of a CSV file are strings
/// @param position the 1-based number of its first line, or of the row in a Parquet file
/// @param sizeBytes its approximate size in the input
/// @param defect why the row is invalid in any collection, or null
/// @param isText whether the values are untyped text
public record Row(
    ObjectNode values,
    Path file,
    long position,
    long sizeBytes,
    @Nullable String defect,
    boolean isText) {
  Row(ObjectNode values, Path file, long position, long sizeBytes) {
    this(values, file, position, sizeBytes, /* defect= */ null, /* isText= */ false);
  }

  Row with(ObjectNode newValues, long newSizeBytes) {
    return new Row(newValues, file, position, newSizeBytes, defect, isText);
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
