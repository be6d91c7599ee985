package io.elanus.engine.documents;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Set;
import org.jsoup.Jsoup;
import org.jsoup.nodes.Element;
import org.jsoup.nodes.Node;
import org.jsoup.nodes.TextNode;
import org.jsoup.parser.Parser;
import org.jspecify.annotations.Nullable;
import org.xml.sax.Attributes;
import org.xml.sax.helpers.DefaultHandler;

/// Collects the text of a document. A line with a form feed precedes each page, slide or sheet, and
/// a heading starts with `# `. HTML keeps the lines of its source, so its blocks are separated by
/// marks instead: the level of the heading that follows, or 0, between two characters U+001F.
///
/// Not thread-safe.
final class ExtractedText extends DefaultHandler {
  private static final int MAX_CHARS = 16_000_000;
  private static final Set<String> PAGES = Set.of("page", "slide", "sheet", "slide-content");

  /// Counts as white space, so that a mark does not change the text around it.
  private static final char MARK = '\u001f';

  /// The elements in which no block starts.
  private static final Set<String> UNDIVIDED =
      Set.of("pre", "table", "h1", "h2", "h3", "h4", "h5", "h6");

  private final StringBuilder text = new StringBuilder();
  private long line = 1;

  /// A slide of a `.ppt` file has both classes, and one of a `.pptx` file only the second.
  private String pageClass = "";

  /// Keeps the text on the lines of its source, which Tika's events do not tell.
  void readHtml(Path file, String encoding) throws IOException {
    Jsoup.parse(file, encoding, /* baseUri= */ "", Parser.htmlParser().setTrackPosition(true))
        .traverse((node, _) -> add(node));
  }

  private void add(Node node) {
    if (separates(node) || separates(node.previousSibling())) {
      append(text.isEmpty() || Character.isWhitespace(text.charAt(text.length() - 1)) ? "" : " ");
    }
    if (node instanceof Element element && element.normalName().matches("h[1-6]")) {
      text.append(MARK).append(element.normalName().charAt(1)).append(MARK);
    } else if (startsBlock(node)) {
      text.append(MARK).append(0).append(MARK);
    }
    if (node instanceof TextNode words) {
      append("\n".repeat((int) Math.max(0, node.sourceRange().start().lineNumber() - line)));
      boolean isOneLine = node.sourceRange().end().lineNumber() <= line;
      append(words.getWholeText().replaceAll(isOneLine ? "[\\h\\s]+" : "[\\h\\r]+", " "));
    }
  }

  private static boolean startsBlock(Node node) {
    Node previous = node.previousSibling();
    if (previous != null && UNDIVIDED.contains(previous.normalName())) {
      return true;
    }
    return node instanceof Element element
        && element.isBlock()
        && element.parents().stream().map(Element::normalName).noneMatch(UNDIVIDED::contains);
  }

  private static boolean separates(@Nullable Node node) {
    return node instanceof Element element
        && (element.isBlock() || element.normalName().matches("br|option|button"));
  }

  @Override
  public void startElement(String uri, String name, String qualifiedName, Attributes attributes) {
    String type = String.valueOf(attributes.getValue("class"));
    if (name.equals("div")
        && PAGES.contains(type)
        && (pageClass.isEmpty() || pageClass.equals(type))) {
      pageClass = type;
      append("\n");
      text.append("\f\n");
    } else if (name.matches("h[1-6]")) {
      append("# ");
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

  private void append(String part) {
    if (text.length() + part.length() > MAX_CHARS) {
      throw new IllegalStateException("it has more than " + MAX_CHARS + " characters");
    }
    line += part.chars().filter(each -> each == '\n').count();
    text.append(part.replace('\f', ' ').replace(MARK, ' '));
  }

  @Override
  public String toString() {
    return text.toString();
  }
}
