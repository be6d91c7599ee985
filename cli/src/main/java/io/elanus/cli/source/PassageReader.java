package io.elanus.cli.source;

import io.elanus.cli.source.Sections.Passage;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Reads the passages of a document, as rows with the columns `path`, `page`, `line`, `heading` and
/// `text`. The lines of each page are numbered from 1.
///
/// Not thread-safe.
final class PassageReader extends TextFileReader {
  static final String PATH = "path";
  static final String PAGE = "page";
  static final String HEADING = "heading";
  static final String TEXT = "text";

  private final String name;
  private final boolean isExtracted;
  private final BufferedReader lines;
  private final Sections passages;
  private boolean hasEnded;

  /// Creates a reader whose rows have the `path` `name`.
  ///
  /// @param encoding null for extracted text, in which a line with a form feed starts a page
  PassageReader(
      Path file, String name, CountingInput input, @Nullable Charset encoding, Sections passages)
      throws IOException {
    super(file, input);
    this.name = name;
    this.isExtracted = encoding == null;
    this.passages = passages;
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
      } else if (isExtracted && line.equals("\f")) {
        passages.startPage();
      } else {
        passages.add(line.replace(CountingInput.MALFORMED, '\uFFFD'));
      }
    }
    if (next == null) {
      return null;
    }
    ObjectNode row =
        JsonNodeFactory.instance
            .objectNode()
            .put(PATH, name)
            .put(PAGE, next.page() == 0 ? null : Integer.valueOf(next.page()))
            .put("line", next.line())
            .put(HEADING, next.heading())
            .put(TEXT, next.text());
    return new Row(row, file, next.line(), next.text().length());
  }
}
