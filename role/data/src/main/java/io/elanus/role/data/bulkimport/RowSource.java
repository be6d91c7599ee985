package io.elanus.role.data.bulkimport;

import java.util.List;
import tools.jackson.databind.JsonNode;

/// The rows of a file, some at a time, each a JSON object of its fields. Formats with types of
/// their own give vectors as binary values, in the form of their column.
///
/// Confined to the caller.
interface RowSource extends AutoCloseable {

  /// The next rows; empty at the end. Throws [tools.jackson.core.JacksonException], most often a
  /// [MalformedFileException], for a file that has another form than its name says.
  List<JsonNode> next();

  /// How many rows were read, those of a call that failed too.
  long rows();

  @Override
  void close();
}
