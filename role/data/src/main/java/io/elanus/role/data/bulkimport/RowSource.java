package io.elanus.role.data.bulkimport;

import java.util.List;
import tools.jackson.databind.JsonNode;

/// Reads one file format as batches of rows, each a JSON object keyed by field name. Binary formats
/// may return a vector as a binary node in its column encoding.
///
/// Not thread-safe.
interface RowSource extends AutoCloseable {

  /// Returns the next batch, which is empty at the end of the file.
  ///
  /// @throws tools.jackson.core.JacksonException if the file is malformed
  List<JsonNode> next();

  /// Returns the number of rows read so far, including those of a batch that failed.
  long rows();

  @Override
  void close();
}
