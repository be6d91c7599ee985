package io.elanus.role.data.bulkimport;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.common.ingest.ExactJson;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/// Streams the rows of a JSON or JSON Lines file.
///
/// | format | content |
/// | --- | --- |
/// | JSON | an array of objects, or `{"rows": [...]}` |
/// | JSON Lines | a sequence of objects |
///
/// Not thread-safe.
final class JsonRowSource implements RowSource {
  private static final JsonMapper MAPPER =
      // A symbol table would keep the dynamic keys of all rows.
      JsonMapper.builder(
              JsonFactory.builder()
                  .disable(JsonFactory.Feature.CANONICALIZE_PROPERTY_NAMES)
                  .build())
          .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
          .build();

  private final CollectionSchema schema;
  private final BatchMemory memory;
  private final JsonParser parser;
  private final boolean lines;

  /// Whether the array is inside `{"rows": ...}`.
  private final boolean wrapped;

  private long rows;

  /// Advances to the first row. Throws [tools.jackson.core.JacksonException] for a malformed file.
  ///
  /// @param lines whether the format is JSON Lines
  JsonRowSource(InputStream in, boolean lines, CollectionSchema schema, BatchMemory memory) {
    this.schema = schema;
    this.memory = memory;
    this.parser = MAPPER.createParser(ReservingInputStream.reader(in, memory));
    this.lines = lines;
    JsonToken first = parser.nextToken();
    this.wrapped = !lines && first == JsonToken.START_OBJECT;
    if (wrapped) {
      boolean rows =
          parser.nextToken() == JsonToken.PROPERTY_NAME && parser.currentName().equals("rows");
      first = rows ? parser.nextToken() : null;
    }
    if (!lines && first != JsonToken.START_ARRAY) {
      throw new MalformedFileException(
          "a JSON file should hold an array of rows, or an object with that array as \"rows\"");
    }
    if (!lines) {
      parser.nextToken();
    }
  }

  @Override
  public List<JsonNode> next() {
    List<JsonNode> batch = new ArrayList<>();
    while (!memory.isFull()) {
      memory.addRow();
      JsonToken token = parser.currentToken();
      if (token == null || token == JsonToken.END_ARRAY) {
        checkEnd(token);
        break;
      }
      if (token != JsonToken.START_OBJECT) {
        throw new MalformedFileException("a row should be a JSON object");
      }
      batch.add(row());
      rows++;
      parser.nextToken();
    }
    return batch;
  }

  private ObjectNode row() {
    ObjectNode row = MAPPER.createObjectNode();
    while (parser.nextToken() != JsonToken.END_OBJECT) {
      String name = parser.currentName();
      parser.nextToken();
      row.set(name, ExactJson.of(schema, name).read(parser));
    }
    return row;
  }

  /// Rejects content after the rows. `last` is a closing bracket, or null at the end of the input.
  private void checkEnd(JsonToken last) {
    if (lines) {
      if (last != null) {
        throw new MalformedFileException("a row should be a JSON object");
      }
      return;
    }
    if (last == null) {
      return; // An earlier call has already checked the end.
    }
    if ((wrapped && parser.nextToken() != JsonToken.END_OBJECT) || parser.nextToken() != null) {
      throw new MalformedFileException("unexpected content after the rows");
    }
  }

  @Override
  public long rows() {
    return rows;
  }

  @Override
  public void close() {
    parser.close();
  }
}
