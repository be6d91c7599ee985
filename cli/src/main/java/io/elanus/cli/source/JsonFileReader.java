package io.elanus.cli.source;

import io.elanus.common.ingest.ExactJson;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.core.exc.JacksonIOException;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/// Reads JSON Lines, or a JSON array of objects.
///
/// Not thread-safe.
final class JsonFileReader implements FileReader {
  private static final JsonMapper JSON =
      JsonMapper.builder()
          .enable(
              StreamReadFeature.STRICT_DUPLICATE_DETECTION,
              StreamReadFeature.USE_FAST_DOUBLE_PARSER)
          .build();

  private final Path file;
  private final CountingInput input;
  private final JsonParser parser;

  JsonFileReader(Path file) throws IOException {
    this.file = file;
    this.input = new CountingInput(file);
    try {
      this.parser = JSON.createParser(input);
    } catch (JacksonException e) {
      input.close();
      throw new IOException(e.getOriginalMessage(), e);
    }
  }

  @Override
  public @Nullable Row next() {
    long line = 0;
    try {
      input.beginRow();
      JsonToken token = parser.nextToken();
      while (token == JsonToken.END_ARRAY
          || (token == JsonToken.START_ARRAY && parser.streamReadContext().getParent().inRoot())) {
        token = parser.nextToken();
      }
      if (token == null) {
        return null;
      }
      line = parser.currentTokenLocation().getLineNr();
      long start = parser.currentTokenLocation().getByteOffset();
      if (!(ExactJson.DOUBLE.read(parser) instanceof ObjectNode row)) {
        throw Row.invalid(file, line, "expected a JSON object");
      }
      return new Row(row, file, line, parser.currentLocation().getByteOffset() - start);
    } catch (JacksonException e) {
      // A truncated row is only noticed on a later line, so the line on which it began is reported.
      throw Row.invalid(
          file,
          line > 0 ? line : parser.currentLocation().getLineNr(),
          (e instanceof JacksonIOException ? "" : "malformed JSON: ") + e.getOriginalMessage());
    }
  }

  @Override
  public double fraction() {
    return input.fraction();
  }

  @Override
  public void close() throws IOException {
    parser.close();
    input.close();
  }
}
