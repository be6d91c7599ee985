package io.elanus.cli.source;

import io.elanus.cli.source.Passages.Passage;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Reads the [Passages] of a text or Markdown file, as rows with the columns `path`, `line`,
/// `heading` and `text`.
///
/// Not thread-safe.
final class PassageReader implements FileReader {
  static final String PATH = "path";
  static final String TEXT = "text";

  private final Path file;
  private final String name;
  private final Charset encoding;
  private final CountingInput input;
  private final BufferedReader lines;
  private final Passages passages;
  private boolean hasEnded;

  /// Creates a reader whose rows have the `path` `name`.
  PassageReader(Path file, String name, Charset encoding) throws IOException {
    this.file = file;
    this.name = name;
    this.encoding = encoding;
    this.passages = new Passages(/* isMarkdown= */ !Format.extension(file).equals("txt"));
    this.input = new CountingInput(file);
    this.lines = new BufferedReader(input.reader(encoding));
  }

  @Override
  public @Nullable Row next() throws IOException {
    Passage next = passages.poll();
    for (; next == null && !hasEnded; next = passages.poll()) {
      input.beginRow();
      String line = lines.readLine();
      if (line == null) {
        hasEnded = true;
        passages.endPassage();
      } else {
        passages.add(line);
      }
    }
    if (next == null) {
      return null;
    }
    ObjectNode row =
        JsonNodeFactory.instance
            .objectNode()
            .put(PATH, name)
            .put("line", next.line())
            .put("heading", next.heading())
            .put(TEXT, next.text());
    boolean isMalformed = next.text().indexOf(CountingInput.MALFORMED) >= 0;
    return new Row(
        row, file, next.line(), next.text().length(), isMalformed ? Row.malformed(encoding) : null);
  }

  @Override
  public double fraction() {
    return input.fraction();
  }

  @Override
  public void close() throws IOException {
    lines.close();
  }
}
