package io.elanus.engine.documents;

import java.text.Normalizer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.apache.tika.sax.XHTMLContentHandler;
import org.xml.sax.Attributes;
import org.xml.sax.helpers.DefaultHandler;

/// Collects the lines of a PDF or Office file from Tika's events. In its string, a line with a form
/// feed precedes each page, slide or sheet. Other structure is marked by a character between two
/// U+001F, which the text of a document cannot imitate:
///
/// - a digit starts a heading of that level;
/// - `r` starts a row of a sheet, whose cells are separated by tabs; one without cells stands for
///   all empty rows between two others;
/// - `s` follows a line, and starts another spelling of its last word.
///
/// Not thread-safe.
final class ExtractedText extends DefaultHandler {
  /// Counts as white space, so that a mark does not change the text around it.
  static final char MARK = '\u001f';

  static final String SOFT_HYPHEN = "\u00ad";

  private static final int MAX_CHARS = 16_000_000;
  private static final Set<String> PAGES = Set.of("page", "slide", "slide-content");
  private static final Set<String> ASIDES = Set.of("footnote", "endnote", "comment");

  private static final Pattern HEADING = Pattern.compile("h[1-6]");
  private static final Pattern LIGATURE = Pattern.compile("[\ufb00-\ufb06]");

  /// Tika turns the soft hyphens of a `.doc` file into spaces of zero width.
  private static final Pattern INVISIBLE = Pattern.compile("\u00ad|(?<=\\p{IsLatin})\u200b");

  private final List<Line> beforePages = new ArrayList<>();
  private final List<List<Line>> pages = new ArrayList<>();

  private final StringBuilder line = new StringBuilder();
  private int kind = Line.TEXT;
  private long chars;
  private boolean isAnnotation;
  private boolean followsEmptyRow;

  /// Whether a line feed would only repeat the end of the previous line.
  private boolean hasEndedLine;

  /// A slide of a `.ppt` file has both classes, and one of a `.pptx` file only the second.
  private String pageClass = "";

  static void checkLength(long chars) {
    if (chars > MAX_CHARS) {
      throw new IllegalStateException("it has more than " + MAX_CHARS + " characters");
    }
  }

  @Override
  public void startElement(String uri, String name, String qualifiedName, Attributes attributes) {
    String type = String.valueOf(attributes.getValue("class"));
    if (name.equals("div") && ASIDES.contains(type)) {
      // A note is no part of a heading.
      startLine(Line.TEXT);
    } else if (name.equals("div")
        && PAGES.contains(type)
        && (pageClass.isEmpty() || pageClass.equals(type))) {
      pageClass = type;
      startPage();
    } else if (name.equals("div") && type.matches("annotation|artifact.*")) {
      startLine(Line.TEXT);
      isAnnotation = true;
    } else if (kind == Line.TEXT && HEADING.matcher(name).matches()) {
      startLine(name.charAt(1) - '0');
    } else if (XHTMLContentHandler.ENDLINE.contains(name) && endsWithWord()) {
      // Tika writes a line feed after such a block, but none before it.
      if (kind == Line.TEXT) {
        startLine(Line.TEXT);
      } else {
        append(" ");
      }
    }
  }

  private boolean endsWithWord() {
    return !line.isEmpty() && !Character.isWhitespace(line.charAt(line.length() - 1));
  }

  @Override
  public void endElement(String uri, String name, String qualifiedName) {
    if (HEADING.matcher(name).matches()) {
      startLine(Line.TEXT);
    }
  }

  @Override
  public void characters(char[] characters, int start, int length) {
    append(new String(characters, start, length));
  }

  @Override
  public void ignorableWhitespace(char[] characters, int start, int length) {
    characters(characters, start, length);
  }

  void startPage() {
    startLine(Line.TEXT);
    checkLength(++chars);
    pages.add(new ArrayList<>());
    isAnnotation = false;
  }

  /// Starts a page with a heading. A hidden sheet has no `name`, but keeps its number.
  void startSheet(String name) {
    startPage();
    startLine(1);
    append(name);
    startLine(Line.TEXT);
  }

  /// Ends the current line, and starts one of a [Line#kind].
  void startLine(int next) {
    if (!line.toString().isBlank()) {
      endLine();
    } else if (kind == Line.ROW) {
      followsEmptyRow = true;
    }
    line.setLength(0);
    hasEndedLine = true;
    kind = next;
  }

  /// Adds a row of a sheet, given its values by the index of their column. An empty one is noted,
  /// because it often separates the titles from the table.
  void addRow(Map<Integer, String> cells) {
    startLine(Line.ROW);
    int last = cells.keySet().stream().max(Integer::compare).orElse(-1);
    for (int column = 0; column <= last; column++) {
      append(Line.onOneLine(cells.getOrDefault(column, "")) + "\t");
    }
    startLine(Line.TEXT);
  }

  void append(String part) {
    chars += part.length();
    checkLength(chars);
    for (int i = 0; i < part.length(); i++) {
      char next = part.charAt(i);
      if (kind != Line.TEXT || (next != '\n' && next != '\r')) {
        line.append((next == '\f' || next == '\n' || next == '\r' || next == MARK) ? ' ' : next);
      } else if (next == '\r' || !hasEndedLine) {
        endLine();
      }
      hasEndedLine = next == '\r';
    }
  }

  private void endLine() {
    String text =
        LIGATURE
            .matcher(Normalizer.normalize(line, Normalizer.Form.NFC))
            .replaceAll(each -> Normalizer.normalize(each.group(), Normalizer.Form.NFKC));
    Line ended = new Line(kind, text.stripTrailing());
    ended.isMarginal = isAnnotation;
    List<Line> page = pages.isEmpty() ? beforePages : pages.getLast();
    if (followsEmptyRow && kind == Line.ROW && !page.isEmpty() && page.getLast().kind == Line.ROW) {
      page.add(new Line(Line.ROW, ""));
    }
    followsEmptyRow = false;
    page.add(ended);
    line.setLength(0);
  }

  /// Ends the text, and returns its pages, which the caller may change.
  List<List<Line>> pages() {
    startLine(Line.TEXT);
    return pages;
  }

  /// Ends the text, and returns it with its marks.
  String finish() {
    startLine(Line.TEXT);
    StringBuilder text = new StringBuilder();
    beforePages.forEach(each -> write(each, text));
    for (List<Line> page : pages) {
      text.append("\f\n");
      page.forEach(each -> write(each, text));
    }
    return text.toString();
  }

  private static void write(Line line, StringBuilder text) {
    if (line.kind != Line.TEXT) {
      text.append(MARK).append(line.kind == Line.ROW ? "r" : line.kind).append(MARK);
    }
    text.append(INVISIBLE.matcher(line.text).replaceAll(""));
    if (!line.spelling.isEmpty()) {
      text.append(MARK).append('s').append(MARK).append(line.spelling);
    }
    text.append('\n');
  }
}
