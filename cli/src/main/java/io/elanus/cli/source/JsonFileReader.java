package io.elanus.cli.source;

import io.elanus.cli.terminal.Terminal;
import io.elanus.common.ingest.ExactJson;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonPointer;
import tools.jackson.core.JsonToken;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.core.TokenStreamLocation;
import tools.jackson.core.exc.JacksonIOException;
import tools.jackson.core.json.JsonReadFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// Reads JSON Lines, a JSON array, or the rows that [JsonLayout] finds in an object. Only the
/// latter needs the document in memory.
///
/// Not thread-safe.
final class JsonFileReader extends TextFileReader {
  static final JsonMapper JSON =
      JsonMapper.builder()
          .enable(
              StreamReadFeature.STRICT_DUPLICATE_DETECTION,
              StreamReadFeature.USE_FAST_DOUBLE_PARSER)
          .enable(JsonReadFeature.ALLOW_NON_NUMERIC_NUMBERS)
          .build();

  private static final int MAX_ENVELOPE_CHARS = 1000;

  private final JsonParser parser;
  private final Consumer<String> notes;
  private final @Nullable String chosen;
  private final boolean isAlone;
  private final boolean isRecoded;
  private final boolean isLines;
  private Iterator<JsonNode> unwrapped = Collections.emptyIterator();
  private String scalarColumn = "value";
  private @Nullable JsonNode first;
  private boolean hasBegun;
  private boolean inArray;

  /// Whether the parser is at the start of a value that has not been read.
  private boolean isAhead;

  private long line;

  /// Creates a reader that passes its guesses to `notes`.
  ///
  /// @param chosen see [Selection#rows]
  /// @param encoding null for those of JSON
  /// @param isAlone whether the input has no other file, each of which might be one record
  JsonFileReader(
      Path file,
      @Nullable String chosen,
      @Nullable Charset encoding,
      boolean isAlone,
      Consumer<String> notes)
      throws IOException {
    super(file, new CountingInput(file));
    this.chosen = chosen;
    this.isAlone = isAlone;
    this.isRecoded = encoding != null;
    this.isLines = !Format.extension(file).matches("(geo)?json");
    this.notes = note -> notes.accept(file + ": " + note);
    input.limitSeparators(",:[{");
    try {
      this.parser =
          encoding == null ? JSON.createParser(input) : JSON.createParser(input.reader(encoding));
    } catch (JacksonException e) {
      input.close();
      throw new IOException(e.getOriginalMessage(), e);
    }
  }

  @Override
  public @Nullable Row next() throws IOException {
    try {
      while (!unwrapped.hasNext()) {
        line = 0;
        input.beginRow();
        JsonToken token = isAhead ? parser.currentToken() : parser.nextToken();
        isAhead = false;
        if (token == null) {
          return null;
        }
        line = parser.currentTokenLocation().getLineNr();
        Row row = inArray ? readElement() : readDocument();
        if (row != null) {
          return row;
        }
      }
      JsonNode value = unwrapped.next();
      return rowOf(value, value.toString().length());
    } catch (JacksonException e) {
      String array =
          parser.streamReadContext().pathAsPointer().toString().replaceFirst("/\\d+(/.*)?$", "");
      // A truncated row is only noticed on a later line, so the line on which it began is reported.
      throw Row.invalid(
          file,
          line > 0 ? line : parser.currentLocation().getLineNr(),
          e instanceof JacksonIOException
              ? e.getOriginalMessage()
                  + (inArray || isLines
                      ? ""
                      : "; if the rows are in an array, name it, as in --rows " + array)
              : e.getOriginalMessage().contains("UTF-8")
                  ? input.malformed()
                  : "malformed JSON: " + e.getOriginalMessage());
    }
  }

  private @Nullable Row readElement() {
    if (parser.hasToken(JsonToken.END_ARRAY)) {
      inArray = false;
      skipToRoot();
      return null;
    }
    return readRow();
  }

  /// Reads a line that is an array of values, from the first of them on.
  private Row readList() {
    ArrayNode values = JSON.createArrayNode();
    for (; !parser.hasToken(JsonToken.END_ARRAY); parser.nextToken()) {
      values.add(ExactJson.LOSSLESS.read(parser));
    }
    return rowOf(values, values.toString().length());
  }

  private Row readRow() {
    long start = offsetOf(parser.currentTokenLocation());
    return rowOf(ExactJson.LOSSLESS.read(parser), offsetOf(parser.currentLocation()) - start);
  }

  /// Only UTF-8 is parsed as bytes.
  private static long offsetOf(TokenStreamLocation location) {
    return Math.max(location.getByteOffset(), location.getCharOffset());
  }

  /// Starts a top-level value, and returns it if it is a row itself.
  private @Nullable Row readDocument() throws IOException {
    boolean isFirst = !hasBegun;
    hasBegun = true;
    if (chosen != null && !chosen.equals("none")) {
      seek(JsonPointer.compile(chosen.equals("/") ? "" : chosen.replaceFirst("^/?", "/")));
      return null;
    }
    if (parser.hasToken(JsonToken.START_ARRAY)) {
      isAhead = parser.nextToken() == JsonToken.START_OBJECT || (isFirst && !isLines);
      inArray = isAhead;
      return inArray ? null : readList();
    } else if (!parser.hasToken(JsonToken.START_OBJECT)) {
      throw Row.invalid(file, line, "expected a JSON object");
    }
    Row row = readRow();
    isAhead = isFirst && !isLines && chosen == null;
    return isAhead && parser.nextToken() == null ? unwrap(row) : row;
  }

  private @Nullable Row unwrap(Row document) throws IOException {
    ObjectNode values = document.values();
    boolean isRecord = !isAlone && (JsonLayout.hasKey(values) || isFlatRecord(values));
    JsonLayout layout = isRecord ? null : JsonLayout.detect(values);
    if (layout == null) {
      String list = isAlone ? JsonLayout.possibleRows(values) : null;
      if (list != null) {
        throw ambiguous(JsonPointer.empty().appendProperty(list).toString());
      }
      notes.accept(
          isAlone
              ? "the object is one row; --rows / makes a row of each member"
              : "a file with one object is one row; --rows names a list of rows in it");
      return document;
    }
    JsonNode rows = layout.rows();
    JsonPointer pointer = layout.pointers().getFirst();
    String where = pointer.matches() ? "/" : pointer.toString();
    List<String> others = layout.omitted(document.values(), JsonPointer.empty()).toList();
    long lostChars = others.stream().mapToLong(other -> values.at(other).toString().length()).sum();
    boolean losesText =
        others.stream()
            .anyMatch(other -> !other.equals("/type") && JsonLayout.isText(values.at(other)));
    if (others.contains("/id")
        || others.contains("/_id")
        || (losesText && !isAlone)
        || lostChars > Math.max(MAX_ENVELOPE_CHARS, rows.toString().length())) {
      throw ambiguous(where);
    }
    notes.accept(
        "reading %s at %s%s; --rows overrides that"
            .formatted(
                Terminal.count(rows.size(), "row"),
                layout.pointers().size() > 1 ? Terminal.cell(layout.pointers().toString()) : where,
                others.isEmpty() ? "" : " and omitting " + Terminal.cell(others.toString())));
    scalarColumn = pointer.matches() ? scalarColumn : pointer.last().getMatchingProperty();
    first = null;
    unwrapped = rows.iterator();
    return null;
  }

  private static IOException ambiguous(String pointer) {
    return new IOException(
        "it may be one row or have rows at %1$s; add --rows none or --rows %1$s"
            .formatted(pointer));
  }

  /// Returns whether `object` has only scalars, or also lists of them beside a string.
  private static boolean isFlatRecord(JsonNode object) {
    boolean hasText = object.valueStream().anyMatch(JsonLayout::isText);
    return object
        .valueStream()
        .allMatch(each ->
            each.isValueNode() || (hasText && each.isArray() && !each.path(0).isContainer()));
  }

  /// Moves from the start of a top-level value to the rows at `pointer`.
  private void seek(JsonPointer pointer) {
    while (!parser.currentToken().isStructStart()
        || !parser.streamReadContext().getParent().pathAsPointer().equals(pointer)) {
      if (parser.streamReadContext().inRoot()) {
        throw Row.invalid(file, line, "there is no array or object at " + pointer);
      }
      input.beginRow();
      parser.nextToken();
    }
    scalarColumn = pointer.matches() ? scalarColumn : pointer.last().getMatchingProperty();
    inArray = parser.hasToken(JsonToken.START_ARRAY);
    if (!inArray) {
      unwrapped = JsonLayout.rowsOf(ExactJson.LOSSLESS.read(parser)).iterator();
      skipToRoot();
    }
  }

  private void skipToRoot() {
    while (!parser.streamReadContext().inRoot()) {
      input.beginRow();
      parser.nextToken();
    }
  }

  private Row rowOf(JsonNode value, long sizeBytes) {
    if (first == null && value.isArray()) {
      notes.accept("the rows are arrays, so their columns are numbered and the first row is data");
    }
    first = first == null ? value : first;
    if (value.isObject() != first.isObject() || value.isArray() != first.isArray()) {
      throw Row.invalid(
          file,
          line,
          "expected "
              + (first.isObject() ? "a JSON object" : "a value like the first")
              + "; --rows names a nested array, such as /1");
    }
    ObjectNode values =
        value instanceof ObjectNode object
            ? object
            : value.isArray()
                ? JsonLayout.named(value, JSON.missingNode())
                : JSON.createObjectNode().set(scalarColumn, value);
    boolean isMalformed = isRecoded && values.toString().indexOf(CountingInput.MALFORMED) >= 0;
    return new Row(
        values, file, line, sizeBytes, isMalformed ? input.malformed() : null, /* isText= */ false);
  }
}
